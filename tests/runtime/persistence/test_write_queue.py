"""Nothing that depends on a write takes effect before it, first for the queue alone and then for simulated nodes."""

from collections.abc import Mapping
from concurrent.futures import Future
from dataclasses import replace
from functools import partial
from random import Random
from typing import Any

import msgspec
import pytest

from oneleader.generated.production.messages import Ask, Yes
from oneleader.generated.production.node import PROCESS
from oneleader.runtime.cluster.rejoin.peer_registry import Promises
from oneleader.runtime.configuration.lease_terms import LeaseTerms
from oneleader.runtime.persistence import write_queue
from oneleader.runtime.persistence.storage import StorageError
from oneleader.runtime.persistence.write_queue import WriteQueue
from oneleader.runtime.protocol.notes import Grant, decode_note
from oneleader.runtime.protocol.process import Name, Process
from oneleader.runtime.protocol.steps import Step
from oneleader.runtime.protocol.wire import codec_of
from oneleader.runtime.replica.lease import layer
from oneleader.runtime.replica.lease.layer import LeaseWorld
from oneleader.runtime.replica.replica import Replica, World
from oneleader.runtime.simulation.application import Application, BlockLog
from oneleader.runtime.simulation.loop import VirtualLoop
from oneleader.runtime.simulation.world import ProcessLoop

CODEC = codec_of(PROCESS)
TERMS = LeaseTerms(0.3, 0.1, 0.01)


class ManualDisk:
    """A queue whose writes end when the test says so."""

    def __init__(self, *, merges: bool = True) -> None:
        self.loop = VirtualLoop()
        self.started: list[tuple[dict[str, bytes], Future[None]]] = []
        self.queue = WriteQueue({"old": b"0"}, self.loop, self._start_write, merges=merges)
        self.effects: list[object] = []

    def _start_write(self, changed: Mapping[str, bytes]) -> Future[None]:
        self.started.append((dict(changed), Future()))
        return self.started[-1][1]

    def store(self, name: str) -> None:
        """Store a field, and ask for an effect of the same name."""
        self.queue.store({name: b""})
        self.queue.run_after_writes(partial(self.effects.append, name))
        self.loop.run(0.0)

    def complete(self) -> None:
        self.started[-1][1].set_result(None)
        self.queue.advance()


@pytest.mark.parametrize(("merges", "writes"), [(True, ["a", "bc"]), (False, ["a", "b", "c"])])
def test_effects_follow_their_writes_in_order(merges: bool, writes: list[str]) -> None:
    disk = ManualDisk(merges=merges)
    for name in "abc":
        disk.store(name)
    assert set(disk.queue.load()) == {"old", *"abc"}
    for count in range(len(writes)):
        assert ["".join(changed) for changed, _ in disk.started] == writes[: count + 1]
        assert disk.effects == list("".join(writes[:count]))
        disk.complete()
    disk.queue.run_after_writes(partial(disk.effects.append, "d"))
    assert disk.effects == list("abcd")


def test_effect_that_an_effect_causes_waits_for_later_writes() -> None:
    disk = ManualDisk()
    disk.store("a")
    disk.queue.run_after_writes(lambda: disk.queue.run_after_writes(partial(disk.effects.append, "caused")))
    disk.store("b")
    disk.complete()
    assert disk.effects == ["a"]
    disk.complete()
    assert disk.effects == ["a", "b", "caused"]


def test_nothing_takes_effect_after_a_failed_write() -> None:
    disk = ManualDisk()
    failures: list[Exception] = []
    disk.queue.on_failure = failures.append
    disk.store("a")
    disk.store("b")
    disk.started[0][1].set_exception(error := StorageError("no space"))
    disk.queue.advance()
    disk.queue.run_after_writes(partial(disk.effects.append, "later"))
    with pytest.raises(StorageError, match="no space"):
        disk.store("c")
    assert (disk.effects, failures, len(disk.started)) == ([], [error], 1)


def test_effect_that_raises_does_not_hold_up_the_others() -> None:
    disk = ManualDisk()
    disk.store("a")
    disk.queue.run_after_writes(lambda: 1 / 0)
    disk.queue.run_after_writes(partial(disk.effects.append, "next"))
    with pytest.raises(ZeroDivisionError):
        disk.complete()
    disk.loop.run(0.0)
    assert disk.effects == ["a", "next"]


