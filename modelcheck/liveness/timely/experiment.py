"""Let a cluster settle, disturb it once, and see whether a leader with a working quorum is deposed.

All times are multiples of the cluster's own failover time, the *period*. The runs from one state are always the same,
so a saved state reproduces its finding.
"""

import math
from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from random import Random
from statistics import median_low
from typing import NamedTuple

from oneleader.modelcheck.liveness.models.model_preparation import get_initial_state
from oneleader.modelcheck.liveness.timely.cluster import Cluster, UndecidedRunError
from oneleader.modelcheck.liveness.timely.disturbed_runs import MAX_STEPS, DisturbedRun
from oneleader.modelcheck.liveness.timely.observers import Leaders
from oneleader.modelcheck.liveness.timely.runs import Start
from oneleader.modelcheck.liveness.timely.timeline import Timeline
from oneleader.modelcheck.liveness.timely.walks import read_state
from oneleader.modelcheck.semantics.model import Model, Name
from oneleader.modelcheck.traces.step_text import describe_packet
from oneleader.spec.protocol import FaultKind

SETTLING, CONTROL, WATCH = 2, 24, 4
"""The periods for which a leader must last to be settled, must last undisturbed, and is watched after a disturbance."""
MIN_DOWNTIME, MAX_DOWNTIME = 5, 15
"""The periods for which a follower is down."""
CONTROL_STEPS = math.ceil(CONTROL / MIN_DOWNTIME) * MAX_STEPS
"""The steps of an undisturbed run. They suffice whenever those of one wait do for the shortest downtime."""
PATIENCE = 10
"""For how many periods a run waits for a leader. Until the period is known, the longest timer takes its place."""
FAILOVERS = 3
SETTLING_ATTEMPTS = 4
SLOW_SHARE, SLOW_TIMER_SHARE = 0.05, 0.3
"""The mean delay of a slow message is at most these shares of the period and of the shortest timer."""
MIN_FAULT, MAX_FAULT = 2, 4
"""The periods for which a follower is paused or cut off."""
MAX_LONG_WATCH_STEPS = 3_000
"""The steps for which a successor is watched further, because an input may have started a long timer."""
QUICK_HANDOVER = 0.25
"""A leader that is replaced within this share of the period has handed over."""


class UnsettledError(UndecidedRunError):
    """A run has had no leader, or none that has lasted."""


class Deposal(NamedTuple):
    """A run that has deposed a process, and the same run just before the disturbance."""

    leader: int
    timeline: Timeline
    before: DisturbedRun


type Outcome = Deposal | bool
"""True if the leader has stayed, and False if the run has had no leader with a working quorum to depose."""


class PassingFault(NamedTuple):
    """A fault that ends after at most `longest` milliseconds, with the words for its beginning and its ending."""

    beginning: str
    begin: Callable[[], None]
    ending: str
    end: Callable[[], None]
    longest: float = math.inf


