"""Check `leads_to`: in every fair run, each state that satisfies the premise is eventually followed by the goal.

A counterexample is a fair run in which the premise holds at some point and the goal never holds from then on. Such a
run ends in a part of the graph that it never leaves, so the search looks for a *lasso*: a path to such a part, and a
cycle within it.

Fairness applies to each process and each link separately, and permuting the processes permutes the assumptions. Under
symmetry reduction, a cycle of orbits may pass through one process's turn and then another's, so that no fairness
assumption is ever seen to be violated. Symmetry reduction is therefore off for the infinite part of a run. It is still
used to find where that part starts, because every state of an orbit has the same runs up to renaming. The other
reductions merge only states that have the same labelled steps, except for those that only send dead messages. If
such a step could decide whether a run is fair (see `hidden_steps`), the search gives no verdict with that reduction.

A bound must not end a run either, because a blocked run would appear to violate every fairness assumption. A step that
exceeds a bound counts as enabled, and a part of the graph with such a step is not considered closed. The bounds are
raised after faults stop. Counters of which only the order and the successor matter are normalized (see
`modelcheck.analysis.shiftable_numbers`), so a bound limits the gap between them, and a lasso may pass through any
number of terms.

In a timed model, a tick is an ordinary step except that every run takes it infinitely often, so a due timer fires
without a fairness assumption. Anything without a deadline, such as a `free` timer, a message without a `delay` or a
pause, may be postponed forever unless it is assumed to be fair. With a `delay`, a step that a full link blocks waits
for a delivery, and the result has `full_link`. During a lasting fault, the wait may never end, so the bound counts.

The application may call any input at any rate, or never, unless a fairness assumption says otherwise. The verdict
quotes those assumptions. A run that uses up the arguments within a bound counts as exceeding it.
"""

import math
import time
from collections.abc import Iterator, Mapping
from contextlib import ExitStack, suppress
from dataclasses import replace
from functools import partial
from itertools import islice

import numpy as np

from oneleader.modelcheck.analysis.reductions import DEAD_MESSAGES
from oneleader.modelcheck.evidence.outcome import Limits, Status
from oneleader.modelcheck.liveness.counterexamples.blocked_run import describe_steps, find_runaway
from oneleader.modelcheck.liveness.counterexamples.dead_ends import replay_in_checked_model
from oneleader.modelcheck.liveness.counterexamples.lassos import Lasso, RunBuilder
from oneleader.modelcheck.liveness.counterexamples.replay import confirm_violation
from oneleader.modelcheck.liveness.counterexamples.violations import describe_lasso, measure_epoch_increases
from oneleader.modelcheck.liveness.errors import (
    InvalidCounterexampleError,
    UnfairRunError,
    UnverifiableCounterexampleError,
)
from oneleader.modelcheck.liveness.graphs.arrays import (
    copy_edges,
    copy_hidden_steps,
    evaluate_goal,
    find_blocked_states,
    find_lasting_faults,
    map_seeds,
)
from oneleader.modelcheck.liveness.graphs.fair_scc import (
    BEYOND,
    Edges,
    FairnessSets,
    find_fair_cycle,
    find_reachable,
    iter_fair_sets,
)
from oneleader.modelcheck.liveness.graphs.fairness_sets import build_fairness_sets
from oneleader.modelcheck.liveness.graphs.hidden_steps import HiddenSteps
from oneleader.modelcheck.liveness.graphs.packed_graph import (
    CompiledModel,
    Graph,
    SearchStoppedError,
    open_graph,
)
from oneleader.modelcheck.liveness.models.crashed_counters import find_always_down, reads_counters
from oneleader.modelcheck.liveness.models.fairness_strength import is_forced
from oneleader.modelcheck.liveness.models.model_preparation import (
    LEADS_TO_REDUCTIONS,
    get_initial_state,
    get_leads_to_increment,
    is_channel_bound,
    list_subjects,
    prepare_model,
)
from oneleader.modelcheck.liveness.models.phases import Phase
from oneleader.modelcheck.liveness.reference.recovers import VisitCallback, with_faulty_phase_bounds
from oneleader.modelcheck.liveness.results import NO_FAIRNESS, BlockedRun, LeadsToResult, Reason
from oneleader.modelcheck.liveness.searches.larger_arguments import count_untried_calls
from oneleader.modelcheck.liveness.searches.lasso_search import GraphSearchResult, find_fair_lasso, find_stem
from oneleader.modelcheck.liveness.searches.permanent_crash import (
    count_down_processes,
    extend_with_permanent_crash,
    may_stay_down,
)
from oneleader.modelcheck.liveness.searches.pipeline import LivenessTask
from oneleader.modelcheck.native.bindings.trace_reconstruction import EngineMismatchError
from oneleader.modelcheck.native.generation.handlers import name_bounds
from oneleader.modelcheck.native.states.labels import (
    action_of,
    without_arguments,
)
from oneleader.modelcheck.semantics.evaluate import build_property_scope, evaluate
from oneleader.modelcheck.semantics.model import Model, State
from oneleader.modelcheck.semantics.reference import list_successors
from oneleader.modelcheck.semantics.renaming import begin_alike
from oneleader.modelcheck.traces.step_text import describe_step
from oneleader.modelcheck.traces.trace import Trace
from oneleader.spec.environment import may_be_down
from oneleader.spec.fairness import Fairness
from oneleader.spec.protocol import Constant, Property

