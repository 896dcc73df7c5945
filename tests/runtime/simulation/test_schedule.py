"""Schedules of faults: drawn, played and shrunk."""

from collections import Counter

import pytest

from oneleader.generated.raft.node import PROCESS
from oneleader.runtime.protocol.process import Name
from oneleader.runtime.simulation.cluster import Cluster
from oneleader.runtime.simulation.schedule import (
    DEADLY,
    RECOVERY_EVENTS,
    Fault,
    FaultEvent,
    Schedule,
    generate_faults,
    generate_requests,
    inject_fault,
    play,
    shrink_schedule,
)
from tests.runtime.seeded_bugs_support import forget_the_vote
from tests.runtime.simulation.cluster_support import LOSSY, raft

pytestmark = pytest.mark.slow

NAMES = tuple(Name("node", number) for number in range(3))


def test_schedule_is_deterministic_per_seed() -> None:
    assert generate_faults(3, NAMES, 5.0) == generate_faults(3, NAMES, 5.0)
    assert generate_faults(3, NAMES, 5.0) != generate_faults(4, NAMES, 5.0)
    assert all(0 < one.at < 5.0 for one in generate_faults(3, NAMES, 5.0))


@pytest.mark.parametrize("seed", range(5))
def test_raft_survives_random_fault_schedules(seed: int) -> None:
    assert play(raft(seed, 3, LOSSY), generate_faults(seed, NAMES, 20.0), 20.0) is None


def test_shrinking_keeps_only_necessary_faults() -> None:
    whole = tuple(FaultEvent(float(at), Fault.HEAL) for at in range(50))
    needed = {7.0, 31.0, 32.0}
    left = shrink_schedule(whole, lambda some: needed <= {one.at for one in some})
    assert {one.at for one in left} == needed


def test_fault_independent_failure_shrinks_to_empty_schedule() -> None:
    assert shrink_schedule(generate_faults(1, NAMES, 5.0), lambda _: True) == ()


@pytest.mark.exhaustive(reason="it tests packaging, an example or a tool for testing")
def test_a_failing_run_is_shrunk_to_a_few_faults(monkeypatch: pytest.MonkeyPatch) -> None:
    """A node that does not store its vote needs one restart at the right moment."""
    forget_the_vote(monkeypatch)
    faults = (Fault.KILL, Fault.CUT)

    def run(seed: int, schedule: Schedule) -> Cluster | None:
        cluster = raft(seed, 3, LOSSY)
        return cluster if play(cluster, schedule, 8.0) is not None else None

    seed = next(seed for seed in range(200) if run(seed, generate_faults(seed, NAMES, 8.0, 0.05, faults)))
    whole = generate_faults(seed, NAMES, 8.0, 0.05, faults)
    left = shrink_schedule(whole, lambda some: run(seed, some) is not None)
    assert run(seed, left) is not None
    assert len(left) < len(whole) / 5
    assert {Fault.KILL, Fault.START} <= {one.fault for one in left}


def test_scheduled_kills_and_pauses_are_followed_by_recovery() -> None:
    schedule = generate_faults(1, NAMES, 500.0)
    count = Counter(one.fault for one in schedule)
    for fault in (Fault.KILL, Fault.PAUSE):
        assert 0 <= count[fault] - count[RECOVERY_EVENTS[fault][0]] <= 10
    assert [one.at for one in schedule] == sorted(one.at for one in schedule)


def test_schedule_respects_fault_limits() -> None:
    schedule = generate_faults(1, NAMES, 100.0, faults=(Fault.KILL, Fault.PAUSE, Fault.WIPE), most=[(DEADLY, 3)])
    assert sum(one.fault in DEADLY for one in schedule) == 3
    assert sum(one.fault is Fault.PAUSE for one in schedule) > 100
    assert len(generate_faults(1, NAMES, 100.0, faults=(Fault.KILL,), most=[(DEADLY, 3)])) <= 6


def test_schedule_includes_application_requests() -> None:
    schedule = generate_requests(1, [(NAMES[0], "call", (1,)), (NAMES[1], "stop", ())], 10.0, 0.1)
    assert 50 < len(schedule) < 200
    assert {str(one).split("ms")[1] for one in schedule} == {"  ask node1 for call(1)", "  ask node2 for stop()"}
    assert generate_requests(1, [], 10.0) == ()


@pytest.mark.parametrize("fault", [Fault.BEFORE_STORE, Fault.AFTER_STORE])
def test_power_cut_during_disk_write_sends_nothing(fault: Fault) -> None:
    """A candidate has stored its term, or not; its request for votes never leaves."""
    cluster = raft(1)
    for name in NAMES:
        inject_fault(cluster, FaultEvent(0.0, fault, (name,)))
    cluster.run(1.0)
    assert all(member.replica is None for member in cluster.members.values())
    assert cluster.network.carried == 0
    assert [bool(member.disk.fields) for member in cluster.members.values()] == [fault is Fault.AFTER_STORE] * 3


def test_only_disk_that_ignores_fsync_loses_writes() -> None:
    for lies in (True, False):
        cluster = raft(1, lies=lies)
        assert cluster.run(5.0, lambda cluster=cluster: bool(cluster.leaders()))  # type: ignore[misc]
        (leader,) = cluster.leaders()
        inject_fault(cluster, FaultEvent(0.0, Fault.FORGET, (leader,)))
        assert bool(cluster.members[leader].disk.fields) is not lies


def test_wipe_fault_clears_disk() -> None:
    cluster = raft(1)
    assert cluster.run(5.0, lambda: bool(cluster.leaders()))
    (leader,) = cluster.leaders()
    inject_fault(cluster, FaultEvent(0.0, Fault.WIPE, (leader,)))
    assert cluster.members[leader].disk.fields == {}


@pytest.mark.parametrize("seed", range(3))
def test_cluster_elects_again_after_slow_and_failing_syncs(seed: int) -> None:
    faults = (Fault.SLOW_SYNCS, Fault.FAIL_SYNCS, Fault.FAIL_SYNCS_LATE, Fault.KILL)
    cluster = raft(seed)
    assert play(cluster, generate_faults(seed, NAMES, 5.0, faults=faults, lasting=0.5), 5.0) is None
    for name in NAMES:
        for fault in (Fault.REPAIR_DISK, Fault.START):
            inject_fault(cluster, FaultEvent(5.0, fault, (name,)))
    assert cluster.run(5.0, lambda: bool(cluster.confirmed_leaders()))


def test_failed_process_is_restarted() -> None:
    cluster = raft(1)
    for name in NAMES:
        inject_fault(cluster, FaultEvent(0.0, Fault.FILL, (name,)))
    cluster.run(2.0)
    assert all(member.replica is not None and member.replica.failure for member in cluster.members.values())
    for name in NAMES:
        inject_fault(cluster, FaultEvent(0.0, Fault.EMPTY, (name,)))
        inject_fault(cluster, FaultEvent(0.0, Fault.START, (name,)))
    assert cluster.run(5.0, lambda: bool(cluster.leaders()))
    assert sum(member.elected for member in cluster.members.values()) == 1
    assert PROCESS.kind == "node"
