"""Convert a lasso of packed states to steps of the reference semantics."""

import sys
from collections.abc import Sequence
from dataclasses import replace

from oneleader.modelcheck.analysis.number_bounds import derive_caps
from oneleader.modelcheck.analysis.shiftable_numbers import Epoch, lower_epochs
from oneleader.modelcheck.liveness.graphs.packed_graph import CompiledModel, Graph
from oneleader.modelcheck.liveness.models.bounded_response_model import DISPLAY_LINK_CAPACITY
from oneleader.modelcheck.liveness.models.crashed_counters import find_always_down, normalize_crashed_counters
from oneleader.modelcheck.liveness.models.model_preparation import get_initial_state
from oneleader.modelcheck.liveness.reference.recovers import drop_undeliverable
from oneleader.modelcheck.native.bindings.trace_reconstruction import EngineMismatchError
from oneleader.modelcheck.native.states.labels import action_of, without_arguments
from oneleader.modelcheck.semantics.model import Model, State, Successor
from oneleader.modelcheck.semantics.reference import list_successors
from oneleader.modelcheck.semantics.renaming import (
    Renaming,
    list_permutations,
    permute_given_values,
    permute_state,
    permute_successor,
)
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Bound


@immutable
class Lasso:
    """A path of state indices, and the cycle at its end as pairs of action and target state.

    The cycle is empty if the run stops.
    """

    stem: tuple[int, ...]
    cycle: tuple[tuple[int, int], ...]


@immutable
class Run:
    """A run of the prepared model `prepared`, in which faults stop after `stabilizes_after` steps.

    `model` is the checked model, with bounds high enough for the run.
    """

    model: Model
    prepared: Model
    steps: list[Successor]
    stabilizes_after: int


@immutable
class RunBuilder:
    """Reconstructs runs of the reference semantics from packed states.

    Attributes:
        seeds: The number of states that `states` was seeded with from `reached`, or 0 if they are the same graph.
        leaving: Whether links to processes that are down are kept empty.
        levelling: Whether the counters of those processes are ignored.
    """

    model: Model
    compiled: CompiledModel
    reached: Graph
    states: Graph
    seeds: int
    leaving: bool = False
    levelling: bool = False

    def run(self, lasso: Lasso) -> Run:
        """Return the run from the initial state through the lasso, with one pass of the cycle."""
        model, prepared = self.model, self.compiled.model
        back = [lasso.stem[0]]
        while back[-1] >= self.seeds and (parent := self.states.parent(back[-1])) is not None:
            back.append(parent)
        first = back[-1]
        numbers = [*reversed(back), *lasso.stem[1:], *(state for _, state in lasso.cycle)]
        actions: list[int | None] = [
            *([None] * (len(numbers) - 1 - len(lasso.cycle))),
            *(item for item, _ in lasso.cycle),
        ]
        # A counter may grow with every step, so the bounds must cover the length of the run.
        origin = self.states.parent(first) if self.seeds else None
        before = self.reached.path(origin) if origin is not None else ()
        top = len(before) + len(numbers) + max(prepared.caps.variables.values(), default=0) + 1
        bounds = tuple(Bound(kind, name, top) for kind, name in model.caps.declared)
        if self.compiled.epochs:
            model = replace(
                model, caps=derive_caps(prepared.caps, model.protocol, model.sizes, bounds), channel=prepared.channel
            )
            prepared = replace(
                prepared,
                caps=derive_caps(prepared.caps, prepared.protocol, prepared.sizes, bounds),
                lower=None,
                lower_channel=0,
            )
        else:
            model = replace(model, caps=prepared.caps, channel=prepared.channel)
            prepared = replace(prepared, lower=None, lower_channel=0)
        if self.leaving:  # The packed states omit the messages to crashed processes, which may be any number.
            prepared = replace(prepared, channel=sys.maxsize)
        taken, state, to = self._build_prefix(origin, first)
        model, prepared = permute_given_values(model, to), permute_given_values(prepared, to)
        begun = len(taken)
        taken += self._build_suffix(prepared, state, [self.states.words(number) for number in numbers], actions)
        if self.leaving:
            lengths = (len(link.queue) for step in taken if step.state is not None for link in step.state.links)
            capacity = max(model.channel, DISPLAY_LINK_CAPACITY, *lengths)
            model, prepared = (replace(item, channel=capacity) for item in (model, prepared))
        return Run(model, prepared, taken, begun)

    def _build_prefix(self, origin: int | None, first: int) -> tuple[list[Successor], State, Renaming]:
        """Return the steps before faults stop, the state that they lead to, and the permutation that was applied.

        The steps lead to the state `origin` of `reached`, if there is one. The processes are permuted so
        that the steps end exactly in the state `first`.
        """
        if origin is None:
            return [], get_initial_state(self.compiled.model), list_permutations(self.compiled.model)[0]
        taken, last = self.reached.reconstruct_run(origin)
        is_first = self.states.matcher(self.states.words(first))
        for to in list_permutations(self.compiled.model):
            state = permute_state(self.compiled.model, last, to)
            if is_first(state):
                return [permute_successor(self.compiled.model, step, to) for step in taken], state, to
        raise EngineMismatchError("no permutation of a state matches its canonical form")

    def _build_suffix(
        self, prepared: Model, state: State, path: Sequence[tuple[int, ...]], actions: Sequence[int | None]
    ) -> list[Successor]:
        """Return the steps along `path`, with counters that are not normalized.

        `offsets` tracks how far each epoch's counters are ahead of those in the packed states.
        """
        explorer, epochs = self.compiled.explorer, self.compiled.epochs
        named = [without_arguments(action) for action in self.compiled.actions]
        offsets = [_measure_offset(self.compiled.model, state, explorer.decode(path[0]), epoch) for epoch in epochs]
        taken = []
        for number, (words, action) in enumerate(zip(path[1:], actions, strict=True), 1):
            for successor in list_successors(prepared, state):
                after = successor.state
                if after is None or successor.beyond is not None:
                    continue
                if action is not None and without_arguments(action_of(prepared, successor.step)) != named[action]:
                    continue
                lower = lower_epochs(self.compiled.model, self._normalize(after), epochs, offsets)
                if lower is not None and self.states.canonicalise(explorer.encode(lower)) == words:
                    state = after
                    taken.append(successor)
                    offsets = [
                        _measure_offset(self.compiled.model, after, explorer.decode(words), epoch) for epoch in epochs
                    ]
                    break
            else:
                raise EngineMismatchError(f"the reference semantics has no such step {number}")
        return taken

    def _normalize(self, state: State) -> State:
        """Return the state without the parts that are irrelevant if the processes that are down stay down."""
        model = self.compiled.model
        if self.leaving:
            state = drop_undeliverable(model, state)
        if self.levelling:
            state = normalize_crashed_counters(model, state, self.compiled.epochs, find_always_down(model, [state]))
        return state


def _measure_offset(model: Model, state: State, packed: State, epoch: Epoch) -> int:
    """Return how far a state's counters are ahead of the packed state's, measured at a process that is up if any."""
    places = [
        (process.up, int(process.values[position]) - int(other.values[position]))
        for kind, variable in epoch.variables
        for position in (model.variable_index[kind, variable],)
        for process, other in zip(*(item.processes[model.kind_index[kind]] for item in (state, packed)), strict=True)
    ]
    return next((by for up, by in places if up), places[0][1])
