"""The subset of the Redis protocol (RESP 2) that `runtime.coordination.redis` needs."""

import asyncio
import socket
import ssl
from collections.abc import Coroutine
from pathlib import Path
from typing import Any

from oneleader.runtime.coordination.common.tls import is_tls_rejection
from oneleader.runtime.coordination.service import RejectedError, UnavailableError
from oneleader.runtime.transport.addresses import Address

type Reply = int | str | list[Reply] | None
MAX_REPLY_BYTES = 1024 * 1024
"""The maximum size in bytes of one part of a reply."""
BLOCKING_TIMEOUT_SECONDS = 0.25
Peer = tuple[socket.AddressFamily, Any]
"""The family and the address of the socket to which a connection leads."""


class RedisReplyError(UnavailableError):
    """The server replied with an error."""

    def __init__(self, reply: str) -> None:
        super().__init__(f"Redis: {reply}")
        self.reply, self.code = reply, reply.partition(" ")[0]


class _BlockingStream:
    """A socket with the methods of asyncio's streams. They block the thread instead of suspending the coroutine."""

    def __init__(self, connected: socket.socket) -> None:
        self.transport = self
        self._socket, self._file = connected, connected.makefile("rb")
        self._unsent = b""

    def write(self, data: bytes) -> None:
        self._unsent += data

    async def readuntil(self, separator: bytes) -> bytes:
        if self._unsent:
            data, self._unsent = self._unsent, b""
            self._socket.sendall(data)
        if not (line := self._file.readline(MAX_REPLY_BYTES)).endswith(separator):
            raise EOFError
        return line

    async def readexactly(self, size: int) -> bytes:
        if len(data := self._file.read(size)) < size:
            raise EOFError
        return data

    def abort(self) -> None:
        self._file.close()
        self._socket.close()


class Connection:
    """A connection that carries one request at a time. Its methods raise `UnavailableError` on failure.

    A caller that stops waiting for a reply must close the connection.
    """

    def __init__(
        self, reader: asyncio.StreamReader | _BlockingStream, writer: asyncio.StreamWriter | _BlockingStream
    ) -> None:
        self._reader, self._writer = reader, writer
        self.peer: Peer | None = None
        if isinstance(writer, asyncio.StreamWriter) and (address := writer.get_extra_info("peername")):
            self.peer = writer.get_extra_info("socket").family, address

    async def ask(self, *words: str | int) -> Reply:
        """Send a command and return its reply. Raise `RedisReplyError` for an error reply."""
        self.send(*words)
        return await self.receive()

    def send(self, *words: str | int) -> None:
        parts = [str(word).encode() for word in words]
        self._writer.write(b"*%d\r\n" % len(parts) + b"".join(b"$%d\r\n%s\r\n" % (len(word), word) for word in parts))

    async def receive(self) -> Reply:
        """Wait for the next reply, or for the next message of a subscription."""
        try:
            return await self._read_reply()
        except (OSError, ValueError, EOFError) as error:
            raise _describe_failure("the connection to Redis failed", error) from error

    def close(self) -> None:
        self._writer.transport.abort()

    async def _read_reply(self) -> Reply:
        line = await self._reader.readuntil(b"\r\n")
        kind, rest = line[:1], line[1:-2]
        match kind:
            case b"+":
                return rest.decode()
            case b"-":
                raise RedisReplyError(rest.decode("utf-8", "replace"))
            case b":":
                return int(rest)
            case b"$" if int(rest) < 0:
                return None
            case b"$" if int(rest) <= MAX_REPLY_BYTES:
                return (await self._reader.readexactly(int(rest) + 2))[:-2].decode("utf-8", "replace")
            case b"*" if 0 <= int(rest) <= MAX_REPLY_BYTES:
                return [await self._read_reply() for _ in range(int(rest))]
        raise ValueError(f"unexpected reply from Redis: {line[:60]!r}")


async def connect(server: Address | Path, tls: ssl.SSLContext | None) -> Connection:
    """Connect to a TCP address or a Unix socket, or raise `UnavailableError`."""
    try:
        if isinstance(server, Path):
            return Connection(*await asyncio.open_unix_connection(server))
        return Connection(*await asyncio.open_connection(server.host, server.port, ssl=tls))
    except (OSError, UnicodeError) as error:
        raise _describe_failure(str(server), error) from error


async def connect_blocking(server: Address | Path, tls: ssl.SSLContext | None, peer: Peer) -> Connection:
    """Return a connection for `run_blocking`. `peer` is that of an earlier connection, since DNS has no timeout."""
    connected = socket.socket(peer[0])
    try:
        connected.settimeout(BLOCKING_TIMEOUT_SECONDS)
        connected.connect(peer[1])
        if isinstance(server, Address):
            connected.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            connected = connected if tls is None else tls.wrap_socket(connected, server_hostname=server.host)
    except OSError as error:
        connected.close()
        raise _describe_failure(str(server), error) from error
    return Connection(stream := _BlockingStream(connected), stream)


def run_blocking[ResultT](coroutine: Coroutine[Any, Any, ResultT]) -> ResultT:
    """Run a coroutine that uses only blocking connections, and so never suspends."""
    try:
        coroutine.send(None)
    except StopIteration as end:
        result: ResultT = end.value
        return result
    raise AssertionError("the coroutine needs an event loop")


def _describe_failure(context: str, error: Exception) -> UnavailableError:
    kind = RejectedError if is_tls_rejection(error) else UnavailableError
    return kind(f"{context}: {str(error) or type(error).__name__}")
