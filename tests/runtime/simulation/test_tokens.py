"""With tokens from the clock, neither returning disks, unused state files nor wrong clocks lower a token."""

import itertools
from random import Random

import pytest

from oneleader.generated.production.node import PROCESS
from oneleader.runtime.cluster import admission, resumption
from oneleader.runtime.cluster.rejoin import bootstrap, rejoiner
from oneleader.runtime.protocol.notes import Report
from oneleader.runtime.protocol.process import Name
from oneleader.runtime.simulation.cluster import LeaseSettings, cluster_of
from oneleader.runtime.simulation.guard import START_TIME, Guard
from oneleader.runtime.simulation.schedule import Fault, FaultEvent, generate_faults, inject_fault, play
from oneleader.runtime.simulation.world import Link

pytestmark = pytest.mark.slow

NAMES = tuple(Name("node", number) for number in range(5))
LOSSY = Link(0.0005, 0.02, loss=0.05, duplication=0.05, late=0.02)
NINE_HOURS, IN_1970 = 9 * 3600, -START_TIME // 10**9
MISHAPS = ("returning disks", "unused images", "one clock ahead", "all clocks in 1970")


def create(size=3, seed=0, link=Link(), **options):
    options = {"lease": LeaseSettings(runs_blocks=True), "bootstrap": "all", "tokens_above": "clock"} | options
    return cluster_of({"node": PROCESS}, {"node": size}, seed, link, **options)


def elect(cluster):
    """Return the leader's token, once the others have had the time to follow."""
    assert cluster.run(30, cluster.confirmed_leaders)
    token = max(cluster.confirmed_leaders().values())
    cluster.run(1)
    return token


def set_clocks(cluster, names, seconds):
    inject_fault(cluster, FaultEvent(0, Fault.SET_CLOCK, tuple(names), arguments=(seconds,)))


def list_terms(cluster):
    return {member.replica.state.term for member in cluster.members.values() if member.replica is not None}


def suffer(cluster, random, mishap):
    """Inject a mishap amid crashes and partitions. Return the first token after each start of the whole cluster."""
    names, tokens = tuple(cluster.members), []

    def restart(fault):
        inject_fault(cluster, FaultEvent(0, fault))
        for name in random.sample(names, len(names)):
            cluster.run(random.uniform(0, 0.3))
            cluster.start(name)
        start, faults = cluster.loop.time(), (Fault.KILL, Fault.SEPARATE, Fault.AFTER_STORE, Fault.BEFORE_STORE)
        events = generate_faults(random.getrandbits(32), names, 2, 0.7, faults)
        assert play(cluster, tuple(FaultEvent(start + e.at, e.fault, e.names) for e in events), start + 2) is None
        cluster.network.heal()
        for name in names:
            inject_fault(cluster, FaultEvent(0, Fault.START, (name,)))

    if mishap == "one clock ahead":
        set_clocks(cluster, [random.choice(names)], NINE_HOURS)
    elif mishap == "all clocks in 1970":
        set_clocks(cluster, names, IN_1970)
    restart(Fault.UNMOUNT if mishap == "returning disks" else Fault.RESTORE_IMAGES)
    cluster.run(2)
    set_clocks(cluster, names, 0)
    tokens.append(elect(cluster))
    restart(Fault.UNMOUNT if mishap == "returning disks" else Fault.RESTORE_IMAGES)
    return [*tokens, elect(cluster)]


def do_tokens_rise(seed, mishap):
    cluster = create(3 + 2 * (seed % 2), seed, LOSSY, lease=LeaseSettings())
    tokens = [elect(cluster), *suffer(cluster, Random(seed), mishap)]
    return all(a < b for a, b in itertools.pairwise(tokens)) and list(cluster.led) == sorted(cluster.led)


@pytest.mark.parametrize("mishap", MISHAPS)
def test_tokens_keep_rising(mishap):
    assert [seed for seed in range(6) if not do_tokens_rise(seed, mishap)] == []


def test_returning_disks_lower_the_tokens_of_nodes_that_resume_at_once(monkeypatch):
    monkeypatch.setattr(resumption.Resumption, "require_floor", lambda *_: None)
    assert not do_tokens_rise(0, "returning disks")


@pytest.mark.parametrize("mishap", ["one clock ahead", "all clocks in 1970"])
def test_wrong_clocks_lower_the_tokens_of_nodes_that_trust_the_latest_one(mishap, monkeypatch):
    monkeypatch.setattr(bootstrap, "explain_wrong_clocks", lambda _: None)
    monkeypatch.setattr(bootstrap, "choose_time", max)
    assert not do_tokens_rise(0, mishap)


@pytest.mark.parametrize("error", [NINE_HOURS, -NINE_HOURS, IN_1970])
def test_new_cluster_waits_for_a_wrong_clock_and_names_its_host(error):
    cluster = create()
    set_clocks(cluster, NAMES[1:2], error)
    assert not cluster.run(10, cluster.leaders)
    for member in cluster.members.values():
        reason = member.guard.parts.admission.describe_wait().reason
        assert [f"clock of {name}" in reason for name in NAMES[:3]] == [False, True, False]
    set_clocks(cluster, NAMES[1:2], 0)
    assert elect(cluster) > START_TIME // 1000


