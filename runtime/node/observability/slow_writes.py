"""Measure a node's disk writes, and warn of those that are slow enough to endanger an election."""

import logging
import math
import time
from typing import Any, Final

from oneleader.runtime.base.time_format import format_duration
from oneleader.runtime.node.observability.stall_warning import (
    LONGER_STALL_FACTOR,
    WARNING_INTERVAL_SECONDS,
    find_leader_timeout,
)
from oneleader.runtime.protocol.process import Name, Process
from oneleader.runtime.replica.campaign import SLOW_WRITE_FRACTION
from oneleader.runtime.replica.counters import STORE_BOUNDS, Durations

log = logging.getLogger("oneleader")

ALWAYS_SLOW_SECONDS: Final = 1.0
NOT_RESPONDING: Final = "the disk is not responding"


class WriteMonitor:
    """The durations of one node's writes to `path`, including test writes.

    A warning is repeated after a minute, or sooner for a write that is much slower than the last reported one.
    """

    def __init__(self, me: Name, path: str, process: Process[Any, Any]) -> None:
        self.durations = Durations(STORE_BOUNDS)
        self.slow_count = 0
        self._me, self._path = me, path
        timeout = find_leader_timeout(process)
        self._too_slow_seconds = timeout if math.isfinite(timeout) else ALWAYS_SLOW_SECONDS
        self._slow_seconds = min(timeout * SLOW_WRITE_FRACTION, ALWAYS_SLOW_SECONDS)
        self.last_seconds = self._warned_seconds = 0.0
        self._warned_at = float("-inf")

    def record_write(self, seconds: float) -> None:
        """Record that a write took `seconds`."""
        self.durations.add(seconds)
        self.last_seconds = seconds
        if (problem := self.describe_slowness()) is None:
            return
        self.slow_count += 1
        now = time.monotonic()
        if now - self._warned_at >= WARNING_INTERVAL_SECONDS or seconds >= LONGER_STALL_FACTOR * self._warned_seconds:
            self._warned_at, self._warned_seconds = now, seconds
            log.warning("%s", problem)

    def explain_unfitness(self, current_seconds: float) -> str | None:
        """Return why a candidate could time out before this disk has stored a vote, or None if it is fast enough.

        `current_seconds` is how long the write that is in progress has lasted.
        """
        if self.last_seconds >= self._too_slow_seconds:
            return self.describe_slowness()
        is_stuck = current_seconds >= min(self._too_slow_seconds, ALWAYS_SLOW_SECONDS)
        return NOT_RESPONDING if is_stuck else None

    def describe_slowness(self) -> str | None:
        """Return the problem and its remedy if the last write was slow, and otherwise None."""
        if self.last_seconds < self._slow_seconds:
            return None
        return (
            f"the disk of {self._me} is slow: a write to {self._path} took {format_duration(self.last_seconds)}, "
            "which delays elections and can make them fail. Use a faster disk, or raise the timeouts"
        )
