"""Generate random fault scenarios, and shrink those that fail."""

from collections.abc import Iterator, Mapping
from dataclasses import replace
from random import Random

from oneleader.addons.fault_injection.faults import (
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
    deeds = [kind for kind in reasons if kind is not FaultKind.PAUSE]
    faults = []
    for _ in range(random.randint(1, MAX_FAULTS)):
        kind = random.choice(deeds)
        target = random.choice(WHOM)
        at = random.randint(0, LATEST_START_TENTHS) / 10
        lasts = random.choice(FAULT_LENGTHS_LEASES)
        faults.append(
            ScheduledFault(
                kind, 0 if kind in AT_ONCE else lasts, FaultTarget.ALL if kind is FaultKind.DELETE else target, at
            ),
        )
    return build_scenario(
        _normalize_times(faults), reasons, asked=FaultKind.MUTE in reasons and random.random() < AFTER_REQUEST_FRACTION
    )


def iter_smaller_scenarios(schedule: Schedule, reasons: Mapping[FaultKind, Reason]) -> Iterator[Schedule]:
    """Yield smaller scenarios: without the wait for a request, without one fault, or with a lone fault halved."""
    faults = schedule.faults
    if schedule.asked:
        yield build_scenario(faults, reasons)
    if len(faults) > 1:
        for left_out in faults:
            left = _normalize_times([fault for fault in faults if fault is not left_out])
            yield build_scenario(left, reasons, asked=schedule.asked)
    elif faults and faults[0].duration > min(FAULT_LENGTHS_LEASES):
        yield build_scenario((replace(faults[0], duration=faults[0].duration / 2),), reasons, asked=schedule.asked)


def _normalize_times(faults: list[ScheduledFault]) -> tuple[ScheduledFault, ...]:
    """Sort the faults and shift them so that the first starts at time 0."""
    first = min(fault.at for fault in faults)
    return tuple(
        sorted((replace(fault, at=round(fault.at - first, 6)) for fault in faults), key=lambda fault: fault.at)
    )
