"""Generate candidate lemmas about the quorum behind a past leader."""

from collections.abc import Iterator

from oneleader.modelcheck.proof.invariants.common.atom import equality
from oneleader.modelcheck.proof.invariants.relational.lemmas import Lemma
from oneleader.modelcheck.proof.invariants.templates.invariant_atoms import build_atoms
from oneleader.modelcheck.proof.trusted.fresh_variables import Purpose, make_variable
from oneleader.spec import protocol as ir
from oneleader.spec.protocol import Protocol
from oneleader.spec.traversal import substitute_part, substitute_self
from oneleader.spec.types import BOOL, NAT, ProcessType, SetType


def iter_quorum_lemmas(protocol: Protocol) -> Iterator[Lemma]:
    """Yield candidates stating that each past leader has a quorum whose members all satisfy some atom."""
    leader = protocol.leader
    if leader is None:
        return
    who = make_variable(Purpose.SUPPORTED_LEADER, "n", ProcessType(leader.kind))
    token = make_variable(Purpose.SUPPORTED_TOKEN, "t", NAT)
    for definition in protocol.definitions:
        if definition.kind is None and definition.name.partition(":")[0] == "quorum":
            type_ = definition.parameters[0].type
            assert isinstance(type_, SetType)
            voter_sets = list(_iter_voter_sets(protocol, type_, who, token))
            if leader.elected_by is not None and leader.elected_by.type == type_:
                # Replace the leader's current token with the token that it led with.
                voter_sets.insert(0, substitute_self(substitute_part(leader.elected_by, leader.token, token), who))
            for voters in voter_sets:
                claim = ir.LeaderQuantification(
                    ir.Quantifier.FORALL, who, token, ir.Apply(definition.name, None, (voters,), BOOL)
                )
                yield Lemma(claim, "leader has quorum", "a quorum supports each past or present leader", is_deep=True)


def _iter_voter_sets(protocol: Protocol, type_: SetType, who: ir.Local, token: ir.Local) -> Iterator[ir.Expression]:
    """Yield, for each atom, the set of processes that satisfy it, with and without `who`."""
    member = make_variable(Purpose.SUPPORTER, "m", type_.of)
    for atom in build_atoms(protocol, (who, member), (token,)):
        if member in atom.variables:
            yield ir.Comprehension(member, ir.Everyone(type_), atom.expression, type_)
            if who.type == member.type:
                with_leader = ir.Logical(ir.Connective.OR, equality(member, who), atom.expression)
                yield ir.Comprehension(member, ir.Everyone(type_), with_leader, type_)
