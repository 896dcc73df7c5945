"""Rewrite spelled-out majority tests, such as `2 * size(votes) > size(node)`, as calls of the built-in `quorum`.

A proof for any number of processes cannot count the members of a set, and the search recognizes an election by its
quorum tests. Each rewritten condition has the same value as the original in every state.
"""

from __future__ import annotations

from collections import Counter
from dataclasses import replace

from oneleader.spec import protocol as ir
from oneleader.spec.definitions import build_majority
from oneleader.spec.own_quorum import QUORUM
from oneleader.spec.protocol import Protocol
from oneleader.spec.source import NOWHERE
from oneleader.spec.traversal import find_nodes, inline_definitions, transform_tree, walk_nodes
from oneleader.spec.types import BOOL, SetType, is_number

PARAMETER_IDENTITY = -4000
"""The identity of the parameter of an added `quorum`. The type checker assigns only non-negative ones."""

LinearForm = Counter[ir.Expression | None]
"""The coefficient of the size of each set. The key None holds the constant."""


def rewrite_majorities(protocol: Protocol) -> Protocol:
    """Rewrite the majority tests over each process type whose built-in `quorum` the protocol already uses.

    Declaring a quorum adds standard properties, which an invariant that never mentions one may not imply.
    """
    built_in = {item.name for item in protocol.definitions if item.span == NOWHERE and item.kind is None}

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
    declared = {item.name.partition(":")[0] for item in protocol.definitions if item.span != NOWHERE}
    names = {item.name for item in protocol.definitions}
    calls = {call.definition: call for call in map(_get_call, _list_majority_tests(protocol))}
    added = [
        build_majority(name, ir.Local(PARAMETER_IDENTITY, "s", call.arguments[0].type))
        for name, call in calls.items()
        if name not in names and QUORUM not in declared
    ]
    return rewrite_majorities(replace(protocol, definitions=(*protocol.definitions, *added)) if added else protocol)


def _is_set_predicate(definition: ir.Definition) -> bool:
    """Return whether a definition may be a quorum system of its own, whose counting the prover understands."""
    takes_set = [isinstance(parameter.type, SetType) for parameter in definition.parameters] == [True]
    return definition.kind is None and definition.body.type == BOOL and takes_set


def _list_majority_tests(protocol: Protocol) -> list[ir.Apply | ir.Not]:
    definitions = tuple(item for item in protocol.definitions if not _is_set_predicate(item))
    code = protocol.handlers, protocol.procedures, protocol.properties, protocol.leader, definitions
    return [test for node in walk_nodes(code) if (test := _match_majority(protocol, node)) is not None]


def _get_call(test: ir.Apply | ir.Not) -> ir.Apply:
    return next(find_nodes(test, ir.Apply))


def _match_majority(protocol: Protocol, test: object) -> ir.Apply | ir.Not | None:
    """Return an equivalent call of the built-in `quorum` or its negation, or None if there is none."""
    if isinstance(test, ir.Apply) and any(is_number(argument.type) for argument in test.arguments):
        test = inline_definitions(test, protocol)  # The call may be `is_majority(size(votes))`.
    if not isinstance(test, ir.Compare):
        return None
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
    sets = [members for members in form if members is not None and not isinstance(members, ir.Everyone)]
    if len(sets) != 1 or len(form) != 2 or not isinstance(set_type := sets[0].type, SetType):
        return None
    members, everyone = sets[0], ir.Everyone(set_type)
    factor = -form[everyone]
    if factor == 0 or form[members] != 2 * factor:
        return None
    is_negated = factor < 0
    if is_negated:
        factor, constant = -factor, -constant - 1
    # The test, or its negation, is now `2 * size(members) - size(everyone) >= margin`.
    margin = -(constant // factor)
    if margin == 0:  # A set has at least half of the processes unless the others are a majority.
        members, is_negated = ir.SetOperation(ir.SetOperator.DIFFERENCE, everyone, members, set_type), not is_negated
    elif margin != 1:
        return None
    name = QUORUM if len(protocol.kinds) == 1 else f"{QUORUM}:{set_type.of.kind}"
    call = ir.Apply(name, None, (members,), BOOL, test.span)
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
