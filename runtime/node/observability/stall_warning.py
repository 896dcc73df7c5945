"""Warn when the event loop is blocked for long enough to cost a node its leadership."""

import logging
import time
from typing import Any

from oneleader.runtime.base.time_format import format_duration
from oneleader.runtime.protocol.process import Name, Process

log = logging.getLogger("oneleader")

WARNING_INTERVAL_SECONDS = 60.0
LONGER_STALL_FACTOR = 3


def find_leader_timeout(process: Process[Any, Any]) -> float:
    """Return the seconds of silence after which a leader may be replaced, or infinity if the spec does not say."""
    timer = process.until if process.confirmation is None else process.confirmation.within
    return float("inf") if timer is None else process.timers[timer].shortest


class StallWarning:
    """Counts the stalls of a node's event loop that last at least half of its lease, and logs some of them.

    A warning is repeated after a minute, or sooner for a stall that is much longer than the last reported one.
    """

    def __init__(self, me: Name, process: Process[Any, Any]) -> None:
        self.count = 0
        self._me = me
        self._timeout = find_leader_timeout(process)
        self._warned_at = float("-inf")
        self._warned_seconds = 0.0

    def record_delay(self, seconds: float) -> None:
        """Record that the loop ran a timer `seconds` late."""
        if seconds < self._timeout / 2:
            return
        self.count += 1
        now = time.monotonic()
        if now - self._warned_at >= WARNING_INTERVAL_SECONDS or seconds >= LONGER_STALL_FACTOR * self._warned_seconds:
            self._warned_at, self._warned_seconds = now, seconds
            log.warning(
                "the event loop of %s was blocked for at least %s, and a leader that is silent for %s is replaced. "
                "If the whole process was paused or short of CPU time, raise the timeouts. If your code shares that "
                "loop, use `Election` for work that blocks. A thread that the work starts outlives the leadership "
                "unless you wait for it",
                self._me,
                format_duration(seconds),
                format_duration(self._timeout),
            )
