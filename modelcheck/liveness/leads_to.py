"""Check `leads_to`: in every fair run, each state that satisfies the premise is eventually followed by the goal.

A counterexample is a fair run in which the premise holds at some point and the goal never holds from then on. Such a
run ends in a part of the graph that it never leaves, so the search looks for a *lasso*: a path to such a part, and a
cycle within it.

Fairness applies to each process and each link separately, and permuting the processes permutes the assumptions. Under
symmetry reduction, a cycle of orbits may pass through one process's turn and then another's, so that no fairness
assumption is ever seen to be violated. Symmetry reduction is therefore off for the infinite part of a run. It is still
used to find where that part starts, because every state of an orbit has the same runs up to renaming. The other
reductions merge only states that have the same labelled steps.

A bound must not end a run either, because a blocked run would appear to violate every fairness assumption. A step that
exceeds a bound counts as enabled, and a part of the graph with such a step is not considered closed. The bounds are
raised after faults stop. Counters of which only the order and the successor matter are normalized (see
`modelcheck.analysis.shiftable_numbers`), so a bound limits the gap between them, and a lasso may pass through any
number of terms.

In a timed model, a tick is an ordinary step except that every run takes it infinitely often, so a due timer fires
without a fairness assumption. Anything without a deadline, such as a `free` timer, a message without a `delay` or a
pause, may be postponed forever unless it is assumed to be fair.
"""

from __future__ import annotations

import math
import time
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, suppress
from dataclasses import replace
from itertools import islice

import numpy as np

from oneleader.modelcheck.analysis.shiftable_numbers import Epoch
from oneleader.modelcheck.base.outcome import Limits, Status
from oneleader.modelcheck.liveness.arrays import copy_edges, evaluate_goal, find_blocked_states, map_seeds
from oneleader.modelcheck.liveness.blocked_run import BlockedRun, describe_steps, find_runaway
from oneleader.modelcheck.liveness.checkpoint import seconds_left
from oneleader.modelcheck.liveness.crashed_counters import find_always_down, is_read
from oneleader.modelcheck.liveness.dead_ends import replay_in_checked_model
from oneleader.modelcheck.liveness.errors import InvalidCounterexampleError
from oneleader.modelcheck.liveness.fair_scc import (
    BEYOND,
    Edges,
    FairnessSets,
    find_fair_cycle,
    find_reachable,
    iter_fair_sets,
)
from oneleader.modelcheck.liveness.independent_timers import find_independent_timers, is_of
from oneleader.modelcheck.liveness.lasso_search import GraphSearchResult, find_fair_lasso, find_stem
from oneleader.modelcheck.liveness.lassos import Lasso, RunBuilder, make_state_matcher
from oneleader.modelcheck.liveness.leads_to_outcome import (
    HELD_UP,
    HOLDS_REASON,
    NOTHING,
    SOME,
    STOPS_SHORT,
    UNFAIR,
    VACUOUS,
    LeadsToResult,
    describe_lasso,
    measure_epoch_increases,
)
from oneleader.modelcheck.liveness.model_preparation import LEADS_TO_REDUCTIONS, prepare_leads_to_model
from oneleader.modelcheck.liveness.packed_graph import (
    CompiledModel,
    Graph,
    SearchStoppedError,
    compile_with_goals,
    compute_liveness_reductions,
    open_graph,
)
from oneleader.modelcheck.liveness.permanent_crash import (
    count_down_processes,
    extend_with_permanent_crash,
    may_stay_down,
)
from oneleader.modelcheck.liveness.phases import Phase
from oneleader.modelcheck.liveness.reference_recovers import with_faulty_phase_bounds
from oneleader.modelcheck.liveness.replay import confirm_violation
from oneleader.modelcheck.liveness.timelock import needs_nobody
from oneleader.modelcheck.native.emit_context import goals_of
from oneleader.modelcheck.native.handlers import name_bounds
from oneleader.modelcheck.native.labels import (
    TICK,
    Action,
    ActionKind,
    action_of,
    list_actions,
    without_arguments,
)
from oneleader.modelcheck.native.state_layout import Layout
from oneleader.modelcheck.native.trace_reconstruction import EngineMismatchError, follow_path
from oneleader.modelcheck.semantics.evaluate import build_property_scope, evaluate
from oneleader.modelcheck.semantics.model import Model, State
from oneleader.modelcheck.semantics.reference import list_successors, take_initial_step
from oneleader.modelcheck.semantics.renaming import begin_alike
from oneleader.modelcheck.traces.step_text import describe_step
from oneleader.modelcheck.traces.trace import Trace
from oneleader.spec.environment import may_be_down
from oneleader.spec.fairness import ActionClass, Fairness, FairnessAssumption, Strength
from oneleader.spec.protocol import Constant, Property

