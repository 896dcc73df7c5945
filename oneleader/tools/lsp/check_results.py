"""Map the results of a check to source locations in the spec."""

import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from oneleader.modelcheck.evidence.table import NO_DEAD_CODE, Answer, Mark
from oneleader.modelcheck.render.table_json import RowPart
from oneleader.modelcheck.render.verdict_schema import ExplorationPart, VerdictFile
from oneleader.modelcheck.search.verdict import Result
from oneleader.modelcheck.semantics.properties import FAILURE, LEADER_HOLDS_QUORUM, QUORUMS_INTERSECT
from oneleader.spec import syntax
from oneleader.spec.linting.writes import WRITES_FOLLOW_TOKENS
from oneleader.spec.source import Span
from oneleader.tools.lsp.document import Analysis
from oneleader.tools.lsp.symbols import Symbol, SymbolKind


@dataclass(frozen=True, slots=True)
class Finding:
    """A problem that a check found, with its location."""

    span: Span
    message: str


def extract_findings(verdicts: Sequence[VerdictFile], reading: Analysis) -> tuple[Finding, ...]:
    """Return the findings for the rows that the table marks as violated. It must be for the text of `reading`."""
    rows = [row for row in verdicts[-1].table or () if row.mark == Mark.VIOLATED.value]
    findings = dict.fromkeys(finding for row in rows for finding in _explain_row(row, verdicts, reading))
    return tuple(sorted(findings, key=lambda finding: finding.span.line))


def describe_answer(answer: Answer, verdicts: Sequence[VerdictFile]) -> str:
    """Return the answer, with the table's conditions if it holds."""
    conditions: dict[str, None] = {}
    for row in verdicts[-1].table or ():
        tested = ["only tested"] if row.mark == Mark.TESTED.value else []
        for text in (*tested, *(text for cell in row.cells for text in cell.conditions or ())):
            conditions[f"{row.property}: {text}"] = None
    return f"{answer.value} ({'; '.join(conditions)})" if answer is Answer.HOLDS and conditions else answer.value


def _explain_row(row: RowPart, verdicts: Sequence[VerdictFile], reading: Analysis) -> list[Finding]:
    """Return the most precise findings that the verdicts have for a violated row."""
    name, parts = row.property, [part for verdict in verdicts for part in verdict.explorations]
    findings = [finding for part in parts for finding in _list_violations(part, name, reading)]
    for coverage in (verdict.coverage for verdict in verdicts):
        if name == NO_DEAD_CODE:
            lines = (_locate_line(item.line, reading) for item in coverage.missing)
            findings += [Finding(line, "this code never runs within the bounds") for line in lines]
        elif name in coverage.unwitnessed:
            findings.append(Finding(_locate_property(name, reading), f"`{name}` is never reached within the bounds"))
    reason = next(cell.reason for cell in row.cells if cell.mark == row.mark)
    return findings or [Finding(_locate_property(name, reading), reason or f"`{name}` is violated")]


def _list_violations(part: ExplorationPart, name: str, reading: Analysis) -> Iterator[Finding]:
    shown = (part.trace or {}).get("shows") or {}
    for result in part.properties:
        if result.name != name or result.result is not Result.VIOLATED:
            continue
        clauses = list(shown["clauses"]) if shown.get("property") == result.name else []
        # A runtime error is reported as `FILE:LINE: ...`, so it is shown on that line.
        place = re.match(r".*:(\d+): `", clauses[-1]) if result.name == FAILURE and clauses else None
        clauses = clauses[:-1] if place is not None else clauses
        steps = "" if result.length is None else f" after {result.length} step{'' if result.length == 1 else 's'}"
        lines = [f"{part.description}: `{result.name}` is violated{steps}", *clauses]
        yield Finding(
            _locate_line(int(place[1]), reading) if place else _locate_property(result.name, reading), "\n".join(lines)
        )


def _locate_line(number: int, reading: Analysis) -> Span:
    """Return the span of the tokens on a line."""
    words = [token for token in reading.tokens if token.line == number]
    if not words:
        return Span(number, 1, number, 2)
    return Span(number, words[0].column, number, words[-1].column + len(words[-1].text))


def _locate_property(name: str, reading: Analysis) -> Span:
    """Return the span of a property's declaration, or of the declaration that a standard property is about."""
    leaders = [item for item in reading.draft.file.items if isinstance(item, syntax.LeaderItem)]
    backed = next((item.elected_by for item in leaders if item.elected_by is not None), None)
    if name == LEADER_HOLDS_QUORUM and backed is not None:
        return backed.span
    if name == QUORUMS_INTERSECT and (defined := _locate_declaration(SymbolKind.DEFINITION, "quorum", reading)):
        return defined
    if name == WRITES_FOLLOW_TOKENS:
        return next(
            _locate_line(declaration.span.line, reading)
            for declaration in reading.draft.file.items
            if isinstance(declaration, syntax.WritesItem)
        )
    return _locate_declaration(SymbolKind.PROPERTY, name, reading) or _locate_line(
        leaders[0].span.line if leaders else 1, reading
    )


def _locate_declaration(sort: SymbolKind, name: str, reading: Analysis) -> Span | None:
    """Return the span of a name in its declaration."""
    meaning = Symbol(sort, name)
    spots = (occurrence.spot for occurrence in reading.occurrences if occurrence.meaning == meaning)
    return next((spot.word.span for spot in spots if spot.declares is not None), None)
