"""Answer many small SAT queries about one circuit."""

import sys
from collections.abc import Iterable, Sequence

import numpy as np
from numpy.typing import NDArray

from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.proof.invariants.data.world.gates import FALSE, MAX_LEAVES, TRUE, Circuit
from oneleader.modelcheck.proof.trusted.solvers import CONFLICTS_PER_CALL, create_sat_solver, solve_with_budget

type Cube = Sequence[int]
"""A conjunction of literals."""
type Leaves = NDArray[np.uint64]
"""A word for each leaf of a circuit, which holds its value in 64 states."""


class Solver:
    """An incremental solver that learns about a gate only when a query uses it, and only in that direction.

    A *switch* is a literal of the solver, which a query may assume. The circuit must have all its leaves.

    Raises:
        MissingSolverError: PySAT is not installed.
    """

    def __init__(self, circuit: Circuit, run: RunContext) -> None:
        self._gates = circuit.gates
        self.run = run
        self._solver = create_sat_solver(())
        self._leaf_count = circuit.leaf_count
        self._count = circuit.leaf_count
        self._names = {TRUE: self._count, FALSE: -self._count}
        self._names |= {2 * leaf + sign: -leaf if sign else leaf for leaf in range(1, self._count) for sign in (0, 1)}
        self._encoded = set(self._names)
        self._solver.add_clause([self._count])

    def name(self, literal: int) -> int:
        """Return a switch that implies a literal of the circuit."""
        if literal not in self._encoded:
            self._encode(literal)
        return self._names[literal]

    def require(self, literals: Iterable[int]) -> None:
        for literal in literals:
            self._solver.add_clause([self.name(literal)])

    def forbid(self, cubes: Iterable[Cube]) -> int:
        """Return a switch that excludes each of some cubes."""
        switch = self._add_variable()
        for cube in cubes:
            self._solver.add_clause([-switch, *(self.name(literal ^ 1) for literal in cube)])
        return switch

    def demand(self, cubes: Iterable[Cube]) -> int:
        """Return a switch that demands one of some cubes."""
        switch = self._add_variable()
        cases = []
        for cube in cubes:
            cases.append(self._add_variable())
            for literal in cube:
                self._solver.add_clause([-cases[-1], self.name(literal)])
        self._solver.add_clause([-switch, *cases])
        return switch

    def solve(self, switches: Sequence[int], conflicts: int = sys.maxsize) -> bool | None:
        """Return whether the switches have a model, or None after that many conflicts. Raises like `run.check`."""
        answer = None
        while answer is None and conflicts > 0:
            self.run.check()
            answer = solve_with_budget(self._solver, switches, min(conflicts, CONFLICTS_PER_CALL))
            conflicts -= CONFLICTS_PER_CALL
        return answer

    def is_possible(self, *literals: int) -> bool:
        return bool(self.solve(list(map(self.name, literals))))

    def read_core(self) -> set[int]:
        """Return the switches that have made the last query unsatisfiable."""
        return set(self._solver.get_core() or ())

    def read_model(self) -> Leaves:
        """Return the model of the last query, in all 64 lanes."""
        leaves = np.zeros(MAX_LEAVES, np.uint64)
        is_true = np.array(self._solver.get_model()[: self._leaf_count - 1]) > 0
        leaves[1 : self._leaf_count] = -is_true.astype(np.uint64)
        return leaves

    def _add_variable(self) -> int:
        self._count += 1
        return self._count

    def _encode(self, root: int) -> None:
        names = self._names
        encoded = self._encoded
        add_clause = self._solver.add_clause
        pending: list[int] = []

        def enlist(literal: int) -> int:
            if literal not in names:
                names[literal] = self._add_variable()
                names[literal ^ 1] = -names[literal]
            if literal not in encoded:
                encoded.add(literal)
                pending.append(literal)
            return names[literal]

        enlist(root)
        while pending:
            literal = pending.pop()
            one = self._gates[literal & ~1]
            other = self._gates[literal | 1]
            if literal & 1:
                add_clause([-names[literal], enlist(one ^ 1), enlist(other ^ 1)])
            else:
                add_clause([-names[literal], enlist(one)])
                add_clause([-names[literal], enlist(other)])
