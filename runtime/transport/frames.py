"""Length-prefixed framing: each body is preceded by its length as four big-endian bytes.

This module does no I/O, and no input makes it raise.
"""

_HEADER = 4
MAX_FRAME_BYTES = 2 ** (8 * _HEADER) - 1


def frame(body: bytes) -> bytes:
    """Return `body` with its length prefix. It must have between 1 and `MAX_FRAME_BYTES` bytes."""
    return len(body).to_bytes(_HEADER, "big") + body


class Frames:
    """An incremental parser that splits a byte stream into frame bodies.

    `limit` is the maximum length of a body, and may be changed between calls to `take`. A longer or empty body
    invalidates the stream, because the start of the next frame is then unknown. From then on, the parser returns and
    buffers nothing. It never buffers more than one incomplete frame plus the most recently added bytes.
    """

    __slots__ = ("_at", "_held", "invalid_length", "limit")

    def __init__(self, limit: int) -> None:
        self.limit = limit
        self.invalid_length: int | None = None
        """The invalid length that made the parser give up, if any."""
        self._held = bytearray()
        self._at = 0

    def add(self, data: bytes | bytearray | memoryview) -> None:
        """Append the next bytes of the stream."""
        if self.invalid_length is None:
            self._held += data

    def take(self) -> bytes | None:
        """Return the next complete body, or None if there is none yet or the stream is invalid."""
        begin = self._at + _HEADER
        if len(self._held) < begin:
            self._discard_consumed()
            return None
        length = int.from_bytes(self._held[self._at : begin], "big")
        if not 0 < length <= self.limit:
            self.invalid_length = length
            self._at = len(self._held)
            self._discard_consumed()
            return None
        end = begin + length
        if len(self._held) < end:
            self._discard_consumed()
            return None
        self._at = end
        return bytes(memoryview(self._held)[begin:end])

    @property
    def held(self) -> int:
        """The number of buffered bytes that are waiting for the rest of their frame."""
        return len(self._held) - self._at

    def _discard_consumed(self) -> None:
        """Discard the consumed bytes. This runs once per added chunk, so a chunk is not moved once per frame."""
        if self._at:
            del self._held[: self._at]
            self._at = 0
