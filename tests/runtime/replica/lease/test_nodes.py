"""One leader at a time on real nodes, for each way to lead and to stop leading."""

import asyncio
import contextlib
import logging
import threading
from concurrent.futures import Future

import pytest

from oneleader import Election, Node
from oneleader.runtime.hosting.metrics import metrics_of
from oneleader.runtime.hosting.supervision.command import Command, allow_for_grace, run_while_leading
from oneleader.runtime.persistence import write_queue
from oneleader.runtime.replica.lease import layer
from tests.runtime.replica.lease.cluster_support import Cluster, open_cluster, wait_until_confirmed
from tests.support.waiting import eventually, eventually_async

pytestmark = pytest.mark.slow

LONG_CLEANUP = "60 s"
"""With this setting, a successor can act during a test only if the promises to its predecessor are released."""


def has_won(nodes, above):
    return any((node.replica.token or 0) > above for node in nodes)


@pytest.mark.parametrize("way", ["transfer", "resign", "shutdown"])
def test_successor_acts_as_soon_as_the_old_block_has_ended(way, tmp_path):
    async def main():
        async with open_cluster(tmp_path, cleanup=LONG_CLEANUP) as cluster:
            await cluster.start_all()
            await eventually_async(lambda: cluster.events)
            name, token = await cluster.wait_for_leader()
            cluster.may_end[name] = False
            stopping = asyncio.create_task(cluster.stop(name) if way == "shutdown" else asyncio.sleep(0))
            if way == "transfer":
                await cluster.nodes[name].transfer()
            elif way == "resign":
                cluster.nodes[name].resign()
            await wait_until_confirmed(cluster.nodes.values(), token)
            assert [node.token() for node in cluster.nodes.values() if node.token()] == []
            cluster.may_end[name] = True
            await stopping
            async with asyncio.timeout(30):
                await cluster.wait_for_leader(above=token)
            cluster.assert_blocks_took_turns()

    asyncio.run(main())


def test_block_that_overruns_is_counted_and_still_holds_off_a_reachable_successor(tmp_path, monkeypatch, caplog):
    monkeypatch.setattr(layer, "MAX_EXTENSION_SECONDS", 120.0)

    async def main():
        timers = {"election": "1 s .. 1.2 s", "heartbeat": "30 ms"}
        async with open_cluster(tmp_path, cleanup="0 ms", timers=timers) as cluster:
            await cluster.start_all()
            await eventually_async(lambda: cluster.events)
            name, token = await cluster.wait_for_leader()
            cluster.may_end[name] = False
            await cluster.nodes[name].transfer()
            await asyncio.sleep(1.3 * cluster.nodes[name].settings.lease_terms.promise)
            cluster.may_end[name] = True
            await cluster.wait_for_leader(above=token)
            cluster.assert_blocks_took_turns()
            assert b"oneleader_cleanup_overruns_total 1.0" in metrics_of(cluster.nodes[name])

    asyncio.run(main())
    assert any("`cleanup`" in record.message for record in caplog.records if record.levelno == logging.WARNING)


def test_block_that_never_ends_does_not_stop_the_cluster(tmp_path, monkeypatch):
    monkeypatch.setattr(layer, "MAX_EXTENSION_SECONDS", 0.1)

    async def main():
        async with open_cluster(tmp_path) as cluster:
            await cluster.start_all()
            await eventually_async(lambda: cluster.events)
            name, token = await cluster.wait_for_leader()
            cluster.may_end[name] = False
            cluster.nodes[name].resign()
            await cluster.wait_for_leader(above=token)
            assert cluster.nodes[name].blocks.overruns == 1

    asyncio.run(main())


def test_block_runs_again_if_the_lease_is_renewed_during_its_cleanup(tmp_path):
    async def main():
        async with open_cluster(tmp_path, 1) as cluster:
            await cluster.start_all()
            await eventually_async(lambda: cluster.events)
            cluster.may_end["node1"] = False
            node = cluster.nodes["node1"]
            node.replica.lease.until = float("-inf")
            node.check_leadership()
            _, token = await cluster.wait_for_leader()
            cluster.may_end["node1"] = True
            await asyncio.wait_for(eventually_async(lambda: len(cluster.events) >= 3), 30)
            assert cluster.events[:3] == [("enter", token), ("exit", token), ("enter", token)]

    asyncio.run(main())


