"""A proxy next to the application that adds this host's fencing token to each PostgreSQL connection.

The triggers in `postgresql.sql` compare the tokens, so safety does not depend on how soon the proxy learns of a new
leader. The proxy only ensures that no connection stays open with a token that will never be accepted again.
"""

import asyncio
import contextlib
import logging
import ssl
from collections.abc import AsyncIterator, Awaitable, Callable

from oneleader.addons.fence.leadership import Leadership
from oneleader.addons.fence.postgresql_wire import (
    AUTHENTICATION,
    CANCEL,
    ERROR,
    GSS,
    HEADER,
    KEY,
    MAX_STARTUP_BYTES,
    READY,
    TLS,
    TLS_REQUEST,
    MessageParser,
    StartupMessage,
    WireProtocolError,
    encode_cancel_request,
    encode_fatal_error,
    encode_message,
    parse_error_fields,
    without_binding,
)
from oneleader.runtime.transport.addresses import Address
from oneleader.runtime.transport.dialling import describe_os_error
from oneleader.spec.immutable import immutable

log = logging.getLogger("oneleader")

SETTING = "oneleader.token"
NOBODY = "none"
"""The token of a host that is not the leader. Triggers reject it, even those that allow writes without a token."""
REFUSALS = frozenset(("OL400", "OL412", "OL428"))
"""The SQLSTATE codes that the triggers raise."""
CHUNK_BYTES = 64 * 1024
CONNECT_TIMEOUT_SECONDS = 10.0
"""The timeout in seconds for connecting to the server."""
STARTUP_TIMEOUT_SECONDS = 60.0
"""The timeout in seconds for a client's startup message, as in PostgreSQL."""
SHUTDOWN_GRACE_SECONDS = 10.0
"""The grace period in seconds for open transactions when the proxy shuts down."""
STOPPED = "the fencing proxy is shutting down"
FINAL_MESSAGE_SECONDS = 1.0
"""The time in seconds that a client has to read the final message."""
type Stream = tuple[asyncio.StreamReader, asyncio.StreamWriter]


@immutable
class Server:
    """The upstream server. `tls` is None for a plain connection. Unless TLS is `needed`, the server may decline it."""

    address: Address
    tls: ssl.SSLContext | None = None
    needed: bool = False


class ServerUnreachableError(Exception):
    """The server cannot be reached, or the connection does not meet the requirements."""


@contextlib.asynccontextmanager
async def open_token_proxy(
    server: Server, sidecar: str
) -> AsyncIterator[Callable[[asyncio.StreamReader, asyncio.StreamWriter], Awaitable[None]]]:
    """Yield a client handler for `asyncio.start_server`. Open sessions are closed when the context exits."""
    sessions: set[_Session] = set()
    tasks: set[asyncio.Task[object]] = set()

    def on_change() -> None:
        ended = [open_session for open_session in sessions if open_session.close_if_stale(leadership.token)]
        if ended:
            log.info("leadership changed; connections closed: %d", len(ended))

    async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        task = asyncio.current_task()
        assert task is not None
        tasks.add(task)
        try:
            async with asyncio.timeout(STARTUP_TIMEOUT_SECONDS):
                beginning = await _beginning(reader, writer)
            if beginning.code == CANCEL:
                await _cancel(server, beginning.packed)
                return
            session = _Session(beginning, await leadership.fetch_token(), (reader, writer), server)
            sessions.add(session)
            try:
                await session.run()
            finally:
                sessions.discard(session)
        except WireProtocolError as problem:
            _close(writer, encode_fatal_error("08P01", str(problem)))
        except ServerUnreachableError as problem:
            log.warning("%s", problem)
            _close(writer, encode_fatal_error("08001", str(problem)))
        except OSError, TimeoutError, asyncio.IncompleteReadError:
            pass  # the client disconnected or timed out
        finally:
            _close(writer)
            tasks.discard(task)

    leadership = Leadership(sidecar, on_change)
    watching = asyncio.create_task(leadership.watch())
    try:
        yield serve
    finally:
        for open_session in tuple(sessions):
            open_session.finish()
        if tasks:
            await asyncio.wait(tasks, timeout=SHUTDOWN_GRACE_SECONDS)
        for open_session in tuple(sessions):
            open_session.terminate(STOPPED)
        if tasks:
            await asyncio.wait(tasks, timeout=FINAL_MESSAGE_SECONDS)
        for task in (watching, *tasks):
            task.cancel()
        await asyncio.gather(watching, *tasks, return_exceptions=True)
        await leadership.close()


