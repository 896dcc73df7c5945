"""Allow for a counterexample that another release has found, which can have another length although it is real."""

from __future__ import annotations

from msgspec.structs import replace

from oneleader.report.earlier.wordings import map_statements
from oneleader.report.model import Report, Statement
from oneleader.report.phrases import describe_count

TITLE = "the length of the counterexample"


def adopt_run_lengths(computed: Report, stored: Report) -> Report:
    """Return the computed report with the lengths of the runs that the stored one shows. Its claims must state them."""
    pairs = zip(computed.runs, stored.runs, strict=False)
    lengths = [[describe_count(len(run.played.frames) - 1, "step") for run in pair] for pair in pairs]

    def adopt(statement: Statement) -> Statement:
        stated = next((old for new, old in lengths if statement.values.get("steps") == new), None)
        return statement if stated is None else replace(statement, values=statement.values | {"steps": stated})

    return map_statements(computed, adopt)
