"""Keep a node whose work keeps failing out of leadership for a while, but only as long as another node leads.

A spec that prefers the node would otherwise take the leadership from a working peer after every short pause.
"""

import math
from collections.abc import Callable
from typing import Final

from oneleader.runtime.base.clock import Call
from oneleader.runtime.base.time_format import format_duration
from oneleader.runtime.node.leadership.withdrawal import Cause, Withdrawal
from oneleader.runtime.replica.replica import Replica

CHECK_INTERVAL_SECONDS: Final = 0.1


class Rest:
    """The rest of one node. Use it only from the node's event loop.

    `is_leader_known` returns whether a peer has announced that it leads.
    """

    def __init__(
        self, get_replica: Callable[[], Replica], withdrawal: Withdrawal, is_leader_known: Callable[[], bool]
    ) -> None:
        self._get_replica, self._withdrawal, self._is_leader_known = get_replica, withdrawal, is_leader_known
        self._ends_at = self._led_at = -math.inf
        self._next_check: Call | None = None

    def begin(self, seconds: float) -> None:
        """Withdraw for at most `seconds`, if another node leads."""
        if self._next_check is not None:
            self._next_check.cancel()
        self._led_at = self._get_replica().clock.time()  # The successor may not have announced itself yet.
        self._ends_at = self._led_at + seconds
        if self._check():
            reason = f"its work keeps failing, so it lets another node lead for up to {format_duration(seconds)}"
            self._withdrawal.begin(Cause.REST, reason)

    def _check(self) -> bool:
        """End the rest or schedule the next check, and return whether the rest goes on."""
        replica = self._get_replica()
        now = replica.clock.time()
        if now < self._ends_at and replica.failure is None and self._follows_leader(replica, now):
            self._next_check = replica.clock.call_at(now + CHECK_INTERVAL_SECONDS, self._check)
            return True
        self._withdrawal.end(Cause.REST)
        return False

    def _follows_leader(self, replica: Replica, now: float) -> bool:
        """Return whether a peer leads, or has done so within an election timeout."""
        if (confirmation := replica.process.confirmation) is None:
            return self._is_leader_known()
        if self._is_leader_known():
            # Acknowledgements show a leader's silence sooner than announcements, but a withdrawn leader gets them too.
            self._led_at = max(self._led_at, replica.acknowledged_at)
        return now < self._led_at + replica.process.timers[confirmation.within].longest
