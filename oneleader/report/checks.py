"""Summarize a spec's checks for a report: what was explored, and which lines of the spec were covered."""

from oneleader.modelcheck.evidence.outcome import Status
from oneleader.modelcheck.render.report import format_exploration
from oneleader.modelcheck.search.answers import describe_tested
from oneleader.modelcheck.search.models import describe_bounds
from oneleader.modelcheck.search.verdict import Exploration, Verdict
from oneleader.report.model import CheckSection, ExplorationRow, Point, state
from oneleader.report.phrases import describe_founders, describe_sizes, find_founders, join_statements


def build_check_section(verdict: Verdict) -> CheckSection:
    return CheckSection(
        name=verdict.check,
        answer=verdict.answer.value + describe_tested(verdict.tested),
        explored=tuple(map(_summarize_exploration, verdict.explorations)),
        skipped=verdict.skipped,
        complete=verdict.coverage.complete,
        points=_list_coverage_points(verdict),
    )


def _summarize_exploration(exploration: Exploration) -> ExplorationRow:
    protocol = exploration.model.protocol
    # The statistics of an incomplete search depend on the machine, so they are omitted.
    is_complete = exploration.outcome is not None and exploration.outcome.status in (Status.EXHAUSTED, Status.VIOLATION)
    lines = [line[4:] for line in format_exploration(exploration, measured=False)][2:] if is_complete else []
    scope = [describe_sizes(protocol, [exploration.model.sizes]), describe_bounds(exploration.model)]
    if (founders := find_founders(exploration.model)) is not None:
        # With a kind of its own, `Wording.restrict` can omit this from the reports of releases that lacked it.
        scope.insert(1, state("count.founders", founders=describe_founders(founders)))
    return ExplorationRow(
        sizes=join_statements("commas", scope),
        answer=exploration.answer.value,
        reason=exploration.reason,
        figures=tuple(lines),
    )


def _list_coverage_points(verdict: Verdict) -> tuple[Point, ...]:
    """Return the coverage of every handler and branch, in source order."""
    taken = {
        point
        for exploration in verdict.explorations
        if exploration.outcome is not None
        for point in exploration.outcome.covered
    }
    points = (
        Point(line=point.span.line, text=point.label, taken=number in taken, expected=not point.unreachable)
        for number, point in enumerate(verdict.protocol.points)
    )
    return tuple(sorted(points, key=lambda point: point.line))
