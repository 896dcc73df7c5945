"""Until when a search goes on."""

from __future__ import annotations

import time
from collections.abc import Callable
from dataclasses import dataclass


class OutOfTime(Exception):
    """The search has used the time that it was given."""


@dataclass(frozen=True)
class Deadline:
    """`at` is a time of `time.monotonic`, which is the same in all processes of a machine."""

    at: float = float("inf")

    def __reduce__(self) -> tuple[Callable[[float], Deadline], tuple[float]]:
        """Another machine is told how much time is left."""
        return within, (self.at - time.monotonic(),)

    @property
    def is_over(self) -> bool:
        return time.monotonic() > self.at

    def check(self) -> None:
        """Raises OutOfTime."""
        if self.is_over:
            raise OutOfTime


FOREVER = Deadline()


def within(seconds: float) -> Deadline:
    return Deadline(time.monotonic() + seconds)
