"""Deadlines for the invariant search."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager

from oneleader.modelcheck.base.timeout import interrupt_after
from oneleader.spec.immutable import immutable


class DeadlineExceededError(Exception):
    """The search has exceeded its deadline."""


@immutable
class Deadline:
    """A point in time on the `time.monotonic` clock, which all processes of a machine share."""

    at: float = float("inf")

    def __reduce__(self) -> tuple[Callable[[float], Deadline], tuple[float]]:
        """Pickle the remaining time, because another machine has a different clock."""
        return deadline_after, (self.at - time.monotonic(),)

    @property
    def is_over(self) -> bool:
        return time.monotonic() > self.at

    def extend(self, seconds: float) -> Deadline:
        """Return a deadline that is later by `seconds`."""
        return Deadline(self.at + seconds)

    def check(self) -> None:
        """Raise DeadlineExceededError if the deadline has passed."""
        if self.is_over:
            raise DeadlineExceededError


NO_DEADLINE = Deadline()


def deadline_after(seconds: float) -> Deadline:
    return Deadline(time.monotonic() + seconds)


@contextmanager
def enforce_deadline(deadline: Deadline) -> Iterator[None]:
    """Raise DeadlineExceededError in the block when the deadline passes, even if the block does not check it."""
    deadline.check()
    remaining = 0.0 if deadline == NO_DEADLINE else max(deadline.at - time.monotonic(), 0.001)
    alarm = None
    try:
        with interrupt_after(remaining) as alarm:
            yield
    except KeyboardInterrupt:
        if alarm is None or alarm.has_rung:
            raise DeadlineExceededError from None
        raise
