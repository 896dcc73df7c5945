"""Generate random fault scenarios, and shrink those that fail."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import replace
from random import Random

from oneleader.tools.fault_injection.faults import (
    AT_ONCE,
    FaultKind,
    FaultTarget,
    Reason,
    Schedule,
    ScheduledFault,
    build_scenario,
)

MAX_FAULTS = 3
"""The maximum number of faults in a scenario."""
LATEST_START_TENTHS = 20
"""The latest start of a fault, in tenths of a lease duration."""
FAULT_LENGTHS_LEASES = (0.2, 0.5, 1.0, 2.0, 3.0)
AFTER_REQUEST_FRACTION = 0.3
"""The fraction of scenarios against the user's own server that wait for a request of the leader."""
WHOM = (FaultTarget.LEADER, FaultTarget.LEADER, FaultTarget.LEADER, FaultTarget.OTHER, FaultTarget.ALL)


def generate_scenario(reasons: Mapping[FaultKind, Reason], seed: int, number: int) -> Schedule:
    """Generate a scenario from `seed` and `number`. Pauses are excluded, because they would mask other failures."""
    random = Random(f"{seed}/{number}")
    deeds = [deed for deed in reasons if deed is not FaultKind.PAUSE]
    strikes = []
    for _ in range(random.randint(1, MAX_FAULTS)):
        deed = random.choice(deeds)
        whom = random.choice(WHOM)
        at = random.randint(0, LATEST_START_TENTHS) / 10
        lasts = random.choice(FAULT_LENGTHS_LEASES)
        strikes.append(
            ScheduledFault(
                deed, 0 if deed in AT_ONCE else lasts, FaultTarget.ALL if deed is FaultKind.DELETE else whom, at
            ),
        )
    return build_scenario(
        _normalize_times(strikes), reasons, asked=FaultKind.MUTE in reasons and random.random() < AFTER_REQUEST_FRACTION
    )


def iter_smaller_scenarios(schedule: Schedule, reasons: Mapping[FaultKind, Reason]) -> Iterator[Schedule]:
    """Yield smaller scenarios: without the wait for a request, without one fault, or with a lone fault halved."""
    strikes = schedule.strikes
    if schedule.asked:
        yield build_scenario(strikes, reasons)
    if len(strikes) > 1:
        for left_out in strikes:
            left = _normalize_times([strike for strike in strikes if strike is not left_out])
            yield build_scenario(left, reasons, asked=schedule.asked)
    elif strikes and strikes[0].lasts > min(FAULT_LENGTHS_LEASES):
        yield build_scenario((replace(strikes[0], lasts=strikes[0].lasts / 2),), reasons, asked=schedule.asked)


def _normalize_times(strikes: list[ScheduledFault]) -> tuple[ScheduledFault, ...]:
    """Sort the faults and shift them so that the first starts at time 0."""
    first = min(strike.at for strike in strikes)
    return tuple(
        sorted((replace(strike, at=round(strike.at - first, 6)) for strike in strikes), key=lambda strike: strike.at)
    )
