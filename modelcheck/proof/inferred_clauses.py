"""Phrase inferred clauses in the spec language, and append them to the spec's text."""

from __future__ import annotations

from dataclasses import replace

from oneleader.modelcheck.proof.encode.claims import LEADERS_ARE_RECORDED, Claim
from oneleader.modelcheck.proof.inference.candidates import Candidate
from oneleader.modelcheck.proof.inference.printing.clause_prose import (
    ClauseDeclaration,
    declare_candidate,
    declare_quorum_lemma,
)
from oneleader.modelcheck.proof.inference.search import InferenceResult
from oneleader.modelcheck.proof.result import InvariantGap
from oneleader.spec.protocol import FaultKind, Protocol
from oneleader.spec.source import Source
from oneleader.spec.typecheck import check

INFERRED_HEADING = "# An inductive invariant, found by `oneleader prove`."


def append_invariant(
    protocol: Protocol, result: InferenceResult, without: frozenset[FaultKind]
) -> tuple[Protocol, tuple[str, ...], tuple[ClauseDeclaration, ...]]:
    """Append the inferred clauses to the spec's text. Return the new spec, all clause names and the new clauses."""
    printed_clauses: list[ClauseDeclaration] = []
    names: list[str] = []
    taken = {p.name for p in protocol.properties}
    for clause in result.clauses:
        if isinstance(clause, Claim) and (clause.name in taken or clause.expression is None):
            if clause.name != LEADERS_ARE_RECORDED:  # This clause is part of every invariant.
                names.append(clause.name)
            continue
        printed = replace(_phrase_clause(protocol, taken, clause), without=without)
        taken.add(printed.name)
        printed_clauses.append(printed)
        names.append(printed.name)
    return append_clauses(protocol, tuple(printed_clauses)), tuple(names), tuple(printed_clauses)


def _phrase_clause(protocol: Protocol, taken: set[str], clause: Candidate | Claim) -> ClauseDeclaration:
    if isinstance(clause, Candidate):
        return declare_candidate(protocol, taken, clause)
    assert clause.expression is not None
    return declare_quorum_lemma(protocol, taken, clause.expression)


def describe_gap(protocol: Protocol, result: InferenceResult) -> InvariantGap | None:
    """Phrase the clauses that the inferred invariant lacks."""
    if result.lacking is None:
        return None
    taken = {p.name for p in protocol.properties}
    wanted = {
        (printed := declare_candidate(protocol, taken, clause)).text: (printed, step)
        for clause, step in result.lacking.wanted
    }
    return InvariantGap(result.lacking.broken, result.lacking.step, tuple(wanted.values()))


def format_clauses(words: tuple[ClauseDeclaration, ...]) -> str:
    """Format clauses in the canonical syntax of a spec."""
    return "\n".join(printed_clause.text for printed_clause in words)


def append_clauses(protocol: Protocol, words: tuple[ClauseDeclaration, ...]) -> Protocol:
    """Append invariant clauses to the spec's text, and type-check the result."""
    if not words:
        return protocol
    return check(
        Source(protocol.source.name, format_clause_prefix(protocol, INFERRED_HEADING) + format_clauses(words))
    )[0]


def format_clause_prefix(protocol: Protocol, heading: str) -> str:
    """Return the spec's text followed by the heading for appended clauses."""
    return protocol.source.text.rstrip("\n") + f"\n\n{heading}\n"