FIRST_LASSO_SEARCH_STATES = 100_000
"""The number of expanded states at which a lasso is first looked for."""
MAX_SCANNED_STATES, MAX_CRASH_ATTEMPTS = 1_000, 3
"""The number of states to scan for crashed processes, and the number of those from which a lasso is attempted."""
FIRST_FAIR_RUN_SEARCH_STATES = 1_000
"""Like `FIRST_LASSO_SEARCH_STATES`, for the search for any fair run."""
STALE_SEARCH_FACTOR = 4
"""The search without stale messages expands at most this many times as many states as the exact search found."""
MAX_REPLAYED_LASSOS = 8
"""The number of candidate lassos that the search without stale messages replays each time it pauses."""
TESTED_FAULTY_STATES = 1_000
TESTED_CALM_STATES = 100_000
"""The states that a test expands before and after faults stop. Few of the former leave room for long cycles."""


class _HiddenStepError(Exception):
    """The verdict may depend on a step that the graph omits.

    `fallback` is the result to report if a search with the dead messages gives no verdict.
    """

    def __init__(self, fallback: LeadsToResult | None = None) -> None:
        super().__init__()
        self.fallback = fallback


def check_leads_to(
    model: Model,
    claim: Property,
    limits: Limits,
    reductions: frozenset[str] = LEADS_TO_REDUCTIONS,
    *,
    native: bool = True,
    added_capacity: int = 0,
) -> LeadsToResult:
    """Check a `leads_to` property. See `LivenessTask` for the arguments."""
    fairness = model.protocol.fairness or NO_FAIRNESS
    blank = LeadsToResult(claim, fairness=fairness, raised_by=get_leads_to_increment(model))
    task = LivenessTask(model, blank, limits, reductions & LEADS_TO_REDUCTIONS, native)
    search = partial(_search_model, task, added_capacity)
    return task.finish(count_untried_calls(model, search(model), search))


def search_first_states(
    model: Model, claim: Property, limits: Limits, reductions: frozenset[str] = LEADS_TO_REDUCTIONS
) -> LeadsToResult | None:
    """Test a `leads_to` on the states nearest to the initial one.

    A search with a budget is no such test, because it may spend all of it before it looks for the first lasso. Return
    None if the model cannot be compiled, or if the left side is true in none of those states.
    """
    fairness = model.protocol.fairness or NO_FAIRNESS
    blank = LeadsToResult(claim, fairness=fairness, raised_by=get_leads_to_increment(model))
    # A timer that waits may look idle without the dead messages, so a lasso could be unfair.
    sound = LEADS_TO_REDUCTIONS - {DEAD_MESSAGES} if fairness.apart else LEADS_TO_REDUCTIONS
    task = LivenessTask(model, blank, limits, reductions & sound, native=True)
    prepared = prepare_model(model, claim, blank.raised_by)
    result = task.search(prepared, _test_natively, lambda task, *_: task.blank)
    return None if result.engine == "python" or result.reason is Reason.PREMISE_NEVER_TRUE else task.finish(result)


