"""Connections in memory, over which the real transport makes its handshakes and sends its frames."""

import asyncio
import errno
import os
from collections.abc import Callable
from random import Random
from typing import Any

from oneleader.runtime.simulation.world import Link, ProcessLoop
from oneleader.runtime.transport.addresses import Address
from oneleader.runtime.transport.connection import Connection
from oneleader.runtime.transport.dialling import await_handshake
from oneleader.runtime.transport.handshake import Refusal
from oneleader.runtime.transport.tcp import TcpTransport


class SimulatedNetwork:
    """The listening nodes and their connections, by the nodes' addresses."""

    def __init__(self, random: Random) -> None:
        self.random, self._link = random, Link()
        self.listeners: dict[Address, SimulatedTransport] = {}
        self.isolated: set[Address] = set()
        self.sockets: list[_Socket] = []

    def draw_delay(self) -> float:
        return self._link.delay(self.random)

    def is_cut(self, source: Address, target: Address) -> bool:
        return source in self.isolated or target in self.isolated

    async def is_dead(self, source: Address, target: Address) -> bool:
        """Return whether `target` would refuse a connection from `source`."""
        return not self.is_cut(source, target) and target not in self.listeners

    def isolate(self, address: Address) -> None:
        self.isolated.add(address)
        for socket in tuple(self.sockets):
            if address in (socket.getsockname(), socket.getpeername()):
                socket.abort()

    def heal(self) -> None:
        self.isolated.clear()
        for transport in self.listeners.values():
            transport.dial_now()

    def remove(self, address: Address) -> None:
        """Close the sockets of a process that has died. What it has already sent still arrives."""
        self.listeners.pop(address, None)
        for socket in tuple(self.sockets):
            if socket.getsockname() == address:
                socket.abort()


class SimulatedTransport(TcpTransport):
    """A transport that neither sends nor receives while its `clock` is paused."""

    def __init__(self, network: SimulatedNetwork, clock: ProcessLoop, *arguments: Any, **options: Any) -> None:
        self.network, self.clock = network, clock
        super().__init__(*arguments, **options)

    @property
    def address(self) -> Address:
        return self.cluster.listen

    def dial_now(self) -> None:
        for link in self._links.values():
            link.wanted.set()

    async def close(self) -> None:
        self.network.listeners.pop(self.address, None)
        await super().close()

    def _read_clock(self) -> float:
        return self.clock.time()

    async def _listen(self) -> None:
        self.network.listeners[self.address] = self

    async def _connect(self, connection: Connection, address: Address) -> None:
        await asyncio.sleep(self.network.draw_delay())
        listener, is_cut = self.network.listeners.get(address), self.network.is_cut(self.address, address)
        if is_cut or listener is None:
            number = errno.EHOSTUNREACH if is_cut else errno.ECONNREFUSED
            raise OSError(number, os.strerror(number))
        accepted = listener._create_connection(None)
        near, far = _Socket(self, connection), _Socket(listener, accepted)
        near.peer, far.peer = far, near
        accepted.connection_made(far)
        connection.connection_made(near)
        listener.tasks.start("accepts a connection", lambda: listener._accept(accepted))

    async def _accept(self, connection: Connection) -> None:
        if isinstance(outcome := await await_handshake(self._limits, connection, asyncio.sleep(0)), Refusal):
            self._on_refusal(None, connection.remote, outcome)


class _Socket(asyncio.Transport):
    """One end of a connection, which stands in for both asyncio's transport and its socket."""

    peer: _Socket

    def __init__(self, owner: SimulatedTransport, connection: Connection) -> None:
        super().__init__({"socket": self})
        self._owner, self._connection, self._loop = owner, connection, asyncio.get_running_loop()
        self._is_closed = False
        self._last_arrival = 0.0
        owner.network.sockets.append(self)

    def write(self, data: bytes | bytearray | memoryview) -> None:
        self._owner.clock.happens(lambda: None if self._is_closed else self._send(lambda: self.peer._read(bytes(data))))

    def close(self) -> None:
        if not self._is_closed:
            self._is_closed = True
            self._owner.network.sockets.remove(self)
            self._loop.call_soon(self._connection.connection_lost, None)
            self._send(self.peer.close)

    def abort(self) -> None:
        self.close()

    def is_closing(self) -> bool:
        return self._is_closed

    def _send(self, arrive: Callable[[], None]) -> None:
        self._last_arrival = max(self._last_arrival, self._loop.time() + self._owner.network.draw_delay())
        self._loop.call_at(self._last_arrival, self.peer._owner.clock.happens, arrive)

    def _read(self, data: bytes) -> None:
        while data and not self._is_closed:
            buffer = self._connection.get_buffer(len(data))
            size = min(len(buffer), len(data))
            buffer[:size], data = data[:size], data[size:]
            self._connection.buffer_updated(size)

    def getsockname(self) -> Address:
        return self._owner.address

    def getpeername(self) -> Address:
        return self.peer.getsockname()

    def fileno(self) -> int:
        return -1

    def setsockopt(self, *_: int) -> None:
        """Do nothing, because no kernel is involved."""

    def set_write_buffer_limits(self, high: int | None = None, low: int | None = None) -> None:
        """Do nothing, because the buffer never fills."""
