"""A `Node` whose network, disk and clock are simulated. Use everything here only from a `VirtualEventLoop`."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from dataclasses import replace
from random import Random
from typing import Any, cast

import msgspec

from oneleader.runtime.configuration.given import bind_given
from oneleader.runtime.configuration.settings import Settings
from oneleader.runtime.lease.layer import LeaseWorld
from oneleader.runtime.lifecycle.node_disk import NodeDisk
from oneleader.runtime.node import Node, NodeFailedError
from oneleader.runtime.observability.slow_writes import WriteMonitor
from oneleader.runtime.process import Name, Process
from oneleader.runtime.rejoin.peer_registry import Promises
from oneleader.runtime.replica import Replica, World
from oneleader.runtime.simulation.loop import VirtualLoop
from oneleader.runtime.simulation.world import Disk, Network, ProcessLoop
from oneleader.runtime.storage import Storage
from oneleader.runtime.transport.cluster import Cluster
from oneleader.runtime.transport.tcp import TcpTransport


class VirtualEventLoop(asyncio.SelectorEventLoop):
    """An event loop whose timers expire only when its `clock` is run."""

    def __init__(self) -> None:
        super().__init__()
        self.clock = VirtualLoop()

    def time(self) -> float:
        return self.clock.time()

    def call_at(self, when: float, callback: Callable[..., object], *args: Any, context: object = None) -> Any:  # type: ignore[override]
        return self.clock.call_at(when, callback, *args)

    def call_later(self, delay: float, callback: Callable[..., object], *args: Any, context: object = None) -> Any:  # type: ignore[override]
        return self.clock.call_later(delay, callback, *args)


class PausableClock(ProcessLoop):
    """A clock that is paused with its node, so that the application does not notice the pause."""

    _paused_at = 0.0

    def pause(self) -> None:
        self._paused_at = self.time()
        super().pause()

    def time(self) -> float:
        return self._paused_at if self.is_paused else super().time()


class SimulatedTransport(TcpTransport):
    """A transport that is never started, and so has no sockets."""

    def __init__(self, settings: Settings, network: Network, clock: ProcessLoop) -> None:
        peers = {peer: settings.addresses[peer] for peer in settings.peers}
        cluster = Cluster(settings.cluster, "simulated", ("simulated",), settings.me, settings.listen, peers)
        super().__init__(cluster, lambda _, __: None, lambda _: None, network.random)
        self._network, self._clock = network, clock

    def send(self, to: Name, payload: bytes, note: bytes = b"") -> None:
        if self.cluster.me in self._network.receivers:
            packet = msgspec.msgpack.encode((note, payload))
            self._clock.happens(lambda: self._network.send(self.cluster.me, to, packet))

    def note(self, text: bytes) -> None:
        for peer in self.cluster.peers:
            self.send(peer, b"", text)

    def connected(self, peer: Name) -> bool:
        return peer in self._network.receivers and (self.cluster.me, peer) not in self._network.cut

    def trouble(self, peer: Name) -> str | None:
        return None if self.connected(peer) else "the test has stopped it or cut it off"

    def explain_silence(self, peer: Name) -> str | None:
        return self.trouble(peer)


class SimulatedNode(Node):
    """A node that can be paused, and that keeps its identity and its disk when it crashes."""

    def __init__(self, settings: Settings, process: Process[Any, Any], network: Network) -> None:
        self.settings, self.clock = settings, PausableClock(network.loop)
        self._process = replace(bind_given(process, settings.given, settings.me), timers=settings.timers)
        self._network, self._store = network, Disk()
        self._link = SimulatedTransport(settings, network, self.clock)
        disk = NodeDisk(
            cast("Storage", self._store),
            {},
            WriteMonitor(settings.me, settings.config.state, self._process),
            merges=True,
        )
        super().__init__(settings, self._create_replica(), self._link, asyncio.get_running_loop().create_future(), disk)
        self.start()

    @property
    def is_running(self) -> bool:
        return self.settings.me in self._network.receivers

    def start(self) -> None:
        """Start from the state on the disk, unless the node is running."""
        if self.is_running:
            return
        if self.replica.failure is not None:
            self._attach(self._create_replica(), self._link, self._failed)
            self.blocks.attach(self.replica)
            self.withdrawal.attach(self.replica)
        self._network.receivers[self.settings.me] = lambda *packet: self.clock.happens(lambda: self._receive(*packet))
        self.replica.start()

    def crash(self) -> None:
        """Stop without a word to the peers, and cancel the leadership blocks."""
        self._network.receivers.pop(self.settings.me, None)
        self.replica.close()
        if self.replica.lease is not None:
            self.replica.lease.close()
        self.resume()

    def resume(self) -> None:
        self.clock.resume()
        self.check_leadership()

    def check_leadership(self) -> None:
        if not self.clock.is_paused or self.replica.token is None:
            super().check_leadership()

    def _create_replica(self) -> Replica:
        settings, process, lease = self.settings, self._process, None
        if settings.lease_terms is not None and process.confirmation is not None:
            is_proved = not process.confirmation.find_unmet(settings.sizes[process.kind])
            terms = settings.lease_terms if is_proved and settings.config.exclusive is not False else None
            lease = LeaseWorld(terms, self._store, self._send_lease_note, lambda: 0)
        world = World(
            self.clock,
            Random(self._network.random.getrandbits(64)),
            Promises(self._store, is_stored=False),
            self._link.send,
            self.check_leadership,
            self._fail,
            lease=lease,
            actions=settings.actions,
            stored=lambda: self.exchange.publish(),
        )
        return Replica(process, settings.me.number, settings.everyone, world)

    def _send_lease_note(self, to: int, note: bytes, payload: bytes) -> None:
        self._link.send(Name(self._process.kind, to), payload, note)

    def _receive(self, sender: Name, packet: bytes) -> None:
        note, payload = msgspec.msgpack.decode(packet)
        if note and not (self.replica.lease is not None and self.replica.lease.handle_note(sender.number, note)):
            self.announcer.leaders.handle_note(sender, note)
        if payload:
            self.replica.received(sender, payload)

    def _fail(self, error: Exception) -> None:
        raise NodeFailedError(f"{self.settings.me} has stopped: {error}") from error
