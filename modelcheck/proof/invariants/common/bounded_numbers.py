"""Convert formulas over small numbers to CNF with the order encoding.

With many numbers, this needs far fewer clauses than the axioms of their order, and no congruence axioms.
"""

from bisect import bisect_right
from collections.abc import Mapping, Sequence
from itertools import pairwise

from oneleader.modelcheck.proof.invariants.common.circuit_solver import CircuitSolver
from oneleader.modelcheck.proof.trusted.encode.grounding.propositional import TRUE_LITERAL, CnfBuilder
from oneleader.modelcheck.proof.trusted.encode.logic import Term
from oneleader.modelcheck.proof.trusted.encode.numbers import split_factor
from oneleader.modelcheck.proof.trusted.encode.setting import Setting


class OrderEncodingBuilder(CnfBuilder):
    """A CNF builder with one variable for each statement `number <= bound`.

    Every number has one of the sorted values `numbers`, unless `ranges` has other values for its symbol. The gates
    go directly to `solver`, so `clauses` holds only the constraints.
    """

    def __init__(
        self,
        setting: Setting,
        numbers: Sequence[int],
        ranges: Mapping[str, Sequence[int]],
        solver: CircuitSolver,
    ) -> None:
        super().__init__(setting)
        self.numbers, self._ranges, self.solver = numbers, ranges, solver
        self._within: dict[Term, list[int]] = {}
        self._compared: dict[tuple[Term, Term, int], int] = {}

    def _define_gate(self, gate: int, inputs: tuple[int, ...]) -> None:
        self.solver.add_gate(gate, inputs)

    def _difference(self, left: Term | None, right: Term | None, limit: int) -> int:
        if left is right:
            return TRUE_LITERAL if limit >= 0 else -TRUE_LITERAL
        if left is None or right is None:
            return self._is_within(left, limit) if right is None else -self._is_within(right, -limit - 1)
        if (right, left, -limit - 1) in self._compared:
            return -self._compared[right, left, -limit - 1]
        if (left, right, limit) not in self._compared:
            literal = self._compared[left, right, limit] = self.fresh()
            unknown, factor = split_factor(right)
            assert unknown is not None
            for value in (factor * item for item in self._ranges.get(unknown.name, self.numbers)):
                self.add(-literal, -self._is_within(right, value), self._is_within(left, value + limit))
                self.add(literal, self._is_within(right, value - 1), -self._is_within(left, value + limit))
        return self._compared[left, right, limit]

    def _is_within(self, base: Term | None, bound: int) -> int:
        unknown, factor = split_factor(base)
        assert unknown is not None
        values = self._ranges.get(unknown.name, self.numbers)
        if unknown not in self._within:
            literals = [self.fresh() for _ in values[1:]]
            for lower, higher in pairwise(literals):
                self.add(-lower, higher)
            self._within[unknown] = [-TRUE_LITERAL, *literals, TRUE_LITERAL]
        return self._within[unknown][bisect_right(values, bound // factor)]