def _test_natively(task: LivenessTask[LeadsToResult], compiled: CompiledModel, limits: Limits) -> LeadsToResult:
    fairness = task.blank.fairness
    is_unconditional = _is_unconditional(task.claim)
    promises = build_fairness_sets(compiled.model, compiled.actions, compiled.epochs, fairness)
    with ExitStack() as stack:
        states = stack.enter_context(open_graph(compiled, limits, symmetric=False))
        if fairness.calm:
            reached = stack.enter_context(open_graph(compiled, limits, symmetric=is_unconditional, rebasing=False))
            reached.add_reachable_states(TESTED_FAULTY_STATES)
            states.seed(reached)
            seeds = len(states)
        else:
            reached = states
            reached.add_reachable_states(TESTED_CALM_STATES)
            seeds = 0
        builder = RunBuilder(task.model, compiled, reached, states, seeds=seeds)
        pause = seeds + TESTED_CALM_STATES
        states.explore(_get_phase(fairness), apart=fairness.apart, until=is_unconditional, pause=pause)
        if not any(evaluate_goal(states, 0, subject).any() for subject in _list_subjects(compiled.model, task.claim)):
            return replace(task.blank, reason=Reason.PREMISE_NEVER_TRUE)
        traces = (
            _build_trace(builder, lasso, fairness, subject) for lasso, subject in _list_lassos(states, promises, pause)
        )
        trace = next(traces, None)
        if trace is None and compiled.model.network.is_growing_set:
            trace = _find_lasso_with_crashes(builder, fairness, task.remaining_limits())
            if trace is None and compiled.epochs and fairness.calm:
                trace = _find_lasso_without_stale_messages(builder, promises, fairness, task.remaining_limits(), pause)
        reason = Reason.TESTED_ON_FIRST_STATES if trace is None else Reason.FAIR_COUNTEREXAMPLE
        rebased = tuple(name for epoch in compiled.epochs for _, name in epoch.variables)
        steps = len(copy_edges(states).origin)
        return replace(task.blank, reason=reason, trace=trace, states=len(states), steps=steps, rebased=rebased)


def _search_model(task: LivenessTask[LeadsToResult], added_capacity: int, model: Model) -> LeadsToResult:
    task, fairness = replace(task, model=model), task.blank.fairness
    prepared = prepare_model(model, task.claim, task.blank.raised_by, added_capacity=added_capacity)
    try:
        result = task.search(prepared, _check_natively, _check_with_reference)
    except _HiddenStepError as error:
        task = replace(task, reductions=task.reductions - {DEAD_MESSAGES})
        result = task.search(prepared, _check_natively, _check_with_reference)
        if result.holds is None and result.stopped is not Status.CANCELLED and error.fallback is not None:
            return error.fallback
    can_fill_links = may_be_down(model.faults) and not model.network.is_growing_set and may_stay_down(fairness)
    if result.reason is Reason.BOUND_BEFORE_GOAL and result.engine == "native" and can_fill_links:
        # The fault-free suffix may be taken to start after the last recovery. Processes that are down then stay down,
        # and the messages sent to them need not fill a link.
        retry = task.search(prepared, partial(_check_natively, leaving=True), _check_with_reference)
        if retry.holds is not None or retry.stopped is not None:
            result = retry
    return result


