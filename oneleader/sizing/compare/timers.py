"""Decide whether the timers of a spec suit an environment, and otherwise let `tune` choose some."""

from collections.abc import Callable
from dataclasses import replace
from functools import partial

from oneleader.given_values import convert_for_nodes
from oneleader.modelcheck.base.run import RunContext
from oneleader.runtime.simulation.cluster import ImpossibleStepError, TwoLeadersError
from oneleader.sizing.compare.advice import list_choices
from oneleader.sizing.compare.columns import Column, list_columns
from oneleader.sizing.compare.goals import build_pace, find_failing_goal, list_goals
from oneleader.sizing.compare.request import Request
from oneleader.sizing.compare.result import SCHEDULING_MARGIN, Comparison, TimerAdvice
from oneleader.sizing.trials.distributions import scale_distribution
from oneleader.sizing.trials.lapses import estimate_lapse_rate
from oneleader.sizing.trials.measurements import SECONDS_PER_DAY, Measurement
from oneleader.sizing.trials.pool import Workers, start_workers
from oneleader.sizing.trials.probe import SweepParameters, build_sweep
from oneleader.sizing.trials.settings import Setting, list_settings
from oneleader.sizing.trials.timer_roles import TimerRolesError, count_electors, infer_timer_roles
from oneleader.sizing.trials.world import Pauses, World
from oneleader.sizing.tune.sweep import bound_interruption_rate, explore
from oneleader.sizing.tune.validation import choose_and_validate, measure_again

ALLOWED_INTERRUPTIONS_PER_DAY = 1.0
MAX_TESTED_SETTINGS = 6


def advise_on_timers(comparison: Comparison, request: Request, world: World, run: RunContext) -> TimerAdvice | None:
    """Return the advice for the first recommended column, or else for the first one.

    If `world` has no pauses, only the columns with too slow a network count, and there may be none.
    """
    protocol, columns = comparison.protocol, (*list_choices(comparison), *list_columns(comparison))
    column = next((own for own in columns if world.pauses is not None or _is_network_slow(request, own)), None)
    if column is None:
        return None
    world = _place(world, column)
    advice = TimerAdvice(column.title, world)
    if protocol.timed:
        return replace(advice, problem="other timers would invalidate the verification of a timed spec")
    if protocol.leader is not None and column.size.tolerance.needs_every(protocol.leader.kind):
        return replace(advice, problem=f"with {column.title}, no timers can replace a leader that has crashed")
    if isinstance(files := request.generate_node(run.jobs), str):
        return replace(advice, problem=files)
    sizes = {kind.name: size for kind, size in zip(protocol.kinds, column.size.sizes, strict=True)}
    try:
        roles = infer_timer_roles(protocol)
    except TimerRolesError:
        return replace(advice, problem="the election timer is ambiguous; name it in `oneleader tune --election-timer`")
    seed, timers = request.assumptions.plan.seed, request.assumptions.timers
    ground, own = build_sweep(protocol, sizes, column.size.model.given, world, roles, seed, timers)
    if ground.lease is not None and ground.lease.find_interval(own) is None:
        return replace(advice, problem="the lapses of the lease are unknown, because no idle leader sent heartbeats")
    try:
        with start_workers(protocol, files, run, request.cluster) as work:
            find_failure = partial(_find_failing_goal, request, column, ground, run)
            return _measure(replace(advice, ground=ground), request, ground, own, work, find_failure, run)
    except (TwoLeadersError, ImpossibleStepError) as error:
        return replace(advice, problem=f"a simulated run violated safety: {error}")


def _place(world: World, column: Column) -> World:
    world = replace(world, given=convert_for_nodes(column.size.model.given))
    return world if column.placement is None else column.placement.layout.spread(world)