@pytest.mark.parametrize("running", [2, 3])
@pytest.mark.parametrize("error", [NINE_HOURS, IN_1970])
@pytest.mark.parametrize("wrong", NAMES[:2], ids=str)
def test_one_wrong_clock_neither_stops_a_restart_nor_decides_its_token(wrong, error, running):
    cluster = create()
    before = elect(cluster)
    cluster.close()
    stopped_at = START_TIME // 1000 + cluster.loop.time() * 1e6
    set_clocks(cluster, [wrong], error)
    for name in NAMES[:running]:
        cluster.start(name)
    lowest = before if (error, running) == (IN_1970, 2) else stopped_at
    assert lowest < elect(cluster) < START_TIME // 1000 + cluster.loop.time() * 1e6


@pytest.mark.parametrize("error", [0, NINE_HOURS])
def test_advice_on_starting_over_has_a_floor_only_if_the_term_is_ahead_of_the_clock(error):
    cluster = create()
    set_clocks(cluster, NAMES[:3], error)
    token = elect(cluster)
    set_clocks(cluster, NAMES[:3], 0)
    for name in NAMES[:2]:
        cluster.kill(name)
        cluster.members[name].disk.fields = {}
    cluster.start_all()
    cluster.run(5)
    reason = cluster.members[NAMES[0]].guard.parts.rejoiner.describe().reason
    assert "start over" in reason
    assert (str(token + rejoiner.TERM_MARGIN) in reason) == bool(error)


def test_disks_that_return_on_some_hosts_stop_the_cluster_until_it_starts_over(caplog):
    cluster = create()
    elect(cluster)
    cluster.swap_disks()
    cluster.start_all()
    token = elect(cluster)
    cluster.close()
    for name in NAMES[:2]:
        member = cluster.members[name]
        member.disk.fields = member.disk.before = member.unmounted_fields
    with caplog.at_level("INFO", "oneleader"):
        cluster.start_all()
        cluster.run(5)
    assert not cluster.confirmed_leaders()
    for name in NAMES[:2]:
        reason = cluster.members[name].guard.parts.rejoiner.describe().reason
        assert "node3 remembers" in reason
        assert "start over" in reason
        assert any(message.startswith(f"{name} has a new or old state") for message in caplog.messages)
    cluster.close()
    for member in cluster.members.values():
        member.disk.fields = member.disk.before = {}
    cluster.start_all()
    assert elect(cluster) > token


def test_rolling_restart_of_the_followers_keeps_the_leader_and_its_token():
    cluster = create(5)
    elect(cluster)
    leaders = cluster.confirmed_leaders()
    for name in cluster.members.keys() - leaders.keys():
        cluster.kill(name)
        cluster.start(name)
        cluster.run(1)
    assert (cluster.confirmed_leaders(), list_terms(cluster)) == (leaders, {*leaders.values()})


def test_cluster_with_small_tokens_keeps_them():
    cluster = create(tokens_above=0)
    before = elect(cluster)
    cluster.close()
    cluster.tokens_above = "clock"
    cluster.start_all()
    assert before < elect(cluster) < 100


@pytest.mark.parametrize("seed", range(8))
def test_all_nodes_reach_one_term_before_their_first_election(seed):
    """The first node is cut off from the last, so several nodes read the clocks."""
    cluster = create(5, seed, timers={"election": (20, 30)})
    for _ in range(2):
        cluster.network.cut |= {(NAMES[0], NAMES[4]), (NAMES[4], NAMES[0])}
        cluster.run(5)
        assert len(terms := list_terms(cluster)) == 1
        assert terms.pop() > START_TIME // 1000 + (cluster.loop.time() - 5) * 1e6
        cluster.close()
        cluster.start_all()


def test_leader_that_adopts_a_higher_floor_keeps_no_timer_of_its_old_term():
    cluster = create()
    token = elect(cluster)
    (name,) = cluster.confirmed_leaders()
    member, peer = cluster.members[name], next(other for other in NAMES if other != name)
    member.guard.parts.handle_note(peer, Report(0, 0, is_empty=False, floor=token + 1000))
    timeouts = member.replica.counts.timeouts["heartbeat"]
    cluster.run(0.1)
    assert (member.replica.state.term, member.replica.counts.timeouts["heartbeat"]) == (token + 1000, timeouts)


def test_polling_slows_down_while_a_member_is_missing(monkeypatch):
    notes = []
    send_note = Guard.send_note
    monkeypatch.setattr(Guard, "send_note", lambda *arguments: notes.append(send_note(*arguments)))
    cluster = create()
    cluster.kill(NAMES[2])
    cluster.run(30)
    notes.clear()
    cluster.run(10 * admission.LONGEST_POLL_SECONDS)
    assert 0 < len(notes) <= 11 * 6  # In each round, two nodes ask two peers, and answer one.
    cluster.start(NAMES[2])
    assert cluster.run(1, cluster.leaders)
