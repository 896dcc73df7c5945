"""Whole nodes with the lease layer, under random faults."""

import pytest

from oneleader.generated.production.node import PROCESS as PRODUCTION
from oneleader.generated.raft.node import PROCESS as RAFT
from oneleader.runtime.configuration.lease_terms import LeaseTerms
from oneleader.runtime.protocol.process import Name
from oneleader.runtime.replica.assurances import Assurances
from oneleader.runtime.replica.lease.layer import LeaseLayer
from oneleader.runtime.replica.replica import Replica
from oneleader.runtime.simulation.application import OverlapError
from oneleader.runtime.simulation.cluster import LeaseSettings, cluster_of
from oneleader.runtime.simulation.schedule import Fault, generate_faults, generate_requests, play
from oneleader.runtime.simulation.world import Link

pytestmark = pytest.mark.slow

NAMES = [Name("node", number) for number in range(3)]
FAULTS = (Fault.KILL, Fault.CUT, Fault.CUT, Fault.SEPARATE, Fault.PAUSE, Fault.REFUSE, Fault.CHANGE_TIMERS)
DRIFT = 0.2
SECONDS = 20.0


def simulate(process, seed, *, has_sidecars=False):
    cluster = cluster_of(
        {"node": process},
        {"node": 3},
        seed,
        Link(0.001, 0.02, loss=0.02, duplication=0.02, late=0.02),
        rates=lambda random: 1 + random.choice((-DRIFT, DRIFT)),
        lease=LeaseSettings(0.1, DRIFT, runs_blocks=True, has_sidecars=has_sidecars),
    )
    transfers = [(name, "transfer", (to.number,)) for name in NAMES for to in NAMES if "transfer" in process.inputs]
    events = generate_faults(seed, NAMES, SECONDS, 0.5, FAULTS, 0.5) + generate_requests(seed, transfers, SECONDS, 0.3)
    return play(cluster, tuple(sorted(events, key=lambda event: event.at)), SECONDS), cluster.block_log.blocks


@pytest.mark.parametrize("process", [PRODUCTION, RAFT], ids=["production", "raft"])
@pytest.mark.parametrize("has_sidecars", [False, True])
def test_blocks_never_overlap(process, has_sidecars):
    runs = [simulate(process, seed, has_sidecars=has_sidecars) for seed in range(12)]
    assert [problem for problem, _ in runs if problem is not None] == []
    assert sum(len(blocks) for _, blocks in runs) > 50


BUGS = {
    "no lease layer": (Replica, "is_exclusive", False),
    "blocks are not tracked": (LeaseLayer, "begin_block", lambda self: lambda: None),
}


@pytest.mark.parametrize("bug", BUGS)
def test_simulator_finds_the_overlap_that_a_bug_allows(bug, monkeypatch):
    monkeypatch.setattr(*BUGS[bug])
    assert any(isinstance(simulate(PRODUCTION, seed)[0], OverlapError) for seed in range(300))


def test_simulator_finds_an_assurance_that_does_not_bind(monkeypatch):
    monkeypatch.setattr(Assurances, "measure_wait", lambda self: 0.0)
    assert any(isinstance(simulate(PRODUCTION, seed, has_sidecars=True)[0], OverlapError) for seed in range(300))


def restart_leader(seed):
    """Restart the leader at once, and return whether a node leads again before the old grants have run out."""
    lease = LeaseSettings(cleanup=5.0, has_sidecars=True)
    cluster = cluster_of({"node": PRODUCTION}, {"node": 3}, seed, lease=lease)
    assert cluster.run(20.0, cluster.confirmed_leaders)
    cluster.run(1.0)
    (leader,) = cluster.confirmed_leaders()
    cluster.kill(leader, seen=True)
    cluster.start(leader)
    return cluster.run(1.0, cluster.confirmed_leaders)


def test_restarted_leader_keeps_the_assurances_of_its_earlier_run(monkeypatch):
    assert all(map(restart_leader, range(10)))
    monkeypatch.setattr(LeaseLayer, "_bound_earlier_assurances", lambda self: 0.0)
    with pytest.raises(OverlapError):
        all(map(restart_leader, range(10)))


def measure_failover(seed, lease, *, is_killed):
    cluster = cluster_of({"node": PRODUCTION}, {"node": 3}, seed, lease=lease)
    cluster.run(2.0 + seed / 100)
    ((leader, token),) = cluster.confirmed_leaders().items()
    started_at = cluster.loop.time()
    cluster.kill(leader, seen=is_killed)
    assert cluster.run(5.0, lambda: any(other > token for other in cluster.confirmed_leaders().values()))
    return cluster.loop.time() - started_at


def test_failover_after_a_kill_takes_no_longer_than_the_promise():
    promise = LeaseTerms(0.3).promise
    for seed in range(10):
        assert promise - 0.061 < measure_failover(seed, LeaseSettings(), is_killed=True) < promise + 0.005


def test_failover_after_a_hang_does_not_wait_for_the_slowest_timer():
    def measure_total(lease):
        return sum(measure_failover(seed, lease, is_killed=False) for seed in range(30))

    assert measure_total(LeaseSettings(cleanup=0.0)) < 0.9 * measure_total(None)
