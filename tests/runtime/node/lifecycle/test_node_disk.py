"""Real nodes whose disks are slow or fail. A test holds a write for as long as it needs to."""

import asyncio
import contextlib
import errno
import threading
from dataclasses import replace
from typing import ClassVar

import msgspec
import pytest

from oneleader import AsyncElection
from oneleader.generated.production.node import PROCESS
from oneleader.runtime.hosting.metrics import metrics_of
from oneleader.runtime.hosting.supervision import standby
from oneleader.runtime.node import api as node_module
from oneleader.runtime.node.api import NodeFailedError, open_node
from oneleader.runtime.node.lifecycle import node_disk
from oneleader.runtime.node.observability import slow_writes
from oneleader.runtime.persistence.database import FieldWriter
from oneleader.runtime.persistence.storage import StorageError
from oneleader.runtime.protocol.steps import Step
from tests.runtime.node_support import SECONDS
from tests.runtime.replica.lease.cluster_support import Cluster, open_cluster
from tests.support.waiting import eventually_async

pytestmark = pytest.mark.slow

LONG_CLEANUP = "60 s"
"""With this setting, a successor can act during a test only if the promises to its predecessor are released."""


@contextlib.contextmanager
def hold_writes(node):
    """Make the writes of `node` wait until the `with` block ends, and yield an event that the first one sets."""
    has_started, may_go_on = threading.Event(), threading.Event()
    store = node.disk.storage.store

    def store_late(changed, *, again=False):
        if changed:
            assert threading.current_thread() is not threading.main_thread()
            has_started.set()
            may_go_on.wait()
        store(changed, again=again)

    node.disk.storage.store = store_late
    try:
        yield has_started
    finally:
        may_go_on.set()


def abdicate(me, everyone, state):
    """Step down into a new term, as `give_up` does in an edited spec."""
    step = PROCESS.inputs["transfer"](me, everyone, msgspec.structs.replace(state, backers=frozenset({me + 1})), me + 1)
    return step and Step(msgspec.structs.replace(step.state, term=state.term + 1), step.effects[1:])


def forget_vote(me, everyone, state):
    return Step(msgspec.structs.replace(state, voted_for=None), ())


class EditedElection(AsyncElection):
    processes: ClassVar = {
        "node": replace(PROCESS, inputs={**PROCESS.inputs, "give_up": abdicate, "write": forget_vote})
    }


def test_block_ends_and_successor_acts_while_the_old_leader_is_writing(tmp_path):
    async def main():
        async with open_cluster(tmp_path, cleanup=LONG_CLEANUP) as cluster:
            await cluster.start_all()
            await eventually_async(lambda: cluster.events)
            name, token = await cluster.wait_for_leader()
            node = cluster.nodes[name]
            cluster.may_end[name] = False
            with hold_writes(node) as has_started:
                await node.transfer()
                await eventually_async(has_started.is_set)
                cluster.may_end[name] = True
                await cluster.wait_for_leader(above=token)
                assert node.disk.writes.is_writing
            cluster.assert_blocks_took_turns()

    asyncio.run(main())


def test_no_vote_or_greeting_leaves_a_node_before_its_write(tmp_path):
    async def main():
        async with open_cluster(tmp_path) as cluster:
            cluster.found()
            await cluster.start("node1")
            writer = (await cluster.start("node2")).node
            await cluster.wait_for_leader()
            await eventually_async(lambda: not writer.disk.writes.is_writing)
            with hold_writes(writer) as has_started:
                writer.disk.writes.store({"held by a test": b""})
                await eventually_async(has_started.is_set)
                sent_count = writer.transport.stats.sent
                attempts = writer.replica.counts.sent.total()
                connects = writer.transport.stats.connects
                late = (await cluster.start("node3")).node
                await eventually_async(lambda: writer.replica.counts.sent.total() > attempts + 2)
                await eventually_async(lambda: writer.transport.stats.connects > connects)
                # The reason names the first peer that has not been reached.
                await eventually_async(lambda: "node1" not in late.describe_exclusivity().reason)
                assert writer.transport.stats.sent == sent_count
                assert not writer.transport.connected(late.settings.me)
                assert "node2" in late.describe_exclusivity().reason
            await eventually_async(lambda: writer.transport.stats.sent > sent_count)
            await eventually_async(lambda: late.describe_exclusivity().in_force)

    asyncio.run(main())


def test_ask_returns_once_its_change_is_on_disk(tmp_path):
    async def main():
        async with open_cluster(tmp_path, 1, election_class=EditedElection) as cluster:
            node = (await cluster.start("node1", works=False)).node
            await cluster.wait_for_leader()
            assert node.ask("write")
            assert node.disk.storage.load()["voted_for"] == msgspec.msgpack.encode(None)

    asyncio.run(main())


