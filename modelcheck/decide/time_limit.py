"""Limit the time of a report's checks in a way that a reader can repeat on any machine.

The author notes the questions for which there was no time, and keeps nothing of the work on them. A reader has no
limit, and leaves out the same questions.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Iterable
from contextlib import suppress
from dataclasses import replace
from functools import partial

from oneleader.modelcheck.base.run import OutOfTimeError
from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.search.options import Options
from oneleader.modelcheck.search.schedule.attempts import describe_evidence
from oneleader.modelcheck.search.schedule.evidence import Evidence
from oneleader.modelcheck.search.schedule.tasks import LivenessStage, Plan, Round, SafetyStage, Stage, Task
from oneleader.spec.protocol import Property


class TimeLimit:
    """The wall time that the searches of a report share. `unfinished` names the questions that they leave out."""

    def __init__(self, seconds: float, unfinished: Iterable[str] = ()) -> None:
        self._seconds_left = seconds
        self.unfinished = set(unfinished)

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
        if question not in self.unfinished and self._seconds_left > 0:
            deadline, evidence = time.monotonic() + self._seconds_left, None
            with suppress(OutOfTimeError):
                evidence = attempt(options.with_run(options.run.until(deadline)))
            self._seconds_left = deadline - time.monotonic()
            if self._seconds_left > 0:
                return evidence
            if evidence is not None and describe_evidence(evidence) == Answer.VIOLATED.value:
                return attempt(options)  # The reader's run is not cut short while it is being shortened.
        self.unfinished.add(question)
        return None


def _close(task: Task, options: Options) -> None:
    task.agenda.record.abandon(task.entry, options.run)
