"""Measure for how long the goal of a `recovers` is false in one timely run with small message delays."""

import math
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from functools import partial
from random import Random

from oneleader.modelcheck.liveness.models.fair_actions import list_promised_inputs
from oneleader.modelcheck.liveness.models.needs import NO_AIDS, Aids
from oneleader.modelcheck.liveness.results import Trial
from oneleader.modelcheck.liveness.timely.cluster import Effect, Timer, UndecidedRunError
from oneleader.modelcheck.liveness.timely.runs import DelayedRun, Start
from oneleader.modelcheck.liveness.timely.trials import AID_RATES, MAX_SKIPS, THOROUGH, WINDOW, Outcome, Trials
from oneleader.modelcheck.semantics.model import Step, StepKind
from oneleader.modelcheck.traces.trace import LastingFaults

SEEDS = 20
"""The trials of each kind from one state. They are always the same, so a saved state reproduces its finding."""
SHORT, LONG, CONFIRMATION = 10, 100, 500
"""For how many of its longest timeouts a run waits before it is suspected, is counted as failed, and is a stall."""
MAX_STEPS = 60_000
"""The steps after which one wait ends, because a long timer may make its time far too long to simulate."""
MIN_CONFIRMATION = 3
"""How many of its longest timeouts a stall must have lasted if its waits have ended in that way."""
MIN_WARM_UP, MAX_WARM_UP = 4, 24
"""The timeouts before the crash of a failover."""
MAX_AGING_WINDOWS = 50
"""The most windows of timeouts for which a cluster runs before an aged failover."""
MAX_REQUESTS = 8
"""The most actions between two timeouts, because an action may always be enabled."""


class LongRunError(UndecidedRunError):
    """A wait has used up its steps."""


def list_trials(faults: LastingFaults) -> list[list[Trial]]:
    """Return the trials of each kind that suits the faults."""
    kinds = (Trial(True, 0), Trial(False, 0), Trial(True, 0, is_aged=True))
    return [
        [kind._replace(seed=seed) for seed in range(SEEDS)] for kind in kinds if faults.down or not kind.is_failover
    ]


