"""One TCP connection, which performs a handshake and then carries frames until it breaks or is closed."""

import asyncio
import ssl
from collections.abc import Callable
from typing import Any, Protocol, assert_never, cast

from oneleader.runtime.base.private_sockets import close_on_fork
from oneleader.runtime.protocol.process import Name
from oneleader.runtime.transport import link_checks
from oneleader.runtime.transport.frames import Frames, frame
from oneleader.runtime.transport.handshake import (
    HANDSHAKE_BYTES,
    Handshake,
    Incarnation,
    Refusal,
    advance_handshake,
    opening,
)
from oneleader.runtime.transport.limits import Limits
from oneleader.runtime.transport.sockets import is_itself, tune
from oneleader.runtime.transport.stats import DropReason, Reason

_READ_BYTES = 8 * 1024
_WRITE_BYTES = 64 * 1024
"""The write buffer's high-water mark. Further payloads wait in the `Link`, where they are counted and bounded."""
_HANDSHAKE_REASONS = {
    DropReason.OVERSIZE: Reason.OVERSIZE,
    DropReason.MALFORMED: Reason.MALFORMED,
    DropReason.UNFINISHED: Reason.TIMEOUT,
}


class Owner(Protocol):
    """Receives a connection's events. All methods are called from the event loop."""

    def on_open(self, connection: Connection) -> None:
        """Handle a new connection whose peer is not known yet."""
        ...

    def on_established(self, connection: Connection) -> None:
        """Handle a completed handshake. `connection.peer` is now set."""
        ...

    def on_payload(self, connection: Connection, payload: bytes) -> None:
        """Handle an incoming payload."""
        ...

    def on_writable(self, connection: Connection) -> None:
        """Resume sending on an established connection that accepts writes again."""
        ...

    def on_invalid_data(self, connection: Connection, reason: DropReason) -> None:
        """Handle invalid data from the other side. The connection has already been closed."""
        ...

    def on_close(self, connection: Connection, broken: bool) -> None:
        """Handle the end of an opened connection. It is `broken` if it was established and not closed by this node."""
        ...