async def _beginning(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> StartupMessage:
    """Read the client's startup message, declining any encryption request.

    Raise `WireProtocolError` if it is invalid.
    """
    while True:
        length = int.from_bytes(await reader.readexactly(4))
        if not 8 <= length <= MAX_STARTUP_BYTES:
            raise WireProtocolError("invalid PostgreSQL startup message")
        code = int.from_bytes(await reader.readexactly(4))
        beginning = StartupMessage(code, await reader.readexactly(length - 8))
        if code not in (TLS, GSS):
            return beginning
        writer.write(b"N")


async def _connect(server: Server) -> Stream:
    """Connect to the server, or raise `ServerUnreachableError`."""
    try:
        async with asyncio.timeout(CONNECT_TIMEOUT_SECONDS):
            reader, writer = await asyncio.open_connection(*server.address)
            try:
                if server.tls is not None:
                    await _encrypt(server, server.tls, reader, writer)
            except BaseException:
                writer.transport.abort()
                raise
            return reader, writer
    except TimeoutError:
        raise ServerUnreachableError(f"timed out connecting to {server.address}") from None
    except ssl.SSLError as problem:
        raise ServerUnreachableError(
            f"{server.address}: {getattr(problem, 'verify_message', None) or problem}"
        ) from None
    except (OSError, UnicodeError) as problem:  # UnicodeError means an invalid host name
        raise ServerUnreachableError(f"cannot reach {server.address}: {describe_os_error(problem)}") from None


async def _encrypt(
    server: Server, tls: ssl.SSLContext, reader: asyncio.StreamReader, writer: asyncio.StreamWriter
) -> None:
    """Negotiate TLS.

    Raise `ServerUnreachableError` if the reply is invalid or required TLS is declined, or `OSError`.
    """
    writer.write(TLS_REQUEST)
    answer = await reader.read(2)  # a second byte would come from a man in the middle
    if answer == b"S":
        await writer.start_tls(tls, server_hostname=server.address.host)
    elif answer != b"N":
        raise ServerUnreachableError(f"{server.address} is not a PostgreSQL server")
    elif server.needed:
        raise ServerUnreachableError(f"{server.address} does not support TLS, which --sslmode requires")


async def _cancel(server: Server, request: bytes) -> None:
    reader, writer = await _connect(server)
    try:
        writer.write(request)
        await reader.read(1)  # the server closes the connection once it has read the request
    finally:
        writer.close()


def _close(writer: asyncio.StreamWriter, last: bytes = b"") -> None:
    """Close a connection, and abort it if the peer does not read the remaining data in time."""
    if not writer.is_closing():
        writer.write(last)
        writer.close()
        asyncio.get_running_loop().call_later(FINAL_MESSAGE_SECONDS, writer.transport.abort)


class _Session:
    """A client connection, which lasts only as long as the token with which it started."""

    def __init__(self, beginning: StartupMessage, token: int | None, client: Stream, server: Server) -> None:
        self._beginning = beginning
        self._began = self._token = token
        self._questions, self._client = client
        self._server = server
        self._to_server: asyncio.StreamWriter | None = None
        self._messages = MessageParser()
        self._key: bytes | None = None
        self._idle = False
        """Whether the client has received its reply and no transaction is open."""
        self._finishing = False
        self._cancels = False
        """Whether an abandoned statement is still running and has to be cancelled."""

    def close_if_stale(self, token: int | None) -> bool:
        """Close the connection if the token has changed, and return whether it was closed.

        A connection that has a token closes at once, because the new leader waits for its open transaction. Any other
        closes when it is idle.
        """
        self._token = token
        is_idle = self._idle and self._messages.between
        if self._client.is_closing():
            return False
        if self._finishing and is_idle:
            self.terminate(STOPPED)
        elif token != self._began and (self._began is not None or is_idle):
            had = "no token" if self._began is None else f"token {self._began}"
            has = "is no longer the leader" if token is None else f"is now the leader with token {token}"
            self.terminate(f"this host {has}, but this connection has {had}; reconnect")
        return self._client.is_closing()

    def finish(self) -> None:
        """Close the connection as soon as it is idle."""
        self._finishing = True
        self.close_if_stale(self._token)

    def terminate(self, why: str) -> None:
        """Close the connection with the error that PostgreSQL sends at shutdown, which connection pools recognize."""
        _close(self._client, encode_fatal_error("57P01", why) if self._messages.between else b"")
        self._cancels = not self._idle
        if self._to_server is not None:
            self._to_server.transport.abort()

    async def run(self) -> None:
        """Relay messages in both directions until the connection closes.

        Raises:
            ServerUnreachableError: The connection to the server failed.
            WireProtocolError: A peer violated the protocol.
            OSError: A connection broke.
        """
        setting = {SETTING: NOBODY if self._began is None else str(self._began)}
        beginning = self._beginning.with_settings(setting)
        replies, self._to_server = await _connect(self._server)
        try:
            if self._client.is_closing():
                return
            self._to_server.write(beginning.packed)
            await self._relay_authentication(replies)
            relay_task = asyncio.create_task(self._relay_requests(self._to_server))
            try:
                while (data := await replies.read(CHUNK_BYTES)) and not self._client.is_closing():
                    self._relay_reply(data)
                    await self._client.drain()
            finally:
                relay_task.cancel()
        finally:
            self._to_server.close()
            if self._cancels and self._key is not None:
                await _cancel(self._server, encode_cancel_request(self._key))

    async def _relay_authentication(self, answers: asyncio.StreamReader) -> None:
        """Relay the server's messages up to its first authentication request or error."""
        kind = b""
        while kind not in (AUTHENTICATION, ERROR):
            try:
                kind, length = HEADER.unpack(await answers.readexactly(HEADER.size))
                if not 4 <= length <= MAX_STARTUP_BYTES:
                    raise ServerUnreachableError(f"{self._server.address} is not a PostgreSQL server")
                body = await answers.readexactly(length - 4)
            except asyncio.IncompleteReadError:
                raise ServerUnreachableError(f"{self._server.address} closed the connection") from None
            self._relay_reply(encode_message(kind, without_binding(body) if kind == AUTHENTICATION else body))

    async def _relay_requests(self, server: asyncio.StreamWriter) -> None:
        with contextlib.suppress(OSError):  # the server's final message still has to be read
            while data := await self._questions.read(CHUNK_BYTES):
                self._idle = False
                server.write(data)
                await server.drain()
        server.close()

    def _relay_reply(self, data: bytes) -> None:
        for kind, body in self._messages.feed(data):
            if kind == KEY:
                self._key = body
            elif kind == READY:
                self._idle = body == b"I"
            elif (error := parse_error_fields(body)).get("C") in REFUSALS:
                text = "".join(char if char.isprintable() else "?" for char in error.get("M", ""))
                log.warning("%s: write rejected: %s", self._beginning.asks_for, text)
        self._client.write(data)
        self.close_if_stale(self._token)
