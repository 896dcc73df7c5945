"""Simulate one run of a cluster, in which timers keep their durations and messages are quick."""

import heapq
import math
from collections.abc import Callable, Collection, Sequence
from copy import copy
from random import Random
from typing import NamedTuple, Self

from oneleader.modelcheck.liveness.timely.cluster import Cluster, Effect, Locals
from oneleader.modelcheck.semantics.model import Name, Step, StepKind
from oneleader.modelcheck.semantics.pace import Pace

SEED = 1
JITTER = 1e-6
"""The milliseconds by which a timer may be late, so that timers that are due together fire in any order."""
MAX_BURST = 200
"""The deliveries after which time passes anyway, because processes may answer each other forever."""
MAX_EXCHANGE = 10 * MAX_BURST
"""The deliveries without a break that a run which reads its clock waits for, before it treats them as endless."""
MAX_DELAY, DELAYS_PER_TIMEOUT = 1.0, 20
"""A delayed message takes between half of this many milliseconds and all, or less if a timer is very short."""
UNTRIED_RATE = 0.3
"""How often an input gets an argument beyond the bounds of the model, if it may react to one."""


def describe_assumptions(pace: Pace) -> str:
    """Say what the test of a deadline assumes in a spec without clocks."""
    messages = f"a round trip takes {pace.describe_round_trip()}" if pace.delays else "a message takes up to 1 ms"
    return f"{pace.describe_timers()}, {messages}, and an action happens at once"


class Start(NamedTuple):
    """The state in which a run starts. Unless the model has clocks, every armed timer has just been reset.

    Attributes:
        in_flight: The deliveries that are still to happen, oldest first.
        old: The deliveries of lost messages that a monotonic message set still allows.
    """

    locals: Locals
    in_flight: tuple[int, ...] = ()
    old: tuple[int, ...] = ()


