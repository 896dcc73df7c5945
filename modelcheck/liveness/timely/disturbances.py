"""Let a cluster settle, disturb it once, and see whether a leader with a working quorum is deposed.

All times are multiples of the cluster's own failover time, the *period*. The runs from one state are always the same,
so a saved state reproduces its finding.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, replace
from random import Random
from statistics import median_low
from typing import NamedTuple, assert_never

from oneleader.modelcheck.liveness.models.model_preparation import get_initial_state
from oneleader.modelcheck.liveness.results import Disturbance, DisturbanceCount
from oneleader.modelcheck.liveness.timely.cluster import Cluster, UndecidedRunError
from oneleader.modelcheck.liveness.timely.disturbed_runs import MAX_STEPS, DisturbedRun
from oneleader.modelcheck.liveness.timely.observers import Leaders
from oneleader.modelcheck.liveness.timely.runs import Start
from oneleader.modelcheck.liveness.timely.timeline import Timeline
from oneleader.modelcheck.liveness.timely.walks import read_state
from oneleader.modelcheck.semantics.model import Model, Name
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
MIN_RUNS = 4
"""The runs of each disturbance that are taken whatever they cost."""
MAX_GIVEN_UP = 2


class UnsettledError(UndecidedRunError):
    """A run has had no leader, or none that has lasted."""


class Plan(NamedTuple):
    """The effort for one disturbance: its share of the steps, its most runs, and the runs from each settled cluster."""

    share: float
    runs: int
    batch: int


PLANS = {
    Disturbance.RETURNING_FOLLOWER: Plan(0.2, 20, 2),
    Disturbance.LATE_MESSAGES: Plan(0.1, 20, 2),
    Disturbance.SLOW_FAILOVER: Plan(0.2, 400, 25),  # It finds races, which are rare, and its runs are short.
}


class Deposal(NamedTuple):
    """A run that has deposed a process, and the same run just before the disturbance."""

    leader: int
    timeline: Timeline
    before: DisturbedRun


Outcome = Deposal | bool
"""True if the leader has stayed, and False if the run has had no leader with a working quorum to depose."""


@dataclass(frozen=True)
class Experiment:
    """The disturbed runs from one state. Each method that takes steps may raise `UndecidedRunError`.

    Attributes:
        find_leaders: Returns the processes that lead in some local states, or that meet the condition of a property.
        is_eager: Whether the processes take their actions even while there is a leader.
        is_quick: Whether messages are quick even if the model states their delays.
    """

    cluster: Cluster
    start: Start
    find_leaders: Callable[[Sequence[int]], Sequence[int]]
    period: float = 0.0
    is_eager: bool = True
    is_quick: bool = False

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
        run = DisturbedRun(self.cluster, self.start, Random(seed), is_quick=self.is_quick)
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
            if not has_quorum and self._await_leader(run.fork(Random(0))) is None:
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
        if (leader := self._await_leader(run, earlier)) is None:
            return False
        run.slowness = 0
        timeline.mark(f"{names[leader]} leads, and further messages are quick")
        timeline.begin_calm()
        timeline.watch()
        return not self.loses(run, leader, 1) or Deposal(leader, timeline, run)

    def _measure_period(self, durations: Sequence[int]) -> float | None:
        """Return the typical failover time, or the longest duration if nobody takes over, or None without a leader."""
        patient, times = replace(self, period=max(durations)), []
        for seed in range(FAILOVERS):
            run = DisturbedRun(self.cluster, self.start, Random(seed), is_quick=self.is_quick)
            if (old := patient._await_leader(run)) is None:
                return None
            # The followers have to hear of the leader first.
            patient.loses(run, old, min(durations) * (1 + run.random()) / patient.period)
            began, earlier = run.now, self.find_leaders(run.locals)
            run.crash([self.cluster.names[old]])
            if patient._await_leader(run, earlier) is None:
                return patient.period
            times.append(run.now - began)
        return max(median_low(times), min(durations))

    def _await_leader(self, run: DisturbedRun, earlier: Sequence[int] = ()) -> int | None:
        def find_new() -> list[int]:
            return [process for process in self.find_leaders(run.locals) if process not in earlier]

        is_found = run.run_until(lambda: bool(find_new()), PATIENCE * self.period, lambda: True)
        return run.choose(find_new()) if is_found else None

    def _await_lasting_leader(self, run: DisturbedRun, earlier: Sequence[int] = ()) -> int | None:
        for _ in range(SETTLING_ATTEMPTS):
            leader = self._await_leader(run, earlier)
            if leader is None or not self.loses(run, leader, SETTLING + run.random()):
                return leader
        raise UnsettledError


def can_restart(model: Model, name: Name) -> bool:
    kinds = (FaultKind.RESTART, FaultKind.CRASH)
    return any(fault.kind in kinds and fault.up_to != 0 and fault.happens_to(name.kind) for fault in model.faults)


def count_needless_elections(
    cluster: Cluster, steps: int, check_stop: Callable[[], None], seed: int
) -> tuple[DisturbanceCount, ...]:
    """Return a count for each disturbance that applies to a model, given about `steps` steps for its other tests."""
    if cluster.model.protocol.leader is None:
        return ()
    start = read_state(cluster, get_initial_state(cluster.model), may_lose=False)
    try:
        experiment = Experiment(cluster, start, Leaders(cluster).list_processes).calibrate()
    except UndecidedRunError:
        return tuple(DisturbanceCount(kind, given_up=1) for kind in _iter_disturbances(cluster))
    if experiment is None:
        return ()
    counts = (_count(experiment, kind, steps, check_stop, Random(seed)) for kind in _iter_disturbances(cluster))
    return tuple(count for count in counts if count.runs or count.given_up)


def _iter_disturbances(cluster: Cluster) -> Iterator[Disturbance]:
    """Yield the disturbances that the model's assumptions allow."""
    model, timing = cluster.model, cluster.model.protocol.timing
    yield Disturbance.RETURNING_FOLLOWER
    if timing is None or timing.delay is None or model.fault(FaultKind.PARTITION) is not None:
        yield Disturbance.LATE_MESSAGES
    if not cluster.tick:  # A model with clocks has no times below a tick.
        yield Disturbance.SLOW_FAILOVER


