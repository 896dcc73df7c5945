"""Solve constraints over a growing circuit of AND gates, of which each query needs only a small part.

A SAT solver propagates through every gate that it knows, whether or not the query depends on it. A gate is therefore
passed to the solver only when a clause or an assumption uses it, and only in the direction in which it is used (the
encoding of Plaisted and Greenbaum). The values of the gates in a model are then computed from the other variables.
"""

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field

import numpy as np
from numpy.typing import NDArray

from oneleader.modelcheck.base.run import DEFAULT_RUN, RunContext
from oneleader.modelcheck.proof.trusted.solvers import (
    create_sat_solver,
    is_satisfiable,
)

MAX_INLINED_USES = 3
"""A gate that is an input of more gates than this keeps its variable, which helps the solver to learn short clauses."""


@dataclass
class _Layer:
    """The gates of one depth. `starts` holds the index in `inputs` of each gate's first input."""

    gates: list[int] = field(default_factory=list)
    inputs: list[int] = field(default_factory=list)
    starts: list[int] = field(default_factory=list)
    _arrays: tuple[NDArray[np.intp], ...] = (np.empty(0, dtype=np.intp),) * 3

    def evaluate(self, values: NDArray[np.bool_]) -> None:
        """Set the values of these gates from those of their inputs."""
        if len(self._arrays[0]) < len(self.gates):
            self._arrays = tuple(map(_extend_array, self._arrays, (self.gates, self.inputs, self.starts)))
        gates, inputs, starts = self._arrays
        values[gates] = np.logical_and.reduceat(values[np.abs(inputs)] == (inputs > 0), starts)


def _extend_array(array: NDArray[np.intp], items: list[int]) -> NDArray[np.intp]:
    """Return the array of a list that has grown since `array` was made from it."""
    return np.concatenate((array, np.array(items[len(array) :], dtype=np.intp)))


class CircuitSolver:
    """An incremental SAT solver whose variables may be gates. Creating it raises MissingSolverError."""

    def __init__(self, run: RunContext = DEFAULT_RUN, name: str = "cadical153") -> None:
        self._run = run
        self._solver = create_sat_solver((), name)
        self._inputs: dict[int, Sequence[int]] = {}
        self._uses: Counter[int] = Counter()
        self._depths: dict[int, int] = {}
        self._layers: list[_Layer] = []
        self._encoded: set[int] = set()
        """The literals whose consequences the solver knows."""

    def add_gate(self, gate: int, inputs: Sequence[int]) -> None:
        """Define a variable that has not been used yet as the conjunction of one or more literals."""
        self._inputs[gate] = inputs
        variables = list(map(abs, inputs))
        self._uses.update(variables)
        depth = max([self._depths.get(variable, 0) for variable in variables])
        self._depths[gate] = depth + 1
        if depth == len(self._layers):
            self._layers.append(_Layer())
        layer = self._layers[depth]
        layer.gates.append(gate)
        layer.starts.append(len(layer.inputs))
        layer.inputs += inputs

    def add_clauses(self, clauses: Iterable[Sequence[int]]) -> None:
        for clause in clauses:
            literals = [part for literal in clause for part in self._iter_disjuncts(literal)]
            self._add_clause(literals)
            self._encode(literals)

    def find_core(self, assumptions: Sequence[int]) -> set[int] | None:
        """Return an unsat core of `assumptions`, or None if they are satisfiable."""
        self._encode(assumptions)
        return None if is_satisfiable(self._solver, assumptions, self._run) else set(self._solver.get_core() or ())

    def read_model(self, variable_count: int) -> NDArray[np.bool_]:
        """Return the model of the last satisfiable query, indexed by variable."""
        values = np.zeros(variable_count + 1, dtype=np.bool_)
        model = self._solver.get_model()
        self._copy_model(np.fromiter(model, dtype=np.int32, count=len(model)) > 0, values)
        for layer in self._layers:
            layer.evaluate(values)
        return values

    def _copy_model(self, model: NDArray[np.bool_], values: NDArray[np.bool_]) -> None:
        values[1 : len(model) + 1] = model

    def _add_clause(self, literals: list[int]) -> None:
        self._solver.add_clause(literals)

    def _encode(self, literals: Sequence[int]) -> None:
        """Add the clauses by which each literal of a gate implies its definition."""
        pending = list(literals)
        while pending:
            literal = pending.pop()
            if literal in self._encoded:
                continue
            self._encoded.add(literal)
            if literal in self._inputs:
                conjuncts = (part for item in self._inputs[literal] for part in self._iter_disjuncts(-item))
                clauses = [list(self._iter_disjuncts(-negated)) for negated in conjuncts]
            elif -literal in self._inputs:
                clauses = [[part for item in self._inputs[-literal] for part in self._iter_disjuncts(-item)]]
            else:
                continue
            for clause in clauses:
                self._add_clause([-literal, *clause])
                pending += clause

    def _iter_disjuncts(self, literal: int) -> Iterator[int]:
        """Yield literals whose disjunction is equivalent to `literal`."""
        pending = [literal]
        while pending:
            literal = pending.pop()
            if -literal in self._inputs and self._uses[-literal] <= MAX_INLINED_USES:
                pending += [-item for item in self._inputs[-literal]]
            else:
                yield literal
