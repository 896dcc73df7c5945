"""Read the bounds on the arguments of inputs from a report, whose release may have inferred lower ones."""

import re
from collections.abc import Sequence
from dataclasses import replace

from oneleader.modelcheck.analysis.number_bounds import list_inferred_bounds
from oneleader.report.model import Report
from oneleader.report.phrases import describe_sizes
from oneleader.report.wording import load_wording
from oneleader.spec.protocol import Check, Protocol, Row

BOUND = re.compile(r"([\w.]+) <= ([0-9]{1,9})\b")


def apply_stated_bounds(check: Check, stored: Report, protocol: Protocol) -> Check:
    """Return the check with each inferred bound lowered to the one that the report states. Raises `SpecError`."""
    searches = (search for section in stored.checks if section.name == check.name for search in section.explored)
    labels = [load_wording().format(search.sizes) for search in searches]
    return replace(check, rows=tuple(part for row in check.rows for part in _lower_bounds(row, labels, protocol)))


def _lower_bounds(row: Row, labels: Sequence[str], protocol: Protocol) -> Sequence[Row]:
    def lower(single: Row) -> Row:
        prefix = f"{load_wording().format(describe_sizes(protocol, single.sizes))}, "
        declared = {(bound.variable, str(bound.limit)) for bound in row.bounds}
        searches = [dict(BOUND.findall(label)) for label in labels if label.startswith(prefix)]
        searches = [bounds for bounds in searches if declared <= bounds.items()]
        lowered = []
        for bound in list_inferred_bounds(protocol, single):
            limit = max((int(bounds.get(bound.variable, bound.limit)) for bounds in searches), default=bound.limit)
            lowered += [replace(bound, limit=limit)] if limit < bound.limit else []
        return replace(single, bounds=(*row.bounds, *lowered))

    singles = [lower(replace(row, sizes=(sizes,))) for sizes in row.sizes]
    return singles if any(single.bounds != row.bounds for single in singles) else [row]