def test_only_messages_are_lost_while_the_disk_hangs(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(write_queue, "MAX_HELD_EFFECTS", 2)
    disk = ManualDisk()
    disk.store("a")
    for name, may_be_lost in (("kept", True), ("lost", True), ("needed", False)):
        disk.queue.run_after_writes(partial(disk.effects.append, name), may_be_lost=may_be_lost)
    disk.complete()
    assert disk.effects == ["a", "kept", "needed"]


class SlowCluster:
    """Replicas with write queues in virtual time. A message, grant or token that is ahead of its disk fails a test."""

    def __init__(self, size: int, seconds: float, seed: int = 1, process: Process[Any, Any] = PROCESS) -> None:
        self.loop, self.random, self.process = VirtualLoop(), Random(seed), process
        self.write_seconds = [seconds] * size
        self.disks: list[dict[str, bytes]] = [{} for _ in range(size)]
        self.log = BlockLog(self.loop.time, lambda _: False)
        self.nodes: dict[int, tuple[Replica, WriteQueue, Application]] = {}
        for number in range(size):
            self.start(number)

    def start(self, me: int) -> None:
        disk, name = self.disks[me], Name("node", me)

        def start_write(changed: Mapping[str, bytes]) -> Future[None]:
            def land() -> None:
                if not queue.is_closed:
                    disk.update(changed)

            def finish() -> None:
                writing.set_result(None)
                queue.advance()

            writing: Future[None] = Future()
            self.loop.call_later(self.random.uniform(0.5, 1) * self.write_seconds[me], land)
            self.loop.call_later(self.write_seconds[me], finish)
            return writing

        def send(to: int, note: bytes, payload: bytes) -> None:
            if to == me:
                self.loop.call_later(0.0, replica.received, name, payload)
            else:
                queue.run_after_writes(partial(self._transmit, me, to, note, payload))

        def look() -> None:
            if (token := replica.leading()) is not None:
                assert token <= self.read_term(me)
                self._assert_promise_is_stored(me)
            application.look()

        queue = WriteQueue(disk, self.loop, start_write)
        lease = LeaseWorld(TERMS, queue, send, send_at_once=lambda to, note: self._transmit(me, to, note, b""))
        world = World(
            self.loop,
            Random(self.random.random()),
            Promises(queue, is_stored=False),
            lambda to, payload: send(to.number, b"", payload),
            look,
            lease=lease,
            writes=queue,
        )
        replica = Replica(self.process, me, {"node": frozenset(range(len(self.disks)))}, world)
        application = Application(name, replica, ProcessLoop(self.loop), self.random, TERMS.cleanup, self.log)
        self.nodes[me] = replica, queue, application
        replica.start()

    def crash_and_restart(self, number: int) -> None:
        replica, queue, application = self.nodes[number]
        for stop in (queue.close, replica.close, replica.lease.close, application.kill):
            stop()
        self.start(number)

    def read_term(self, number: int) -> int:
        return msgspec.msgpack.decode(self.disks[number].get("term", b"\0"))

    def wait_for_leader(self, above: int = 0, seconds: float = 30.0) -> Replica:
        def find() -> list[Replica]:
            return [replica for replica, _, _ in self.nodes.values() if (replica.leading() or 0) > above]

        assert self.loop.run(self.loop.time() + seconds, lambda: bool(find()))
        return find()[0]

    def _assert_promise_is_stored(self, number: int) -> None:
        if self.process.confirmation is not None:
            assert layer.ROW in self.disks[number]

    def _transmit(self, sender: int, to: int, note: bytes, payload: bytes) -> None:
        if payload and not isinstance(message := CODEC.decode(payload).message, Ask | Yes):
            assert message.term <= self.read_term(sender)
        if note and isinstance(decode_note(note), Grant):
            self._assert_promise_is_stored(sender)
        self.loop.call_later(0.001, self._deliver, sender, to, note, payload)

    def _deliver(self, sender: int, to: int, note: bytes, payload: bytes) -> None:
        replica = self.nodes[to][0]
        if note:
            replica.lease.handle_note(sender, decode_note(note))
        if payload:
            replica.received(Name("node", sender), payload)


UNCONFIRMED = replace(PROCESS, confirmation=None)


@pytest.mark.parametrize("process", [PROCESS, UNCONFIRMED], ids=["confirmed", "unconfirmed"])
def test_sole_node_gets_its_token_only_once_its_term_is_on_disk(process: Process[Any, Any]) -> None:
    cluster = SlowCluster(1, 0.05, process=process)
    replica = cluster.nodes[0][0]
    assert cluster.loop.run(5.0, lambda: replica.token is not None)
    assert (replica.leading(), cluster.read_term(0)) == (None, 0)
    assert cluster.loop.run(5.0, lambda: bool(cluster.log.blocks))
    assert cluster.read_term(0) == replica.leading() == 1


def test_lease_neither_ends_nor_grows_while_a_step_of_the_leader_is_written() -> None:
    def forget_vote(me: int, everyone: Any, state: Any) -> Step[Any, Any]:
        return Step(msgspec.structs.replace(state, voted_for=None), ())

    cluster = SlowCluster(1, 0.001, process=replace(PROCESS, inputs={"write": forget_vote}))
    replica = cluster.wait_for_leader()
    replica.lease.terms = None  # Its own grant would wait for the write too.
    cluster.write_seconds[0], until = 0.2, replica.leads_until()
    assert replica.ask("write")
    cluster.loop.run(cluster.loop.time() + 0.19)
    assert replica.leads_until() == until
    cluster.loop.run(cluster.loop.time() + 0.02)
    assert replica.leads_until() > until


@pytest.mark.parametrize("seconds", [0.07, 0.15, 0.28, 0.4])
def test_slow_disks_elect_a_lasting_leader(seconds: float) -> None:
    for seed in range(3):
        cluster = SlowCluster(3, seconds, seed)
        replica = cluster.wait_for_leader()
        cluster.loop.run(cluster.loop.time() + 2.0)
        assert replica.leading() is not None


def test_leader_that_writes_with_every_heartbeat_keeps_its_lease() -> None:
    def write_on_heartbeat(me: int, everyone: Any, state: Any, timer: str) -> Step[Any, Any]:
        after, effects = PROCESS.timeout(me, everyone, state, timer)
        if timer == "heartbeat":  # No other node campaigns, so the vote may stand in for any durable variable.
            after = msgspec.structs.replace(after, voted_for=(after.voted_for + 1) % 3)
        return Step(after, effects)

    cluster = SlowCluster(3, 0.08, process=replace(PROCESS, timeout=write_on_heartbeat))
    replica = cluster.wait_for_leader()
    assert not cluster.loop.run(cluster.loop.time() + 3.0, lambda: replica.leading() is None)


def test_successor_does_not_wait_for_the_disk_of_the_old_leader() -> None:
    cluster = SlowCluster(3, 0.001)
    old = cluster.wait_for_leader()
    cluster.loop.run(cluster.loop.time() + 0.1)
    cluster.write_seconds[old.me], token = 60.0, old.token
    assert old.ask("transfer", min(old.state.backers - {old.me}))
    cluster.wait_for_leader(above=token, seconds=TERMS.cleanup + 0.02)


@pytest.mark.parametrize("seed", range(4))
def test_crashes_that_lose_queued_writes_keep_one_leader_at_a_time(seed: int) -> None:
    cluster = SlowCluster(3, 0.0, seed)
    random = cluster.random
    for _ in range(60):
        cluster.loop.run(cluster.loop.time() + random.expovariate(4))
        cluster.write_seconds[random.randrange(3)] = random.choice((0.001, 0.02, 0.07, 0.3))
        for replica, queue, _ in list(cluster.nodes.values()):
            if queue.is_writing and random.random() < 0.3:
                cluster.crash_and_restart(replica.me)
            elif random.random() < 0.5:
                replica.ask("transfer", random.randrange(3))
    cluster.wait_for_leader()
    owners = {(block.token, block.name) for block in cluster.log.blocks}
    assert len(dict(owners)) == len(owners) > 1
