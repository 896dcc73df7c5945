"""Simulated nodes that lose their disks, start late, or list other members."""

import pytest

from oneleader.generated.production.node import PROCESS
from oneleader.runtime.cluster.admission import Admission
from oneleader.runtime.cluster.disputes import Disputes
from oneleader.runtime.protocol.process import Name
from oneleader.runtime.simulation import guard
from oneleader.runtime.simulation.cluster import LeaseSettings, TwoLeadersError, cluster_of
from oneleader.runtime.simulation.schedule import Fault, FaultEvent, generate_faults, play
from oneleader.runtime.simulation.world import Link

pytestmark = pytest.mark.slow

NAMES = [Name("node", number) for number in range(5)]
LOSSY = Link(0.0005, 0.02, loss=0.05, duplication=0.05, late=0.02)
SEEDS = range(30)


def create(size, seed=0, bootstrap="all", link=Link(), **options):
    lease = LeaseSettings(runs_blocks=True)
    return cluster_of({"node": PROCESS}, {"node": size}, seed, link, lease=lease, bootstrap=bootstrap, **options)


def elect(cluster):
    assert cluster.run(20, cluster.confirmed_leaders)
    cluster.run(0.5)


def find_violation(size, faults, bootstrap, seed):
    schedule = generate_faults(seed, NAMES[:size], 12, 0.7, faults, 1.0)
    return play(create(size, seed, bootstrap, LOSSY), schedule, 12)


def test_emptied_node_rejoins_and_votes():
    cluster = create(3)
    elect(cluster)
    assert cluster.wipe(NAMES[0])
    cluster.start(NAMES[0])
    assert cluster.run(20, lambda: cluster.members[NAMES[0]].guard.parts.admission.rejoiner.completed)
    cluster.kill(NAMES[1])
    elect(cluster)


def test_request_that_names_an_unlisted_member_is_dropped():
    cluster = create(3)
    cluster.change_list(NAMES[0])
    cluster.start(NAMES[0])
    cluster.ask(NAMES[0], "transfer", 2)
    assert not cluster.members[NAMES[0]].replica.requested


def test_last_state_is_never_wiped():
    for seed in range(8):
        cluster = create(3, seed)
        elect(cluster)
        assert [cluster.wipe(name) for name in NAMES[:3]] in ([True, False, False], [True, True, False])


def test_two_lost_disks_repeat_a_token_only_if_empty_nodes_do_not_wait(monkeypatch):
    def lose_two_disks(seed):
        schedule = (
            FaultEvent(3, Fault.SEPARATE, (NAMES[0],)),
            *(FaultEvent(3, fault, (name,)) for fault in (Fault.WIPE, Fault.START) for name in NAMES[1:3]),
        )
        return play(create(3, seed), schedule, 6)

    assert not any(map(lose_two_disks, SEEDS))
    monkeypatch.setattr(Admission, "_is_waiting", False)
    assert any(map(lose_two_disks, SEEDS))


@pytest.mark.parametrize("size", [3, 5])
def test_random_operations_keep_one_leader(size):
    faults = (Fault.START_LATE, Fault.WIPE, Fault.CHANGE_LIST, Fault.SEPARATE, Fault.AFTER_STORE, Fault.KILL)
    assert [seed for seed in range(10) if find_violation(size, faults, "all", seed)] == []


@pytest.mark.parametrize("size", [3, 5])
def test_cluster_is_founded_after_late_starts_and_restarts(size):
    faults = (Fault.START_LATE, Fault.KILL, Fault.BEFORE_STORE, Fault.AFTER_STORE, Fault.CUT)
    for seed in SEEDS:
        cluster = create(size, seed, link=LOSSY)
        assert play(cluster, generate_faults(seed, NAMES[:size], 1, 0.05, faults, 0.05), 1) is None
        cluster.network.heal()
        for member in cluster.members.values():
            member.disk.cut = None
        cluster.start_all()
        assert cluster.run(30, cluster.confirmed_leaders), seed


def grow_from_one_to_three():
    cluster = create(3, started=False)
    cluster.members[NAMES[0]].listed = 1
    cluster.start(NAMES[0])
    elect(cluster)
    cluster.start_all()
    cluster.run(5)


def rejoin_with_a_shorter_list():
    cluster = create(5)
    elect(cluster)
    cluster.change_list(NAMES[0])
    cluster.start(NAMES[0])
    cluster.run(3)
    cluster.network.separate(frozenset(NAMES[:2]), frozenset(NAMES[2:]))
    cluster.run(20)


@pytest.mark.parametrize("operation", [grow_from_one_to_three, rejoin_with_a_shorter_list])
def test_other_member_list_gives_two_leaders_only_without_the_comparison(operation, monkeypatch):
    monkeypatch.setattr(Admission, "_is_waiting", False)  # That rule alone would prevent some of these runs.
    operation()
    terms = guard.Terms
    monkeypatch.setattr(guard, "Terms", lambda *given, sizes, **named: terms(*given, **named))
    monkeypatch.setattr(Disputes, "explain", lambda _: None)
    with pytest.raises(TwoLeadersError):
        operation()
