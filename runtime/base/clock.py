"""The clock interface that a process needs from an event loop. Both asyncio and the simulated loop implement it."""

import time
from collections.abc import Callable
from typing import Any, Protocol


class Call(Protocol):
    """A handle for a scheduled callback."""

    def cancel(self) -> None: ...

    def when(self) -> float: ...


class Clock(Protocol):
    """A monotonic clock, in seconds."""

    def time(self) -> float: ...

    def call_at(self, when: float, callback: Callable[..., Any], *args: Any) -> Call: ...


CLOCK_TOLERANCE_SECONDS = 0.01
"""The tolerance, in seconds, when comparing two clocks that were read one after the other."""


def get_suspended_seconds() -> float:
    """Return the seconds that this machine has spent suspended since boot, which Linux's monotonic clock omits.

    The result is never an overestimate. It is 0 on systems that do not report it.
    """
    with_suspension = getattr(time, "CLOCK_BOOTTIME", None)
    return 0.0 if with_suspension is None else time.clock_gettime(with_suspension) - time.monotonic()
