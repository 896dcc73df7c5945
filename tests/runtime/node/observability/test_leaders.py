"""What a node knows of who leads, and why that changed."""

import pytest

from oneleader.runtime.node.observability.leaders import SILENCE_SECONDS, Leader, Leaders
from oneleader.runtime.protocol.notes import FollowerNote, LeaderNote
from oneleader.runtime.protocol.process import Name, Timer

ONE, TWO, THREE = (Name("node", number) for number in range(3))
ELECTION = Timer("election", 0.3, 0.5)


class Times:
    def __init__(self) -> None:
        self.now = 100.0

    def __call__(self) -> float:
        return self.now


class Cluster:
    """Three nodes whose notes arrive at once, but at those that are cut off."""

    def __init__(self) -> None:
        self.clock = Times()
        self.said: dict[Name, list[str]] = {name: [] for name in (ONE, TWO, THREE)}
        self.nodes = {
            name: Leaders("orders", name, self.clock, lambda: 1e9 + self.clock(), self.said[name].append)
            for name in (ONE, TWO, THREE)
        }
        self.cut: set[Name] = set()

    def write(self, sender: Name, note: LeaderNote | FollowerNote | None) -> None:
        assert note is not None
        for name, node in self.nodes.items():
            if name != sender and not self.cut & {name, sender}:
                node.handle_note(sender, note)

    def after(self, seconds: float) -> None:
        self.clock.now += seconds


@pytest.fixture
def cluster() -> Cluster:
    made = Cluster()
    made.write(ONE, made.nodes[ONE].record_own_leadership(4))
    return made


def test_all_nodes_log_same_leader_message(cluster: Cluster) -> None:
    line = "node1 is the leader of orders (token 4): node1 has seen no earlier leader since startup"
    assert cluster.said == {ONE: [line], TWO: [line], THREE: [line]}
    cluster.after(2.0)
    known = {node.get_leader() for node in cluster.nodes.values()}
    assert len(known) == 1
    (leader,) = known
    assert leader == Leader("node1", 4, "2001-09-09T01:48:20.000Z")


def test_new_leader_reports_how_long_predecessor_was_silent(cluster: Cluster) -> None:
    cluster.after(0.412)
    cluster.nodes[TWO].record_timeout(ELECTION)
    # The old leader hears of the election that follows, and says why it leads no more: that is not why there was one.
    cluster.write(ONE, cluster.nodes[ONE].record_step_down("stepped down because it received request_vote from node2"))
    cluster.after(0.003)
    cluster.write(TWO, cluster.nodes[TWO].record_own_leadership(5))
    for said in cluster.said.values():
        assert said[1:] == [
            "orders has no known leader: node1 stepped down because it received request_vote from node2",
            "node2 is the leader of orders (token 5): no message from node1 for 412 ms",
        ]


def test_reason_names_leader_that_disconnected_or_stopped(cluster: Cluster) -> None:
    cluster.nodes[TWO].record_death(THREE)
    assert cluster.nodes[TWO].get_leader() is not None
    cluster.nodes[TWO].record_death(ONE)
    assert cluster.nodes[TWO].get_leader() is None
    cluster.nodes[TWO].record_timeout(ELECTION)
    assert cluster.nodes[TWO].record_own_leadership(5).why == "node1 went down"
    cluster.write(ONE, cluster.nodes[ONE].record_step_down("was stopped"))
    assert cluster.nodes[THREE].record_own_leadership(6).why == "node1 was stopped"


def test_relay_revives_a_dead_leader_only_if_it_was_heard_later(cluster: Cluster) -> None:
    cluster.nodes[TWO].record_death(ONE)
    cluster.after(0.3)
    cluster.write(THREE, cluster.nodes[THREE].get_periodic_note())
    assert cluster.nodes[TWO].get_leader() is None
    cluster.after(2.0)
    cluster.nodes[THREE].handle_note(ONE, LeaderNote(4, 2.3, ""))
    cluster.write(THREE, cluster.nodes[THREE].get_periodic_note())
    assert cluster.nodes[TWO].get_leader_name() == "node1"


