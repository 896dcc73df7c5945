"""Rewrite spelled-out majority tests, such as `2 * size(votes) > size(node)`, as calls of the built-in `quorum`.

A proof for any number of processes cannot count the members of a set, and the search recognizes an election by its
quorum tests. Each rewritten condition has the same value as the original in every state.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection
from dataclasses import replace
from typing import NamedTuple

from oneleader.spec import protocol as ir
from oneleader.spec.definitions import build_majority
from oneleader.spec.own_quorum import QUORUM
from oneleader.spec.protocol import Protocol
from oneleader.spec.source import NOWHERE
from oneleader.spec.traversal import find_nodes, inline_definitions, transform_tree, walk_nodes
from oneleader.spec.types import BOOL, SetType, is_number

PARAMETER_IDENTITY, MEMBER_IDENTITY = -4000, -4001
"""The identities of the variables that are added here. The type checker assigns only non-negative ones."""

LinearForm = Counter[ir.Expression | None]
"""The coefficient of the size of each set. The key None holds the constant."""


class MajorityTest(NamedTuple):
    """The test that `counted` is more than half as large as `electorate`, or its negation."""

    counted: ir.Expression
    electorate: ir.Expression
    is_negated: bool


def rewrite_majorities(protocol: Protocol) -> Protocol:
    """Rewrite the majority tests over each process type whose built-in `quorum` the protocol already uses.

    Declaring a quorum adds standard properties, which an invariant that never mentions one may not imply.
    """
    built_in = {item.name for item in protocol.definitions if item.span == NOWHERE and item.kind is None}
    if _counts_members(protocol):
        return _spell_out(protocol, built_in)

    def rewrite(node: object) -> object:
        test = _match_majority(protocol, node)
        return test if test is not None and _get_call(test).definition in built_in else node

    if not any(_get_call(test).definition in built_in for test in _list_majority_tests(protocol)):
        return protocol
    definitions = tuple(
        item if _is_set_predicate(item) else transform_tree(item, rewrite) for item in protocol.definitions
    )
    rewritten: Protocol = transform_tree(replace(protocol, definitions=()), rewrite)
    return replace(rewritten, definitions=definitions)


def declare_majorities(protocol: Protocol) -> Protocol:
    """Declare the built-in `quorum` where a protocol spells it out and has no other, and rewrite its tests."""
    if _counts_members(protocol):
        return rewrite_majorities(protocol)
    declared = {item.name.partition(":")[0] for item in protocol.definitions if item.span != NOWHERE}
    names = {item.name for item in protocol.definitions}
    calls = {call.definition: call for call in map(_get_call, _list_majority_tests(protocol))}
    added = [
        build_majority(name, ir.Local(PARAMETER_IDENTITY, "s", call.arguments[0].type))
        for name, call in calls.items()
        if name not in names and QUORUM not in declared
    ]
    return rewrite_majorities(replace(protocol, definitions=(*protocol.definitions, *added)) if added else protocol)


def _counts_members(protocol: Protocol) -> bool:
    """Return whether a spec tests for a majority of some set other than all processes, outside a quorum system.

    All majorities are then encoded as those of a set, because only majorities of the same kind are known to intersect.
    """
    definitions = tuple(item for item in protocol.definitions if not _is_set_predicate(item))
    tests = find_nodes((protocol.handlers, protocol.procedures, definitions), ir.Compare)
    majorities = (match_majority_of(protocol, test) for test in tests)
    return any(majority is not None and not isinstance(majority.electorate, ir.Everyone) for majority in majorities)


def _spell_out(protocol: Protocol, names: Collection[str]) -> Protocol:
    """Replace the calls of some definitions with their bodies."""
    others = [item.name for item in protocol.definitions if item.name not in names]

    def inline(node: object) -> object:
        return inline_definitions(node, protocol, others) if isinstance(node, ir.Apply) else node

    spelled: Protocol = transform_tree(protocol, inline) if names else protocol
    return spelled


def _is_set_predicate(definition: ir.Definition) -> bool:
    """Return whether a definition may be a quorum system of its own, whose counting the prover understands."""
    takes_set = [isinstance(parameter.type, SetType) for parameter in definition.parameters] == [True]
    return definition.kind is None and definition.body.type == BOOL and takes_set


def _list_majority_tests(protocol: Protocol) -> list[ir.Expression]:
    definitions = tuple(item for item in protocol.definitions if not _is_set_predicate(item))
    code = protocol.handlers, protocol.procedures, protocol.properties, protocol.leader, definitions
    return [test for node in walk_nodes(code) if (test := _match_majority(protocol, node)) is not None]


def _get_call(test: ir.Expression) -> ir.Apply:
    return next(find_nodes(test, ir.Apply))


def _match_majority(protocol: Protocol, test: object) -> ir.Expression | None:
    """Return an equivalent condition on the built-in `quorum`, or None if there is none."""
    if isinstance(test, ir.Apply) and _may_test_a_count(protocol.definition(test.definition)):
        test = inline_definitions(test, protocol)
    if isinstance(test, ir.OneOf | ir.Logical):
        return _match_smallest_majority(protocol, test)
    return _match_threshold(protocol, test) if isinstance(test, ir.Compare) else None


def _may_test_a_count(definition: ir.Definition) -> bool:
    """Return whether a definition is one such as `is_majority(n: nat)`, and not a quorum system of its own."""
    if not _is_set_predicate(definition):
        return any(is_number(parameter.type) for parameter in definition.parameters)
    # A test for exactly a majority is no quorum system, because a larger set fails it.
    return definition.name.partition(":")[0] != QUORUM and isinstance(definition.body, ir.OneOf | ir.Logical)


def _match_smallest_majority(protocol: Protocol, test: ir.OneOf | ir.Logical) -> ir.Expression | None:
    """Match `size(s) == size(node) / 2 + 1`, which is written `2 * size(s) in {size(node) + 1, size(node) + 2}`."""
    if isinstance(test, ir.OneOf):
        equations = [(test.value, alternative) for alternative in test.alternatives]
    else:
        sides = (side for side in (test.left, test.right) if isinstance(side, ir.Compare))
        equations = [(side.left, side.right) for side in sides if side.comparison is ir.Comparison.EQUAL]
        equations *= test.connective is ir.Connective.OR
    if len(equations) != 2 or not all(is_number(side.type) for equation in equations for side in equation):
        return None
    for (value, low), (same, high) in (equations, equations[::-1]):
        gap = _linearize(protocol, ir.Arithmetic(ir.Operator.MINUS, high, low, high.type))
        if value == same and gap is not None and {key: factor for key, factor in gap.items() if factor} == {None: 1}:
            at_least = _match_threshold(protocol, ir.Compare(ir.Comparison.GREATER_EQUAL, value, low, test.span))
            at_most = _match_threshold(protocol, ir.Compare(ir.Comparison.LESS_EQUAL, value, high, test.span))
            if at_least is not None and at_most is not None:
                return ir.Logical(ir.Connective.AND, at_least, at_most, test.span)
    return None


def _read_threshold(protocol: Protocol, test: ir.Compare) -> tuple[MajorityTest, int] | None:
    """Express a test, or its negation, as `2 * size(counted) - size(electorate) >= margin`, and return the margin."""
    is_less = test.comparison in (ir.Comparison.LESS, ir.Comparison.LESS_EQUAL)
    if not is_less and test.comparison not in (ir.Comparison.GREATER, ir.Comparison.GREATER_EQUAL):
        return None
    difference = ir.Arithmetic(
        ir.Operator.MINUS, *((test.right, test.left) if is_less else (test.left, test.right)), test.left.type
    )
    form = _linearize(protocol, difference)
    if form is None:
        return None
    # The test is now `form >= 0`.
    constant = form.pop(None, 0) - (test.comparison in (ir.Comparison.LESS, ir.Comparison.GREATER))
    sets = sorted((members for members in form if members is not None), key=lambda members: abs(form[members]))
    if len(sets) != 2 or sets[0].type != sets[1].type:
        return None
    electorate, counted = sets
    factor = -form[electorate]
    if factor == 0 or form[counted] != 2 * factor:
        return None
    is_negated = factor < 0
    if is_negated:
        factor, constant = -factor, -constant - 1
    return MajorityTest(counted, electorate, is_negated), -(constant // factor)


def match_majority_of(protocol: Protocol, test: ir.Compare) -> MajorityTest | None:
    """Match any spelling of `2 * size(counted) > size(electorate)` or its negation."""
    threshold = _read_threshold(protocol, test)
    return threshold[0] if threshold is not None and threshold[1] == 1 else None


def _match_threshold(protocol: Protocol, test: ir.Compare) -> ir.Expression | None:
    threshold = _read_threshold(protocol, test)
    if threshold is None or not isinstance(everyone := threshold[0].electorate, ir.Everyone):
        return None
    (members, _, is_negated), margin = threshold
    set_type = everyone.type
    if margin == 0:  # A set has at least half of the processes unless the others are a majority.
        members, is_negated = ir.SetOperation(ir.SetOperator.DIFFERENCE, everyone, members, set_type), not is_negated
    elif margin not in (1, 3):
        return None
    name = QUORUM if len(protocol.kinds) == 1 else f"{QUORUM}:{set_type.of.kind}"
    call: ir.Expression = ir.Apply(name, None, (members,), BOOL, test.span)
    if margin == 3:  # The set is still a majority without one of its members.
        member = ir.Local(MEMBER_IDENTITY, "m", set_type.of)
        rest = ir.SetOperation(ir.SetOperator.DIFFERENCE, members, ir.SetOf((member,), set_type), set_type)
        call = ir.Quantification(ir.Quantifier.EXISTS, member, members, ir.Apply(name, None, (rest,), BOOL, test.span))
    return ir.Not(call) if is_negated else call


def _linearize(protocol: Protocol, number: ir.Expression) -> LinearForm | None:
    """Express a number as a constant plus multiples of set sizes, or return None if it has another form."""
    if isinstance(number, ir.Apply):
        return _linearize(protocol, inline_definitions(number, protocol))
    if isinstance(number, ir.Size):
        return LinearForm({number.set: 1})
    if isinstance(number, ir.Constant) and type(number.value) is int:
        return LinearForm({None: number.value})
    if not isinstance(number, ir.Arithmetic):
        return None
    left, right = _linearize(protocol, number.left), _linearize(protocol, number.right)
    if left is None or right is None:
        return None
    if number.operator is ir.Operator.PLUS:
        left.update(right)
    elif number.operator is ir.Operator.MINUS:
        left.subtract(right)
    elif number.operator is ir.Operator.TIMES and {None} in (set(left), set(right)):
        scalar, other = (left, right) if set(left) == {None} else (right, left)
        return LinearForm({key: scalar[None] * coefficient for key, coefficient in other.items()})
    else:
        return None
    return left
