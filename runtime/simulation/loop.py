"""A discrete-event loop, whose virtual clock jumps to the next scheduled callback."""

import heapq
from collections.abc import Callable
from typing import Any


class ScheduledCall:
    """A callback that is scheduled for a given time."""

    __slots__ = ("_arguments", "_callback", "_when")

    def __init__(self, when: float, callback: Callable[..., Any], arguments: tuple[Any, ...]) -> None:
        self._when = when
        self._callback: Callable[..., Any] | None = callback
        self._arguments = arguments

    def when(self) -> float:
        return self._when

    def cancel(self) -> None:
        self._callback = None

    def run(self) -> None:
        if self._callback is not None:
            self._callback(*self._arguments)


class VirtualLoop:
    """An event loop on virtual time, which never waits and runs only its own callbacks.

    Callbacks that are due at the same time run in the order in which they were scheduled.
    """

    def __init__(self) -> None:
        self._now = 0.0
        self._due: list[tuple[float, int, ScheduledCall]] = []
        self._count = 0

    def time(self) -> float:
        return self._now

    def call_at(self, when: float, callback: Callable[..., Any], *args: Any) -> ScheduledCall:
        due = ScheduledCall(max(when, self._now), callback, args)
        self._count += 1
        heapq.heappush(self._due, (due._when, self._count, due))
        return due

    def call_later(self, delay: float, callback: Callable[..., Any], *args: Any) -> ScheduledCall:
        return self.call_at(self._now + delay, callback, *args)

    def run(self, until: float, enough: Callable[[], bool] = lambda: False) -> bool:
        """Run the callbacks due up to `until`, stopping early once `enough()` is true.

        Return whether it became true.
        """
        while not enough():
            if not self._due or self._due[0][0] > until:
                self._now = max(self._now, until)
                return enough()
            self._now, _, due = heapq.heappop(self._due)
            due.run()
        return True
