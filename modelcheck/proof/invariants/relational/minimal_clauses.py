"""Track the minimal clauses of a frame that no state refutes.

A clause has one or two literals, or three if one of them is plain. Only the combinations of literals that have been
false together are stored, not the states. When a state refutes a clause, the weaker clauses that replace it are
therefore available at once.
"""

import zlib

import numpy as np
from numpy.typing import NDArray

from oneleader.modelcheck.proof.invariants.common.small_world import Truths
from oneleader.modelcheck.proof.invariants.relational.fact import Tables, hash_rows
from oneleader.modelcheck.proof.invariants.relational.frames import Clause, Frame

Places = NDArray[np.intp]
WORD_BITS = 64


class MinimalClauses:
    """The minimal unrefuted clauses of one frame. An extra, always false literal pads each clause to length three."""

    def __init__(self, frame: Frame) -> None:
        self.frame = frame
        literals = frame.literals
        count = len(frame.literals)
        self._plain = np.array([*(at for at, literal in enumerate(literals) if literal.plain), count])
        self._refuted = np.zeros((len(self._plain), count + 1, count + 1), dtype=np.bool_)
        """For a plain literal and two others, whether they have been false together."""
        sides = np.array([*(literal.left * 1000 + literal.right for literal in literals), -1])
        ways = np.array([*(literal.orderings for literal in literals), 0])
        self._alike = sides[:, None] == sides[None, :]
        is_stronger = (ways[None, :] & ~ways[:, None] == 0) & (ways[None, :] != ways[:, None])
        self._weaker, self._stronger = np.nonzero(self._alike & is_stronger)
        self._clauses: Places | None = None
        self._learned: bytes | None = None
        self._pending: list[Tables] = []

    def learn(self, tables: Tables) -> None:
        """Discard the clauses that the states in `tables` refute. The work is deferred, as many frames go unused."""
        self._pending.append(tables)

    def _learn_pending(self) -> None:
        if not self._pending:
            return
        false = np.concatenate([self._false_in(tables) for tables in self._pending])
        self._pending = []
        if self._clauses is not None and not len(self._find_refuted(false)):
            return
        _, distinct = np.unique(hash_rows(np.packbits(false, axis=1).astype(np.int32)), return_index=True)
        rows = false[distinct].astype(np.float32)
        for at, plain in enumerate(self._plain):
            matching = rows[rows[:, plain] > 0]
            self._refuted[at] |= matching.T @ matching > 0
        self._clauses = self._learned = None

    @property
    def learned(self) -> bytes:
        """The compressed record of refuted clauses, for checkpoints."""
        self._learn_pending()
        if self._learned is None:
            self._learned = zlib.compress(np.packbits(self._refuted).tobytes(), 1)
        return self._learned

    def restore_learned(self, learned: bytes) -> None:
        bits = np.unpackbits(np.frombuffer(zlib.decompress(learned), dtype=np.uint8), count=self._refuted.size)
        self._refuted = bits.astype(np.bool_).reshape(self._refuted.shape)
        self._clauses, self._learned, self._pending = None, learned, []

    def holds(self, clause: Clause) -> bool:
        """Return whether no state has refuted the clause."""
        self._learn_pending()
        filled = [*clause.literals, *[len(self.frame.literals)] * 2][:3]
        at = next(at for at, index in enumerate(filled) if index in self._plain)
        (plain,) = np.flatnonzero(self._plain == filled.pop(at))
        return not self._refuted[plain, *filled]

    def find_excluding_clauses(self, tables: Tables, most: int) -> list[Clause]:
        """Return up to `most` clauses that are false in a state, shortest first, then by fewest values compared."""
        self._learn_pending()
        count = len(self.frame.literals)
        triples = self._find_refuted(self._false_in(tables))[:most].tolist()
        return [Clause(self.frame, tuple(sorted(at for at in three if at < count))) for three in triples]

    def _false_in(self, tables: Tables) -> Truths:
        false = self.frame.false_in(tables)
        return np.concatenate((false, np.ones((len(false), 1), dtype=np.bool_)), axis=1)

    def _find_refuted(self, false: Truths) -> Places:
        if self._clauses is None:
            self._clauses = self._compute_minimal()
        clauses = self._clauses
        is_false = np.zeros(len(clauses), dtype=np.bool_)
        for begin in range(0, len(false), WORD_BITS):
            chunk = false[begin : begin + WORD_BITS]
            rows = (1 << np.arange(len(chunk), dtype=np.uint64)) @ chunk
            is_false |= (rows[clauses[:, 0]] & rows[clauses[:, 1]] & rows[clauses[:, 2]]) != 0
        return clauses[is_false]

    def _compute_minimal(self) -> Places:
        last = len(self.frame.literals)
        pair_refuted = self._refuted[-1]
        unit_refuted = pair_refuted[last]
        singles = np.flatnonzero(self._keep_strongest(~unit_refuted, (0,))[:last])
        apart = np.triu(~self._alike)
        pairs = np.argwhere(
            self._keep_strongest(~pair_refuted, (0, 1)) & unit_refuted[:, None] & unit_refuted[None, :] & apart
        )
        plain = self._plain[:-1]
        # If a clause has several plain literals, it is indexed by the first.
        beside = pair_refuted[plain] & ~self._alike[plain]
        beside[:, plain] &= plain[:, None] < plain[None, :]
        needed = beside[:, :, None] & beside[:, None, :] & (pair_refuted & apart)
        triples = np.argwhere(self._keep_strongest(~self._refuted[:-1], (1, 2)) & needed)
        triples[:, 0] = plain[triples[:, 0]]
        short = (
            np.pad(group, ((0, 0), (0, 3 - group.shape[1])), constant_values=last)
            for group in (singles[:, None], pairs)
        )
        clauses = np.concatenate((*short, triples))
        sides = np.array([*((literal.left, literal.right) for literal in self.frame.literals), (-1, -1)])
        spoken = (np.diff(np.sort(sides[clauses].reshape(-1, 6), axis=1), axis=1) != 0).sum(axis=1)
        return clauses[np.lexsort((spoken, (clauses < last).sum(axis=1)))]

    def _keep_strongest(self, holds: Truths, axes: tuple[int, ...]) -> Truths:
        """Return the mask `holds` without the clauses that still hold when one of their literals is strengthened.

        `holds` has one axis per literal of a clause. Only the literals on `axes` are strengthened.
        """
        strongest = holds.copy()
        for axis in axes:
            before, after = np.moveaxis(holds, axis, 0), np.moveaxis(strongest, axis, 0)
            for half in (slice(0, None, 2), slice(1, None, 2)):  # A weak literal has exactly two stronger ones.
                after[self._weaker[half]] &= ~before[self._stronger[half]]
        return strongest
