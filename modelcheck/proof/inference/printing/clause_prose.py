"""Turn inferred clauses into `invariant` declarations of the spec language, each with a name and a description."""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import dataclass

from oneleader.modelcheck.proof.encode.claims import LEADERS_ARE_RECORDED, MINORITY_CANNOT_ELECT
from oneleader.modelcheck.proof.inference.candidates import Candidate
from oneleader.modelcheck.proof.inference.printing.clause_names import (
    ClauseDescription,
    describe_clause,
    describe_quorum_lemma,
)
from oneleader.modelcheck.proof.inference.printing.clause_order import arrange_clause
from oneleader.modelcheck.proof.inference.printing.clause_text import ClauseWriter
from oneleader.modelcheck.proof.inference.printing.fact_names import describe_invariant_part
from oneleader.modelcheck.proof.inference.relational.lemmas import Lemma
from oneleader.modelcheck.proof.inference.relational.queries import InvariantPart
from oneleader.modelcheck.proof.inference.relational.search import RelationalInvariant
from oneleader.spec.format import format_source
from oneleader.spec.names import BUILT_IN, RESERVED, STANDARD_PROPERTIES
from oneleader.spec.protocol import Expression, FaultKind, Protocol
from oneleader.spec.show import show
from oneleader.spec.source import Source


@dataclass(frozen=True)
class ClauseDeclaration:
    """A clause ready to be pasted into a spec."""

    name: str
    role: str
    expression: Expression
    without: frozenset[FaultKind] = frozenset()
    """The faults under which the clause is not claimed to hold."""

    @property
    def text(self) -> str:
        """The declaration in canonical format, ending in a newline."""
        header = f' "{self.role}"' if self.role else ""
        header += f" without {', '.join(sorted(kind.value for kind in self.without))}" if self.without else ""
        return format_source(Source("", f"invariant {self.name}{header}: {show(self.expression)}\n"))


def declare_candidate(protocol: Protocol, taken: Collection[str], candidate: Candidate) -> ClauseDeclaration:
    """Build the declaration of a candidate, with a name that is not in `taken`."""
    clause = arrange_clause(candidate)
    role = describe_clause(protocol, clause)
    return ClauseDeclaration(_choose_unused_name(role, taken), role.text, ClauseWriter(protocol).whole(clause))


def declare_quorum_lemma(protocol: Protocol, taken: Collection[str], expression: Expression) -> ClauseDeclaration:
    """Build the declaration of a quorum lemma, with a name that is not in `taken`."""
    role = describe_quorum_lemma(protocol, expression)
    return ClauseDeclaration(_choose_unused_name(role, taken), role.text, ClauseWriter(protocol).renamed(expression))


def declare_relational_invariant(
    protocol: Protocol, found: RelationalInvariant, without: frozenset[FaultKind]
) -> tuple[tuple[ClauseDeclaration, ...], tuple[str, ...], dict[tuple[str, str], tuple[str, ...]]]:
    """Return a relational invariant's new declarations, the names of all its parts, and the names each step needs."""
    taken = {item.name for item in protocol.properties} | {item.name for item in protocol.messages}
    taken |= {item.name for kind in protocol.kinds for item in kind.variables}
    declarations: dict[InvariantPart, ClauseDeclaration] = {}
    for part in found.parts:
        if not isinstance(part, str):
            role = describe_invariant_part(part)
            expression = part.printed if isinstance(part, Lemma) and part.printed is not None else part.expression
            declarations[part] = ClauseDeclaration(
                _choose_unused_name(role, taken), role.text, ClauseWriter(protocol).renamed(expression), without
            )
            taken.add(declarations[part].name)

    def list_names(*parts: InvariantPart) -> tuple[str, ...]:
        return tuple(item if isinstance(item, str) else declarations[item].name for item in parts)

    needs = {(step, list_names(goal)[0]): list_names(*parts) for (step, goal), parts in found.needs.items()}
    return tuple(declarations.values()), list_names(*found.parts), needs


def _choose_unused_name(role: ClauseDescription, taken: Collection[str]) -> str:
    """Return the first unused name of a description, or else its best name with a numeric suffix."""
    unusable = {*taken, *RESERVED, *BUILT_IN, *STANDARD_PROPERTIES, LEADERS_ARE_RECORDED, MINORITY_CANNOT_ELECT}
    for name in role.names:
        if name not in unusable:
            return name
    number = 2
    while f"{role.names[0]}_{number}" in unusable:
        number += 1
    return f"{role.names[0]}_{number}"
