"""A busy application does not cost a cluster its leader. The nodes are real, and their time is simulated."""

import asyncio
import contextlib
from statistics import median

import pytest

from oneleader import AsyncElection, NodeFailedError, NotParticipatingError
from oneleader.codegen.python.package import generate_package
from oneleader.runtime.hosting.metrics import metrics_of
from oneleader.runtime.node.application import exchange
from oneleader.testing import AsyncCluster
from oneleader.tools.simulate.runs import load_processes
from tests.runtime.cluster.runbook_support import load_spec
from tests.support.steady_inputs import INPUT, report_steadily
from tests.support.waiting import TIMEOUT_SECONDS

pytestmark = pytest.mark.slow

REPLICATED = (
    ("    timer election:", "    durable copy: nat = 0\n    timer election:"),
    ("message heartbeat(term: nat", "message heartbeat(term: nat, position: nat"),
    ("broadcast heartbeat(term", "broadcast heartbeat(term, checkpoint"),
    ("on heartbeat(t", "on heartbeat(t, position"),
    ("    content := true\n", "    content := true\n    copy := position\n"),
    ("    backers := backers + {peer}\n", "    backers := backers + {peer}\n    copy := checkpoint\n"),
)
"""Each input of the leader causes a further write on every node."""


@contextlib.asynccontextmanager
async def open_cluster(sync_seconds, spec="production"):
    """Yield a cluster that node1 leads, and its nodes."""
    protocol = load_spec(spec, is_busy=True)
    with load_processes(protocol, {module.name: module.text for module in generate_package(protocol)}) as processes:
        cluster_type, election_type = (
            type("Busy", (base,), {"processes": processes}) for base in (AsyncCluster, AsyncElection)
        )
        async with contextlib.AsyncExitStack() as stack, cluster_type(timeout=TIMEOUT_SECONDS) as cluster:
            elections = [await stack.enter_async_context(election_type(cluster.config(name))) for name in cluster.names]
            await cluster.elect("node1")
            for number, name in enumerate(cluster.names):
                await cluster.slow_disk(name, sync_seconds * (1 + number / 50))  # The nodes must not write in step.
            yield cluster, [election.node for election in elections]


def keep_busy(nodes):
    return [asyncio.run_coroutine_threadsafe(report_steadily(node), node.loop) for node in nodes]


def submit(node, *positions):
    results = []
    node.run(lambda: results.extend(node.exchange.submit(INPUT, (position,)) for position in positions))
    return results


@pytest.mark.parametrize(
    ("spec", "sync_seconds"),
    [("production", 0.07), ("production", 0.18), ("production_members", 0.15), (REPLICATED, 0.07)],
    ids=["slow", "very-slow", "members", "replicated"],
)
def test_leader_stays_and_inputs_are_stored(spec, sync_seconds):
    async def run():
        async with open_cluster(sync_seconds, spec) as (cluster, nodes):
            nodes[0].on_change((changes := []).append)
            keep_busy(nodes)
            await cluster.advance(20)
            assert changes == []
            assert all(node.replica.counts.steps[INPUT] > 40 for node in nodes)

    asyncio.run(run())


@pytest.mark.exhaustive_cases("0.005")
@pytest.mark.parametrize("sync_seconds", [0.005, 0.07])
def test_inputs_hardly_delay_a_failover(sync_seconds):
    async def time_failovers(cluster, nodes):
        times = []
        for _ in range(5):
            await cluster.advance(1)
            await cluster.pause(leader := await cluster.wait_for_leader())
            paused_at = nodes[0].loop.time()
            await cluster.wait_until(lambda: any(node.token() and not node.clock.is_paused for node in nodes))
            times.append(nodes[0].loop.time() - paused_at)
            await cluster.resume(leader)
        return median(times)

    async def run():
        async with open_cluster(sync_seconds) as (cluster, nodes):
            idle = await time_failovers(cluster, nodes)
            keep_busy(nodes)
            assert await time_failovers(cluster, nodes) <= 1.5 * idle

    asyncio.run(run())


def test_node_without_a_leader_takes_inputs_in_order():
    async def run():
        async with open_cluster(0.07) as (cluster, nodes):
            await cluster.isolate("node2")
            for first in (0, 10, 20):
                results = submit(nodes[1], first + 1, first + 3, first + 2)
                await cluster.advance(0.8)
                assert [result.result(0) for result in results] == [True, True, False]

    asyncio.run(run())


def test_calls_wait_for_room_in_a_full_queue(monkeypatch):
    monkeypatch.setattr(exchange, "MAX_WAITING_INPUTS", 5)

    async def run():
        async with open_cluster(0.07) as (cluster, (node, *_)):
            submit(node, 1)
            await cluster.wait_until(lambda: node.replica.state.checkpoint)
            *calls, last = (
                asyncio.run_coroutine_threadsafe(node.exchange.call(INPUT, (position,)), node.loop)
                for position in range(2, 21)
            )
            await cluster.advance(0.001)
            for line in (b"inputs_waiting 5.0", b"input_wait_seconds_count 1.0"):
                assert line in metrics_of(node)
            last.cancel()
            await cluster.advance(3)
            assert all(call.result(0) for call in calls)
            assert node.replica.state.checkpoint == 19

    asyncio.run(run())


def test_resignation_comes_after_the_waiting_inputs():
    async def run():
        async with open_cluster(0.07) as (cluster, (node, *_)):
            submit(node, 1)
            await cluster.wait_until(lambda: node.replica.state.checkpoint)
            submit(node, 2, 3)
            assert node.resign()
            assert node.replica.state.checkpoint == 3

    asyncio.run(run())


def test_resignation_overtakes_a_backlog_whose_inputs_each_need_a_write():
    async def run():
        async with open_cluster(0.07) as (cluster, (node, *_)):
            node.disk.writes._merges = False  # This is what the setting `trace` does.
            await cluster.wait_until(submit(node, 1)[0].done)
            results = submit(node, *range(2, 400))
            assert node.resign() and not node.resign()
            assert 1 < node.replica.state.checkpoint < 10
            await cluster.wait_until(results[20].done)
            assert await cluster.wait_for_leader() and not results[-1].done()

    asyncio.run(run())


def test_crash_ends_every_call():
    async def run():
        async with open_cluster(0.07) as (cluster, (node, *_)):
            await cluster.wait_until(submit(node, 9)[0].done)
            (taken,) = submit(node, 11)
            await cluster.wait_until(lambda: node.replica.state.checkpoint == 11)
            (waiting,) = submit(node, 12)
            await cluster.restart("node1")
            assert [type(result.exception(0)) for result in (taken, waiting)] == [
                NodeFailedError,
                NotParticipatingError,
            ]
            assert node.replica.state.checkpoint == 9

    asyncio.run(run())
