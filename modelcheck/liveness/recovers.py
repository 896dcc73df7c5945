"""Check `recovers`: from every reachable state, the goal can still be reached once faults stop.

This is a reachability question about single states, so bisimilar states have the same answer. Symmetry and the other
reductions merge only such states, and therefore preserve every answer. A goal is invariant under permutation, because
the language cannot name a process.

A bound could change an answer by blocking a recovery. The bounds are therefore raised after faults stop. If they still
block steps, the goal is reported as unreachable only if that can be shown regardless of the bounds (see
`modelcheck.liveness.unreachable_goals`).
"""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from functools import partial
from operator import eq

from oneleader.modelcheck.analysis.reductions import ALL
from oneleader.modelcheck.analysis.shiftable_numbers import find_epochs
from oneleader.modelcheck.base.outcome import Limits, Status
from oneleader.modelcheck.liveness import reference_recovers as reference
from oneleader.modelcheck.liveness.blocked_run import (
    CHANNEL,
)
from oneleader.modelcheck.liveness.checkpoint import seconds_left
from oneleader.modelcheck.liveness.crashed_counters import find_always_down
from oneleader.modelcheck.liveness.dead_ends import (
    MAX_RANKED_CANDIDATES,
    TraceBuilder,
    describe_dead_end,
    explain_blocked_run,
    replay_in_checked_model,
    sample_evenly,
)
from oneleader.modelcheck.liveness.model_preparation import prepare_model
from oneleader.modelcheck.liveness.packed_graph import (
    SearchStoppedError,
    compile_with_goals,
    compute_liveness_reductions,
    open_graph,
)
from oneleader.modelcheck.liveness.phases import Phase
from oneleader.modelcheck.liveness.recovers_outcome import RecoversResult
from oneleader.modelcheck.liveness.reference_bounded_response import is_of_a_link
from oneleader.modelcheck.liveness.survivors import list_crashable_groups
from oneleader.modelcheck.liveness.unreachable_goals import UnreachabilityAnalysis
from oneleader.modelcheck.native.build import CompilationError, CompilerNotFoundError
from oneleader.modelcheck.native.emit_context import goals_of
from oneleader.modelcheck.native.state_layout import UnsupportedModelError
from oneleader.modelcheck.native.trace_reconstruction import follow_path
from oneleader.modelcheck.semantics.model import Model, Name, State, Successor
from oneleader.spec.environment import LOSSES
from oneleader.spec.protocol import Property

BOUND_INCREMENTS = (1, 2)
"""The amounts by which bounds are raised after faults stop. The second is used if the first blocks relevant steps."""
MAX_EXTRA_CAPACITY = 2
"""By how much channel capacities may be raised after stabilization, if full channels block the way to the goal."""


RecoveryProver = Callable[[Model, Property], bool]
"""Returns whether it has proved a `recovers` for a model whose safety properties hold."""


def try_proof(model: Model, claim: Property, prover: RecoveryProver) -> RecoversResult | None:
    """Return the result of a `recovers` if the prover can decide it without a search."""
    start_time = time.monotonic()
    if not prover(model, claim):
        return None
    gone = max(map(len, list_crashable_groups(model, claim)), default=0)
    return RecoversResult(claim, 0, 0, 0, 0, 0, (), time.monotonic() - start_time, False, False, gone, is_proved=True)


def list_crash_groups(model: Model, claim: Property) -> tuple[Sequence[tuple[Name, ...]], Phase]:
    """Return the groups of processes that may be permanently down, and the phase that applies then.

    Usually the only group is the empty one. That is also the case if there is no quorum, or if it needs every process.
    """
    groups = list_crashable_groups(model, claim)
    # In a timed model, time waits for a message at its maximum delay, so it must arrive even if its sender is down.
    left = Phase.LEFT if model.protocol.timed else Phase.CUT_OFF
    return (groups, left) if any(groups) else (((),), Phase.CALM)


