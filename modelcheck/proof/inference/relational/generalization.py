"""Generalize a counterexample to induction (CTI) to a clause, as IC3 does, with known states in place of its frames.

The literals that are false for some facts of the CTI form a clause that excludes it. A subset of them is a candidate if
one of its literals is true for all facts of every known state. This search is the last resort, because most of the
many subsets that pass hold only in the samples.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property

import numpy as np

from oneleader.modelcheck.proof.inference.relational.fact import Tables
from oneleader.modelcheck.proof.inference.relational.frames import Clause, Frame, Truths, deduplicate_rows

MAX_LITERALS = 4


@dataclass(frozen=True)
class GeneralizedClause(Clause):
    """A clause that was generalized from a CTI. Its proof may use any hypothesis."""


class Generalizer:
    """Finds the clauses of one frame that exclude a state and hold in `states`, a list that may grow."""

    def __init__(self, frame: Frame, states: Sequence[Tables]) -> None:
        self.frame, self._states = frame, states
        self._false = np.zeros((0, len(frame.literals)), dtype=np.bool_)
        self._state_count = 0

    def holds(self, clause: Clause) -> bool:
        """Return whether no known state refutes the clause."""
        return not self._list_known_rows()[:, clause.literals].all(axis=1).any()

    def find_excluding_clauses(self, tables: Tables) -> list[Clause]:
        """Return a shortest clause for each choice of facts in a state that some clause excludes."""
        is_true = ~self._list_known_rows()
        clauses: dict[Clause, None] = {}
        for row in deduplicate_rows(self.frame.false_in(tables)):
            usable = [at for at in self._preference if row[at]]
            if (chosen := _find_smallest_cover(is_true[:, usable])) is not None:
                clauses[GeneralizedClause(self.frame, tuple(sorted(usable[at] for at in chosen)))] = None
        return list(clauses)

    @cached_property
    def _preference(self) -> list[int]:
        """The indices of the literals, strongest first."""
        return sorted(range(len(self.frame.literals)), key=lambda at: self.frame.literals[at].ways.bit_count())

    def _list_known_rows(self) -> Truths:
        if new := self._states[self._state_count :]:
            self._false = deduplicate_rows(np.concatenate((self._false, *map(self.frame.false_in, new))))
            self._state_count = len(self._states)
        return self._false


def _find_smallest_cover(matrix: Truths) -> tuple[int, ...] | None:
    """Return the fewest columns, up to `MAX_LITERALS`, that have a true entry in every row."""
    counts = matrix.sum(axis=1)
    if not len(matrix) or not counts.all():
        return None
    ordered = matrix[np.argsort(counts, kind="stable")]  # Branch on the rows with the fewest choices.
    masks = {
        at: int.from_bytes(np.packbits(column, bitorder="little").tobytes(), "little")
        for at, column in enumerate(ordered.T)
    }
    covers = (_find_cover(masks, (1 << len(ordered)) - 1, size) for size in range(1, MAX_LITERALS + 1))
    return next((cover for cover in covers if cover is not None), None)


def _find_cover(masks: Mapping[int, int], uncovered: int, size: int) -> tuple[int, ...] | None:
    if not uncovered:
        return ()
    first_row = uncovered & -uncovered
    for at, mask in masks.items() if size else ():
        if mask & first_row and (others := _find_cover(masks, uncovered & ~mask, size - 1)) is not None:
            return at, *others
    return None
