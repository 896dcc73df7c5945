"""Implement hash compaction, which stores a 63-bit fingerprint instead of each state and may merge distinct states.

A fingerprint is the high bits of a sum of products with random keys. Over the choice of keys, any two distinct states
collide with probability exactly 2^-63 (Martin Dietzfelbinger, "Universal hashing and k-wise independent random
variables via integer arithmetic without primes", STACS 1996).
"""

import hashlib

FINGERPRINT_BITS = 63


def emit_definitions(words: int, seed: int) -> str:
    """Return the macros for `search.h`: a 128-bit key per state word plus one more, each as two 64-bit halves."""
    keys = hashlib.shake_256(f"fingerprints {seed}".encode()).digest(16 * (words + 1))
    halves = ", ".join(f"UINT64_C(0x{keys[offset : offset + 8].hex()})" for offset in range(0, len(keys), 8))
    return f"#define FINGERPRINT_BITS {FINGERPRINT_BITS}\n#define FINGERPRINT_KEYS {{{halves}}}"


def bound_collision_probability(states: int) -> float:
    """Return an upper bound on the probability that any two of `states` states have the same fingerprint."""
    return min(states * (states + 1) / 2 / 2.0**FINGERPRINT_BITS, 1.0)
