"""Check `recovers`: from every reachable state, the goal can still be reached once faults stop.

This is a reachability question about single states, so bisimilar states have the same answer. Symmetry and the other
reductions merge only such states, and therefore preserve every answer. A goal is invariant under permutation, because
the language cannot name a process.

A bound could change an answer by blocking a recovery. The bounds are therefore raised after faults stop. If they still
block steps, the goal is reported as unreachable only if that can be shown regardless of the bounds (see
`modelcheck.liveness.counterexamples.dead_end_check`). The same applies if an input takes a `nat`.

A message in a monotonic set disables no step. If the goal can be reached from every reachable combination of local
states without any message, it can therefore be reached from every state. A large model tries that first.

The application may call any input until faults stop, and afterwards those that the property does not exclude. If the
property holds, further searches withhold inputs and old messages, and the result names what it needs. If it needs old
messages alone, `reject_lost_messages` makes it a dead end. See `modelcheck.liveness.models.needs`.
"""

import time
import typing
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from operator import eq

from oneleader.modelcheck.analysis.reductions import ALL, steps_commute
from oneleader.modelcheck.analysis.shiftable_numbers import find_epochs
from oneleader.modelcheck.compilation_check.requests import request_safety_check
from oneleader.modelcheck.evidence.outcome import Limits, Status
from oneleader.modelcheck.liveness.counterexamples.blocked_run import (
    CHANNEL,
)
from oneleader.modelcheck.liveness.counterexamples.dead_end_check import DeadEndCheck
from oneleader.modelcheck.liveness.counterexamples.dead_ends import (
    MAX_RANKED_CANDIDATES,
    TraceBuilder,
    doubt_dead_end,
    explain_blocked_run,
    replay_in_checked_model,
    sample_evenly,
    trace_lost_messages,
)
from oneleader.modelcheck.liveness.counterexamples.escapes import find_escape
from oneleader.modelcheck.liveness.counterexamples.violations import describe_dead_end
from oneleader.modelcheck.liveness.graphs.packed_graph import (
    CompiledModel,
    Graph,
    SearchStoppedError,
    open_graph,
)
from oneleader.modelcheck.liveness.models.crashed_counters import find_always_down
from oneleader.modelcheck.liveness.models.model_preparation import is_channel_bound, reads_messages
from oneleader.modelcheck.liveness.models.needs import (
    NO_AIDS,
    OLD_MESSAGES,
    ONLY_OLD_MESSAGES,
    Aids,
    Attempt,
    Explanation,
    Need,
    find_needs,
    list_inputs,
    may_lose_old_messages,
)
from oneleader.modelcheck.liveness.models.phases import Phase
from oneleader.modelcheck.liveness.models.recovers_model import (
    MAX_EXTRA_CAPACITY,
    build_recovers_model,
    list_bound_increments,
)
from oneleader.modelcheck.liveness.models.survivors import count_max_down, list_crash_groups
from oneleader.modelcheck.liveness.models.unreachable_goals import UnreachabilityAnalysis
from oneleader.modelcheck.liveness.reference import recovers as reference
from oneleader.modelcheck.liveness.results import Reason, RecoversResult
from oneleader.modelcheck.liveness.searches.pipeline import LivenessTask, make_time_check
from oneleader.modelcheck.native.bindings.engine import build_explorer
from oneleader.modelcheck.native.bindings.trace_reconstruction import follow_path
from oneleader.modelcheck.native.compilation.build import CompilationError
from oneleader.modelcheck.native.partial_order.local_states import list_states_without_messages
from oneleader.modelcheck.semantics.model import Model, State, StepKind, Successor
from oneleader.spec.protocol import Property

type _Abandon = Callable[[RecoversResult], None]

FIRST_STAGE_STATES, STAGE_GROWTH = 25_000, 4
"""The number of expanded states at which a dead end is first looked for, and the factor between the stages."""
RUN_SEARCH_STAGES = (1_000, 4_000, 16_000, 64_000)
"""The same for a run that only illustrates a condition."""
REFINEMENT_BYTES = 2**28
"""The size of each graph in a search that only decides whether a condition is necessary."""


