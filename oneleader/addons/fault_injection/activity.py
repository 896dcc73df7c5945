"""Detect split brain and leaderless periods from the activity reports of the copies.

Each report is known only to lie between two polls. Two events count as overlapping only if they cannot have been
sequential, so a slow machine causes no false split brain.
"""

from collections.abc import Iterable, Sequence
from itertools import combinations, pairwise

from oneleader.spec.immutable import immutable


@immutable
class Line:
    """An activity report, written in the interval (`after`, `by`], in seconds."""

    copy: int
    start: int
    """Which start of this copy wrote the report, since a copy can be restarted."""
    after: float
    by: float


@immutable
class Span:
    """A period of activity of one process, from its first report to its last."""

    copy: int
    start: int
    lines: tuple[Line, ...]

    @property
    def first(self) -> Line:
        return self.lines[0]

    @property
    def last(self) -> Line:
        return self.lines[-1]


@immutable
class Period:
    begin: float
    end: float

    @property
    def length(self) -> float:
        return self.end - self.begin


@immutable
class Judgement:
    """The result of a test. `split_brain` holds the periods of certain split brain, and `idle` the gaps after activity
    began.
    """

    spans: tuple[Span, ...]
    split_brain: tuple[Period, ...]
    idle: tuple[Period, ...]
    end: float
    is_split_at_end: bool
    """Whether the split brain was still going on at the last poll."""
    is_idle_at_end: bool
    """Whether no copy was active at the end, for longer than the time limit."""

    @property
    def active_faults(self) -> bool:
        return bool(self.split_brain) or self.is_idle_at_end


def group_into_spans(lines: Iterable[Line], apart: float) -> tuple[Span, ...]:
    """Group a process's reports into spans while they are certainly less than `apart` seconds apart."""
    groups: dict[tuple[int, int], list[list[Line]]] = {}
    for line in lines:
        own = groups.setdefault((line.copy, line.start), [])
        if own and line.by - own[-1][-1].after < apart:
            own[-1].append(line)
        else:
            own.append([line])
    whole = (Span(copy, start, tuple(group)) for (copy, start), own in groups.items() for group in own)
    return tuple(sorted(whole, key=lambda span: span.first.by))


def find_overlap(one: Span, other: Span) -> Period | None:
    """Return the period in which both spans were certainly active, or None if there is none."""
    amid = [line for line in one.lines if _is_amid(line, other)] + [line for line in other.lines if _is_amid(line, one)]
    if not amid:
        return None
    begin = min(line.by for line in amid)
    return Period(begin, max(begin, *(line.after for line in amid)))


def _is_amid(line: Line, work: Span) -> bool:
    return work.first.by <= line.after and line.by <= work.last.after


def evaluate_activity(lines: Sequence[Line], apart: float, end: float, patience: float) -> Judgement:
    """Evaluate the reports up to the last poll at `end`. After `patience` idle seconds, recovery counts as failed."""
    all_spans = group_into_spans(lines, apart)
    two = _merge_periods(
        period
        for first, second in combinations(all_spans, 2)
        if first.copy != second.copy and (period := find_overlap(first, second)) is not None
    )
    work = _merge_periods(Period(span.first.after, span.last.by) for span in all_spans)
    between = (Period(before.end, after.begin) for before, after in pairwise(work))
    idle = [period for period in between if period.length >= apart]
    if work and end - work[-1].end >= apart:
        idle.append(Period(work[-1].end, end))
    at_work = {span.copy for span in all_spans if end - span.last.by < apart}
    nobody = not at_work and (not work or end - work[-1].end >= patience)
    return Judgement(all_spans, two, tuple(idle), end, bool(two) and len(at_work) > 1, nobody)


def _merge_periods(periods: Iterable[Period]) -> tuple[Period, ...]:
    """Merge periods that overlap or touch."""
    merged: list[Period] = []
    for period in sorted(periods, key=lambda item: item.begin):
        if merged and period.begin <= merged[-1].end:
            merged[-1] = Period(merged[-1].begin, max(merged[-1].end, period.end))
        else:
            merged.append(period)
    return tuple(merged)
