"""Simulate a run with a fault, a call of an input, or messages that are lost, held back or slow."""

import math
from collections.abc import Callable, Collection, Container, Sequence
from random import Random

from oneleader.modelcheck.liveness.timely.cluster import Cluster, UndecidedRunError
from oneleader.modelcheck.liveness.timely.outages import MAX_REQUESTS
from oneleader.modelcheck.liveness.timely.runs import DelayedRun, Start
from oneleader.modelcheck.semantics.model import Step, StepKind

MAX_STEPS = 20_000
"""The steps after which one wait is given up."""
MAX_CALLS = 60
"""The calls with random arguments after which an input is taken to be refused."""
MAX_SLOWNESS = 5
"""The longest further delay of a slow message, as a multiple of the mean."""


class DisturbedRun(DelayedRun):
    """A run with the means to disturb it. One that `is_quick` ignores the delays that the model states.

    Attributes:
        slowness: The mean of a further, exponentially distributed delay of each message, in milliseconds.
        requests: The actions and inputs that happen as soon as they can.
        has_lost_message: Whether `lose_first` has found its message.
    """

    def __init__(self, cluster: Cluster, start: Start, rng: Random, *, is_quick: bool = False) -> None:
        self._rates: Sequence[float] = ()
        super().__init__(cluster, start, rng)
        if is_quick:
            self._delays = ()
        self.slowness = 0.0
        self.requests: Sequence[str] = cluster.actions
        self._muted: int | None = None
        self._held: list[int] = []
        self.has_lost_message = False
        self._is_doomed: Callable[[int], bool] | None = None
        self._paused: int | None = None
        self._unread: list[int] = []
        self._frozen: dict[int, float] = {}

    def mute(self, process: int) -> None:
        """Hold back the messages that a process sends from now on."""
        self._muted = process

    def lose_first(self, is_doomed: Callable[[int], bool]) -> None:
        """Lose the first message that is sent from now on and meets a condition."""
        self._is_doomed = is_doomed

    def unmute(self) -> None:
        held, self._held, self._muted = self._held, [], None
        self._send(held)

    def restart(self, process: int, kind: StepKind = StepKind.RESTART) -> None:
        self._is_up[process] = True
        self.take(self.cluster.number_event(Step(kind, self.cluster.names[process])))

    def pause(self, process: int) -> None:
        """Let a process take no steps, while its clock runs on and its messages wait."""
        self._paused = process
        for number, timer in enumerate(self.cluster.timers):
            if timer.process == process:
                self._frozen[number], self.due[number] = self.due[number], math.inf
        self._is_up[process] = False

    def resume(self) -> None:
        """End the pause. The overdue timers come before the messages that have waited, which is the worse order."""
        assert self._paused is not None
        self._is_up[self._paused], self._paused = True, None
        for number, due in self._frozen.items():
            self.due[number] = due
        for number in sorted(self._frozen, key=self._frozen.__getitem__):
            if self.due[number] <= self.now and not self.fire(number):
                self.due[number] = self.now
        self.in_flight[:0] = self._unread
        self._unread, self._frozen = [], {}

    def break_links(self, links: Collection[tuple[int, int]]) -> None:
        """Let exactly these links lose every message from now on."""
        self.cut = links

    def set_rates(self, rates: Sequence[float]) -> None:
        """Give each process's clock a speed, which applies from the next reset of a timer."""
        self._rates = rates

    def deliver(self, event: int) -> None:
        if self._paused is not None and self.cluster.actors[event] == self._paused:
            self._unread.append(event)
        else:
            super().deliver(event)

    def choose_call(self, name: str, processes: Container[int]) -> int | None:
        """Return a call of an input with random arguments that one of some processes accepts, if there is one."""
        cluster = self.cluster
        calls = [event for events in cluster.requests[name] for event in events if cluster.actors[event] in processes]
        for _ in range(min(len(calls), MAX_CALLS)):
            event = calls.pop(int(self.random() * len(calls)))
            effects = cluster.list_effects(self.locals[cluster.actors[event]], event)
            if effects and effects[0].is_handled:
                return event
        return None

    def run_until(
        self, is_done: Callable[[], bool], milliseconds: float, may_act: Callable[[], bool], max_steps: int = MAX_STEPS
    ) -> bool:
        """Return whether a condition on the local states comes true within some time. Raises UndecidedRunError."""
        end, actions = self.now + milliseconds, self.requests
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
                continue
            due = min(self.due, default=math.inf)
            if self.in_flight or (self._travelling and self._travelling[0][0] <= end) or due <= end:
                self.advance(1)
            else:
                self.idle((end - self.now) / (due - self.now))
                self.now = max(self.now, end)
                return is_done()
        raise UndecidedRunError

    def _act(self) -> bool:
        return any(self.request(self.requests) for _ in range(4 * len(self.requests)))

    def _send(self, deliveries: Sequence[int]) -> None:
        if self._is_doomed is not None and (lost := next(filter(self._is_doomed, deliveries), None)) is not None:
            self._is_doomed = None
            self.has_lost_message = True
            if self.on_loss is not None:
                self.on_loss(lost)
            deliveries = [event for event in deliveries if event != lost]
        if self._muted is not None:
            links = self.cluster.links
            self._held += (event for event in deliveries if links[event][0] == self._muted != links[event][1])
            deliveries = [event for event in deliveries if not links[event][0] == self._muted != links[event][1]]
        super()._send(deliveries)

    def _reset(self, number: int) -> None:
        super()._reset(number)
        cluster = self.cluster
        if cluster.tick and cluster.measure_age(self.locals[cluster.timers[number].process], cluster.timers[number]):
            self.due[number] += (
                cluster.tick
            )  # The age of `reset ... since` counts ticks, the first of which may be brief.
        if self._rates:
            self.due[number] = self.now + (self.due[number] - self.now) / self._rates[cluster.timers[number].process]

    def _draw_delay(self, event: int) -> float:
        delay = super()._draw_delay(event)
        if self.slowness and self.cluster.links[event][0] != self.cluster.links[event][1]:
            delay += self.slowness * min(-math.log(1 - self.random()), MAX_SLOWNESS)
        return delay