FIRST_LASSO_SEARCH_STATES = 100_000
"""The number of expanded states at which a lasso is first looked for.

The search repeats each time the number quadruples, because a lasso may exist long before the graph is complete.
"""


MOST_LOOKED_AT, MOST_TRIED = 1_000, 3
"""The number of states to scan for crashed processes, and the number of those from which a lasso is attempted."""


FIRST_FAIR_RUN_SEARCH_STATES = 1_000
"""Like `FIRST_LASSO_SEARCH_STATES`, for the search for any fair run."""


STALE_SEARCH_FACTOR = 4
"""The search without stale messages expands at most this many times as many states as the exact search found."""


MAX_REPLAYED_LASSOS = 8
"""The number of candidate lassos that the search without stale messages replays each time it pauses."""


def build_fairness_sets(layout: Layout, epochs: Sequence[Epoch], fairness: Fairness) -> FairnessSets:
    """Map the spec's fairness assumptions to action indices. Strong fairness takes precedence over weak fairness."""
    model = layout.model
    fair_actions: dict[Strength, set[int]] = {Strength.WEAK: set(), Strength.STRONG: set()}
    moving = {}
    actions = list_actions(layout)
    timers = find_independent_timers(model.protocol)
    for number, action in enumerate(actions):
        moving[number] = sum(
            1 << which
            for which, epoch in enumerate(epochs)
            if action.sort is ActionKind.DELIVER and any(message == action.name for message, _ in epoch.arguments)
        )
        for promise in fairness.promises:
            if _is_about(promise, action, model):
                fair_actions[promise.strength].add(number)
    strong = frozenset(fair_actions[Strength.STRONG])
    lone = frozenset(number for number, action in enumerate(actions) if is_of(timers, action))
    tick = actions.index(Action(ActionKind.FAULT, TICK)) if model.protocol.clocks is not None else None
    sure = fair_actions[Strength.WEAK] | strong if fairness.calm else frozenset()
    returns = frozenset(number for number in sure if actions[number].sort is ActionKind.RETURN)
    return FairnessSets(frozenset(fair_actions[Strength.WEAK]) - strong, strong, moving, lone, tick, returns)


def _is_about(promise: FairnessAssumption, action: Action, model: Model) -> bool:
    sorts = {
        ActionClass.DELIVERY: ActionKind.DELIVER,
        ActionClass.TIMEOUT: ActionKind.TIMEOUT,
        ActionClass.RECOVERY: ActionKind.RETURN,
        ActionClass.ACTION: ActionKind.REQUEST,
        ActionClass.INPUT: ActionKind.REQUEST,
    }
    if action.sort is not sorts[promise.what]:
        return False
    if action.sort is ActionKind.REQUEST:
        assert action.process is not None
        events = model.spontaneous[action.process.kind]
        is_input = any(event.name == action.name and hasattr(event, "parameters") for event in events)
        if is_input is not (promise.what is ActionClass.INPUT):
            return False
    return not promise.name or promise.name == action.name


def check_leads_to(
    model: Model, claim: Property, limits: Limits, more: int = 1, kept: frozenset[str] = LEADS_TO_REDUCTIONS
) -> LeadsToResult:
    """Check a `leads_to` property with the native engine.

    The model must already have been explored within its bounds without a violation. This can raise
    `UnsupportedModelError`, `CompilerNotFoundError`, `CompilationError`, `SearchStoppedError`, `NumberOverflowError` or
    `MemoryError`.

    Args:
        model: The checked model.
        claim: The property.
        limits: The time and memory limits.
        more: The amount by which the bounds are raised after faults stop.
        kept: The reductions to use.
    """
    result = _search(model, claim, limits, more, kept)
    fills = may_be_down(model.faults) and not model.network.is_growing_set
    if result.reason != STOPS_SHORT or not fills or not may_stay_down(result.fairness):
        return result
    # The fault-free suffix may be taken to start after the last recovery. Processes that are down then stay down, and
    # the messages sent to them need not fill a link.
    left = replace(limits, seconds=seconds_left(limits.seconds, result.seconds))
    retry = _search(model, claim, left, more, kept, leaving=True)
    return replace(retry if retry.holds is not None else result, seconds=result.seconds + retry.seconds)


