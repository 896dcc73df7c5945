"""Hash compaction: the table has 63 bits for each state instead of the state, and may take two for one.

The bits are the highest of a sum of products with random numbers. Over the choice of these numbers, any two states get
the same bits with a chance of exactly 1 in 2^63, whatever they are (Martin Dietzfelbinger, "Universal hashing and
k-wise independent random variables via integer arithmetic without primes", STACS 1996)."""

from __future__ import annotations

import hashlib

BITS = 63


def definitions(words: int, seed: int) -> str:
    """For search.h: a number of 128 bits for each word of a state and one more, in halves."""
    drawn = hashlib.shake_256(f"fingerprints {seed}".encode()).digest(16 * (words + 1))
    halves = ", ".join(f"UINT64_C(0x{drawn[at : at + 8].hex()})" for at in range(0, len(drawn), 8))
    return f"#define FINGERPRINT_BITS {BITS}\n#define FINGERPRINT_KEYS {{{halves}}}"


def chance_of_omission(states: int) -> float:
    """At most, that among so many states two have the same bits."""
    return min(states * (states + 1) / 2 / 2.0**BITS, 1.0)
