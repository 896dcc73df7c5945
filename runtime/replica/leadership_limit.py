"""Keep leadership from beginning or growing longer because of a step whose state is not on disk yet."""

from collections.abc import Callable
from functools import partial

from oneleader.runtime.persistence.write_queue import WriteBarrier
from oneleader.runtime.replica.lease.confirmation import NEVER


class LeadershipLimit:
    """The time until which a process may lead according to the steps that are on disk.

    `find_end` returns the end of leadership according to the latest step. `raised` is called when a write has raised
    the limit. A loss of leadership needs no write, so it is never delayed.
    """

    def __init__(self, writes: WriteBarrier, find_end: Callable[[], float], raised: Callable[[], None]) -> None:
        self.until = float("inf")
        self._writes, self._find_end, self._raised = writes, find_end, raised
        self._unwritten_steps = 0
        self._leaderships = 0

    def freeze(self, *, becomes_leader: bool) -> None:
        """Hold leadership at its present end. Call this before applying a step that has to wait for the disk."""
        self._unwritten_steps += 1
        self._leaderships += becomes_leader
        self.until = NEVER if becomes_leader else min(self.until, self._find_end())

    def raise_after_writes(self) -> None:
        """Let the step that has just been applied count, as soon as it is on disk."""
        self._writes.run_after_writes(partial(self._raise, self._leaderships, self._find_end()))

    def _raise(self, leadership: int, until: float) -> None:
        self._unwritten_steps -= 1
        if leadership == self._leaderships:
            self.until = until if self._unwritten_steps else float("inf")
            self._raised()
