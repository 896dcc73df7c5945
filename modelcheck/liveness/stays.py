"""Check `stays ... with a quorum`: a condition stays true of a process while it can communicate with a quorum.

The check starts from the *steady states* in which the condition is true throughout. These are the bottom SCCs of the
fault-free graph, where every step that is still possible recurs. From there, messages may be lost on every link except
those between the process and its quorum, and the other processes may crash as the spec's faults allow. This covers a
single link that is broken in one or both directions, and a node that rejoins.

The model is timed, since a timer could otherwise fire while its process is still receiving messages. One tick is the
maximum message delay. Links are FIFO, like connections, regardless of the spec's network. No inputs occur, because the
application may legitimately ask for another leader.

The steady states are found up to symmetry, and with messages arriving before a timer fires or time advances. The steady
states themselves, and everything after them, are explored in full.
"""

from __future__ import annotations

import time
from collections.abc import Iterator, Sequence
from dataclasses import replace

import numpy as np

from oneleader.modelcheck.analysis.reductions import ALL
from oneleader.modelcheck.base.outcome import Limits, Status
from oneleader.modelcheck.liveness import reference_stays as reference
from oneleader.modelcheck.liveness.arrays import copy_edges, evaluate_goal
from oneleader.modelcheck.liveness.checkpoint import seconds_left
from oneleader.modelcheck.liveness.dead_ends import replay_in_checked_model
from oneleader.modelcheck.liveness.fair_scc import compute_components
from oneleader.modelcheck.liveness.packed_graph import (
    CompiledModel,
    Graph,
    SearchStoppedError,
    compile_with_goals,
    compute_liveness_reductions,
    open_graph,
)
from oneleader.modelcheck.liveness.phases import WRONG, Phase
from oneleader.modelcheck.liveness.recovers import watch_of
from oneleader.modelcheck.liveness.stays_model import build_stays_model, iter_protected_quorums
from oneleader.modelcheck.liveness.stays_outcome import (
    ENDS,
    KEEPS,
    RESTLESS,
    UNHEARD,
    StaysResult,
    describe_lost_condition,
)
from oneleader.modelcheck.native.build import CompilationError, CompilerNotFoundError
from oneleader.modelcheck.native.emit_context import goals_of
from oneleader.modelcheck.native.state_layout import UnsupportedModelError
from oneleader.modelcheck.native.trace_reconstruction import EngineMismatchError
from oneleader.modelcheck.semantics.model import Model, Name, State, Successor
from oneleader.modelcheck.semantics.reference import list_successors, take_initial_step
from oneleader.modelcheck.semantics.renaming import (
    are_all_founders,
    list_permutations,
    permute_given_values,
    permute_state,
    permute_successor,
)
from oneleader.modelcheck.traces.trace import Trace
from oneleader.spec.founders import find_founder_variables
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Property
from oneleader.spec.time_assumptions import describe_timing

FIRST_VIOLATION_SEARCH_STATES = 50_000
"""The number of expanded states at which a violation is first looked for. The search repeats each time it quadruples.
"""

# The search ----------------------------------------------------------------------------------------------------------


def check_stays(
    model: Model, claim: Property, limits: Limits, wanted: frozenset[str] = ALL, *, native: bool = True
) -> StaysResult:
    """Check a `stays` with a quorum, in a model that was explored within its bounds without a violation."""
    start_time = time.monotonic()
    combined = StaysResult(claim, None, UNHEARD)
    for spared in iter_protected_quorums(model, claim):
        whole = build_stays_model(model, claim, spared)
        left = replace(limits, seconds=seconds_left(limits.seconds, time.monotonic() - start_time))
        result = _check_natively(model, whole, claim, left, wanted) if native else None
        result = result or _check_with_reference(whole, claim, left)
        assert whole.protocol.clocks is not None
        times = tuple(describe_timing(whole.protocol.clocks, drifts=whole.drifts))
        combined = _combine(combined, replace(result, times=times))
        if combined.stopped is not None or combined.is_violated:
            break
    return replace(combined, seconds=time.monotonic() - start_time)


