"""A leader that stops leading because somebody asks for it: by a step of its spec, and another leads soon."""

import asyncio
from collections.abc import Iterator

import pytest

from oneleader.codegen.python.package import generate_package
from oneleader.generated.raft.node import PROCESS
from oneleader.modelcheck.trace_validation.trace_file import read_traces
from oneleader.modelcheck.trace_validation.validate import validate
from oneleader.runtime.protocol.process import Name
from oneleader.runtime.replica.replica import Replica
from oneleader.runtime.replica.step_down import CannotStepDownError, hand_over, hand_over_soon, resign
from oneleader.runtime.simulation.cluster import Cluster, cluster_of
from oneleader.runtime.simulation.record import Recorder
from oneleader.spec.protocol import Protocol
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check
from oneleader.tools.simulate.runs import load_processes
from tests.paths import ROOT

RAFT = (ROOT / "spec" / "protocols" / "raft.elect").read_text(encoding="utf-8")
HAND_OVER = """
message take_over(term: nat)

input transfer(to: node) if role == leader and to in answered - {self}:
    send take_over(term) to to
    step_down()
    reset election

on take_over(t) from former if t == term and role == follower:
    term := term + 1
    role := candidate
    voted_for := self
    votes := {self}
    broadcast request_vote(term)
    reset election
"""


class Scene:
    """A simulated cluster of three, whose steps are recorded."""

    def __init__(self, text: str, seed: int = 1) -> None:
        self.protocol: Protocol = check(Source("test.elect", text))[0]
        files = {one.name: one.text for one in generate_package(self.protocol, "oneleader.runtime")}
        with load_processes(self.protocol, files) as processes:
            self.recorder = Recorder(processes, {"node": 3})
            self.cluster: Cluster = cluster_of(processes, {"node": 3}, seed, seen=self.recorder)

    def led(self) -> tuple[Name, Replica]:
        """Who leads, when it knows that it does."""
        assert self.cluster.run(10.0, lambda: bool(self.cluster.confirmed_leaders()))
        name = next(iter(self.cluster.confirmed_leaders()))
        replica = self.cluster.members[name].replica
        assert replica is not None
        return name, replica

    def others(self, name: Name) -> Iterator[Name]:
        return (one for one in self.cluster.members if one != name)

    def is_accepted(self) -> bool:
        """Whether what was recorded is a run of the spec."""
        self.cluster.close()
        return validate(self.protocol, read_traces(self.recorder.files().items(), self.protocol)).refusal is None


def test_resign_falls_back_to_restart() -> None:
    scene = Scene(RAFT)
    for _ in range(5):
        former, replica = scene.led()
        token = scene.cluster.confirmed_leaders()[former]
        assert resign(replica, scene.others(former))
        replica.rest(2 * PROCESS.timers["election"].longest)
        assert replica.token is None
        assert not resign(replica, scene.others(former))
        name, _ = scene.led()
        assert name != former
        assert scene.cluster.confirmed_leaders()[name] > token
    assert scene.is_accepted()


def test_hand_over_transfers_leadership() -> None:
    scene = Scene(RAFT + HAND_OVER)
    former, replica = scene.led()
    to = list(scene.others(former))[-1]
    assert hand_over(replica, [to]) == to
    began = scene.cluster.loop.time()
    assert scene.led()[0] == to
    assert scene.cluster.loop.time() - began < PROCESS.timers["election"].shortest
    former, replica = scene.led()
    assert resign(replica, scene.others(former))
    assert scene.cluster.loop.time() - began < PROCESS.timers["election"].shortest
    assert scene.led()[0] != former
    assert scene.is_accepted()


def test_leader_asks_its_peers_at_once_if_it_cannot_transfer_yet():
    scene = Scene(RAFT + HAND_OVER)
    former, replica = scene.led()
    loop = scene.cluster.loop
    assert scene.cluster.run(10.0, lambda: replica.state.answered <= {former.number})
    began, heartbeat_count = loop.time(), replica.counts.timeouts["heartbeat"]

    async def main():
        peers = list(scene.others(former))
        transfer = asyncio.create_task(hand_over_soon(replica, lambda: peers, 60.0))
        await asyncio.sleep(0)
        scene.cluster.run(1.0, lambda: replica.counts.timeouts["heartbeat"] > heartbeat_count)
        assert loop.time() == began
        scene.cluster.run(1.0, lambda: len(replica.state.answered - {former.number}) > 0)
        return await transfer

    assert asyncio.run(main()) == scene.led()[0]
    assert scene.is_accepted()


def test_hand_over_returns_none_without_transfer_action() -> None:
    former, replica = (scene := Scene(RAFT)).led()
    assert hand_over(replica, scene.others(former)) is None
    assert replica.token is not None


def test_resign_raises_without_transfer_or_restart() -> None:
    _, replica = Scene(RAFT.replace("faults: restart", "faults: none")).led()
    with pytest.raises(CannotStepDownError, match="cannot step down"):
        resign(replica, ())
    assert replica.token is not None


def test_transfer_completes_if_old_leader_dies_immediately() -> None:
    """Its election timer waits for the votes of others by then, and not for who told it."""
    scene = Scene(RAFT + HAND_OVER)
    former, replica = scene.led()
    term = replica.state.term
    to = Name("node", (former.number + 1) % 3)
    assert hand_over(replica, [to]) == to
    scene.cluster.kill(former, seen=True)
    assert scene.led() == (to, scene.cluster.members[to].replica)
    next_one = scene.cluster.members[to].replica
    assert next_one is not None
    assert (next_one.state.term, next_one.counts.shortened_timers) == (term + 1, 0)
