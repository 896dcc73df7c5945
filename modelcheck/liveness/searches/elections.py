"""Determine, for all reachable states at once, whether a subset of the processes can still elect a leader."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field

import numpy as np
from numpy.typing import NDArray

from oneleader.modelcheck.analysis.reductions import ALL
from oneleader.modelcheck.base.outcome import Limits
from oneleader.modelcheck.liveness.graphs.arrays import evaluate_goal, map_seeds, read_recovery_flags
from oneleader.modelcheck.liveness.graphs.compilation import compile_with_goals
from oneleader.modelcheck.liveness.graphs.packed_graph import (
    CompiledModel,
    Graph,
    build_process_mask,
    compute_liveness_reductions,
    open_graph,
)
from oneleader.modelcheck.liveness.models.model_preparation import prepare_election_model
from oneleader.modelcheck.liveness.models.needs import NO_AIDS, Aids
from oneleader.modelcheck.liveness.models.phases import Phase
from oneleader.modelcheck.liveness.models.preparation_check import check_preparation
from oneleader.modelcheck.native.generation.emit_context import Goals
from oneleader.modelcheck.semantics.model import Model, Name

ELECTS, IN_OFFICE, CUT = 1, 2, 4
"""Flags for a state.

`ELECTS`: a leader can be elected with a token greater than all earlier ones. `IN_OFFICE`: a leader holds the greatest
token so far. `CUT`: no election was found, but a bound blocked some steps.
"""


@dataclass
class Elections:
    """The reachable states of a model, for queries about elections. It is valid only inside `explore_elections`.

    States are reduced by symmetry, so each represents all its permutations. To ask about a group of processes, call
    `compute_flags` for every group that it can be permuted to. `explored_states` counts the states explored by all
    queries so far that withhold no input.
    """

    compiled: CompiledModel
    reached: Graph
    limits: Limits
    explored_states: int = 0
    _flags_by_down: dict[tuple[tuple[Name, ...], Aids], NDArray[np.uint8]] = field(default_factory=dict)

    @property
    def model(self) -> Model:
        return self.compiled.model

    @property
    def states(self) -> int:
        """The number of reachable states, up to symmetry."""
        return len(self.reached)

    def compute_flags(self, side: frozenset[Name], withheld: Aids = NO_AIDS) -> NDArray[np.uint8]:
        """Return the bits for each state, with all other processes down and their messages lost.

        The `withheld` inputs are not called. This can raise `SearchStoppedError` or `MemoryError`."""
        down = tuple(name for names in self.model.names for name in names if name not in side)
        if (down, withheld) not in self._flags_by_down:
            self._flags_by_down[down, withheld] = self._compute_flags(down, Phase.CUT_OFF, withheld)
        return self._flags_by_down[down, withheld]

    def _compute_flags(self, gone: tuple[Name, ...], phase: Phase, withheld: Aids) -> NDArray[np.uint8]:
        with open_graph(self.compiled, self.limits) as after:
            after.withhold(withheld)
            after.seed(self.reached, (gone,), phase)
            after.recover(phase)
            self.explored_states += 0 if withheld else len(after)
            bits = read_recovery_flags(after)
            flags = np.zeros(len(bits), np.uint8)
            flags[(bits & 1) > 0] |= ELECTS
            flags[((bits & 2) > 0) & ((bits & 1) == 0)] |= CUT
            flags[evaluate_goal(after, 1)] |= IN_OFFICE
            return flags[map_seeds(after, self.reached, build_process_mask(self.model, gone), phase)]


@contextmanager
def explore_elections(model: Model, raised_by: int, limits: Limits) -> Iterator[Elections]:
    """Explore all reachable states, and yield an object that answers queries about them.

    The queries may exceed the model's bounds by `raised_by`. This can raise `UnsupportedModelError`,
    `CompilerNotFoundError`, `CompilationError`, `SearchStoppedError`, `NumberOverflowError` or `MemoryError`.
    """
    prepared = prepare_election_model(model, raised_by)
    check_preparation(model, prepared)
    compiled = compile_with_goals(
        prepared, Goals(elects=True), compute_liveness_reductions(prepared, ALL, limits), run=limits.run
    )
    with open_graph(compiled, limits) as reached:
        reached.add_reachable_states()
        yield Elections(compiled, reached, limits)