class RecoveryProver(typing.Protocol):
    """Returns whether it has proved a `recovers` for a model whose safety properties hold, with calls of `inputs`."""

    def __call__(self, model: Model, claim: Property, /, *, inputs: Aids = ...) -> bool: ...


def try_proof(model: Model, claim: Property, prover: RecoveryProver) -> RecoversResult | None:
    """Return the result of a `recovers` if the prover can decide it without a search."""
    start_time = time.monotonic()
    if not prover(model, claim):
        return None
    seconds = time.monotonic() - start_time
    return RecoversResult(
        claim, Reason.RECOVERABLE, seconds=seconds, max_down=count_max_down(model, claim), is_proved=True
    )


def check_recovers(
    model: Model,
    claim: Property,
    limits: Limits,
    reductions: frozenset[str] = ALL,
    *,
    native: bool = True,
    may_reduce: bool = False,
) -> RecoversResult:
    """Check a `recovers`, raising the bounds while the result is inconclusive.

    A search that exceeds `limits.max_graph_states` is stopped with `Status.DEPTH`.
    With `may_reduce`, the combinations of local states are tried first. See `LivenessTask` for the other arguments.
    """
    blank = RecoversResult(claim, max_down=count_max_down(model, claim))
    task = LivenessTask(model, blank, limits, reductions, native)

    def search_local_states(raised_by: int) -> RecoversResult:
        prepared = build_recovers_model(model, claim, raised_by)
        return task.search(prepared, _check_local_states, lambda task, *_: task.blank, raised_by=raised_by)

    if may_reduce and steps_commute(model) and not reads_messages(model.protocol, claim):
        increments = list_bound_increments(model)
        for raised_by in increments:
            outcome = search_local_states(raised_by)
            if _has_uncertain_need(outcome) and raised_by < increments[-1]:
                retry = search_local_states(increments[-1])
                outcome = retry if retry.holds or retry.stopped is Status.CANCELLED else outcome
            if outcome.holds or outcome.stopped in (Status.CANCELLED, Status.TIME):
                return task.finish(outcome)
            if not _is_inconclusive(outcome):
                break
    abandoned: list[RecoversResult] = []
    outcome = _search_with_more_room(task, abandoned.append)
    if abandoned and not outcome.holds and outcome.stopped is None:  # Only whole graphs explain such a result.
        whole = _search_with_more_room(task, None)
        outcome = replace(outcome, is_partial=True) if outcome.is_violated and not whole.is_violated else whole
    return task.finish(outcome)


def _is_inconclusive(result: RecoversResult) -> bool:
    return result.reason is Reason.NO_PATH_WITHIN_BOUNDS


def _has_uncertain_need(result: RecoversResult) -> bool:
    return not all(need.is_certain for need in result.needs)


def _search_with_more_room(task: LivenessTask[RecoversResult], on_abandon: _Abandon | None) -> RecoversResult:
    """Search with higher bounds after stabilization while they may help. See `_check_natively` for `on_abandon`."""
    model, claim, limits = task.model, task.claim, task.limits

    def search(raised_by: int, extra_capacity: int = 0) -> RecoversResult:
        prepared = build_recovers_model(model, claim, raised_by, extra_capacity)
        natively = partial(_check_natively, on_abandon=on_abandon)
        return task.search(
            prepared, natively, _check_with_reference, raised_by=raised_by, extra_capacity=extra_capacity
        )

    first, *later = list_bound_increments(model)
    outcome = search(first)
    for more in later:
        if _is_inconclusive(outcome) and not (
            outcome.engine == "native" and _is_last_search(model, outcome.raised_by, outcome.bounds)
        ):
            # Sampling could miss the states that are in doubt, so they get a larger budget.
            task = replace(task, limits=replace(limits, max_graph_states=STAGE_GROWTH * limits.max_graph_states))
            outcome = search(more)
        elif _has_uncertain_need(outcome) and not reject_lost_messages(outcome).is_violated:
            memory_bytes = min(limits.memory_bytes or REFINEMENT_BYTES, REFINEMENT_BYTES)
            task = replace(task, limits=replace(task.limits, memory_bytes=memory_bytes))
            retry = search(more)
            if retry.stopped is Status.CANCELLED:
                outcome = retry
            elif retry.holds:
                outcome = replace(outcome, needs=retry.needs)
    while _is_inconclusive(outcome) and (extra := _find_needed_capacity(model, outcome)):
        retry = search(list_bound_increments(model)[-1], extra)
        if retry.stopped not in (None, Status.CANCELLED):
            break
        outcome = retry
    if _is_inconclusive(outcome) and (more := _find_needed_headroom(model, claim, outcome)):
        retry = search(more, outcome.extra_capacity)
        outcome = retry if retry.holds or retry.stopped is Status.CANCELLED else outcome
    return outcome


