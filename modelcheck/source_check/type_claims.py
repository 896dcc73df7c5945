"""Check that no number in a typed form can leave the range of its type.

The reference semantics ignores the type of an expression, so a comparison of values cannot show that it is too narrow.
The back ends rely on it to choose a representation, and to omit range checks.
"""

import math
from collections.abc import Iterator
from typing import assert_never

from oneleader.modelcheck.source_check.result import report_mismatch
from oneleader.spec import protocol as ir
from oneleader.spec import types
from oneleader.spec.formatting.show import show
from oneleader.spec.traversal import walk_nodes

Range = tuple[float, float]
ALL: Range = (-math.inf, math.inf)


def check_type_claims(protocol: ir.Protocol) -> None:
    """Raise SourceMismatchError if a type does not follow from the declared ones."""
    code = protocol.handlers, protocol.procedures, protocol.definitions, protocol.properties, protocol.leader
    for claimed, expression in _iter_claims(protocol, (*code, protocol.assumptions)):
        (low, high), (least, greatest) = _derive_range(expression, protocol), _get_range(claimed)
        if types.find_numeric_type(claimed) is not None and not (least <= low and high <= greatest):
            by_text = f"`{show(expression)}` may be any number from {low} to {high}"
            raise report_mismatch(protocol.source, expression.span.line, by_text, f"the type `{claimed}`")


def _iter_claims(protocol: ir.Protocol, code: object) -> Iterator[tuple[types.Type, ir.Expression]]:
    for node in walk_nodes(code):
        if isinstance(node, ir.Let):
            yield node.local.type, node.value
        elif isinstance(node, ir.Constant | ir.Arithmetic | ir.Conditional | ir.Read | ir.Entry | ir.Apply | ir.Next):
            yield node.type, node


def _get_range(type_: types.Type) -> Range:
    number = types.find_numeric_type(type_)
    if isinstance(number, types.IntType):
        return number.low, number.high
    return (0, math.inf) if isinstance(number, types.NatType) else ALL


def _derive_range(expression: ir.Expression, protocol: ir.Protocol) -> Range:
    """Return a range that holds an expression's values. That of `none` is empty."""
    if isinstance(expression, ir.Constant):
        return (expression.value,) * 2 if type(expression.value) is int else (math.inf, -math.inf)
    if isinstance(expression, ir.Read):
        return _get_range(protocol.kind(types.kind_of(expression.process.type)).variable(expression.variable).type)
    if isinstance(expression, ir.Entry | ir.Next):
        return _get_range((expression.map if isinstance(expression, ir.Entry) else expression.operand).type)
    if isinstance(expression, ir.Apply):
        return _get_range(protocol.definition(expression.definition).body.type)
    if isinstance(expression, ir.Conditional):
        lows, highs = zip(*(_derive_range(part, protocol) for part in (expression.yes, expression.no)), strict=True)
        return min(lows), max(highs)
    if not isinstance(expression, ir.Arithmetic):
        return _get_range(expression.type)
    (left_low, left_high), (right_low, right_high) = (
        _derive_range(part, protocol) for part in (expression.left, expression.right)
    )
    match expression.operator:
        case ir.Operator.PLUS:
            return left_low + right_low, left_high + right_high
        case ir.Operator.MINUS:
            return left_low - right_high, left_high - right_low
        case ir.Operator.TIMES:
            return (0, math.inf) if min(left_low, right_low) >= 0 else ALL
        case ir.Operator.MINIMUM:
            return min(left_low, right_low), min(left_high, right_high)
        case ir.Operator.MAXIMUM:
            return max(left_low, right_low), max(left_high, right_high)
        case _:
            assert_never(expression.operator)
