"""The outgoing path to one peer: its connection, if there is one, and the queue of payloads for it."""

import asyncio
from collections import deque
from collections.abc import Callable
from typing import Protocol

from oneleader.runtime.transport import NOTE
from oneleader.runtime.transport.handshake import Refusal
from oneleader.runtime.transport.limits import Limits
from oneleader.runtime.transport.stats import DropReason, Stats


class Outlet(Protocol):
    """The part of a connection that a link uses."""

    beside: bool
    """Whether the peer runs the predecessor spec, and so may not know every message."""

    @property
    def writable(self) -> bool:
        """Whether the connection accepts writes now. When it does so again, the link should be flushed."""
        ...

    def write(self, *bodies: bytes) -> None:
        """Send each body as one frame."""
        ...


class Link:
    """A bounded FIFO queue of payloads for one peer.

    At most `Limits.waiting` payloads are queued, each for at most `Limits.waiting_seconds`. The time limit does not
    apply before the first connection, because a protocol may send a message only once, at startup.
    """

    def __init__(
        self,
        limits: Limits,
        stats: Stats,
        clock: Callable[[], float],
        understood: Callable[[bytes], bool] = lambda _: True,
    ) -> None:
        self.outlet: Outlet | None = None
        self.wanted = asyncio.Event()
        """Set when the peer has just shown that it is up, so that it should be dialled at once."""
        self.trouble = ""
        """Why there is no connection to the peer, if known."""
        self.resolving: str | None = None
        """The host name that is being looked up, if any."""
        self.refusal: Refusal | None = None
        """How the last attempt to connect ended, if that was in a failed handshake."""
        self._queue: deque[tuple[float, bytes]] = deque()
        """The queued payloads, each with the time at which it was queued."""
        self._limits = limits
        self._stats = stats
        self._clock = clock
        self._understood = understood
        self._was_connected = False
        """Whether there has ever been a connection."""

    def send(self, payload: bytes, note: bytes = b"") -> None:
        """Send a payload now if possible, or else queue it. If the queue is full, drop its oldest payload.

        A `note` is sent just before the payload, or is lost if the payload has to wait.
        """
        outlet = self.outlet
        if outlet is not None and not self._queue and outlet.writable:
            self._write(outlet, payload, note)
            return
        self._drop_stale()
        self._queue.append((self._clock(), payload))
        if len(self._queue) > self._limits.waiting:
            self._queue.popleft()
            self._stats.dropped[DropReason.QUEUE_FULL] += 1

    def send_note(self, note: bytes) -> None:
        """Send a note if the peer is connected."""
        if self.outlet is not None and self.outlet.writable:
            self.outlet.write(NOTE + note)

    def flush(self) -> None:
        """Send queued payloads for as long as the connection accepts them."""
        self._drop_stale()
        outlet = self.outlet
        while outlet is not None and self._queue and outlet.writable:
            self._write(outlet, self._queue.popleft()[1])
        self._was_connected = self._was_connected or outlet is not None

    def _write(self, outlet: Outlet, payload: bytes, note: bytes = b"") -> None:
        if not outlet.beside or self._understood(payload):
            if note:
                outlet.write(NOTE + note, payload)
            else:
                outlet.write(payload)
            self._stats.sent += 1

    def _drop_stale(self) -> None:
        if not self._queue or not self._was_connected:
            return
        cutoff = self._clock() - self._limits.waiting_seconds
        while self._queue and self._queue[0][0] < cutoff:
            self._queue.popleft()
            self._stats.dropped[DropReason.STALE] += 1