def list_bound_increments(model: Model) -> tuple[int, ...]:
    """Return the successive amounts by which to raise the model's bounds after faults stop."""
    return BOUND_INCREMENTS if model.caps.declared else (0,)


def build_recovers_model(model: Model, claim: Property, more: int, extra_capacity: int = 0) -> Model:
    """Return the model in which a `recovers` is checked. After stabilization, the bounds on numbers are raised by
    `more`, and those on channels by `extra_capacity`."""
    whole = prepare_model(model, claim, more, may_be_down=claim.quorum_of is not None)
    if not extra_capacity:
        return whole
    return replace(whole, channel=model.channel + extra_capacity, lower_channel=model.channel)


def check_recovers(
    model: Model, claim: Property, limits: Limits, wanted: frozenset[str] = ALL, *, native: bool = True
) -> RecoversResult:
    """Check a `recovers` property, raising the bounds while the result is inconclusive.

    The model must already have been explored within its bounds without a violation.

    Args:
        model: The checked model.
        claim: The property.
        limits: The time and memory limits.
        wanted: The reductions to use where they apply.
        native: Whether to try the compiled engine before the reference semantics.
    """
    start_time = time.monotonic()
    groups, phase = list_crash_groups(model, claim)

    def search(more: int, extra_capacity: int = 0) -> RecoversResult:
        whole = build_recovers_model(model, claim, more, extra_capacity)
        left = replace(limits, seconds=seconds_left(limits.seconds, time.monotonic() - start_time))
        result = _check_natively(model, whole, more, phase, groups, left, wanted) if native else None
        try:
            result = result or _check_with_reference(model, whole, more, phase, groups, watch_of(left))
        except SearchStoppedError as stop:
            result = RecoversResult(claim, 0, 0, 0, 0, more, (), 0.0, False, False, stopped=stop.status)
        return replace(result, extra_capacity=extra_capacity)

    def is_inconclusive(result: RecoversResult) -> bool:
        return result.stopped is None and not result.lost and result.cut > 0

    first, *later = list_bound_increments(model)
    outcome = search(first)
    for more in later:
        if is_inconclusive(outcome) and not (outcome.native and _is_last_search(model, outcome.more, outcome.bounds)):
            outcome = search(more)
        elif outcome.holds and outcome.needs_old_messages is None:
            retry = search(more)
            if retry.stopped is Status.CANCELLED:
                outcome = retry
            elif retry.holds:
                outcome = replace(
                    outcome,
                    needs_old_messages=retry.needs_old_messages,
                    run_without_old_messages=retry.run_without_old_messages,
                )
    while is_inconclusive(outcome) and (extra := _find_needed_capacity(model, outcome)):
        retry = search(list_bound_increments(model)[-1], extra)
        if retry.stopped not in (None, Status.CANCELLED):
            break
        outcome = retry
    if is_inconclusive(outcome) and (more := _find_needed_headroom(model, claim, outcome)):
        retry = search(more, outcome.extra_capacity)
        outcome = retry if retry.holds or retry.stopped is Status.CANCELLED else outcome
    return replace(outcome, seconds=time.monotonic() - start_time, gone=max(map(len, groups), default=0))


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


def may_lose_old_messages(model: Model) -> bool:
    """Return whether the network may lose a message that the model nevertheless keeps deliverable forever."""
    is_lossy = model.network.loss or any(fault.kind in LOSSES for fault in model.faults)
    return model.network.is_growing_set and is_lossy


def _is_last_search(model: Model, more: int, bounds: Sequence[str]) -> bool:
    """Return whether the bounds on numbers are final. Higher bounds on numbers are futile if only
    channel capacities blocked steps."""
    return more >= list_bound_increments(model)[-1] or all(map(is_of_a_link, bounds))


