"""Measure the outages of one `recovers`: after the crash of a settled leader, and from given random states."""

import math
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from functools import cache
from itertools import chain, cycle, islice, zip_longest
from random import Random
from typing import NamedTuple

from oneleader.modelcheck.liveness.models.model_preparation import get_initial_state
from oneleader.modelcheck.liveness.models.needs import Aids, merge_needs
from oneleader.modelcheck.liveness.results import OutageTimes, SlowRun, TimelyResult, Trial
from oneleader.modelcheck.liveness.timely.broken_links import can_break_links, find_broken_links
from oneleader.modelcheck.liveness.timely.cluster import UndecidedRunError
from oneleader.modelcheck.liveness.timely.diagnosis import UNTIMELY
from oneleader.modelcheck.liveness.timely.livelocks import HANDOVER, describe_livelock, find_livelock, find_obstacle
from oneleader.modelcheck.liveness.timely.observers import Leaders
from oneleader.modelcheck.liveness.timely.outages import LONG, SEEDS, SHORT, LongRunError, Outage, reveals_stall
from oneleader.modelcheck.liveness.timely.runs import DelayedRun, Run, Start
from oneleader.modelcheck.liveness.timely.storms import find_endless_messages
from oneleader.modelcheck.liveness.timely.trials import Trials
from oneleader.modelcheck.liveness.timely.walks import read_state, repeat_steps
from oneleader.modelcheck.semantics.model import Step
from oneleader.modelcheck.traces.shrink import Shrinker
from oneleader.modelcheck.traces.trace import LastingFaults, Trace, is_behaviour

SETTLED_STATES = 2
MAX_SETTLING_STEPS = 2_000
SETTLING_WINDOW = 200
"""The steps after which a cluster that is still settling no longer waits for an idle timer."""
MIN_TRIALS = 5
"""The failovers, and the runs from random states, that are measured whatever they cost."""
RESERVE = 6
"""The further work for outages that are not short, as a multiple of the budget. A sound cluster needs none of it."""
WATCHED_SHARE = 8
"""Every Nth run continues after it has reached its goal, and this is N."""
SHRINKING_STEPS, SHRINKING_RUN_STEPS = 25_000, 60_000


class Sample(NamedTuple):
    """A covered state with its run. `expected` is the length of an earlier outage from it, which may be infinite."""

    steps: tuple[Step, ...]
    start: Start
    faults: LastingFaults
    expected: float = 0.0


