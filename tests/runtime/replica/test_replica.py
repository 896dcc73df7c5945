"""The order in which a replica's step takes effect, and what happens when a part of it fails."""

from dataclasses import replace
from typing import Any

import pytest

from oneleader.generated.raft.messages import Heartbeat, HeartbeatAck, RequestVote, Vote
from oneleader.generated.raft.node import PROCESS, State
from oneleader.runtime.persistence.storage import StorageError
from oneleader.runtime.protocol.process import Everyone, Name
from oneleader.runtime.protocol.steps import Send, Step
from oneleader.runtime.protocol.wire import NumberTooLargeError
from tests.runtime.replica_support import THREE, TWO, Scene


def test_durable_state_is_stored_before_sending() -> None:
    scene = Scene()
    scene.replica.start()
    scene.loop.run(1.0, lambda: bool(scene.happened))
    assert scene.happened[0] == ("store", ["term", "voted_for"])
    assert scene.sent() == [(TWO, RequestVote(1)), (THREE, RequestVote(1))]


def test_only_changed_fields_are_stored() -> None:
    scene = Scene()
    scene.replica.start()
    scene.give(TWO, Heartbeat(3))
    assert scene.happened[0] == ("store", ["term"])
    scene.happened.clear()
    scene.give(TWO, Heartbeat(3), number=2)
    assert [one[0] for one in scene.happened] == ["send"]


def test_application_is_notified_after_sending() -> None:
    scene = Scene()
    scene.elect()
    assert scene.happened[-1] == ("changed", 1)
    assert scene.happened[-2][0] == "send"


def test_storage_failure_sends_nothing_and_stops_replica() -> None:
    scene = Scene()
    scene.replica.start()
    scene.is_full = True
    scene.give(TWO, RequestVote(1))
    assert scene.sent() == []
    assert len(scene.failures) == 1
    assert isinstance(scene.failures[0], StorageError)
    scene.is_full = False
    scene.give(TWO, RequestVote(1), number=2)
    scene.loop.run(10.0)
    assert scene.sent() == []
    assert scene.replica.token is None


LARGEST = 2**64 - 1
"""Of the numbers that are stored and sent."""


def test_state_overflow_stops_replica_without_side_effects() -> None:
    scene = Scene()
    scene.replica.start()
    scene.give(TWO, Heartbeat(LARGEST))
    scene.happened.clear()
    scene.loop.run(10.0)  # an election, in the term after the last
    assert [type(one) for one in scene.failures] == [NumberTooLargeError]
    assert scene.happened == [("changed", None)]
    assert scene.replica.state.term == LARGEST


def test_message_overflow_is_detected_before_storing() -> None:
    scene = Scene()

    def too_much(me: int, everyone: Everyone, state: State, sender: int, message: Any) -> Step[State, Any]:
        after = State(term=5)
        return Step(after, (Send("node", 1, Vote(1)), Send("node", 2, Vote(LARGEST + 1))))

    scene.replica.process = replace(PROCESS, receive=too_much)
    scene.give(TWO, RequestVote(1))
    assert [type(one) for one in scene.failures] == [NumberTooLargeError]
    assert scene.happened == [("changed", None)]
    assert scene.replica.state.term == 0


def test_ask_returns_false_on_storage_failure() -> None:
    scene = Scene()

    def stand(me: int, everyone: Everyone, state: State) -> Step[State, Any]:
        return PROCESS.timeout(me, everyone, state, "election")

    scene.replica.process = replace(PROCESS, inputs={"stand": stand})
    scene.replica.start()
    assert scene.replica.ask("stand")
    scene.is_full = True
    assert not scene.replica.ask("stand")


def test_failure_is_reported_even_if_callback_raises() -> None:
    scene = Scene()
    scene.replica.start()
    scene.is_full = True

    def fails() -> None:
        raise ZeroDivisionError

    scene.replica._world = replace(scene.replica._world, changed=fails)
    with pytest.raises(ZeroDivisionError):
        scene.give(TWO, RequestVote(1))
    assert [type(one) for one in scene.failures] == [StorageError]


def test_a_vote_survives_a_restart() -> None:
    scene = Scene()
    scene.replica.start()
    scene.give(TWO, RequestVote(1))
    assert scene.sent() == [(TWO, Vote(1))]
    again = Scene(scene.fields)
    again.replica.start()
    again.give(THREE, RequestVote(1))
    assert again.sent() == []
    again.give(TWO, RequestVote(1), number=2)
    assert again.sent() == [(TWO, Vote(1))]


def test_volatile_state_is_lost_on_restart() -> None:
    scene = Scene()
    scene.elect()
    again = Scene(scene.fields)
    assert again.replica.state.role == "follower"
    assert again.replica.state.term == 1
    assert again.replica.token is None


