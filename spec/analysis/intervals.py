"""Interval analysis: bound the value of a numeric expression, given bounds on what it reads."""

from typing import Protocol as Interface
from typing import assert_never

from oneleader.spec import protocol as ir
from oneleader.spec.types import IntType

type Interval = tuple[int, int]
ZERO_INTERVAL: Interval = (0, 0)


class BoundsSource(Interface):
    """A source of bounds for the leaves of an expression."""

    def local(self, local: ir.Local) -> Interval: ...

    def variable(self, read: ir.Read) -> Interval: ...

    def call_interval(self, definition: ir.Apply) -> Interval: ...

    def max_size(self, size: ir.Size) -> int:
        """Return the maximum number of elements of the set."""
        ...


def initial_interval(variable: ir.Variable) -> Interval:
    """Return the interval of a numeric variable's possible initial values."""
    if variable.given is not None and isinstance(variable.type, IntType):
        return variable.type.low, variable.type.high
    initial = 0 if variable.initial is None else int(variable.initial)
    return initial, initial


def interval_of(expression: ir.Expression, known: BoundsSource) -> Interval:
    """Return an interval that contains every value of the expression. It may be loose, as conditions are ignored."""
    match expression:
        case ir.Constant(value):
            return ZERO_INTERVAL if value is None else (int(value), int(value))
        case ir.Local():
            return known.local(expression)
        case ir.Read():
            return known.variable(expression)
        case ir.Entry():
            return interval_of(expression.map, known)
        case ir.Next():
            return interval_of(expression.operand, known)
        case ir.Size():
            return 0, known.max_size(expression)
        case ir.Conditional():
            return hull(interval_of(expression.yes, known), interval_of(expression.no, known))
        case ir.Apply():
            return known.call_interval(expression)
        case ir.Arithmetic():
            return _apply_operator(
                expression.operator, interval_of(expression.left, known), interval_of(expression.right, known)
            )
        case _:
            raise TypeError(f"not a number: {expression}")


def _apply_operator(operator: ir.Operator, left: Interval, right: Interval) -> Interval:
    match operator:
        case ir.Operator.PLUS:
            return left[0] + right[0], left[1] + right[1]
        case ir.Operator.MINUS:
            return left[0] - right[1], left[1] - right[0]
        case ir.Operator.TIMES:
            products = [a * b for a in left for b in right]
            return min(products), max(products)
        case ir.Operator.MINIMUM:
            return min(left[0], right[0]), min(left[1], right[1])
        case ir.Operator.MAXIMUM:
            return max(left[0], right[0]), max(left[1], right[1])
        case _:
            assert_never(operator)


def hull(one: Interval, other: Interval) -> Interval:
    return min(one[0], other[0]), max(one[1], other[1])
