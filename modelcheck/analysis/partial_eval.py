"""Evaluate expressions in which some values are unknown, using three-valued logic.

The result is either `UNKNOWN`, or the value that the reference semantics computes for every choice of the unknown
parts. The evaluation is sound but incomplete: it may return `UNKNOWN` for an expression whose value is determined.
"""

from collections.abc import Mapping
from typing import Final, NamedTuple, assert_never

from oneleader.modelcheck.semantics.evaluate import apply_operator, compare
from oneleader.modelcheck.semantics.model import Model, Name
from oneleader.spec import protocol as ir
from oneleader.spec.analysis.constants import reads_others
from oneleader.spec.immutable import immutable
from oneleader.spec.types import Value


class _Unknown:
    def __repr__(self) -> str:
        return "unknown"


UNKNOWN: Final = _Unknown()
SELF: Final = "self"
"""A reserved name. If a scope's `values` contain it, it overrides `me` as the value of `self`."""


@immutable
class UnknownAbove:
    """An unknown number that is greater than `limit`."""

    limit: int


class KnownScope(NamedTuple):
    """The scope of a handler. A variable is unknown if it is missing from `values` or maps to `UNKNOWN`."""

    model: Model
    me: Name
    values: Mapping[str, Value]
    locals: Mapping[int, Value]


def evaluate_partially(expression: ir.Expression, scope: KnownScope) -> Value:
    """Return the value of an expression in a handler, or `UNKNOWN`."""

    def visit(part: ir.Expression) -> Value:
        return evaluate_partially(part, scope)

    match expression:
        case ir.Constant():
            return expression.value
        case ir.Local():
            return scope.locals.get(expression.identity, UNKNOWN)
        case ir.Self():
            return scope.values.get(SELF, scope.me.number)
        case ir.Read():
            return UNKNOWN if reads_others(expression) else scope.values.get(expression.variable, UNKNOWN)
        case ir.Not():
            operand = visit(expression.operand)
            return UNKNOWN if operand is UNKNOWN else not operand
        case ir.Logical():
            return _eval_connective(expression, scope)
        case ir.Compare():
            left, right = visit(expression.left), visit(expression.right)
            return UNKNOWN if UNKNOWN in (left, right) else _eval_compare(expression.comparison, left, right)
        case ir.Arithmetic():
            left, right = visit(expression.left), visit(expression.right)
            return UNKNOWN if UNKNOWN in (left, right) else _eval_arithmetic(expression.operator, left, right)
        case ir.OneOf():
            value = visit(expression.value)
            alternatives = [visit(alternative) for alternative in expression.alternatives]
            equal = [
                UNKNOWN if UNKNOWN in (value, a) else _eval_compare(ir.Comparison.EQUAL, value, a) for a in alternatives
            ]
            if True in equal:
                return True
            return UNKNOWN if UNKNOWN in (value, *equal) else False
        case ir.Everyone():
            return frozenset(range(scope.model.size(expression.type.of.kind)))
        case ir.Size():
            members = visit(expression.set)
            return UNKNOWN if members is UNKNOWN else len(members)
        case ir.Conditional():
            condition = visit(expression.condition)
            if condition is UNKNOWN:
                yes, no = visit(expression.yes), visit(expression.no)
                return yes if yes is not UNKNOWN and no is not UNKNOWN and yes == no else UNKNOWN
            return visit(expression.yes) if condition else visit(expression.no)
        case ir.Neighbour():
            process = visit(expression.process)
            size = scope.model.size(expression.type.kind)
            return UNKNOWN if process is UNKNOWN else (process + expression.offset) % size
        case ir.Entry():
            entries, key = visit(expression.map), visit(expression.key)
            return UNKNOWN if UNKNOWN in (entries, key) else entries[key]
        case ir.Apply():
            if reads_others(expression):
                return UNKNOWN
            definition = scope.model.protocol.definition(expression.definition)
            arguments = {p.identity: visit(a) for p, a in zip(definition.parameters, expression.arguments, strict=True)}
            return evaluate_partially(definition.body, scope._replace(locals=arguments))
        case ir.Member() | ir.Subset() | ir.SetOf() | ir.Comprehension() | ir.SetOperation() | ir.Quantification():
            return UNKNOWN  # A handler's control flow rarely depends on sets alone.
        case (
            ir.IsArmed()
            | ir.IsUp()
            | ir.ElapsedTicks()
            | ir.IsPaused()
            | ir.Next()
            | ir.MessageQuantification()
            | ir.LeaderQuantification()
        ):
            return UNKNOWN  # These occur only in properties.
        case _:
            assert_never(expression)


def _eval_compare(comparison: ir.Comparison, left: Value, right: Value) -> Value:
    """Compare two values. A comparison with `UnknownAbove` is decided only if the other number is at most its limit."""
    if isinstance(left, UnknownAbove) and not isinstance(right, UnknownAbove) and right <= left.limit:
        return compare(comparison, left.limit + 1, right)
    if isinstance(right, UnknownAbove) and not isinstance(left, UnknownAbove) and left <= right.limit:
        return compare(comparison, left, right.limit + 1)
    return (
        UNKNOWN
        if isinstance(left, UnknownAbove) or isinstance(right, UnknownAbove)
        else compare(comparison, left, right)
    )


def _eval_arithmetic(operator: ir.Operator, left: Value, right: Value) -> Value:
    match left, right:
        case (UnknownAbove() as above, other) | (other, UnknownAbove() as above):
            least = above.limit + 1 if isinstance(other, UnknownAbove) else other
            if operator is ir.Operator.MAXIMUM or (operator is ir.Operator.PLUS and least >= 0):
                return above
            if operator is ir.Operator.MINIMUM:
                return other if isinstance(other, UnknownAbove) or other <= above.limit else above
            return UNKNOWN
        case _:
            return apply_operator(operator, left, right)


def _eval_connective(expression: ir.Logical, scope: KnownScope) -> Value:
    left = evaluate_partially(expression.left, scope)
    if expression.connective is ir.Connective.IMPLIES:
        left = UNKNOWN if left is UNKNOWN else not left
    dominant = expression.connective is not ir.Connective.AND  # The operand value that decides the result.
    if left is dominant:
        return dominant
    right = evaluate_partially(expression.right, scope)
    if right is UNKNOWN or left is UNKNOWN:
        return dominant if right is dominant else UNKNOWN
    return right
