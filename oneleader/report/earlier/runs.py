"""Allow for the runs of another release, which can have other lengths although they are real."""

from __future__ import annotations

import re

from msgspec.structs import replace

from oneleader.report.earlier.wordings import list_statements, map_statements
from oneleader.report.model import Report, Statement
from oneleader.report.phrases import describe_count

TITLE = "the length of the counterexample"
OUTAGES_TITLE = "the measured recovery times"
FIGURE = re.compile(r"[\w.,]+( m?s| min)?")
"""A number, a duration or the name of a timer."""


def adopt_run_lengths(computed: Report, stored: Report) -> Report:
    """Return the computed report with the lengths of the runs that the stored one shows. Its claims must state them."""
    pairs = zip(computed.runs, stored.runs, strict=False)
    lengths = [[describe_count(len(run.played.frames) - 1, "step") for run in pair] for pair in pairs]

    def adopt(statement: Statement) -> Statement:
        stated = next((old for new, old in lengths if statement.values.get("steps") == new), None)
        return statement if stated is None else replace(statement, values=statement.values | {"steps": stated})

    return map_statements(computed, adopt)


def adopt_outages(computed: Report, stored: Report) -> Report:
    """Return the computed report with the stored figures of each outage, provided that they are mere figures."""
    stated = {
        str(statement.values.get("name")): statement
        for statement in list_statements(stored.claims)
        if statement.kind == "claim.outages"
    }

    def adopt(statement: Statement) -> Statement:
        old = stated.get(str(statement.values.get("name")))
        if statement.kind != "claim.outages" or old is None:
            return statement
        figures = {key: old.values.get(key, "") for key in ("typical", "longest")}
        parts = list_statements(figures)
        words = (str(value) for part in parts for value in part.values.values() if not isinstance(value, Statement))
        is_plain = all(isinstance(figure, Statement) for figure in figures.values()) and all(
            map(FIGURE.fullmatch, words)
        )
        is_about_outages = all(part.kind.startswith("outage.") for part in parts)
        return replace(statement, values=statement.values | figures) if is_plain and is_about_outages else statement

    return map_statements(computed, adopt)
