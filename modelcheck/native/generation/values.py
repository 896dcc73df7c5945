"""Define the C representation of values, and their encoding in a packed state.

A boolean, enumeration value, number or process is an `int64_t`. `none` is NONE, or NO_NUMBER for an optional number. A
set is a `uint64_t` with one bit per member. Maps have no C value, and are read entry by entry.
"""

import threading
from itertools import count
from typing import assert_never

from oneleader.modelcheck.semantics.model import Model
from oneleader.spec.protocol import Local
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
    Value,
    is_number,
)


class _NameCounter(threading.local):
    """Each thread numbers its own identifiers, so that two threads can emit programs at once."""

    def __init__(self) -> None:
        self.numbers = count()


_names = _NameCounter()


def c_type(type_: Type) -> str:
    return "uint64_t" if isinstance(type_, SetType) else "int64_t"


def local_name(local: Local) -> str:
    return f"l{local.identity}"


def kind_name(kind: str) -> str:
    """Return the part of a C identifier that names a process type. Its length prefix prevents collisions."""
    return f"k{len(kind)}{kind}"


def field_name(kind: str, variable: str) -> str:
    """Return the name of the C function that reads a variable. With the prefix `set_`, it names the setter."""
    return f"{kind_name(kind)}_var_{variable}"


def fresh_name(prefix: str) -> str:
    """Return a C identifier that is unique since the last call of `restart_names`."""
    return f"{prefix}{next(_names.numbers)}"


def restart_names() -> None:
    _names.numbers = count()


def emit_none(type_: Type) -> str:
    """Return the C constant for `none` in an option type."""
    inner = type_.of if isinstance(type_, OptionType) else type_
    return "NO_NUMBER" if is_number(inner) else "NONE"


def to_code(type_: Type, value: str) -> str:
    """Return a C expression that encodes a value, like `state_layout.encode`."""
    match type_:
        case IntType(low, _) if low:
            return f"(({value}) - ({low}))"
        case OptionType(inner):
            if not is_number(inner):
                return f"(({value}) + 1)"
            return f"packed_option({value}, {inner.low if isinstance(inner, IntType) else 0})"
        case BoolType() | EnumType() | NatType() | IntType() | NumberType() | ProcessType() | SetType() | MapType():
            return f"({value})"
        case _:
            assert_never(type_)


def from_code(type_: Type, code: str) -> str:
    match type_:
        case SetType():
            return f"({code})"
        case IntType(low, _) if low:
            return f"((int64_t)({code}) + ({low}))"
        case OptionType(inner):
            if not is_number(inner):
                return f"((int64_t)({code}) - 1)"
            return f"unpacked_option({code}, {inner.low if isinstance(inner, IntType) else 0})"
        case BoolType() | EnumType() | NatType() | IntType() | NumberType() | ProcessType() | MapType():
            return f"((int64_t)({code}))"
        case _:
            assert_never(type_)


def emit_constant(value: Value, type_: Type) -> str:
    match type_:
        case SetType():
            return f"UINT64_C({sum(1 << member for member in value)})"
        case EnumType(values):
            return str(values.index(value))
        case OptionType(inner):
            return emit_none(type_) if value is None else emit_constant(value, inner)
        case BoolType() | NatType() | IntType() | NumberType() | ProcessType() | MapType():
            return f"INT64_C({int(value)})"
        case _:
            assert_never(type_)


def emit_all_processes(model: Model, kind: str) -> str:
    return f"UINT64_C({(1 << model.size(kind)) - 1})"
