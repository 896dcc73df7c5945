"""Convert a computed report to the content of format 9, which has no findings.

In that format, a property counts with its weakest cell, and the first claim is about generated nodes if it can be.
"""

import re
from collections import Counter
from collections.abc import Collection, Sequence
from typing import assert_never

from msgspec.structs import replace

from oneleader.modelcheck.evidence.table import Answer, Mark, Table
from oneleader.modelcheck.render.verdict_table import NOT_CHECKED
from oneleader.report.claims import has_safety_claim, stamp_claim, state_results
from oneleader.report.evidence import SOMEBODY_LEADS, UNCOVERED, Evidence, require_coverage
from oneleader.report.grading import list_columns, title_row
from oneleader.report.model import (
    ClaimStatus,
    Overview,
    OverviewRow,
    QuotableClaim,
    Report,
    Statement,
    Text,
    get_kind,
    state,
)
from oneleader.report.phrases import describe_bounded_sizes, describe_sizes, join_statements
from oneleader.spec.protocol import PropertyKind, Protocol

MAX_NAMES = 5
"""The most properties that a row names. The section on the properties lists all of them."""
LATER_GAPS = ("not_claimed.rewritten", "not_claimed.redefined", "not_claimed.removed", "not_claimed.leader")
EXAMPLE_CALLS = re.compile(r", as in(?:(?: and)? `\w+\((?:\w+(?:, \w+)*)?\)`)+")
"""The calls that illustrate a condition, which depend on the order of a search."""


def convert_to_format_9(report: Report, evidence: Evidence) -> Report:
    stamp = report.claims[0].text
    assert isinstance(stamp, Statement)
    table = require_coverage(evidence.table, report.deployment)
    own = () if report.edit is None or report.changes is None else [claim.name for claim in report.edit.claims]
    return replace(
        report,
        claims=build_claims(evidence, table, str(stamp.values["version"])),
        overview=build_overview(table, own),
        not_claimed=tuple(gap for gap in report.not_claimed if get_kind(gap) not in LATER_GAPS),
        findings=(),
        promises=(),
    )


def remove_example_calls(report: Report) -> Report:
    def remove(text: Text) -> Text:
        if isinstance(text, str):
            return EXAMPLE_CALLS.sub("", text)
        inner = text.values.get("text")
        return replace(text, values=text.values | {"text": remove(inner)}) if isinstance(inner, str) else text

    if report.overview is None:
        return report
    rows = (replace(row, conditions=tuple(map(remove, row.conditions))) for row in report.overview.rows)
    return replace(report, overview=replace(report.overview, rows=tuple(rows)))


def build_claims(evidence: Evidence, table: Table, version: str) -> tuple[QuotableClaim, ...]:
    """Return the claims. The first is the one to quote, so it states the table's answer."""
    claims = state_results(evidence, version)
    match table.answer:
        case Answer.VIOLATED if not claims or claims[0].standing is not ClaimStatus.REFUTED:
            standing, text = ClaimStatus.REFUTED, state("claim.failed", reason=table.violations[0].reason)
        case Answer.UNKNOWN:
            standing, text = ClaimStatus.UNKNOWN, _describe_open_cells(evidence.protocol, table)
        case Answer.HOLDS if not has_safety_claim(evidence):
            standing, text = ClaimStatus.CHECKED, _describe_passed_checks(evidence)
        case Answer.VIOLATED | Answer.HOLDS:
            return claims
        case _:
            assert_never(table.answer)
    return (stamp_claim(evidence.protocol, standing, text, version), *claims)


def _describe_open_cells(protocol: Protocol, table: Table) -> Statement:
    cells = [cell for cell in table.cells if cell.is_open]
    if not cells:
        is_uncovered = table.unfinished == (UNCOVERED,)
        return state("claim.uncovered") if is_uncovered else state("claim.unknown", protocol=protocol.name)
    names = list(dict.fromkeys(cell.name for cell in cells))
    properties = tuple(map(title_row, names)) if len(names) <= 3 else (state("count.properties", count=len(names)),)
    sizes = describe_sizes(protocol, list(dict.fromkeys(cell.size for cell in cells)))
    return state("claim.open", properties=properties, sizes=sizes)


def _describe_passed_checks(evidence: Evidence) -> Statement:
    sizes = describe_bounded_sizes(evidence.protocol, evidence.explorations)
    return state("claim.passed", sizes=sizes, protocol=evidence.protocol.name)


def list_claims(table: Table) -> list[str]:
    """Return the rows that a reader asks about, which are not the tests for vacuity that have passed."""
    sanity = {SOMEBODY_LEADS, *_list_names(table.protocol, PropertyKind.REACHABLE)}
    failed = {cell.name for cell in table.cells if cell.is_open or cell.mark is Mark.VIOLATED}
    return [name for name in table.names if name not in sanity or name in failed]


def build_overview(table: Table, own: Collection[str] = ()) -> Overview:
    """Return the overview. Violations come first, and then the author's `own` properties."""
    columns, claims = list_columns(table.protocol, table.sizes), list_claims(table)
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
