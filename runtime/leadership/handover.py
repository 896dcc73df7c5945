"""Pass leadership from a running node to one of its peers, and let the peers campaign first afterwards."""

from __future__ import annotations

import logging
from collections.abc import Callable

from oneleader.runtime.configuration.settings import Settings
from oneleader.runtime.coordination.transport import CoordinationTransport
from oneleader.runtime.process import Name
from oneleader.runtime.replica import Replica
from oneleader.runtime.step_down import CannotStepDownError, can_choose_successor, hand_over, hand_over_soon, resign
from oneleader.runtime.transport.tcp import TcpTransport

log = logging.getLogger("oneleader")

CAMPAIGN_DELAY_FACTOR = 2
"""After stepping down, a node waits this multiple of its longest timer before it campaigns again.

A lock service client waits this multiple of its shortest timer, because the other clients are either notified at once
or retry within that time.
"""


class Handover:
    """The ways in which one node gives up leadership. `list_successors` returns its peers, best first."""

    def __init__(
        self,
        settings: Settings,
        replica: Replica,
        transport: TcpTransport | CoordinationTransport,
        list_successors: Callable[[], list[Name]],
    ) -> None:
        self._settings, self._replica, self._transport = settings, replica, transport
        self._list_successors = list_successors

    def resign(self) -> bool:
        """Step down and delay the next campaign, with the result and the exceptions of `Node.resign`."""
        if not resign(self._replica, self._list_successors()):
            return False
        log.info("%s gave up leadership", self._settings.me)
        self.delay_campaign()
        return True

    async def transfer(self, to: str | None) -> bool:
        """Ask a peer to take over, with the result and the exceptions of `Node.transfer`."""
        process = self._replica.process
        if not can_choose_successor(process):
            raise CannotStepDownError(f"the spec of {process.protocol} has no input `transfer(to: {process.kind})`")
        peers = {str(name): name for name in self._settings.peers if name.kind == process.kind}
        if to is not None and to not in peers:
            raise ValueError(f"cannot transfer leadership to {to}: the peers are {', '.join(peers) or 'none'}")
        list_successors = self._list_successors if to is None else lambda: [peers[to]]
        if (successor := await hand_over_soon(self._replica, list_successors, self.find_longest_timeout())) is None:
            return False
        log.info("%s asked %s to take over leadership", self._settings.me, successor)
        self.delay_campaign()
        return True

    async def transfer_before_shutdown(self) -> bool:
        """Ask a connected peer to take over if the spec allows it within an election timeout, or else any peer.

        Return whether a connected peer was asked.
        """
        replica, seconds = self._replica, self.find_longest_timeout()

        def list_connected() -> list[Name]:
            peers = self._list_successors()
            return [peer for peer in peers if peer.kind == replica.process.kind and self._transport.connected(peer)]

        if not can_choose_successor(replica.process):
            return False
        if (successor := await hand_over_soon(replica, list_connected, seconds)) is None:
            hand_over(replica, self._list_successors())
        return successor is not None

    def delay_campaign(self, min_seconds: float = 0.0) -> None:
        """Delay this node's next campaign by at least `min_seconds`, so that other nodes go first."""
        self._replica.rest(max(min_seconds, CAMPAIGN_DELAY_FACTOR * self.find_longest_timeout()))
        if isinstance(self._transport, CoordinationTransport):
            self._transport.rest(max(min_seconds, CAMPAIGN_DELAY_FACTOR * min(self._list_timeouts(), default=0.0)))

    def find_longest_timeout(self) -> float:
        """Return the longest election timeout."""
        return max(self._list_timeouts(), default=0.0)

    def _list_timeouts(self) -> list[float]:
        """Return the longest duration of each timer that may time an election."""
        process = self._replica.process
        return [timer.longest for name, timer in process.timers.items() if name not in process.other_timers]