def reject_lost_messages(result: RecoversResult) -> RecoversResult:
    """Turn a result into a violation if the goal is known to need a message that the network may have lost."""
    trace = next((need.dead_end for need in result.needs if need.dead_end is not None), None)
    return result if trace is None else replace(result, reason=Reason.DEAD_END, failing_states=1, trace=trace, needs=())


def _find_needed_capacity(model: Model, result: RecoversResult) -> int:
    """Return by how much to raise channel capacities after stabilization if the goal needs that, or else 0.

    Two full channels block each other's replies. Raising the check's bound would not help: they would fill up again."""
    needed = dict(result.blocked_run.sufficient) if result.blocked_run is not None else {}
    extra = needed.get(CHANNEL, model.channel) - model.channel
    return extra if result.extra_capacity < extra <= MAX_EXTRA_CAPACITY else 0


def _find_needed_headroom(model: Model, claim: Property, result: RecoversResult) -> int:
    """Return by how much to raise the bounds after stabilization if the goal needs several more terms, or else 0.

    The user cannot achieve this by raising the bounds of the check, because faults would use up the new terms."""
    needed = dict(result.blocked_run.sufficient) if result.blocked_run is not None else {}
    terms = {place for epoch in find_epochs(build_recovers_model(model, claim, 0)) for place in epoch.variables}
    limits = {name: limit for (kind, name), limit in model.caps.declared.items() if (kind, name) in terms}
    if not needed or not needed.keys() <= limits.keys():
        return 0
    # The run need not start at the bound, so allow for the worst case that it does.
    return max(needed.values())


def list_aids(model: Model, claim: Property) -> Aids:
    inputs = list_inputs(model.protocol) - claim.without_inputs
    return inputs | ({OLD_MESSAGES} if may_lose_old_messages(model) else NO_AIDS)


def _is_last_search(model: Model, raised_by: int, bounds: Sequence[str]) -> bool:
    """Return whether the bounds on numbers are final. Higher bounds on numbers are futile if only
    channel capacities blocked steps."""
    return raised_by >= list_bound_increments(model)[-1] or all(map(is_channel_bound, bounds))


def _classify(failing_states: int, blocked_states: int) -> Reason:
    if failing_states:
        return Reason.DEAD_END
    return Reason.NO_PATH_WITHIN_BOUNDS if blocked_states else Reason.RECOVERABLE


def _check_local_states(task: LivenessTask[RecoversResult], compiled: CompiledModel, limits: Limits) -> RecoversResult:
    """Search from each combination of local states, without messages. Only a result that holds is final."""
    reductions = compiled.explorer.reductions
    if reductions.epochs:
        return task.blank
    try:
        reduced = build_explorer(compiled.model, replace(reductions, partial_order=True), limits.run)
    except CompilationError:
        return task.blank
    if (words := list_states_without_messages(reduced, limits)) is None:
        return task.blank
    request_safety_check(reduced, limits.run)
    groups, phase = list_crash_groups(task.model, task.claim)
    with open_graph(compiled, limits) as reached:
        reached.add(words)
        with open_graph(compiled, limits) as stable:
            stable.withhold(compiled.model.withheld)
            stable.seed(reached, groups, phase)
            start_states = len(stable)
            recovery = stable.recover(phase)
            result = replace(
                task.blank,
                reason=_classify(recovery.dead_ends, recovery.blocked),
                start_states=start_states,
                states=len(stable),
                symmetric=reductions.symmetry,
                ignores_messages=True,
            )
        if not result.holds:
            return result
        needs = _find_needs_natively(task, reached, list_aids(task.model, task.claim) - {OLD_MESSAGES}, has_runs=False)
    # Unless the network can lose them, the messages that were left out might replace an input.
    return task.blank if needs and not may_lose_old_messages(task.model) else replace(result, needs=needs)


