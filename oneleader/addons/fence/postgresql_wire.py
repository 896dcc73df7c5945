"""The parts of PostgreSQL's wire protocol that a proxy needs: connection startup and message framing."""

import struct
from collections.abc import Mapping

from oneleader.spec.immutable import immutable

CANCEL, TLS, GSS = 80877102, 80877103, 80877104
"""The codes of CancelRequest, SSLRequest and GSSENCRequest, which replace the version in a first message."""
TLS_REQUEST = struct.pack(">II", 8, TLS)
VERSION = 3
MAX_STARTUP_BYTES = 10_000
"""The maximum length of a startup message, as in PostgreSQL."""
KEY, ERROR, READY, AUTHENTICATION = b"K", b"E", b"Z", b"R"
"""The type bytes of BackendKeyData, ErrorResponse, ReadyForQuery and the authentication requests."""
INSPECTED_TYPES = KEY + ERROR + READY
SASL = struct.pack(">I", 10)
HEADER = struct.Struct(">cI")


class WireProtocolError(Exception):
    """The peer does not speak the PostgreSQL protocol."""


@immutable
class StartupMessage:
    """The first message of a connection: a protocol version or request code, and the payload."""

    code: int
    rest: bytes

    @property
    def packed(self) -> bytes:
        return struct.pack(">II", len(self.rest) + 8, self.code) + self.rest

    def with_settings(self, settings: Mapping[str, str]) -> StartupMessage:
        """Add session settings, which override those in the client's `options`.

        Raises:
            WireProtocolError: This is not a valid startup message of protocol version 3.
        """
        if self.code >> 16 != VERSION or not (self.rest == b"\0" or self.rest.endswith(b"\0\0")):
            raise WireProtocolError("invalid startup message: expected version 3 of the PostgreSQL protocol")
        encoded = b"".join(name.encode() + b"\0" + value.encode() + b"\0" for name, value in settings.items())
        return StartupMessage(self.code, self.rest[:-1] + encoded + b"\0")

    @property
    def asks_for(self) -> str:
        """The user and the database of the connection, for log messages."""
        parts = self.rest.decode("utf-8", "replace").split("\0")
        parameters = dict(zip(parts[::2], parts[1::2], strict=False))
        user = parameters.get("user", "")
        return f"user {user!a}, database {parameters.get('database', user)!a}"


def encode_cancel_request(key: bytes) -> bytes:
    """Return the CancelRequest for the connection that has this key."""
    return StartupMessage(CANCEL, key).packed


class MessageParser:
    """An incremental parser that finds the message boundaries in the server's byte stream."""

    def __init__(self) -> None:
        self._begun = b""
        self._left = 0
        self._kind = b""
        self._body: bytearray | None = None

    @property
    def between(self) -> bool:
        """Whether the stream is at a message boundary."""
        return not self._left and not self._begun

    def feed(self, data: bytes) -> list[tuple[bytes, bytes]]:
        """Return the type and body of each `INSPECTED_TYPES` message that `data` completes.

        Raise `WireProtocolError` on bad framing.
        """
        messages: list[tuple[bytes, bytes]] = []
        position = 0
        end = len(data)
        while position < end:
            if not self._left:
                if self._begun or end - position < HEADER.size:
                    taken = HEADER.size - len(self._begun)
                    self._begun += data[position : position + taken]
                    position += taken
                    if len(self._begun) < HEADER.size:
                        break
                    self._kind, length = HEADER.unpack(self._begun)
                    self._begun = b""
                else:
                    self._kind, length = HEADER.unpack_from(data, position)
                    position += HEADER.size
                if length < 4:
                    raise WireProtocolError("the upstream server does not speak the PostgreSQL protocol")
                self._left = length - 4
                self._body = bytearray() if self._kind in INSPECTED_TYPES else None
            after = min(position + self._left, end)
            if self._body is not None:
                self._body += data[position:after]
            self._left -= after - position
            position = after
            if self._body is not None and not self._left:
                messages.append((self._kind, bytes(self._body)))
        return messages


def encode_message(kind: bytes, body: bytes) -> bytes:
    return HEADER.pack(kind, len(body) + 4) + body


def without_binding(body: bytes) -> bytes:
    """Remove the channel-binding mechanisms from a SASL authentication request.

    The client's connection to the proxy has no TLS, so the client would treat such an offer as an attack.
    """
    if not body.startswith(SASL):
        return body
    mechanisms = [name for name in body[len(SASL) :].split(b"\0") if name and not name.endswith(b"-PLUS")]
    return SASL + b"".join(name + b"\0" for name in mechanisms) + b"\0"


def encode_fatal_error(code: str, said: str) -> bytes:
    """Encode a FATAL ErrorResponse with the SQLSTATE `code`."""
    fields = {b"S": "FATAL", b"V": "FATAL", b"C": code, b"M": said}
    return encode_message(ERROR, b"".join(name + text.encode() + b"\0" for name, text in fields.items()) + b"\0")


def parse_error_fields(error: bytes) -> dict[str, str]:
    """Parse the fields of an ErrorResponse. `C` is the SQLSTATE and `M` is the message."""
    return {part[:1].decode("latin-1"): part[1:].decode("utf-8", "replace") for part in error.split(b"\0") if part}
