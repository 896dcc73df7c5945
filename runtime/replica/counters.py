"""Counters and histograms for a process and a node. Each update costs only an addition or two."""

from bisect import bisect_left
from collections import Counter
from dataclasses import dataclass, field

from oneleader.runtime.replica.lease.confirmation import NEVER

STORE_BOUNDS = (0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0)
INPUT_BOUNDS = (*STORE_BOUNDS, 2.5, 5.0, 10.0)
ELECTION_BOUNDS = (0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 5.0, 10.0, 30.0)


class Durations:
    """A non-cumulative histogram of durations in seconds.

    Each bound is the inclusive upper limit of a bucket. The last bucket counts durations above all bounds.
    """

    def __init__(self, bounds: tuple[float, ...]) -> None:
        self.bounds = bounds
        self.counts = [0] * (len(bounds) + 1)
        self.total = 0.0

    def add(self, seconds: float) -> None:
        self.counts[bisect_left(self.bounds, seconds)] += 1
        self.total += seconds


class Elections:
    """Election outcomes, as far as one process can observe them.

    An election starts when the election timer (the one within which a leader must be confirmed) expires on a
    non-leader. It counts as `won` when the protocol makes the process leader, as `lost` when the process
    acknowledges another leader, and as `again` when the timer expires again before either. A protocol without such a
    timer counts only wins.
    """

    def __init__(self) -> None:
        self.ended = {"won": 0, "lost": 0, "again": 0}
        self.took = Durations(ELECTION_BOUNDS)
        """The time from the first timeout until leadership was confirmed."""
        self.since: float | None = None
        """When the timer first expired. None unless an election is in progress, or is won but not yet confirmed."""

    def record_timeout(self, now: float) -> None:
        if self.since is None:
            self.since = now
        else:
            self.ended["again"] += 1

    def record_win(self) -> None:
        self.ended["won"] += 1

    def record_confirmation(self, now: float) -> None:
        """Record that this process's leadership has been confirmed."""
        if self.since is not None:
            self.took.add(now - self.since)
            self.since = None

    def record_loss(self) -> None:
        self.ended["lost"] += 1
        self.since = None

    def record_resignation(self) -> None:
        """Record that this process is no longer leader, whether or not its leadership was ever confirmed."""
        self.since = None


@dataclass
class Counts:
    """The event counts of one process since it started."""

    steps: Counter[str] = field(default_factory=Counter)
    timeouts: Counter[str] = field(default_factory=Counter)
    sent: Counter[str] = field(default_factory=Counter)
    received: Counter[str] = field(default_factory=Counter)
    unreadable: int = 0
    elections: Elections = field(default_factory=Elections)
    shortened_timers: int = 0
    input_waits: Durations = field(default_factory=lambda: Durations(INPUT_BOUNDS))


class LeadershipTime:
    """The total time for which a node has had confirmed leadership."""

    def __init__(self) -> None:
        self.seconds = 0.0
        self._since: float | None = None
        self._until = NEVER

    def update(self, now: float, until: float) -> None:
        """Record that, as of `now`, leadership is confirmed until `until`.

        Call this whenever the deadline changes. However late the call is, the previous period is counted only up to its
        own deadline.
        """
        if self._since is not None:
            self.seconds += max(0.0, min(now, self._until) - self._since)
        self._since, self._until = (now, until) if until > now else (None, NEVER)
