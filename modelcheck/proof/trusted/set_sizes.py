"""Read comparisons of set sizes as linear inequalities, and restate the simple ones without counting."""

from collections import Counter
from dataclasses import replace
from typing import NamedTuple

from oneleader.modelcheck.proof.trusted.fresh_variables import Purpose, make_variable
from oneleader.spec import protocol as ir
from oneleader.spec.protocol import Protocol
from oneleader.spec.traversal import contains_node, inline_definitions
from oneleader.spec.types import BOOL, SetType, is_number

MAX_COUNTED = 3
"""The most members that a test may count by naming them one by one."""

LinearForm = Counter[ir.Expression | None]
"""The coefficient of the size of each set. The key None holds the constant."""


class MajorityTest(NamedTuple):
    """The test that `counted` is more than half as large as `electorate`, or its negation."""

    counted: ir.Expression
    electorate: ir.Expression
    is_negated: bool


def read_threshold(protocol: Protocol, test: ir.Compare) -> tuple[MajorityTest, int] | None:
    """Express a test, or its negation, as `2 * size(counted) - size(electorate) >= margin`, and return the margin."""
    is_less = test.comparison in (ir.Comparison.LESS, ir.Comparison.LESS_EQUAL)
    if not is_less and test.comparison not in (ir.Comparison.GREATER, ir.Comparison.GREATER_EQUAL):
        return None
    difference = ir.Arithmetic(
        ir.Operator.MINUS, *((test.right, test.left) if is_less else (test.left, test.right)), test.left.type
    )
    form = linearize(protocol, difference)
    if form is None:
        return None
    _expand_complements(form)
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


def _expand_complements(form: LinearForm) -> None:
    """Replace `size(node - s)` with `size(node) - size(s)` if the form also counts `s`."""
    for rest in [item for item in form if isinstance(item, ir.SetOperation)]:
        if rest.operator is ir.SetOperator.DIFFERENCE and isinstance(rest.left, ir.Everyone) and rest.right in form:
            factor = form.pop(rest)
            form[rest.left] += factor
            form[rest.right] -= factor


def match_majority_of(protocol: Protocol, test: ir.Compare) -> MajorityTest | None:
    """Match any spelling of `2 * size(counted) > size(electorate)` or its negation."""
    threshold = read_threshold(protocol, test)
    return threshold[0] if threshold is not None and threshold[1] == 1 else None


def split_conditional(protocol: Protocol, test: ir.Compare) -> ir.Conditional | None:
    """Turn a test of a sum such as `size(votes) + (if voted then 1 else 0)` into a choice between two tests."""
    inlined = inline_definitions(test, protocol) if is_number(test.left.type) else None
    if not isinstance(inlined, ir.Compare) or not contains_node(inlined, ir.Size):
        return None
    pending = [inlined.left, inlined.right]
    while pending:
        number = pending.pop()
        if isinstance(number, ir.Arithmetic):
            pending += number.left, number.right
        elif isinstance(number, ir.Conditional):
            yes, no = (_replace_operand(inlined, number, case) for case in (number.yes, number.no))
            return ir.Conditional(number.condition, yes, no, BOOL)
    return None


def _replace_operand(part: ir.Expression, old: ir.Expression, new: ir.Expression) -> ir.Expression:
    if isinstance(part, ir.Arithmetic | ir.Compare):
        return replace(part, left=_replace_operand(part.left, old, new), right=_replace_operand(part.right, old, new))
    return new if part is old else part


def expand_small_count(protocol: Protocol, test: ir.Compare) -> ir.Expression | None:
    """Restate a test that a set has, or lacks, only a few processes. Return None for any other test."""
    if not is_number(test.left.type):
        return None
    form = linearize(protocol, ir.Arithmetic(ir.Operator.MINUS, test.left, test.right, test.left.type))
    if form is None:
        return None
    constant = form.pop(None, 0)
    sets = sorted((item for item in form if item and form[item]), key=lambda item: isinstance(item, ir.Everyone))
    if not sets or not isinstance(set_type := sets[0].type, SetType) or abs(sign := form[sets[0]]) != 1:
        return None
    counted = sets[0]
    if sets[1:] == [ir.Everyone(set_type)] and form[sets[1]] == -sign:
        counted, sign = ir.SetOperation(ir.SetOperator.DIFFERENCE, sets[1], counted, set_type), -sign
    elif sets[1:]:
        return None
    # The left side exceeds the right one by `sign * (size(counted) - bound)`.
    bound = -sign * constant
    if bound >= MAX_COUNTED:
        return None
    is_below, is_above = ir.Not(_has_at_least(counted, set_type, bound)), _has_at_least(counted, set_type, bound + 1)
    is_less, is_greater = (is_below, is_above) if sign > 0 else (is_above, is_below)
    differs = ir.Logical(ir.Connective.OR, is_less, is_greater)
    return {
        ir.Comparison.LESS: is_less,
        ir.Comparison.GREATER: is_greater,
        ir.Comparison.DIFFERENT: differs,
        ir.Comparison.GREATER_EQUAL: ir.Not(is_less),
        ir.Comparison.LESS_EQUAL: ir.Not(is_greater),
        ir.Comparison.EQUAL: ir.Not(differs),
    }[test.comparison]


def _has_at_least(members: ir.Expression, set_type: SetType, number: int) -> ir.Expression:
    if number <= 0:
        return ir.Constant(True, BOOL)
    # The nested quantifiers range over sets that mention this variable, so each level needs its own.
    member = make_variable(Purpose.COUNTED_MEMBER, "m", set_type.of, number)
    rest = ir.SetOperation(ir.SetOperator.DIFFERENCE, members, ir.SetOf((member,), set_type), set_type)
    return ir.Quantification(ir.Quantifier.EXISTS, member, members, _has_at_least(rest, set_type, number - 1))


def match_peers(members: ir.Expression) -> SetType | None:
    """Match `node - {self}` or `{n in node if n != self}`, and return its type."""
    if isinstance(members, ir.SetOperation) and members.operator is ir.SetOperator.DIFFERENCE:
        is_self = isinstance(members.right, ir.SetOf) and [*map(type, members.right.elements)] == [ir.Self]
        return members.left.type if is_self and isinstance(members.left, ir.Everyone) else None
    if isinstance(members, ir.Comprehension) and isinstance(members.domain, ir.Everyone):
        test, sides = members.condition, {members.variable, ir.Self(members.domain.type.of)}
        if isinstance(test, ir.Compare) and test.comparison is ir.Comparison.DIFFERENT:
            return members.domain.type if {test.left, test.right} == sides else None
    return None


def linearize(protocol: Protocol, number: ir.Expression) -> LinearForm | None:
    """Express a number as a constant plus multiples of set sizes, or return None if it has another form."""
    if isinstance(number, ir.Apply):
        return linearize(protocol, inline_definitions(number, protocol))
    if isinstance(number, ir.Size):
        everyone = match_peers(inline_definitions(number.set, protocol))
        return LinearForm({number.set: 1} if everyone is None else {ir.Everyone(everyone): 1, None: -1})
    if isinstance(number, ir.Constant) and type(number.value) is int:
        return LinearForm({None: number.value})
    if not isinstance(number, ir.Arithmetic):
        return None
    left, right = linearize(protocol, number.left), linearize(protocol, number.right)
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
