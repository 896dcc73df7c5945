"""Generate candidate lemmas about the quorum behind a past leader, or behind another action that needs a quorum."""

from __future__ import annotations

from collections.abc import Iterator

from oneleader.modelcheck.proof.inference.atom import equality, substitute_part, substitute_self
from oneleader.modelcheck.proof.inference.cone_of_influence import DependencyNode, find_atom_dependencies
from oneleader.modelcheck.proof.inference.invariant_atoms import build_atoms
from oneleader.spec.lint import walk_nodes
from oneleader.spec.protocol import (
    Apply,
    Assign,
    Comprehension,
    Connective,
    Constant,
    Definition,
    Everyone,
    Expression,
    Handler,
    If,
    LeaderQuantification,
    Local,
    Logical,
    Procedure,
    Protocol,
    Quantification,
    Quantifier,
    Read,
    Self,
)
from oneleader.spec.types import BOOL, NAT, BoolType, EnumType, ProcessType, SetType

WHO, TOKEN, MEMBER = -20, -21, -22
"""The variable identities of the supported process, of its fencing token, and of a quorum member."""


def build_quorum_lemmas(protocol: Protocol, told: set[DependencyNode], effort: int) -> list[Expression]:
    """Return candidates stating that each past leader has a quorum whose members all satisfy some atom.

    Only atoms over the variables and messages in `told` are used. With `effort` above 0, candidates are also generated
    for other actions guarded by a quorum or by any predicate on a set.
    """
    lemmas: list[Expression] = []
    for definition in protocol.definitions:
        if definition.kind is None and definition.name.partition(":")[0] == "quorum":
            lemmas += _iter_leader_lemmas(protocol, definition, told)
        if effort > 0 and is_set_predicate(definition):
            lemmas += _iter_action_lemmas(protocol, definition, told)
    return lemmas


def is_set_predicate(definition: Definition) -> bool:
    is_set = [isinstance(parameter.type, SetType) for parameter in definition.parameters]
    return definition.kind is None and definition.body.type == BOOL and is_set == [True]


def _iter_leader_lemmas(
    protocol: Protocol, definition: Definition, allowed: set[DependencyNode]
) -> Iterator[Expression]:
    leader = protocol.leader
    if leader is None:
        return
    who, token = Local(WHO, "n", ProcessType(leader.kind)), Local(TOKEN, "t", NAT)
    if leader.elected_by is not None and leader.elected_by.type == definition.parameters[0].type:
        # Replace the leader's current token with the token that it led with.
        general = substitute_self(substitute_part(leader.elected_by, leader.token, token), who)
        yield LeaderQuantification(Quantifier.FORALL, who, token, Apply(definition.name, None, (general,), BOOL))
    for quorum in _iter_quorum_conditions(protocol, definition, who, (token,), allowed):
        yield LeaderQuantification(Quantifier.FORALL, who, token, quorum)


def _iter_action_lemmas(
    protocol: Protocol, definition: Definition, allowed: set[DependencyNode]
) -> Iterator[Expression]:
    for kind, done in dict.fromkeys(_iter_quorum_effects(protocol, definition)):
        who = Local(WHO, "n", ProcessType(kind))
        for quorum in _iter_quorum_conditions(protocol, definition, who, (), allowed):
            body = Logical(Connective.IMPLIES, substitute_self(done, who), quorum)
            yield Quantification(Quantifier.FORALL, who, Everyone(SetType(who.type)), body)  # type: ignore[arg-type]


def _iter_quorum_conditions(
    protocol: Protocol, definition: Definition, who: Local, numbers: tuple[Local, ...], allowed: set[DependencyNode]
) -> Iterator[Expression]:
    """Yield, for each atom, the condition that the processes satisfying it form a quorum, with or without `who`."""
    of = definition.parameters[0].type
    assert isinstance(of, SetType)
    member = Local(MEMBER, "m", of.of)
    for atom in build_atoms(protocol, (who, member), numbers):
        if member not in atom.variables or not find_atom_dependencies(protocol, atom) <= allowed:
            continue
        conditions = [atom.expression]
        if who.type == member.type:
            conditions.append(Logical(Connective.OR, equality(member, who), atom.expression))
        for condition in conditions:
            yield Apply(definition.name, None, (Comprehension(member, Everyone(of), condition, of),), BOOL)


def _iter_quorum_effects(protocol: Protocol, definition: Definition) -> Iterator[tuple[str, Expression]]:
    """Yield the process kind and the resulting condition of each constant assignment that a quorum test guards."""
    routines: tuple[Handler | Procedure, ...] = (*protocol.handlers, *protocol.procedures)
    for routine in routines:
        branches = [
            (arm.condition, arm.body) for part in walk_nodes(routine.body) if isinstance(part, If) for arm in part.arms
        ]
        if isinstance(routine, Handler):
            branches.append((routine.guard, routine.body))
        for condition, body in branches:
            if not any(
                isinstance(part, Apply) and part.definition == definition.name for part in walk_nodes(condition)
            ):
                continue
            for part in walk_nodes(body):
                if not isinstance(part, Assign) or part.key is not None or not isinstance(part.value, Constant):
                    continue
                value = part.value
                if isinstance(value.type, BoolType | EnumType) and value.value:
                    place = Read(Self(ProcessType(routine.kind)), part.variable, value.type)
                    yield routine.kind, place if value.value is True else equality(place, value)
