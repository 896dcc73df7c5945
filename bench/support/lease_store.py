"""A store that checks the fencing tokens of writes and records which writes it accepted and rejected."""

import asyncio
import time
from dataclasses import dataclass, field

import msgspec

from oneleader.runtime.fencing import Fence, Fenced


class Write(msgspec.Struct, frozen=True):
    """A write request. `believed` is whether the writer still considered itself the holder when it sent the write."""

    node: str
    token: int
    believed: bool


@dataclass(frozen=True)
class ReceivedWrite:
    """A received write, its arrival time and whether it was accepted."""

    write: Write
    at: float
    taken: bool


@dataclass
class Store:
    """A server that records all writes in order of arrival."""

    seen: list[ReceivedWrite] = field(default_factory=list)
    port: int = 0
    connected: int = 0
    _fence: Fence = field(default_factory=Fence)
    _more: asyncio.Event = field(default_factory=asyncio.Event)

    async def serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self.connected += 1
        try:
            while line := await reader.readline():
                self._take(msgspec.json.decode(line, type=Write))
                writer.write(b"\n")
        except ConnectionError, msgspec.DecodeError:
            pass  # the client was killed
        finally:
            self.connected -= 1
            writer.close()

    def _take(self, write: Write) -> None:
        try:
            self._fence.check(write.token)
            taken = True
        except Fenced:
            taken = False
        self.seen.append(ReceivedWrite(write, time.monotonic(), taken))
        self._more.set()

    async def wait_for_accepted(self, after: int, above: int) -> ReceivedWrite:
        """Wait for the first accepted write, from index `after` on, whose token is greater than `above`."""
        while True:
            for seen in self.seen[after:]:
                if seen.taken and seen.write.token > above:
                    return seen
            after = len(self.seen)
            self._more.clear()
            await self._more.wait()

    def has_monotonic_tokens(self) -> bool:
        """Return whether the tokens of the accepted writes never decrease."""
        tokens = [seen.write.token for seen in self.seen if seen.taken]
        return tokens == sorted(tokens)
