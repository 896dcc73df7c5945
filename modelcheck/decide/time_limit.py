"""Limit the time of a report in a way that a reader can repeat on any machine.

The author notes the questions for which there was no time, and keeps nothing of the work on them. A reader has no
limit, and leaves out the same questions.
"""

import math
import time
from collections.abc import Callable, Iterable
from contextlib import suppress
from dataclasses import replace
from functools import partial

from oneleader.modelcheck.base.budgets import SMALL_SIZE
from oneleader.modelcheck.base.run import OutOfTimeError, RunContext
from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.search.models import list_sizes
from oneleader.modelcheck.search.options import Options
from oneleader.modelcheck.search.schedule.attempts import describe_evidence
from oneleader.modelcheck.search.schedule.evidence import Evidence
from oneleader.modelcheck.search.schedule.tasks import LivenessStage, Plan, Round, SafetyStage, Stage, Task
from oneleader.spec.protocol import Check, Property

REQUIRED_SHARE, OPTIONAL_SHARE = 0.85, 0.4
"""The shares of the remaining time for a question on which the verdict depends, and for any other."""
GRACE_SECONDS = 1.0
"""The least time for a figure of the report. One that follows from a proof needs less."""


def is_large(sizes: tuple[int, ...], declared: Iterable[tuple[int, ...]]) -> bool:
    """Return whether a cluster is above the smallest one of three or more, so that no answer needs its liveness."""
    return max(sizes) > min((max(other) for other in declared if max(other) >= SMALL_SIZE), default=SMALL_SIZE)


class TimeLimit:
    """The moment at which the work on a report ends. `unfinished` names the questions that it leaves out.

    However long the proof takes, the later work gets `reserve` seconds. Unless the limit `ends_required` work,
    it leaves out only the questions on which the verdict does not depend.
    """

    def __init__(
        self,
        deadline: float = math.inf,
        unfinished: Iterable[str] = (),
        reserve: float = 0.0,
        *,
        ends_required: bool = True,
    ) -> None:
        self._deadline = deadline
        self._reserve = reserve
        self._ends_required = ends_required
        self.unfinished = set(unfinished)

    def grant_reserve(self) -> None:
        self._deadline = max(self._deadline, time.monotonic() + self._reserve)

    def has_cut(self, checks: Iterable[Check]) -> bool:
        """Return whether a question of one of the checks is left out."""
        prefixes = tuple(f"{check.name}, model " for check in checks)
        return any(question.startswith(prefixes) for question in self.unfinished)

    def attempt[T](
        self, question: str, work: Callable[[RunContext], T], run: RunContext, share: float = OPTIONAL_SHARE
    ) -> T | None:
        """Return the result of work on which the verdict does not depend, or None if it is left out."""
        if question not in self.unfinished:
            deadline = max(self._find_end(share), time.monotonic() + GRACE_SECONDS)
            with suppress(OutOfTimeError):
                result = work(run.until(deadline))
                if time.monotonic() < deadline:
                    return result
        self.unfinished.add(question)
        return None

    def apply(self, plan: Plan) -> Plan:
        """Return a plan whose stages keep to the limit, and which ends by closing what they have left open."""
        rounds = [row for row in plan if isinstance(row, Round)]
        assert len(rounds) == len(plan)
        stages = {stage: self._limit(stage) for row in rounds for stage in row.stages}
        limited = (replace(row, stages=tuple(stages[stage] for stage in row.stages)) for row in rounds)
        closing = (
            SafetyStage("time limit", _close),
            LivenessStage("time limit", lambda task, _, options: _close(task, options), lambda *_: True),
        )
        return (*limited, Round(lambda agenda: agenda.declared_tasks, closing))

    def _find_end(self, share: float) -> float:
        now = time.monotonic()
        return now + share * (self._deadline - now)

    def _limit(self, stage: Stage) -> Stage:
        if isinstance(stage, SafetyStage):
            return replace(stage, attempt=lambda task, own: self._try(partial(stage.attempt, task), task, None, own))
        return replace(
            stage, attempt=lambda task, claim, own: self._try(partial(stage.attempt, task, claim), task, claim, own)
        )

    def _try(
        self, attempt: Callable[[Options], Evidence | None], task: Task, claim: Property | None, options: Options
    ) -> Evidence | None:
        if task.entry.partial is not None and task.entry.partial.answer is Answer.VIOLATED:
            return attempt(options)  # Leaving out the question would hide the violation.
        position = task.agenda.record.entries.index(task.entry)
        question = f"{task.request.checks[0].name}, model {position + 1}{'' if claim is None else f', {claim.name}'}"
        if question in self.unfinished:
            return None
        if claim is None and task.entry.is_proved:
            return attempt(options)  # This is only a brief search for witnesses.
        is_optional = claim is not None and is_large(task.model.sizes, list_sizes(task.request.protocol.checks))
        is_optional = is_optional or task.model.for_proofs
        if not is_optional and not self._ends_required:
            return attempt(options)
        deadline = self._find_end(OPTIONAL_SHARE if is_optional else REQUIRED_SHARE)
        if time.monotonic() < deadline:
            evidence = None
            with suppress(OutOfTimeError):
                evidence = attempt(options.with_run(options.run.until(deadline)))
            if time.monotonic() < deadline:
                return evidence
            if evidence is not None and describe_evidence(evidence) == Answer.VIOLATED.value:
                return attempt(options)  # The reader's run is not cut short while it is being shortened.
        self.unfinished.add(question)
        return None


def _close(task: Task, options: Options) -> None:
    task.agenda.record.abandon(task.entry, options.run)