def test_old_failed_election_is_not_given_as_reason(cluster: Cluster) -> None:
    cluster.after(0.4)
    cluster.nodes[TWO].record_timeout(ELECTION)
    cluster.after(3.0)
    cluster.write(ONE, cluster.nodes[ONE].record_step_down("stepped down because it transferred leadership"))
    assert cluster.nodes[TWO].record_own_leadership(5).why == "node1 stepped down because it transferred leadership"


def test_timeout_without_enough_silence_is_not_given_as_reason(cluster: Cluster) -> None:
    cluster.after(0.2)
    cluster.nodes[TWO].record_timeout(ELECTION)
    cluster.write(ONE, cluster.nodes[ONE].record_step_down("was stopped"))
    assert cluster.nodes[TWO].record_own_leadership(5).why == "node1 was stopped"


def test_silent_leader_is_forgotten_after_timeout(cluster: Cluster) -> None:
    cluster.after(SILENCE_SECONDS - 1)
    cluster.cut = {THREE}
    cluster.write(ONE, cluster.nodes[ONE].get_periodic_note())
    cluster.after(1.5)
    assert cluster.nodes[TWO].get_leader() is not None
    assert cluster.nodes[THREE].get_leader() is None
    assert (
        cluster.said[THREE][-1]
        == f"orders has no known leader: no message from node1 for {SILENCE_SECONDS + 0.5:.1f} s"
    )
    assert cluster.nodes[THREE].missed_since == cluster.clock()
    assert cluster.nodes[ONE].get_leader() is not None


def test_only_nodes_that_hear_leader_relay_it(cluster: Cluster) -> None:
    late = Leaders("orders", Name("node", 3), cluster.clock, lambda: 1e9 + cluster.clock(), lambda _: None)
    for _ in range(10):
        cluster.after(1.0)
        cluster.cut = {THREE}  # from the leader alone
        cluster.write(ONE, cluster.nodes[ONE].get_periodic_note())
        cluster.cut = set()
        cluster.write(TWO, cluster.nodes[TWO].get_periodic_note())
    for node in cluster.nodes.values():
        assert node.get_leader() == Leader("node1", 4, "2001-09-09T01:48:20.000Z")
    assert all(len(said) == 1 for said in cluster.said.values())
    assert cluster.nodes[THREE].get_periodic_note() is None
    late.handle_note(TWO, cluster.nodes[TWO].get_periodic_note())
    assert late.get_leader() == cluster.nodes[TWO].get_leader()


def test_stale_relay_does_not_restore_former_leader(cluster: Cluster) -> None:
    passed_on = cluster.nodes[TWO].get_periodic_note()
    cluster.write(ONE, cluster.nodes[ONE].record_step_down("was stopped"))
    cluster.write(TWO, passed_on)
    assert [node.get_leader() for node in cluster.nodes.values()] == [None, None, None]
    cluster.write(ONE, cluster.nodes[ONE].record_own_leadership(4))
    assert cluster.nodes[THREE].get_leader() is not None


def test_announcement_of_deposed_leader_is_ignored(cluster: Cluster) -> None:
    cluster.cut = {ONE}
    cluster.write(TWO, cluster.nodes[TWO].record_own_leadership(5))
    cluster.cut = set()
    cluster.write(ONE, cluster.nodes[ONE].get_periodic_note())
    known = cluster.nodes[THREE].get_leader()
    assert known is not None
    assert known.node == "node2"


def test_reconfirmed_leadership_is_reported(cluster: Cluster) -> None:
    cluster.write(
        ONE, cluster.nodes[ONE].record_step_down("lost leadership because no quorum has responded for 300 ms")
    )
    cluster.write(ONE, cluster.nodes[ONE].record_own_leadership(4))
    assert cluster.said[THREE][-1] == "node1 is the leader of orders (token 4): its leadership was confirmed again"


def test_peer_supplied_reason_is_sanitized_and_truncated(cluster: Cluster) -> None:
    cluster.write(TWO, LeaderNote(9, -5.0, "a\nb" + "x" * 1000))
    assert "a?bx" in cluster.said[THREE][-1]
    assert len(cluster.said[THREE][-1]) < 300
