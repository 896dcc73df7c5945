"""Run one fault scenario against the copies of a program."""

import asyncio
import signal
import time
from collections.abc import Sequence
from dataclasses import replace
from typing import assert_never

from oneleader.addons.fault_injection.activity import Judgement, Period, evaluate_activity
from oneleader.addons.fault_injection.counterexample import explain_cause, find_split_brain_order
from oneleader.addons.fault_injection.faults import (
    FaultKind,
    FaultTarget,
    Schedule,
    ScheduledFault,
    SkipReason,
    build_scenario,
)
from oneleader.addons.fault_injection.instances import Copy
from oneleader.addons.fault_injection.lease_http import Api
from oneleader.addons.fault_injection.monitor import POLL_INTERVAL_SECONDS, Program, World, start_world
from oneleader.addons.fault_injection.proxies import ExternalServer, Relay
from oneleader.addons.fault_injection.schedule_synthesis import derive_faults
from oneleader.addons.fault_injection.schedules import API_TIMEOUT_SECONDS, OF_CONNECTIONS, REPLY_DELAY_LEASES
from oneleader.spec.immutable import immutable

MAX_REPORT_GAP_LEASES = 0.2
"""Reports of a process that are closer than this fraction of a lease belong to one period of activity."""
DERIVATION_SECONDS = 120.0
"""The time in seconds for which the copies are monitored while a scenario is derived from a spec."""
CALM_BEFORE, CALM_AFTER, NO_LONGER = 1.0, 2.0, 4.0
"""The wait before the faults, the wait after them, and the time limit for recovery, in lease durations."""


@immutable
class InjectedFault:
    """An injected fault with its period and its target copy, which is None for all copies."""

    kind: FaultKind
    copy: int | None
    period: Period


@immutable
class TrialResult:
    """The result of one scenario. Times are in seconds since the first process started."""

    schedule: Schedule
    lease: float
    """The lease duration in seconds, as the program requested it or the user specified it."""
    judgement: Judgement
    injected: tuple[InjectedFault, ...]
    others: tuple[str, ...]
    """The paths that the program requested and the server does not serve."""
    note: str = ""
    """Further information about this run."""
    skip_reason: SkipReason | None = None
    """The reason why no fault was injected, if the scenario was skipped."""


async def run_trial(program: Program, schedule: Schedule) -> TrialResult:
    """Run a scenario and return its result. Raise `UntestableProgramError` if the program cannot be tested."""
    if schedule.is_computed and program.external_server is None:
        return await _replay_counterexample(program, schedule)
    async with start_world(program, program.external_server or Api()) as world:
        lease = await _warm_up(world, program)
        note = "" if program.external_server is None else program.external_server.warn_of_lease_mismatch()
        unplayed = None
        if schedule.is_computed and program.external_server is not None:
            schedule, played, unplayed = await _derive_scenario(world, program.external_server, schedule, lease)
            note = "; ".join(filter(None, (note, played)))
        struck = await _inject_faults(world, schedule, lease)
        if schedule.faults:
            await world.watch(CALM_AFTER * lease)
        patience = NO_LONGER * lease + world.first
        await world.watch(patience, until=lambda: world.is_any_active(MAX_REPORT_GAP_LEASES * lease))
        return replace(_evaluate(world, schedule, lease, patience, struck), note=note, skip_reason=unplayed)


async def _derive_scenario(
    world: World, external_server: ExternalServer, schedule: Schedule, lease: float
) -> tuple[Schedule, str, SkipReason | None]:
    """Derive a split-brain scenario from the elector's spec. Return it with a note and any reason to skip it."""
    finding = asyncio.ensure_future(asyncio.to_thread(derive_faults, external_server, lease))
    await world.watch(DERIVATION_SECONDS, until=finding.done)
    faults, note = await finding
    if isinstance(faults, SkipReason):
        return schedule, f"not run: {note}", faults
    played = build_scenario(faults, OF_CONNECTIONS, asked=any(fault.kind is FaultKind.MUTE for fault in faults))
    schedule = replace(schedule, faults=faults, reasons=played.reasons, asked=played.asked)
    return schedule, f"injected: {played.name}; {note}", None


async def _warm_up(world: World, program: Program) -> float:
    """Run the program without faults until it works properly, and return its lease duration."""
    await world.wait_until_active(program.start_timeout)
    lease = world.lease()
    since = time.monotonic()
    await world.watch(CALM_BEFORE * lease)
    world.refuse_one_identity()
    world.refuse_silence(since, lease)
    return lease