def _search(
    model: Model, claim: Property, limits: Limits, more: int, kept: frozenset[str], *, leaving: bool = False
) -> LeadsToResult:
    """Run one search. With `leaving`, processes that are down when faults stop never recover."""
    start_time = time.monotonic()
    fairness = model.protocol.fairness or NOTHING
    whole = prepare_leads_to_model(model, claim, more)
    reductions = compute_liveness_reductions(whole, kept, limits)
    of = compile_with_goals(whole, goals_of(claim), reductions, model.protocol)
    levelling = leaving and not is_read(whole, of.explorer.reductions.epochs)
    layout, clocks = of.explorer.emitted.layout, whole.protocol.clocks
    promises = build_fairness_sets(layout, of.explorer.reductions.epochs, fairness)
    named = enumerate(list_actions(layout))
    forced = frozenset(number for number, item in named if clocks is not None and needs_nobody(clocks, item))
    # If the premise is always true, it does not matter how a state was reached. One state of each orbit then suffices
    # as a seed, because all states of an orbit have the same infinite runs up to renaming.
    is_unconditional = claim.expression == Constant(True, claim.expression.type, claim.expression.span)
    with ExitStack() as stack:
        if fairness.calm:
            reached = stack.enter_context(open_graph(of, limits, symmetric=is_unconditional, rebasing=False))
            reached.add_reachable_states()
            states = stack.enter_context(open_graph(of, limits, symmetric=False, leaving=leaving, levelling=levelling))
            states.seed(reached)
            seeds = len(states)
        else:
            reached = states = stack.enter_context(open_graph(of, limits, symmetric=False))
            reached.add_reachable_states()
            seeds = 0
        faulty = None
        if fairness.calm and not is_unconditional:
            reached.explore(Phase.FAULTY)
            faulty = copy_edges(reached)
        if leaving:
            phase = Phase.LEFT
        elif fairness.calm:
            phase = Phase.CALM
        else:
            phase = Phase.FAULTY
        if clocks is not None and clocks.delay is not None:
            states.ignore_links()  # the messages on a full link are delivered first
        pause, done, trace = FIRST_LASSO_SEARCH_STATES, False, None
        outcome = GraphSearchResult(None, False, False, False)
        edges = copy_edges(states)
        way = RunBuilder(model, of, reached, states, seeds, leaving, levelling)
        blocked = None
        while not done and trace is None:
            done = states.explore(phase, apart=fairness.apart, until=is_unconditional, pause=pause)
            edges = copy_edges(states)
            before = _renumber_edges(faulty, states, reached) if faulty is not None else None
            expanded = np.arange(len(states)) < pause
            outcome = GraphSearchResult(None, False, False, False)
            for subject in _list_subjects(whole, claim, all_of_them=is_unconditional):
                first, then = evaluate_goal(states, 0, subject), evaluate_goal(states, 1, subject)
                item = find_fair_lasso(
                    edges, before, first, then, promises, expanded, forced, find_blocked_states(states)
                )
                outcome = _combine(outcome, item)
                if done and blocked is None and item.blocked is not None:
                    blocked = (*item.blocked, subject)
                if item.lasso is not None:
                    trace = _build_trace(way, item.lasso, fairness, subject)
                    break
            pause *= 4
        bounds = tuple(sorted(states.bounds)) if outcome.stopped else ()
        rebased = tuple(name for epoch in of.explorer.reductions.epochs for _, name in epoch.variables)
        limited = bool(reached.bounds or states.bounds)
        if is_unconditional and _decide(replace(outcome, fair=True), limited=limited)[0]:
            # The states after the goal were not expanded, and stopping at the goal is not a fair run.
            outcome = replace(outcome, fair=_is_any_fair(of, limits, promises, fairness, reached))
        holds, reason = _decide(outcome, limited=limited)
        if reason == STOPS_SHORT and may_stay_down(fairness) and whole.network.is_growing_set and clocks is None:
            now = time.monotonic()
            until = now + (seconds_left(limits.seconds, now - start_time) or math.inf)
            trace = _find_lasso_with_crashes(model, of, reached, fairness, until)
            if trace is not None:
                holds, reason, bounds = False, SOME, ()
        if reason == STOPS_SHORT and rebased and fairness.calm and whole.network.is_growing_set:
            left = replace(limits, seconds=seconds_left(limits.seconds, time.monotonic() - start_time))
            budget = max(FIRST_LASSO_SEARCH_STATES, STALE_SEARCH_FACTOR * len(states))
            trace = _find_lasso_without_stale_messages(
                model, of, reached, promises, left, budget, until_goal=is_unconditional
            )
            if trace is not None:
                holds, reason, bounds = False, SOME, ()
        if holds:
            before_calm = _restore_faulty_bounds(whole, reached.bounds) if fairness.calm else reached.bounds
            bounds = tuple(sorted(before_calm | states.bounds))
        run = None
        if reason == STOPS_SHORT and blocked is not None and not leaving:
            run = _explain_bound(way, *blocked, bounds)
        raised = more if fairness.calm else 0
        sizes = len(states), len(edges.origin)
    seconds = time.monotonic() - start_time
    result = LeadsToResult(claim, fairness, holds, reason, *sizes, raised, bounds, rebased, seconds, "native", trace)
    return replace(result, blocked_run=run)


