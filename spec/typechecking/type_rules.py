"""Type compatibility rules, and the errors reported when they are violated."""

from typing import assert_never

from oneleader.spec import protocol as ir
from oneleader.spec import syntax, types
from oneleader.spec.source import Span
from oneleader.spec.typechecking.names import AlreadyReportedError, Names
from oneleader.spec.types import is_scalar


def is_assignable(actual: types.Type, wanted: types.Type) -> bool:
    """Return whether a value of type `actual` is assignable to `wanted`. Numeric ranges are checked at run time."""
    if types.is_number(actual) and types.is_number(wanted):
        return True
    if isinstance(wanted, types.OptionType) and not isinstance(actual, types.OptionType):
        return is_assignable(actual, wanted.of)
    if isinstance(wanted, types.OptionType) and isinstance(actual, types.OptionType):
        return actual == wanted or (types.is_number(actual.of) and types.is_number(wanted.of))
    return actual == wanted


def report_mismatch(
    actual: types.Type, wanted: str, span: Span, names: Names, help: str = "", replacement: str | None = None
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


def get_operand_hint(type_: types.Type) -> types.Type:
    """Return the expected type for the other operand of a value of type `type_`.

    Scalars become optional to allow `none`.
    """
    return types.OptionType(type_) if is_scalar(type_) else type_


def expect_same_set(left: ir.Expression, right: ir.Expression, tree: syntax.Binary, names: Names) -> None:
    for side, text, other in ((left, tree.left, right), (right, tree.right, left)):
        if not isinstance(side.type, types.SetType):
            help = (
                "to make a set from one process, put it in braces: `{...}`"
                if isinstance(side.type, types.ProcessType)
                else ""
            )
            raise report_mismatch(side.type, f"`{other.type}`, to match the other side", text.span, names, help)
    if left.type != right.type:
        raise report_mismatch(right.type, f"`{left.type}`, to match the left side", tree.right.span, names)


def expect_order(kind: types.ProcessType, span: Span, shown: str, names: Names) -> None:
    """Report an error and raise `AlreadyReportedError` unless the process type is `ordered`."""
    if not names.ordered[kind.kind]:
        hint = f"declare `process {kind} ordered:`, which disables symmetry reduction"
        raise names.report("E0309", f"`{kind}` processes are not ordered", span, shown, hint)


def expect_numbers(left: ir.Expression, right: ir.Expression, tree: syntax.Binary, names: Names) -> None:
    for side, text in ((left, tree.left), (right, tree.right)):
        if not types.is_number(side.type):
            help = ""
            if isinstance(side.type, types.OptionType):
                help = "this may be `none`, so only `==`, `!=` and `in` can be used"
                if types.is_number(side.type.of):
                    help += "\nfor arithmetic, declare it without the `?` and use a number such as 0 instead of `none`"
            if isinstance(side.type, types.EnumType):
                help = "enumeration values are not ordered"
            raise report_mismatch(side.type, f"a number as the operand of `{tree.operator}`", text.span, names, help)


def is_natural(expression: ir.Expression) -> bool:
    type_ = expression.type
    return isinstance(type_, types.NatType) or (isinstance(type_, types.IntType) and type_.low >= 0)


def sum_type(operator: ir.Operator, left: ir.Expression, right: ir.Expression) -> types.Type:
    """Return the type of an arithmetic result: `nat` if it cannot be negative by its operand types, else `number`."""
    match operator:
        case ir.Operator.PLUS | ir.Operator.TIMES | ir.Operator.MINIMUM | ir.Operator.MAXIMUM:
            return types.NAT if is_natural(left) and is_natural(right) else types.NUMBER
        case ir.Operator.MINUS:
            return types.NUMBER
        case _:
            assert_never(operator)
