"""Take the random walks with faults from whose states the timely runs start.

Each walk has its own rates of faults and inputs, as in swarm testing. Between the faults it is timely, because a
cluster that can settle reaches the states in which most of these bugs lie, such as a leader with committed data.
"""

import math
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from functools import cache, partial
from random import Random
from typing import NamedTuple

from oneleader.modelcheck.liveness.models.model_preparation import get_initial_state
from oneleader.modelcheck.liveness.models.phases import FAULT_STEPS
from oneleader.modelcheck.liveness.timely.cluster import EVALUATION_COST, Cluster, Effect, UndecidedRunError
from oneleader.modelcheck.liveness.timely.runs import Run, Start
from oneleader.modelcheck.semantics import random_runs, reference
from oneleader.modelcheck.semantics.model import Model, State, Step, StepKind, Successor, link_order, packet_order
from oneleader.modelcheck.traces.step_cache import StepCache
from oneleader.modelcheck.traces.trace import LastingFaults, Trace
from oneleader.spec.protocol import FaultKind

WALK_STEPS = 160
TIMED_WALK_STEPS = 120
REBOOTS = {
    FaultKind.RESTART: (StepKind.RESTART,),
    FaultKind.DISK_LOSS: (StepKind.DISK_LOSS,),
    FaultKind.CRASH: (StepKind.CRASH, StepKind.RECOVER),
}
"""The steps with which each fault starts a process again."""


class Position(NamedTuple):
    """A state on a walk. Both parts are valid only until the walk goes on."""

    steps: list[Step]
    get_start: Callable[[], Start]


def read_state(cluster: Cluster, state: State, *, may_lose: bool = True) -> Start:
    """Return the start in which, by default, every message is lost that the network may lose."""
    sent = cluster.number_deliveries(sorted(state.packets, key=packet_order))
    queued = (packet for link in sorted(state.links, key=link_order) for packet in link.queue)
    in_flight = () if may_lose and cluster.may_lose else sent or cluster.number_deliveries(queued)
    return Start(cluster.number_processes(state), in_flight, sent)


def repeat_steps(model: Model, steps: Sequence[Step]) -> Trace:
    """Return the run with those of the steps that change the state."""
    known, taken = StepCache(model), list[Successor]()
    start = state = get_initial_state(model)
    for step in steps:
        if (successor := known.take(state, step)) is not None and successor.state is not None:
            taken.append(successor)
            state = successor.state
    return Trace(model, start, tuple(taken))


def lose_messages(trace: Trace, faults: LastingFaults) -> Trace:
    """Append the loss of every queued message that a survivor could still receive."""
    links = (link for link in sorted(trace.states[-1].links, key=link_order) if link.receiver not in faults.down)
    losses = [Step(StepKind.LOSE, packet=packet) for link in links for packet in link.queue]
    return repeat_steps(trace.model, [*(item.step for item in trace.steps), *losses]) if losses else trace


def take_walk(cluster: Cluster, start: State, rng: Random, *, is_quick: bool = False) -> Iterator[Position]:
    """Yield the states of one walk, which ends before it would exceed a bound of the model.

    In a model with clocks, a walk that `is_quick` has no delays, pauses or partitions, and only loses messages.
    """
    if cluster.tick and not is_quick:
        return _walk_with_clocks(cluster, start, rng)
    return _Walk(cluster, start, rng).iter_positions()


def _walk_with_clocks(cluster: Cluster, start: State, rng: Random) -> Iterator[Position]:
    """Walk in the reference semantics, which knows when a model with clocks allows a delay or a fault."""
    free = () if cluster.model.protocol.timing is None else cluster.model.protocol.timing.free

    @cache
    def weigh(kind: StepKind, name: str) -> float:
        if kind in (StepKind.DELIVER, StepKind.TICK) or (kind is StepKind.TIMEOUT and name not in free):
            return 3.0 if kind is StepKind.DELIVER else 1.0
        return (0.1 if kind in FAULT_STEPS or kind is StepKind.TIMEOUT else 1.0) * math.pow(100, -rng.random())

    proposed: list[Step] = []

    def propose(state: State) -> Iterator[Successor]:
        offers = list(reference.iter_candidate_steps(cluster.model, state))
        cluster.cost += EVALUATION_COST + 2 * len(offers)
        for offer in sorted(
            offers, key=lambda offer: -math.log(1 - rng.random()) / weigh(offer.step.kind, offer.step.name)
        ):
            cluster.cost += EVALUATION_COST
            proposed.append(offer.step)
            yield offer.taken()

    steps: list[Step] = []
    for _, state in zip(range(TIMED_WALK_STEPS), random_runs.walk(start, propose), strict=False):
        steps.append(proposed[-1])
        if steps[-1].kind is not StepKind.TICK:
            yield Position(steps, partial(read_state, cluster, state))


