"""Compute when a process's leadership expires, on a clock that accounts for system suspend."""

from collections.abc import Callable
from typing import Any

from oneleader.runtime.base.clock import CLOCK_TOLERANCE_SECONDS
from oneleader.runtime.protocol.process import Process
from oneleader.runtime.replica.environment import World
from oneleader.runtime.replica.leadership_limit import LeadershipLimit
from oneleader.runtime.replica.lease.confirmation import NEVER, AcknowledgementLog
from oneleader.runtime.replica.lease.layer import LeaseLayer
from oneleader.runtime.replica.timers import Timers


class LeadershipExpiry:
    """The earliest of the ends that acknowledgements, grants, the spec's timer and pending writes set to leadership.

    `get_lease` returns the lease layer if the process needs its grants, and otherwise None. `renewed` is called when a
    completed write may have moved the end.
    """

    def __init__(
        self,
        process: Process[Any, Any],
        me: int,
        timers: Timers,
        world: World,
        is_quorum: Callable[[frozenset[int]], bool],
        get_lease: Callable[[], LeaseLayer | None],
        renewed: Callable[[], None],
    ) -> None:
        self._process, self._me, self._timers, self._world = process, me, timers, world
        self._is_quorum, self._get_lease = is_quorum, get_lease
        self._suspended = world.suspended()
        self.limit = LeadershipLimit(world.writes, lambda: self._find_lease_end() + self._suspended, renewed)
        self.acknowledgements: AcknowledgementLog | None = None
        """None if the spec does not confirm leadership with a quorum."""
        if process.confirmation is not None:
            lasts = process.timers[process.confirmation.within].shortest
            self.acknowledgements = AcknowledgementLog(me, lasts, is_quorum)

    def find_end(self) -> float:
        """Return the loop time until which a leader may act. Safe to call from any thread."""
        # The limit is read last, because a step in another thread lowers it before it lengthens the lease.
        return min(self._find_lease_end(), self.limit.until - self._suspended) - self._measure_new_suspend()

    def read_clock(self) -> float:
        """Read the clock, and account for any system suspend, during which a leader may have been deposed."""
        now = self._world.loop.time()
        missed = self._measure_new_suspend()
        if missed:
            if self.acknowledgements is not None:
                self.acknowledgements.shift_back(missed)
            if self._process.timed or self._process.until is not None:
                self._timers.shift_back(missed)
            self._suspended += missed  # last, so that other threads can only underestimate the lease
            self._world.loop.call_at(now, self._world.changed)
        return now

    def read_lease_clock(self) -> float:
        """Read the clock of the lease layer, which keeps running during a system suspend."""
        return self.read_clock() + self._suspended

    def is_renewed_only_by_peers(self) -> bool:
        """Return whether only replies can lengthen leadership. The messages that they answer waited for the disk."""
        confirmation = self._process.confirmation
        has_fixed_quorums = confirmation is not None and confirmation.own_quorum is None
        return has_fixed_quorums and self._process.until is None and not self._is_quorum(frozenset({self._me}))

    def _find_lease_end(self) -> float:
        """Return the loop time until which the acknowledgements, grants and timers would let a leader act."""
        confirmed = float("inf") if self.acknowledgements is None else self.acknowledgements.until
        if (lease := self._get_lease()) is not None:
            confirmed = min(confirmed, lease.until - self._suspended)
        if self._process.until is None:
            return confirmed
        deadline = self._timers.deadline(self._process.until)
        return NEVER if deadline is None else min(deadline, confirmed)

    def _measure_new_suspend(self) -> float:
        """Return the seconds of system suspend that have not been accounted for yet."""
        missed = self._world.suspended() - self._suspended
        return missed if missed > CLOCK_TOLERANCE_SECONDS else 0.0
