"""Name the SMT sorts that represent the types of the spec language."""

from typing import assert_never

from oneleader.modelcheck.proof.trusted.encode import logic
from oneleader.spec.types import (
    BoolType,
    EnumType,
    IntType,
    MapType,
    NatType,
    NumberType,
    OptionType,
    ProcessType,
    SetType,
    Type,
)


def process_sort(kind: str) -> str:
    return f"process/{kind}"


def quorum_sort(kind: str) -> str:
    return f"quorum/{kind}"


def set_sort(kind: str) -> str:
    """Return the sort of the process sets that messages carry, for any number of processes."""
    return f"set/{kind}"


def enum_sort(type_: EnumType) -> str:
    return f"type/{type_.name}" if type_.name else "/".join(("one-of", *type_.values))


def sort_of(type_: Type) -> str:
    """Return the sort of a scalar type."""
    match type_:
        case BoolType():
            return logic.BOOL
        case EnumType():
            return enum_sort(type_)
        case ProcessType(kind):
            return process_sort(kind)
        case NatType() | IntType() | NumberType():
            return logic.NUMBER
        case OptionType() | SetType() | MapType():
            raise TypeError(f"{type_} is no scalar")
        case _:
            assert_never(type_)
