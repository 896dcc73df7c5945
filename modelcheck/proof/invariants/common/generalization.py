"""Generalize a counterexample to induction (CTI) to a clause, as IC3 does, with known states in place of its frames.

A row holds the truth values of a template's literals for one assignment of its variables in one state. The literals
that are false in a row of the CTI form a clause that excludes it. A subset of them is a candidate if it has a true
literal in every known row, so the candidates are the solutions of a hitting set problem.
"""

from collections.abc import Iterable, Iterator, Sequence
from functools import reduce
from operator import and_

import numpy as np

from oneleader.modelcheck.proof.invariants.common.small_world import Truths


class KnownRows:
    """The rows of one template in the states that are taken to be reachable, as bit masks of the true literals."""

    def __init__(self) -> None:
        self.rows: frozenset[int] = frozenset()
        self._uncovered: dict[tuple[int, int], set[int]] = {}

    def add(self, rows: Iterable[int]) -> None:
        new = set(rows) - self.rows
        if new:
            self.rows |= new
        for (required, allowed), uncovered in self._uncovered.items():
            uncovered.update(row & allowed for row in new if not row & required)

    def holds(self, literals: Iterable[int]) -> bool:
        """Return whether no known row refutes a clause."""
        mask = to_mask(literals)
        return all(row & mask for row in self.rows)

    def list_choices(self, required: int, allowed: int, false: int) -> list[int]:
        """Return, for each row without a true `required` literal, its true literals among the `allowed` and `false`.

        The rows with the fewest choices come first. The work that depends only on the first two masks is cached.
        """
        if (required, allowed) not in self._uncovered:
            self._uncovered[required, allowed] = {row & allowed for row in self.rows if not row & required}
        return sorted({row & false for row in self._uncovered[required, allowed]}, key=int.bit_count)


def iter_hitting_sets(rows: Sequence[int], size: int, allowed: int = -1) -> Iterator[int]:
    """Yield masks of at most `size` of the `allowed` bits that intersect every row, including all minimal ones."""
    if not rows:
        yield 0
    elif size == 1:
        yield from (1 << at for at in iter_bits(reduce(and_, rows, allowed)))
    elif size > 1:
        for bit in (1 << at for at in iter_bits(rows[0] & allowed)):
            allowed &= ~bit
            yield from (bit | rest for rest in iter_hitting_sets([r for r in rows if not r & bit], size - 1, allowed))


def iter_bits(mask: int) -> Iterator[int]:
    while mask:
        yield (mask & -mask).bit_length() - 1
        mask &= mask - 1


def to_mask(indices: Iterable[int]) -> int:
    return sum(1 << at for at in indices)


def pack_rows(matrix: Truths) -> list[int]:
    """Return the distinct rows of a matrix as bit masks."""
    packed = np.ascontiguousarray(np.packbits(matrix, axis=1, bitorder="little"))
    return [int.from_bytes(row, "little") for row in dict.fromkeys(packed.view(f"V{packed.shape[1]}").ravel().tolist())]
