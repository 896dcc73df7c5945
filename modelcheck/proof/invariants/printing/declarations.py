"""Turn inferred clauses into `invariant` declarations of the spec language, each with a name and a description."""

from collections.abc import Collection
from itertools import chain, count

from oneleader.modelcheck.proof.invariants.printing.clause_names import describe_part
from oneleader.modelcheck.proof.invariants.printing.clause_text import ClauseWriter, candidate_to_expression
from oneleader.modelcheck.proof.invariants.relational.frames import Clause
from oneleader.modelcheck.proof.invariants.relational.lease_timers import restore_elapsed
from oneleader.modelcheck.proof.invariants.relational.lemmas import Lemma
from oneleader.modelcheck.proof.invariants.templates.shapes import Candidate
from oneleader.modelcheck.proof.trusted.clauses import ClauseDeclaration
from oneleader.modelcheck.proof.trusted.encode.claims import LEADERS_ARE_RECORDED, MINORITY_CANNOT_ELECT
from oneleader.spec.lowering.indexed_timers import restore_indexed_timers
from oneleader.spec.protocol import FaultKind, Protocol
from oneleader.spec.typechecking.names import BUILT_IN, RESERVED, STANDARD_PROPERTIES


def declare_part(
    protocol: Protocol,
    taken: Collection[str],
    part: Clause | Candidate | Lemma,
    without: frozenset[FaultKind],
) -> ClauseDeclaration:
    """Build the declaration of a part of an invariant, with a name that is neither in `taken` nor in the spec."""
    unusable = {*taken, *RESERVED, *BUILT_IN, *STANDARD_PROPERTIES, LEADERS_ARE_RECORDED, MINORITY_CANNOT_ELECT}
    unusable |= {claim.name for claim in protocol.properties} | {message.name for message in protocol.messages}
    unusable |= {variable.name for kind in protocol.kinds for variable in kind.variables}
    unusable |= {definition.name for definition in protocol.definitions}
    stem, role = describe_part(part)
    name = next(name for name in chain([stem], (f"{stem}_{number}" for number in count(2))) if name not in unusable)
    if isinstance(part, Candidate):
        written = candidate_to_expression(protocol, part)
    else:
        expression = part.printed if isinstance(part, Lemma) and part.printed is not None else part.expression
        written = ClauseWriter(protocol).renamed(restore_elapsed(expression))
    return ClauseDeclaration(name, role, restore_indexed_timers(written, protocol), without)
