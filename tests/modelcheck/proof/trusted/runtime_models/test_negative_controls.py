"""Each edit that nearly meets a relaxed obligation really fails in the simulator, if its guarantees are forced on.

The same run does no harm to the edit that meets the obligation. `test_edits.py` checks which of them are proved.

One near miss has no such run. In "refusal hides a higher token", a follower acknowledges a leader without taking its
term. The voters of that leader have stored the term all the same, and they meet every quorum of an older leader. The
obligation is stricter than this spec needs, because the lease model knows nothing about elections.
"""

from contextlib import contextmanager

import pytest

from oneleader.codegen.python.package import generate_package
from oneleader.codegen.python.template_values import RuntimeSupport
from oneleader.runtime.cluster.rejoin import machine
from oneleader.runtime.simulation.application import OverlapError, TwoLeadersError
from oneleader.runtime.simulation.cluster import LeaseSettings, cluster_of
from oneleader.runtime.simulation.world import Link
from oneleader.tools.simulate.runs import load_processes
from tests.modelcheck.proof.trusted.runtime_models.edits_support import EDITS, NEAR_MISSES, edit

pytestmark = pytest.mark.slow

SPECS = {"production": (), **EDITS, **NEAR_MISSES}
SEEDS = range(12)
SECONDS = 4.0


@contextmanager
def force_guarantees(name, *, term=""):
    protocol = edit(SPECS[name])
    stored = "stored_term" if "cache" in name else "term"
    modules = generate_package(protocol, "oneleader.runtime", None, RuntimeSupport("", (stored, "voted_for"), term))
    with load_processes(protocol, {module.name: module.text for module in modules}) as processes:
        yield processes


def list_errors(name, scenario, size=3, link=Link(), **support):
    """Return the types of the errors that a scenario raises for some seed."""
    errors = set()
    with force_guarantees(name, **support) as processes:
        for seed in SEEDS:
            try:
                scenario(cluster_of(processes, {"node": size}, seed, link, lease=LeaseSettings(runs_blocks=True)))
            except TwoLeadersError as error:
                errors.add(type(error))
    return errors


def elect(cluster, above=0):
    assert cluster.run(5 * SECONDS, lambda: any(token > above for token in cluster.confirmed_leaders().values()))
    return max(cluster.confirmed_leaders().items(), key=lambda item: item[1])[0]


def isolate(cluster, *names):
    cluster.network.heal()
    cluster.network.separate(frozenset(names), frozenset(cluster.members) - set(names))


def let_all_time_out(cluster):
    """Cut every link until all nodes are campaigning, so that any of them may be the next to win."""
    cluster.network.separate(frozenset(cluster.members), frozenset(cluster.members))
    cluster.run(1.5)
    cluster.network.heal()


def lose_disks(cluster, *names, counts_half=False):
    """Empty the disks of some nodes, and let them rejoin by the runtime's rules, with instant answers."""
    for name in names:
        cluster.kill(name)
        cluster.members[name].disk.fields = {}
        cluster.start(name)
        cluster.members[name].replica.suspend()
    replicas = {name.number: member.replica for name, member in cluster.members.items()}
    states = {me: machine.State(1, {peer: machine.Peer(1) for peer in replicas if peer != me}) for me in replicas}
    for name in names:
        states[name.number] = machine.begin(states[name.number], 2, 0)
    roles = replicas[0].process.rejoining
    for nonce in range(2, 8):
        for me, peer in ((name.number, peer) for name in names for peer in states[name.number].peers):
            if (question := machine.ask(states[me], peer)) is None:
                continue
            term = getattr(replicas[peer].state, roles.term)
            states[peer], reply = machine.answer(states[peer], me, question, term, 0.0, nonce)
            states[me] = states[me] if reply is None else machine.receive(states[me], peer, reply, nonce)
            completes_quorum = None if counts_half else lambda peers, me=me: replicas[me].is_quorum(peers | {me})
            states[me], result = machine.finish(states[me], completes_quorum)
            if result is not None:
                replicas[me].lease.forget_promise(replicas[me].lease.terms.promise, cluster.loop.time())
                replicas[me].resume({roles.term: result.term, roles.vote: me})


def run_undisturbed(cluster):
    cluster.run(SECONDS)


def restart_without_the_leader(cluster):
    leader = elect(cluster)
    cluster.close()
    for name in set(cluster.members) - {leader}:
        cluster.start(name)
    cluster.run(SECONDS)


