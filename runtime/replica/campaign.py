"""Hold back the campaigns of a process that is not the leader, when they would be useless or unwanted.

This is sound because the model lets a timer expire at any moment, and lets the network lose any message.
"""

from collections.abc import Callable, Iterable
from typing import Any, Final

from oneleader.runtime.protocol.process import Process
from oneleader.runtime.protocol.steps import Reset
from oneleader.runtime.replica.environment import World
from oneleader.runtime.replica.fast_failover import STAGGER_FRACTION
from oneleader.runtime.replica.timers import Timers

SLOW_WRITE_FRACTION: Final = 1 / 3
"""The fraction of the shortest election timeout from which a write is slow. An election waits for two in a row."""


class CampaignPolicy:
    """Decides which timeouts of a process are postponed, and which of them lose their messages.

    `writes_disk` returns whether firing a timer now would change durable state.
    """

    def __init__(
        self,
        process: Process[Any, Any],
        me: int,
        timers: Timers,
        world: World,
        is_quorum: Callable[[frozenset[int]], bool],
        writes_disk: Callable[[str], bool],
    ) -> None:
        self._process, self._me, self._timers, self._world = process, me, timers, world
        self._is_quorum, self._writes_disk = is_quorum, writes_disk
        confirmation = process.confirmation
        self.election_timer = None if confirmation is None or process.timed else confirmation.within
        """The timer that starts elections, if the spec names one and lets it expire at any moment."""
        self._lacked_quorum = False
        """Whether no quorum was reachable when the last election began."""
        self._was_muted = self._must_campaign = False
        self._unwritten_resets = 0

    def resets_election_timer(self, effects: Iterable[object]) -> bool:
        return any(isinstance(effect, Reset) and effect.timer == self.election_timer for effect in effects)

    def record_unwritten_reset(self) -> None:
        """Hold the election timer until the step that has just reset it is on disk."""

        def release() -> None:
            self._unwritten_resets -= 1

        self._unwritten_resets += 1
        self._world.writes.run_after_writes(release)

    def postpone_timeout(self, timer: str, now: float, *, is_withdrawn: bool) -> bool:
        """Re-arm an expired timer if the campaign that it starts should wait, and return whether it was re-armed."""
        should_wait = (
            (self._unwritten_resets > 0 and timer == self.election_timer)
            or self._is_election_hopeless(timer)
            or (is_withdrawn and self._may_postpone_campaign(timer))
        )
        if should_wait:
            fraction = self._world.random.uniform(STAGGER_FRACTION, 2 * STAGGER_FRACTION)
            self._timers.rearm(timer, now + self._process.timers[timer].shortest * fraction)
        return should_wait

    def restart_timer_after_slow_write(self, step_at: float) -> None:
        """Time an election from now, if the disk has held back the messages of the step at `step_at` for long.

        A candidate would otherwise give up before its voters had written their votes.
        """
        timer, now = self.election_timer, self._world.loop.time()
        if timer is None or self._timers.deadline(timer) is None:
            return
        if now - step_at >= SLOW_WRITE_FRACTION * self._process.timers[timer].shortest:
            self._timers.restart(timer, now)

    def should_mute(self, event: str) -> bool:
        """Return whether a withdrawn process loses the messages of a step, because they would start its campaign."""
        return event == "timeout" and self._process.confirmation is not None and not self._must_campaign

    def record_step(self, *, is_muted: bool) -> None:
        """Record a step, other than an ignored message or an input that only assigns variables."""
        self._was_muted, self._must_campaign = is_muted, False

    def record_ignored_message(self) -> None:
        """Let the next campaign take place if the last was muted, because the sender is campaigning without success."""
        if self._was_muted:  # The sender may be behind, and learn of the current term only from an election.
            self._must_campaign = True

    def _may_postpone_campaign(self, timer: str) -> bool:
        """Return whether `timer` would start a term, and may be postponed.

        A pre-vote has to take place even on a withdrawn process, which would otherwise refuse those of its peers.
        """
        return not self._process.timed and self._writes_disk(timer)

    def _is_election_hopeless(self, timer: str) -> bool:
        """Return whether the election that `timer` would start cannot be won.

        That is the case if no quorum is reachable and the previous election's messages are still waiting for one. The
        timer is then postponed until a quorum is reachable, which is sound because the model lets it expire at any
        moment. Each election costs a disk write, and hundreds of nodes in one OS process cannot sustain that while the
        other hosts are down.
        """
        reached = self._world.reached
        if reached is None or timer != self.election_timer:
            return False
        before = self._lacked_quorum
        self._lacked_quorum = not self._is_quorum(reached() | {self._me})
        return before and self._lacked_quorum
