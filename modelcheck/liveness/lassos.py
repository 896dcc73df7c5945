"""Convert a lasso of packed states to steps of the reference semantics."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import replace

from oneleader.modelcheck.analysis.number_bounds import compute_caps
from oneleader.modelcheck.analysis.shiftable_numbers import Epoch, lower_epochs
from oneleader.modelcheck.liveness.bounded_response_model import DISPLAY_LINK_CAPACITY
from oneleader.modelcheck.liveness.crashed_counters import find_always_down, normalize_crashed_counters
from oneleader.modelcheck.liveness.packed_graph import CompiledModel, Graph
from oneleader.modelcheck.liveness.reference_recovers import with_faulty_phase_bounds, without_what_goes_nowhere
from oneleader.modelcheck.native.engine import Explorer
from oneleader.modelcheck.native.labels import action_of, list_actions, without_arguments
from oneleader.modelcheck.native.trace_reconstruction import EngineMismatchError, follow_path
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

    way: tuple[int, ...]
    walk: tuple[tuple[int, int], ...]


@immutable
class Run:
    """A run of the prepared model `whole`, in which faults stop after `begun` steps.

    `model` is the checked model, with bounds high enough for the run.
    """

    model: Model
    whole: Model
    taken: list[Successor]
    begun: int


@immutable
class RunBuilder:
    """Reconstructs runs of the reference semantics from packed states.

    Attributes:
        seeds: The number of states that `states` was seeded with from `reached`, or 0 if they are the same graph.
        leaving: Whether links to processes that are down are kept empty.
        levelling: Whether the counters of those processes are ignored.
    """

    model: Model
    of: CompiledModel
    reached: Graph
    states: Graph
    seeds: int
    leaving: bool = False
    levelling: bool = False

    def run(self, lasso: Lasso) -> Run:
        """Return the run from the initial state through the lasso, with one pass of the cycle."""
        model, whole = self.model, self.of.model
        back = [lasso.way[0]]
        while back[-1] >= self.seeds and (parent := self.states.parent(back[-1])) is not None:
            back.append(parent)
        first = back[-1]
        numbers = [*reversed(back), *lasso.way[1:], *(state for _, state in lasso.walk)]
        actions: list[int | None] = [
            *([None] * (len(numbers) - 1 - len(lasso.walk))),
            *(item for item, _ in lasso.walk),
        ]
        # A counter may grow with every step, so the bounds must cover the length of the run.
        origin = self.states.parent(first) if self.seeds else None
        before = self.reached.path(origin) if origin is not None else ()
        top = len(before) + len(numbers) + max(whole.caps.variables.values(), default=0) + 1
        bounds = tuple(Bound(kind, name, top) for kind, name in model.caps.declared)
        if self.of.explorer.reductions.epochs:
            model = replace(model, caps=compute_caps(model.protocol, model.sizes, bounds), channel=whole.channel)
            whole = replace(whole, caps=compute_caps(whole.protocol, whole.sizes, bounds), lower=None, lower_channel=0)
        else:
            model = replace(model, caps=whole.caps, channel=whole.channel)
            whole = replace(whole, lower=None, lower_channel=0)
        if self.leaving:
            model, whole = (replace(item, channel=max(item.channel, DISPLAY_LINK_CAPACITY)) for item in (model, whole))
        taken, state, to = self._build_prefix(before, first)
        model, whole = permute_given_values(model, to), permute_given_values(whole, to)
        begun = len(taken)
        taken += self._build_suffix(whole, state, [self.states.words(number) for number in numbers], actions)
        return Run(model, whole, taken, begun)

    def _build_prefix(self, numbers: Sequence[int], first: int) -> tuple[list[Successor], State, Renaming]:
        """Return the steps before faults stop, the state that they lead to, and the permutation that was applied.

        The processes are permuted so that the steps end exactly in the state `first`.
        """
        explorer = self.of.explorer
        if not numbers:
            start = explorer.emitted.start.state
            assert start is not None
            return [], start, list_permutations(self.of.model)[0]
        path = [make_state_matcher(self.reached, explorer, self.reached.words(number)) for number in numbers]
        taken, last = follow_path(with_faulty_phase_bounds(self.of.model), path)
        wanted = self.states.words(first)
        for to in list_permutations(self.of.model):
            state = permute_state(self.of.model, last, to)
            if self.states.canonicalise(explorer.encode(state)) == wanted:
                return [permute_successor(self.of.model, step, to) for step in taken], state, to
        raise EngineMismatchError("no permutation of a state matches its canonical form")

    def _build_suffix(
        self, prepared: Model, state: State, path: Sequence[tuple[int, ...]], actions: Sequence[int | None]
    ) -> list[Successor]:
        """Return the steps along `path`, with counters that are not normalized.

        `offsets` tracks how far each epoch's counters are ahead of those in the packed states.
        """
        explorer, epochs = self.of.explorer, self.of.explorer.reductions.epochs
        named = [without_arguments(action) for action in list_actions(explorer.emitted.layout)]
        offsets = [_measure_offset(self.of.model, state, explorer.decode(path[0]), epoch) for epoch in epochs]
        taken = []
        for number, (words, action) in enumerate(zip(path[1:], actions, strict=True), 1):
            for successor in list_successors(prepared, state):
                after = successor.state
                if after is None or successor.beyond is not None:
                    continue
                if action is not None and without_arguments(action_of(successor.step)) != named[action]:
                    continue
                lower = lower_epochs(self.of.model, self._normalize(after), epochs, offsets)
                if lower is not None and self.states.canonicalise(explorer.encode(lower)) == words:
                    state = after
                    taken.append(successor)
                    offsets = [_measure_offset(self.of.model, after, explorer.decode(words), epoch) for epoch in epochs]
                    break
            else:
                raise EngineMismatchError(f"the reference semantics has no such step {number}")
        return taken

    def _normalize(self, state: State) -> State:
        """Return the state without the parts that are irrelevant if the processes that are down stay down."""
        model = self.of.model
        if self.leaving:
            state = without_what_goes_nowhere(model, state)
        if self.levelling:
            state = normalize_crashed_counters(
                model, state, self.of.explorer.reductions.epochs, find_always_down(model, [state])
            )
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


def make_state_matcher(reached: Graph, explorer: Explorer, words: tuple[int, ...]) -> Callable[[State], bool]:
    return lambda state: reached.canonicalise(explorer.encode(state)) == words