def _combine(first: StaysResult, second: StaysResult) -> StaysResult:
    """Combine the results for two choices of spared processes. The property must hold for each that has a verdict."""
    if second.stopped is not None or second.is_violated or first.holds is None:
        return second
    if second.holds is None:
        return first
    bounds = tuple(sorted({*first.bounds, *second.bounds}))
    return replace(second, resting=first.resting + second.resting, states=first.states + second.states, bounds=bounds)


def _check_natively(
    model: Model, prepared: Model, claim: Property, limits: Limits, wanted: frozenset[str]
) -> StaysResult | None:
    """Check the property with the native engine, or return None if the model cannot be compiled."""
    spared = prepared.spared
    (timed,) = prepared.protocol.properties
    try:
        of = compile_with_goals(prepared, goals_of(timed), compute_liveness_reductions(prepared, wanted, limits))
    except (CompilerNotFoundError, CompilationError, UnsupportedModelError):
        return None
    try:
        with open_graph(of, limits, symmetric=False, rebasing=False) as after:
            seeds, before = _SeedFinder(of, timed, limits).add_seeds(after)
            resting = len(after)
            pause, done = FIRST_VIOLATION_SEARCH_STATES, False
            while not done:
                done = after.explore(Phase.FAULTY, pause=pause)
                ended = np.flatnonzero(~evaluate_goal(after, 0, spared[0].number))
                if len(ended):
                    trace = _build_trace(model, of, seeds, after, int(ended[0]))
                    return StaysResult(claim, False, ENDS, spared, resting=resting, states=len(after), trace=trace)
                pause *= 4
            bounds = tuple(sorted(after.bounds | before))
            holds, reason = (True, KEEPS) if resting else (None, RESTLESS)
            return StaysResult(claim, holds, reason, spared, resting=resting, states=len(after), bounds=bounds)
    except SearchStoppedError as stop:
        return StaysResult(claim, None, "", spared, stopped=stop.status)
    except MemoryError:
        return StaysResult(claim, None, "", spared, stopped=Status.MEMORY)


@immutable
class _SeedFinder:
    """Finds one steady state for each bottom SCC in which the condition is true of the first spared process."""

    of: CompiledModel
    claim: Property
    limits: Limits

    def add_seeds(self, after: Graph) -> tuple[list[list[Successor]], frozenset[str]]:
        """Add the seeds to an empty graph. Return the path to each of them, and the bounds that blocked steps."""
        paths: list[list[Successor]] = []
        explorer, whole = self.of.explorer, self.of.model
        start = explorer.emitted.start.state
        assert start is not None
        # Symmetry needs every process to be an initial member. A state need not record who those were, so its
        # permutation could be reachable only from other initial members.
        symmetric = all(are_all_founders(whole, kind) for kind in whole.kinds)
        with open_graph(self.of, self.limits, symmetric=symmetric, rebasing=False) as calm:
            calm.add(explorer.encode(start))
            calm.explore(Phase.CALM, prompt=True)
            bounds = calm.bounds
            for number in _find_bottom_states(calm):
                path = [calm.words(index) for index in calm.path(number)]
                taken = _follow_path(whole, start, path[1:], calm)
                state = taken[-1].state if taken else start
                assert state is not None
                for to in self._list_permutations(state):
                    named = explorer.encode(permute_state(whole, state, to))
                    if after.find(after.canonicalise(named)) is not None:
                        continue
                    rests, beyond = self._check_steady(named)
                    bounds |= beyond
                    if rests:
                        after.add(named)
                        paths.append([permute_successor(whole, step, to) for step in taken])
            return paths, bounds

    def _list_permutations(self, state: State) -> Iterator[dict[str, tuple[int, ...]]]:
        """Yield the permutations that make the condition true of the first spared process.

        One is yielded for each choice of the other spared processes, since their order is irrelevant.
        """
        whole = self.of.model
        seen = set()
        subject, *others = whole.spared
        for to in list_permutations(whole):
            begun = permute_given_values(whole, to)
            if (begun.given, find_founder_variables(begun.protocol)) != (
                whole.given,
                find_founder_variables(whole.protocol),
            ):
                continue  # a process that starts differently is checked separately
            old = {Name(kind, new): number for kind, names in to.items() for number, new in enumerate(names)}
            choice = old[subject], frozenset((name.kind, old[name]) for name in others)
            if choice not in seen and reference.is_true(whole, self.claim, subject, permute_state(whole, state, to)):
                seen.add(choice)
                yield to

    def _check_steady(self, words: tuple[int, ...]) -> tuple[bool, frozenset[str]]:
        """Return whether a state is steady with the condition always true, and the bounds that leave this open."""
        with open_graph(self.of, self.limits, symmetric=False, rebasing=False) as rest:
            rest.add(words)
            rest.explore(Phase.CALM)
            if not evaluate_goal(rest, 0, self.of.model.spared[0].number).all():
                return False, frozenset()
            number, _, _ = compute_components(copy_edges(rest), np.ones(len(rest), np.bool_))
            return number == 1 and not rest.bounds, rest.bounds


