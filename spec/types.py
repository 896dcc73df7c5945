"""The types of the specification language.

Values are represented by plain Python values: `bool` for a boolean, `str` for an enumeration value, `int` for a number
or a process (its index within its kind), `None` for `none`, and `frozenset[int]` for a set of processes. A map is a
tuple with one entry for each process of the key type.
"""

from collections.abc import Callable
from math import prod
from typing import Any, TypeGuard, assert_never

from oneleader.spec.immutable import immutable

Value = Any

MAX_NUMBER = 2**63 - 1
"""The largest number that a spec can write, and that an input can carry."""


@immutable
class BoolType:
    def __str__(self) -> str:
        return "bool"


@immutable
class EnumType:
    """An enumeration. `name` is empty if the type is written inline."""

    values: tuple[str, ...]
    name: str = ""

    def __str__(self) -> str:
        return self.name or " | ".join(self.values)


@immutable
class NatType:
    """The natural numbers. The type is unbounded; a `check` supplies a bound."""

    def __str__(self) -> str:
        return "nat"


@immutable
class IntType:
    low: int
    high: int

    def __str__(self) -> str:
        return f"int {self.low}..{self.high}"


@immutable
class NumberType:
    """The unbounded integers, which result from arithmetic.

    No variable has this type. The range is checked when a value is stored.
    """

    def __str__(self) -> str:
        return "number"


@immutable
class ProcessType:
    """The identifier of a process of the given kind."""

    kind: str

    def __str__(self) -> str:
        return self.kind


@immutable
class OptionType:
    of: ScalarType

    def __str__(self) -> str:
        return f"{self.of}?"


@immutable
class SetType:
    of: ProcessType

    def __str__(self) -> str:
        return f"set of {self.of}"


@immutable
class MapType:
    """A total map from all processes of the kind `key`."""

    key: ProcessType
    value: ScalarType | OptionType | SetType

    def __str__(self) -> str:
        return f"map from {self.key} to {self.value}"


ScalarType = BoolType | EnumType | NatType | IntType | NumberType | ProcessType
Type = ScalarType | OptionType | SetType | MapType

BOOL = BoolType()
NAT = NatType()
NUMBER = NumberType()


def is_number(type_: Type) -> bool:
    return isinstance(type_, NatType | IntType | NumberType)


def is_scalar(type_: Type) -> TypeGuard[ScalarType]:
    """Return whether the type is a number, a Boolean, an enumeration or a process."""
    return isinstance(type_, ScalarType)


def is_nat(type_: Type) -> bool:
    """Return whether a type holds numbers that only a bound limits."""
    return isinstance(find_numeric_type(type_), NatType)


def narrow_nat(type_: Type, limit: int) -> Type:
    """Replace a `nat`, which may be optional, by the range up to `limit`. Return any other type unchanged."""
    if type_ == OptionType(NAT):
        return OptionType(IntType(0, limit))
    return IntType(0, limit) if type_ == NAT else type_


def kind_of(type_: Type) -> str:
    """Return the process type of a process, an optional process or a set of processes."""
    match type_:
        case ProcessType(kind) | OptionType(ProcessType(kind)) | SetType(ProcessType(kind)):
            return kind
        case BoolType() | EnumType() | NatType() | IntType() | NumberType() | OptionType() | MapType():
            raise TypeError(f"no process: {type_}")
        case _:
            assert_never(type_)


def find_numeric_type(type_: Type) -> NatType | IntType | NumberType | None:
    """Return the numeric type in `type_`, looking inside options and maps, or None if there is none."""
    match type_:
        case OptionType(inner) | MapType(_, inner):
            return find_numeric_type(inner)
        case NatType() | IntType() | NumberType():
            return type_
        case BoolType() | EnumType() | ProcessType() | SetType():
            return None
        case _:
            assert_never(type_)


def in_range(value: Value, type_: Type) -> bool:
    """Return whether all numbers in `value` are within the range of type `type_`. Other values fit by construction."""
    match type_:
        case NatType():
            return bool(value >= 0)
        case IntType(low, high):
            return bool(low <= value <= high)
        case OptionType(inner):
            return value is None or in_range(value, inner)
        case MapType(_, inner):
            return all(in_range(entry, inner) for entry in value)
        case BoolType() | EnumType() | NumberType() | ProcessType() | SetType():
            return True
        case _:
            assert_never(type_)


def count_of(type_: Type, size: Callable[[str], int]) -> int:
    """Return the number of values of a finite type, given the number of processes `size(kind)` of each kind.

    Raises:
        TypeError: The type is infinite.
    """
    match type_:
        case BoolType():
            return 2
        case EnumType(values):
            return len(values)
        case IntType(low, high):
            return high - low + 1
        case ProcessType(kind):
            return size(kind)
        case OptionType(inner):
            return 1 + count_of(inner, size)
        case SetType(members):
            return 1 << size(members.kind)
        case MapType(key, value):
            return prod([count_of(value, size)] * size(key.kind))
        case NatType() | NumberType():
            raise TypeError(f"{type_} is not finite")
        case _:
            assert_never(type_)
