"""Phrase inferred clauses in the spec language, and merge those of several searches."""

from collections.abc import Iterable
from dataclasses import replace
from itertools import chain, count

from oneleader.modelcheck.proof.invariants.common.clause_source import InvariantPart
from oneleader.modelcheck.proof.invariants.common.search import Invariant
from oneleader.modelcheck.proof.invariants.printing.declarations import declare_part
from oneleader.modelcheck.proof.trusted.clauses import ClauseDeclaration, append_clauses
from oneleader.modelcheck.proof.trusted.solving.discharge import Needs
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.formatting.show import show
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import IN_EVERY_STATE, FaultKind, Network, Protocol

ORIGIN_ROLE = "this value is the initial one, or comes from a message that has been sent"
LEARNED_ROLE = "learned for one cluster size"
"""The description of each clause from the search without templates. They are too many to read, and are only counted."""


@immutable
class ProposedInvariant:
    """An invariant that a search has found, and that remains to be proved.

    Attributes:
        declarations: The clauses that the spec does not have yet.
        clauses: The names of all its clauses, including the spec's own properties.
        needs: The clauses that each goal probably needs, if the search knows them.
    """

    declarations: tuple[ClauseDeclaration, ...]
    clauses: tuple[str, ...]
    needs: Needs | None = None


@immutable
class FoundClauses:
    """Clauses that are inductive on `network`, at least at a small size, but may not imply the properties."""

    declarations: tuple[ClauseDeclaration, ...]
    network: Network


def count_learned(clauses: Iterable[ClauseDeclaration]) -> int:
    return sum(clause.role == LEARNED_ROLE for clause in clauses)


def merge_clauses(
    protocol: Protocol, clauses: Iterable[ClauseDeclaration], taken: Iterable[str] = ()
) -> tuple[ClauseDeclaration, ...]:
    """Drop the clauses that repeat an earlier one or a property of the spec, and give the others distinct names."""
    names = {*taken, *(claim.name for claim in protocol.properties)}
    stated = {(show(claim.expression), claim.without) for claim in protocol.properties if claim.kind in IN_EVERY_STATE}
    merged = []
    for clause in clauses:
        if (statement := (show(clause.expression), clause.without)) not in stated:
            choices = chain([clause.name], (f"{clause.name}_{number}" for number in count(2)))
            merged.append(replace(clause, name=next(name for name in choices if name not in names)))
            names.add(merged[-1].name)
            stated.add(statement)
    return tuple(merged)


def keep_well_typed(protocol: Protocol, clauses: tuple[ClauseDeclaration, ...]) -> tuple[ClauseDeclaration, ...]:
    """Drop the clauses that the language cannot express, such as some about the parts of a record."""
    try:
        append_clauses(protocol, clauses)
    except SpecError:
        halves = clauses[: len(clauses) // 2], clauses[len(clauses) // 2 :]
        return tuple(clause for half in halves for clause in keep_well_typed(protocol, half)) if halves[0] else ()
    return clauses


def phrase_invariant(protocol: Protocol, invariant: Invariant, without: frozenset[FaultKind]) -> ProposedInvariant:
    """Name and print the result of a search."""
    declarations: dict[InvariantPart, ClauseDeclaration] = {}
    for part in invariant.parts:
        if not isinstance(part, str):
            declarations[part] = declare_part(protocol, [item.name for item in declarations.values()], part, without)

    def list_names(*parts: InvariantPart) -> tuple[str, ...]:
        return tuple(item if isinstance(item, str) else declarations[item].name for item in parts)

    needs = {(step, list_names(goal)[0]): list_names(*parts) for (step, goal), parts in invariant.needs.items()}
    return ProposedInvariant(tuple(declarations.values()), list_names(*invariant.parts), needs)