class Run:
    """A run whose messages arrive at once. Each method that takes a step may raise `UndecidedRunError`.

    Attributes:
        cut: The links that lose every message.
        in_flight: The messages that may arrive next.
        deferred: The messages that wait for their receiver to change its state.
        due: The time at which each timer fires.
        timeouts: The number of timers that have fired so far.
        changes: The number of steps so far that have changed a local state.
        on_step: Receives each event before its effect is applied.
        on_loss: Receives each delivery that will never happen.
        log: Receives the steps, as the reference semantics names them.
        skipped: The milliseconds by which idle timers have been advanced.
        unread_count: The number of messages that were sent to a crashed process or over a cut link.
    """

    def __init__(self, cluster: Cluster, start: Start, rng: Random) -> None:
        self.cluster = cluster
        self.locals = list(start.locals)
        self.cut: Collection[tuple[int, int]] = ()
        self.in_flight = list(start.in_flight)
        self.deferred: list[int] = []
        self.now = 0.0
        self.timeouts = 0
        self.changes = 0
        self.has_endless_burst = False
        self.on_step: Callable[[int, Effect], None] | None = None
        self.on_loss: Callable[[int], None] | None = None
        self.last_effect: Effect | None = None
        self.log: list[Step] | None = None
        self.skipped = 0.0
        self.unread_count = 0
        self.random = rng.random
        self._is_ordered = not cluster.model.network.reordering
        self._is_up = [cluster.states[local].up for local in start.locals]
        self._burst = 0
        self._ticks = 0
        self._overdue: list[int] = []
        self._idle_windows = [0] * len(cluster.timers)
        self._patience = [0] * len(cluster.timers)
        self.due = [math.inf] * len(cluster.timers)
        for number, timer in enumerate(cluster.timers):
            if timer.single.is_armed(cluster.states[self.locals[timer.process]]):
                self._reset(number)

    def choose[T](self, options: Sequence[T]) -> T:
        """Return a random element. Only `random()` has the same results in every version of Python."""
        return options[int(self.random() * len(options))]

    def advance(self, max_ticks: float = math.inf) -> bool:
        """Deliver a message, or else wait for the next timer. Return whether either was possible."""
        if self.in_flight and self._burst < MAX_BURST:
            self._burst += 1
            self.deliver(self.pop_message())
            return True
        self.has_endless_burst |= bool(self.in_flight)
        self._burst = 0
        return self.wait(max_ticks) or bool(self.in_flight)

    def wait(self, max_ticks: float = math.inf) -> bool:
        """Let time pass, and return whether any timer is armed. The ticks before a timeout are a step of their own."""
        cluster, due = self.cluster, self.due
        if (first := min(due, default=math.inf)) == math.inf:
            return False
        if cluster.tick and (ticks := int(min(first // cluster.tick - self._ticks, max_ticks))) > 0:
            self._take_ticks(ticks)
        else:
            self.now = max(self.now, first)
            if not self.fire(timer := due.index(first)):
                due[timer] = math.inf
                self._overdue.append(timer)
        return True

    def fire(self, timer: int) -> bool:
        """Fire an armed timer, whether or not it is due. Return False if its handler has nothing to choose from."""
        self.timeouts += 1
        return self.take(self.cluster.timers[timer].event)

    def fire_any(self) -> bool:
        """Fire a random timer among those that the model lets fire at any time, and return whether one is armed."""
        timers = self.cluster.timers
        armed = [timer for timer, due in enumerate(self.due) if due < math.inf and timers[timer].clock is None]
        if armed:
            self.fire(self.choose(armed))
        return bool(armed)

    def note_idle_timers(self, earlier: Sequence[float]) -> bool:
        """End a window at whose start `due` was `earlier`, and return whether an armed timer has not changed in it."""
        idle = self._idle_windows
        for timer, (before, due) in enumerate(zip(earlier, self.due, strict=True)):
            if due != before and self.now < before < math.inf:
                self._patience[timer] = max(self._patience[timer], 2 * idle[timer] + 1)
            idle[timer] = idle[timer] + 1 if due == before < math.inf else 0
        return any(idle)

    def skip_to_idle_timers(self) -> None:
        """Make the first idle timer due, and advance the other idle timers by the same amount.

        A timer of an hour then fires without an hour of heartbeats. One that has been reset early before, such as a
        lease, must have been idle for twice as long as it was then, and so must each timer that is due after it.
        """
        idle, patience = [], 0
        for timer in sorted((t for t, windows in enumerate(self._idle_windows) if windows), key=self.due.__getitem__):
            patience = max(patience, self._patience[timer])
            if self._idle_windows[timer] > patience:
                idle.append(timer)
        skipped = min((self.due[timer] for timer in idle), default=0) - self.now
        self.skipped += skipped
        for timer in idle:
            self.due[timer] -= skipped

    def pop_message(self) -> int:
        """Remove a random message that may arrive next."""
        in_flight = self.in_flight
        position = int(self.random() * len(in_flight))
        if self._is_ordered:
            links = self.cluster.links
            link = links[in_flight[position]]
            position = next(index for index, event in enumerate(in_flight) if links[event] == link)
        return in_flight.pop(position)

    def deliver(self, event: int) -> None:
        links = self.cluster.links
        if not self._is_up[self.cluster.actors[event]] or links[event] in self.cut:
            self.unread_count += 1
            if self.on_loss is not None:
                self.on_loss(event)
            return
        is_behind = self._is_ordered and any(links[other] == links[event] for other in self.deferred)
        if is_behind or not self.take(event):
            self.deferred.append(event)

    def request(self, names: Sequence[str], *, is_bounded: bool = False) -> bool:
        """Offer a random one of these actions or inputs to the processes, and return whether one has accepted it."""
        cluster = self.cluster
        events = self.choose(cluster.requests[self.choose(names)])
        first = int(self.random() * len(events))
        for event in events[first:] + events[:first]:
            cluster.cost += 1
            if self._is_up[actor := cluster.actors[event]]:
                untried = () if is_bounded else cluster.list_untried_arguments(self.locals[actor], event)
                call = event
                while untried and self.random() < UNTRIED_RATE:
                    call = cluster.replace_argument(call, *self.choose(untried))
                effects = cluster.list_effects(self.locals[actor], call)
                if effects and effects[0].is_handled:
                    return self.take(call)
        return False

    def take(self, event: int) -> bool:
        """Take an event, and return False if its process defers it."""
        cluster = self.cluster
        cluster.cost += 1
        actor = cluster.actors[event]
        before = self.locals[actor]
        effects = cluster.list_effects(before, event)
        if not effects:
            return False
        effect = effects[0] if len(effects) == 1 else self.choose(effects)
        if self.on_step is not None:
            self.on_step(event, effect)
        if self.log is not None:
            step = cluster.steps[event]
            self.log.append(step._replace(arguments=(*step.arguments, *effect.chosen)) if effect.chosen else step)
        self.locals[actor] = effect.local
        self.last_effect = effect
        self._send(effect.deliveries)
        for timer in effect.stops:
            self.due[timer] = math.inf
        for timer in effect.resets:
            self._reset(timer)
        if effect.local != before:
            self.changes += 1
            if self.deferred:
                self.in_flight[:0] = self.deferred
                self.deferred = []
            while self._overdue:
                self._retry(self._overdue.pop())
        return True

    def _send(self, deliveries: Sequence[int]) -> None:
        self.in_flight += deliveries

    def _take_ticks(self, ticks: int) -> None:
        cluster = self.cluster
        cluster.cost += 1
        self.changes += 1
        self._ticks += ticks
        self.now = self._ticks * cluster.tick
        self.locals = [cluster.advance_clocks(local, ticks) for local in self.locals]
        if self.log is not None:
            self.log += [Step(StepKind.TICK)] * ticks

    def _retry(self, number: int) -> None:
        timer = self.cluster.timers[number]
        if self.due[number] == math.inf and timer.single.is_armed(self.cluster.states[self.locals[timer.process]]):
            self.due[number] = self.now

    def _reset(self, number: int) -> None:
        timer = self.cluster.timers[number]
        self.due[number] = self.now + timer.shortest + (timer.longest - timer.shortest + JITTER) * self.random()
        if timer.clock is not None:
            self.due[number] -= self.cluster.measure_age(self.locals[timer.process], timer)


class DelayedRun(Run):
    """A run in which each message takes a random time, which is small unless the model states its delays.

    A model with clocks has no such times.
    """

    def __init__(self, cluster: Cluster, start: Start, rng: Random) -> None:
        super().__init__(cluster, start, rng)
        shortest = min((timer.longest for timer in cluster.timers if timer.longest), default=math.inf)
        self._delay = 0 if cluster.tick else min(MAX_DELAY, shortest / DELAYS_PER_TIMEOUT)
        self._delays = () if cluster.tick else cluster.model.pace.delays
        self._travelling: list[tuple[float, int, int]] = []
        self._last_arrivals: dict[tuple[int, int], float] = {}
        self._sent_count = self._exchanged = 0

    @property
    def is_quiet(self) -> bool:
        """Whether no message arrives at once. With stated delays, some may be on their way at all times."""
        return not (self.in_flight or (self._travelling and not self._delays))

    def get_start(self) -> Start:
        """Return the current state, without the ages of its timers and messages."""
        travelling = (event for _, _, event in sorted(self._travelling))
        pending = (*self.deferred, *self.in_flight, *travelling)
        return Start(tuple(self.locals), tuple(event for event in pending if self._is_up[self.cluster.actors[event]]))

    def fork(self, rng: Random) -> Self:
        """Return a copy that goes on with other random numbers, and that nothing observes."""
        other = copy(self)
        vars(other).update({name: copy(part) for name, part in vars(self).items() if isinstance(part, list | dict)})
        other.random = rng.random
        other.on_step = other.on_loss = other.log = None
        return other

    def advance(self, max_ticks: float = math.inf) -> bool:
        if self._travelling and not self.in_flight:
            if self._travelling[0][0] > min(self.due, default=math.inf):
                self._burst = 0
                return self.wait()
            self._land()
        self._exchanged = self._exchanged + 1 if self.in_flight else 0
        if self._exchanged < MAX_EXCHANGE:
            self._burst = 0
        else:
            self.has_endless_burst = True
        return super().advance(max_ticks)

    def deliver_next(self) -> bool:
        """Deliver a message even if a timer is due first, and return whether there was one."""
        if not (self.in_flight or self._travelling):
            return False
        if not self.in_flight:
            self._land()
        self.deliver(self.pop_message())
        return True

    def idle(self, share: float) -> None:
        """Let a share of the time until the next timeout pass."""
        if (first := min(self.due, default=math.inf)) < math.inf:
            moment = self.now + share * max(first - self.now, 0)
            if self.cluster.tick and (ticks := int(moment // self.cluster.tick - self._ticks)) > 0:
                self._take_ticks(ticks)
            while self._travelling and self._travelling[0][0] <= min(moment, *self.due):
                self.deliver_next()
            self.now = min(moment, max(self.now, min(self.due)))

    def age_timers(self, *, is_each_alone: bool) -> None:
        """Let the timers without a clock have run for a random time: each for its own, or those of a process alike."""
        groups: dict[int, list[int]] = {}
        for number, timer in enumerate(self.cluster.timers):
            if timer.clock is None and self.due[number] < math.inf:
                groups.setdefault(number if is_each_alone else timer.process, []).append(number)
        for group in groups.values():
            age = self.random() * min(self.due[number] - self.now for number in group)
            for number in group:
                self.due[number] -= age

    def crash(self, down: Sequence[Name]) -> None:
        """Crash some processes permanently. The timers of the others keep the time that they have left."""
        cluster = self.cluster
        numbers = {cluster.numbers[name] for name in down}
        for process in sorted(numbers):
            if self.log is not None and self._is_up[process]:
                self.log.append(Step(StepKind.CRASH, cluster.names[process]))
            self.locals[process], self._is_up[process] = cluster.crash(self.locals[process]), False
        self.due = [math.inf if t.process in numbers else due for t, due in zip(cluster.timers, self.due, strict=True)]
        self.in_flight = list(cluster.drop_messages(self.in_flight, numbers))
        self.deferred = list(cluster.drop_messages(self.deferred, numbers))

    def _send(self, deliveries: Sequence[int]) -> None:
        if not self._delay:
            self.in_flight += deliveries
            return
        for event in deliveries:
            link, arrival = self.cluster.links[event], self.now + self._draw_delay(event)
            if self._is_ordered:
                arrival = self._last_arrivals[link] = max(arrival, self._last_arrivals.get(link, 0))
            self._sent_count += 1
            heapq.heappush(self._travelling, (arrival, self._sent_count, event))

    def _draw_delay(self, event: int) -> float:
        is_remote = self._delays and self.cluster.links[event][0] != self.cluster.links[event][1]
        return self.choose(self._delays) if is_remote else self._delay * (1 + self.random()) / 2

    def _land(self) -> None:
        arrival, _, event = heapq.heappop(self._travelling)
        self.now = max(self.now, arrival)
        self.in_flight.append(event)
