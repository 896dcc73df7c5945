"""Translate the types and values of the spec language to Python."""

from collections.abc import Callable
from typing import assert_never

from oneleader.spec import types
from oneleader.spec.protocol import Arithmetic, Constant, Entry, Expression, Local, Operator, Read, Size


def format_annotation(type_: types.Type, enum_name: Callable[[types.EnumType], str]) -> str:
    """Return the annotation for a type. A process is its index, and a map is a tuple indexed by process."""
    match type_:
        case types.BoolType():
            return "bool"
        case types.EnumType():
            return enum_name(type_)
        case types.OptionType(inner):
            return f"{format_annotation(inner, enum_name)} | None"
        case types.SetType():
            return "frozenset[int]"
        case types.MapType(_, inner):
            return f"tuple[{format_annotation(inner, enum_name)}, ...]"
        case _:
            return "int"


def format_number_range(type_: types.Type) -> str:
    """Return the source of the range of the numbers in a variable, or of None if it holds no numbers."""
    match type_:
        case types.OptionType(inner) | types.MapType(_, inner):
            return format_number_range(inner)
        case types.IntType(low, high):
            return f"range({low}, {high + 1})"
        case types.NatType() | types.NumberType():
            return "range(2**63)"
        case types.BoolType() | types.EnumType() | types.ProcessType() | types.SetType():
            return "None"
        case _:
            assert_never(type_)


def format_process_type(type_: types.Type) -> str | None:
    """Return source naming the process type in `type_`, or None. A map yields a pair for keys and values."""
    match type_:
        case (
            types.ProcessType(kind) | types.OptionType(types.ProcessType(kind)) | types.SetType(types.ProcessType(kind))
        ):
            return f'"{kind}"'
        case types.MapType(key, value):
            return f'("{key.kind}", {format_process_type(value)})'
        case _:
            return None


def format_accepted_values(type_: types.Type) -> str:
    """Return the source of the values that an input's argument accepts. See `runtime.protocol.process.Accepted`."""
    match type_:
        case types.OptionType(inner):
            return f"{format_accepted_values(inner).removesuffix(')')} None)"
        case types.BoolType():
            return "(bool,)"
        case types.EnumType(values):
            return f"(frozenset({{{', '.join(map(format_literal, sorted(values)))}}}),)"
        case types.IntType(low, high):
            return f"(range({low}, {high + 1}),)"
        case types.ProcessType(kind):
            return f'("{kind}",)'
        case types.NatType():
            return "(range(2**63),)"
        case types.SetType(types.ProcessType(kind)):
            return f'(("set", "{kind}"),)'
        case _:
            raise TypeError(f"an input's argument is no {type_}")


def format_literal(value: types.Value) -> str:
    """Return the Python literal for a value of any type except a map."""
    match value:
        case frozenset():
            inside = ", ".join(map(str, sorted(value)))
            return f"frozenset({{{inside}}})" if value else "frozenset()"
        case str():
            return f'"{value}"'
        case _:
            return repr(value)


def is_natural(expression: Expression) -> bool:
    """Return whether an expression is syntactically known to be non-negative."""
    match expression:
        case Constant(value):
            return isinstance(value, int) and value >= 0
        case Read() | Entry() | Local() | Size():
            return isinstance(expression, Size) or isinstance(expression.type, types.NatType)
        case Arithmetic(Operator.PLUS | Operator.TIMES | Operator.MINIMUM | Operator.MAXIMUM, left, right):
            return is_natural(left) and is_natural(right)
        case _:
            return False


def add_range_check(value: str, type_: types.Type, expression: Expression) -> str:
    """Wrap the source `value` in a range check for the type `type_`, unless `expression` is known to be in range."""
    if isinstance(type_, types.NatType) and is_natural(expression):
        return value
    if expression.type == type_ and isinstance(expression, Read | Entry | Local):
        return value
    return _add_range_check(value, type_)


def _add_range_check(value: str, type_: types.Type) -> str:
    match type_:
        case types.NatType():
            return f"natural({value})"
        case types.IntType(low, high):
            return f"within({value}, {low}, {high})"
        case types.OptionType(types.NatType()):
            return f"optional_natural({value})"
        case types.OptionType(types.IntType(low, high)):
            return f"optional_within({value}, {low}, {high})"
        case types.MapType(_, inner) if _add_range_check("", inner):
            return f"tuple({_add_range_check('entry', inner)} for entry in ({value}))"
        case _:
            return value