@dataclass
class Survey:
    """The measurements for one property in one model.

    Attributes:
        result: What is known so far. A stall that fails a strict check ends the survey.
        shows_excused: Whether a stall that an input ends needs a run.
        confirm_late: Receives an outage that has missed the property's deadline. If it agrees, the survey ends.
    """

    trials: Trials
    result: TimelyResult
    rng: Random
    check_stop: Callable[[], None]
    shows_excused: bool = True
    confirm_late: Callable[[Sample, Trial], bool] = lambda _sample, _trial: False
    undecided_count: int = 0
    has_unconfirmed_miss: bool = False
    _is_late: bool = False
    _failovers: list[float] = field(default_factory=list)
    _recoveries: list[float] = field(default_factory=list)
    _slowest: tuple[float, str, SlowRun | None] = (0.0, "", None)
    _excuses: list[Aids] = field(default_factory=list)
    _has_dead_ends: bool = False
    _has_stalls: bool = False
    _suspect_count: int = 0
    _postponed_count: int = 0
    _settled: list[Sample] = field(default_factory=list)

    @property
    def is_finished(self) -> bool:
        return self._is_late or self.result.fails_strictly

    @property
    def measured_count(self) -> int:
        return len(self._failovers) + len(self._recoveries)

    def measure_failovers(self, steps: float) -> None:
        """Crash the leaders of some settled clusters, each time with a group whose loss makes the goal false."""
        trials = self.trials
        self._settled = list(islice(self._iter_settled(), SETTLED_STATES))
        for sample in self._settled[:1]:
            self._watch(Outage(trials, DelayedRun(trials.cluster, sample.start, Random(0))))
        goal = trials.condition.everyone
        choices = [
            [
                sample._replace(faults=faults)
                for faults in map(LastingFaults, trials.groups)
                if trials.condition.evaluate(trials.crash(sample.start, faults).locals) != goal
                and trials.is_covered(sample.start, faults)
            ]
            for sample in self._settled
        ]
        runs = (
            (own[(trial.seed + number) % len(own)], trial._replace(seed=(trial.seed + 7 * number) % SEEDS))
            for trial in (Trial(True, seed) for seed in range(SEEDS))
            for number, own in enumerate(filter(None, choices))
        )
        self._measure_all(runs, steps)
        self._measure_aged([sample for own in choices for sample in own])

    def measure_samples(self, samples: Sequence[Sample], steps: float) -> None:
        """Start from some of the states: in turn from one that has failed before, a slow one and a random one."""
        shuffled = sorted(samples, key=lambda _: self.rng.random())
        failed = [sample for sample in shuffled if sample.expected == math.inf]
        slow = sorted((item for item in shuffled if item.expected < math.inf), key=lambda item: -item.expected)
        ordered = filter(None, chain.from_iterable(zip_longest(failed, slow, shuffled)))
        self._measure_all(((sample, self.draw_trial()) for sample in ordered), steps)

    def seek_stall(self, sample: Sample) -> None:
        """Take a few trials from a state that is known to need an input, so that the condition gets a run."""
        for _ in range(MIN_TRIALS):
            if self.result.trace is None and not self.is_finished:
                self.measure(sample, self.draw_trial())

    def draw_trial(self) -> Trial:
        return Trial(False, int(self.rng.random() * SEEDS))

    def break_links(self) -> None:
        trials = self.trials
        if self._failovers and not self.is_finished and can_break_links(trials, start := self._settled[0].start):
            with suppress(UndecidedRunError):
                found = find_broken_links(trials, start, max(self._failovers))
                self.result = replace(self.result, has_tested_links=True, broken_links=found)

    def conclude(self) -> TimelyResult:
        _, timer, run = self._slowest
        result = replace(self.result, given_up=self.result.given_up + self.undecided_count + self._postponed_count)
        if run is None or not self.trials.cluster.timers or self.is_finished:
            return result
        failovers, recoveries = (tuple(map(math.ceil, own)) for own in (self._failovers, self._recoveries))
        return replace(result, times=OutageTimes(failovers, recoveries, timer, run, self._has_stalls))

    def measure(self, sample: Sample, trial: Trial) -> None:
        """Take one run, and note its time or its finding."""
        self.check_stop()
        try:
            outage = Outage.begin(self.trials, sample.start, sample.faults, trial)
            if outage is None:
                return
            if not self._has_ended(outage, sample, trial):
                self._has_stalls = True
                return
            if outage.postponements > SHORT and self.trials.claim.within is None:
                self._postponed_count += 1  # The length says only how eagerly the run has taken its actions.
                return
            (self._failovers if trial.is_failover else self._recoveries).append(outage.duration)
            if outage.duration > self._slowest[0]:
                timer = outage.awaited_timer
                name = "" if timer is None else self.trials.cluster.steps[timer.event].name
                self._slowest = outage.duration, name, SlowRun(sample.steps, sample.faults, trial)
            if outage.run.has_endless_burst or len(self._recoveries) % WATCHED_SHARE == 1:
                self._watch(outage)
        except UndecidedRunError as error:
            self.undecided_count += 1
            self.has_unconfirmed_miss |= isinstance(error, LongRunError)

    def _measure_aged(self, samples: Sequence[Sample]) -> None:
        """Take a few failovers of a cluster that has run for long, unless the first ones find it unchanged."""
        cluster, known = self.trials.cluster, len(self._failovers)
        cost = cluster.cost
        for seed, sample in zip(range(MIN_TRIALS), cycle(samples), strict=False):
            if self.is_finished or (seed >= SETTLED_STATES and len(self._failovers) == known):
                break
            self.measure(sample, Trial(True, seed, is_aged=True))
        cluster.cost = cost  # This work has its own limit, and must not replace the runs from random states.

    def _measure_all(self, runs: Iterator[tuple[Sample, Trial]], steps: float) -> None:
        cluster = self.trials.cluster
        limit, reserve = cluster.cost + steps, RESERVE * steps
        for number, (sample, trial) in enumerate(runs):
            if self.is_finished or (number >= MIN_TRIALS and cluster.cost >= limit):
                return
            cost, suspects = cluster.cost, self._suspect_count
            self.measure(sample, trial)
            if self._suspect_count > suspects:
                granted = min(cluster.cost - cost, reserve)
                limit, reserve = limit + granted, reserve - granted

    def _has_ended(self, outage: Outage, sample: Sample, trial: Trial) -> bool:
        if (deadline := self.trials.claim.within) is not None:
            if outage.wait_until(deadline):
                return True
            self._is_late = self.confirm_late(sample, trial)
            self.has_unconfirmed_miss |= not self._is_late
            return False
        if outage.wait(SHORT):
            return True
        self._suspect_count += 1
        if self._is_explained(outage):
            return False
        cost = self.trials.cluster.cost
        if not reveals_stall(outage):
            return True
        obstacle = find_obstacle(outage, sample.start, sample.faults)
        if not obstacle.is_finding:
            self._has_dead_ends = True
        elif obstacle.excuses and obstacle.excuses not in self._excuses:
            self._excuses.append(obstacle.excuses)
        if obstacle.is_finding and (not obstacle.excuses or (self.shows_excused and self.result.trace is None)):
            self._keep_stall(sample, trial, is_excused=bool(obstacle.excuses))
            self.undecided_count += not (obstacle.excuses or self.is_finished)  # The stall could not be repeated.
            self.trials.cluster.cost = cost
        return False

    def _is_explained(self, outage: Outage) -> bool:
        """Return whether a brief test finds a known obstacle: an input is missing, or no timeout could help."""
        if self._has_dead_ends and not outage.is_ended_by(UNTIMELY | HANDOVER, attempts=3):
            return True
        return any(outage.is_ended_by(aids, attempts=2) for aids in self._excuses)

    def _keep_stall(self, sample: Sample, trial: Trial, *, is_excused: bool) -> None:
        trials, faults = self.trials, sample.faults

        def is_stuck(outage: Outage) -> bool:
            return not outage.wait(LONG / 4) and (is_excused or not self._is_explained(outage))

        for trace in iter_shorter_runs(trials, sample, trial, is_stuck):
            self.check_stop()
            start = read_state(trials.cluster, trace.states[-1])
            found = find_livelock(trials, start, faults) if trials.is_covered(start, faults) else None
            if found is not None and bool(found.obstacle.excuses) == is_excused:
                trace = replace(trace, violation=describe_livelock(found, faults, len(trace)))
                needs = merge_needs((*self.result.needs, found.obstacle.need))
                self.result = replace(
                    self.result, trace=trace, needs=needs, has_untimely_escape=found.failed < found.total
                )
                return

    def _watch(self, outage: Outage) -> None:
        if not self.result.endless_messages:
            with suppress(UndecidedRunError):
                self.result = replace(self.result, endless_messages=find_endless_messages(outage))

    def _iter_settled(self) -> Iterator[Sample]:
        """Yield states in which a cluster has reached its goal without any fault, and has a leader if it can."""
        trials, cluster = self.trials, self.trials.cluster
        first, leaders = read_state(cluster, get_initial_state(cluster.model), may_lose=False), Leaders(cluster)
        for _ in range(SETTLED_STATES):
            run, steps = Run(cluster, first, Random(self.rng.random())), list[Step]()
            run.log, earlier = steps, list(run.due)
            with suppress(UndecidedRunError):
                for number in range(1, MAX_SETTLING_STEPS):
                    if trials.condition.evaluate(run.locals) == trials.condition.everyone and (
                        not run.in_flight or run.has_endless_burst
                    ):
                        if cluster.model.protocol.leader is None or leaders.find(run.locals):
                            pending = (*run.deferred, *run.in_flight)
                            yield Sample(tuple(steps), Start(tuple(run.locals), pending), LastingFaults())
                        break
                    if not (number % SETTLING_WINDOW or cluster.tick):
                        run.note_idle_timers(earlier)
                        run.skip_to_idle_timers()
                        earlier = list(run.due)
                    actions = () if run.in_flight or run.random() < 0.3 else cluster.actions
                    if not (actions and run.request(actions)) and not run.advance() and not cluster.actions:
                        break


def iter_shorter_runs(
    trials: Trials, sample: Sample, trial: Trial, is_wanted: Callable[[Outage], bool]
) -> Iterator[Trace]:
    """Yield a short run of the reference semantics from which a trial is still wanted, and then the whole run."""
    cluster, faults = trials.cluster, sample.faults
    whole, limit = repeat_steps(cluster.model, sample.steps), cluster.cost + SHRINKING_RUN_STEPS
    assert is_behaviour(whole), "the step cache has produced no real run"

    @cache
    def is_suitable(start: Start) -> bool:
        if cluster.cost < limit and trials.is_covered(start, faults):
            with suppress(UndecidedRunError):
                outage = Outage.begin(trials, start, faults, trial)
                return outage is not None and is_wanted(outage)
        return False

    shrinker = Shrinker(whole, lambda state: is_suitable(read_state(cluster, state)._replace(old=())), SHRINKING_STEPS)
    shrinker.shrink()
    if len(short := shrinker.get_trace()) < len(whole):
        yield short
    yield whole