async def _replay_counterexample(program: Program, schedule: Schedule) -> TrialResult:
    """Run the program twice: first to learn its durations, and then to replay the spec's counterexample for them."""
    api = Api()
    async with start_world(program, api) as world:
        lease = await _warm_up(world, program)
        patience = NO_LONGER * lease + world.first
        calm = _evaluate(world, schedule, lease, patience, [])
    turns = await asyncio.to_thread(
        find_split_brain_order, lease, api.median_renewal_seconds() or lease, API_TIMEOUT_SECONDS
    )
    if not turns:
        why = "the search for a counterexample timed out" if turns is None else "the spec has no counterexample"
        unplayed = SkipReason.UNDECIDED if turns is None else SkipReason.NO_RUN
        return replace(calm, note=f"not run: {why} with a lease of {lease:g} s", skip_reason=unplayed)
    api = Api(turns)
    async with start_world(program, api) as world:
        await world.watch(program.start_timeout, until=lambda: bool(api.writes))
        begin = time.monotonic()
        await world.watch(patience, until=lambda: not api.order.left)
        left = list(api.order.left)
        end = time.monotonic()
        api.order.release()
        await world.watch(CALM_AFTER * lease)
        await world.watch(patience, until=lambda: world.is_any_active(MAX_REPORT_GAP_LEASES * lease))
        result = _evaluate(
            world, schedule, lease, patience, [InjectedFault(FaultKind.LATE, turns[0].copy, Period(begin, end))]
        )
        played = f"replayed: {', '.join(map(str, turns))}. {explain_cause(turns, result.judgement, end - world.began)}"
        return replace(
            result, note=f"the replay did not finish: it was waiting for the step '{left[0]}'" if left else played
        )


def _evaluate(
    world: World, schedule: Schedule, lease: float, patience: float, struck: Sequence[InjectedFault]
) -> TrialResult:
    began = world.began
    end = time.monotonic()
    lines = [
        replace(line, after=line.after - began, by=line.by - began) for copy in world.copies for line in copy.lines
    ]
    judgement = evaluate_activity(lines, MAX_REPORT_GAP_LEASES * lease, end - began, patience)
    since = [replace(fault, period=Period(fault.period.begin - began, fault.period.end - began)) for fault in struck]
    others = tuple(sorted({path for copy in world.copies for path in copy.front.others}))
    return TrialResult(schedule, lease, judgement, tuple(since), others)


async def _inject_faults(world: World, schedule: Schedule, lease: float) -> list[InjectedFault]:
    """Inject each fault of a scenario at its time."""
    (leader,) = world.resolve_targets(FaultTarget.LEADER)
    if schedule.asked and isinstance(leader.front, Relay):
        asking = asyncio.ensure_future(leader.front.wait_for_request())
        await world.watch(NO_LONGER * lease, until=asking.done)
        asking.cancel()
    striking = [asyncio.ensure_future(_inject_fault(world, fault, lease)) for fault in schedule.faults]
    if schedule.asked and isinstance(leader.front, Relay):
        await asyncio.sleep(POLL_INTERVAL_SECONDS)  # let the faults begin
        leader.front.resume()
    try:
        while not all(task.done() for task in striking):
            await world.watch(lease, until=lambda: all(task.done() for task in striking))
        return [task.result() for task in striking]
    finally:
        for task in striking:
            task.cancel()


async def _inject_fault(world: World, fault: ScheduledFault, lease: float) -> InjectedFault:
    await asyncio.sleep(fault.at * lease)
    copies = world.resolve_targets(fault.target)
    begin = time.monotonic()
    match fault.kind:
        case FaultKind.DELETE:
            world.server.delete()
        case FaultKind.TERMINATE | FaultKind.CRASH | FaultKind.PAUSE:
            await asyncio.gather(*(_signal_copy(copy, fault, lease) for copy in copies))
        case (
            FaultKind.LATE
            | FaultKind.MUTE
            | FaultKind.LOST
            | FaultKind.BUSY
            | FaultKind.ERROR
            | FaultKind.RESET
            | FaultKind.DOWN
            | FaultKind.SILENT
        ):
            for copy in copies:
                await copy.front.begin(fault.kind, min(REPLY_DELAY_LEASES * lease, API_TIMEOUT_SECONDS))
            await asyncio.sleep(fault.duration * lease)
            for copy in copies:
                await copy.front.end(fault.kind)
        case _:
            assert_never(fault.kind)
    target = None if fault.target is FaultTarget.ALL else copies[0].number
    return InjectedFault(fault.kind, target, Period(begin, time.monotonic()))


async def _signal_copy(copy: Copy, fault: ScheduledFault, lease: float) -> None:
    lasts = fault.duration * lease
    if fault.kind is FaultKind.PAUSE:
        copy.signal(signal.SIGSTOP)
        await asyncio.sleep(lasts)
        copy.signal(signal.SIGCONT)
        return
    was, until = copy.starts, time.monotonic() + lasts
    if fault.kind is FaultKind.TERMINATE:
        copy.signal(signal.SIGTERM, whole=False)
        while copy.starts == was and time.monotonic() < until:
            await asyncio.sleep(POLL_INTERVAL_SECONDS)
    if copy.starts == was:
        copy.signal(signal.SIGKILL)
