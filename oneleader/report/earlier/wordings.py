"""Fit a report to the wording of an earlier release, which has no phrases for the statements that were added later.

Formats 1 and 2 embed no wording, so `templates/format_1` and `templates/format_2` preserve theirs.
"""

from collections.abc import Callable
from typing import Any

import msgspec

from oneleader.report.earlier.formats import FIRST_FORMAT_WITH_WORDING
from oneleader.report.model import (
    Fact,
    Finding,
    Overview,
    Part,
    PropertyRow,
    QuotableClaim,
    Statement,
    Text,
    ToleranceRow,
    get_kind,
)
from oneleader.report.wording import Wording, load_wording


def load_wording_for(report_format: int) -> Wording:
    """Return the wording of a format whose pages do not embed one, or else this release's."""
    return load_wording(f"format_{report_format}") if report_format < FIRST_FORMAT_WITH_WORDING else load_wording()


def map_statements[T](value: T, convert: Callable[[Statement], Text]) -> T:
    """Return a report, or a part of one, with every statement converted, starting with the innermost."""
    result: Any = value
    if isinstance(value, tuple):
        result = tuple(map_statements(part, convert) for part in value)
    elif isinstance(value, dict):
        result = {name: map_statements(part, convert) for name, part in value.items()}
    elif isinstance(value, Part):
        result = type(value)(**map_statements(msgspec.structs.asdict(value), convert))
        result = convert(result) if isinstance(result, Statement) else result
    return result  # type: ignore[no-any-return]


def list_statements(value: object) -> list[Statement]:
    """Return the statements in a report, or in a part of one, at any depth."""
    found: list[Statement] = []

    def note(statement: Statement) -> Statement:
        found.append(statement)
        return statement

    map_statements(value, note)
    return found


def restrict_to_wording[T](value: T, wording: Wording) -> T:
    """Remove the items of lists and the remarks for which a wording has no phrase."""
    result: Any = value
    if isinstance(value, tuple):
        result = tuple(restrict_to_wording(part, wording) for part in value if _has_phrase(part, wording))
    elif isinstance(value, dict):
        result = {name: restrict_to_wording(part, wording) for name, part in value.items()}
    elif isinstance(value, Part) and not isinstance(value, Finding | Overview):  # They lose no condition.
        fields = restrict_to_wording(msgspec.structs.asdict(value), wording)
        result = type(value)(**fields)
        if isinstance(result, PropertyRow) and not _has_phrase(result.remark, wording):
            result = msgspec.structs.replace(result, remark="")
        elif isinstance(result, Statement):
            result = _close_gaps(result, wording)
    return result  # type: ignore[no-any-return]


def _close_gaps(statement: Statement, wording: Wording) -> object:
    """Return a statement as it would have been made without the parts that have been removed from it."""
    values = statement.values
    if statement.kind == "list.semicolons" and isinstance(items := values["items"], tuple) and len(items) < 2:
        return items[0] if items else ""
    if statement.kind == "edit.with_remark" and not (values["remark"] and _has_phrase(values["remark"], wording)):
        return values["claim"]
    return statement


def _has_phrase(part: object, wording: Wording) -> bool:
    text = (
        part.text if isinstance(part, Fact | QuotableClaim) else part.title if isinstance(part, ToleranceRow) else part
    )
    while isinstance(text, Statement) and get_kind(text) in ("claim.stamped", "claim.assuming"):
        text = text.values["claim"]
    return not isinstance(text, Statement) or text.kind in wording.phrases
