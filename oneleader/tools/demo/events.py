"""Describe leadership changes by comparing successive snapshots of the nodes' tokens. This module does no I/O."""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from typing import NamedTuple


class CurrentLeader(NamedTuple):
    """A node that reports that it is the leader, and since when."""

    name: str
    token: int
    since: float


@dataclass
class LeadershipHistory:
    """The leadership history observed so far. Times are in seconds since the demo started."""

    leading: dict[str, tuple[int, float]] = field(default_factory=dict)
    """The token and start time of each node that claims to lead."""
    greatest: int = -1
    """The highest token that any leader has had."""
    vacant: float | None = 0.0
    """The time since which there has been no leader, or None if there is one."""

    def record_tokens(self, tokens: Mapping[str, int | None], now: float) -> Iterator[str]:
        """Record a snapshot of each node's token, and yield a sentence for each change."""
        for name, token in sorted(tokens.items(), key=lambda item: item[1] is not None):  # report former leaders first
            before = self.leading.get(name)
            if before is not None and token != before[0]:
                del self.leading[name]
                yield f"{name} no longer reports that it is the leader (it led for {now - before[1]:.2f} s)"
            if token is not None and (before is None or token != before[0]):
                self.leading[name] = (token, now)
                self.greatest = max(self.greatest, token)
                gap = f" after {now - self.vacant:.2f} s without a leader" if self.vacant is not None else ""
                yield f"{name} elected leader (token {token}){gap}"
                self.vacant = None
                if len(self.leading) > 1:
                    yield self.describe_rivals()
        if not self.leading and self.vacant is None:
            self.vacant = now

    def describe_rivals(self) -> str:
        """Describe the nodes that claim to lead at the same time."""
        by_token = sorted(self.leading, key=lambda node: self.leading[node][0])
        claimants = " and ".join(f"{name} (token {self.leading[name][0]})" for name in by_token)
        return f"{claimants} {'both' if len(by_token) == 2 else 'all'} claim to be the leader"

    def get_current_leader(self) -> CurrentLeader | None:
        """Return the name, token and start time of the leader with the highest token, if any."""
        if not self.leading:
            return None
        name = max(self.leading, key=lambda node: self.leading[node][0])
        return CurrentLeader(name, *self.leading[name])
