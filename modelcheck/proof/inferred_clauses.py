"""Phrase inferred clauses in the spec language, and append them to the spec's text."""

from __future__ import annotations

from dataclasses import dataclass, replace

from oneleader.modelcheck.proof.discharge import Needs
from oneleader.modelcheck.proof.encode.claims import LEADERS_ARE_RECORDED, Claim
from oneleader.modelcheck.proof.encode.obligations import list_state_goals
from oneleader.modelcheck.proof.inference.candidates import Candidate
from oneleader.modelcheck.proof.inference.printing.clause_prose import (
    ClauseDeclaration,
    declare_candidate,
    declare_quorum_lemma,
    declare_relational_invariant,
)
from oneleader.modelcheck.proof.inference.relational.search import RelationalInvariant
from oneleader.modelcheck.proof.inference.search import SMALLEST_SIZE, InferenceResult
from oneleader.modelcheck.proof.result import InvariantGap
from oneleader.modelcheck.proof.scope import Assumptions, expand_size, make_proof_setting
from oneleader.spec.protocol import FaultKind, Protocol
from oneleader.spec.source import Source
from oneleader.spec.typecheck import check

INFERRED_HEADING = "# An inductive invariant, found by `oneleader prove`."


@dataclass(frozen=True)
class ProposedInvariant:
    """An invariant that a search has found, and that remains to be proved.

    Attributes:
        declarations: The clauses that the spec does not have yet.
        clauses: The names of all its clauses, including the spec's own properties.
        needs: The clauses that each goal probably needs, if the search knows them.
        gap: The reason why the invariant does not imply some property, if the search knows one.
    """

    declarations: tuple[ClauseDeclaration, ...]
    clauses: tuple[str, ...]
    needs: Needs | None = None
    gap: InvariantGap | None = None


def phrase_relational_invariant(
    protocol: Protocol, invariant: RelationalInvariant, without: frozenset[FaultKind]
) -> ProposedInvariant:
    """Name and print the result of the relational search."""
    return ProposedInvariant(*declare_relational_invariant(protocol, invariant, without))


def phrase_houdini_invariant(
    protocol: Protocol, result: InferenceResult, assumptions: Assumptions
) -> ProposedInvariant:
    """Name and print the result of the Houdini search."""
    printed_clauses: list[ClauseDeclaration] = []
    names: list[str] = []
    taken = {p.name for p in protocol.properties}
    for clause in result.clauses:
        if isinstance(clause, Claim) and (clause.name in taken or clause.expression is None):
            if clause.name != LEADERS_ARE_RECORDED:  # This clause is part of every invariant.
                names.append(clause.name)
            continue
        printed = replace(_phrase_clause(protocol, taken, clause), without=assumptions.without)
        taken.add(printed.name)
        printed_clauses.append(printed)
        names.append(printed.name)
    # Add the unproved properties as clauses, so that the report shows which step violates them.
    goals = list_state_goals(make_proof_setting(protocol, expand_size(protocol, SMALLEST_SIZE), assumptions))
    names += [name for name in result.unproved if name not in names and any(goal.name == name for goal in goals)]
    return ProposedInvariant(tuple(printed_clauses), tuple(names), gap=_describe_gap(protocol, taken, result))


def _phrase_clause(protocol: Protocol, taken: set[str], clause: Candidate | Claim) -> ClauseDeclaration:
    if isinstance(clause, Candidate):
        return declare_candidate(protocol, taken, clause)
    assert clause.expression is not None
    return declare_quorum_lemma(protocol, taken, clause.expression)


def _describe_gap(protocol: Protocol, taken: set[str], result: InferenceResult) -> InvariantGap | None:
    """Phrase the clauses that the inferred invariant lacks."""
    if result.lacking is None:
        return None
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