def _find_bottom_states(calm: Graph) -> list[int]:
    """Return the first state of each bottom SCC."""
    edges = copy_edges(calm)
    number, component, within = compute_components(edges, np.ones(len(calm), np.bool_))
    left = np.zeros(number, np.bool_)
    left[component[edges.origin[~within]]] = True
    _, first = np.unique(component, return_index=True)
    return sorted(first[~left].tolist())


# The trace -----------------------------------------------------------------------------------------------------------


def _follow_path(
    model: Model, state: State, path: Sequence[tuple[int, ...]], states: Graph, *, calm: bool = True
) -> list[Successor]:
    """Return the steps of the reference semantics from `state` along a path of packed states.

    If both a fault and an ordinary step lead to the next state, the ordinary step is chosen.
    """
    explorer, taken = states.of.explorer, []
    for words in path:
        possible = sorted(list_successors(model, state), key=lambda successor: successor.step.kind in WRONG)
        for successor in possible:
            if successor.state is None or successor.beyond is not None or (calm and successor.step.kind in WRONG):
                continue
            if states.canonicalise(explorer.encode(successor.state)) == words:
                taken.append(successor)
                state = successor.state
                break
        else:
            raise EngineMismatchError(f"the reference semantics has no such step {len(taken) + 1}")
    return taken


def _build_trace(model: Model, of: CompiledModel, seeds: list[list[Successor]], after: Graph, number: int) -> Trace:
    """Return the trace that reaches a steady state and then falsifies the condition."""
    whole = of.model
    path = after.path(number)
    before = seeds[path[0]]
    start = take_initial_step(whole).state
    state = before[-1].state if before else start
    assert state is not None
    taken = [*before, *_follow_path(whole, state, [after.words(index) for index in path[1:]], after, calm=False)]
    (claim,) = whole.protocol.properties
    trace = replay_in_checked_model(build_stays_model(model, claim, whole.spared, history=True), taken)
    return replace(trace, violation=describe_lost_condition(whole, claim, len(before)), settled=len(before))


# The reference engine ------------------------------------------------------------------------------------------------


def _check_with_reference(prepared: Model, claim: Property, limits: Limits) -> StaysResult:
    """Check the property with the reference semantics. The result has no trace."""
    try:
        (timed,) = prepared.protocol.properties
        asked, ended, bounds = reference.check_stays_with_quorum(prepared, timed, watch_of(limits))
    except SearchStoppedError as stop:
        return StaysResult(claim, None, "", prepared.spared, engine="python", stopped=stop.status)
    if not asked:
        holds, reason = (None, RESTLESS)
    elif ended:
        holds, reason = (False, ENDS)
    else:
        holds, reason = (True, KEEPS)
    return StaysResult(claim, holds, reason, prepared.spared, bounds=tuple(sorted(bounds)), engine="python")
