"""Work through the plan of a comparison, and share its parallel rounds with other processes."""

import time
from collections.abc import Callable
from contextlib import ExitStack, suppress
from dataclasses import replace
from functools import partial
from itertools import takewhile

from oneleader.modelcheck.base.jobs import Job, can_fork, start_job
from oneleader.modelcheck.base.run import POLL_INTERVAL_SECONDS, OutOfTimeError, RunContext, StageRun
from oneleader.modelcheck.base.scheduler import time_stage
from oneleader.modelcheck.search.models import build_model
from oneleader.modelcheck.search.options import Options
from oneleader.modelcheck.semantics.initial_states import describe_cluster
from oneleader.sizing.compare.interim import describe_size
from oneleader.sizing.compare.plan import PLAN, Round, SpecStage
from oneleader.sizing.compare.record import Cells, Record
from oneleader.sizing.compare.request import Listener, Request
from oneleader.sizing.compare.result import Comparison
from oneleader.spec.diagnostics import SpecError

type Emit = Callable[[Cells | StageRun], None]


def run_comparison(request: Request, listener: Listener, run: RunContext) -> Comparison:
    """Compare the sizes. At the deadline of the run, each cell keeps the evidence that it has.

    Raises:
        SpecError: The bounds leave a number unbounded.
        EngineUnavailableError: No engine can search the spec.
    """
    start_time = time.monotonic()
    record = Record(request, listener, run)
    _require_bounds(record, request.build_options(record.settings, run))
    runner = _Runner(record, run)
    with record.cleanup:
        for row in takewhile(lambda _: not record.must_stop, PLAN):
            if isinstance(row, SpecStage):
                runner.try_stage(row)
            else:
                runner.run_round(row)
    return record.summarize(time.monotonic() - start_time)


class _Runner:
    """Adds the results of the stages to the record, and announces each change of a size."""

    def __init__(self, record: Record, run: RunContext) -> None:
        self._record, self._run = record, run
        self._lines: dict[int, str] = {}

    def try_stage(self, stage: SpecStage) -> None:
        if not stage.applies(self._record):
            return
        run = self._run.without_deadline() if stage.must_finish else self._run
        with suppress(OutOfTimeError):
            run.check()
            run.report(stage.name)
            log = time_stage(stage.name, "", run)
            log(stage.attempt(self._record, replace(run, on_stage=None)))
            self._announce()
        self._record.is_out_of_time |= run.is_expired

    def run_round(self, current: Round) -> None:
        record, run = self._record, self._run
        sizes = [n for n, cells in record.cells.items() if any(s.applies(record, cells) for s in current.stages)]
        if not sizes:
            return
        with suppress(OutOfTimeError):
            run.check()
            # A job cannot save checkpoints.
            if current.is_parallel and len(sizes) > 1 and can_fork(run) and not run.cache.is_active:
                sizes = self._share(current, sizes)
            for nodes in sizes:
                _visit(current, record, nodes, self._add, run)
        record.is_out_of_time |= run.is_expired

    def _share(self, current: Round, sizes: list[int]) -> list[int]:
        """Run a round with a job for each size, and return the sizes whose job has failed."""
        waiting, failed, run = list(sizes), [], self._run
        jobs: dict[int, Job[Cells | StageRun]] = {}
        with ExitStack() as cleanup:
            while (waiting or jobs) and not self._is_refuted_below([*waiting, *jobs]):
                while waiting and len(jobs) < run.jobs:
                    # The smallest size has the first answer, and the largest ones take longest.
                    nodes = waiting.pop(0 if len(waiting) == len(sizes) else -1)
                    work = partial(_work, current, self._record, nodes, max(run.jobs // len(sizes), 1))
                    if (started := cleanup.enter_context(start_job(work, run, unwinds=True))) is None:
                        failed.append(nodes)
                    else:
                        jobs[nodes] = started
                run.check()
                time.sleep(POLL_INTERVAL_SECONDS)
                for nodes, job in list(jobs.items()):
                    for result in job.take():
                        self._add(result)
                    if job.is_done:
                        del jobs[nodes]
                        failed += [] if job.error is None else [nodes]
        return sorted(failed)

    def _is_refuted_below(self, open_sizes: list[int]) -> bool:
        """Return whether the comparison has to stop, and no smaller size may still show a simpler violation."""
        record = self._record
        unsafe = (nodes for nodes, cells in record.cells.items() if record.is_unsafe(cells))
        return record.must_stop and min(unsafe) <= min(open_sizes)

    def _add(self, result: Cells | StageRun) -> None:
        if isinstance(result, Cells):
            self._record.cells[result.nodes] = result
            self._announce()
        elif self._run.on_stage is not None:
            self._run.on_stage(result)

    def _announce(self) -> None:
        on_size = self._record.listener.on_size
        for nodes, cells in self._record.cells.items():
            if on_size is not None and (line := describe_size(self._record, cells)) != self._lines.get(nodes, ""):
                self._lines[nodes] = line
                on_size(nodes, line)


def _visit(current: Round, record: Record, nodes: int, emit: Emit, run: RunContext) -> None:
    """Try the stages of a round on one size. `emit` receives its new cells and the log. Raises like `run.check`."""
    for stage in current.stages:
        if not record.must_stop and stage.applies(record, cells := record.cells[nodes]):
            run.check()
            subject = describe_cluster(record.request.protocol, cells.sizes)
            run.report(f"{subject}: {stage.name}")
            log = time_stage(stage.name, subject, replace(run, on_stage=emit))
            is_untested = cells.timely is None
            cells = stage.attempt(record, cells, replace(run, on_stage=None))
            has_new_stall = is_untested and any(result.fails_strictly for result in cells.timely or ())
            if run.is_expired and not has_new_stall and not record.list_violations(cells):
                log("out of time")
                raise OutOfTimeError  # An unfinished result must not replace an estimate.
            record.cells[nodes] = cells
            log(stage.describe(record, cells))
            emit(cells)


def _work(current: Round, record: Record, nodes: int, jobs: int, emit: Emit, run: RunContext) -> None:
    _visit(current, record, nodes, emit, replace(run, jobs=jobs))


def _require_bounds(record: Record, options: Options) -> None:
    try:
        for cells in record.cells.values():
            build_model(record.request.protocol, record.request.row, cells.sizes, options)
    except SpecError as problem:
        problem.add_note(
            "`compare` uses the bounds of the spec's first check; to override them, pass --bounds 'term <= 2'"
        )
        raise