def _is_network_slow(request: Request, column: Column) -> bool:
    """Return whether heartbeats are too often answered only after the lease, or else the shortest election timeout.

    This calculation spares most comparisons a simulation. A timed spec states its own limit on delays.
    """
    protocol, size, assumptions = request.protocol, column.size, request.assumptions
    try:
        roles = infer_timer_roles(protocol)
    except TimerRolesError:
        return False
    sizes = {kind.name: count for kind, count in zip(protocol.kinds, size.sizes, strict=True)}
    world = _place(assumptions.world, column)
    ground, own = build_sweep(
        protocol, sizes, size.model.given, world, roles, assumptions.plan.seed, assumptions.timers
    )
    if protocol.timed or (ground.lease is not None and sizes[ground.lease.kind] < 2):
        return False
    if ground.lease is not None:
        is_unknown = ground.lease.find_interval(own) is None
        return is_unknown or ground.start_measurement(own).lapses_per_day > ALLOWED_INTERRUPTIONS_PER_DAY
    if not own.heartbeat:
        return False
    rate = estimate_lapse_rate(world, size.nodes, own.start, own.heartbeat)
    return rate * SECONDS_PER_DAY > ALLOWED_INTERRUPTIONS_PER_DAY


def _measure(
    advice: TimerAdvice,
    request: Request,
    ground: SweepParameters,
    own: Setting,
    work: Workers,
    find_failure: Callable[[Setting], str],
    run: RunContext,
) -> TimerAdvice:
    protocol, allowed = request.protocol, ALLOWED_INTERRUPTIONS_PER_DAY
    assert protocol.leader is not None
    run.report(f"{advice.cluster}: trying the timers")
    current, strained = measure_again(work, ground, own), replace(ground, world=_add_margin(ground.world))
    if _is_acceptable(current) and (strained == ground or _is_acceptable(measure_again(work, strained, own))):
        failure = find_failure(own)
        return replace(advice, current=current, recommended=None if failure else current, own_failing_goal=failure)
    advice = replace(advice, current=current, lacks_margin=_is_acceptable(current))
    one_elector = count_electors(protocol, ground.roles, ground.sizes) == 1
    settings = list_settings(strained.world, own, None, None, None, one_elector=one_elector)
    results = explore(work, strained, settings, allowed, lambda _: run.report(f"{advice.cluster}: choosing timers"))
    leaders = ground.sizes[protocol.leader.kind]
    for _ in range(MAX_TESTED_SETTINGS):
        again = choose_and_validate(work, strained, results, allowed, leaders, lambda _: None).again
        if again is None or again.limited:  # `tune` accepts a few failovers without a leader, as it judges by the p99.
            break
        if not (failure := find_failure(setting := again.setting)):
            return replace(advice, recommended=again if strained == ground else measure_again(work, ground, setting))
        advice = replace(advice, failing_goal=failure)
        results = tuple(result for result in results if _is_partly_faster(result.setting, setting))
    return advice


def _is_partly_faster(setting: Setting, other: Setting) -> bool:
    return setting.start < other.start or (setting.heartbeat or 0) < (other.heartbeat or 0)


def _find_failing_goal(
    request: Request, column: Column, ground: SweepParameters, run: RunContext, setting: Setting
) -> str:
    pace = build_pace(ground.world, ground.list_timers(setting))
    return find_failing_goal(request, column, list_goals(request.protocol), pace, run)


def _is_acceptable(result: Measurement) -> bool:
    is_stable = not result.is_unstable and not result.limited
    return is_stable and bound_interruption_rate(result) <= ALLOWED_INTERRUPTIONS_PER_DAY


def _add_margin(world: World) -> World:
    """Stretch the pauses so that the long ones gain `SCHEDULING_MARGIN`."""
    if (pauses := world.pauses) is None or not (longest := pauses.lasting.quantile(0.99)):
        return world
    return replace(
        world, pauses=Pauses(pauses.apart, scale_distribution(pauses.lasting, 1 + SCHEDULING_MARGIN / longest))
    )
