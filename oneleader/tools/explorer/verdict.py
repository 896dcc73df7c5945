"""Run `check` for the page, and convert its table. Nothing here judges a result."""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace

from msgspec import structs

from oneleader.api.checking import CheckResult, add_default_engine, plan_checks, run_checks
from oneleader.api.errors import make_run
from oneleader.modelcheck.decide.request import Listener
from oneleader.modelcheck.evidence.table import Table
from oneleader.modelcheck.render.last_line import state_answer
from oneleader.modelcheck.render.report import describe_coverage_gaps
from oneleader.modelcheck.render.summary import describe_passed_size
from oneleader.modelcheck.render.table_json import convert_table
from oneleader.modelcheck.render.verdict_table import describe_size
from oneleader.modelcheck.search.verdict import Exploration
from oneleader.tools.explorer.schema import Progress, SearchResult, SizeResult
from oneleader.tools.explorer.settings import Settings, build_setup, choose_cluster_after_fix, split_constants
from oneleader.tools.explorer.trace_files import LoadedRun, present_trace


def check_spec(settings: Settings, send: Callable[[Progress], None]) -> SearchResult:
    """Check a spec as `oneleader check` does, with the options that correspond to the settings.

    Raises:
        SpecError: The spec or a setting is malformed.
        InputError: A setting does not suit the spec, or no engine can search it.
    """
    setup = build_setup(settings)
    plan = plan_checks(
        setup.protocol,
        within=setup.narrowed,
        network=settings.network or None,
        faults=settings.faults or None,
        timed=settings.timed or None,
        given=split_constants(settings.given),
    )

    def announce_size(searches: Sequence[Exploration]) -> None:
        text, size = describe_passed_size(searches), describe_size(setup.protocol, searches[0].model.sizes)
        send(Progress(text=text, passed=SizeResult(size=size, text=text)))

    run = make_run(lambda line: send(Progress(text=line)))
    run.report("compiling")
    plan = replace(plan, options=add_default_engine(plan.options, run), listener=Listener(on_size=announce_size))
    result = run_checks(plan, run, announces_sizes=False)
    found = SearchResult(
        answer=result.answer,
        headline=state_answer(result.findings),
        report="\n".join(result.summarize()),
        property=next((cell.name for cell in result.table.violations), ""),
        sizes=tuple(_summarize_sizes(result.table)),
        table=tuple(convert_table(result.table)),
        details=tuple(_list_details(result)),
        narrowed="; ".join(_list_overrides(settings, setup.narrowed)),
    )
    if result.counterexample is None or (violation := result.counterexample.trace.violation) is None:
        return structs.replace(found, within=choose_cluster_after_fix(settings))
    shown = present_trace(result.counterexample.trace, settings)
    return attach_run(structs.replace(found, property=violation.property), shown)


def attach_run(found: SearchResult, shown: LoadedRun) -> SearchResult:
    within, given = ("", "") if shown.settings is None else (shown.settings.run_within, shown.settings.run_given)
    return structs.replace(found, run=shown.run, keys=shown.keys, trace=shown.trace, within=within, run_given=given)


def _summarize_sizes(table: Table) -> Iterator[SizeResult]:
    for size in table.sizes:
        weakest = min((cell.mark for cell in table.cells if cell.size == size), key=lambda mark: mark.rank)
        name = describe_size(table.protocol, size)
        yield SizeResult(size=name, text=f"{name}: {weakest.value}", mark=weakest.value)


def _list_details(result: CheckResult) -> Iterator[str]:
    """Yield the code and the properties that were never reached, as `check` prints them."""
    for verdict in result.verdicts:
        yield from describe_coverage_gaps(verdict)
        yield from (premise.describe() for premise in verdict.unmet_premises)


def _list_overrides(settings: Settings, rows: Sequence[str] | None) -> Iterator[str]:
    yield from rows or ()
    fields = {"constants": settings.given, "network": settings.network, "faults": settings.faults}
    yield from (f"{name}: {text}" for name, text in (fields | {"time": settings.timed}).items() if text)
