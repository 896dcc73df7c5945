"""Check `stays ... with a quorum`: a condition stays true of a process while it can communicate with a quorum.

The check starts from the *steady states* in which the condition is true throughout. These are the bottom SCCs of the
fault-free graph, where every step that is still possible recurs. From there, messages may be lost on every link except
those between the process and its quorum, and the other processes may crash as the spec's faults allow. This covers a
single link that is broken in one or both directions, and a node that rejoins. The property cannot hold if the condition
flaps in another steady state, but rounding to ticks can cause that, so the result is then unknown.

The model is timed, since a timer could otherwise fire while its process is still receiving messages. One tick is the
maximum message delay. Links are FIFO, like connections, regardless of the spec's network. No inputs occur, because the
application may legitimately ask for another leader.

The *spared* processes are the process that the property is about, followed by the rest of its quorum. A *seed* is the
steady state that represents one bottom SCC.

The steady states are found up to symmetry, and with messages arriving before a timer fires or time advances. The steady
states themselves, and everything after them, are explored in full.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace

import numpy as np

from oneleader.modelcheck.analysis.reductions import ALL
from oneleader.modelcheck.base.outcome import Limits
from oneleader.modelcheck.liveness.counterexamples.dead_ends import replay_in_checked_model
from oneleader.modelcheck.liveness.counterexamples.violations import describe_lost_condition
from oneleader.modelcheck.liveness.graphs.arrays import copy_edges, evaluate_goal
from oneleader.modelcheck.liveness.graphs.fair_scc import compute_components
from oneleader.modelcheck.liveness.graphs.packed_graph import (
    CompiledModel,
    Graph,
    open_graph,
)
from oneleader.modelcheck.liveness.models.model_preparation import get_initial_state, list_subjects
from oneleader.modelcheck.liveness.models.phases import FAULT_STEPS, Phase
from oneleader.modelcheck.liveness.models.preparation_check import check_protected_quorums
from oneleader.modelcheck.liveness.models.stays_model import (
    build_stays_model,
    describe_free_timers,
    iter_protected_quorums,
)
from oneleader.modelcheck.liveness.reference import stays as reference
from oneleader.modelcheck.liveness.reference.recovers import VisitCallback
from oneleader.modelcheck.liveness.results import Reason, StaysResult
from oneleader.modelcheck.liveness.searches.pipeline import LivenessTask
from oneleader.modelcheck.native.bindings.trace_reconstruction import EngineMismatchError
from oneleader.modelcheck.semantics.model import Model, Name, State, Successor
from oneleader.modelcheck.semantics.reference import iter_candidate_steps, take_initial_step
from oneleader.modelcheck.semantics.renaming import (
    Renaming,
    are_all_founders,
    list_symmetries,
    permute_state,
    permute_successor,
)
from oneleader.modelcheck.traces.trace import Trace
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Property

FIRST_VIOLATION_SEARCH_STATES = 50_000
"""The number of expanded states at which a violation is first looked for. The search repeats each time it quadruples.
"""
MANY_PROCESSES = 4
"""With this many processes, the graph usually has hundreds of thousands of states."""

NOTHING_TO_CHECK = (Reason.NO_QUORUM, Reason.NO_STEADY_STATE)

# The search ----------------------------------------------------------------------------------------------------------


def check_stays(
    model: Model, claim: Property, limits: Limits, reductions: frozenset[str] = ALL, *, native: bool = True
) -> StaysResult:
    """Check a `stays` with a quorum. See `LivenessTask` for the arguments."""
    task = LivenessTask(
        model, StaysResult(claim), limits, reductions, native, is_long=sum(model.sizes) >= MANY_PROCESSES
    )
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
    return task.finish(replace(combined, timing=(*combined.timing, *describe_free_timers(model))))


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
    )


def _check_with_reference(task: LivenessTask[StaysResult], prepared: Model, on_visit: VisitCallback) -> StaysResult:
    (timed_claim,) = prepared.protocol.properties
    outcome = reference.check_stays_with_quorum(prepared, timed_claim, on_visit)
    reason = Reason.BECOMES_FALSE if outcome.can_end else _classify(outcome.is_established, outcome.can_flap)
    return replace(task.blank, reason=reason, bounds=tuple(sorted(outcome.blocking_bounds)))


def _classify(has_seeds: bool, can_flap: bool) -> Reason:
    """Return the reason for a search that has found no violation."""
    if not has_seeds:
        return Reason.NO_STEADY_STATE
    return Reason.FLAPS_WITHOUT_FAULTS if can_flap else Reason.STAYS_TRUE


def _check_natively(task: LivenessTask[StaysResult], compiled: CompiledModel, limits: Limits) -> StaysResult:
    (timed_claim,) = compiled.model.protocol.properties
    with open_graph(compiled, limits, symmetric=False, rebasing=False) as graph:
        seed_paths, seed_bounds, can_flap = _SeedFinder(compiled, timed_claim, limits).add_seeds(graph)
        result = replace(task.blank, steady_states=len(graph))
        pause, is_complete = FIRST_VIOLATION_SEARCH_STATES, not result.steady_states
        while not is_complete:
            is_complete, pause = graph.add_reachable_states(pause), pause * 4
            violating = np.flatnonzero(~evaluate_goal(graph, 0, result.spared[0].number))
            if len(violating):
                trace = _build_trace(task.model, compiled, seed_paths, graph, int(violating[0]))
                return replace(result, reason=Reason.BECOMES_FALSE, states=len(graph), trace=trace)
        reason = _classify(result.steady_states > 0, can_flap)
        return replace(result, reason=reason, states=len(graph), bounds=tuple(sorted(graph.bounds | seed_bounds)))


@immutable
class _SeedFinder:
    """Finds one steady state for each bottom SCC in which the condition is true of the first spared process."""

    compiled: CompiledModel
    claim: Property
    limits: Limits

    def add_seeds(self, faulty_graph: Graph) -> tuple[list[list[Successor]], frozenset[str], bool]:
        """Add the seeds to an empty graph.

        Returns:
            The path to each seed, the bounds that blocked steps, and whether the condition flaps in a steady state.
        """
        paths: list[list[Successor]] = []
        can_flap = False
        explorer, prepared = self.compiled.explorer, self.compiled.model
        start = get_initial_state(prepared)
        # Symmetry needs every process to be an initial member. A state need not record who those were, so its
        # permutation could be reachable only from other initial members.
        symmetric = all(are_all_founders(prepared, kind) for kind in prepared.kinds)
        with open_graph(self.compiled, self.limits, symmetric=symmetric, rebasing=False) as calm:
            calm.add(explorer.encode(start))
            calm.explore(Phase.CALM, prompt=True)
            bounds = calm.bounds
            for number in _find_bottom_states(calm):
                path = [calm.words(index) for index in calm.path(number)]
                taken = _follow_path(prepared, start, path[1:], calm)
                state = taken[-1].state if taken else start
                assert state is not None
                can_flap = can_flap or self._is_flapping(explorer.encode(state))
                for permutation in self._list_permutations(state):
                    candidate = explorer.encode(permute_state(prepared, state, permutation))
                    if faulty_graph.find(faulty_graph.canonicalise(candidate)) is not None:
                        continue
                    is_steady, blocking_bounds = self._check_steady(candidate)
                    bounds |= blocking_bounds
                    if is_steady:
                        faulty_graph.add(candidate)
                        paths.append([permute_successor(prepared, step, permutation) for step in taken])
            return paths, bounds, can_flap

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
            graph.add(words)
            graph.explore(Phase.CALM)
            if not evaluate_goal(graph, 0, self.compiled.model.spared[0].number).all():
                return False, frozenset()
            return _is_one_closed_component(graph), graph.bounds

    def _is_flapping(self, words: tuple[int, ...]) -> bool:
        """Return whether a state is steady, and the condition keeps changing for some process."""
        with open_graph(self.compiled, self.limits, symmetric=False, rebasing=False) as graph:
            graph.add(words)
            graph.explore(Phase.CALM)
            subjects = range(len(list_subjects(self.compiled.model, self.claim)))
            values = (evaluate_goal(graph, 0, subject) for subject in subjects)
            return any(is_true.any() and not is_true.all() for is_true in values) and _is_one_closed_component(graph)


def _is_one_closed_component(graph: Graph) -> bool:
    component_count, _, _ = compute_components(copy_edges(graph), np.ones(len(graph), np.bool_))
    return component_count == 1 and not graph.bounds


def _find_bottom_states(calm: Graph) -> list[int]:
    """Return the first state of each bottom SCC."""
    edges = copy_edges(calm)
    component_count, component, is_internal_edge = compute_components(edges, np.ones(len(calm), np.bool_))
    has_exit = np.zeros(component_count, np.bool_)
    has_exit[component[edges.origin[~is_internal_edge]]] = True
    _, first = np.unique(component, return_index=True)
    return sorted(first[~has_exit].tolist())


# The trace -----------------------------------------------------------------------------------------------------------


def _follow_path(
    model: Model, state: State, path: Sequence[tuple[int, ...]], states: Graph, *, fault_free: bool = True
) -> list[Successor]:
    """Return the steps of the reference semantics from `state` along a path of packed states.

    If both a fault and an ordinary step lead to the next state, the ordinary step is chosen.
    """
    taken = []
    for words in path:
        offers = sorted(iter_candidate_steps(model, state), key=lambda offer: offer.step.kind in FAULT_STEPS)
        for successor in (offer.taken() for offer in offers):
            if (
                successor.state is None
                or successor.state == state
                or successor.beyond is not None
                or (fault_free and successor.step.kind in FAULT_STEPS)
            ):
                continue
            if states.matcher(words)(successor.state):
                taken.append(successor)
                state = successor.state
                break
        else:
            raise EngineMismatchError(f"the reference semantics has no such step {len(taken) + 1}")
    return taken


def _build_trace(
    model: Model, compiled: CompiledModel, seeds: list[list[Successor]], faulty_graph: Graph, number: int
) -> Trace:
    """Return the trace that reaches a steady state and then state `number`, which falsifies the condition."""
    prepared = compiled.model
    path = faulty_graph.path(number)
    before = seeds[path[0]]
    start = take_initial_step(prepared).state
    state = before[-1].state if before else start
    assert state is not None
    packed_path = [faulty_graph.words(index) for index in path[1:]]
    taken = [*before, *_follow_path(prepared, state, packed_path, faulty_graph, fault_free=False)]
    (claim,) = prepared.protocol.properties
    trace = replay_in_checked_model(build_stays_model(model, claim, prepared.spared, history=True), taken)
    return replace(trace, violation=describe_lost_condition(prepared, claim, len(before)), settled=len(before))
