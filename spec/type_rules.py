"""Type compatibility rules, and the errors reported when they are violated."""

from __future__ import annotations

from typing import TypeGuard

from oneleader.spec import syntax
from oneleader.spec.names import AlreadyReportedError, Names
from oneleader.spec.protocol import (
    Expression,
    Operator,
)
from oneleader.spec.source import Span
from oneleader.spec.types import (
    NAT,
    NUMBER,
    EnumType,
    IntType,
    MapType,
    NatType,
    OptionType,
    ProcessType,
    ScalarType,
    SetType,
    Type,
    is_number,
)


def is_assignable(actual: Type, wanted: Type) -> bool:
    """Return whether a value of type `actual` is assignable to `wanted`. Numeric ranges are checked at run time."""
    if is_number(actual) and is_number(wanted):
        return True
    if isinstance(wanted, OptionType) and not isinstance(actual, OptionType):
        return is_assignable(actual, wanted.of)
    if isinstance(wanted, OptionType) and isinstance(actual, OptionType):
        return actual == wanted or (is_number(actual.of) and is_number(wanted.of))
    return actual == wanted


def report_mismatch(
    actual: Type, wanted: str, span: Span, names: Names, help: str = "", replacement: str | None = None
) -> AlreadyReportedError:
    """Report a type mismatch and return the exception for the caller to raise."""
    return names.report("E0304", f"unexpected type `{actual}`", span, f"expected {wanted}", help, replacement)


def count(
    arguments: tuple[syntax.Expression, ...], wanted: int, span: Span, name: str, names: Names, help: str = ""
) -> None:
    """Report an error and raise `AlreadyReportedError` unless there are exactly `wanted` arguments."""
    if len(arguments) != wanted:
        expected = format_argument_count(wanted)
        raise names.report(
            "E0311", f"`{name}` takes {expected}, not {len(arguments)}", span, f"expected {expected}", help
        )


def format_argument_count(count: int) -> str:
    """Format an argument count, such as "1 argument" or "2 arguments"."""
    return "1 argument" if count == 1 else f"{count} arguments"


def is_scalar(of: Type) -> TypeGuard[ScalarType]:
    return not isinstance(of, OptionType | SetType | MapType)


def get_operand_hint(of: Type) -> Type:
    """Return the expected type for the other operand of a value of type `of`.

    Scalars become optional to allow `none`.
    """
    return OptionType(of) if is_scalar(of) else of


def expect_same_set(left: Expression, right: Expression, tree: syntax.Binary, names: Names) -> None:
    for side, text, other in ((left, tree.left, right), (right, tree.right, left)):
        if not isinstance(side.type, SetType):
            help = (
                "to make a set from one process, put it in braces: `{...}`"
                if isinstance(side.type, ProcessType)
                else ""
            )
            raise report_mismatch(side.type, f"`{other.type}`, to match the other side", text.span, names, help)
    if left.type != right.type:
        raise report_mismatch(right.type, f"`{left.type}`, to match the left side", tree.right.span, names)


def expect_order(kind: ProcessType, span: Span, shown: str, names: Names) -> None:
    """Report an error and raise `AlreadyReportedError` unless the process type is `ordered`."""
    if not names.ordered[kind.kind]:
        hint = f"declare `process {kind} ordered:`, which disables symmetry reduction"
        raise names.report("E0309", f"`{kind}` processes are not ordered", span, shown, hint)


def expect_numbers(left: Expression, right: Expression, tree: syntax.Binary, names: Names) -> None:
    for side, text in ((left, tree.left), (right, tree.right)):
        if not is_number(side.type):
            help = ""
            if isinstance(side.type, OptionType):
                help = "this may be `none`, so only `==`, `!=` and `in` can be used"
                if is_number(side.type.of):
                    help += "\nfor arithmetic, declare it without the `?` and use a number such as 0 instead of `none`"
            if isinstance(side.type, EnumType):
                help = "enumeration values are not ordered"
            raise report_mismatch(side.type, f"a number as the operand of `{tree.operator}`", text.span, names, help)


def is_natural(expression: Expression) -> bool:
    of = expression.type
    return isinstance(of, NatType) or (isinstance(of, IntType) and of.low >= 0)


def sum_type(operator: Operator, left: Expression, right: Expression) -> Type:
    """Return the type of an arithmetic result: `nat` if it cannot be negative by its operand types, else `number`."""
    return NAT if operator is not Operator.MINUS and is_natural(left) and is_natural(right) else NUMBER