class _Walk:
    """A walk in which any timer may fire early and any message may be late, unless the model has clocks."""

    def __init__(self, cluster: Cluster, start: State, rng: Random) -> None:
        self._cluster, self._model = cluster, cluster.model
        first = read_state(cluster, start)
        queued = (packet for link in sorted(start.links, key=link_order) for packet in link.queue)
        self._run = run = Run(cluster, first._replace(in_flight=first.old or cluster.number_deliveries(queued)), rng)
        self._steps: list[Step] = []
        run.on_step, run.log = self._record, self._steps
        self._sent = dict.fromkeys(first.old)
        self._delayed: list[int] = []
        self._broken: set[tuple[int, int]] = set()
        self._drops = False
        self._is_beyond = False
        self._reboots = [fault for fault in self._model.faults if fault.kind in REBOOTS]
        self._fault_counts = Counter[object]()
        self._requests = [*cluster.actions, *(name for name in cluster.inputs if run.random() < 0.7)]
        self._loss = run.choose((0, 0, 0.1, 0.3)) if cluster.may_lose else 0
        self._disturbances = [
            (run.choose((0, 0.01, 0.04, 0.1)), run.fire_any),
            (run.choose((0, 0.02, 0.05)), self._break_links),
            (run.choose((0, 0.01, 0.04)) if self._reboots else 0, self._reboot),
            (
                run.choose((0.03, 0.1, 0.25)) if self._requests else 0,
                lambda: run.request(self._requests, is_bounded=True),
            ),
            (run.choose((0, 0, 0.05)) if self._model.network.is_growing_set else 0, self._repeat_message),
        ]

    def iter_positions(self) -> Iterator[Position]:
        run, position = self._run, Position(self._steps, self._get_start)
        for _ in range(WALK_STEPS):
            changes = run.changes
            try:
                if not self._take_step():
                    return
            except UndecidedRunError:
                return
            longest = 0 if self._model.network.is_growing_set else self._measure_longest_queue()
            if self._is_beyond or longest > self._model.channel:
                return
            if longest == self._model.channel:
                self._heal()
            if run.changes != changes:
                yield position

    def _take_step(self) -> bool:
        run = self._run
        self._cluster.cost += 1
        draw = run.random()
        for rate, disturb in self._disturbances:
            if 0 <= draw < rate and disturb():
                return True
            draw -= rate
        if not run.in_flight:
            if self._delayed and run.random() < 0.1:
                self._heal()
            return run.wait() or self._heal() or any(rate and disturb() for rate, disturb in self._disturbances)
        event = run.pop_message()
        is_broken = self._cluster.links[event] in self._broken
        if (is_broken and self._drops) or run.random() < self._loss:
            if not self._model.network.is_growing_set:
                self._steps.append(Step(StepKind.LOSE, packet=self._cluster.steps[event].packet))
        elif is_broken:
            self._delayed.append(event)
        else:
            run.deliver(event)
        return True

    def _break_links(self) -> bool:
        """Isolate a process in one or both directions, or break random links."""
        self._heal()
        run, processes = self._run, range(len(self._cluster.names))
        victim, pattern = run.choose(processes), run.choose(((1, 1, 0), (1, 1, 0), (1, 0, 0), (0, 1, 0), (0, 0, 0.4)))
        self._broken = {
            (sender, receiver)
            for sender in processes
            for receiver in processes
            if sender != receiver
            and run.random() < pattern[0 if sender == victim else 1 if receiver == victim else 2] + pattern[2]
        }
        self._drops = self._cluster.may_lose and (run.random() < 0.7 or bool(self._cluster.tick))
        if self._cluster.tick and not self._drops:
            self._broken = set()
        return True

    def _heal(self) -> bool:
        """Repair all links, and return whether that releases any message."""
        self._run.in_flight[:0] = delayed = self._delayed
        self._delayed, self._broken = [], set()
        return bool(delayed)

    def _reboot(self) -> bool:
        run = self._run
        fault, name = run.choose(self._reboots), run.choose(self._cluster.names)
        if not fault.happens_to(name.kind) or self._fault_counts[fault] == fault.up_to:
            return False
        self._fault_counts[fault] += 1
        kinds = REBOOTS[fault.kind]
        run.take(self._cluster.number_event(Step(kinds[0] if len(kinds) == 1 else StepKind.RESTART, name)))
        self._steps[-1:] = [self._steps[-1]._replace(kind=kind) for kind in kinds]
        return True

    def _repeat_message(self) -> bool:
        return bool(self._sent) and self._run.take(self._run.choose(list(self._sent)))

    def _record(self, _: int, effect: Effect) -> None:
        self._is_beyond |= effect.is_beyond
        if effect.deliveries and self._model.network.is_growing_set:
            self._sent.update(dict.fromkeys(effect.deliveries))

    def _list_pending(self) -> tuple[int, ...]:
        return (*self._run.deferred, *self._delayed, *self._run.in_flight)

    def _measure_longest_queue(self) -> int:
        return max(Counter(map(self._cluster.links.__getitem__, self._list_pending())).values(), default=0)

    def _get_start(self) -> Start:
        sent = tuple(self._sent)
        return Start(tuple(self._run.locals), () if self._cluster.may_lose else sent or self._list_pending(), sent)
