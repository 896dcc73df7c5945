"""Fill the table of properties against sizes with the model checker's results."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence

from oneleader.modelcheck.evidence.table import NO_DEAD_CODE, Answer, Cell, Mark, Table, join_cases, merge_tables
from oneleader.modelcheck.search.answers import report_unstarted
from oneleader.modelcheck.search.combine import REACHABLE
from oneleader.modelcheck.search.conditions import collect_conditions
from oneleader.modelcheck.search.models import describe_bounds, describe_fixed_constants, describe_sizes
from oneleader.modelcheck.search.verdict import Exploration, Result, Verdict
from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.semantics.properties import FAILURE, list_checked_properties
from oneleader.modelcheck.traces.trace import Trace
from oneleader.spec.protocol import Protocol

MARKS = {
    Result.HOLDS: Mark.CHECKED,
    Result.WITNESSED: Mark.CHECKED,
    Result.TESTED: Mark.TESTED,
    Result.UNDECIDED: Mark.UNKNOWN,
    Result.VIOLATED: Mark.VIOLATED,
}


def tabulate_checks(protocol: Protocol, verdicts: Sequence[Verdict], walked: Iterable[Model] = ()) -> Table:
    """Return the table of some verdicts, in which every cell that they set out to decide is required.

    Random walks have found no violation in the `walked` models. That only improves cells which are unknown.
    """
    cases: list[Cell] = []
    unfinished = []
    for verdict in verdicts:
        own = list(_list_cases(verdict))
        cases += own
        if verdict.answer is Answer.UNKNOWN and not any(case.is_open for case in own):
            unfinished.append(verdict.reason)
    searched = join_cases(protocol, cases, unfinished)
    tests = (
        Cell(item.name, model.sizes, Mark.TESTED)
        for model in walked
        for item in list_checked_properties(model)
        if item.is_violation and searched.get_cell(item.name, model.sizes) is not None
    )
    return merge_tables(searched, join_cases(protocol, tests))


def tabulate_run(protocol: Protocol, trace: Trace) -> Table:
    """Return the table of a replayed run that violates a property."""
    assert trace.violation is not None
    name = trace.violation.property
    reason = f"{describe_sizes(trace.model)}: {name}: violated after {len(trace)} steps"
    return Table(protocol, (Cell(name, trace.model.sizes, Mark.VIOLATED, reason=reason),))


def _list_cases(verdict: Verdict) -> Iterator[Cell]:
    is_required = verdict.answer is not Answer.VIOLATED
    witnessed = {e.name for item in verdict.explorations for e in item.properties if e.result is Result.WITNESSED}
    for search in verdict.explorations:
        yield from _list_results(search, search.reason, witnessed, is_required=is_required)
    for model in verdict.skipped_models:
        yield from _list_results(report_unstarted(model), "not explored", witnessed, is_required=is_required)
    if verdict.answer is Answer.VIOLATED and all(item.answer is not Answer.VIOLATED for item in verdict.explorations):
        yield from _list_vacuous_cases(verdict)


def _list_results(search: Exploration, why: str, witnessed: set[str], *, is_required: bool) -> Iterator[Cell]:
    model, conditions = search.model, collect_conditions([search])
    reason = f"{describe_sizes(model)}: {why}"
    chosen = [f"only for {values}" for values in filter(None, [describe_fixed_constants(model)])]
    entries = search.properties or report_unstarted(model).properties
    for entry in entries:
        # One witness is enough for a whole check, so another size need not have one.
        is_excused = entry.result is Result.NOT_WITNESSED or entry.name in witnessed or search.is_optional(entry)
        if entry.kind == REACHABLE and entry.result is not Result.WITNESSED and is_excused:
            continue
        mark = MARKS[entry.result]
        if mark is Mark.UNKNOWN:
            required = Mark.CHECKED if is_required and not model.for_proofs else Mark.UNKNOWN
            yield Cell(entry.name, model.sizes, mark, reason=reason, required=required)
        elif mark is Mark.VIOLATED:
            yield Cell(entry.name, model.sizes, mark, reason=reason)
        else:
            excluded = [f"without {' or '.join(entry.without)}"] if entry.without else []
            own = (*chosen, *excluded, *conditions.get(entry.name, ()), *conditions.get(None, ()))
            yield Cell(entry.name, model.sizes, mark, own, (describe_bounds(model),), required=mark)
    if search.answer is Answer.VIOLATED and all(entry.result is not Result.VIOLATED for entry in entries):
        violation = None if search.trace is None else search.trace.violation
        yield Cell(FAILURE if violation is None else violation.property, model.sizes, Mark.VIOLATED, reason=reason)


def _list_vacuous_cases(verdict: Verdict) -> Iterator[Cell]:
    names = [*verdict.coverage.unwitnessed, *(item.premise.name for item in verdict.unmet_premises if item.is_certain)]
    names += [NO_DEAD_CODE] if verdict.coverage.missing or not names else []
    for search in verdict.explorations:
        yield from (Cell(name, search.model.sizes, Mark.VIOLATED, reason=verdict.reason) for name in names)
