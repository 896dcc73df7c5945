"""Inline definitions into expressions, and query the expressions. The exporters share these helpers."""

from __future__ import annotations

from typing import assert_never

from oneleader.spec import protocol as ir
from oneleader.spec.protocol import Protocol
from oneleader.spec.traversal import walk_expression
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


def mentions(expression: ir.Expression, variable: str) -> bool:
    """Return whether an inlined expression from a handler reads the given variable of its process."""
    return any(isinstance(part, ir.Read) and part.variable == variable for part in walk_expression(expression))


def kind_of(of: Type) -> str:
    """Return the process type of a process, an optional process or a set of processes."""
    match of:
        case ProcessType(kind) | OptionType(ProcessType(kind)) | SetType(ProcessType(kind)):
            return kind
        case BoolType() | EnumType() | NatType() | IntType() | NumberType() | OptionType() | MapType():
            raise TypeError(f"no process: {of}")
        case _:
            assert_never(of)


def is_scalar(of: Type) -> bool:
    """Return whether the type is a number, a Boolean, an enumeration or a process."""
    return isinstance(of, BoolType | EnumType | NatType | IntType | NumberType | ProcessType)


def list_called_definitions(definition: ir.Definition, protocol: Protocol) -> tuple[str, ...]:
    """Return the names of the definitions that `definition` uses directly."""
    names = {d.name for d in protocol.definitions}
    return tuple(
        p.definition for p in walk_expression(definition.body) if isinstance(p, ir.Apply) and p.definition in names
    )
