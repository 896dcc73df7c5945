"""Expire timers early when the process that they wait for seems to be gone.

This is sound because the model lets a timer expire at any moment.
"""

from collections.abc import Callable, Iterable
from typing import Any

from oneleader.runtime.protocol.process import Everyone, Name, Process
from oneleader.runtime.protocol.steps import Reset, Send, Stop
from oneleader.runtime.replica.timers import Timers

STAGGER_FRACTION = 0.1
"""The stagger between nodes in a fast failover, as a fraction of the timer's shortest duration.

When the process that a timer waits for dies, the next process in order fires the timer at once, the one after it this
much later, and so on. If all fired at once, they would split the vote.
"""
PREVOTE_STAGGER_FRACTION = 0.015
"""Like `STAGGER_FRACTION`, for timeouts that write nothing to disk (PreVote).

A pre-vote is rejected by every node whose own timer is still running, so the first few fail and a later one soon
succeeds.
"""


class FastFailover:
    """Tracks which peer each timer of a process waits for.

    `writes_disk` returns whether firing a timer now would change durable state.
    """

    def __init__(
        self,
        process: Process[Any, Any],
        me: int,
        everyone: Everyone,
        timers: Timers,
        writes_disk: Callable[[str], bool],
    ) -> None:
        self._process, self._me, self._everyone = process, me, everyone
        self._timers, self._writes_disk = timers, writes_disk
        self._awaited: dict[str, Name] = {}

    def record_reset(self, timer: str, sender: Name | None, effects: Iterable[Send[Any] | Reset | Stop]) -> None:
        """Record that a step with `effects` reset `timer`. It waits for `sender` if no other process can reply."""
        receivers = {(effect.kind, effect.to) for effect in effects if isinstance(effect, Send)}
        if sender is not None and receivers <= {sender}:
            self._awaited[timer] = sender
        else:
            self.forget(timer)

    def forget(self, timer: str) -> None:
        """Record that `timer` waits for no peer."""
        self._awaited.pop(timer, None)

    def handle_death(self, peer: Name, now: float, *, goes_first: bool = False) -> int:
        """Hasten the timers that wait for `peer`, which has died, and return their number."""
        timers = [timer for timer, awaited in self._awaited.items() if awaited == peer]
        for timer in timers:
            fraction = STAGGER_FRACTION if self._writes_disk(timer) else PREVOTE_STAGGER_FRACTION
            stagger = self._process.timers[timer].shortest * fraction
            self._timers.hasten(timer, now if goes_first else now + stagger * self._rank_after(peer, self._me))
        return len(timers)

    def handle_ignored_message(self, timer: str, sender: Name, now: float) -> None:
        """Let `timer` run only for its shortest duration, because `sender` may have given up on the awaited peer.

        A node ignores pre-votes until its own timer has expired. An election would otherwise wait for the slowest timer
        of a quorum, instead of the fastest.
        """
        awaited = self._awaited.get(timer)
        if awaited is None or awaited == sender or sender.kind != self._process.kind or self._writes_disk(timer):
            return
        rank = self._rank_after(awaited, self._me)
        rank -= self._rank_after(awaited, sender.number) < rank
        stagger = self._process.timers[timer].shortest * STAGGER_FRACTION
        self._timers.hasten(timer, max(now, self._timers.get_earliest_deadline(timer)) + stagger * rank)

    def _rank_after(self, peer: Name, number: int) -> int:
        """Return the number of processes between `peer` and process `number`, in cyclic order of their numbers."""
        if peer.kind != self._process.kind:
            return number
        return (number - peer.number - 1) % len(self._everyone[peer.kind])
