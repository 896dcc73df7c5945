"""Condense the table of properties against cluster sizes into the few rows with which a report starts."""

from collections import Counter
from collections.abc import Collection, Sequence

from oneleader.modelcheck.evidence.facts import Size
from oneleader.modelcheck.evidence.table import NO_DEAD_CODE, Mark, Table
from oneleader.modelcheck.render.verdict_table import NOT_CHECKED
from oneleader.modelcheck.semantics.properties import FAILURE
from oneleader.report.evidence import NODE_FOLLOWS_SPEC, SOMEBODY_LEADS, UNCOVERED
from oneleader.report.model import Overview, OverviewRow, Text, state
from oneleader.report.phrases import describe_sizes, join_statements
from oneleader.spec.protocol import PropertyKind, Protocol

MAX_NAMES = 5
"""The most properties that a row names. The section on the properties lists all of them."""
TITLED = (FAILURE, SOMEBODY_LEADS, NO_DEAD_CODE, NODE_FOLLOWS_SPEC)


def list_columns(table: Table) -> list[Size]:
    """Return the sizes of the table, and those of any check that has not filled a cell."""
    declared = (sizes for check in table.protocol.checks for row in check.rows for sizes in row.sizes)
    sizes: set[Size] = {*table.sizes, *declared}
    return sorted(sizes, key=lambda size: (None in size, sum(filter(None, size)), [n or 0 for n in size]))


def list_claims(table: Table) -> list[str]:
    """Return the rows that a reader asks about, which are not the tests for vacuity that have passed."""
    sanity = {SOMEBODY_LEADS, *_list_names(table.protocol, PropertyKind.REACHABLE)}
    failed = {cell.name for cell in table.cells if cell.is_open or cell.mark is Mark.VIOLATED}
    return [name for name in table.names if name not in sanity or name in failed]


def build_overview(table: Table, own: Collection[str] = ()) -> Overview:
    """Return the overview. Violations come first, and then the author's `own` properties."""
    columns, claims = list_columns(table), list_claims(table)
    invariants = _list_names(table.protocol, PropertyKind.INVARIANT)
    groups: dict[tuple[bool, tuple[str, ...], tuple[tuple[str, ...], ...]], list[str]] = {}
    ranked = sorted(claims, key=lambda name: (table.grade(name) is not Mark.VIOLATED, name not in own))
    for name in ranked:
        cells = [table.get_cell(name, size) for size in columns]
        marks = tuple(NOT_CHECKED if cell is None else cell.mark.value for cell in cells)
        conditions = tuple(() if cell is None else cell.conditions for cell in cells)
        groups.setdefault((name in own, marks, conditions), []).append(name)
    rows = (
        OverviewRow(
            title=_name_group(names, invariants),
            is_own=is_own,
            marks=marks,
            conditions=_list_conditions(table, names[0]),
        )
        for (is_own, marks, _), names in groups.items()
    )
    return Overview(
        answer=table.answer.value,
        headline=_count_marks(table, claims),
        columns=tuple(describe_sizes(table.protocol, [size]) for size in columns),
        rows=tuple(rows),
    )


def title_row(name: str) -> Text:
    return state(f"title.{name}") if name in TITLED else f"`{name}`"


def _list_names(protocol: Protocol, kind: PropertyKind) -> list[str]:
    return [claim.name for claim in protocol.properties if claim.kind is kind]


def _list_conditions(table: Table, name: str) -> tuple[Text, ...]:
    """Return each condition of a property, with its sizes unless it applies to all of them."""
    cells = table.get_row(name)
    conditions: list[Text] = []
    for text in dict.fromkeys(text for cell in cells for text in cell.conditions):
        sizes = [cell.size for cell in cells if text in cell.conditions]
        where = describe_sizes(table.protocol, sizes)
        conditions.append(text if len(sizes) == len(cells) else state("overview.condition", sizes=where, text=text))
    return tuple(conditions)


def _name_group(names: Sequence[str], invariants: Collection[str]) -> Text:
    """Name the first properties, starting with one leader. Invariants mostly serve a proof, so they come last."""
    ordered = sorted(names, key=lambda name: (name in invariants, not name.startswith("one_leader_")))
    count = len(names) if len(names) <= MAX_NAMES + 1 else MAX_NAMES
    titles = list(map(title_row, ordered[:count]))
    if others := len(names) - count:
        return state("overview.more", names=tuple(titles), count=others)
    return join_statements("commas", titles)


def _count_marks(table: Table, names: Sequence[str]) -> Text:
    """Count the properties with each mark. A failure comes first, and otherwise the best evidence."""
    counts = Counter(map(table.grade, names))
    order = (Mark.VIOLATED, Mark.UNKNOWN, Mark.PROVED, Mark.CHECKED, Mark.TESTED, None)
    parts = tuple(
        state(f"overview.{'unchecked' if mark is None else mark.value}", count=counts[mark])
        for mark in order
        if counts[mark]
    )
    return state("overview.uncovered" if UNCOVERED in table.unfinished else "overview.counts", counts=parts)