def test_thread_leaves_its_block_although_the_lapsed_lease_is_renewed(tmp_path):
    def lapse(node):
        node.replica.lease.until = float("-inf")
        node.check_leadership()

    with Election(Cluster(tmp_path, 1).config, node="node1") as election, election.leadership() as leading:
        election.call(lapse)
        assert eventually(election.token) == leading.token
        assert not leading.wait(60)


def crash(node):
    """Stop a node as SIGKILL would, so that it neither releases its grants nor stores its promise."""
    node.replica.lease.close()
    node.replica.close()


def test_restarted_leader_releases_its_earlier_grants(tmp_path):
    async def main():
        async with open_cluster(tmp_path, cleanup=LONG_CLEANUP) as cluster:
            await cluster.start_all()
            name, token = await cluster.wait_for_leader()
            await eventually_async(lambda: all(node.replica.counts.steps["receive"] for node in cluster.nodes.values()))
            crash(cluster.nodes[name])
            await cluster.stop(name)
            await wait_until_confirmed(cluster.nodes.values(), token)
            assert [node.token() for node in cluster.nodes.values()] == [None, None]
            await cluster.start(name)
            async with asyncio.timeout(30):
                await cluster.wait_for_leader(above=token)

    asyncio.run(main())


@pytest.mark.parametrize("has_crashed", [False, True])
def test_node_waits_for_a_whole_promise_only_after_a_crash(has_crashed, tmp_path):
    async def main():
        async with open_cluster(tmp_path, 1, cleanup=LONG_CLEANUP) as cluster:
            await cluster.start_all()
            _, token = await cluster.wait_for_leader()
            if has_crashed:
                crash(cluster.nodes["node1"])
            await cluster.stop("node1")
            await cluster.start("node1", cleanup="0 ms")
            await wait_until_confirmed(cluster.nodes.values(), token)
            if has_crashed:
                assert cluster.nodes["node1"].token() is None
            else:
                await asyncio.wait_for(cluster.wait_for_leader(above=token), 30)

    asyncio.run(main())


def test_heartbeats_write_nothing_to_disk(tmp_path):
    async def main():
        async with open_cluster(tmp_path, timers={"election": "2 s .. 2.5 s", "heartbeat": "10 ms"}) as cluster:
            await cluster.start_all()
            name, _ = await cluster.wait_for_leader()
            acks = cluster.nodes[name].replica.counts.received
            await eventually_async(lambda: acks["heartbeat_ack"] > 20)
            before = [path.stat().st_mtime_ns for path in sorted(tmp_path.glob("*.state"))]
            await eventually_async(lambda: acks["heartbeat_ack"] > 60)
            assert [path.stat().st_mtime_ns for path in sorted(tmp_path.glob("*.state"))] == before

    asyncio.run(main())


@pytest.mark.parametrize("way", ["resign", "close"])
def test_successor_waits_for_a_thread_to_leave_its_block(way, tmp_path):
    config = Cluster(tmp_path, cleanup=LONG_CLEANUP).config
    with contextlib.ExitStack() as stack:
        elections = [stack.enter_context(Election(config, node=name)) for name in config["members"]]
        leader = eventually(lambda: next((election for election in elections if election.token()), None))
        others = [election for election in elections if election is not leader]
        stop = threading.Thread(target=leader.close if way == "close" else lambda: leader.call(Node.resign))
        with leader.leadership() as leading:
            stop.start()
            assert not leading.wait(60)
            nodes = [election.call(lambda node: node) for election in (elections if way == "resign" else others)]
            asyncio.run(wait_until_confirmed(nodes, leading.token))
            assert [other.token() for other in others] == [None, None]
        stop.join()
        assert eventually(lambda: max(election.token() or 0 for election in elections) or None) > leading.token


