"""Trials of emitted nodes: what they measure, on clusters of which the outcome is known."""

from collections.abc import Mapping
from dataclasses import replace
from statistics import correlation, median
from typing import Any

import pytest

from oneleader.generated.raft.node import PROCESS
from oneleader.runtime.configuration.lease_terms import LeaseTerms
from oneleader.runtime.protocol.process import Timer
from oneleader.runtime.simulation.cluster import LeaseSettings
from oneleader.sizing.trials.distributions import Constant, Uniform
from oneleader.sizing.trials.trials import (
    NoStableLeaderError,
    disable_logging,
    measure_failover,
    measure_failovers,
    measure_idle_run,
)
from oneleader.sizing.trials.world import Pauses, World

pytestmark = pytest.mark.slow

RAFT: Mapping[str, Any] = {"node": PROCESS}
TIMERS = {"election": (0.15, 0.3), "heartbeat": (0.05, 0.05)}
EXACT = World(Constant(0.01))


def test_failover_trial_is_deterministic_per_seed() -> None:
    world = World(Uniform(0.001, 0.02), loss=0.05, duplication=0.05, store=Uniform(0.0, 0.01))
    one = [measure_failover(RAFT, {"node": 3}, world, TIMERS, seed) for seed in range(5)]
    assert one == [measure_failover(RAFT, {"node": 3}, world, TIMERS, seed) for seed in range(5)]
    assert len({found.seconds for found in one}) == 5
    several = list(measure_failovers(RAFT, {"node": 3}, world, TIMERS, 0, 5))
    assert several[0] == one[0]
    assert several == list(measure_failovers(RAFT, {"node": 3}, world, TIMERS, 0, 5))


def test_failover_takes_one_timeout_and_two_round_trips() -> None:
    """With fixed times all is known: a follower has the last heartbeat 10 ms after it was sent and runs out 200 to 400
    ms later; its request, the vote, its heartbeat and the answer take 10 ms each. The crash is in that heartbeat."""
    timers = {"election": (0.2, 0.4), "heartbeat": (0.05, 0.05)}
    found = [measure_failover(RAFT, {"node": 3}, EXACT, timers, seed, after_heartbeat=True) for seed in range(20)]
    alone = [one for one in found if not one.split]
    assert len(alone) > 10
    for one in alone:
        assert 0.01 + 0.2 + 0.04 <= one.seconds <= 0.01 + 0.4 + 0.04
        assert one.rounds == 1


def test_failover_never_finishes_without_random_timeouts() -> None:
    timers = {"election": (0.2, 0.2), "heartbeat": (0.05, 0.05)}
    found = measure_failover(RAFT, {"node": 5}, EXACT, timers, 1, limit=5.0)
    assert found.limited
    assert found.split
    assert found.seconds == pytest.approx(5.0)
    assert found.rounds == 0  # nobody has led


def test_failover_time_includes_disk_writes() -> None:
    """The candidate's vote and the voter's are stored one after the other before what they send leaves."""
    wide = {"election": (0.2, 0.4), "heartbeat": (0.05, 0.05)}
    slow = World(Constant(0.001), store=Constant(0.03))
    found = [measure_failover(RAFT, {"node": 3}, slow, wide, seed, after_heartbeat=True) for seed in range(20)]
    alone = [one.seconds for one in found if not one.split]
    assert min(alone) >= 0.001 + 0.2 + 0.06 + 0.004


def test_crash_time_is_uniform_over_heartbeat_period() -> None:
    """So that it takes as much less than right after a heartbeat, on average, as half a period."""
    timers = {"election": (0.3, 0.6), "heartbeat": (0.1, 0.1)}
    count = 400
    anywhere = list(measure_failovers(RAFT, {"node": 5}, EXACT, timers, 1, count))
    after = list(measure_failovers(RAFT, {"node": 5}, EXACT, timers, 2, count, after_heartbeat=True))
    earlier = sum(one.seconds for one in after) / count - sum(one.seconds for one in anywhere) / count
    assert earlier == pytest.approx(0.05, abs=0.025)


def test_successive_failover_trials_are_uncorrelated() -> None:
    times = [one.seconds for one in measure_failovers(RAFT, {"node": 3}, World(), TIMERS, 3, 600)]
    assert abs(correlation(times[:-1], times[1:])) < 4 / 600**0.5


def test_failover_is_slower_with_two_of_five_down() -> None:
    def average(down: int) -> float:
        found = list(measure_failovers(RAFT, {"node": 5}, EXACT, TIMERS, 4, 200, down=down))
        return sum(one.seconds for one in found) / len(found)

    assert average(1) > average(0)


@pytest.mark.parametrize("seconds", [5.0, 3600.0])
def test_unrelated_long_timer_does_not_delay_failover(seconds: float) -> None:
    """The starts are spread over the longest timer, and the crash must wait for the last of them."""
    process = replace(PROCESS, timers={**PROCESS.timers, "tenure": Timer("tenure", seconds, seconds)})
    elections = [measure_failover({"node": process}, {"node": 3}, EXACT, TIMERS, seed, limit=5.0) for seed in range(15)]
    assert not any(election.limited for election in elections)
    assert median(election.seconds for election in elections) < TIMERS["election"][1]


def test_detected_connection_loss_gives_fast_failover() -> None:
    found = measure_failover(RAFT, {"node": 3}, World(seen=True), TIMERS, 1)
    assert found.seconds < 0.05


def test_healthy_cluster_has_no_spurious_elections() -> None:
    found = measure_idle_run(RAFT, {"node": 3}, World(), TIMERS, 1, 20.0)
    assert found.false_elections == 0
    assert found.led == 20.0
    assert found.messages_per_second == pytest.approx(2 * 2 / 0.05, rel=0.02)


def test_pauses_and_message_loss_cause_spurious_elections() -> None:
    paused = measure_idle_run(RAFT, {"node": 3}, World(pauses=Pauses(2.0, Constant(0.5))), TIMERS, 1, 60.0)
    assert paused.false_elections > 3
    assert paused.led < 60.0
    lossy = measure_idle_run(RAFT, {"node": 3}, World(loss=0.3), TIMERS, 1, 60.0)
    assert lossy.false_elections > 3


def test_idle_run_raises_without_stable_leader() -> None:
    with pytest.raises(NoStableLeaderError, match="no stable leader"):
        measure_idle_run(RAFT, {"node": 3}, World(loss=1.0), TIMERS, 1, 1.0)


def test_disable_logging_silences_trials(caplog: pytest.LogCaptureFixture) -> None:
    with disable_logging():
        measure_failover(RAFT, {"node": 3}, World(), TIMERS, 1)
    assert not caplog.records


def test_restart_of_previous_leader_does_not_delay_next_failover() -> None:
    """Without a split vote, a failover ends with the first timeout or with the promise to the dead leader."""
    world = World(Constant(0.001), lease=LeaseSettings())
    promise = LeaseTerms(0.15).promise
    elections = [
        election for election in measure_failovers(RAFT, {"node": 3}, world, TIMERS, 1, 20) if not election.split
    ]
    assert len(elections) > 15
    assert all(election.seconds <= max(election.leads_after, promise) + 0.005 for election in elections)
