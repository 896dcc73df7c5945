"""The interface through which a node exchanges messages with its cluster, over a real or a simulated network.

A transport may lose payloads, and does so when a peer is down. It never forges or duplicates one, and it delivers each
sender's payloads in the order in which they were sent.
"""

from collections.abc import Callable
from typing import Protocol

from oneleader.runtime.protocol.process import Name
from oneleader.runtime.transport.stats import Stats

type Received = Callable[[Name, bytes], None]
"""A callback that receives a sender and its payload. It may raise only `MalformedPayloadError`."""

type Noted = Callable[[Name, bytes], None]
"""A callback that receives a sender and its note. It may raise only `MalformedPayloadError`."""

NOTE = b"\xc1"
"""The prefix that marks a note. No payload starts with it, because MessagePack never uses this byte.

Notes are the messages that are not in the spec. `runtime.protocol.notes` lists them.
"""

type Broken = Callable[[Name], None]
"""A callback for when an established connection to or from a peer breaks.

This hints that the peer has died, but does not prove it. It is not called again for that peer until a new connection
has been established.
"""


class MalformedPayloadError(Exception):
    """A payload cannot be decoded. It is dropped and counted. Unless it is a note, its connection is closed."""


class Transport(Protocol):
    """Carries a node's messages.

    The callbacks are passed to the constructor. They are called only between `start` and `close`, in the event loop's
    thread.
    """

    @property
    def stats(self) -> Stats:
        """The transport's counters. This is always the same object, which is updated in place."""
        ...

    async def start(self) -> None:
        """Start listening and connecting. Call this only once. Raise `OSError` if listening fails."""
        ...

    async def close(self) -> None:
        """Close all connections, waiting briefly for data that was already handed to them."""
        ...

    def send(self, to: Name, payload: bytes) -> None:
        """Send a payload to a peer now if possible, or else when it reconnects. This never blocks.

        Each peer has a bounded queue. When it is full, the oldest payload is dropped, as is any that has waited too
        long. A payload that is too large, or is sent after `close`, is dropped too. Drops are counted and raise
        nothing.

        Raises:
            ValueError: `to` is not a peer.
        """
        ...

    def connected(self, peer: Name) -> bool:
        """Return whether a payload for `peer` would be sent at once. This does not guarantee delivery."""
        ...