def _count(
    experiment: Experiment, disturbance: Disturbance, steps: int, check_stop: Callable[[], None], rng: Random
) -> DisturbanceCount:
    cluster, plan, count = experiment.cluster, PLANS[disturbance], DisturbanceCount(disturbance)
    limit, settled = cluster.cost + plan.share * steps, None
    for number in range(plan.runs):
        check_stop()
        is_spent = cluster.cost > limit or not (count.runs or count.given_up)
        if (number >= MIN_RUNS and is_spent) or count.given_up >= max(MAX_GIVEN_UP, count.runs):
            break
        try:
            # The settled run goes on between its copies, so that the disturbance comes at a random moment.
            if settled is None or not number % plan.batch or experiment.loses(*settled, rng.random() / 4):
                settled = experiment.settle(math.floor(rng.random() * 2**32))
            outcome = _disturb(experiment, disturbance, settled[0].fork(Random(rng.random())), settled[1])
        except UndecidedRunError:
            settled, count = None, replace(count, given_up=count.given_up + 1)
            continue
        count = replace(count, runs=count.runs + (outcome is not False))
        if isinstance(outcome, Deposal):
            example = count.example or outcome.timeline.explain(f"that deposes {cluster.names[outcome.leader]}")
            count = replace(count, deposed=count.deposed + 1, example=example)
    return count


def _disturb(experiment: Experiment, disturbance: Disturbance, run: DisturbedRun, leader: int) -> Outcome:
    match disturbance:
        case Disturbance.RETURNING_FOLLOWER:
            cluster, leaders = experiment.cluster, experiment.find_leaders(run.locals)
            peers = (name for name in cluster.names if name.kind == cluster.names[leader].kind)
            restartable = (cluster.numbers[name] for name in peers if can_restart(cluster.model, name))
            followers = [process for process in restartable if process not in leaders]
            return bool(followers) and experiment.return_follower(run, leader, run.choose(followers))
        case Disturbance.LATE_MESSAGES:
            return experiment.delay_old_leader(run, leader)
        case Disturbance.SLOW_FAILOVER:
            return experiment.fail_over_slowly(run, leader)
        case _:
            assert_never(disturbance)