def _check_natively(
    model: Model,
    prepared: Model,
    more: int,
    phase: Phase,
    groups: Sequence[tuple[Name, ...]],
    limits: Limits,
    wanted: frozenset[str],
) -> RecoversResult | None:
    """Check the property with the native engine, or return None if the model cannot be compiled."""
    (claim,) = prepared.protocol.properties
    try:
        reductions = compute_liveness_reductions(prepared, wanted, limits)
        of = compile_with_goals(prepared, goals_of(claim), reductions, model.protocol)
    except (CompilerNotFoundError, CompilationError, UnsupportedModelError):
        return None
    symmetric = of.explorer.reductions.symmetry
    try:
        with open_graph(of, limits) as reached, open_graph(of, limits) as after:
            reached.add_reachable_states()
            after.seed(reached, [build_process_mask(prepared, group) for group in groups], phase)
            asked = len(after)
            recovery = after.recover(phase)
            bounds = tuple(sorted(after.bounds)) if recovery.cut or recovery.lost else ()
            builder = TraceBuilder(model, of, reached, after, phase, groups)
            lost, cut, trace = recovery.lost, recovery.cut, None
            if recovery.first_lost is not None:
                trace = builder.trace(recovery.first_lost, lost=True, bounds=())
            elif recovery.first_cut is not None:
                dead_end = builder.find_proved_dead_end(asked, limits) if _is_last_search(model, more, bounds) else None
                lost, cut = (0, cut) if dead_end is None else (1, cut - 1)
                trace = builder.trace(
                    recovery.first_cut if dead_end is None else dead_end, lost=lost > 0, bounds=bounds
                )
            result = RecoversResult(
                claim, asked, len(after), lost, cut, more, bounds, 0.0, True, symmetric, trace=trace
            )
            if result.holds and may_lose_old_messages(model):
                needs, run = _needs_old_messages(builder, limits)
                return replace(result, needs_old_messages=needs, run_without_old_messages=run)
            if recovery.first_cut is not None and not lost and _is_last_search(model, more, bounds):
                return replace(result, blocked_run=builder.explain_bound(recovery.first_cut, bounds))
            return result
    except SearchStoppedError as stop:
        return RecoversResult(claim, 0, 0, 0, 0, more, (), 0.0, True, symmetric, stopped=stop.status)
    except MemoryError:
        return RecoversResult(claim, 0, 0, 0, 0, more, (), 0.0, True, symmetric, stopped=Status.MEMORY)


def _needs_old_messages(builder: TraceBuilder, limits: Limits) -> tuple[bool | None, tuple[str, ...]]:
    """Repeat a successful search with every message lost at stabilization. Return whether that leaves a dead end, and
    if so, the steps that lead to it.

    Losing all is the worst case, since a message in a monotonic set disables no step. The seeds now differ only in the
    states of the processes, so there are far fewer of them."""
    try:
        with open_graph(builder.of, limits) as after:
            after.lose_messages()
            after.seed(
                builder.reached, [build_process_mask(builder.of.model, gone) for gone in builder.groups], builder.phase
            )
            seeds = len(after)
            result = after.recover(builder.phase)
            if not result.lost and not result.cut:
                return False, ()
            emptied = replace(builder, after=after, loses_messages=True)
            dead_end = result.first_lost if result.lost else emptied.find_proved_dead_end(seeds, limits)
            return (None, ()) if dead_end is None else (True, emptied.describe_loss(dead_end))
    except SearchStoppedError as stop:
        if stop.status is Status.CANCELLED:
            raise
        return None, ()
    except MemoryError:
        return None, ()


def build_process_mask(model: Model, names: Sequence[Name]) -> int:
    """Return a bit mask for the processes, which are numbered consecutively across all types."""
    everyone = [name for of_kind in model.names for name in of_kind]
    return sum(1 << everyone.index(name) for name in names)


def watch_of(limits: Limits) -> reference.VisitCallback:
    """Return a callback that stops a search of the reference semantics at the time limit."""
    until = time.monotonic() + limits.seconds

    def watched() -> None:
        if limits.seconds and time.monotonic() > until:
            raise SearchStoppedError(Status.TIME)

    return watched


