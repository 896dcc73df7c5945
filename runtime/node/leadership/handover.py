"""Pass leadership from a running node to one of its peers, and let the peers campaign first afterwards.

In most specs, the input `transfer` ends the leadership. In others it only begins a *gradual* hand-over, during which
the node still leads, for example so that its application can finish a batch.
"""

import asyncio
import contextlib
import logging
from collections.abc import Callable
from dataclasses import dataclass, field

from oneleader.runtime.base.clock import Call
from oneleader.runtime.base.time_format import format_duration
from oneleader.runtime.configuration.settings import Settings
from oneleader.runtime.coordination.transport import CoordinationTransport
from oneleader.runtime.protocol.process import Name
from oneleader.runtime.protocol.steps import Impossible
from oneleader.runtime.replica.replica import Replica
from oneleader.runtime.replica.step_down import (
    TRANSFER,
    CannotStepDownError,
    can_choose_successor,
    hand_over,
    hand_over_soon,
    resign,
)
from oneleader.runtime.transport.tcp import TcpTransport

log = logging.getLogger("oneleader")

CAMPAIGN_DELAY_FACTOR = 2
"""After stepping down, a node waits this multiple of its longest timer before it campaigns again.

A lock service client waits this multiple of its shortest timer, because the other clients are either notified at once
or retry within that time.
"""


