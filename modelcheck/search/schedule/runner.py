"""Work through a plan, and share its parallel rounds with worker processes."""

import math
from contextlib import ExitStack, suppress
from dataclasses import replace
from itertools import chain, takewhile

from oneleader.modelcheck.base.jobs import Job
from oneleader.modelcheck.base.run import OutOfTimeError
from oneleader.modelcheck.evidence.outcome import Status
from oneleader.modelcheck.native.compilation.precompile import allow_precompilation
from oneleader.modelcheck.search.answers import report_unstarted
from oneleader.modelcheck.search.models import describe_sizes
from oneleader.modelcheck.search.options import Options
from oneleader.modelcheck.search.questions import plan_models, rank_by_size
from oneleader.modelcheck.search.schedule.attempts import try_spec_stage, try_stages
from oneleader.modelcheck.search.schedule.background import BackgroundExplorer
from oneleader.modelcheck.search.schedule.background_tests import StageResult, adopt_result, start_tests
from oneleader.modelcheck.search.schedule.conclusions import Conclusions
from oneleader.modelcheck.search.schedule.evidence import FinishedSearch
from oneleader.modelcheck.search.schedule.record import Record
from oneleader.modelcheck.search.schedule.stages.stored import save_progress, save_result
from oneleader.modelcheck.search.schedule.tasks import Agenda, Plan, Request, Round, SpecStage, Task, ignore
from oneleader.modelcheck.search.verdict import Exploration, Verdict
from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.source_check.pending import defer_checks, wait_for_checks
from oneleader.spec.diagnostics import SpecError