def _check_with_reference(task: LivenessTask[LeadsToResult], prepared: Model, on_visit: VisitCallback) -> LeadsToResult:
    from oneleader.modelcheck.liveness.reference import leads_to as reference_leads_to  # networkx is slow to import
    from oneleader.modelcheck.liveness.reference.lassos import find_fair_run

    graphs = reference_leads_to.build_state_graphs(prepared, task.blank.fairness, on_visit)
    reason = reference_leads_to.decide_leads_to(graphs, task.claim, task.blank.fairness)
    if reason is not Reason.FAIR_COUNTEREXAMPLE:
        full_link = prepared.channel if reference_leads_to.fills_link(graphs, task.claim, task.blank.fairness) else 0
        bounds = tuple(sorted(graphs.bounds)) if reason.holds else ()
        return replace(task.blank, reason=reason, bounds=bounds, full_link=full_link)
    stem, cycle, subject = find_fair_run(graphs, task.claim, task.blank.fairness)
    steps = stem + cycle
    trace = replace(
        replay_in_checked_model(replace(task.model, caps=prepared.caps, channel=prepared.channel), steps),
        violation=describe_lasso(prepared, steps, len(stem), {}, task.blank.fairness, subject),
        loop=len(stem) if cycle else None,
    )
    return replace(task.blank, reason=reason, trace=trace)


def _check_natively(
    task: LivenessTask[LeadsToResult], compiled: CompiledModel, limits: Limits, *, leaving: bool = False
) -> LeadsToResult:
    """Run one search. With `leaving`, processes that are down when faults stop never recover."""
    fairness = task.blank.fairness
    levelling = leaving and not reads_counters(compiled.model, compiled.epochs)
    with ExitStack() as stack:
        if fairness.calm:
            symmetric = _is_unconditional(task.claim)
            reached = stack.enter_context(open_graph(compiled, limits, symmetric=symmetric, rebasing=False))
            reached.add_reachable_states()
            states = stack.enter_context(
                open_graph(compiled, limits, symmetric=False, leaving=leaving, levelling=levelling)
            )
            states.seed(reached)
        else:
            reached = states = stack.enter_context(open_graph(compiled, limits, symmetric=False))
            reached.add_reachable_states()
        builder = RunBuilder(
            task.model,
            compiled,
            reached,
            states,
            seeds=len(states) if fairness.calm else 0,
            leaving=leaving,
            levelling=levelling,
        )
        promises = build_fairness_sets(compiled.model, compiled.actions, compiled.epochs, fairness)
        result = _search_exact_graph(task.blank, builder, promises, limits)
        if result.reason is not Reason.BOUND_BEFORE_GOAL or not compiled.model.network.is_growing_set:
            return result
        trace = _find_lasso_with_crashes(builder, fairness, task.remaining_limits())
        if trace is None and result.rebased and fairness.calm:
            budget = max(FIRST_LASSO_SEARCH_STATES, STALE_SEARCH_FACTOR * len(states))
            trace = _find_lasso_without_stale_messages(builder, promises, fairness, task.remaining_limits(), budget)
        if trace is None:
            return result
        return replace(result, reason=Reason.FAIR_COUNTEREXAMPLE, bounds=(), trace=trace, blocked_run=None)


def _is_unconditional(claim: Property) -> bool:
    """Return whether the premise is `true`.

    It then does not matter how a state was reached. One state of each orbit suffices as a seed, because all states of
    an orbit have the same infinite runs up to renaming."""
    return claim.expression == Constant(True, claim.expression.type)


