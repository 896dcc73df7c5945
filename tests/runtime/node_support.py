"""Specs and helpers that `test_node.py` shares with other test modules."""

import asyncio
import contextlib
from collections.abc import AsyncIterator
from pathlib import Path

from oneleader.generated.raft.node import PROCESS
from oneleader.runtime.configuration.reading import Config, Settings, settings_of
from oneleader.runtime.node.api import Node, open_node
from tests.support.founding import found

SECONDS = 20.0
"""For anything that has to happen at all."""


SHORT = {"election": "150 ms .. 300 ms", "heartbeat": "50 ms"}
LONG = {"election": "5 s .. 6 s", "heartbeat": "50 ms"}


def settings(folder: Path, ports: list[int], number: int, timers: dict[str, str]) -> Settings:
    config = Config(
        cluster="test",
        node=f"node{number}",
        members={f"node{i + 1}": f"127.0.0.1:{port}" for i, port in enumerate(ports)},
        state=str(folder / f"node{number}.db"),
        timers=timers,
    )
    return settings_of(config, {"node": PROCESS})


def founded(folder: Path, ports: list[int], number: int, timers: dict[str, str]) -> Settings:
    """Return the settings of a node that need not wait for the other members."""
    return found(settings(folder, ports, number, timers), PROCESS)


class Cluster:
    """Three nodes, each of which can be closed by itself."""

    def __init__(self, folder: Path, ports: list[int], timers: dict[str, str]) -> None:
        self.folder, self.ports, self.timers = folder, ports, timers
        self.stacks: dict[int, contextlib.AsyncExitStack] = {}
        self.nodes: dict[int, Node] = {}

    async def open(self, number: int) -> Node:
        stack = self.stacks[number] = contextlib.AsyncExitStack()
        node = await stack.enter_async_context(
            open_node(founded(self.folder, self.ports, number, self.timers), PROCESS)
        )
        self.nodes[number] = node
        return node

    async def close(self, number: int) -> None:
        del self.nodes[number]
        await self.stacks.pop(number).aclose()

    async def leader(self) -> tuple[int, int]:
        """Who knows that it leads, and with which token."""
        while True:
            for number, node in self.nodes.items():
                if (token := node.token()) is not None:
                    return number, token
            await asyncio.sleep(0.005)


@contextlib.asynccontextmanager
async def cluster_of_three(folder: Path, ports: list[int], timers: dict[str, str] = SHORT) -> AsyncIterator[Cluster]:
    cluster = Cluster(folder, ports, timers)
    try:
        async with asyncio.timeout(SECONDS):
            for number in (1, 2, 3):
                await cluster.open(number)
            yield cluster
    finally:
        for number in list(cluster.stacks):
            await cluster.close(number)
