"""Take the random walks and the timely runs in jobs, while this process decides the first cluster.

The runner takes their results at their own rows, so the order of the findings does not depend on the number of jobs.
"""

import os
from collections.abc import Callable, Sequence
from contextlib import suppress
from copy import copy
from dataclasses import fields, replace
from functools import partial
from typing import Any, NamedTuple

from oneleader.modelcheck.base.jobs import Job, has_free_core, start_job
from oneleader.modelcheck.base.run import RunContext, StageRun
from oneleader.modelcheck.search.options import Options
from oneleader.modelcheck.search.schedule.attempts import try_spec_stage
from oneleader.modelcheck.search.schedule.evidence import Evidence
from oneleader.modelcheck.search.schedule.tasks import Agenda, SpecStage

NICENESS_STEP = 6
"""Each job yields to this process and to the jobs of earlier rows, so that it mostly uses the cores they leave idle."""


class StageResult(NamedTuple):
    """The line of a stage in the log, its evidence, the findings that it has changed, and its announcements."""

    log: StageRun
    evidence: tuple[Evidence, ...]
    findings: dict[str, object]
    calls: list[tuple[str, object]]
    """The name and the argument of each callback of the request that it has called."""


def start_tests(stages: Sequence[SpecStage], agenda: Agenda, options: Options) -> dict[SpecStage, Job[StageResult]]:
    """Start a job for each stage that is due, unless no core is free."""
    due = [stage for stage in stages if stage.is_due(agenda)]
    jobs: dict[SpecStage, Job[StageResult]] = {}
    for rank, stage in enumerate(due if due and has_free_core(options.run) else (), start=1):
        # A job does not reserve a core, so that a worker can take the place of this process while it waits.
        work = partial(_work, stage, agenda, options, rank * NICENESS_STEP)
        if (job := agenda.cleanup.enter_context(start_job(work, options.run.quiet(), unwinds=True))) is not None:
            jobs[stage] = job
    return jobs


def _work(
    stage: SpecStage,
    agenda: Agenda,
    options: Options,
    niceness: int,
    emit: Callable[[StageResult], None],
    run: RunContext,
) -> None:
    with suppress(OSError):
        os.nice(niceness)
    calls: list[tuple[str, object]] = []
    names = (item.name for item in fields(agenda.request) if item.name.startswith("on_"))
    recorders: dict[str, Any] = {name: partial(_record_call, calls, name) for name in names}
    agenda.request = replace(agenda.request, **recorders)
    before = {name: copy(value) for name, value in vars(agenda.walks).items()}
    log: list[StageRun] = []
    evidence = try_spec_stage(stage, agenda, options.with_run(replace(run, on_stage=log.append, pending=None)))
    findings = {name: value for name, value in vars(agenda.walks).items() if value != before[name]}
    emit(StageResult(log[-1], evidence, findings, calls))


def _record_call(calls: list[tuple[str, object]], name: str, argument: object) -> None:
    calls.append((name, argument))


def adopt_result(result: StageResult, agenda: Agenda, run: RunContext) -> None:
    """Treat the stage of a job as one of this process, and announce its new findings.

    A result is dropped if an earlier row has also found a violation, of which the job did not know.
    """
    walks = agenda.walks
    if walks.within is not None or (walks.beyond is not None and "beyond" in result.findings):
        return
    vars(walks).update(result.findings)
    agenda.attempts.add(result.log.name)
    for evidence in result.evidence:
        agenda.record.add(evidence)
    if run.on_stage is not None:
        run.on_stage(result.log)
    for name, argument in result.calls:
        getattr(agenda.request, name)(argument)