def _search_exact_graph(
    blank: LeadsToResult, builder: RunBuilder, promises: FairnessSets, limits: Limits
) -> LeadsToResult:
    """Build the graph of the infinite part of a run, and stop as soon as it contains a fair counterexample."""
    compiled, reached, states = builder.compiled, builder.reached, builder.states
    fairness, clocks = blank.fairness, compiled.model.protocol.clocks
    is_unconditional = _is_unconditional(blank.claim)
    faulty_edges = None
    if fairness.calm and not is_unconditional:
        reached.explore(Phase.FAULTY)
        faulty_edges = copy_edges(reached)
    has_delay = clocks is not None and clocks.delay is not None
    if has_delay:
        states.ignore_links()  # the messages on a full link are delivered first
    forced = frozenset(
        number for number, action in enumerate(compiled.actions) if clocks is not None and is_forced(clocks, action)
    )
    phase = Phase.LEFT if builder.leaving else _get_phase(fairness)
    result = replace(blank, rebased=tuple(name for epoch in compiled.epochs for _, name in epoch.variables))
    omits_dead_messages = DEAD_MESSAGES in compiled.explorer.reductions.names
    findings: dict[int, GraphSearchResult] = {}
    for expanded in states.explore_in_stages(
        phase, FIRST_LASSO_SEARCH_STATES, apart=fairness.apart, until=is_unconditional
    ):
        edges = copy_edges(states)
        result = replace(result, states=len(states), steps=len(edges.origin))
        earlier_edges = None if faulty_edges is None else _renumber_edges(faulty_edges, states, reached)
        findings = {}
        for subject in _list_subjects(compiled.model, blank.claim):
            goal, at_bound = evaluate_goal(states, 1, subject), find_blocked_states(states)
            if has_delay:
                at_bound |= find_lasting_faults(states, edges)
            findings[subject] = find_fair_lasso(
                edges,
                earlier_edges,
                premise=evaluate_goal(states, 0, subject),
                goal=goal,
                promises=promises,
                expanded=np.arange(len(states)) < expanded,
                forced=forced,
                at_bound=at_bound,
            )
            if (lasso := findings[subject].lasso) is not None:
                trace = _build_trace(builder, lasso, fairness, subject)
                bounds = _list_bounds(states, findings)
                result = replace(result, reason=Reason.FAIR_COUNTEREXAMPLE, bounds=bounds, trace=trace)
                if omits_dead_messages and fairness.apart:
                    _require_replay(result, trace)
                return result
    result = replace(result, bounds=_list_bounds(states, findings))
    if has_delay and any(map(is_channel_bound, result.bounds)) and any(item.waits for item in findings.values()):
        result = replace(result, full_link=compiled.model.channel)
    result = _decide(result, builder, findings, promises, limits)
    if result.holds and omits_dead_messages:
        hidden = HiddenSteps(*copy_hidden_steps(states), compiled.actions, fairness.apart)
        edges = copy_edges(states)
        for finding in findings.values():
            if finding.pending is not None and hidden.can_make_fair_run(edges, finding.pending, promises):
                raise _HiddenStepError
    return result


def _require_replay(result: LeadsToResult, trace: Trace) -> None:
    """Raise `_HiddenStepError` if the reference semantics rejects a lasso of a graph without dead messages.

    A timer that waits is still due if it would send a dead message, but the graph does not show that. The replay can
    also reject a fair lasso, because it has to guess where the hidden steps belong.
    """
    try:
        confirm_violation(trace, result.claim)
    except UnverifiableCounterexampleError:
        return
    except InvalidCounterexampleError as error:
        raise _HiddenStepError(None if isinstance(error, UnfairRunError) else result) from error


def _list_bounds(states: Graph, findings: Mapping[int, GraphSearchResult]) -> tuple[str, ...]:
    return tuple(sorted(states.bounds)) if any(finding.reaches_bound for finding in findings.values()) else ()


def _decide(
    result: LeadsToResult,
    builder: RunBuilder,
    findings: Mapping[int, GraphSearchResult],
    promises: FairnessSets,
    limits: Limits,
) -> LeadsToResult:
    """Give the verdict for a complete graph without a fair counterexample. `findings` has an entry for each subject."""
    reached, states = builder.reached, builder.states
    for subject, finding in findings.items():
        if finding.blocked is not None:
            run = None if builder.leaving else _explain_bound(builder, *finding.blocked, subject, result.bounds)
            return replace(result, reason=Reason.BOUND_BEFORE_GOAL, blocked_run=run)
    if any(finding.has_timelock for finding in findings.values()):
        return replace(result, reason=Reason.TIMELOCK)
    if not any(finding.has_premise for finding in findings.values()):
        is_bounded = reached.bounds or states.bounds
        return replace(result, reason=Reason.PREMISE_BEYOND_BOUNDS if is_bounded else Reason.PREMISE_NEVER_TRUE)
    if _is_unconditional(result.claim):
        # The states after the goal were not expanded, and stopping at the goal is not a fair run.
        has_fair_run = _is_any_fair(builder.compiled, limits, promises, result.fairness, reached)
    else:
        has_fair_run = any(finding.has_fair_run for finding in findings.values())
    if not has_fair_run:
        return replace(result, reason=Reason.NO_FAIR_RUN)
    faulty_bounds = (
        _restore_faulty_bounds(builder.compiled.model, reached.bounds) if result.fairness.calm else reached.bounds
    )
    return replace(result, reason=Reason.FAIR_RUNS_REACH_GOAL, bounds=tuple(sorted(faulty_bounds | states.bounds)))


