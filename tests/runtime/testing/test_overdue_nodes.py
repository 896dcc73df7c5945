"""A node with an overdue block leads only if no peer could, on the test cluster."""

import asyncio
import contextlib

import pytest

from oneleader import AsyncElection
from oneleader.runtime.node.term import Term
from oneleader.testing import AsyncCluster


def run_cluster(size, scenario):
    async def run():
        async with AsyncCluster(size) as cluster, contextlib.AsyncExitStack() as stack:
            elections = [await stack.enter_async_context(AsyncElection(cluster.config(name))) for name in cluster.names]
            await cluster.elect("node1")
            await scenario(cluster, *(election.node for election in elections))

    asyncio.run(run())


def add_overdue_block(node):
    term = Term(node)
    node.run(lambda: node.overdue(term))
    return term


@pytest.mark.parametrize("size", [1, 3])
def test_cluster_without_a_healthy_node_has_a_leader(size):
    async def scenario(cluster, *nodes):
        for node in nodes:
            add_overdue_block(node)
        await cluster.advance(8)
        assert sum(node.token() is not None for node in nodes) == 1

    run_cluster(size, scenario)


def test_leadership_moves_to_the_first_node_whose_block_ends():
    async def scenario(cluster, *nodes):
        blocks = {node: add_overdue_block(node) for node in nodes}
        await cluster.advance(8)
        healthy = next(node for node in nodes if node.token() is None)
        healthy.run(lambda: healthy.unwatch(blocks[healthy]))
        token = await cluster.wait_until(healthy.token)
        await cluster.advance(8)
        assert healthy.token() == token
        assert all(node.replica.withdrawn for node in nodes if node is not healthy)
        await cluster.crash(str(healthy.settings.me))
        assert await cluster.wait_for_leader() != str(healthy.settings.me)

    run_cluster(3, scenario)
