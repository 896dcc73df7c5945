"""Find the members that hang. Their connections stay open, and followers otherwise exchange no messages."""

import asyncio
import time
from collections.abc import Callable, Iterable

import msgspec

from oneleader.runtime.protocol.notes import Probe
from oneleader.runtime.protocol.process import Name

TIMEOUT_SECONDS = 2.0
INTERVAL_SECONDS = 0.05


class Prober:
    """Sends and answers the probes of one node. `tell` sends a note to all peers."""

    def __init__(self, me: Name, tell: Callable[[bytes], None]) -> None:
        self._number, self._tell = me.number, tell
        self._heard_at: dict[int, float] = {}

    def greeting(self) -> bytes:
        """Return the note that tells a new peer that this node answers probes."""
        return msgspec.msgpack.encode(Probe(self._number, wants_reply=False))

    def handle_note(self, probe: Probe) -> None:
        """Record that a peer runs, and answer it if it asks."""
        self._heard_at[probe.sender] = time.monotonic()
        if probe.wants_reply:
            self._tell(self.greeting())

    async def find_silent(self, peers: Iterable[Name]) -> set[Name]:
        """Return those of the peers that are known to answer probes, but do not answer now."""
        started = time.monotonic()
        silent = {peer for peer in peers if peer.number in self._heard_at}
        for _ in range(round(TIMEOUT_SECONDS / INTERVAL_SECONDS)):
            if silent:
                self._tell(msgspec.msgpack.encode(Probe(self._number, wants_reply=True)))
                await asyncio.sleep(INTERVAL_SECONDS)
                silent = {peer for peer in silent if self._heard_at[peer.number] < started}
        return silent