class Connection(asyncio.BufferedProtocol):
    """A one-way connection: payloads go only from the node that dialled to the node that accepted.

    It reads into its own small buffer, because asyncio would otherwise allocate 256 KiB for each message.
    """

    def __init__(self, owner: Owner, limits: Limits, begin: Callable[[Any], Handshake]) -> None:
        """Create a connection. `begin` starts the handshake, given the result of `SSLSocket.getpeercert`."""
        self.peer: Name | None = None
        self.dialled = False
        self.met: int | None = None
        """The birth by which the peer knows this node's state."""
        self.beside = False
        """Whether the dialled peer runs the predecessor spec. See `Cluster.beside`."""
        self.remote = "?"
        self.settled: asyncio.Future[Name | Refusal] = asyncio.get_running_loop().create_future()
        """The outcome of the handshake."""
        self.gone = asyncio.Event()
        self.unusable = asyncio.Event()
        """Set while the connection is silent, and once it is gone."""
        self.incarnation = Incarnation()
        self.linked: frozenset[Name] | None = None
        """The peers that the other side listed in its last ping."""
        self.is_superseded = False
        """Whether the other side hung up because another process has this node's name."""
        self._quiet_checks = 0
        """The checks since the last sign of life."""
        self._owner = owner
        self._limits = limits
        self._start_handshake = begin
        self._handshake: Handshake | None = None
        self._transport: asyncio.Transport | None = None
        self._closing = False
        self._paused = False
        self._frames = Frames(HANDSHAKE_BYTES)
        self._buffer = memoryview(bytearray(_READ_BYTES))
        self._frame_timeout: asyncio.TimerHandle | None = None

    # Called by the owner

    @property
    def made(self) -> bool:
        """Whether a connection was made at all, including the TLS handshake if TLS is used."""
        return self._transport is not None

    @property
    def writable(self) -> bool:
        """Whether a write would be sent promptly."""
        is_open = self._transport is not None and not self._transport.is_closing()
        return self.peer is not None and is_open and not self._closing and not self._paused

    def write(self, *bodies: bytes) -> None:
        """Send each body as one frame."""
        assert self._transport is not None
        self._transport.write(b"".join(map(frame, bodies)))

    def check(self, ping: bytes) -> None:
        """Count one check of an established connection, and ask for a sign of life if this node dialled."""
        self._quiet_checks += 1
        if self._quiet_checks >= link_checks.SILENT_CHECKS:
            self.unusable.set()
        if self.dialled and self.writable:
            self.write(ping)

    def close(self) -> None:
        """Flush pending data and close. The connection is not reported as broken."""
        self._closing = True
        if self._transport is not None:
            self._transport.close()

    def dismiss(self) -> None:
        """Tell a superseded caller to hang up, and ignore it. Closing at once could reset it before it has read why."""
        self.write(link_checks.SUPERSEDED)
        self._closing = True
        if self._frame_timeout is not None:
            self._frame_timeout.cancel()
        self._frame_timeout = asyncio.get_running_loop().call_later(self._limits.handshake_seconds, self._abort)

    def abort(self) -> None:
        """Close immediately. The connection is not reported as broken."""
        self._closing = True
        self._abort()

    # Called by the event loop

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        """Start the handshake, now that TCP and any TLS are established."""
        self._transport = cast("asyncio.Transport", transport)
        self._owner.on_open(self)
        if self._closing:
            self._abort()
            return
        raw_socket = transport.get_extra_info("socket")
        close_on_fork(raw_socket)
        try:
            self.remote = address_text(raw_socket.getpeername())
            is_self_connection = is_itself(raw_socket)
            tune(raw_socket, self._limits.dead_link_seconds)
        except OSError:  # the connection is already closed
            self._abort()
            return
        if is_self_connection:
            self._settle(Refusal(Reason.GONE, "no process is listening"))
            self.abort()
            return
        self._transport.set_write_buffer_limits(high=_WRITE_BYTES)
        self._handshake = self._start_handshake(transport.get_extra_info("peercert"))
        self.dialled = self._handshake.dialled is not None
        if (greeting := opening(self._handshake)) is not None:
            self.write(greeting)

    def get_buffer(self, sizehint: int) -> memoryview:
        """Return a memoryview, because asyncio's TLS slices the buffer and would write into a bytearray's copy."""
        return self._buffer

    def buffer_updated(self, nbytes: int) -> None:
        """Process the received bytes, handling each complete frame."""
        if self._closing:
            return
        self._frames.add(self._buffer[:nbytes])
        got_frame = False
        while not self._is_closing() and (body := self._frames.take()) is not None:
            got_frame = True
            if self._handshake is not None:
                self._advance_handshake(self._handshake, body)
            else:
                self._handle_frame(body)
        if not self._is_closing():
            self._quiet_checks = 0
            self.unusable.clear()
            if self._frames.invalid_length is not None:
                self._abort_on_bad_frame(DropReason.OVERSIZE if self._frames.invalid_length else DropReason.MALFORMED)
            else:
                self._update_frame_timeout(got_frame)

    def pause_writing(self) -> None:
        """Stop writing, because the other side reads too slowly."""
        self._paused = True

    def resume_writing(self) -> None:
        """Resume writing, because the other side has caught up."""
        self._paused = False
        if self.writable:
            self._owner.on_writable(self)

    def eof_received(self) -> None:
        """Abort the connection. The other side has stopped sending, so there is no point in flushing."""
        if self._closing:  # asyncio's TLS calls this during `close`, and fails if it is aborted in the middle
            asyncio.get_running_loop().call_soon(self._abort)
        else:
            self._abort()

    def connection_lost(self, exc: Exception | None) -> None:
        """Clean up and notify the owner."""
        self._frames = Frames(0)
        if self._frame_timeout is not None:
            self._frame_timeout.cancel()
        reason = Reason.TLS if isinstance(exc, ssl.SSLError) else Reason.GONE
        self._settle(Refusal(reason, str(exc or "connection closed")))
        self.gone.set()
        self.unusable.set()
        self._owner.on_close(self, broken=self.peer is not None and not self._closing)

    def _handle_frame(self, body: bytes) -> None:
        if self.dialled:
            if body == link_checks.SUPERSEDED:
                self.is_superseded = True
                self.abort()
            elif body != link_checks.PONG:  # The accepting side must not send payloads.
                self._abort_on_bad_frame(DropReason.MALFORMED)
        elif body.startswith(link_checks.PING):
            self.linked = link_checks.decode_ping(body)
            if self.writable:
                self.write(link_checks.PONG)
        else:
            self._owner.on_payload(self, body)

    def _is_closing(self) -> bool:
        return self._closing

    def _abort(self) -> None:
        if self._transport is not None:
            self._transport.abort()

    def _advance_handshake(self, handshake: Handshake, body: bytes) -> None:
        turn = advance_handshake(handshake, body)
        if turn.say is not None:
            self.write(turn.say)
        match turn.then:
            case Handshake():
                self._handshake = turn.then
            case Refusal():
                self._settle(turn.then)
                self.close()
            case Name():
                self.peer = turn.then
                self.met = turn.met
                self.beside, self.incarnation = turn.beside, turn.incarnation
                self._handshake = None
                self._frames.limit = self._limits.frame_bytes
                self._settle(turn.then)
                self._owner.on_established(self)
            case _:
                assert_never(turn.then)

    def _settle(self, outcome: Name | Refusal) -> None:
        if not self.settled.done():
            self.settled.set_result(outcome)

    def _update_frame_timeout(self, got_frame: bool) -> None:
        """Maintain the timeout within which a partly received frame has to be completed."""
        if self._frame_timeout is not None and (got_frame or not self._frames.held):
            self._frame_timeout.cancel()
            self._frame_timeout = None
        if self._frames.held and self._frame_timeout is None:
            loop = asyncio.get_running_loop()
            self._frame_timeout = loop.call_later(
                self._limits.frame_seconds, self._abort_on_bad_frame, DropReason.UNFINISHED
            )

    def _abort_on_bad_frame(self, reason: DropReason) -> None:
        self.abort()
        if self.peer is None:
            self._settle(Refusal(_HANDSHAKE_REASONS[reason], "invalid handshake"))
        else:
            self._owner.on_invalid_data(self, reason)


def address_text(address: object) -> str:
    """Format a socket address as `host:port`, ignoring the extra fields of an IPv6 address."""
    match address:
        case (str() as host, int() as port, *_):
            return f"[{host}]:{port}" if ":" in host else f"{host}:{port}"
        case _:
            return "?"
