"""Notice that the leader's work has stopped reporting progress, as systemd's watchdog does for a service."""

import logging
import math
from collections.abc import Callable

from oneleader.runtime.base.clock import Call
from oneleader.runtime.base.time_format import format_duration
from oneleader.runtime.protocol.process import Name
from oneleader.runtime.replica.replica import Replica

log = logging.getLogger("oneleader")


def validate_limit(seconds: object) -> float:
    """Return the time until the next report, or raise `ValueError` if it is invalid."""
    if not isinstance(seconds, int | float) or not 0 < seconds < math.inf:
        raise ValueError(f"within: expected a positive number of seconds, got {seconds!r}")
    return seconds


class ProgressWatchdog:
    """The watchdog of one node, which the first report turns on. Use it only from the node's event loop.

    `changed` is called when the work stalls or recovers.
    """

    def __init__(self, me: Name, get_replica: Callable[[], Replica], changed: Callable[[], None]) -> None:
        self.stall: str | None = None
        """A clause that says how the work has stalled, or None if it has not."""
        self._me, self._get_replica, self._changed = me, get_replica, changed
        self._seconds: float | None = None
        self._token: int | None = None
        self._deadline: Call | None = None

    def report(self, within: float) -> None:
        """Record progress, and expect the next report `within` seconds from now or from the start of a leadership."""
        self._seconds = within
        self.restart()
        self.clear_stall()

    def follow_leadership(self, token: int | None) -> None:
        if token != self._token:
            self._token = token
            self.restart()

    def restart(self, delay: float = 0.0) -> None:
        """Give the work its whole time again, counted from `delay` seconds after now."""
        if self._deadline is not None:
            self._deadline.cancel()
            self._deadline = None
        if self._token is not None and self._seconds is not None:
            clock = self._get_replica().clock
            self._deadline = clock.call_at(clock.time() + delay + self._seconds, self._expire)

    def clear_stall(self) -> None:
        """Let the node lead again, because its work has recovered or has ended."""
        if self.stall is not None:
            self.stall = None
            self._changed()

    def _expire(self) -> None:
        self._deadline = None
        if self._seconds is not None and self._get_replica().failure is None:
            self.stall = f"its work with token {self._token} reported no progress for {format_duration(self._seconds)}"
            log.error("%s leaves the leadership to any healthy peer, because %s", self._me, self.stall)
            self._changed()
