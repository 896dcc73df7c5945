"""Take the result of a model from a checkpoint or an earlier command, and store it for later ones."""

from dataclasses import replace
from functools import partial

from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.liveness.results import LivenessResult, Reason
from oneleader.modelcheck.search.options import Options
from oneleader.modelcheck.search.reuse import REUSE_REMARK, EarlierRun, is_reusable
from oneleader.modelcheck.search.schedule.evidence import FinishedSearch
from oneleader.modelcheck.search.schedule.resume import ExplorationCheckpoint
from oneleader.modelcheck.search.schedule.tasks import Task
from oneleader.modelcheck.source_check.pending import call_after_checks, wait_for_checks


def load_result(task: Task, options: Options) -> FinishedSearch | None:
    """Return what was stored for the same model and options."""
    options = options.with_limits(memory_bytes=task.request.options.limits.memory_bytes)  # A worker has a lower limit.
    task.checkpoint = ExplorationCheckpoint(task.model, options)
    if task.checkpoint.found is not None:
        return FinishedSearch(task.checkpoint.found)
    if task.request.reuse and is_reusable(options):
        task.earlier_run = EarlierRun(task.model, options)
        accepts_proof = task.request.prover is not None or task.entry.is_proved
        found = task.earlier_run.load(accepts_proof=accepts_proof)
        if found is None and task.entry.claims:
            found = task.earlier_run.load_unfinished(accepts_proof=accepts_proof)
        if found is not None and any(_lacks_search(task, result) for result in found.liveness):
            kept = tuple(result for result in found.liveness if not _lacks_search(task, result))
            found = replace(found, liveness=kept, is_deferred=True)
        if (exploration := found or task.earlier_run.load_safety()) is not None:
            task.request.on_remark(REUSE_REMARK)
            return FinishedSearch(exploration)
    return None


def _lacks_search(task: Task, result: LivenessResult) -> bool:
    """Return whether a test has replaced a search that this request requires."""
    is_timed = task.model.protocol.timing is not None
    has_search = result.reason in (Reason.TESTED_WITH_TIMING, Reason.TESTED_ON_FIRST_STATES) or (
        result.reason is Reason.TESTED_IN_TIME and is_timed
    )
    return has_search and task.is_required(result.claim)


def save_result(task: Task, options: Options) -> None:
    """Store a final result once the compilation checks have passed. Raises KeyboardInterrupt."""
    result, run = task.entry.result, options.run
    if result is None or result.is_interrupted:
        return
    if task.entry.is_proved and task.request.prover is None:  # The caller may not have confirmed its proof yet.
        return
    if run.cache.is_active and task.checkpoint is not None:
        # A checkpoint of a liveness violation also says that safety holds, and a resumed run would not check that.
        if result.answer is not Answer.VIOLATED or result.is_safe:
            wait_for_checks(run)
        task.checkpoint.save(result)
    if task.request.reuse and is_reusable(options) and result.answer is Answer.HOLDS:
        call_after_checks(partial((task.earlier_run or EarlierRun(task.model, options)).save, result), run)


def save_progress(task: Task, options: Options) -> None:
    """Store what a time limit has left of a model whose safety holds, once the compilation checks have passed."""
    result = task.entry.result
    if result is None or not result.is_safe or result.is_interrupted or result.answer is Answer.VIOLATED:
        return
    if task.request.reuse and is_reusable(options) and not (task.entry.is_proved and task.request.prover is None):
        earlier = task.earlier_run or EarlierRun(task.model, options)
        save = earlier.save if result.answer is Answer.HOLDS else earlier.save_unfinished
        call_after_checks(partial(save, result), options.run)
