"""Loopback listeners, one per copy, so that faults can be injected for each copy separately."""

import asyncio
import contextlib
import socket
import struct
from collections.abc import AsyncIterator, Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Protocol

from oneleader.addons.fault_injection.faults import FaultKind
from oneleader.addons.fault_injection.lease_api import Key
from oneleader.spec.immutable import immutable

STRONGEST = (
    FaultKind.SILENT,
    FaultKind.DOWN,
    FaultKind.LATE,
    FaultKind.MUTE,
    FaultKind.LOST,
    FaultKind.BUSY,
    FaultKind.ERROR,
)
"""The faults in order of precedence. Among simultaneous ones, the first hides the others."""
CHUNK_BYTES = 64 * 1024
RESETS = struct.pack("ii", 1, 0)


@dataclass
class Endpoint:
    port: int = 0
    requests: int = 0
    """The number of requests that show that the program uses this server."""
    others: set[str] = field(default_factory=set)
    """The requested paths that this server does not serve."""
    rejected: str = ""
    """The last write that the server rejected as invalid, with the reason."""
    identities: set[tuple[Key, str]] = field(default_factory=set)
    """The identities that this copy has written into Leases."""
    active_faults: list[FaultKind] = field(default_factory=list)
    late: float = 0
    """The delay of late replies, in seconds."""
    writers: set[asyncio.StreamWriter] = field(default_factory=set)
    tasks: set[asyncio.Task[None]] = field(default_factory=set)
    _server: asyncio.Server | None = None

    @property
    def kind(self) -> FaultKind | None:
        return next((kind for kind in STRONGEST if kind in self.active_faults), None)

    async def begin(self, kind: FaultKind, late: float = 0) -> None:
        self.late = late
        if kind is FaultKind.RESET:
            self.reset_connections()
        else:
            self.active_faults.append(kind)
        if kind is FaultKind.DOWN:
            self.close()
            self.reset_connections()

    async def end(self, kind: FaultKind) -> None:
        if kind in self.active_faults:
            self.active_faults.remove(kind)
        if kind is FaultKind.DOWN and FaultKind.DOWN not in self.active_faults:
            await self.open()

    def reset_connections(self) -> None:
        """Reset all connections, like a server that has forgotten them."""
        for writer in tuple(self.writers):
            connection: socket.socket = writer.get_extra_info("socket")
            with contextlib.suppress(OSError):
                connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, RESETS)
            writer.transport.abort()

    async def open(self) -> None:
        self._server = await asyncio.start_server(self._on_connect, sock=_bind_socket(self.port))

    def close(self) -> None:
        """Stop listening, so that new connections are refused."""
        if self._server is not None:
            self._server.close()

    def _on_connect(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        task = asyncio.ensure_future(self._handle_connection(reader, writer))
        self.tasks.add(task)
        task.add_done_callback(self.tasks.discard)

    async def _handle_connection(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self.writers.add(writer)
        try:
            await self.serve(reader, writer)
        except OSError:
            pass
        finally:
            self.writers.discard(writer)
            writer.close()

    async def serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        raise NotImplementedError


@immutable
class LaunchSettings:
    """The command and environment with which a copy finds its server."""

    command: tuple[str, ...]
    added: Mapping[str, str]
    """The environment variables to add."""
    removed: tuple[str, ...] = ()


class Server(Protocol):
    """The server that all copies of a program are tested against."""

    def create_endpoint(self) -> Endpoint: ...

    def build_launch_settings(self, front: Endpoint, command: tuple[str, ...], folder: Path) -> LaunchSettings: ...

    def get_lease_seconds(self) -> float | None:
        """Return the program's lease duration, if it is known."""

    def delete(self) -> None: ...


@contextlib.asynccontextmanager
async def listen_on_endpoint[SomeFront: Endpoint](front: SomeFront) -> AsyncIterator[SomeFront]:
    """Listen on a dedicated port while the context lasts."""
    with _bind_socket(0) as kept:  # reserve the port while connections are refused
        front.port = kept.getsockname()[1]
        await front.open()
        try:
            yield front
        finally:
            front.close()
            front.reset_connections()
            for task in tuple(front.tasks):
                task.cancel()
            await asyncio.gather(*front.tasks, return_exceptions=True)
            await asyncio.sleep(0)  # let the connections close


def _bind_socket(port: int) -> socket.socket:
    own = socket.socket()
    for option in (socket.SO_REUSEADDR, getattr(socket, "SO_REUSEPORT", None)):
        if option is not None:
            own.setsockopt(socket.SOL_SOCKET, option, 1)
    own.bind(("127.0.0.1", port))
    return own
