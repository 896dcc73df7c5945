"""Run named strategies in order until one of them has a result.

The tables of strategies are in `decide` and `proof`. For the many questions of a check, see `search.schedule`.
"""

import math
import os
import time
from collections.abc import Callable, Iterable
from dataclasses import replace
from enum import Enum, auto

from oneleader.modelcheck.base.run import OutOfTimeError, RunContext, StageRun
from oneleader.spec.immutable import immutable


class Reason(Enum):
    """Why a strategy has no result."""

    NOT_APPLICABLE = auto()
    INCONCLUSIVE = auto()
    """It finished without deciding the task. It may have recorded something in the task for later strategies."""
    OUT_OF_TIME = auto()


@immutable
class Strategy[TaskT, ResultT]:
    """One way to decide a task.

    Attributes:
        name: What the strategy tries. It is reported as progress when the attempt starts, unless it is empty.
        attempt: Returns the result, or the reason why there is none. It may raise OutOfTimeError instead.
        applies: Returns whether the strategy is worth trying now.
        deadline: Returns the value of `time.monotonic()` at which the attempt is abandoned or not started.
        budget: Returns the CPU seconds after which the attempt is abandoned.
        goal: What it decides. If methods are not reported, this replaces its name and all of its own progress.
    """

    name: str
    attempt: Callable[[TaskT, RunContext], ResultT | Reason]
    applies: Callable[[TaskT], bool] = lambda _: True
    deadline: Callable[[TaskT], float] = lambda _: math.inf
    budget: Callable[[TaskT], float] = lambda _: math.inf
    goal: str = ""


def run_strategies[TaskT, ResultT](
    strategies: Iterable[Strategy[TaskT, ResultT]], task: TaskT, run: RunContext
) -> ResultT | Reason:
    """Return the first result, or else the reason of the last strategy that applied.

    If a strategy passes its own limits, the next one starts. If it passes those of `run`, no other starts. Ctrl-C and
    cancellation propagate as exceptions.
    """
    reason = Reason.NOT_APPLICABLE
    for strategy in strategies:
        if not strategy.applies(task):
            continue
        if time.monotonic() > (deadline := strategy.deadline(task)) or (budget := strategy.budget(task)) <= 0:
            reason = Reason.OUT_OF_TIME
            continue
        own = run.pursue(strategy.goal) if strategy.goal and not run.reports_methods else run
        if strategy.name:
            own.report(strategy.name)
        log = time_stage(strategy.name, "", run if strategy.name else replace(run, on_stage=None))
        try:
            outcome = strategy.attempt(task, own.until(deadline).within_cpu(budget))
        except OutOfTimeError:
            outcome = Reason.OUT_OF_TIME
        log("out of time" if outcome is Reason.OUT_OF_TIME else "done" if isinstance(outcome, Reason) else "decided")
        if not isinstance(outcome, Reason) or (outcome is Reason.OUT_OF_TIME and run.is_expired):
            return outcome
        reason = outcome
    return reason


def time_stage(name: str, subject: str, run: RunContext) -> Callable[[str], None]:
    """Start measuring a stage, and return a function that logs its result.

    The time includes that of the compilers and other child processes that end meanwhile.
    """
    start = sum(os.times()[:4])

    def log(result: str) -> None:
        if run.on_stage is not None:
            run.on_stage(StageRun(name, subject, result, sum(os.times()[:4]) - start))

    return log
