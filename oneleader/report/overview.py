"""Derive a report's first table from its findings. Whatever the layout, a row says no more than they do."""

from collections.abc import Iterator, Sequence

from oneleader.modelcheck.evidence.table import Answer, Mark
from oneleader.modelcheck.render.labels import name_property
from oneleader.modelcheck.render.verdict_table import NOT_CHECKED
from oneleader.report.evidence import STANDARD_NAMES
from oneleader.report.grading import Grading, group_by_limit, list_distinct, title_row
from oneleader.report.model import Finding, Layout, Overview, OverviewRow, Statement, Text, state
from oneleader.report.phrases import describe_sizes, join_statements, name_leadership, pair_backticks
from oneleader.report.quotation import explain_open_answer

HEADLINE_ORDER = (Mark.PROVED, Mark.CHECKED, Mark.TESTED, Mark.UNKNOWN)


def build_overview(grading: Grading, layout: Layout) -> Overview:
    bounds = [_describe_bounds(grading, names) for names in layout.rows]
    distinct = list_distinct(filter(None, bounds))
    is_shared = len(distinct) == 1
    rows = (
        _build_row(grading, names, "" if is_shared or not own else state("overview.checked_row", bounds=own))
        for names, own in zip(layout.rows, bounds, strict=True)
    )
    return Overview(
        answer=grading.answer.value,
        headline=_name_violations(grading) if grading.answer is Answer.VIOLATED else _count_marks(grading),
        columns=tuple(describe_sizes(grading.protocol, [size]) for size in grading.columns),
        rows=tuple(rows),
        legend=state("overview.legend", bounds=distinct[0] if is_shared else state("overview.own_bounds")),
        deployed_columns=len(grading.select_main(grading.columns)),
        doubts=tuple(explain_open_answer(grading)),
        layout=layout,
    )


def _build_row(grading: Grading, names: Sequence[str], bounds: Text) -> OverviewRow:
    marks = []
    for size in grading.columns:
        own = [mark for name in names if (mark := grading.table.find_mark(name, size)) is not None]
        is_complete = len(own) == len(names) or Mark.VIOLATED in own
        marks.append(min(own, key=lambda mark: mark.rank).value if is_complete else NOT_CHECKED)
    return OverviewRow(
        title=_title_property(grading, names[0]) if len(names) == 1 else _title_group(grading, names),
        is_own=grading.added.issuperset(names),
        marks=tuple(marks),
        conditions=tuple(list_distinct(text for name in names for text in _list_conditions(grading, name))),
        bounds=bounds,
    )


def _title_property(grading: Grading, name: str) -> Text:
    claim = grading.get_property(name)
    if claim is None:
        is_standard = name in STANDARD_NAMES
        return state(f"row.{name}", **name_leadership(grading.protocol)) if is_standard else title_row(name)
    if name in grading.edited:  # Its description may still be that of the original.
        return state("row.edited", name=name)
    if grading.is_goal(name):
        return state("row.goal", name=name)
    description = pair_backticks(claim.description)
    return state("row.described", description=description, name=name) if description else f"`{name}`"


def _title_group(grading: Grading, names: Sequence[str]) -> Statement:
    return state("row.others" if any(map(grading.is_liveness, names)) else "row.other_safety", count=len(names))


def _list_conditions(grading: Grading, name: str) -> Iterator[Text]:
    """Yield each condition of a property, with its sizes unless it applies to all of them."""
    row = [finding for finding in grading.get_row(name) if finding.mark.rank > Mark.UNKNOWN.rank]
    for text in list_distinct(text for finding in row for text in finding.conditions):
        own = [finding for finding in row if text in finding.conditions]
        groups = ([finding for finding in own if (finding.mark is Mark.PROVED) is key] for key in (False, True))
        sizes = join_statements("and", [grading.describe_sizes(group) for group in groups if group])
        yield text if own == row else state("overview.condition", sizes=sizes, text=text)
    if _is_vacuous(grading, name):
        yield state("overview.vacuous")


def _is_vacuous(grading: Grading, name: str) -> bool:
    """Return whether a claim about all runs has failed only because the checks never put it to the test."""
    is_claim = grading.get_property(name) is not None and not grading.is_goal(name)
    return is_claim and any(finding.is_vacuous for finding in grading.get_row(name))


def _describe_bounds(grading: Grading, names: Sequence[str]) -> Text:
    """Describe the bounds of the checked cells in a row. They name their sizes only if they differ."""
    parts: list[Text] = []
    for name in names:
        checked = [finding for finding in grading.get_row(name) if finding.mark is Mark.CHECKED]
        limits = [limit for limit, _ in group_by_limit(checked)]
        if len(limits) == 1 and limits[0].bounds and not limits[0].founders:
            parts.append(state("overview.bounds", bounds=limits[0].bounds))
        elif any(limit.bounds or limit.founders for limit in limits):
            parts.append(state("overview.scope", scope=grading.describe_scope(checked)))
    return join_statements("semicolons", list_distinct(parts))


def _name_violations(grading: Grading) -> Text:
    """Name or count the properties that a run violates. A goal for coverage is never named."""
    findings = [finding for finding in grading.findings if finding.mark is Mark.VIOLATED]
    claims = [finding for finding in findings if not finding.is_vacuous and not grading.is_goal(finding.name)]
    names = list(dict.fromkeys(finding.name for finding in claims))
    text = state("headline.vacuous", sizes=grading.describe_sizes(findings))
    if names:
        subject = state("headline.many", count=len(names))
        if len(names) == 1:
            subject = state("headline.named", name=f"`{name_property(names[0])}`")
        text = state("headline.violated", subject=subject, sizes=grading.describe_sizes(claims))
    return state("headline.counts", counts=(text,))


def _count_marks(grading: Grading) -> Text:
    """Count the properties by their weakest mark among the deployed sizes, and name the sizes that have it."""
    marks = {name: grading.grade(name) for name in grading.names}
    parts: list[Statement] = []
    for mark in HEADLINE_ORDER:
        scopes = [grading.describe_sizes(_select(grading, name, mark)) for name in marks if marks[name] is mark]
        for sizes in sorted(list_distinct(scopes), key=scopes.count, reverse=True):
            count = scopes.count(sizes)
            subject = state("headline.one" if count == 1 else "headline.many", count=count)
            if parts:
                subject = state("headline.one_more" if count == 1 else "headline.many_more", count=count)
            parts.append(state(f"headline.{mark.value}", subject=subject, sizes=sizes))
    if count := list(marks.values()).count(None):
        parts.append(state("headline.unchecked", count=count))
    fixed = (size for size in dict.fromkeys(grading.deployed.named) if None not in size)
    if empty := [size for size in fixed if all(grading.table.find_mark(name, size) is None for name in grading.names)]:
        parts.append(state("headline.uncovered", sizes=describe_sizes(grading.protocol, empty)))
    return state("headline.counts", counts=tuple(parts))


def _select(grading: Grading, name: str, mark: Mark) -> list[Finding]:
    return [finding for finding in grading.select_deciding(name) if finding.mark is mark]
