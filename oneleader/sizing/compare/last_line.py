"""Write the last line of `compare`: one sentence that starts with the answer, and so agrees with the exit status."""

from collections.abc import Iterator
from typing import assert_never

from oneleader.modelcheck.base.words import join_words
from oneleader.modelcheck.evidence.facts import Method, Size
from oneleader.modelcheck.evidence.table import Answer, Cell, Mark, Table
from oneleader.modelcheck.render.columns import merge_sizes
from oneleader.modelcheck.render.labels import name_property
from oneleader.modelcheck.render.verdict_table import describe_size
from oneleader.sizing.compare.advice import describe_condition, is_refuted_by_trials
from oneleader.sizing.compare.facts import ELECTIONS
from oneleader.sizing.compare.number_format import format_size
from oneleader.sizing.compare.result import Comparison, SizeResult
from oneleader.sizing.compare.unaided import withhold_inputs

EVIDENCE = {Mark.PROVED: "proved", Mark.CHECKED: "checked within bounds", Mark.TESTED: "only tested"}


def state_answer(comparison: Comparison, table: Table) -> str:
    match table.answer:
        case Answer.VIOLATED if any(fact.method is Method.COVERAGE for fact in comparison.failed_check):
            return "violated, because the spec's first check is vacuous"
        case Answer.VIOLATED:
            first = table.violations[0]
            if first.name == ELECTIONS:
                return f"violated ({first.reason})"
            own = [cell for cell in table.violations if cell.name == first.name]
            return f"violated ({name_property(first.name)} fails with {_name_sizes(comparison, own)})"
        case Answer.UNKNOWN:
            cells = [cell for cell in table.cells if cell.is_open]
            scope = f" for {_name_sizes(comparison, cells)}" if cells else ""
            is_proved = all(size.is_proved for size in comparison.all_sizes)
            known = f"; so far, {_state_safety(comparison)}" if is_proved else ""
            if comparison.is_out_of_time:
                return f"unknown{scope}, because the time was up{known}"
            reason = next(filter(None, (*(cell.reason for cell in cells), *table.unfinished)), "")
            return f"unknown{scope}{reason and f' ({reason})'}{known}"
        case Answer.HOLDS:
            limits = ", and ".join(_list_limits(comparison))
            return _state_safety(comparison) + _state_tolerance(comparison, table) + (limits and f", but {limits}")
        case _:
            assert_never(table.answer)


def _name_sizes(comparison: Comparison, cells: list[Cell]) -> str:
    """Name the sizes as the table does. The spec's first check may have others."""
    titles: dict[Size, str] = {size.sizes: format_size(comparison.protocol, size) for size in comparison.all_sizes}
    names = (titles.get(cell.size) or describe_size(comparison.protocol, cell.size) for cell in cells)
    return join_words(merge_sizes(names))


def _sort_sizes(comparison: Comparison) -> list[SizeResult]:
    return sorted(comparison.all_sizes, key=lambda size: size.nodes)


def _state_safety(comparison: Comparison) -> str:
    def name(*, is_proved: bool) -> str:
        sizes = (size for size in _sort_sizes(comparison) if size.is_proved is is_proved)
        return join_words(merge_sizes(format_size(comparison.protocol, size) for size in sizes))

    groups = {"is proved": name(is_proved=True), Answer.HOLDS.value: name(is_proved=False)}
    return "safety " + " and ".join(f"{evidence} for {sizes}" for evidence, sizes in groups.items() if sizes)


def _state_tolerance(comparison: Comparison, table: Table) -> str:
    """State the fault tolerance without inputs, with its weakest evidence. It has figures if they are simple."""
    if (grade := table.grade(ELECTIONS)) not in EVIDENCE:
        return "; the fault tolerance is unknown"
    unaided = withhold_inputs(comparison)
    if not (figures := _describe_tolerance(unaided or comparison)):
        condition = " under a condition" if describe_condition(comparison) else ""
        return f"; the fault tolerance above is {EVIDENCE[grade]}{condition}"
    condition = " without inputs" if unaided else ""
    condition += " under a condition" if describe_condition(unaided or comparison) else ""
    return f"; {figures}{condition} ({EVIDENCE[grade]})"


def _describe_tolerance(comparison: Comparison) -> str:
    if comparison.placements:
        layouts = [f"zones {each.layout}" for each in comparison.placements if each.tolerates_any_zone]
        return f"{join_words(layouts)} tolerate the loss of any zone" if layouts else ""
    sizes = _sort_sizes(comparison)
    kind, *others = comparison.protocol.kinds
    if others or any(size.tolerance.largest is None or not size.tolerance.is_exact for size in sizes):
        return ""
    numbers = [str(size.tolerance.largest) for size in sizes]
    failures = f"{join_words(numbers)} {'failure' if numbers[-1] == '1' else 'failures'}"
    return f"{join_words(str(size.nodes) for size in sizes)} {kind.name}s tolerate {failures}"


def _list_limits(comparison: Comparison) -> Iterator[str]:
    """Yield the findings above that do not change the exit status, but that nobody should miss."""
    if any(size.tolerance.split_brain for size in comparison.all_sizes):
        yield "both sides of a partition can elect a leader"
    if is_refuted_by_trials(comparison):
        yield "some simulated elections found no leader"
    if comparison.placements and not any(placement.tolerates_any_zone for placement in comparison.placements):
        yield "no placement survives the loss and the isolation of every zone"
    if comparison.timers is not None and comparison.timers.rejects_current:
        yield "the timers do not suit this environment"
    if names := dict.fromkeys(item.name for item in comparison.open_deadlines):
        yield f"the deadline of {join_words(names)} is not decided"