def _explain_bound(way: RunBuilder, state: int, action: int, subject: int, bounds: tuple[str, ...]) -> BlockedRun:
    """Return the run to a state in which a bound blocks an action, and whether that action can repeat forever."""
    run = way.run(Lasso((state,), ()))
    whole = run.whole
    (claim,) = whole.protocol.properties
    start = take_initial_step(whole).state
    last = run.taken[-1].state if run.taken else start
    assert start is not None and last is not None
    process = None if claim.about is None else whole.names[whole.kind_index[claim.about]][subject]

    def is_goal(candidate: State) -> bool:
        assert claim.then is not None
        return bool(evaluate(claim.then, build_property_scope(whole, candidate, process)))

    wanted = without_arguments(list_actions(way.of.explorer.emitted.layout)[action])
    steps_of_action = (
        after.step for after in list_successors(whole, last) if without_arguments(action_of(after.step)) == wanted
    )
    step = next(steps_of_action, None)
    has_lasting_fault = bool(last.sides or find_always_down(whole, [last]))
    return BlockedRun(
        tuple(describe_steps(whole, start, run.taken)),
        "" if step is None else describe_step(whole, step),
        bounds,
        stabilizes_after=run.begun if way.seeds else None,
        runaway=None if step is None else find_runaway(whole, last, step, Phase.CALM, is_goal),
        has_lasting_fault=has_lasting_fault,
    )


def _restore_faulty_bounds(prepared: Model, bounds: frozenset[str]) -> frozenset[str]:
    """Translate the bounds of a prepared model to the values that they have before faults stop."""
    lower = name_bounds(with_faulty_phase_bounds(prepared))
    return frozenset(lower.get(of, name) for of, name in name_bounds(prepared).items() if name in bounds)


def _find_lasso_with_crashes(
    model: Model, of: CompiledModel, reached: Graph, fairness: Fairness, until: float
) -> Trace | None:
    """Search for a fair counterexample from an early state in which some processes are down and stay down.

    States with more processes down are tried first, because the remaining processes can do less.
    """
    explorer = of.explorer
    first: dict[int, int] = {}
    for number in range(min(len(reached), MOST_LOOKED_AT)):
        first.setdefault(count_down_processes(of.model, explorer.decode(reached.words(number))), number)
    first.pop(0, None)
    for _, number in sorted(first.items(), reverse=True)[:MOST_TRIED]:
        path = [reached.words(index) for index in reached.path(number)]
        taken, _ = follow_path(
            with_faulty_phase_bounds(of.model), [make_state_matcher(reached, explorer, words) for words in path]
        )
        trace = extend_with_permanent_crash(model, of.model, explorer.reductions.epochs, fairness, taken, until)
        if trace is not None or time.monotonic() > until:
            return trace
    return None


def _find_lasso_without_stale_messages(
    model: Model,
    of: CompiledModel,
    reached: Graph,
    promises: FairnessSets,
    limits: Limits,
    budget: int,
    *,
    until_goal: bool,
) -> Trace | None:
    """Look for a fair cycle in which terms grow, although old messages can still have an effect.

    Such a message keeps the smallest term at zero, so the exact graph has no cycle. This search drops it once every
    process is in a later term. That can disable a delivery that fairness requires, so a lasso is returned only if the
    reference semantics confirms it with all messages present. Finding none proves nothing."""
    (claim,) = of.model.protocol.properties
    fairness = model.protocol.fairness or NOTHING
    with suppress(MemoryError), open_graph(of, limits, symmetric=False, drop_stale=True) as states:
        try:
            states.seed(reached)
            way = RunBuilder(model, of, reached, states, len(states))
            pause = min(budget, len(states) + FIRST_LASSO_SEARCH_STATES)
            done = False
            while not done:
                done = states.explore(Phase.CALM, apart=fairness.apart, until=until_goal, pause=pause)
                done |= pause >= budget
                for lasso, subject in islice(_list_lassos(states, promises, pause, until_goal), MAX_REPLAYED_LASSOS):
                    with suppress(InvalidCounterexampleError, EngineMismatchError):
                        trace = _build_trace(way, lasso, fairness, subject)
                        return replace(trace, violation=confirm_violation(trace, claim))
                pause = min(budget, 2 * pause)
        except SearchStoppedError as stop:
            if stop.status is not Status.MEMORY:
                raise
    return None


