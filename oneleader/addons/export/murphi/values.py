"""Represent the values of the spec language in Murphi.

Murphi has no set, option or map values. A set is represented by its membership test, an option by a presence condition
and a value, and a map by a function from keys to entries. Only a scalar is a single expression.
"""

from collections.abc import Callable
from typing import assert_never

from oneleader.addons.export.murphi.text import FALSE, TRUE, Code, all_of, any_of, compare, conditional, negate
from oneleader.spec import types
from oneleader.spec.immutable import immutable


@immutable
class OptionCode:
    """An optional value. `value` is read only if `is_present` holds. `place` is the variable that stores it, if any."""

    is_present: Code
    value: Code
    place: str | None = None


@immutable
class SetCode:
    """A set, represented by its membership test. `place` is the array that stores it, if any."""

    contains: Callable[[Code], Code]
    place: str | None = None


@immutable
class MapCode:
    entry: Callable[[Code], ValueCode]
    place: str | None = None


type ValueCode = Code | OptionCode | SetCode | MapCode


def read_variable(place: str, type_: types.Type) -> ValueCode:
    """Return the value of a Murphi variable that stores the spec type `type_`."""
    match type_:
        case types.OptionType():
            return OptionCode(Code(f"!isundefined({place})"), Code(place), place)
        case types.SetType():
            return SetCode(lambda x: Code(f"{place}[{x.text}]"), place)
        case types.MapType(_, inner):
            return MapCode(lambda x: read_variable(f"{place}[{x.text}]", inner), place)
        case (
            types.BoolType()
            | types.EnumType()
            | types.NatType()
            | types.IntType()
            | types.NumberType()
            | types.ProcessType()
        ):
            return Code(place)
        case _:
            assert_never(type_)


def build_set(said: list[tuple[str, Code]]) -> SetCode:
    """Build a set from pairs of a process constant and the condition that it is a member."""

    def contains(x: Code) -> Code:
        return any_of(all_of((compare("=", x, Code(process)), inside)) for process, inside in said)

    return SetCode(contains)


def select_value(condition: Code, yes: ValueCode, no: ValueCode) -> ValueCode:
    """Return the value of `if condition then yes else no`."""
    match yes, no:
        case Code(), Code():
            return conditional(condition, yes, no)
        case ((OptionCode() | Code()), (OptionCode() | Code())):
            yes_option = OptionCode(TRUE, yes) if isinstance(yes, Code) else yes
            no_option = OptionCode(TRUE, no) if isinstance(no, Code) else no
            is_present = conditional(condition, yes_option.is_present, no_option.is_present)
            if yes_option.is_present == FALSE or no_option.is_present == FALSE:
                if yes_option.is_present == FALSE:
                    return OptionCode(all_of((negate(condition), no_option.is_present)), no_option.value)
                return OptionCode(all_of((condition, yes_option.is_present)), yes_option.value)
            return OptionCode(is_present, conditional(condition, yes_option.value, no_option.value))
        case SetCode(), SetCode():
            return SetCode(lambda x: conditional(condition, yes.contains(x), no.contains(x)))
        case MapCode(), MapCode():
            return MapCode(lambda x: select_value(condition, yes.entry(x), no.entry(x)))
    raise TypeError(f"no common type: {yes} and {no}")
