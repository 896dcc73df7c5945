"""Keep the latest state of a process that a crash can no longer undo. Only this state may be shown to anyone."""

from collections.abc import Callable
from functools import partial
from typing import Any, NamedTuple

from oneleader.runtime.persistence.write_queue import WriteBarrier


class Checkpoint(NamedTuple):
    """The state after a step, and the number of times that the process had discarded its volatile state by then."""

    state: Any
    restarts: int = 0


class StoredState:
    """Follows the steps of a process as their writes end, and calls `advanced` each time."""

    def __init__(self, initial: Any, writes: WriteBarrier, advanced: Callable[[], None]) -> None:
        self.latest = Checkpoint(initial)
        self._writes, self._advanced = writes, advanced
        self._waiting: dict[int, Checkpoint] = {}

    def record_step(self, checkpoint: Checkpoint, store_count: int) -> None:
        """Show a step once the first `store_count` writes of the process are on disk.

        The steps that wait for the same write share an entry, so that a disk that hangs does not exhaust memory.
        """
        is_first = store_count not in self._waiting
        self._waiting[store_count] = checkpoint
        if is_first:
            self._writes.run_after_writes(partial(self._advance, store_count))

    def _advance(self, store_count: int) -> None:
        self.latest = self._waiting.pop(store_count)
        self._advanced()