def test_successor_waits_for_the_command_of_run(tmp_path):
    on_term = "while [ ! -e may-end ]; do sleep 0.02; done; exit"
    script = f"cd {tmp_path}; trap '{on_term}' TERM; touch runs; while :; do sleep 0.02; done"
    command = Command(("sh", "-c", script), 60.0)

    async def main():
        async with open_cluster(tmp_path, cleanup=LONG_CLEANUP) as cluster:
            await cluster.start_all(works=False)
            name, token = await cluster.wait_for_leader()
            node = cluster.nodes[name]
            assert allow_for_grace(node.settings, command).lease_terms.cleanup == 120.0
            await eventually_async(lambda: node.status().exclusive.in_force)
            running = asyncio.create_task(run_while_leading(node, command, lambda: None))
            await eventually_async((tmp_path / "runs").exists)
            node.resign()
            await wait_until_confirmed(cluster.nodes.values(), token)
            assert [other.token() for other in cluster.nodes.values() if other.token()] == []
            (tmp_path / "may-end").touch()
            await asyncio.wait_for(cluster.wait_for_leader(above=token), 30)
            running.cancel()

    asyncio.run(main())


def test_standby_worker_does_not_act_while_the_block_that_closed_the_election_cleans_up(tmp_path):
    config = Cluster(tmp_path, 1, cleanup=LONG_CLEANUP).config
    election, standby = Election(config, node="node1"), Election(config, node="node1")
    with election, standby, election.leadership() as leading:
        election.close()
        assert not leading.leads()
        asyncio.run(wait_until_confirmed([eventually(lambda: standby._runner.node)], leading.token))
        assert standby.token() is None


@pytest.mark.parametrize("is_disk_busy", [False, True])
def test_next_run_does_not_release_a_block_that_outlived_a_cancelled_shutdown(is_disk_busy, tmp_path):
    async def main():
        async with open_cluster(tmp_path, cleanup=LONG_CLEANUP) as cluster:
            await cluster.start_all()
            await eventually_async(lambda: cluster.events)
            name, token = await cluster.wait_for_leader()
            cluster.may_end[name] = False
            writes = cluster.nodes[name].disk.writes
            stopping = asyncio.create_task(cluster.stop(name))
            await eventually_async(lambda: has_won(cluster.nodes.values(), token))
            if is_disk_busy:
                writes._batches.append(write_queue._Batch({}, write=(slow := Future())))
                asyncio.get_running_loop().call_later(0.2, lambda: (slow.set_result(None), writes.advance()))
            stopping.cancel()
            await asyncio.wait((stopping,))
            node = (await cluster.start(name)).node
            await eventually_async(lambda: node.replica.counts.received["heartbeat"] > 5)
            assert cluster.events == [("enter", token)]

    asyncio.run(main())


def test_status_says_why_the_guarantee_is_not_in_force(tmp_path):
    async def main():
        async with open_cluster(tmp_path) as cluster:
            await asyncio.gather(cluster.start("node1"), cluster.start("node2"))
            node = cluster.nodes["node1"]
            await eventually_async(lambda: "node3" in node.status().exclusive.reason)
            await cluster.start("node3", exclusive=False)
            await eventually_async(lambda: "exclusive = true" in node.status().exclusive.reason)
            assert (node.status().exclusive.enabled, node.status().exclusive.in_force) == (True, False)
            assert not cluster.nodes["node3"].status().exclusive.enabled
            await cluster.stop("node3")
            await cluster.start("node3")
            await eventually_async(lambda: all(node.status().exclusive.in_force for node in cluster.nodes.values()))
            assert b"oneleader_exclusive 1.0" in metrics_of(node)

    asyncio.run(main())


def test_fast_failover_is_available_without_the_guarantee(tmp_path):
    async def main():
        async with open_cluster(tmp_path, cleanup=LONG_CLEANUP, exclusive=False) as cluster:
            await cluster.start_all()
            name, token = await cluster.wait_for_leader()
            crash(cluster.nodes[name])
            await cluster.stop(name)
            await asyncio.wait_for(cluster.wait_for_leader(above=token), 30)

    asyncio.run(main())
