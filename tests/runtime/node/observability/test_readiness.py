"""A node is ready only while it can grant to the leader."""

import asyncio
import json

import pytest

from oneleader.runtime.hosting.http import serving
from tests.runtime.hosting.http_support import ANYWHERE, ask
from tests.runtime.replica.lease.cluster_support import open_cluster
from tests.support.idle_clock import run_on_idle_clock
from tests.support.ports import free_ports
from tests.support.waiting import eventually_async

pytestmark = pytest.mark.slow


async def restart_follower(cluster, *, crashes):
    """Restart a follower that has granted to the leader, and return it once it follows that leader again."""
    await cluster.start_all()
    leader, _ = await cluster.wait_for_leader()
    name = next(name for name in cluster.names if name != leader)
    await eventually_async(lambda: cluster.nodes[name].replica.counts.sent["heartbeat_ack"] >= 3)
    assert cluster.nodes[name].status().readiness.ready
    if crashes:
        cluster.nodes[name].replica.lease.close(saves_promise=False)
    await cluster.stop(name)
    node = (await cluster.start(name)).node
    await eventually_async(lambda: node.announcer.leader() and node.replica.counts.sent["heartbeat_ack"] >= 3)
    return node


def test_node_is_not_ready_until_a_forgotten_promise_has_run_out(tmp_path):
    async def main():
        async with open_cluster(tmp_path, cleanup="30 s") as cluster:
            node = await restart_follower(cluster, crashes=True)
            async with serving(node, ANYWHERE) as address:
                line, reason = await ask(address, "/readyz")
                assert "503" in line and "grant" in reason
                assert "200" in (await ask(address, "/healthz"))[0]
                readiness = json.loads((await ask(address, "/status"))[1])["readiness"]
                assert readiness["ready"] is False and "grant" in readiness["reason"]
                assert 20 < readiness["seconds_left"] <= node.settings.lease_terms.promise + 0.001

    run_on_idle_clock(main())


def test_node_is_ready_once_the_time_that_it_reported_has_passed(tmp_path):
    async def main():
        async with open_cluster(tmp_path, cleanup="1 s") as cluster:
            node = await restart_follower(cluster, crashes=True)
            await asyncio.sleep((node.status().readiness.seconds_left or 0.0) + 0.01)
            assert node.status().readiness.ready

    run_on_idle_clock(main())


def test_node_that_was_stopped_is_ready_as_soon_as_it_grants_again(tmp_path):
    async def main():
        async with open_cluster(tmp_path, cleanup="30 s") as cluster:
            node = await restart_follower(cluster, crashes=False)
            assert node.status().readiness.ready

    run_on_idle_clock(main())


def test_node_that_hears_the_leader_but_reaches_nobody_is_not_ready(tmp_path):
    async def main():
        async with open_cluster(tmp_path) as cluster:
            await cluster.start_all()
            leader, _ = await cluster.wait_for_leader()
            name = next(name for name in cluster.names if name != leader)
            await eventually_async(lambda: cluster.nodes[name].status().readiness.ready)
            await cluster.stop(name)
            wrong = {other: f"127.0.0.1:{port}" for other, port in zip(cluster.names, free_ports(3), strict=True)}
            node = (await cluster.start(name, members=wrong | {name: cluster.config["members"][name]})).node
            await eventually_async(lambda: "cannot reach a quorum" in node.status().readiness.reason)
            assert not node.status().readiness.ready

    run_on_idle_clock(main())
