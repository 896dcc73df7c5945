"""Start, crash and pause a node on a simulated host. Use everything here only from a `VirtualEventLoop`."""

import asyncio
from collections.abc import Callable
from functools import partial
from random import Random
from typing import Any, cast

from oneleader.runtime.configuration.settings import Settings
from oneleader.runtime.node.api import Node, open_node
from oneleader.runtime.node.lifecycle.host import Host
from oneleader.runtime.protocol.process import Process
from oneleader.runtime.testing.clocks import PausableClock, VirtualEventLoop
from oneleader.runtime.testing.disks import SimulatedDisk, SimulatedStorage
from oneleader.runtime.testing.network import SimulatedNetwork, SimulatedTransport


class Machine[NodeT: Node]:
    """The host of one node. `create_node` takes the machine, followed by the arguments of `Node`."""

    node: NodeT
    """The same object in every run, from the first `start` on."""

    def __init__(
        self,
        settings: Settings,
        process: Process[Any, Any],
        network: SimulatedNetwork,
        create_node: Callable[..., NodeT],
    ) -> None:
        self._loop = cast("VirtualEventLoop", asyncio.get_running_loop())
        self.settings, self._process, self._network, self._create_node = settings, process, network, create_node
        self.clock, self._storage = PausableClock(self._loop.clock), SimulatedStorage()
        self._host = Host(
            self.clock,
            Random(network.random.getrandbits(64)),
            self._storage.open,
            partial(SimulatedTransport, network, self.clock),
            partial(network.is_dead, settings.listen),
            can_suspend=False,
        )
        self._task: asyncio.Task[None] | None = None
        self._stop = asyncio.Event()
        self.is_starting = False

    @property
    def is_running(self) -> bool:
        return self._task is not None and not self._task.done()

    def start(self) -> None:
        """Start from the state on the disk, unless the node is running. With an empty disk, that takes time."""
        if not self.is_running:
            self._stop.clear()
            self._task = self._loop.create_task(self._run(None if self._task is None else self.node))
            self._loop.settle()
            if self._task.done():
                self._task.result()

    async def _run(self, previous: Node | None) -> None:
        def create(*arguments: object) -> Node:
            self.node = self._create_node(self, *arguments)
            return self.node

        self.is_starting = True
        try:
            async with open_node(self.settings, self._process, reopens=previous, host=self._host, create_node=create):
                self.is_starting = False
                await self._stop.wait()
        finally:
            self.is_starting = False

    async def shut_down(self) -> None:
        """Hand over and stop, as a real node does when its election is closed."""
        if self._task is not None:
            self.resume()
            self._stop.set()
            await asyncio.wait([self._task])

    def crash(self) -> None:
        """Stop without another message or write, and cancel the leadership blocks."""
        if self._task is None or self._task.done():
            return
        node = self.node
        self._network.remove(self.settings.listen)
        node.replica.close()
        if node.replica.lease is not None:
            node.replica.lease.close()
        node.disk.close()
        self.resume()
        waits, node.blocks.waits_on_close = node.blocks.waits_on_close, False
        while self._task.cancel():  # An orderly shutdown waits in several places.
            self._loop.settle()
        node.blocks.waits_on_close = waits

    def restart(self) -> None:
        self.crash()
        self.start()

    def pause(self) -> None:
        if self.is_running:
            self.clock.pause()

    def resume(self) -> None:
        self.clock.resume()
        self.node.check_leadership()

    def isolate(self) -> None:
        self._network.isolate(self.settings.listen)

    def slow_disk(self, seconds: float) -> None:
        self._storage.sync_seconds = seconds
        cast("SimulatedDisk", self.node.disk).reschedule()

    def lose_disk(self) -> None:
        self.crash()
        self._storage.fields = {}
