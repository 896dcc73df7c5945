"""Lose the messages of a peer that has withdrawn, while the healthy nodes are a quorum without it.

The peer's spec may keep asking for a leadership that its node would give up at once. The healthy nodes' spec sees a
node that has crashed instead. This is sound because the model lets the network lose any message.
"""

import math
from collections.abc import Callable, Iterable
from typing import Any, Final

from oneleader.runtime.configuration.durations import find_fastest_renewal
from oneleader.runtime.protocol.process import Name, Process
from oneleader.runtime.protocol.wire import Letter
from oneleader.runtime.replica.environment import World
from oneleader.runtime.replica.mailbox import get_message_name

RESERVED_HEARTBEATS: Final = 2.5
"""The part of the lease that a leader does not spend waiting for a healthy peer, in heartbeat intervals.

The first unanswered heartbeat leaves one interval after the last renewal. A withdrawn peer's next acknowledgement may
take one more, and a round trip.
"""
ATTEMPTS: Final = 2
"""A node without a leader makes this many attempts without the withdrawn peers, then as many with them, and so on.

Healthy peers that answer may still be unable to elect one of them.
"""


class WithdrawnPeers:
    """Tracks which peers of one process have withdrawn, and whether it can do without them."""

    def __init__(
        self, process: Process[Any, Any], me: int, world: World, is_quorum: Callable[[frozenset[int]], bool]
    ) -> None:
        self._process, self._me, self._world, self._is_quorum = process, me, world, is_quorum
        self._patience = _find_patience(process)
        self._withdrawn_until: dict[Name, float] = {}
        self._awaited_since: dict[Name, float] = {}
        """When this process first wrote to each peer after it last heard from it."""
        self._late: set[Name] = set()
        """The followers whose last acknowledgement took too long. They are never silent, yet may not renew a lease."""
        self._followed: Name | None = None
        """The leader that this process follows. If that withdraws, it still has to be able to hand over."""
        self._needed_until = -math.inf
        self._timeouts = 0
        """The election timeouts since this process last led or followed."""

    def __contains__(self, peer: Name) -> bool:
        return peer in self._withdrawn_until and self._world.loop.time() < self._withdrawn_until[peer]

    def record_withdrawal(self, peer: Name, seconds: float) -> None:
        """Count `peer` as withdrawn for the next `seconds`, and no longer."""
        self._withdrawn_until[peer] = self._world.loop.time() + seconds

    def record_need(self, seconds: float) -> None:
        """Lose no message for the next `seconds`, because a step needs more than the present quorum."""
        self._needed_until = self._world.loop.time() + seconds

    def record_message(self, sender: Name) -> None:
        self._awaited_since.pop(sender, None)

    def record_acknowledgement(self, sender: Name, seconds: float) -> None:
        """Record that the newest message that `sender` has acknowledged left this leader `seconds` ago."""
        if seconds < self._patience:
            self._late.discard(sender)
        else:
            self._late.add(sender)

    def record_step(self, timer: str | None, sent: Iterable[tuple[Name, Letter]], now: float, *, leads: bool) -> None:
        """Record what a step has sent, and the timer that caused it, if any."""
        if (confirmation := self._process.confirmation) is None:
            return
        self._timeouts = 0 if leads else self._timeouts + (timer == confirmation.within)
        if not leads:
            self._late.clear()
        for receiver, letter in sent:
            if get_message_name(letter) == confirmation.message:
                self._followed, self._timeouts = receiver, 0
                self._awaited_since.clear()  # Followers owe each other no answer.
            elif receiver != self._followed:
                self._followed = None
            self._awaited_since.setdefault(receiver, now)

    def should_lose(self, sender: Name, now: float) -> bool:
        """Return whether `sender` has withdrawn, and the connected peers that answer are a quorum without it."""
        reached = self._world.reached
        if sender not in self or reached is None or sender == self._followed:
            return False
        if now < self._needed_until or self._timeouts // ATTEMPTS % 2:
            return False
        peers = (Name(self._process.kind, number) for number in reached())
        healthy = (peer for peer in peers if peer not in self and self._is_answering(peer, now))
        return self._is_quorum(frozenset({self._me, *(peer.number for peer in healthy)}))

    def _is_answering(self, peer: Name, now: float) -> bool:
        return peer not in self._late and now - self._awaited_since.get(peer, now) < self._patience


def _find_patience(process: Process[Any, Any]) -> float:
    """Return for how long a peer may leave a message unanswered, and still be counted on."""
    if (confirmation := process.confirmation) is None:
        return 0.0
    lease = process.timers[confirmation.within].shortest
    heartbeat = find_fastest_renewal(process, process.timers, confirmation.within)
    interval = heartbeat.longest if heartbeat else 0.0
    # A wait of up to one interval ends before the next heartbeat, so it costs no more than a shorter one.
    until_next = min(interval, lease - 2 * interval)
    return min(lease / 2, max(lease - RESERVED_HEARTBEATS * interval, until_next))
