"""Schedules as they are written in a command."""

import pytest

from oneleader.addons.fault_injection.faults import (
    FaultKind,
    FaultTarget,
    InvalidScenarioError,
    Schedule,
    ScheduledFault,
    read,
)
from oneleader.addons.fault_injection.random_schedules import generate_scenario, iter_smaller_scenarios
from oneleader.addons.fault_injection.schedules import CONNECTIONS, LEASES, OF_CONNECTIONS, OF_LEASES


def test_scenario_can_wait_for_leader_request() -> None:
    schedule = read("asked,late-answers@0-0.5,late-requests@0-2", OF_CONNECTIONS)
    assert schedule.asked and schedule.faults == (
        ScheduledFault(FaultKind.LATE, 0.5),
        ScheduledFault(FaultKind.MUTE, 2),
    )
    assert schedule.name == "asked,late-answers@0-0.5,late-requests@0-2"


def test_scenario_text_is_parsed() -> None:
    schedule = read("busy@0-2,crashed@2.5:other", OF_LEASES)
    assert schedule.faults == (
        ScheduledFault(FaultKind.BUSY, 2),
        ScheduledFault(FaultKind.CRASH, 0, FaultTarget.OTHER, 2.5),
    )
    assert schedule.name == "busy@0-2,crashed@2.5:other"
    assert [reason.source.partition("/")[0] for reason in schedule.reasons] == ["k8s.io", "kubernetes.io"]


def size(schedule: Schedule) -> float:
    return schedule.asked + sum(1 + one.duration for one in schedule.faults)


@pytest.mark.parametrize("reasons", [OF_LEASES, OF_CONNECTIONS])
def test_random_scenario_round_trips_through_its_name(reasons) -> None:
    for number in range(100):
        schedule = generate_scenario(reasons, 7, number)
        assert read(schedule.name, reasons) == schedule == generate_scenario(reasons, 7, number)
        assert not schedule.pauses
        assert schedule.faults[0].at == 0
        for less in iter_smaller_scenarios(schedule, reasons):
            assert size(less) < size(schedule)
    assert generate_scenario(reasons, 7, 1) != generate_scenario(reasons, 8, 1)


@pytest.mark.parametrize(
    ("text", "said"),
    [
        ("busy", "invalid fault"),
        ("storm@1-2", "unknown fault 'storm'"),
        ("busy@1-2:me", "unknown target 'me'"),
        ("busy@1", "needs a start and an end"),
        ("crashed@1-2", "takes a single time"),
        ("busy@1..5-2", "must be numbers, in lease durations"),
        ("busy@2-1", "end after it starts"),
        ("busy@0-1000", "within 100 lease durations"),
    ],
)
def test_invalid_scenario_is_rejected(text: str, said: str) -> None:
    with pytest.raises(InvalidScenarioError, match=said):
        read(text, OF_LEASES)


def test_each_scenario_cites_sources_for_its_faults() -> None:
    for schedule in (*LEASES.values(), *CONNECTIONS.values()):
        assert bool(schedule.reasons) == bool(schedule.faults or schedule.is_computed)
    with pytest.raises(InvalidScenarioError, match="unknown fault 'deleted'"):
        read("deleted@0", OF_CONNECTIONS)
