"""Keep a successor from acting before a time that the leader has given to another process.

Such a process cannot be cancelled like a leadership block, so a leadership that ends early has to be waited out. An
assurance never outlasts the lease, which therefore covers it if the node dies or is cut off.
"""

import math
from collections.abc import Callable
from contextlib import suppress
from typing import Final

import msgspec

from oneleader.runtime.base.clock import Clock
from oneleader.runtime.persistence.storage import DurableStore, StorageError
from oneleader.runtime.replica.lease.confirmation import NEVER

DEFAULT_ASSURANCE_SECONDS: Final = 1.0
"""What a caller gets unless it asks for another time. Every hand-over may have to wait this long."""
STEPS_PER_SECOND: Final = 10_000
"""The resolution of an assurance."""
ROW: Final = "assures for"
"""The stored field with the most seconds that an assurance can outlast a crash. The lease layer has its own."""


class Assurances:
    """The times that one process has given out. Use it only from the process's event loop.

    `find_end` returns the loop time at which its confirmed leadership expires. `begin_block` keeps the lease layer
    from releasing the current session until its result is called. It is None if successors need no grants, in which
    case the process holds back its messages instead, because one of them may release a lock or start an election.
    """

    def __init__(
        self, loop: Clock, find_end: Callable[[], float], begin_block: Callable[[], Callable[[], None]] | None
    ) -> None:
        self._loop, self._find_end, self._begin_block = loop, find_end, begin_block
        self._until = NEVER
        self._is_binding = False
        """Whether the current leadership has given an assurance."""
        self._held: list[Callable[[], object]] = []
        self._holds = 0
        self._end_block: Callable[[], None] | None = None
        self._store: DurableStore | None = None
        self._longest_seconds = self._stored_seconds = 0.0

    def keep_across_crashes(self, store: DurableStore, longest_seconds: float) -> None:
        """Honor the assurances of a run that has crashed, in a spec whose next run may get the same lease back."""
        self._store = store
        self._longest_seconds = longest_seconds
        if (stored := store.load().get(ROW)) is not None:
            self._stored_seconds = msgspec.msgpack.decode(stored, type=float)
            self._until = self._loop.time() + self._stored_seconds

    def expect(self) -> bool:
        """Make a run after a crash wait out this run's assurances. Return whether that needs a write."""
        return self._record(max(self._longest_seconds, self._stored_seconds))

    def close(self) -> None:
        """Spare the next run its wait if every assurance has passed. Call this once the process has been closed."""
        if not self.measure_wait():
            self._record(0.0)

    def _record(self, seconds: float) -> bool:
        if self._store is None or seconds == self._stored_seconds:
            return False
        with suppress(StorageError):  # The node stops when it learns of the failure.
            self._store.store({ROW: msgspec.msgpack.encode(seconds)})
        self._stored_seconds = seconds
        return True

    def begin_leadership(self) -> None:
        """Bind a new leadership to any assurance that an earlier run has given."""
        self._is_binding |= self._store is not None and self.measure_wait() > 0

    def give(self, wanted_seconds: float = DEFAULT_ASSURANCE_SECONDS) -> float:
        """Return the seconds, up to `wanted_seconds`, for which no successor will act.

        The result is 0 unless the process leads. It is infinite, and binds nobody, if the spec sets no time limit.
        """
        end, now = self._find_end(), self._loop.time()
        if end == math.inf:
            return end
        seconds = math.floor(max(0.0, min(end - now, wanted_seconds)) * STEPS_PER_SECOND) / STEPS_PER_SECOND
        if seconds:
            if not self._is_binding and self._begin_block is not None:
                self._end_block = self._begin_block()
            self._is_binding = True
            self._until = max(self._until, now + seconds)
        return seconds

    def measure_wait(self) -> float:
        """Return the seconds until the last assurance has passed."""
        return max(0.0, self._until - self._loop.time())

    @property
    def is_pending(self) -> bool:
        """Whether a leadership has ended, and its successor is still kept waiting."""
        return self._holds > 0

    def end_leadership(self) -> None:
        """Begin the wait. Call this before anything tells another process that the leadership has ended."""
        if not self._is_binding:
            return
        end_block, self._end_block = self._end_block, None
        self._is_binding = False
        self._holds += 1
        if self.measure_wait():
            self._loop.call_at(self._until, self._release, end_block)
        else:
            self._release(end_block)

    def send(self, transmit: Callable[[], object]) -> None:
        """Call `transmit` now, or in order after the wait if the process has to hold back its messages."""
        if self._holds and self._begin_block is None:
            self._held.append(transmit)
        else:
            transmit()

    def discard_messages(self) -> None:
        """Lose the messages that were held back, because the process has failed."""
        self._held.clear()

    def _release(self, end_block: Callable[[], None] | None) -> None:
        self._holds -= 1
        if end_block is not None:
            end_block()
        while self._held and not self._holds:
            self._held.pop(0)()
