"""Decide from the types alone whether a number is within a declared range, and build the test if it may not be."""

import math
from typing import assert_never

from oneleader.spec import protocol as ir
from oneleader.spec.types import NAT, NUMBER, IntType, NatType, OptionType, Type, find_numeric_type

Limits = tuple[float, float]
"""The lowest and the highest value of a number. Either can be infinite. For `none`, the lowest exceeds the highest."""


def get_limits(type_: Type) -> Limits:
    """Return the limits of the numbers in a type. A type without numbers limits nothing."""
    number = find_numeric_type(type_)
    if isinstance(number, IntType):
        return number.low, number.high
    return 0 if isinstance(number, NatType) else -math.inf, math.inf


def find_limits(value: ir.Expression) -> Limits:
    """Return limits that hold for an expression in every state."""
    if isinstance(value, ir.Constant) and find_numeric_type(value.type) is not None:
        return (math.inf, -math.inf) if value.value is None else (value.value, value.value)
    if isinstance(value, ir.Conditional):
        (yes_low, yes_high), (no_low, no_high) = find_limits(value.yes), find_limits(value.no)
        return min(yes_low, no_low), max(yes_high, no_high)
    if not isinstance(value, ir.Arithmetic) or value.operator is ir.Operator.TIMES:
        return get_limits(value.type)
    (left_low, left_high), (right_low, right_high) = find_limits(value.left), find_limits(value.right)
    match value.operator:
        case ir.Operator.PLUS:
            return left_low + right_low, left_high + right_high
        case ir.Operator.MINUS:
            return left_low - right_high, left_high - right_low
        case ir.Operator.MINIMUM:
            return min(left_low, right_low), min(left_high, right_high)
        case ir.Operator.MAXIMUM:
            return max(left_low, right_low), max(left_high, right_high)
        case _:
            assert_never(value.operator)


def is_within(value: ir.Expression, type_: Type) -> bool:
    """Return whether every value of an expression is within the range of a type."""
    (low, high), (least, greatest) = find_limits(value), get_limits(type_)
    return least <= low and high <= greatest


def widen_to_fit(type_: Type, *values: ir.Expression) -> Type:
    """Return `type_` if it includes the values, and otherwise the same type with a range that does."""
    if all(is_within(value, type_) for value in values):
        return type_
    number = NAT if all(is_within(value, NAT) for value in values) else NUMBER
    return OptionType(number) if isinstance(type_, OptionType) else number


def list_range_tests(value: ir.Expression, type_: Type) -> list[ir.Expression]:
    """Return the comparisons that keep a number, which must not be optional, within the range of a type."""
    (low, high), (least, greatest) = find_limits(value), get_limits(type_)
    tests = [(ir.Comparison.GREATER_EQUAL, least)] if low < least else []
    tests += [(ir.Comparison.LESS_EQUAL, greatest)] if high > greatest else []
    return [ir.Compare(comparison, value, _make_number(int(limit)), value.span) for comparison, limit in tests]


def _make_number(number: int) -> ir.Expression:
    """Return a number as the type checker translates its text, which has no negative literals."""
    magnitude = ir.Constant(abs(number), NAT)
    return magnitude if number >= 0 else ir.Arithmetic(ir.Operator.MINUS, ir.Constant(0, NAT), magnitude, NUMBER)
