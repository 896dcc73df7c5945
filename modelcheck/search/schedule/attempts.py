"""Try the stages of a plan within their budgets, and add their evidence to the record."""

import math
import time
from collections.abc import Callable, Iterable, Sequence
from dataclasses import replace
from functools import partial
from typing import assert_never

from oneleader.modelcheck.base import budgets
from oneleader.modelcheck.base.run import OutOfTimeError, RunContext
from oneleader.modelcheck.base.scheduler import time_stage
from oneleader.modelcheck.evidence.outcome import Status
from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.search.models import describe_sizes
from oneleader.modelcheck.search.no_compiler import count_python_states
from oneleader.modelcheck.search.options import Options
from oneleader.modelcheck.search.schedule.evidence import (
    Evidence,
    FinishedSearch,
    LivenessCheck,
    PartialSearch,
    SafetyProof,
)
from oneleader.modelcheck.search.schedule.tasks import (
    NO_ANSWER,
    Agenda,
    LivenessStage,
    SafetyStage,
    SpecStage,
    Stage,
    Task,
)
from oneleader.modelcheck.search.verdict import Result


def try_spec_stage(stage: SpecStage, agenda: Agenda, options: Options) -> tuple[Evidence, ...]:
    """Try a stage that is due, and return what it has added to the record. Raises KeyboardInterrupt."""
    agenda.attempts.add(stage.name)
    limited = options.run.within_cpu(stage.cpu_seconds)
    return _attempt(stage.name, "", partial(stage.attempt, agenda), agenda, options, limited, stage.describe)


def try_stages(stages: Sequence[Stage], task: Task, options: Options) -> bool:
    """Try each stage on the open questions of a model, and return whether time is left. Raises KeyboardInterrupt."""
    record, entry = task.agenda.record, task.entry
    others = (other.result for other in record.entries if other is not entry)
    options = replace(options, python_states=options.python_states + count_python_states(filter(None, others)))
    run = _limit_model(task, options).labelled(describe_sizes(task.model))
    start = time.process_time()
    for stage in stages:
        for _, claim in entry.list_open_questions():
            task.agenda.take_proofs()
            if task.agenda.proof.is_refuted():
                return False
            if isinstance(stage, SafetyStage) and claim is None and stage.applies(task):
                _try_once(stage, "", partial(stage.attempt, task), task, options.with_run(run))
            elif (
                isinstance(stage, LivenessStage) and claim is not None and entry.is_open and stage.applies(task, claim)
            ):
                _try_once(stage, claim.name, partial(stage.attempt, task, claim), task, options.with_run(run))
            if run.is_expired:
                record.stop(entry, Status.TIME, run)
    task.cpu_seconds += time.process_time() - start
    return not run.is_expired


def _limit_model(task: Task, options: Options) -> RunContext:
    """Apply the budget of a model. If it only supports a proof, that depends on the rest of its check."""
    run = options.run.within_cpu(task.request.model_seconds - task.cpu_seconds)
    group = next((group for group in task.agenda.groups if task.entry in group), None)
    if not task.model.for_proofs or group is None or not task.request.checks:
        return run
    spent = sum(other.cpu_seconds for other in task.agenda.tasks if other.entry in group and other is not task)
    least = budgets.PROOF_INVARIANT_SECONDS * (options.limits.threads or run.jobs)
    seconds = max(least, budgets.PROOF_INVARIANT_FACTOR * spent) - task.cpu_seconds
    return run.within_cpu(seconds) if options.distribution is None else run.within(seconds)  # Workers may be remote.


def _try_once(
    stage: Stage, claim: str, attempt: Callable[[Options], Evidence | None], task: Task, options: Options
) -> None:
    agenda, entry = task.agenda, task.entry
    if (stage, claim) in task.attempts:
        return
    task.attempts.add((stage, claim))
    if any(sum(task.model.sizes) >= size for size in agenda.overruns.get((stage, claim), ())):
        task.is_slow = True
        return
    limited = options.run.within_cpu(stage.cpu_seconds if task.may_restart else math.inf)
    if isinstance(stage, SafetyStage) and not entry.is_proved:
        limited = limited.unless(agenda.proof.watch([task.model]))
    elif agenda.proof.is_searching:
        limited = limited.unless(agenda.proof.is_refuted)
        if not (entry.is_safe or entry.is_proved or task.is_small_cluster):  # Its safety search is then more urgent.
            limited = limited.unless(agenda.proof.watch_failure(task.model))
    options.run.report(f"checking {claim or 'safety'}")
    subject = ": ".join(filter(None, (describe_sizes(task.model), claim)))
    _attempt(stage.name, subject, lambda own: filter(None, [attempt(own)]), agenda, options, limited)
    if stage.cpu_seconds < math.inf and limited.cpu_seconds_left <= 0 and not options.run.is_expired:
        task.is_slow = True
        agenda.overruns.setdefault((stage, claim), []).append(sum(task.model.sizes))


def _attempt(
    name: str,
    subject: str,
    attempt: Callable[[Options], Iterable[Evidence]],
    agenda: Agenda,
    options: Options,
    limited: RunContext,
    describe: Callable[[Agenda], str] = lambda _: NO_ANSWER,
) -> tuple[Evidence, ...]:
    """Run a stage in the `limited` context, and log its result. This is where a cancelled search becomes Ctrl-C."""
    run, result = options.run, ""
    added: list[Evidence] = []
    if run.reports_methods:
        run.report(name)
    log = time_stage(name, subject, run)
    try:
        if limited.is_expired and not run.is_expired:
            raise OutOfTimeError
        for evidence in attempt(options.with_run(replace(limited, on_stage=None))):
            if _is_interrupted(evidence):
                agenda.record.add(evidence)
                raise KeyboardInterrupt
            if limited.is_expired and not run.is_expired and not _is_conclusive(evidence):
                raise OutOfTimeError
            agenda.record.add(evidence)
            added.append(evidence)
            result = describe_evidence(evidence)
    except OutOfTimeError:
        result = "out of time"
    except KeyboardInterrupt:
        log("interrupted")
        raise
    log(result or describe(agenda))
    return tuple(added)


def _is_interrupted(evidence: Evidence) -> bool:
    if isinstance(evidence, LivenessCheck):
        return evidence.result.stopped is Status.CANCELLED
    return isinstance(evidence, FinishedSearch) and evidence.exploration.is_interrupted


def _is_conclusive(evidence: Evidence) -> bool:
    """Return whether more time could not change an answer. It could change the conditions of a liveness property."""
    match evidence:
        case FinishedSearch(exploration=exploration):
            return exploration.answer is Answer.HOLDS or exploration.trace is not None
        case LivenessCheck(result=result):
            return result.is_violated and result.trace is not None
        case PartialSearch() | SafetyProof():
            return True
        case _:
            assert_never(evidence)


def describe_evidence(evidence: Evidence) -> str:
    """Return the result of a stage for the log."""
    match evidence:
        case FinishedSearch(exploration=exploration):
            return "safety holds" if exploration.is_deferred else exploration.answer.value
        case PartialSearch():
            return NO_ANSWER
        case LivenessCheck(result=result):
            answer = {True: Answer.HOLDS, False: Answer.VIOLATED, None: Answer.UNKNOWN}[result.holds]
            return Result.TESTED.value if result.is_tested else answer.value
        case SafetyProof():
            return "proved"
        case _:
            assert_never(evidence)