def _check_natively(
    task: LivenessTask[RecoversResult], compiled: CompiledModel, limits: Limits, on_abandon: _Abandon | None = None
) -> RecoversResult:
    """Search the reachable states in stages, so that a shallow dead end is found early.

    The states are in breadth-first order, so the first dead end of a stage is also the first of all. With
    `on_abandon`, a stage in which a bound blocks a recovery ends the search, because the rest cannot make it hold.
    """
    with open_graph(compiled, limits) as reached:
        pause = FIRST_STAGE_STATES
        while not reached.add_reachable_states(pause):
            result = _check_reached(task, reached, limits, is_partial=True)
            if result.failing_states:
                return result
            if on_abandon is not None and not result.holds:
                on_abandon(result := _check_reached(task, reached, limits, is_partial=False))
                return result
            # Blocked states are expensive, and only the last stage can decide them.
            pause = pause * STAGE_GROWTH if result.holds else 2**63
        return _check_reached(task, reached, limits, is_partial=False)


def _check_reached(
    task: LivenessTask[RecoversResult], reached: Graph, limits: Limits, *, is_partial: bool
) -> RecoversResult:
    compiled = reached.compiled
    groups, phase = list_crash_groups(task.model, task.claim)
    with open_graph(compiled, limits) as stable:
        stable.withhold(compiled.model.withheld)
        stable.seed(reached, groups, phase)
        start_states = len(stable)
        recovery = stable.recover(phase)
        if is_partial and not recovery.dead_ends:
            return replace(task.blank, reason=_classify(0, recovery.blocked))
        bounds = tuple(sorted(stable.bounds)) if recovery.blocked or recovery.dead_ends else ()
        is_last_search = _is_last_search(task.model, task.blank.raised_by, bounds)
        builder = TraceBuilder(task.model, compiled, reached, stable, phase, groups)
        failing, blocked = recovery.dead_ends, recovery.blocked
        trace = blocked_run = doubtful = None
        check = DeadEndCheck(compiled.model, phase, make_time_check(task.remaining_limits()))
        if (first := recovery.first_dead_end) is not None:
            if check.confirm(*builder.read_seed(first)):
                trace = builder.trace(first, is_dead_end=True, bounds=())
            elif (other := builder.find_proved_dead_end(check, start_states, limits)) is not None:
                failing, trace = 1, builder.trace(other, is_dead_end=True, bounds=(*bounds, *check.argument_bounds))
            else:
                doubtful, trace = first, builder.trace(first, is_dead_end=False, bounds=check.argument_bounds)
        elif recovery.first_blocked is not None:
            dead_end = builder.find_proved_dead_end(check, start_states, limits) if is_last_search else None
            if dead_end is not None:
                failing, blocked = 1, blocked - 1
                trace = builder.trace(dead_end, is_dead_end=True, bounds=bounds)
            else:
                trace = builder.trace(recovery.first_blocked, is_dead_end=False, bounds=bounds)
                blocked_run = builder.explain_bound(recovery.first_blocked, bounds) if is_last_search else None
        result = replace(
            task.blank,
            reason=_classify(failing, blocked),
            start_states=start_states,
            states=len(stable),
            failing_states=failing,
            blocked_states=blocked,
            bounds=bounds,
            symmetric=compiled.explorer.reductions.symmetry,
            trace=trace,
            blocked_run=blocked_run,
            is_partial=is_partial,
        )
        if doubtful is not None:
            return doubt_dead_end(result, builder.follow_to_seed(doubtful)[2], check.argument_bounds)
    if not result.holds:
        return result
    return replace(result, needs=_find_needs_natively(task, reached, list_aids(task.model, task.claim), has_runs=True))