def test_ask_that_cancels_a_block_does_not_wait_for_the_disk(tmp_path):
    async def main():
        async with open_cluster(tmp_path, 1, election_class=EditedElection) as cluster:
            await cluster.start_all()
            node = cluster.nodes["node1"]
            await eventually_async(lambda: node.token() and cluster.events[-1:] == [("enter", node.token())])
            with hold_writes(node):
                assert node.ask("give_up")
                await eventually_async(lambda: cluster.events[-1][0] == "exit")

    asyncio.run(main())


def test_ask_stops_waiting_for_the_disk_when_the_lease_ends(tmp_path):
    async def main():
        async with open_cluster(tmp_path, 1, election_class=EditedElection) as cluster:
            await cluster.start_all()
            node = cluster.nodes["node1"]
            await eventually_async(lambda: node.token() and cluster.events[-1:] == [("enter", node.token())])
            with hold_writes(node):
                assert node.ask("write")
                assert node.token() is None
                await eventually_async(lambda: cluster.events[-1][0] == "exit")

    asyncio.run(main())


def test_ask_stops_waiting_when_the_lease_of_another_cluster_on_the_loop_ends(tmp_path, monkeypatch):
    monkeypatch.setattr(node_module, "HANG_SECONDS", 1000.0)
    (tmp_path / "other").mkdir()

    async def main():
        async with (
            open_cluster(tmp_path, 1, election_class=EditedElection) as cluster,
            open_cluster(tmp_path / "other", 1) as other,
        ):
            node = (await cluster.start("node1", works=False)).node
            await other.start_all()
            leader = other.nodes["node1"]
            await eventually_async(
                lambda: node.token() and leader.token() and other.events[-1:] == [("enter", leader.token())]
            )
            with hold_writes(node):
                assert node.ask("write")
                assert leader.token() is None

    asyncio.run(main())


def test_node_is_not_ready_while_a_write_hangs(tmp_path, monkeypatch):
    monkeypatch.setattr(slow_writes, "ALWAYS_SLOW_SECONDS", 0.05)

    async def main():
        async with open_cluster(tmp_path) as cluster:
            await cluster.start_all()
            leader, _ = await cluster.wait_for_leader()
            node = next(node for name, node in cluster.nodes.items() if name != leader)
            with hold_writes(node):
                node.disk.writes.store({"held by a test": b""})
                await eventually_async(lambda: "disk" in node.assess_readiness().reason)
                assert not node.replica.away
            await eventually_async(lambda: node.assess_readiness().ready)

    asyncio.run(main())


def test_node_that_cannot_rejoin_says_for_whom_it_waits_to_found(tmp_path):
    class FixedElection(AsyncElection):
        processes: ClassVar = {"node": replace(PROCESS, rejoining=None)}

    async def main():
        async with open_cluster(tmp_path, election_class=FixedElection, bootstrap="disposable") as cluster:
            status = (await cluster.start("node1")).node.status()
            assert (status.rejoining.round, status.rejoining.waiting_for) == (0, ("node2", "node3"))
            assert status.readiness.reason == status.rejoining.reason

    asyncio.run(main())


def test_failed_write_stops_the_node_before_it_leads(tmp_path):
    def fail(changed, *, again=False):
        raise StorageError("no space")

    async def main():
        async with open_cluster(tmp_path, 1) as cluster:
            node = (await cluster.start("node1", works=False)).node
            await cluster.wait_for_leader()
            node.disk.storage.store = fail
            node.resign()
            tokens = []
            node.on_change(tokens.append)
            with pytest.raises(NodeFailedError, match="no space"):
                await node.failed()
            assert tokens == []

    asyncio.run(main())


def test_slow_write_is_counted_and_explains_a_missing_leader(tmp_path, caplog):
    async def main():
        async with open_cluster(tmp_path) as cluster:
            node = (await cluster.start("node1")).node
            await eventually_async(lambda: not node.disk.writes.is_writing)
            with hold_writes(node) as has_started:
                node.disk.writes.store({"held by a test": b""})
                await eventually_async(has_started.is_set)
                await asyncio.sleep(node.replica.process.timers["election"].shortest / 2)
            await eventually_async(lambda: not node.disk.writes.is_writing)
            assert b"oneleader_slow_writes_total 0.0" not in metrics_of(node)
            assert "the disk of node1 is slow" in node.announcer.explain_no_leader()

    asyncio.run(main())
    assert "the disk of node1 is slow" in caplog.text


