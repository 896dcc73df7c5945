"""Determine, for all reachable states at once, whether a subset of the processes can still elect a leader."""

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass

from oneleader.modelcheck.analysis.reductions import ALL
from oneleader.modelcheck.evidence.outcome import Limits
from oneleader.modelcheck.liveness.graphs.compilation import compile_with_goals
from oneleader.modelcheck.liveness.graphs.packed_graph import (
    CompiledModel,
    Graph,
    compute_liveness_reductions,
    open_graph,
)
from oneleader.modelcheck.liveness.models.model_preparation import prepare_election_model
from oneleader.modelcheck.liveness.models.preparation_check import check_preparation
from oneleader.modelcheck.native.generation.emit_context import Goals
from oneleader.modelcheck.semantics.model import Model

ELECTS, IN_OFFICE, CUT = 1, 2, 4
"""Flags for a state.

`ELECTS`: a leader can be elected with a token greater than all earlier ones. `IN_OFFICE`: a leader holds the greatest
token so far, or can resume with it. `CUT`: no election was found, but a bound blocked some steps.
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

    @property
    def model(self) -> Model:
        return self.compiled.model

    @property
    def states(self) -> int:
        """The number of reachable states, up to symmetry."""
        return len(self.reached)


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