class Runner:
    """One request. Its `agenda` has what is known at any time.

    A caller that needs no verdict passes a `model` instead of checks. It may have started `workers` of its own.
    Raises SpecError if the first check is invalid.
    """

    def __init__(self, request: Request, model: Model | None = None, workers: BackgroundExplorer | None = None) -> None:
        if not request.options.run.budgets.tests_randomly:
            request = replace(request, walks=None, timely=None)
        self._error: SpecError | None = None
        groups = [] if model is None else [[model]]
        for check in request.checks:
            try:
                groups.append(plan_models(request.protocol, check, request.options))
            except SpecError as error:
                if not groups:
                    raise
                self._error = error  # A violation in an earlier check matters more.
                break
        record = Record(chain(*groups), request.options, asks_liveness=request.asks_liveness)
        for evidence in request.evidence:
            record.add(evidence)
        self.agenda = agenda = Agenda(request, record, [list(map(record.get_entry, models)) for models in groups])
        ranked = (sorted(group, key=lambda entry: rank_by_size(entry.model)) for group in agenda.groups)
        agenda.tasks = [Task(agenda, entry) for entry in dict.fromkeys(entry for group in ranked for entry in group)]
        self.is_interrupted = False
        self._conclusions = Conclusions(agenda)
        self._own_workers: BackgroundExplorer | None = None
        self._given_workers = workers
        self._tests: dict[SpecStage, Job[StageResult]] = {}
        self._worker_cleanup = agenda.cleanup.enter_context(ExitStack())

    def run(self, plan: Plan) -> list[Verdict]:
        """Return the verdicts up to the first violation. After Ctrl-C or at a time limit, they have what is known.

        Raises:
            SpecError: A check does not bound the spec, or is otherwise invalid for it.
            EngineUnavailableError: The requested engine cannot search a model.
            SourceMismatchError: A compiled model differs from the reference semantics.
        """
        request, status = self.agenda.request, None
        with defer_checks(request.options.run) as deferring, allow_precompilation(deferring) as run:
            options = request.options.with_run(run)
            with self.agenda.cleanup:
                try:
                    self._follow(plan, options)
                except OutOfTimeError:
                    status = Status.TIME
                    self._keep_progress(options)
                except KeyboardInterrupt:
                    status, self.is_interrupted = Status.CANCELLED, True
                    if self._own_workers is not None and (found := self._own_workers.interrupt()) is not None:
                        self.agenda.record.add(FinishedSearch(found))
                if status is not None:
                    self._keep_tests(options)
            if request.checks:
                self._conclusions.finish(status, options)
        if self._error is not None and not self._conclusions.is_violated and not self.is_interrupted:
            raise self._error
        return self._conclusions.verdicts

    def _follow(self, plan: Plan, whole: Options) -> None:
        self._conclusions.update(whole)  # The record may already have every answer.
        for position, row in enumerate(plan):
            if self._conclusions.is_violated:
                return
            self.agenda.take_proofs()
            options = _hurry(row, whole) if self.agenda.is_refuted_by_stall else whole
            if isinstance(row, Round):
                self._run_round(row, plan[position:], options)
                continue
            options.run.check()
            if row.is_due(self.agenda):
                if row.runs_ahead:
                    self._start_workers(plan[position:], None, options)
                else:
                    self._stop_workers()
                self._try_spec_stage(row, options)
        if any(isinstance(row, Round) and row.must_finish for row in plan):
            assert self._conclusions.is_violated or not any(map(self._conclusions.needs, self.agenda.record.entries))

    def _start_tests(self, later: Plan, options: Options) -> None:
        ahead = takewhile(lambda row: isinstance(row, SpecStage) and row.runs_ahead, later)
        if not self._tests:
            self._tests = start_tests([row for row in ahead if isinstance(row, SpecStage)], self.agenda, options)

    def _try_spec_stage(self, stage: SpecStage, options: Options) -> None:
        """Take the result of a job, or run the stage here if there is no job or it has failed."""
        if stage in self._tests:
            options.run.report("testing with random runs")
            if (result := next(self._tests[stage].follow(options.run), None)) is not None:
                adopt_result(result, self.agenda, options.run)
        if stage.is_due(self.agenda):
            try_spec_stage(stage, self.agenda, options)

    def _keep_progress(self, options: Options) -> None:
        """Take the results of the workers, and store all that is decided, so that a later command continues from it."""
        self.agenda.take_proofs()
        if self._own_workers is not None and options.run.seconds_left <= 0:
            for result in self._own_workers.collect():
                self.agenda.record.add(FinishedSearch(result))
        for task in self.agenda.tasks:
            save_progress(task, options)

    def _keep_tests(self, options: Options) -> None:
        """Take what the jobs have found, although the plan has been stopped before those rows."""
        with suppress(KeyboardInterrupt):
            for result in chain.from_iterable(job.take() for job in self._tests.values()):
                adopt_result(result, self.agenda, options.run)

    def _run_round(self, current: Round, rest: Plan, options: Options) -> None:
        conclusions = self._conclusions
        for task in current.select(self.agenda):
            if not conclusions.needs(task.entry):
                continue
            self._start_tests(rest[1:], options)
            self._start_workers(rest, task, options)
            try:
                self._visit(current, task, options)
            except KeyboardInterrupt:
                self.agenda.record.stop(task.entry, Status.CANCELLED, options.run)
                raise
            conclusions.announce_size(task.model)
            conclusions.update(options)
            if conclusions.is_violated:
                return
            options.run.check()
        if current.is_parallel:
            self._stop_workers()

    def _stop_workers(self) -> None:
        if self._own_workers is not None:
            self._worker_cleanup.close()
            self._own_workers = None

    def _visit(self, current: Round, task: Task, options: Options) -> None:
        workers = self._own_workers if current.is_parallel else self._given_workers
        if workers is not None and workers.claim(task.model):
            if (result := workers.take(task.model, options.run.labelled(describe_sizes(task.model)))) is not None:
                self.agenda.record.add(FinishedSearch(result))
            # A worker has less memory, so only this process may give up on a question.
            if task.entry.is_open and not current.must_finish:
                return
        if try_stages(current.stages, task, options) and not task.entry.is_open:
            save_result(task, options)
        if self._own_workers is not None and not task.entry.is_open:
            self._own_workers.claim(task.model)

    def _start_workers(self, rest: Plan, own: Task | None, options: Options) -> None:
        """Start the next parallel round on the other models, if that is worthwhile and has not happened yet."""
        agenda = self.agenda
        position, shared = next(
            ((position, row) for position, row in enumerate(rest) if isinstance(row, Round) and row.is_parallel),
            (0, None),
        )
        if shared is None or self._own_workers is not None or not _needs_workers(agenda, awaits_safety=own is not None):
            return
        if any(isinstance(row, SpecStage) and not row.runs_ahead and row.is_due(agenda) for row in rest[:position]):
            return
        agenda.take_proofs()
        if agenda.proof.needs_core:
            return  # It needs the core, and may change which models are worth starting.
        if own is not None and any(job.is_running for job in self._tests.values()):
            return  # A core becomes free only when this process waits for the tests.
        tasks = [task for task in shared.select(agenda) if task is not own and self._conclusions.needs(task.entry)]

        def explore(model: Model, limited: Options) -> Exploration:
            return _work(shared, next(task for task in tasks if task.model is model), limited)

        workers = BackgroundExplorer([task.model for task in tasks], options, explore)
        self._own_workers = self._worker_cleanup.enter_context(workers)
        workers.start()


def _hurry(row: Round | SpecStage, options: Options) -> Options:
    """Limit a row that follows a stall. The user sees that run, and only a graver violation could replace it."""
    run, budgets = options.run, options.run.budgets
    if isinstance(row, Round):
        return options.with_run(run.within_cpu(budgets.after_stall_seconds))
    steps = min(budgets.walk_steps, budgets.after_stall_walk_steps)
    return options.with_run(replace(run, own_budgets=replace(budgets, walk_steps=steps)))


def _needs_workers(agenda: Agenda, *, awaits_safety: bool) -> bool:
    """Return whether a result suggests that the remaining models are needed, and are worth another process."""
    is_unlimited = agenda.request.model_seconds == math.inf  # A brief check leaves the other cores to its command.
    return is_unlimited and any(task.is_costly and (task.entry.is_safe or not awaits_safety) for task in agenda.tasks)


def _work(shared: Round, task: Task, options: Options) -> Exploration:
    """Run a round on one model in a worker, which has its own copy of the agenda."""
    task.agenda.request = replace(task.request, on_remark=ignore)
    try:
        with defer_checks(options.run) as run:
            try_stages(shared.stages, task, options.with_run(run))
            if not task.entry.is_violated and (task.entry.is_safe or not run.is_expired):
                wait_for_checks(run)
    except KeyboardInterrupt:
        if not task.entry.is_violated:
            return report_unstarted(task.model)
    return task.entry.result or report_unstarted(task.model)