def test_node_that_is_cancelled_while_it_opens_its_file_releases_it(tmp_path, monkeypatch):
    settings = AsyncElection(Cluster(tmp_path, 1).config, node="node1").settings
    is_open, may_go_on = threading.Event(), threading.Event()
    open_state = node_disk.open_state

    def open_slowly(*arguments, **options):
        storage = open_state(*arguments, **options)
        is_open.set()
        assert may_go_on.wait(SECONDS)
        return storage

    async def run_briefly():
        async with open_node(settings, PROCESS):
            pass

    async def main():
        task = asyncio.create_task(run_briefly())
        await eventually_async(is_open.is_set)
        task.cancel()
        await asyncio.sleep(0)
        may_go_on.set()
        await asyncio.wait([task])
        assert task.cancelled()
        await run_briefly()

    monkeypatch.setattr(node_disk, "open_state", open_slowly)
    asyncio.run(main())


def test_node_is_not_ready_after_a_write_that_outlasts_an_election(tmp_path):
    async def main():
        async with open_cluster(tmp_path, 1) as cluster:
            node = (await cluster.start("node1")).node
            await eventually_async(lambda: node.assess_readiness().ready)
            timeout = node.replica.process.timers["election"].shortest
            node.disk.monitor.record_write(timeout)
            assert not node.assess_readiness().ready
            node.disk.monitor.record_write(timeout / 2)
            await eventually_async(lambda: node.assess_readiness().ready)

    asyncio.run(main())


@pytest.mark.parametrize("has_standby", [False, True])
def test_host_leads_again_after_its_disk_has_failed_for_a_while(tmp_path, monkeypatch, has_standby):
    monkeypatch.setattr(standby, "DISK_RETRY_SECONDS", 0.01)
    failures = []

    def fail(*_):
        failures.append(None)
        raise OSError(errno.EIO, "Input/output error")

    async def main():
        async with open_cluster(tmp_path, 1) as cluster, open_cluster(tmp_path, 1) as second:
            node = (await cluster.start("node1")).node
            tokens = []
            node.on_change(tokens.append)
            second.config, second.events = cluster.config, cluster.events
            if has_standby:
                assert (await second.start("node1")).node is None
            _, token = await cluster.wait_for_leader()
            with monkeypatch.context() as patch:
                patch.setattr(FieldWriter, "write", fail)
                node.disk.writes.store({"written by a test": b""})
                await eventually_async(lambda: len(failures) > 3)
            await eventually_async(lambda: cluster.events and cluster.events[-1][1] > token)
            assert has_standby or cluster.events[-1][1] in tokens
            cluster.assert_blocks_took_turns()

    asyncio.run(main())


def test_nodes_whose_directory_is_emptied_do_not_start_afresh(tmp_path, monkeypatch):
    monkeypatch.setattr(standby, "DISK_RETRY_SECONDS", 0.01)

    async def main():
        async with open_cluster(tmp_path, 2, bootstrap="all") as cluster:
            await cluster.start_all()
            _, token = await cluster.wait_for_leader()
            for node in cluster.nodes.values():
                node.replica.stop(StorageError("no space"))
            for path in tmp_path.glob("*.state*"):
                path.unlink()
            assert (await cluster.wait_for_leader())[1] > token

    asyncio.run(main())


@pytest.mark.parametrize("journals", [1, 3])
def test_node_that_finds_only_its_journal_does_not_bootstrap(tmp_path, journals):
    async def main():
        async with open_cluster(tmp_path, bootstrap="all", **{"tokens-above": 0}) as cluster:
            for name in cluster.names[:journals]:
                (tmp_path / f"{name}.state-journal").touch()
            await cluster.start_all()
            statuses = [node.describe_rejoining for node in cluster.nodes.values()]
            await eventually_async(lambda: all(status().round == 2 for status in statuses))
            assert all("-journal" in status().reason for status in statuses)
            assert not any("founded with" in node.disk.writes.load() for node in cluster.nodes.values())

    asyncio.run(main())


def test_file_that_is_deleted_just_before_it_is_reopened_is_not_created_anew(tmp_path, monkeypatch):
    monkeypatch.setattr(standby, "DISK_RETRY_SECONDS", 0.01)
    open_state = node_disk.open_state

    def delete_and_open(*arguments, **options):
        monkeypatch.setattr(node_disk, "open_state", open_state)
        for path in tmp_path.glob("*.state*"):
            path.unlink()
        return open_state(*arguments, **options)

    async def main():
        async with open_cluster(tmp_path, 1) as cluster:
            await cluster.start_all()
            name, token = await cluster.wait_for_leader()
            monkeypatch.setattr(node_disk, "open_state", delete_and_open)
            cluster.nodes[name].replica.stop(StorageError("no space"))
            assert (await cluster.wait_for_leader())[1] > token

    asyncio.run(main())