def _list_lassos(
    states: Graph, promises: FairnessSets, expanded: int, all_subjects: bool
) -> Iterator[tuple[Lasso, int]]:
    """Yield a lasso, and the process that it is about, for each fair SCC among the first `expanded` states."""
    whole = states.of.model
    edges = copy_edges(states)
    (claim,) = whole.protocol.properties
    is_expanded = np.arange(len(states)) < expanded
    for subject in _list_subjects(whole, claim, all_of_them=all_subjects):
        premise = evaluate_goal(states, 0, subject)
        waiting = ~evaluate_goal(states, 1, subject)
        for members in iter_fair_sets(edges, find_reachable(edges, premise, waiting) & is_expanded, promises):
            way = find_stem(edges, premise & waiting, waiting, members)
            yield Lasso(tuple(way), tuple(find_fair_cycle(edges, members, promises, way[-1]))), subject


def _is_any_fair(of: CompiledModel, limits: Limits, promises: FairnessSets, fairness: Fairness, reached: Graph) -> bool:
    """Return whether any run is fair. The initial state is tried first, since it usually yields one quickly."""
    phase = Phase.CALM if fairness.calm else Phase.FAULTY
    start = of.explorer.emitted.start.state
    assert start is not None
    with open_graph(of, limits, symmetric=False) as states:
        states.add(of.explorer.encode(start))
        for begun in (False, True):
            if begun:
                states.seed(reached)
            pause, done = FIRST_FAIR_RUN_SEARCH_STATES, False
            while not done:
                done = states.explore(phase, apart=fairness.apart, pause=pause)
                expanded = np.arange(len(states)) < pause
                if next(iter_fair_sets(copy_edges(states), expanded, promises), None) is not None:
                    return True
                pause *= 4
    return False


def _renumber_edges(edges: Edges, states: Graph, reached: Graph) -> Edges:
    """Renumber the edges of `reached` to the states of `states`, which was seeded from it."""
    names = map_seeds(states, reached, 0, Phase.CALM)
    beyond = edges.target == BEYOND
    target = np.where(beyond, np.uint32(BEYOND), names[np.where(beyond, 0, edges.target)])
    return Edges(len(states), names[edges.origin], target, edges.action, edges.shifts)


def _decide(outcome: GraphSearchResult, *, limited: bool) -> tuple[bool | None, str]:
    """Return the verdict and its reason. `limited` means that a bound blocked a step, so the premise may hold beyond
    it.
    """
    if outcome.lasso is not None:
        return False, SOME
    if outcome.cut:
        return None, STOPS_SHORT
    if outcome.held_up:
        return None, HELD_UP
    if not outcome.begins:
        return (None if limited else False), VACUOUS
    if not outcome.fair:
        return None, UNFAIR
    return True, HOLDS_REASON


def _combine(left: GraphSearchResult, right: GraphSearchResult) -> GraphSearchResult:
    """Combine the results for two processes, keeping whatever was found for either."""
    lasso = left.lasso or right.lasso
    held, passed = left.held_up or right.held_up, left.stopped or right.stopped
    return GraphSearchResult(
        lasso, left.cut or right.cut, left.begins or right.begins, left.fair or right.fair, held, passed
    )


def _list_subjects(model: Model, claim: Property, *, all_of_them: bool) -> Iterator[int]:
    """Yield the indices of the processes to check. One suffices if the graph is closed under permutation."""
    if claim.about is None or (not all_of_them and begin_alike(model, claim.about)):
        yield 0
    else:
        yield from range(model.size(claim.about))


def _build_trace(way: RunBuilder, lasso: Lasso, fairness: Fairness, subject: int) -> Trace:
    """Return the trace from the initial state through the lasso, with one pass of the cycle."""
    run = way.run(lasso)
    loop = len(run.taken) - len(lasso.walk)
    rises = measure_epoch_increases(run.whole, way.of.explorer.reductions.epochs, run.taken, loop)
    violation = describe_lasso(run.whole, run.taken, loop, rises, fairness, subject)
    return replace(
        replay_in_checked_model(run.model, run.taken), violation=violation, loop=loop if lasso.walk else None
    )