def _find_needs_natively(
    task: LivenessTask[RecoversResult], reached: Graph, aids: Aids, *, has_runs: bool
) -> tuple[Need, ...]:
    """Repeat a successful search without some of the aids. `has_runs` says whether `reached` has paths to its states.

    Losing all old messages is the worst case, since a message in a monotonic set disables no step. The seeds then
    differ only in the states of the processes, so there are far fewer of them."""
    is_out_of_time = False

    def try_without(withheld: Aids) -> Attempt:
        nonlocal is_out_of_time
        try:
            return Attempt(None) if is_out_of_time else _search_without(task, reached, withheld, has_runs=has_runs)
        except SearchStoppedError as stop:
            if stop.status in (Status.CANCELLED, Status.DEPTH):  # Beyond the budget, a test can still name the needs.
                raise
            is_out_of_time = stop.status is Status.TIME
            return Attempt(None)
        except MemoryError:
            return Attempt(None)

    return find_needs(aids, try_without)


def _search_without(task: LivenessTask[RecoversResult], reached: Graph, withheld: Aids, *, has_runs: bool) -> Attempt:
    groups, phase = list_crash_groups(task.model, task.claim)
    compiled, limits = reached.compiled, task.remaining_limits()
    with open_graph(compiled, limits) as stable:
        stable.withhold(withheld | compiled.model.withheld)
        stable.seed(reached, groups, phase)
        seeds = len(stable)
        recovery = stable.recover(phase, one_is_enough=True)
        if not recovery.dead_ends and not recovery.blocked:
            return Attempt(True)
        builder = TraceBuilder(task.model, compiled, reached, stable, phase, groups, withheld, has_runs)
        goal = UnreachabilityAnalysis(compiled.model, task.claim, withheld)
        dead_end = recovery.first_dead_end if recovery.dead_ends else builder.find_proved_dead_end(goal, seeds, limits)
        if dead_end is None:
            return Attempt(None)
        run, (seed, _) = builder.describe_run(dead_end) if has_runs else (), builder.read_seed(dead_end)
        if has_runs and withheld == ONLY_OLD_MESSAGES:
            trace = trace_lost_messages(task.model, compiled.model, *builder.follow_to_seed(dead_end), phase)
            return Attempt(None) if trace is None else Attempt(False, lambda: (run, ()), trace)

    def explain() -> Explanation:
        if not has_runs and (shallow := _find_shallow_dead_end(task, compiled, withheld)) is not None:
            return shallow.explain()
        return run, find_escape(compiled.model, seed, phase, withheld - {OLD_MESSAGES}, (compiled, limits.run))

    return Attempt(False, explain)


def _find_shallow_dead_end(task: LivenessTask[RecoversResult], compiled: CompiledModel, inputs: Aids) -> Attempt | None:
    """Look for a run to a dead end that is known only as a combination of local states."""
    with suppress(MemoryError), open_graph(compiled, task.remaining_limits()) as reached:
        try:
            if may_lose_old_messages(task.model):
                for pause in RUN_SEARCH_STAGES:
                    reached.add_reachable_states(pause)
                    attempt = _search_without(task, reached, inputs | {OLD_MESSAGES}, has_runs=True)
                    if attempt.holds is False:
                        return attempt
        except SearchStoppedError as stop:
            if stop.status is Status.CANCELLED:
                raise
    return None


