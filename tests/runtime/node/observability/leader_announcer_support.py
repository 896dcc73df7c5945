"""Specs and helpers that `test_leader_announcer.py` shares with other test modules."""

import asyncio
import contextlib
from collections.abc import AsyncIterator
from pathlib import Path

from oneleader.runtime.node.api import Node
from tests.runtime.node_support import Cluster, cluster_of_three


@contextlib.asynccontextmanager
async def led_by_the_first(folder: Path, ports: list[int]) -> AsyncIterator[Cluster]:
    """Open a cluster that node1 leads, with timeouts that outlast any pause of a busy machine."""
    async with cluster_of_three(folder, ports, {"election": "60 s .. 90 s", "heartbeat": "50 ms"}) as cluster:
        first = cluster.nodes[1].replica
        while not all(cluster.nodes[1].status().connected.values()):
            await asyncio.sleep(0.005)
        first._timers.hasten("election", asyncio.get_running_loop().time())
        number, token = await cluster.leader()
        await follow(list(cluster.nodes.values()), number, token)
        yield cluster


async def follow(nodes: list[Node], number: int, token: int) -> None:
    """Waits until all say that a node leads."""
    while not all(
        (one := node.status().leader) and (one.node, one.token) == (f"node{number}", token) for node in nodes
    ):
        await asyncio.sleep(0.01)
