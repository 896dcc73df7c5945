"""Prove the safety of the large clusters that brief searches have left open."""

from __future__ import annotations

import mmap
import time
from collections.abc import Callable, Iterable
from dataclasses import replace

from oneleader.modelcheck.base import budgets
from oneleader.modelcheck.base.budgets import SMALL_SIZE
from oneleader.modelcheck.base.jobs import can_fork, start_job
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.search.options import Options
from oneleader.modelcheck.search.questions import Question
from oneleader.modelcheck.search.schedule.evidence import SafetyProof, answers
from oneleader.modelcheck.search.schedule.tasks import Agenda, Task

MAX_COUNTED_CORES = 3
"""A search with more threads gets no shorter head start, so one that is quick keeps its state counts."""


def is_provable(task: Task) -> bool:
    """Return whether the request accepts a proof instead of the safety search of this model."""
    return task.request.prover is not None and not task.is_small_cluster and not task.model.for_proofs


def list_unproved(agenda: Agenda) -> list[Task]:
    """Return the models whose safety is open, and that a proof may decide."""
    return [task for task in agenda.tasks if is_provable(task) and not (task.entry.result or task.entry.is_proved)]


def _list_open_small_clusters(agenda: Agenda) -> list[Task]:
    """Return the small clusters that brief searches have left open. Only a stored invariant is cheaper than theirs."""
    tasks = (task for task in agenda.tasks if max(task.model.sizes) == SMALL_SIZE and not task.model.for_proofs)
    paused = [task for task in tasks if task.paused is not None and not (task.entry.result or task.entry.is_proved)]
    return paused if agenda.request.prover is not None else []


def has_open_small_cluster(agenda: Agenda) -> bool:
    return bool(_list_open_small_clusters(agenda))


def has_open_models(agenda: Agenda) -> bool:
    return bool(_list_open_small_clusters(agenda) or list_unproved(agenda))


def try_stored_invariants(agenda: Agenda, options: Options) -> Iterable[SafetyProof]:
    """Prove this spec with the invariant of an earlier version of it, or with that of a built-in spec."""
    assert agenda.request.prover is not None
    models = [task.model for task in (*_list_open_small_clusters(agenda), *list_unproved(agenda))]
    return agenda.request.prover(models, replace(options.run.quiet(), pending=None), False)


def can_infer(agenda: Agenda) -> bool:
    return bool(list_unproved(agenda)) and can_fork(agenda.request.options.run)


def start_inference(agenda: Agenda, options: Options) -> tuple[()]:
    """Start a job that seeks an invariant beside the later stages, after a head start for them."""
    prover, tasks, run = agenda.request.prover, list_unproved(agenda), options.run.quiet()
    assert prover is not None
    positions = {task.entry: position for position, task in enumerate(tasks)}
    flags = agenda.cleanup.enter_context(mmap.mmap(-1, len(tasks)))
    # The searches with other values of the constants take about as long as the first.
    speed = min(run.jobs, MAX_COUNTED_CORES) * max(task.count_assignments() for task in tasks)

    def prove(emit: Callable[[SafetyProof], None], own: RunContext) -> None:
        time.sleep(budgets.SEARCH_SECONDS_BEFORE_PROOF / speed)
        for proof in prover([task.model for task in tasks], own, True):
            emit(proof)
            for entry, position in positions.items():
                flags[position] |= answers(proof, Question(entry.model))

    if (job := agenda.cleanup.enter_context(start_job(prove, run, unwinds=True))) is not None:
        agenda.has_news = lambda entry: entry in positions and bool(flags[positions[entry]])
        agenda.take_news = job.take
    return ()
