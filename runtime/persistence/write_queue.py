"""Write a node's state in the background, and hold back everything that depends on it until it is on disk.

The node uses a new state at once, but nothing that follows from that state may leave the process before it has
been written. Writes reach the disk in order. A crash therefore looks to everyone else as if it had happened just before
the first unwritten change, and as if the messages that the node received after that had been lost.
"""

from collections import deque
from collections.abc import Callable, Mapping
from concurrent.futures import Future, wait
from dataclasses import dataclass, field
from typing import Any, Final, Protocol

from oneleader.runtime.base.clock import Clock
from oneleader.runtime.persistence.errors import StorageError

MAX_HELD_EFFECTS: Final = 10_000
"""The number of waiting effects above which messages are lost, so that a disk that hangs does not exhaust memory."""

Effect = Callable[[], object]


class WriteBarrier(Protocol):
    """Orders effects after the writes that were requested before them."""

    @property
    def is_writing(self) -> bool:
        """Whether an effect would have to wait."""
        ...

    def run_after_writes(self, effect: Effect, *, may_be_lost: bool = False) -> None:
        """Run `effect` once all earlier writes are on disk and all earlier effects have run.

        It never runs if one of those writes fails. If it `may_be_lost`, it is also dropped when too many are waiting.
        """


class NoPendingWrites:
    """The barrier of a store whose writes are complete when they return."""

    is_writing = False

    def run_after_writes(self, effect: Effect, *, may_be_lost: bool = False) -> None:
        """Run `effect` at once."""
        effect()


NO_PENDING_WRITES: Final[WriteBarrier] = NoPendingWrites()


@dataclass(eq=False)
class _Batch:
    changed: dict[str, bytes]
    effects: deque[Effect] = field(default_factory=deque)
    write: Future[Any] | None = None


class WriteQueue:
    """A `WriteBarrier`, and a `DurableStore` whose writes return before they are durable. Use it only from one loop.

    Args:
        fields: The fields on the disk.
        loop: The event loop.
        start_write: Starts to store some fields. Whoever passes this has to call `advance` when the write has ended.
        merges: Whether changes that wait for the disk share one write.
    """

    def __init__(
        self,
        fields: Mapping[str, bytes],
        loop: Clock,
        start_write: Callable[[Mapping[str, bytes]], Future[Any]],
        *,
        merges: bool = True,
    ) -> None:
        self.on_failure: Callable[[Exception], None] = lambda _: None
        """Called once if a write fails."""
        self._fields, self._loop, self._start_write, self._merges = dict(fields), loop, start_write, merges
        self._batches: deque[_Batch] = deque()
        self._held_count = 0
        self._refusal: str | None = None
        """Why nothing can be stored any more."""

    @property
    def is_writing(self) -> bool:
        """See `WriteBarrier`. This stays true after a write has failed."""
        return bool(self._batches) or self.is_closed

    @property
    def is_closed(self) -> bool:
        """Whether nothing can be stored any more, because a write has failed or `close` was called."""
        return self._refusal is not None

    @property
    def open_write(self) -> object | None:
        """An object that identifies the write which the next change would share, or None if it would need its own."""
        return self._batches[-1] if self._merges and self._batches and self._batches[-1].write is None else None

    def load(self) -> dict[str, bytes]:
        """Return the fields, including those that are not on disk yet."""
        return dict(self._fields)

    def store(self, changed: Mapping[str, bytes]) -> None:
        """Queue an atomic write of the given fields. Raise `StorageError` if an earlier write has failed."""
        if self._refusal is not None:
            raise StorageError(self._refusal)
        if not changed:
            return
        self._fields.update(changed)
        if self.open_write is not None:
            self._batches[-1].changed.update(changed)
        else:
            self._batches.append(_Batch(dict(changed)))
            self._advance_soon()  # One event often causes several changes, which can then share a write.

    def run_after_writes(self, effect: Effect, *, may_be_lost: bool = False) -> None:
        """See `WriteBarrier`."""
        if not self.is_writing:
            effect()
        elif self._batches and not (may_be_lost and self._held_count >= MAX_HELD_EFFECTS):
            self._batches[-1].effects.append(effect)
            self._held_count += 1

    def advance(self) -> None:
        """Run the effects of the writes that are complete, and then start the next write."""
        while self._batches:
            batch = self._batches[0]
            if batch.write is None:
                batch.write = self._start_write(batch.changed)
            if not batch.write.done():
                return
            if (error := batch.write.exception()) is not None:
                self._refuse_writes(str(error))
                self.on_failure(error if isinstance(error, StorageError) else StorageError(repr(error)))
            elif batch.effects:
                self._run_effect(batch.effects.popleft())
            else:
                self._batches.popleft()

    def block_until_written(self, deadline: float) -> None:
        """Block the event loop until all queued writes have ended, or until the loop time `deadline`."""
        self.advance()
        while self._batches and (write := self._batches[0].write) is not None:
            if not wait([write], max(0.0, deadline - self._loop.time())).done:
                return
            self.advance()

    def close(self) -> None:
        """Discard the writes that have not started and all waiting effects, as a crash would."""
        self._refuse_writes(self._refusal or "The state file was closed.")

    def _refuse_writes(self, reason: str) -> None:
        self._refusal = reason
        self._batches.clear()

    def _run_effect(self, effect: Effect) -> None:
        self._held_count -= 1
        try:
            effect()
        except BaseException:  # An application's callback must not hold up the other effects.
            self._advance_soon()
            raise

    def _advance_soon(self) -> None:
        self._loop.call_at(self._loop.time(), self.advance)