@dataclass(frozen=True)
class Experiment:
    """The disturbed runs from one state. Each method that takes steps may raise `UndecidedRunError`.

    Attributes:
        find_leaders: Returns the processes that lead in some local states, or that meet the condition of a property.
        is_eager: Whether the processes take their actions even while there is a leader.
        is_quick: Whether messages are quick even if the model states their delays.
        make_run: Starts a run.
    """

    cluster: Cluster
    start: Start
    find_leaders: Callable[[Sequence[int]], Sequence[int]]
    period: float = 0.0
    is_eager: bool = True
    is_quick: bool = False
    make_run: Callable[..., DisturbedRun] = DisturbedRun

    def calibrate(self) -> Experiment | None:
        """Measure the period. Return None unless the cluster gets a leader, and keeps it if nothing disturbs it."""
        durations = [timer.longest for timer in self.cluster.timers if timer.longest]
        attempts = (True, False) if self.cluster.actions else (True,)
        for is_eager in attempts:
            try:
                if durations and (period := replace(self, is_eager=is_eager)._measure_period(durations)):
                    timed = replace(self, period=period, is_eager=is_eager)
                    run, leader = timed.settle(0)
                    if not timed.loses(run, leader, CONTROL, CONTROL_STEPS):
                        return timed
            except UndecidedRunError as error:
                if is_eager is attempts[-1] and not isinstance(error, UnsettledError):
                    raise
        return None

    def settle(self, seed: int) -> tuple[DisturbedRun, int]:
        """Return a run in which a leader has lasted for a while, and that leader."""
        run = self.make_run(self.cluster, self.start, Random(seed), is_quick=self.is_quick)
        run.age_timers(is_each_alone=False)
        if (leader := self._await_lasting_leader(run)) is None:
            raise UnsettledError
        return run, leader

    def loses(self, run: DisturbedRun, leader: int, periods: float, max_steps: int = MAX_STEPS) -> bool:
        def is_lost() -> bool:
            return leader not in self.find_leaders(run.locals)

        return run.run_until(is_lost, periods * self.period, lambda: self.is_eager, max_steps)

    def return_follower(self, run: DisturbedRun, leader: int, follower: int, *, has_quorum: bool = False) -> Outcome:
        """Crash a follower and restart it later. Unless the others are known to be a quorum, they have to show it."""
        timeline, names, began = Timeline(run), self.cluster.names, run.now
        before = run.fork(Random(0))
        if self.loses(run, leader, SETTLING):
            return False
        timeline.mark(f"the cluster has settled around {names[leader]}, and {names[follower]} crashes")
        timeline.watch()
        run.crash([names[follower]])
        if self.loses(run, leader, MIN_DOWNTIME + (MAX_DOWNTIME - MIN_DOWNTIME) * run.random()):
            if not has_quorum and self.await_leader(run.fork(Random(0))) is None:
                return False
        else:
            timeline.mark(f"{names[follower]} restarts")
            run.restart(follower)
            if not self.loses(run, leader, WATCH):
                return True
        is_due = self.loses(before.fork(Random(0)), leader, (run.now - began) / self.period + 1, CONTROL_STEPS)
        return not is_due and Deposal(leader, timeline, before)

    def delay_old_leader(self, run: DisturbedRun, old: int) -> Outcome:
        """Hold back a leader's messages until its successor has settled."""
        timeline, names, earlier = Timeline(run), self.cluster.names, self.find_leaders(run.locals)
        timeline.mark(f"{names[old]} leads, and its messages are held back from now on")
        run.mute(old)
        if (leader := self._await_lasting_leader(run, earlier)) is None:
            return False
        timeline.begin_calm()
        if self.loses(run, leader, 1 + run.random()):
            return False
        timeline.mark(f"{names[leader]} has taken over, and the messages of {names[old]} arrive")
        timeline.watch()
        before = run.fork(Random(0))
        run.unmute()
        return not self.loses(run, leader, WATCH) or Deposal(leader, timeline, before)

    def fail_over_slowly(self, run: DisturbedRun, old: int) -> Outcome:
        """Crash a leader. Only the messages until its successor leads are slow, so that one has a working quorum."""
        timeline, names, earlier = Timeline(run), self.cluster.names, self.find_leaders(run.locals)
        shortest = min(timer.longest for timer in self.cluster.timers if timer.longest)
        timeline.mark(f"the leader {names[old]} crashes, and messages become slow")
        run.slowness = min(SLOW_SHARE * self.period, SLOW_TIMER_SHARE * shortest)
        run.crash([names[old]])
        if (leader := self.await_leader(run, earlier)) is None:
            return False
        run.slowness = 0
        timeline.mark(f"{names[leader]} leads, and further messages are quick")
        timeline.begin_calm()
        timeline.watch()
        return not self.loses(run, leader, 1) or Deposal(leader, timeline, run)

    def fail_over(self, run: DisturbedRun, old: int) -> Outcome:
        """Crash a leader, and watch its successor."""
        timeline, names, earlier = Timeline(run), self.cluster.names, self.find_leaders(run.locals)
        timeline.mark(f"the leader {names[old]} crashes")
        run.crash([names[old]])
        if (leader := self._await_successor(run, timeline, earlier)) is None:
            return False
        return not self.loses(run, leader, WATCH) or Deposal(leader, timeline, run)

    def call_input(self, run: DisturbedRun, old: int, call: int) -> Outcome:
        """Call an input. It may ask for another leader, but that one must then last, or hand over in turn."""
        timeline, others = Timeline(run), [other for other in self.find_leaders(run.locals) if other != old]
        timeline.mark(f"the cluster has settled around {self.cluster.names[old]}")
        timeline.call(call)
        if not self.loses(run, old, WATCH):
            return True
        if (leader := self._await_successor(run, timeline, others)) is None:
            return False
        if not (self.loses(run, leader, WATCH) or self._loses_later(run, leader)):
            return True
        later = run.fork(Random(0))
        is_replaced = later.run_until(
            lambda: bool(self.find_leaders(later.locals)), QUICK_HANDOVER * self.period, lambda: True
        )
        return is_replaced or Deposal(leader, timeline, run)

    def lose_message(self, run: DisturbedRun, leader: int, turn: int) -> Outcome:
        """Lose one message. Successive turns take each type in the idle traffic, to and from the leader first."""
        cluster, sent = self.cluster, set[int]()

        def classify(event: int) -> tuple[bool, bool, str]:
            (sender, receiver), packet = cluster.links[event], cluster.steps[event].packet
            return sender != leader, receiver != leader, "" if packet is None or sender == receiver else packet.message

        def is_doomed(event: int) -> bool:
            packet = cluster.steps[event].packet
            if packet is None or classify(event) != kinds[turn % len(kinds)]:
                return False
            timeline.mark(f"{describe_packet(cluster.model, packet)} from {packet.sender} to {packet.receiver} is lost")
            timeline.watch()
            return True

        idle = run.fork(Random(0))
        idle.on_step = lambda _, effect: sent.update(effect.deliveries)
        if self.loses(idle, leader, 1) or not (kinds := sorted(kind for kind in set(map(classify, sent)) if kind[-1])):
            return False
        timeline, before = Timeline(run), run.fork(Random(0))
        timeline.mark(f"the cluster has settled around {cluster.names[leader]}")
        run.lose_first(is_doomed)
        outcome = self._watch(run, leader, timeline, before)
        return outcome if run.has_lost_message else False

    def strike(self, run: DisturbedRun, leader: int, event: str, apply: Callable[[], None]) -> Outcome:
        """Apply a fault that is over at once, or that a leader should outlast forever. `event` describes it."""
        timeline, before = Timeline(run), run.fork(Random(0))
        timeline.mark(f"the cluster has settled around {self.cluster.names[leader]}, and {event}")
        apply()
        return self._watch(run, leader, timeline, before)

    def interrupt(self, run: DisturbedRun, leader: int, fault: PassingFault) -> Outcome:
        """Apply a fault to a follower for a while. If the leader is lost meanwhile, the others must be a quorum."""
        timeline, before = Timeline(run), run.fork(Random(0))
        timeline.mark(f"the cluster has settled around {self.cluster.names[leader]}, and {fault.beginning}")
        fault.begin()
        periods = min(MIN_FAULT + (MAX_FAULT - MIN_FAULT) * run.random(), fault.longest / self.period)
        if not self.loses(run, leader, periods):
            timeline.mark(fault.ending)
            fault.end()
        elif self.await_leader(run.fork(Random(0))) is None:
            return False
        return self._watch(run, leader, timeline, before)

    def _watch(self, run: DisturbedRun, leader: int, timeline: Timeline, before: DisturbedRun) -> Outcome:
        """Watch a disturbed leader. Its loss counts only if it lasts for as long without the disturbance."""
        if not self.loses(run, leader, WATCH):
            return True
        is_due = self.loses(before.fork(Random(0)), leader, (run.now - before.now) / self.period + 1, CONTROL_STEPS)
        return not is_due and Deposal(leader, timeline, before)

    def _await_successor(self, run: DisturbedRun, timeline: Timeline, earlier: Sequence[int]) -> int | None:
        if (leader := self.await_leader(run, earlier)) is not None:
            timeline.mark(f"{self.cluster.names[leader]} leads")
            timeline.begin_calm()
            timeline.watch()
        return leader

    def _loses_later(self, run: DisturbedRun, leader: int) -> bool:
        """Watch until the timers that are armed now have run out, as far as a few steps allow."""
        last = max((due for due in run.due if due < math.inf), default=run.now)
        try:
            return self.loses(run, leader, (last - run.now) / self.period + 1, MAX_LONG_WATCH_STEPS)
        except UndecidedRunError:
            return False

    def _measure_period(self, durations: Sequence[int]) -> float | None:
        """Return the typical failover time, or the longest duration if nobody takes over, or None without a leader."""
        patient, times = replace(self, period=max(durations)), []
        for seed in range(FAILOVERS):
            run = DisturbedRun(self.cluster, self.start, Random(seed), is_quick=self.is_quick)
            if (old := patient.await_leader(run)) is None:
                return None
            # The followers have to hear of the leader first.
            patient.loses(run, old, min(durations) * (1 + run.random()) / patient.period)
            began, earlier = run.now, self.find_leaders(run.locals)
            run.crash([self.cluster.names[old]])
            if patient.await_leader(run, earlier) is None:
                return patient.period
            times.append(run.now - began)
        return max(median_low(times), min(durations))

    def await_leader(self, run: DisturbedRun, earlier: Sequence[int] = ()) -> int | None:
        def find_new() -> list[int]:
            return [process for process in self.find_leaders(run.locals) if process not in earlier]

        is_found = run.run_until(lambda: bool(find_new()), PATIENCE * self.period, lambda: True)
        return run.choose(find_new()) if is_found else None

    def _await_lasting_leader(self, run: DisturbedRun, earlier: Sequence[int] = ()) -> int | None:
        for _ in range(SETTLING_ATTEMPTS):
            leader = self.await_leader(run, earlier)
            if leader is None or not self.loses(run, leader, SETTLING + run.random()):
                return leader
        raise UnsettledError


def can_restart(model: Model, name: Name) -> bool:
    kinds = (FaultKind.RESTART, FaultKind.CRASH)
    return any(fault.kind in kinds and fault.up_to != 0 and fault.happens_to(name.kind) for fault in model.faults)


def prepare_experiment(cluster: Cluster) -> Experiment | None:
    """Return the calibrated experiment on the leaders of a model, if it has any. Raises UndecidedRunError."""
    if cluster.model.protocol.leader is None:
        return None
    start = read_state(cluster, get_initial_state(cluster.model), may_lose=False)
    return Experiment(cluster, start, Leaders(cluster).list_processes).calibrate()
