"""Leave the leadership to a healthy peer while a block is overdue or the work has stalled, but not to nobody.

The block may be waiting for something that needs a leader, so a cluster without one might never recover.
"""

import math
from collections.abc import Callable
from typing import Final

import msgspec

from oneleader.runtime.base.clock import Call
from oneleader.runtime.configuration.settings import Settings
from oneleader.runtime.coordination.transport import CoordinationTransport
from oneleader.runtime.node.leadership.open_terms import OpenTerms
from oneleader.runtime.node.leadership.progress import ProgressWatchdog
from oneleader.runtime.node.leadership.withdrawal import Cause, Withdrawal
from oneleader.runtime.protocol.notes import HealthQuery, HealthReport
from oneleader.runtime.protocol.process import Name
from oneleader.runtime.replica.replica import Replica
from oneleader.runtime.transport.tcp import TcpTransport

ASK_INTERVAL_SECONDS: Final = 0.5
PATIENCE_SECONDS: Final = 5.0
"""How long a node stays out of leadership after the last sign of a healthy peer. It covers a peer's slow disk."""
DISTRUST_SECONDS: Final = 60.0
"""How long a node disregards a peer that called itself healthy while no node led. Its spec may keep it from leading."""


class HealthPoll:
    """Asks and answers for one replica. Use it only from the node's event loop."""

    def __init__(
        self,
        settings: Settings,
        replica: Replica,
        transport: TcpTransport | CoordinationTransport,
        terms: OpenTerms,
        progress: ProgressWatchdog,
        withdrawal: Withdrawal,
        get_leader: Callable[[], str | None],
        election_seconds: float,
    ) -> None:
        self._settings, self._replica, self._transport = settings, replica, transport
        self._terms, self._progress, self._withdrawal = terms, progress, withdrawal
        self._get_leader = get_leader
        self._leaderless_limit = PATIENCE_SECONDS + 2 * election_seconds
        self._assumed_at = -math.inf
        """When the node last took a healthy peer for granted, without a report."""
        self._reported_at: dict[Name, float] = {}
        self._leaderless_since: dict[Name, float] = {}
        """Since when each peer has kept reporting that it is healthy, while this node gave way to nobody."""
        self._distrusted_until: dict[Name, float] = {}
        self._next_query: Call | None = None

    def begin(self) -> None:
        """Withdraw if a block is overdue, on the assumption that a peer is healthy."""
        if self._next_query is None:
            self._assumed_at = self._replica.clock.time()
            self._reported_at.clear()
            self._ask()

    def follow_stall(self) -> None:
        """Treat work that has stalled as an overdue block, until it recovers."""
        if self._describe_problem() is None:
            self._withdrawal.end(Cause.OVERDUE)
        else:
            self.begin()

    def _describe_problem(self) -> str | None:
        if self._terms.overdue:
            return f"its leadership block with token {self._terms.overdue[0].token} has not ended"
        return self._progress.stall

    def _ask(self) -> None:
        replica, transport, self._next_query = self._replica, self._transport, None
        if (problem := self._describe_problem()) is None or (replica.failure is not None and not replica.is_excluded):
            return
        now, has_peers = replica.clock.time(), True
        if isinstance(transport, TcpTransport):
            has_peers = any(peer.kind == self._settings.me.kind for peer in self._settings.peers)
            transport.note(msgspec.msgpack.encode(HealthQuery()))
        elif not transport.has_found_lock_free:
            # A lock service does not tell who is waiting. A withdrawn client keeps asking for the lock and returns it
            # at once, so the sign of a healthy peer is that the lock is taken.
            self._assumed_at = now
        self._next_query = replica.clock.call_at(now + ASK_INTERVAL_SECONDS, self._ask)
        if has_peers and now < max((self._assumed_at, *self._reported_at.values())) + PATIENCE_SECONDS:
            self._withdrawal.begin(Cause.OVERDUE, problem)
        else:
            self._withdrawal.end(Cause.OVERDUE)

    def handle_note(self, sender: Name, note: HealthQuery | HealthReport) -> None:
        """Count the report of `sender`, or answer its query if this node could lead."""
        if isinstance(note, HealthReport):
            self._record_report(sender)
        elif isinstance(self._transport, TcpTransport) and sender.kind == self._settings.me.kind and self._is_healthy():
            self._transport.send_note(sender, msgspec.msgpack.encode(HealthReport()))

    def _record_report(self, peer: Name) -> None:
        """Count on `peer`, unless it has left the cluster without a leader for long, as a witness does."""
        now, leader = self._replica.clock.time(), self._get_leader()
        if leader == str(peer):
            self._distrusted_until.pop(peer, None)
        if now < self._distrusted_until.get(peer, -math.inf):
            return
        previous, self._reported_at[peer] = self._reported_at.get(peer, -math.inf), now
        # An elected node announces itself only once this node's block has ended, or has had its time.
        is_led = leader is not None or self._replica.acknowledged_at > previous
        if is_led or now > previous + PATIENCE_SECONDS:
            self._leaderless_since[peer] = now
        elif now >= self._leaderless_since[peer] + self._leaderless_limit:
            self._distrusted_until[peer] = now + DISTRUST_SECONDS
            del self._reported_at[peer]

    def _is_healthy(self) -> bool:
        replica = self._replica
        takes_part = replica.failure is None and not replica.is_suspended and not replica.away
        return takes_part and not replica.withdrawn and self._describe_problem() is None