@dataclass
class _GradualHandover:
    token: int
    deadline: Call
    successor: Name | None
    """None until the spec has accepted one."""
    search: asyncio.Task[None] | None = None
    ended: asyncio.Event = field(default_factory=asyncio.Event)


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
        self._loop = asyncio.get_running_loop()
        self.limit_seconds = settings.config.parse_handover()
        self._may_wait = settings.config.handover is not None or bool(replica.process.outputs)
        """Whether the application expects `resign` and a shutdown to wait. Others rely on an immediate end."""
        self._is_gradual = False
        """Whether `transfer` has ever been seen to leave this node the leader."""
        self._pending: _GradualHandover | None = None

    @property
    def is_pending(self) -> bool:
        """Whether a gradual hand-over is in progress."""
        return self._pending is not None

    def follow_leadership(self) -> None:
        """End the hand-over of a leadership that is over. Call this after every change or renewal."""
        if (pending := self._pending) is not None and self._replica.token != pending.token:
            self._end_pending()
            self.delay_campaign()
        # The guard of `transfer` may be false for a moment, just when `resign` has to know whether waiting is useful.
        if not self._is_gradual and self._replica.leading() is not None:
            self._is_gradual = self._would_still_lead()

    def resign(self) -> bool:
        """Begin a gradual hand-over or else step down, with the result and the exceptions of `Node.resign`."""
        if (token := self._replica.token) is None:
            return False
        if not self._may_wait:
            return self.step_down()
        if self._pending is not None:
            return True
        if not self.may_be_gradual():
            return self.step_down()
        self._await_end(token, hand_over(self._replica, self._list_connected()))
        return True

    def step_down(self) -> bool:
        """End the leadership at once and delay the next campaign. May raise `CannotStepDownError`."""
        if not resign(self._replica, self._list_successors()):
            return False
        log.info("%s gave up leadership", self._settings.me)
        self.delay_campaign()
        return True

    async def wait(self) -> None:
        """Wait until no gradual hand-over is in progress."""
        if self._pending is not None:
            await self._pending.ended.wait()

    async def drain(self) -> bool:
        """Hand over completely if that takes several steps, and return whether it did."""
        if not self._may_wait or (self._pending is None and not self.may_be_gradual()):
            return False
        self.resign()
        await self.wait()
        return True

    async def transfer(self, to: str | None) -> bool:
        """Ask a peer to take over, with the result and the exceptions of `Node.transfer`."""
        process = self._replica.process
        if not can_choose_successor(process):
            raise CannotStepDownError(f"the spec of {process.protocol} has no input `transfer(to: {process.kind})`")
        peers = {str(name): name for name in self._settings.peers if name.kind == process.kind}
        if to is not None and to not in peers:
            raise ValueError(f"cannot transfer leadership to {to}: the peers are {', '.join(peers) or 'none'}")
        pending, token = self._pending, self._replica.token
        if pending is not None and pending.successor is not None and to in (None, str(pending.successor)):
            return True
        list_successors = self._list_successors if to is None else lambda: [peers[to]]
        if (successor := await hand_over_soon(self._replica, list_successors, self.find_longest_timeout())) is None:
            return False
        self._await_end(token, successor)
        return True

    async def transfer_before_shutdown(self) -> bool:
        """Ask a connected peer to take over if the spec allows it within an election timeout, or else any peer.

        Return whether a connected peer was asked.
        """
        replica, seconds = self._replica, self.find_longest_timeout()
        if not can_choose_successor(replica.process):
            return False
        if await self.drain():
            return True
        if (successor := await hand_over_soon(replica, self._list_connected, seconds)) is None:
            hand_over(replica, self._list_successors())
        return successor is not None

    def may_transfer(self, successor: Name) -> bool:
        """Return whether the spec allows a transfer to `successor` now. This takes no step."""
        replica = self._replica
        try:
            step = replica.process.inputs[TRANSFER](replica.me, replica.everyone, replica.state, successor.number)
        except Impossible:  # The real step reports this.
            return True
        return step is not None

    def _list_connected(self) -> list[Name]:
        kind = self._replica.process.kind
        return [peer for peer in self._list_successors() if peer.kind == kind and self._transport.connected(peer)]

    def _would_still_lead(self) -> bool:
        """Return whether `transfer` is enabled, and would leave this node the leader. This takes no step."""
        replica, process = self._replica, self._replica.process
        if replica.token is not None and can_choose_successor(process):
            with contextlib.suppress(Impossible):  # The real step reports this.
                for peer in replica.everyone[process.kind] - {replica.me}:
                    if step := process.inputs[TRANSFER](replica.me, replica.everyone, replica.state, peer):
                        before = process.leader(replica.me, replica.everyone, replica.state)
                        return process.leader(replica.me, replica.everyone, step.state) == before
        return False

    def may_be_gradual(self) -> bool:
        """Return whether a hand-over that began now would leave this node the leader at first."""
        is_gradual = self._replica.token is not None and (self._is_gradual or self._would_still_lead())
        return is_gradual and self.limit_seconds > 0 and bool(self._list_connected())

    def _await_end(self, token: int | None, successor: Name | None) -> None:
        """Give the leadership with `token` its time to end, and look for a successor if there is none yet."""
        if successor is not None:
            log.info("%s asked %s to take over leadership", self._settings.me, successor)
        if token is None or self._replica.token != token:
            self.delay_campaign()
        elif self._pending is not None:
            self._pending.successor = successor
        else:
            deadline = self._replica.clock.call_at(self._replica.clock.time() + self.limit_seconds, self._expire)
            self._pending = _GradualHandover(token, deadline, successor)
            if successor is None:
                self._pending.search = self._loop.create_task(self._find_successor(self._pending))

    async def _find_successor(self, pending: _GradualHandover) -> None:
        def list_candidates() -> list[Name]:
            return self._list_connected() if pending.successor is None else []

        if (successor := await hand_over_soon(self._replica, list_candidates, self.limit_seconds)) is not None:
            self._await_end(pending.token, successor)

    def _expire(self) -> None:
        me = self._settings.me
        self._end_pending()
        log.warning(
            "%s steps down, because its hand-over did not end within %s. Check that the application calls the inputs "
            "that end it, or raise the setting `handover` and the time that your supervisor allows for a stop",
            me,
            format_duration(self.limit_seconds),
        )
        try:
            self.step_down()
        except CannotStepDownError as error:
            log.warning("%s is still the leader: %s", me, error)

    def _end_pending(self) -> None:
        if (pending := self._pending) is not None:
            self._pending = None
            pending.deadline.cancel()
            if pending.search is not None:
                pending.search.cancel()
            pending.ended.set()

    def delay_campaign(self, min_seconds: float = 0.0) -> None:
        """Delay this node's next campaign by at least `min_seconds`, so that other nodes go first."""
        wait = self._replica.assurances.measure_wait()
        self._replica.rest(wait + max(min_seconds, CAMPAIGN_DELAY_FACTOR * self.find_longest_timeout()))
        if isinstance(self._transport, CoordinationTransport):
            shortest = min(self._list_timeouts(), default=0.0)
            self._transport.rest(wait + max(min_seconds, CAMPAIGN_DELAY_FACTOR * shortest))

    def find_longest_timeout(self) -> float:
        """Return the longest election timeout."""
        return max(self._list_timeouts(), default=0.0)

    def _list_timeouts(self) -> list[float]:
        """Return the longest duration of each timer that may time an election."""
        process = self._replica.process
        return [timer.longest for name, timer in process.timers.items() if name not in process.other_timers]