def _check_with_reference(
    task: LivenessTask[RecoversResult], prepared: Model, on_visit: reference.VisitCallback
) -> RecoversResult:
    (claim,) = prepared.protocol.properties
    groups, phase = list_crash_groups(task.model, claim)
    recoverable, failing, blocked = reference.classify_recovery(prepared, claim, phase, groups, on_visit)
    count = len(recoverable) + len(failing) + len(blocked)
    result = replace(task.blank, start_states=count, states=count)
    if not failing and not blocked:
        attempt = partial(_try_with_reference, task.model, prepared, recoverable, on_visit)
        needs = find_needs(list_aids(prepared, claim), attempt)
        return replace(result, reason=Reason.RECOVERABLE, needs=needs)
    parents = reference.find_reachable_states(prepared)
    seeds = [
        (origin, gone, seed)
        for origin in parents
        for gone in groups
        if (seed := reference.begin_stable_phase(prepared, claim, origin, gone, phase)) is not None
        and seed in (failing or blocked)
    ]
    origin, gone, seed = seeds[0]
    is_last_search = result.raised_by >= list_bound_increments(task.model)[-1]
    check = DeadEndCheck(prepared, phase, on_visit)
    is_doubtful = bool(failing) and not check.confirm(seed, gone)
    if is_doubtful or (not failing and is_last_search):
        # Without SCCs to rank the candidates, try more of them.
        for candidate in dict.fromkeys((*sample_evenly(seeds), *sample_evenly(seeds, MAX_RANKED_CANDIDATES))):
            on_visit()
            if check.is_unreachable(candidate[2], candidate[1]):
                origin, gone, seed = candidate
                failing, blocked, is_doubtful = {seed}, blocked - {seed}, False
                break
    taken = _follow_parents(prepared, parents, origin)
    list_steps = partial(reference.iter_stable_steps, prepared, phase=phase)
    successors, at_bound = reference.explore_from([seed], list_steps)
    bounds = tuple(sorted(reference.find_blocking_bounds(at_bound, list_steps)))
    violation = describe_dead_end(prepared, claim, gone, len(successors), bool(failing), bounds)
    is_explained = is_last_search and not failing
    result = replace(
        result,
        reason=_classify(len(failing), len(blocked)),
        failing_states=len(failing),
        blocked_states=len(blocked),
        bounds=bounds,
        trace=replace(replay_in_checked_model(task.model, taken), violation=violation),
        blocked_run=explain_blocked_run(prepared, taken, seed, gone, phase, bounds) if is_explained else None,
    )
    return doubt_dead_end(result, gone, check.argument_bounds) if is_doubtful else result


def _follow_parents(prepared: Model, parents: Mapping[State, State | None], last: State) -> Sequence[Successor]:
    path = [last]
    while (parent := parents[path[-1]]) is not None:
        path.append(parent)
    matchers = [partial(eq, state) for state in reversed(path)]
    return follow_path(reference.with_faulty_phase_bounds(prepared), matchers)[0]


def _try_with_reference(
    model: Model, prepared: Model, seeds: set[State], on_visit: reference.VisitCallback, withheld: Aids
) -> Attempt:
    """Repeat a successful search of the reference semantics without some aids."""
    (claim,) = prepared.protocol.properties
    groups, phase = list_crash_groups(model, claim)
    if OLD_MESSAGES in withheld:
        seeds = {seed._replace(packets=frozenset()) for seed in seeds}

    def successors_before_goal(state: State) -> Iterator[Successor]:
        if not reference.holds(prepared, claim, claim.expression, state):
            for successor in reference.iter_stable_steps(prepared, state, phase):
                if not (successor.step.kind is StepKind.INPUT and successor.step.name in withheld):
                    yield successor

    try:
        successors, cut = reference.explore_from(list(seeds), successors_before_goal, on_visit)
    except SearchStoppedError:
        return Attempt(None)
    goals = {state for state in successors if reference.holds(prepared, claim, claim.expression, state)}
    stuck = seeds - reference.find_ancestors(successors, goals)
    if not stuck:
        return Attempt(True)

    def explain(dead_end: State) -> Explanation:
        return (), find_escape(prepared, dead_end, phase, withheld - {OLD_MESSAGES})

    def conclude(dead_ends: set[State]) -> Attempt:
        if withheld != ONLY_OLD_MESSAGES:
            return Attempt(False, partial(explain, min(dead_ends, key=repr)))
        parents = reference.find_reachable_states(prepared)
        begin = partial(reference.begin_stable_phase, prepared, claim, phase=phase)
        starts = ((last, gone, begin(last._replace(packets=frozenset()), gone)) for last in parents for gone in groups)
        origin, gone, seed = next(start for start in starts if start[2] in dead_ends)
        assert seed is not None
        trace = trace_lost_messages(model, prepared, _follow_parents(prepared, parents, origin), seed, gone, phase)
        return Attempt(None) if trace is None else Attempt(False, dead_end=trace)

    if dead_ends := stuck - reference.find_ancestors(successors, cut):
        return conclude(dead_ends)
    goal = UnreachabilityAnalysis(prepared, claim, withheld)
    for state in sample_evenly(sorted(stuck, key=repr)):
        gone = () if phase is Phase.CALM else tuple(find_always_down(prepared, [state]))
        if goal.is_unreachable(state, gone):
            return conclude({state})
    return Attempt(None)
