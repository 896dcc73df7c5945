"""`oneleader mutate`: measure the strength of a spec's properties by mutation testing."""

import json
import signal
from collections.abc import Callable

from click.exceptions import Exit

from oneleader.addons.mutate.as_json import survey_to_json
from oneleader.addons.mutate.as_text import report
from oneleader.addons.mutate.classify import MutantResult, SurvivingMutant, UnclassifiedMutant
from oneleader.addons.mutate.options import MutateOptions
from oneleader.addons.mutate.survey import OriginalViolatedError, Survey, SurveyRun
from oneleader.api.checking import select_checks, select_properties
from oneleader.cli.output.console import (
    exit_on_error,
    fail,
    find_abstract_spec,
    handle_output_errors,
    read_checked,
    show_report,
)
from oneleader.cli.shared.distribution import count_cluster_cores
from oneleader.cli.shared.nodes_option import resolve_rows
from oneleader.cli.shared.resume import UnfinishedExit, open_run
from oneleader.modelcheck.base.memory import get_default_memory_limit
from oneleader.modelcheck.evidence.outcome import Limits
from oneleader.modelcheck.evidence.table import EXIT_STATUS, Answer
from oneleader.modelcheck.proof.search.recovery.entry_point import ScheduleProver
from oneleader.modelcheck.render.violation import format_violation
from oneleader.modelcheck.search.safety.engines import EngineUnavailableError
from oneleader.modelcheck.search.schedule.checks import Options
from oneleader.spec.protocol import Check, Protocol
from oneleader.spec.shell import quote_path


def run(request: MutateOptions) -> None:
    """Test the mutants of a spec. Exit with status 1 if one survives, and with 3 if a result is unknown."""
    if request.seconds is not None and not request.seconds > 0:
        fail("--time: expected more than 0 seconds")
    if request.each is not None and not request.each > 0:
        fail("--each: expected more than 0 seconds")
    protocol = read_checked(request.spec)
    core_path = None if request.properties else find_abstract_spec(request.spec, protocol)
    core = None if core_path is None else read_checked(core_path)
    with exit_on_error():
        within = resolve_rows(protocol, request.nodes, request.within, request.checks)
        checks = select_checks(protocol, request.checks if request.nodes is None else (), within)
        only = select_properties(protocol, request.properties)
    options = Options(
        Limits(memory_bytes=get_default_memory_limit()),
        only=only,
        checkpoint_directory=request.resume,
        recovery_prover=ScheduleProver(),
    )
    with open_run(request, "mutate", protocol.source.sha256) as context:
        survey = _test_mutants(protocol, checks, options.with_run(context), core, request)
        _report_and_exit(survey, request)


def _test_mutants(
    protocol: Protocol, checks: tuple[Check, ...], options: Options, core: Protocol | None, request: MutateOptions
) -> Survey:
    with count_cluster_cores(request.on, request.jobs) as cores, exit_on_error():
        options.run.report("generating mutants")
        work = SurveyRun(
            protocol,
            checks,
            options.with_run(options.run.quiet()),
            jobs=options.run.jobs,
            seconds=request.seconds or 0.0,
            on_result=_make_progress_callback(options.run.report),
            seconds_per_mutant=request.each or 0.0,
            cluster_cores=cores,
            core=core,
        )
        try:
            return work.test_mutants()
        except OriginalViolatedError as error:
            fail(
                f"{request.spec} is violated even without mutations ({format_violation(str(error))}); "
                f"run `oneleader check {quote_path(request.spec)}` for details"
            )
        except EngineUnavailableError as error:
            fail(str(error))


def _report_and_exit(survey: Survey, request: MutateOptions) -> None:
    if survey.interrupted:
        # A second Ctrl-C must not discard the partial result.
        signal.signal(signal.SIGINT, signal.SIG_IGN)
    status = _compute_exit_status(survey)
    with handle_output_errors():
        if request.as_json:
            print(json.dumps(survey_to_json(survey, status), indent=2))
        else:
            show_report(report(survey))
    raise (UnfinishedExit if _is_incomplete(survey) else Exit)(status)


def _compute_exit_status(survey: Survey) -> int:
    if any(isinstance(mutant.classification, SurvivingMutant) for mutant in survey.results):
        return EXIT_STATUS[Answer.VIOLATED]
    return EXIT_STATUS[Answer.UNKNOWN if _is_incomplete(survey) else Answer.HOLDS]


def _is_incomplete(survey: Survey) -> bool:
    return not survey.is_over or any(isinstance(mutant.classification, UnclassifiedMutant) for mutant in survey.results)


def _make_progress_callback(show_progress: Callable[[str], None]) -> Callable[[MutantResult, int, int], None]:
    """Return a callback that reports how many mutants were tested and how many survived."""
    survivors: set[str] = set()

    def on_result(result: MutantResult, count: int, total: int) -> None:
        name = str(result.mutation)
        (survivors.add if isinstance(result.classification, SurvivingMutant) else survivors.discard)(name)
        show_progress(f"{count} of {total} mutants tested, {len(survivors)} survived so far; {name}")

    return on_result
