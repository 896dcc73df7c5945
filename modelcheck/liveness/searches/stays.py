"""Check `stays ... with a quorum`: a condition stays true of a process while it can communicate with a quorum.

The check starts from the *steady states* in which the condition is true throughout. These are the bottom SCCs of the
fault-free graph, where every step that is still possible recurs. From there, messages may be lost on every link except
those between the process and its quorum, and the other processes may crash as the spec's faults allow. This covers a
single link that is broken in one or both directions, and a node that rejoins. The property cannot hold if the condition
flaps in another steady state, but rounding to ticks can cause that, so the result is then unknown.

The model is timed, since a timer could otherwise fire while its process is still receiving messages. One tick is the
maximum message delay. Links are FIFO, like connections, regardless of the spec's network.

Inputs may be called on the way to a steady state, but not from then on, because the application may legitimately ask
for another leader. The steady states that need no input are checked first, and the others within a budget. The result
says if any were left out.

The *spared* processes are the process that the property is about, followed by the rest of its quorum. A *seed* is the
steady state that represents one bottom SCC.

The steady states are found up to symmetry, and with messages arriving before a timer fires or time advances. The steady
states themselves, and everything after them, are explored in full. A large cluster may first get the
over-approximation of `abstract_stays`.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import replace
from functools import partial
from itertools import count

import numpy as np

from oneleader.modelcheck.analysis.reductions import ALL
from oneleader.modelcheck.base import budgets
from oneleader.modelcheck.base.outcome import Limits, Status
from oneleader.modelcheck.liveness.counterexamples.dead_ends import replay_in_checked_model
from oneleader.modelcheck.liveness.counterexamples.violations import describe_lost_condition
from oneleader.modelcheck.liveness.graphs.arrays import evaluate_goal
from oneleader.modelcheck.liveness.graphs.packed_graph import (
    CompiledModel,
    Graph,
    SearchStoppedError,
    open_graph,
)
from oneleader.modelcheck.liveness.graphs.steady_states import find_bottom_states, is_one_closed_component
from oneleader.modelcheck.liveness.models.model_preparation import get_initial_state, list_subjects, remove_inputs
from oneleader.modelcheck.liveness.models.needs import list_inputs
from oneleader.modelcheck.liveness.models.phases import FAULT_STEPS, Phase
from oneleader.modelcheck.liveness.models.preparation_check import check_protected_quorums
from oneleader.modelcheck.liveness.models.stays_model import (
    build_stays_model,
    describe_free_timers,
    has_protected_quorum,
    iter_protected_quorums,
)
from oneleader.modelcheck.liveness.reference import stays as reference
from oneleader.modelcheck.liveness.reference.recovers import VisitCallback
from oneleader.modelcheck.liveness.results import Reason, StaysResult
from oneleader.modelcheck.liveness.searches.abstract_stays import try_abstraction
from oneleader.modelcheck.liveness.searches.pipeline import LivenessTask
from oneleader.modelcheck.native.bindings.trace_reconstruction import EngineMismatchError
from oneleader.modelcheck.semantics.model import Model, Name, State, StepKind, Successor
from oneleader.modelcheck.semantics.reference import iter_candidate_steps, take_initial_step
from oneleader.modelcheck.semantics.renaming import (
    Renaming,
    are_all_founders,
    list_symmetries,
    permute_state,
    permute_successor,
)
from oneleader.modelcheck.traces.trace import Trace
from oneleader.spec.protocol import Property

FIRST_VIOLATION_SEARCH_STATES = 50_000
"""The number of expanded states at which a violation is first looked for. The search repeats each time it quadruples.
"""
MANY_PROCESSES = 4
"""With this many processes, the graph usually has hundreds of thousands of states."""

INPUT_BUDGET_STATES = 300_000
"""The number of states that inputs may add to each graph."""
SELECTED_BUDGET_FACTOR = 10
"""The factor by which that budget grows if the user has selected the property."""
ABSTRACT_BUDGET_FACTOR = 2
"""The over-approximation gets more, because it spends the budget once for all quorums."""
REFERENCE_BUDGET_DIVISOR = 30
"""The reference semantics is slower, so it gets only a part of the budget."""
STATES_PER_SEED = 3_000
"""Examining a steady state takes about as long as exploring this many states."""
UNLIMITED = 2**62

OPTIONAL_STEPS = FAULT_STEPS | {StepKind.INPUT}
NOTHING_TO_CHECK = (Reason.NO_QUORUM, Reason.NO_STEADY_STATE)

# The search ----------------------------------------------------------------------------------------------------------


def check_stays(
    model: Model,
    claim: Property,
    limits: Limits,
    reductions: frozenset[str] = ALL,
    *,
    native: bool = True,
    may_abstract: bool = False,
) -> StaysResult:
    """Check a `stays` with a quorum. See `LivenessTask` for most arguments.

    With `may_abstract`, an over-approximation is tried first if the exact search would probably take long.
    """
    blank = StaysResult(claim, idle_inputs=tuple(sorted(list_inputs(model.protocol))))
    task = LivenessTask(model, blank, limits, reductions, native, is_long=sum(model.sizes) >= MANY_PROCESSES)
    # With constants, the exact search is repeated for each assignment and each quorum.
    has_many_searches = bool(model.given) and sum(model.sizes) > 2
    is_abstract = may_abstract and native and (task.is_long or has_many_searches)
    result = (_search_abstractly(task) if is_abstract else None) or _search_exactly(task)
    return task.finish(replace(result, timing=(*result.timing, *describe_free_timers(model))))


def _search_abstractly(task: LivenessTask[StaysResult]) -> StaysResult | None:
    """Return the result of the over-approximation, if any. If the exact graphs are small too, return theirs."""
    result = try_abstraction(task, ABSTRACT_BUDGET_FACTOR * _get_input_budget(task.model))
    if result is None or not result.holds or result.states > budgets.SMALL_ABSTRACT_STAYS_STATES:
        return result
    exact = _search_exactly(replace(task, limits=replace(task.limits, max_graph_states=budgets.SMALL_STAYS_STATES)))
    is_weaker = exact.stopped not in (None, Status.CANCELLED) or exact.omits_input_states
    return result if is_weaker else exact


def _search_exactly(task: LivenessTask[StaysResult]) -> StaysResult:
    model, claim = task.model, task.claim
    combined = StaysResult(claim, Reason.NO_QUORUM)
    choices = list(iter_protected_quorums(model, claim))
    check_protected_quorums(model, claim, choices)
    symmetries = list_symmetries(model) if len(choices) > 1 else []
    known: dict[tuple[Name, ...], StaysResult] = {}
    for spared in choices:
        if (result := known.get(spared)) is None:
            prepared = build_stays_model(model, claim, spared)
            result = task.search(prepared, _check_natively, _check_with_reference, spared=spared)
            known |= dict.fromkeys((_permute_choice(spared, symmetry) for symmetry in symmetries), result)
        combined = _combine(combined, replace(result, spared=spared))
        if combined.stopped is not None or combined.is_violated:
            break
    return combined


def _permute_choice(spared: tuple[Name, ...], to: Renaming) -> tuple[Name, ...]:
    subject, *others = (Name(name.kind, to[name.kind][name.number]) for name in spared)
    return (subject, *sorted(others))


def _combine(first: StaysResult, second: StaysResult) -> StaysResult:
    """Combine the results for two choices of spared processes. The property must hold for each that has a verdict."""
    if second.stopped is not None or second.is_violated:
        return second
    has_only_first = first.reason not in NOTHING_TO_CHECK and second.reason in NOTHING_TO_CHECK
    # A choice may lack a steady state only because of a bound, so its bounds count too.
    bounds = tuple(sorted({*first.bounds, *second.bounds}))
    return replace(
        first if has_only_first else second,
        steady_states=first.steady_states + second.steady_states,
        states=first.states + second.states,
        bounds=bounds,
        omits_input_states=first.omits_input_states or second.omits_input_states,
    )


def _get_input_budget(model: Model) -> int:
    return INPUT_BUDGET_STATES * (1 if model.only is None else SELECTED_BUDGET_FACTOR)


def _extend_to_inputs(result: StaysResult, search: Callable[[], StaysResult]) -> StaysResult:
    """Follow a search without inputs by one with them. If that reaches a limit, return the first with a caveat."""
    if result.is_violated or not result.idle_inputs:
        return result
    try:
        return search()
    except (SearchStoppedError, MemoryError) as stop:
        if isinstance(stop, SearchStoppedError) and stop.status in (Status.CANCELLED, Status.TIME):
            raise
        return replace(result, omits_input_states=True)


def _check_with_reference(task: LivenessTask[StaysResult], prepared: Model, on_visit: VisitCallback) -> StaysResult:
    (timed_claim,) = prepared.protocol.properties
    visits = count()

    def visit_within_budget() -> None:
        on_visit()
        if next(visits) > _get_input_budget(task.model) // REFERENCE_BUDGET_DIVISOR:
            raise SearchStoppedError(Status.DEPTH)

    def search(model: Model, visit: VisitCallback) -> StaysResult:
        outcome = reference.check_stays_with_quorum(model, timed_claim, visit)
        reason = Reason.BECOMES_FALSE if outcome.can_end else _classify(outcome.is_established, outcome.can_flap)
        bounds = tuple(sorted(outcome.blocking_bounds))
        return replace(task.blank, reason=reason, bounds=bounds, omits_input_states=outcome.has_other_quorums)

    first = search(remove_inputs(prepared, task.blank.idle_inputs), on_visit)
    return _extend_to_inputs(first, partial(search, prepared, visit_within_budget))


def _classify(has_seeds: bool, can_flap: bool) -> Reason:
    """Return the reason for a search that has found no violation."""
    if not has_seeds:
        return Reason.NO_STEADY_STATE
    return Reason.FLAPS_WITHOUT_FAULTS if can_flap else Reason.STAYS_TRUE


def _check_natively(task: LivenessTask[StaysResult], compiled: CompiledModel, limits: Limits) -> StaysResult:
    with open_graph(compiled, limits, symmetric=False, rebasing=False) as graph:
        search = _NativeSearch(task, graph, limits)
        return _extend_to_inputs(search.run_without_inputs(), search.run_with_inputs)


class _NativeSearch:
    """Adds one seed for each suitable bottom SCC to the graph with faults, and explores what follows from them."""

    def __init__(self, task: LivenessTask[StaysResult], faulty_graph: Graph, limits: Limits) -> None:
        self.task, self.faulty_graph, self.limits = task, faulty_graph, limits
        self.compiled = faulty_graph.compiled
        (self.claim,) = self.compiled.model.protocol.properties
        self.inputs = list_inputs(self.compiled.model.protocol)
        self.runs: dict[int, tuple[list[Successor], Renaming]] = {}
        self.bounds = frozenset[str]()
        self.can_flap = self.is_incomplete = False
        faulty_graph.withhold(self.inputs)

    def run_without_inputs(self) -> StaysResult:
        with self._open_calm_graph() as calm:
            calm.withhold(self.inputs)
            calm.explore(Phase.CALM, prompt=True)
            self._add_seeds(calm, has_inputs=False)
        return self._explore_faults(UNLIMITED)

    def run_with_inputs(self) -> StaysResult:
        budget = _get_input_budget(self.task.model)
        with self._open_calm_graph() as calm:
            if not calm.explore(Phase.CALM, prompt=True, pause=budget):
                # The runs so far can still end in steady states that show a violation.
                self.is_incomplete = True
                calm.withhold(self.inputs)
                if not calm.explore(Phase.CALM, prompt=True, pause=3 * budget):
                    raise SearchStoppedError(Status.DEPTH)
            self._add_seeds(calm, has_inputs=True)
        return self._explore_faults(len(self.faulty_graph) + budget)

    def _explore_faults(self, max_states: int) -> StaysResult:
        graph = self.faulty_graph
        result = replace(self.task.blank, steady_states=len(self.runs))
        known, added, is_complete = len(graph), FIRST_VIOLATION_SEARCH_STATES, not self.runs
        pause = 0
        while not is_complete and pause < max_states:
            pause, added = min(known + added, max_states), added * 4
            is_complete = graph.add_reachable_states(pause)
            violating = np.flatnonzero(~evaluate_goal(graph, 0, result.spared[0].number))
            if len(violating):
                path = graph.path(int(violating[0]))
                trace = _build_trace(self.task.model, graph, *self.runs[path[0]], path)
                return replace(result, reason=Reason.BECOMES_FALSE, states=len(graph), trace=trace)
        return replace(
            result,
            reason=_classify(bool(self.runs), self.can_flap),
            states=len(graph),
            bounds=tuple(sorted(graph.bounds | self.bounds)),
            omits_input_states=self.is_incomplete or not is_complete,
        )

    @contextmanager
    def _open_calm_graph(self) -> Iterator[Graph]:
        prepared = self.compiled.model
        # Symmetry needs every process to be an initial member. A state need not record who those were, so its
        # permutation could be reachable only from other initial members.
        symmetric = all(are_all_founders(prepared, kind) for kind in prepared.kinds)
        with open_graph(self.compiled, self.limits, symmetric=symmetric, rebasing=False) as calm:
            calm.add(self.compiled.explorer.encode(get_initial_state(prepared)))
            yield calm

    def _add_seeds(self, calm: Graph, *, has_inputs: bool) -> None:
        """Add the steady states of a complete fault-free graph in which the condition is true of the subject."""
        explorer, prepared, graph = self.compiled.explorer, self.compiled.model, self.faulty_graph
        self.bounds |= calm.bounds
        numbers = find_bottom_states(calm)
        if has_inputs and len(numbers) > (limit := _get_input_budget(self.task.model) // STATES_PER_SEED):
            numbers, self.is_incomplete = numbers[:limit], True
        for taken, state in _follow_paths(calm, numbers):
            self.can_flap = self.can_flap or self._is_flapping(explorer.encode(state))
            for permutation in self._list_permutations(state):
                seed = permute_state(prepared, state, permutation)
                candidate = explorer.encode(seed)
                if graph.find(graph.canonicalise(candidate)) is not None:
                    continue
                if has_inputs and not has_protected_quorum(prepared, self.claim, seed):
                    self.is_incomplete = True
                    continue
                is_steady, blocking_bounds = self._check_steady(candidate)
                self.bounds |= blocking_bounds
                if is_steady:
                    self.runs[len(graph)] = taken, permutation
                    graph.add(candidate)

    def _list_permutations(self, state: State) -> Iterator[dict[str, tuple[int, ...]]]:
        """Yield the permutations that make the condition true of the first spared process.

        One is yielded for each choice of the other spared processes, since their order is irrelevant.
        """
        prepared, seen = self.compiled.model, set()
        subject, *others = prepared.spared
        for permutation in list_symmetries(prepared):  # A process that starts differently is checked separately.
            old_numbers = {
                Name(kind, new): number for kind, names in permutation.items() for number, new in enumerate(names)
            }
            choice = old_numbers[subject], frozenset((name.kind, old_numbers[name]) for name in others)
            if choice not in seen and reference.is_true(
                prepared, self.claim, subject, permute_state(prepared, state, permutation)
            ):
                seen.add(choice)
                yield permutation

    def _check_steady(self, words: tuple[int, ...]) -> tuple[bool, frozenset[str]]:
        """Return whether a state is steady with the condition always true, and the bounds that leave this open."""
        with open_graph(self.compiled, self.limits, symmetric=False, rebasing=False) as graph:
            graph.withhold(self.inputs)
            graph.add(words)
            graph.explore(Phase.CALM)
            if not evaluate_goal(graph, 0, self.compiled.model.spared[0].number).all():
                return False, frozenset()
            return is_one_closed_component(graph), graph.bounds

    def _is_flapping(self, words: tuple[int, ...]) -> bool:
        """Return whether a state is steady, and the condition keeps changing for some process."""
        with open_graph(self.compiled, self.limits, symmetric=False, rebasing=False) as graph:
            graph.withhold(self.inputs)
            graph.add(words)
            graph.explore(Phase.CALM)
            subjects = range(len(list_subjects(self.compiled.model, self.claim)))
            values = (evaluate_goal(graph, 0, subject) for subject in subjects)
            return any(is_true.any() and not is_true.all() for is_true in values) and is_one_closed_component(graph)


# The trace -----------------------------------------------------------------------------------------------------------


def _follow_paths(calm: Graph, numbers: Sequence[int]) -> Iterator[tuple[list[Successor], State]]:
    """Yield the steps of the reference semantics to each state, and their end. Common prefixes are followed once."""
    model = calm.compiled.model
    steps: dict[int, Successor] = {}
    for number in numbers:
        state, path = get_initial_state(model), calm.path(number)[1:]
        for index in path:
            if index not in steps:
                (steps[index],) = _follow_path(model, state, [calm.words(index)], calm)
            state = steps[index].state or state
        yield [steps[index] for index in path], state


def _follow_path(
    model: Model, state: State, path: Sequence[tuple[int, ...]], states: Graph, *, fault_free: bool = True
) -> list[Successor]:
    """Return the steps of the reference semantics from `state` along a path of packed states.

    If both a fault and an ordinary step lead to the next state, the ordinary step is chosen. A path has either no
    faults or no inputs.
    """
    excluded = FAULT_STEPS if fault_free else {StepKind.INPUT}
    taken = []
    for words in path:
        offers = sorted(iter_candidate_steps(model, state), key=lambda offer: offer.step.kind in OPTIONAL_STEPS)
        for successor in (offer.taken() for offer in offers if offer.step.kind not in excluded):
            if successor.state is None or successor.state == state or successor.beyond is not None:
                continue
            if states.matcher(words)(successor.state):
                taken.append(successor)
                state = successor.state
                break
        else:
            raise EngineMismatchError(f"the reference semantics has no such step {len(taken) + 1}")
    return taken


def _build_trace(
    model: Model, faulty_graph: Graph, to_seed: list[Successor], renaming: Renaming, path: Sequence[int]
) -> Trace:
    """Return the trace that reaches a steady state and then follows `path`, whose end falsifies the condition."""
    prepared = faulty_graph.compiled.model
    before = [permute_successor(prepared, step, renaming) for step in to_seed]
    start = take_initial_step(prepared).state
    state = before[-1].state if before else start
    assert state is not None
    packed_path = [faulty_graph.words(index) for index in path[1:]]
    taken = [*before, *_follow_path(prepared, state, packed_path, faulty_graph, fault_free=False)]
    (claim,) = prepared.protocol.properties
    trace = replay_in_checked_model(build_stays_model(model, claim, prepared.spared, history=True), taken)
    return replace(trace, violation=describe_lost_condition(prepared, claim, len(before)), settled=len(before))