def resume_a_deposed_leader(cluster):
    """Let the first leader return when the second is gone, and the follower has forgotten whom it granted to."""
    first = elect(cluster)
    cluster.run(0.1)
    isolate(cluster, first)
    cluster.members[first].loop.pause()
    second = elect(cluster, above=cluster.members[first].replica.token)
    (follower,) = set(cluster.members) - {first, second}
    cluster.kill(second)
    cluster.kill(follower)
    cluster.start(follower)
    cluster.run(1.0)
    cluster.network.heal()
    cluster.members[first].loop.resume()
    cluster.run(1.0)


def lose_the_only_voter(cluster):
    """Let a node that missed the first election meet the voter that decided it, after that has lost its disk."""
    *_, absent = cluster.members
    isolate(cluster, absent)
    leader = elect(cluster)
    (voter,) = set(cluster.members) - {leader, absent}
    lose_disks(cluster, voter)
    let_all_time_out(cluster)
    isolate(cluster, leader)
    cluster.run(SECONDS)


def split_in_half(cluster):
    isolate(cluster, *list(cluster.members)[: len(cluster.members) // 2])
    cluster.run(SECONDS)


def test_counted_refusal_elects_two_leaders():
    slow = Link(0.1, 0.15)
    assert list_errors("refusal is counted", run_undisturbed, link=slow) == {TwoLeadersError}
    assert list_errors("rejections", run_undisturbed, link=slow) == set()


@pytest.mark.parametrize(
    ("broken", "correct"),
    [
        ("cache is not written back", "cached term"),
        ("cache is not loaded", "cached term"),
        ("leader counts its terms", "leader term"),
    ],
)
def test_copy_that_differs_from_the_term_repeats_a_token(broken, correct):
    assert list_errors(broken, restart_without_the_leader) == {TwoLeadersError}
    assert list_errors(correct, restart_without_the_leader) == set()


def test_following_an_old_heartbeat_lets_the_token_fall():
    assert list_errors("old heartbeat is followed", resume_a_deposed_leader) == {OverlapError}
    assert list_errors("production", resume_a_deposed_leader) == set()


def test_refusal_of_an_old_heartbeat_must_not_carry_a_grant():
    assert list_errors("bare refusal", resume_a_deposed_leader) == {OverlapError}
    assert list_errors("bare refusal", resume_a_deposed_leader, term="term") == set()


def test_invariant_that_a_lost_disk_breaks_lets_a_node_vote_twice():
    assert list_errors("stored copy", lose_the_only_voter) == {TwoLeadersError}
    for name in ("cached term", "durable leader term", "operator flag"):
        assert list_errors(name, lose_the_only_voter) == set()


def test_elected_role_that_needs_no_votes_elects_two_leaders():
    slow = Link(0.2, 0.3)
    assert list_errors("waiting needs no votes", run_undisturbed, link=slow) == {TwoLeadersError}
    assert list_errors("waiting winner", run_undisturbed, link=slow) == set()
    assert list_errors("second phase", lose_the_only_voter) == set()


def test_disjoint_quorums_elect_two_leaders():
    assert list_errors("either end breaks a tie", split_in_half, size=4) == {TwoLeadersError}
    assert list_errors("tie breaker", split_in_half, size=4) == set()


def test_proof_for_five_nodes_says_nothing_about_six():
    assert list_errors("three are enough", split_in_half, size=6) == {TwoLeadersError}
    assert list_errors("three are enough", split_in_half, size=5) == set()


@pytest.mark.parametrize(("counts_half", "errors"), [(True, {TwoLeadersError}), (False, set())])
def test_half_of_the_nodes_can_miss_a_quorum_that_is_no_majority(counts_half, errors):
    def lose_the_quorum(cluster):
        quorum = list(cluster.members)[:2]
        isolate(cluster, *quorum)
        elect(cluster)
        lose_disks(cluster, *quorum, counts_half=counts_half)
        cluster.network.heal()
        cluster.run(SECONDS)

    assert list_errors("tie breaker", lose_the_quorum, size=4) == errors


# The theorem of rejoining holds whatever happens to other variables, so their loss breaks only the spec's own promise.


def test_lost_index_elects_a_leader_that_lacks_an_entry():
    stale_leaders = []

    def lose_the_second_copy(cluster):
        first, second, stale = cluster.members
        for name in (first, second):
            cluster.ask(name, "store")
        lose_disks(cluster, second)
        isolate(cluster, first)
        stale_leaders.append(elect(cluster) == stale)

    assert list_errors("up to date", lose_the_second_copy) == set()
    assert any(stale_leaders)


def test_lost_flag_lets_a_node_lead_twice():
    repeats = []

    def lose_the_leader(cluster):
        leader = elect(cluster)
        lose_disks(cluster, leader)
        let_all_time_out(cluster)
        repeats.append(elect(cluster, above=max(cluster.led)) == leader)

    assert list_errors("one term each", lose_the_leader) == set()
    assert any(repeats)
