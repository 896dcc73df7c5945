"""Map the results of a check to source locations in the spec."""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import dataclass

from oneleader.modelcheck.liveness.models.needs import describe_needs
from oneleader.modelcheck.render.json_parts import read_need
from oneleader.modelcheck.render.verdict_schema import ExplorationPart, VerdictFile
from oneleader.modelcheck.search.verdict import Answer, Result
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


def extract_findings(verdict: VerdictFile, reading: Analysis) -> tuple[Finding, ...]:
    """Return the findings of a verdict, which must be for the text of `reading`."""
    never, unseen = verdict.coverage.missing, verdict.coverage.unwitnessed
    results = (
        *(item for part in verdict.explorations for item in _list_violations(part, reading)),
        *(Finding(_locate_line(item.line, reading), "this code never runs within the bounds") for item in never),
        *(Finding(_locate_property(name, reading), f"`{name}` is never reached within the bounds") for name in unseen),
    )
    if not results and verdict.answer is Answer.VIOLATED:
        check = _locate_declaration(SymbolKind.CHECK, verdict.check, reading) or _locate_line(1, reading)
        return (Finding(check, verdict.reason),)
    return tuple(dict.fromkeys(results))


def describe_answer(verdict: VerdictFile) -> str:
    """Return the answer, with the conditions under which it holds."""
    conditions = [f"{name}: only tested" for name in verdict.tested or ()]
    conditions += [f"{name}: {describe_needs(map(read_need, parts))}" for name, parts in (verdict.needs or {}).items()]
    if verdict.answer is not Answer.HOLDS or not conditions:
        return verdict.answer.value
    return f"{verdict.answer.value} ({'; '.join(conditions)})"


def _list_violations(part: ExplorationPart, reading: Analysis) -> Iterator[Finding]:
    shown = (part.trace or {}).get("shows") or {}
    for result in part.properties:
        if result.result is not Result.VIOLATED:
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