def _check_with_reference(
    model: Model,
    prepared: Model,
    more: int,
    phase: Phase,
    groups: Sequence[tuple[Name, ...]],
    watched: reference.VisitCallback,
) -> RecoversResult:
    """Check the property with the reference semantics."""
    (claim,) = prepared.protocol.properties
    good, lost, cut = reference.classify_recovery(prepared, claim, phase, groups, watched)
    asked = len(good) + len(lost) + len(cut)
    if not lost and not cut:
        needs = may_lose_old_messages(model) and _needs_old_messages_by_reference(prepared, good, phase, watched)
        return RecoversResult(claim, asked, asked, 0, 0, more, (), 0.0, False, False, needs_old_messages=needs)
    parents = reference.find_reachable_states(prepared)
    seeds = [
        (origin, gone, seed)
        for origin in parents
        for gone in groups
        if (seed := reference.begin_stable_phase(prepared, claim, origin, gone, phase)) is not None
        and seed in (lost or cut)
    ]
    origin, gone, seed = seeds[0]
    dead_ends = 0
    if not lost and more >= list_bound_increments(model)[-1]:
        goal = UnreachabilityAnalysis(prepared, claim)
        # Without SCCs to rank the candidates, try more of them.
        for item in dict.fromkeys((*sample_evenly(seeds), *seeds[:: -(-len(seeds) // MAX_RANKED_CANDIDATES)])):
            watched()
            if goal.is_shown(item[2], item[1]):
                (origin, gone, seed), dead_ends = item, 1
                break
    path = [origin]
    while (parent := parents[path[-1]]) is not None:
        path.append(parent)
    taken, _ = follow_path(reference.with_faulty_phase_bounds(prepared), [partial(eq, item) for item in reversed(path)])
    ahead, stopping = reference.explore_from([seed], lambda state: reference.iter_stable_steps(prepared, state, phase))
    stopped = sorted(
        {s.beyond for at in stopping for s in reference.iter_stable_steps(prepared, at, phase) if s.beyond}
    )
    violation = describe_dead_end(model, claim, gone, len(ahead), bool(lost or dead_ends), stopped)
    trace = replace(replay_in_checked_model(model, taken), violation=violation)
    counts = len(lost) + dead_ends, len(cut) - dead_ends
    result = RecoversResult(claim, asked, asked, *counts, more, tuple(stopped), 0.0, False, False, trace=trace)
    if result.lost or more < list_bound_increments(model)[-1]:
        return result
    return replace(result, blocked_run=explain_blocked_run(prepared, taken, seed, gone, phase, stopped))


def _needs_old_messages_by_reference(
    prepared: Model, seeds: set[State], phase: Phase, watched: reference.VisitCallback
) -> bool | None:
    """Answer as `_needs_old_messages` does, with the reference semantics."""
    (claim,) = prepared.protocol.properties
    emptied = {seed._replace(packets=frozenset()) for seed in seeds}

    def successors_before_goal(state: State) -> Iterator[Successor]:
        is_goal = reference.holds(prepared, claim, claim.expression, state)
        return iter(()) if is_goal else reference.iter_stable_steps(prepared, state, phase)

    try:
        successors, cut = reference.explore_from(list(emptied), successors_before_goal, watched)
    except SearchStoppedError:
        return None
    goals = {state for state in successors if reference.holds(prepared, claim, claim.expression, state)}
    stuck = emptied - reference.find_ancestors(successors, goals)
    if not stuck or stuck - reference.find_ancestors(successors, cut):
        return bool(stuck)
    goal = UnreachabilityAnalysis(prepared, claim)
    for state in sample_evenly(sorted(stuck, key=repr)):
        gone = () if phase is Phase.CALM else tuple(find_always_down(prepared, [state]))
        if goal.is_shown(state, gone):
            return True
    return None