def test_leader_is_confirmed_only_by_acks_from_current_leadership() -> None:
    scene = Scene()
    scene.elect()
    assert scene.replica.token == 1
    assert scene.replica.leading() is None
    heartbeat = scene.letters()[-1]
    assert isinstance(heartbeat.message, Heartbeat)
    scene.give(TWO, HeartbeatAck(1), answers=heartbeat.number + 100, number=2)
    assert scene.replica.leading() is None
    sent_at = scene.loop.time()
    scene.give(TWO, HeartbeatAck(1), answers=heartbeat.number, number=3)
    assert scene.replica.leading() == 1
    assert scene.replica.leads_until() == sent_at + PROCESS.timers["election"].shortest


def test_paused_leader_loses_confirmation() -> None:
    scene = Scene()
    scene.elect()
    scene.give(TWO, HeartbeatAck(1), answers=scene.letters()[-1].number, number=2)
    assert scene.replica.leading() == 1
    scene.replica._timers.close()  # nothing happens in it, but time goes on
    scene.loop.run(1.0)
    assert scene.replica.token == 1
    assert scene.replica.leading() is None


def test_malformed_or_misdirected_message_is_rejected_and_counted() -> None:
    scene = Scene()
    scene.replica.start()
    assert not scene.replica.received(TWO, b"\xc1\x00")
    assert not scene.replica.received(TWO, b"")
    assert not scene.give(Name("client", 0), RequestVote(1))
    assert scene.replica.counts.unreadable == 3
    assert scene.happened == []


def test_only_leader_death_triggers_fast_election() -> None:
    scene = Scene()
    scene.replica.start()
    scene.give(THREE, Heartbeat(1))
    scene.happened.clear()
    scene.replica.died(TWO)
    scene.loop.run(scene.loop.time() + 0.29)
    assert scene.happened == []
    scene.give(THREE, Heartbeat(1), number=2)
    scene.happened.clear()
    began = scene.loop.time()
    scene.replica.died(THREE)
    scene.loop.run(began + 1.0, lambda: bool(scene.sent()))
    assert scene.loop.time() - began <= 0.04  # the next after node3 is node1: at once


def test_message_numbers_differ_between_runs() -> None:
    first, second = Scene(seed=1), Scene(seed=2)
    for scene in (first, second):
        scene.replica.start()
        scene.loop.run(1.0, lambda scene=scene: bool(scene.sent()))  # type: ignore[misc]
    assert {one.number for one in first.letters()}.isdisjoint({one.number for one in second.letters()})


def test_system_suspend_shortens_leader_lease() -> None:
    """Its clock stood still meanwhile."""
    left_out = 0.0
    scene = Scene(suspended=lambda: left_out)
    scene.elect()
    scene.give(TWO, HeartbeatAck(1), answers=scene.letters()[-1].number, number=2)
    until = scene.replica.leads_until()
    left_out = 0.1
    assert scene.replica.leads_until() == pytest.approx(until - 0.1)
    assert scene.replica.leading() == 1
    left_out = 3600.0
    assert scene.replica.leading() is None
    scene.happened.clear()
    scene.loop.run(scene.loop.time() + 0.1, lambda: ("changed", 1) in scene.happened)
    assert scene.replica.leads_until() == pytest.approx(until - 3600.0)
    assert ("changed", 1) in scene.happened  # a callback reads the clock


def test_acks_for_messages_sent_before_suspend_do_not_confirm_leader() -> None:
    left_out = 0.0
    scene = Scene(suspended=lambda: left_out)
    scene.elect()
    early = scene.letters()[-1].number
    left_out = 3600.0
    scene.happened.clear()
    scene.loop.run(scene.loop.time() + 1.0, lambda: bool(scene.letters()))
    scene.give(TWO, HeartbeatAck(1), answers=early, number=2)
    assert scene.replica.leading() is None
    scene.give(TWO, HeartbeatAck(1), answers=scene.letters()[-1].number, number=3)
    assert scene.replica.leading() == 1


def test_node_without_quorum_stops_campaigning_until_reconnected() -> None:
    reached: frozenset[int] = frozenset()
    scene = Scene(reached=lambda: reached)
    scene.replica.start()
    scene.loop.run(60.0)
    assert scene.sent() == [(TWO, RequestVote(1)), (THREE, RequestVote(1))]
    assert scene.replica.counts.timeouts["election"] == 1
    scene.happened.clear()
    reached = frozenset({2})
    scene.loop.run(60.0 + PROCESS.timers["election"].shortest / 2, lambda: bool(scene.sent()))
    assert scene.sent()[0] == (TWO, RequestVote(2))
