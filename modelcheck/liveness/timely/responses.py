"""Test a `leads_to ... within` of an untimed spec in timely runs without faults, with random calls of the inputs.

The runs of one model are always the same. A counterexample ends when the time limit starts, and repeating the test
confirms it.
"""

import math
from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace
from random import Random
from typing import NamedTuple

from oneleader.modelcheck.base import budgets
from oneleader.modelcheck.liveness.counterexamples.violations import quote_claim
from oneleader.modelcheck.liveness.models.bounded_response_model import DISPLAY_LINK_CAPACITY, NO_FAULTS
from oneleader.modelcheck.liveness.models.fair_actions import list_promised_inputs
from oneleader.modelcheck.liveness.models.model_preparation import get_initial_state, raise_caps
from oneleader.modelcheck.liveness.results import BoundedResponseResult, Reason
from oneleader.modelcheck.liveness.timely.cluster import Cluster, UndecidedRunError
from oneleader.modelcheck.liveness.timely.disturbed_runs import DisturbedRun
from oneleader.modelcheck.liveness.timely.observers import Condition
from oneleader.modelcheck.liveness.timely.runs import describe_assumptions
from oneleader.modelcheck.liveness.timely.timeline import Timeline
from oneleader.modelcheck.liveness.timely.walks import read_state, repeat_steps
from oneleader.modelcheck.semantics.model import Model, Step
from oneleader.modelcheck.traces.trace import LastingFaults, Trace, Violation
from oneleader.spec.formatting.show import show_duration
from oneleader.spec.protocol import Property

MIN_RUNS, MAX_RUNS = 12, 200
MAX_CALLS = 4
"""The most inputs that one run calls. The first runs call fewer, so that a counterexample is simple."""
MAX_WAIT, MAX_WAIT_STEPS = 3, 600
"""The longest wait before a call, as a multiple of a random timer, and its most steps."""
MAX_COUNTDOWNS = 8
"""The most time limits that follow each other after one call, because the left side may keep becoming true."""
OVERRUN = 50
"""The multiple of its limit for which a late run is followed."""
SLACK = 0.001
"""The milliseconds that make up for the jitter of the timers."""
BOUND_INCREMENTS = (0, 1, 2, 4, 16, 256, 4096)


class _Countdown(NamedTuple):
    """The time at which the left side became true, and the number of steps until then."""

    since: float
    steps: int


class _LateRun(NamedTuple):
    """The steps until the time limit starts, the milliseconds until the goal if it was reached, and the explanation."""

    steps: tuple[Step, ...]
    milliseconds: int | None
    aftermath: tuple[str, ...]