def _get_phase(fairness: Fairness) -> Phase:
    return Phase.CALM if fairness.calm else Phase.FAULTY


def _explain_bound(builder: RunBuilder, state: int, action: int, subject: int, bounds: tuple[str, ...]) -> BlockedRun:
    """Return the run to a state in which a bound blocks an action, and whether that action can repeat forever."""
    run = builder.run(Lasso((state,), ()))
    prepared = run.prepared
    (claim,) = prepared.protocol.properties
    start = get_initial_state(prepared)
    last = run.steps[-1].state if run.steps else start
    assert last is not None
    process = list_subjects(prepared, claim)[subject]

    def is_goal(candidate: State) -> bool:
        assert claim.then is not None
        return bool(evaluate(claim.then, build_property_scope(prepared, candidate, process)))

    wanted = without_arguments(builder.compiled.actions[action])
    steps_of_action = (
        after.step
        for after in list_successors(prepared, last)
        if without_arguments(action_of(prepared, after.step)) == wanted
    )
    step = next(steps_of_action, None)
    has_lasting_fault = bool(last.sides or find_always_down(prepared, [last]))
    return BlockedRun(
        tuple(describe_steps(prepared, start, run.steps)),
        "" if step is None else describe_step(prepared, step),
        bounds,
        stabilizes_after=run.stabilizes_after if builder.seeds else None,
        runaway=None if step is None else find_runaway(prepared, last, step, Phase.CALM, is_goal),
        has_lasting_fault=has_lasting_fault,
    )


def _restore_faulty_bounds(prepared: Model, bounds: frozenset[str]) -> frozenset[str]:
    """Translate the bounds of a prepared model to the values that they have before faults stop."""
    lower = name_bounds(with_faulty_phase_bounds(prepared))
    return frozenset(lower.get(compiled, name) for compiled, name in name_bounds(prepared).items() if name in bounds)


def _find_lasso_with_crashes(builder: RunBuilder, fairness: Fairness, limits: Limits) -> Trace | None:
    """Search for a fair counterexample from an early state in which some processes are down and stay down.

    States with more processes down are tried first, because the remaining processes can do less.
    """
    compiled, reached = builder.compiled, builder.reached
    if not may_stay_down(fairness) or compiled.model.protocol.clocks is not None:
        return None
    deadline = time.monotonic() + (limits.seconds or math.inf)
    first_by_down_count: dict[int, int] = {}
    for number in range(min(len(reached), MAX_SCANNED_STATES)):
        state = compiled.explorer.decode(reached.words(number))
        first_by_down_count.setdefault(count_down_processes(compiled.model, state), number)
    first_by_down_count.pop(0, None)
    for _, number in sorted(first_by_down_count.items(), reverse=True)[:MAX_CRASH_ATTEMPTS]:
        taken, _ = reached.reconstruct_run(number)
        trace = extend_with_permanent_crash(builder.model, compiled.model, compiled.epochs, fairness, taken, deadline)
        if trace is not None or time.monotonic() > deadline:
            return trace
    return None


