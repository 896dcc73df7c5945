"""Simulate a run in which a process returns after a crash, or in which messages are held back or slow."""

from __future__ import annotations

import math
from collections.abc import Callable, Sequence
from random import Random

from oneleader.modelcheck.liveness.timely.cluster import Cluster, UndecidedRunError
from oneleader.modelcheck.liveness.timely.outages import MAX_REQUESTS
from oneleader.modelcheck.liveness.timely.runs import DelayedRun, Start
from oneleader.modelcheck.semantics.model import Step, StepKind

MAX_STEPS = 20_000
"""The steps after which one wait is given up."""
MAX_SLOWNESS = 5
"""The longest further delay of a slow message, as a multiple of the mean."""


class DisturbedRun(DelayedRun):
    """A run with the means to disturb it. One that `is_quick` ignores the delays that the model states.

    Attributes:
        slowness: The mean of a further, exponentially distributed delay of each message, in milliseconds.
    """

    def __init__(self, cluster: Cluster, start: Start, rng: Random, *, is_quick: bool = False) -> None:
        assert cluster.timers
        super().__init__(cluster, start, rng)
        if is_quick:
            self._delays = ()
        self.slowness = 0.0
        self._muted: int | None = None
        self._held: list[int] = []

    def mute(self, process: int) -> None:
        """Hold back the messages that a process sends from now on."""
        self._muted = process

    def unmute(self) -> None:
        held, self._held, self._muted = self._held, [], None
        self._send(held)

    def restart(self, process: int) -> None:
        self._is_up[process] = True
        self.take(self.cluster.number_event(Step(StepKind.RESTART, self.cluster.names[process])))

    def run_until(
        self, is_done: Callable[[], bool], milliseconds: float, may_act: Callable[[], bool], max_steps: int = MAX_STEPS
    ) -> bool:
        """Return whether a condition on the local states comes true within some time. Raises UndecidedRunError."""
        end, actions = self.now + milliseconds, self.cluster.actions
        changes, timeouts, requested = -1, self.timeouts, 0
        for _ in range(max_steps):
            if self.changes != changes and is_done():
                return True
            changes = self.changes
            if self.timeouts != timeouts:
                timeouts, requested = self.timeouts, 0
            if self.now > end:
                return False
            if actions and requested < MAX_REQUESTS and self.is_quiet and may_act() and self._act():
                requested += 1
            elif self.in_flight or (self._travelling and self._travelling[0][0] <= end) or min(self.due) <= end:
                self.advance(1)
            else:
                self.idle((end - self.now) / (min(self.due) - self.now))
                self.now = max(self.now, end)
                return is_done()
        raise UndecidedRunError

    def _act(self) -> bool:
        return any(self.request(self.cluster.actions) for _ in range(4 * len(self.cluster.actions)))

    def _send(self, deliveries: Sequence[int]) -> None:
        if self._muted is not None:
            links = self.cluster.links
            self._held += (event for event in deliveries if links[event][0] == self._muted != links[event][1])
            deliveries = [event for event in deliveries if not links[event][0] == self._muted != links[event][1]]
        super()._send(deliveries)

    def _draw_delay(self, event: int) -> float:
        delay = super()._draw_delay(event)
        if self.slowness and self.cluster.links[event][0] != self.cluster.links[event][1]:
            delay += self.slowness * min(-math.log(1 - self.random()), MAX_SLOWNESS)
        return delay