class Outage:
    """A run from the moment at which faults stop. Each method that takes steps may raise `UndecidedRunError`.

    Attributes:
        timeouts: The time and the timer of each timeout that has had an effect.
        calm: The number of recorded steps before faults stop.
        postponements: How often an action has reset or stopped an armed timer.
        is_cut_short: Whether a `wait` has used up its steps.
    """

    def __init__(self, trials: Trials, run: DelayedRun) -> None:
        self.trials, self.run = trials, run
        self.timeouts: list[tuple[float, Timer]] = []
        self.calm = self.postponements = 0
        self.is_cut_short = False
        self._began = self._longest_timeout = self._shortest_other = 0.0
        self._timers = {timer.event: timer for timer in trials.cluster.timers}
        self._requests: Sequence[str] = trials.cluster.actions
        self._requested = 0
        self._withheld: frozenset[str] = frozenset()
        self._actions = Counter[int]()
        claim, protocol = trials.claim, trials.cluster.model.protocol
        if claim.within is not None:  # A timed model has turned all that must happen into timers.
            promised = sorted(list_promised_inputs(protocol) - claim.without_inputs)
            self._requests = () if trials.cluster.tick else (*self._requests, *promised)

    @classmethod
    def begin(
        cls, trials: Trials, start: Start, faults: LastingFaults, trial: Trial, log: list[Step] | None = None
    ) -> Outage | None:
        """Apply the faults to a covered state. Return None unless the goal is then false, and a failover began with it.

        The steps of the run are appended to the `log`.
        """
        outage = cls(trials, DelayedRun(trials.cluster, start, Random(trial.seed)))
        run = outage.run
        run.log = log
        if not trial.is_failover:
            run.age_timers(is_each_alone=bool(trial.seed % 2))
        else:
            is_ready = (not trial.is_aged or outage._age()) and outage._warm_up()
            if not is_ready or not trials.is_covered(Start(tuple(run.locals)), faults):
                return None
        run.crash(faults.down)
        outage._began, outage.calm, run.on_step = run.now + run.skipped, len(log or ()), outage._note
        if outage.is_over:
            return None
        if trials.cluster.actions and trials.claim.within is None:
            outage._withhold(outage._find_obstructive_actions(trial.seed))
        return outage

    @property
    def is_over(self) -> bool:
        return self.trials.condition.evaluate(self.run.locals) == self.trials.condition.everyone

    @property
    def duration(self) -> float:
        """The milliseconds since faults have stopped, without the jitter of the timers."""
        return round(self.run.now + self.run.skipped - self._began, 3)

    @property
    def milliseconds(self) -> int:
        return math.ceil(self.duration)

    @property
    def awaited_timer(self) -> Timer | None:
        """The longest timer that has had an effect."""
        return max((timer for _, timer in self.timeouts), key=lambda timer: timer.longest, default=None)

    def wait(self, patience: float) -> bool:
        """Return whether the goal is reached within `patience` times its longest timeout, or `MAX_STEPS`."""
        try:
            return self._wait_while(lambda: not self.has_outlasted(patience))
        except LongRunError:
            self.is_cut_short = True
            return False

    def has_outlasted(self, timeouts: float) -> bool:
        """Return whether the outage is longer than that many of the longest timeout that has taken part in it.

        The other timers count only until one has, because an outage may have no such timeout at all.
        """
        return 0 < timeouts * (self._longest_timeout or self._shortest_other) < self.duration

    def wait_until(self, milliseconds: float) -> bool:
        """Return whether the goal is reached before the outage is that long."""
        return self._wait_while(lambda: self.duration <= milliseconds) and self.duration <= milliseconds

    def wait_for_progress(self) -> bool:
        """Return whether the goal is reached once every long timer has fired and every counter has run out."""
        outcome = self.trials.try_recovery(self.run, (), THOROUGH.windows, AID_RATES[0], NO_AIDS, self._withheld)
        return outcome is Outcome.PASSED

    def is_ended_by(self, aids: Aids, old: Sequence[int] = (), attempts: int = THOROUGH.runs) -> bool:
        """Return whether some aids may lead to the goal from here. The outage itself does not change."""
        for seed in range(attempts):
            run, rate = self.run.fork(Random(seed)), AID_RATES[seed % len(AID_RATES)]
            with suppress(UndecidedRunError):
                if self.trials.try_recovery(run, old, 2, rate, aids) is Outcome.FAILED:
                    continue
            return True
        return False

    def iter_changes(self, is_wanted: Callable[[], bool]) -> Iterator[None]:
        """Take steps for as long as they are wanted and possible, and yield after each change of a local state."""
        run = self.run
        for _ in range(MAX_STEPS):
            changes = run.changes
            if not (is_wanted() and self._take_step()):
                return
            if run.changes != changes:
                yield
        raise LongRunError

    def _find_obstructive_actions(self, seed: int) -> frozenset[str]:
        """Return the repeated actions, such as one that cancels an attempt, without which the goal is reached sooner.

        A `recovers` only asks whether the goal can be reached, and nothing forces a process to take them.
        """
        eager, steps = self._fork(frozenset(), seed), self.trials.cluster.steps
        if eager.wait(SHORT):
            return frozenset()
        repeated = frozenset(f"action {steps[event].name}" for event, count in eager._actions.items() if count > 1)
        for names in filter(None, dict.fromkeys((*(frozenset({name}) for name in sorted(repeated)), repeated))):
            other = self._fork(names, seed)
            if other.wait(SHORT) or other.wait_for_progress():
                with suppress(UndecidedRunError):
                    if eager.wait_until(other.duration):
                        continue
                return names
        return frozenset()

    def _fork(self, withheld: frozenset[str], seed: int) -> Outage:
        other = Outage(self.trials, self.run.fork(Random(seed)))
        other._began, other.run.on_step = self._began, other._note
        other._withhold(withheld)
        return other

    def _withhold(self, names: frozenset[str]) -> None:
        self._withheld, self._requests = names, [name for name in self._requests if name not in names]

    def _wait_while(self, is_wanted: Callable[[], bool]) -> bool:
        return self.is_over or any(self.is_over for _ in self.iter_changes(is_wanted))

    def _age(self) -> bool:
        """Run on while new kinds of local state appear, and return whether one came too late for a warm-up."""
        run, abstract = self.run, self.trials.abstract
        if not self.is_over:
            return False
        seen, latest, skips = set(map(abstract, run.locals)), 0, 0
        for _ in range(MAX_AGING_WINDOWS):
            begin, earlier = run.timeouts, list(run.due)
            for _ in self.iter_changes(partial(self._is_before, begin + WINDOW)):
                if not seen.issuperset(map(abstract, run.locals)):
                    seen.update(map(abstract, run.locals))
                    latest = run.timeouts
            has_idle_timer = not self.trials.cluster.tick and run.note_idle_timers(earlier)
            if latest <= begin:
                if not has_idle_timer or skips >= MAX_SKIPS:
                    break
                run.skip_to_idle_timers()
                skips += 1
        return latest > MAX_WARM_UP

    def _is_before(self, timeouts: int) -> bool:
        return self.run.timeouts < timeouts and not self.run.has_endless_burst

    def _warm_up(self) -> bool:
        """Run on from the goal until a random moment, and return whether the goal still holds."""
        run = self.run
        if not self.is_over:
            return False
        end = run.timeouts + MIN_WARM_UP + int(run.random() * (MAX_WARM_UP - MIN_WARM_UP))
        for _ in self.iter_changes(lambda: run.timeouts < end or not (run.is_quiet or run.has_endless_burst)):
            pass
        run.idle(run.random())
        return self.is_over

    def _take_step(self) -> bool:
        """Take the actions before time passes, because nothing says how long they take."""
        run, requests = self.run, self._requests
        if requests and run.is_quiet:
            is_last_resort = min(run.due, default=math.inf) == math.inf
            attempts = range(len(requests) * (20 if is_last_resort else 4))
            if self._requested < MAX_REQUESTS + 100 * is_last_resort and any(run.request(requests) for _ in attempts):
                self._requested += 1
                return True
            self._requested *= is_last_resort
        return run.advance(1 if self.trials.condition.reads_clocks else math.inf)

    def _note(self, event: int, effect: Effect) -> None:
        if (timer := self._timers.get(event)) is not None:
            if event not in self.trials.influential_timeouts:
                self._shortest_other = min(self._shortest_other or math.inf, timer.longest or 1)
                return
            self._longest_timeout = max(self._longest_timeout, timer.longest, 1)
            if effect.deliveries or effect.local != self.run.locals[timer.process]:
                self.timeouts.append((self.duration, timer))
        elif self.trials.cluster.steps[event].kind is StepKind.ACTION:
            self._actions[event] += 1
            self.postponements += any(self.run.due[timer] < math.inf for timer in (*effect.resets, *effect.stops))


def reveals_stall(outage: Outage) -> bool:
    """Return whether an outage outlasts the long wait and its confirmation. Raises UndecidedRunError."""
    if outage.wait(LONG) or outage.wait_for_progress() or outage.wait(CONFIRMATION):
        return False
    if outage.is_cut_short and not outage.has_outlasted(MIN_CONFIRMATION):
        raise LongRunError
    return True