def _find_lasso_without_stale_messages(
    exact: RunBuilder, promises: FairnessSets, fairness: Fairness, limits: Limits, budget: int
) -> Trace | None:
    """Look among `budget` states for a fair cycle in which terms grow, although old messages can still have an effect.

    Such a message keeps the smallest term at zero, so the exact graph has no cycle. This search drops it once every
    process is in a later term. That can disable a delivery that fairness requires, so a lasso is returned only if the
    reference semantics confirms it with all messages present. Finding none proves nothing."""
    (claim,) = exact.compiled.model.protocol.properties
    with suppress(MemoryError), open_graph(exact.compiled, limits, symmetric=False, drop_stale=True) as states:
        try:
            states.seed(exact.reached)
            builder = replace(exact, states=states, seeds=len(states))
            pause = min(budget, len(states) + FIRST_LASSO_SEARCH_STATES)
            done = False
            while not done:
                done = states.explore(Phase.CALM, apart=fairness.apart, until=_is_unconditional(claim), pause=pause)
                done |= pause >= budget
                for lasso, subject in islice(_list_lassos(states, promises, pause), MAX_REPLAYED_LASSOS):
                    with suppress(InvalidCounterexampleError, EngineMismatchError):
                        trace = _build_trace(builder, lasso, fairness, subject)
                        return replace(trace, violation=confirm_violation(trace, claim))
                pause = min(budget, 2 * pause)
        except SearchStoppedError as stop:
            if stop.status is not Status.MEMORY:
                raise
    return None


def _list_lassos(states: Graph, promises: FairnessSets, expanded: int) -> Iterator[tuple[Lasso, int]]:
    """Yield a lasso, and the process that it is about, for each fair SCC among the first `expanded` states."""
    prepared, edges = states.compiled.model, copy_edges(states)
    (claim,) = prepared.protocol.properties
    is_expanded = np.arange(len(states)) < expanded
    for subject in _list_subjects(prepared, claim):
        premise, waiting = evaluate_goal(states, 0, subject), ~evaluate_goal(states, 1, subject)
        for members in iter_fair_sets(edges, find_reachable(edges, premise, waiting) & is_expanded, promises):
            builder = find_stem(edges, premise & waiting, waiting, members)
            yield Lasso(tuple(builder), tuple(find_fair_cycle(edges, members, promises, builder[-1]))), subject


def _is_any_fair(
    compiled: CompiledModel, limits: Limits, promises: FairnessSets, fairness: Fairness, reached: Graph
) -> bool:
    """Return whether any run is fair. The initial state is tried first, since it usually yields one quickly."""
    with open_graph(compiled, limits, symmetric=False) as states:
        states.add(compiled.explorer.encode(get_initial_state(compiled.model)))
        for from_all_states in (False, True):
            if from_all_states:
                states.seed(reached)
            for expanded in states.explore_in_stages(
                _get_phase(fairness), FIRST_FAIR_RUN_SEARCH_STATES, apart=fairness.apart
            ):
                is_expanded = np.arange(len(states)) < expanded
                if next(iter_fair_sets(copy_edges(states), is_expanded, promises), None) is not None:
                    return True
    return False


def _renumber_edges(edges: Edges, states: Graph, reached: Graph) -> Edges:
    """Renumber the edges of `reached` to the states of `states`, which was seeded from it."""
    names = map_seeds(states, reached, 0, Phase.CALM)
    beyond = edges.target == BEYOND
    target = np.where(beyond, np.uint32(BEYOND), names[np.where(beyond, 0, edges.target)])
    return Edges(len(states), names[edges.origin], target, edges.action, edges.shifts)


def _list_subjects(model: Model, claim: Property) -> Iterator[int]:
    """Yield the indices of the processes to check. One suffices if the graph is closed under permutation."""
    if claim.about is None or (not _is_unconditional(claim) and begin_alike(model, claim.about)):
        yield 0
    else:
        yield from range(model.size(claim.about))


def _build_trace(builder: RunBuilder, lasso: Lasso, fairness: Fairness, subject: int) -> Trace:
    """Return the trace from the initial state through the lasso, with one pass of the cycle."""
    run = builder.run(lasso)
    loop = len(run.steps) - len(lasso.cycle)
    rises = measure_epoch_increases(run.prepared, builder.compiled.epochs, run.steps, loop)
    violation = describe_lasso(run.prepared, run.steps, loop, rises, fairness, subject)
    return replace(
        replay_in_checked_model(run.model, run.steps), violation=violation, loop=loop if lasso.cycle else None
    )