def find_late_response(model: Model, claim: Property, check_stop: Callable[[], None]) -> BoundedResponseResult:
    """Return the result of the test. The initial state must be valid."""
    assert claim.then is not None
    cluster, lengths, undecided, late = Cluster(model), list[int](), 0, None
    conditions = Condition(cluster, claim), Condition(cluster, replace(claim, expression=claim.then))
    for seed in range(MAX_RUNS):
        if late is not None or (seed >= MIN_RUNS and cluster.cost > budgets.DEADLINE_STEPS):
            break
        check_stop()
        monitor = _Monitor(cluster, claim, *conditions, seed)
        try:
            late = monitor.find_late_run(1 + seed // 3 % MAX_CALLS)
        except UndecidedRunError:
            undecided += 1
        lengths += monitor.lengths
    timing = NO_FAULTS, describe_assumptions(model.pace)
    result = BoundedResponseResult(claim, engine="python", timing=timing, is_sampled=True, start_states=len(lengths))
    if late is not None:
        trace = _build_trace(model, claim, late)
        reason = Reason.NEVER_REACHED if late.milliseconds is None else Reason.TOO_LATE
        counted = replace(result, start_states=len(lengths) + 1, failing_states=1)
        return replace(counted, reason=reason, latest=late.milliseconds, trace=trace)
    if undecided:  # Each of those runs may have missed the limit.
        return replace(result, reason=Reason.TEST_UNDECIDED)
    return replace(
        result, reason=Reason.TESTED_IN_TIME if lengths else Reason.PREMISE_UNTRIED, latest=max([0, *lengths])
    )


class _Monitor:
    """One run, with the time limit of each process for which the left side has been true, and the right one not yet.

    Attributes:
        lengths: The milliseconds of each time limit that was met.
    """

    def __init__(self, cluster: Cluster, claim: Property, premise: Condition, goal: Condition, seed: int) -> None:
        assert claim.within is not None
        start = read_state(cluster, get_initial_state(cluster.model), may_lose=False)
        self.lengths: list[int] = []
        self._cluster, self._premise, self._goal, self._limit = cluster, premise, goal, claim.within
        self._countdowns: dict[int, _Countdown] = {}
        self._log: list[Step] = []
        self._run = DisturbedRun(cluster, start, Random(seed))
        self._run.log = self._log
        self._run.requests = (
            *cluster.actions,
            *sorted(list_promised_inputs(cluster.model.protocol) & {*cluster.inputs}),
        )
        self._timeline = Timeline(self._run)

    def find_late_run(self, calls: int) -> _LateRun | None:
        """Wait and call an input in turn. No input is called while a time limit runs. Raises UndecidedRunError."""
        cluster, run = self._cluster, self._run
        for number in range(2 * calls + 1):
            self._timeline = Timeline(run)
            if not number % 2:
                self._wait()
            elif cluster.inputs:
                names = sorted(cluster.inputs, key=lambda _: run.random())
                accepted = (run.choose_call(name, range(len(cluster.names))) for name in names)
                if (call := next((call for call in accepted if call is not None), None)) is not None:
                    self._timeline.call(call)
            for _ in range(MAX_COUNTDOWNS):
                if self._update() and (late := self._count_down()) is not None:
                    return late
        return None

    def _wait(self) -> None:
        """Let a random time pass, unless a time limit starts."""
        run, timers = self._run, self._cluster.timers
        milliseconds = MAX_WAIT * run.random() * (run.choose(timers).longest if timers else 1 + self._limit)
        failed_step = self._cluster.failed_step
        try:
            run.run_until(self._update, milliseconds, lambda: True, MAX_WAIT_STEPS)
        except UndecidedRunError:
            if self._cluster.failed_step is not failed_step:
                raise

    def _update(self) -> bool:
        """Start and end the time limits, and return whether any is running."""
        run = self._run
        asked, answered = self._premise.evaluate(run.locals), self._goal.evaluate(run.locals)
        for bit, subject in enumerate(self._premise.subjects):
            if answered >> bit & 1:
                if (countdown := self._countdowns.pop(bit, None)) is not None:
                    self.lengths.append(math.ceil(run.now - countdown.since - SLACK))
                elif asked >> bit & 1 and not self.lengths:
                    self.lengths.append(0)
            elif asked >> bit & 1 and bit not in self._countdowns:
                self._countdowns[bit] = _Countdown(run.now, len(self._log))
                self._timeline.mark("the time limit starts" + ("" if subject is None else f" for {subject}"))
                self._timeline.watch()
        return bool(self._countdowns)

    def _count_down(self) -> _LateRun | None:
        """Follow the oldest time limit to its end."""
        run, (bit, countdown) = self._run, next(iter(self._countdowns.items()))

        def is_met() -> bool:
            self._update()
            return self._countdowns.get(bit) != countdown

        if run.run_until(is_met, countdown.since + self._limit + SLACK - run.now, lambda: True):
            return None
        milliseconds = None
        with suppress(UndecidedRunError):
            if run.run_until(
                lambda: bool(self._goal.evaluate(run.locals) >> bit & 1), OVERRUN * self._limit, lambda: True
            ):
                milliseconds = math.ceil(run.now - countdown.since)
        if milliseconds is None:
            ending = f"the goal is still false after {show_duration(math.floor(run.now - countdown.since))}"
        else:
            ending = "that reaches the goal"
        return _LateRun(tuple(self._log[: countdown.steps]), milliseconds, self._timeline.explain(ending))


def _build_trace(model: Model, claim: Property, late: _LateRun) -> Trace:
    """Repeat the steps in the reference semantics, within the lowest of some bounds that contains all of them."""
    assert claim.within is not None
    channel = model.channel if model.network.is_growing_set else max(model.channel, DISPLAY_LINK_CAPACITY)
    raised = (replace(raise_caps(model, increment), inputs=model.caps.inputs) for increment in BOUND_INCREMENTS)
    traces = [repeat_steps(replace(model, caps=caps, channel=channel), late.steps) for caps in raised]
    took = (
        "does not reach its goal in time" if late.milliseconds is None else f"takes {show_duration(late.milliseconds)}"
    )
    clause = (
        f"if {model.pace.describe()}, a run without faults from the last step on takes more than "
        f"{show_duration(claim.within)}"
    )
    text, verdict = quote_claim(model.protocol, claim), f"{claim.name} {took}"
    violation = Violation(
        claim.name, text, (clause,), verdict, LastingFaults(), is_stall=True, aftermath=late.aftermath
    )
    return replace(max(traces, key=len), violation=violation)
