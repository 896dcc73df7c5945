"""Inline definitions into expressions, and query the expressions. The exporters share these helpers."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import fields, replace
from typing import Any, assert_never

from oneleader.spec import protocol as ir
from oneleader.spec.protocol import Protocol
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


def inline_definitions(
    expression: ir.Expression,
    protocol: Protocol,
    me: ir.Expression | None = None,
    arguments: Mapping[int, ir.Expression] | None = None,
    keep: frozenset[str] = frozenset(),
) -> ir.Expression:
    """Replace each use of a definition in `expression` with its body.

    Names cannot be captured, because every local has a unique identity. Inlining terminates because no definition is
    recursive.

    Args:
        me: The replacement for `Self`, or None to leave it.
        arguments: The replacements for parameters, by identity.
        keep: The names of definitions that are not inlined.
    """

    substitution = arguments or {}

    def of(part: Any) -> Any:
        match part:
            case ir.Local():
                return substitution.get(part.identity, part)
            case ir.Self():
                return part if me is None else me
            case ir.Apply() if part.definition not in keep:
                definition = protocol.definition(part.definition)
                bound = {p.identity: of(a) for p, a in zip(definition.parameters, part.arguments, strict=True)}
                process = me if part.process is None else of(part.process)
                return inline_definitions(definition.body, protocol, process, bound, keep)
            case tuple():
                return tuple(of(item) for item in part)
            case _ if _is_expression(part):
                return replace(part, **{name: of(getattr(part, name)) for name in _list_child_fields(part)})
            case _:
                return part

    result: ir.Expression = of(expression)
    return result


def walk(expression: ir.Expression) -> Iterator[ir.Expression]:
    """Yield the expression and all its subexpressions in preorder."""
    yield expression
    for name in _list_child_fields(expression):
        part = getattr(expression, name)
        for item in part if isinstance(part, tuple) else (part,):
            if _is_expression(item):
                yield from walk(item)


def free_locals(expression: ir.Expression) -> tuple[ir.Local, ...]:
    """Return the free variables of an expression, without duplicates, in source order."""
    parts = list(walk(expression))
    bound = {local.identity for part in parts for local in _bound_by(part)}
    free = {part.identity: part for part in parts if isinstance(part, ir.Local) and part.identity not in bound}
    return tuple(free.values())


def mentions(expression: ir.Expression, variable: str) -> bool:
    """Return whether an inlined expression from a handler reads the given variable of its process."""
    return any(isinstance(part, ir.Read) and part.variable == variable for part in walk(expression))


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
    return tuple(p.definition for p in walk(definition.body) if isinstance(p, ir.Apply) and p.definition in names)


def _is_expression(value: object) -> bool:
    return isinstance(value, ir.Expression)


def _bound_by(expression: ir.Expression) -> tuple[ir.Local, ...]:
    """Return the locals that the outermost node of an expression binds."""
    match expression:
        case ir.Comprehension() | ir.Quantification():
            return (expression.variable,)
        case ir.MessageQuantification():
            later_parameters = expression.later[1] if expression.later is not None else ()
            return (*expression.parameters, expression.sender, expression.receiver, *later_parameters)
        case ir.LeaderQuantification():
            return expression.process, expression.token
        case _:
            return ()


def _list_child_fields(expression: ir.Expression) -> tuple[str, ...]:
    """Return the names of the fields to traverse. Fields that declare bound variables are excluded."""
    if isinstance(expression, ir.MessageQuantification | ir.LeaderQuantification):
        return ("body",)
    skipped = (
        ("type", "span", "variable")
        if isinstance(expression, ir.Comprehension | ir.Quantification)
        else ("type", "span")
    )
    return tuple(f.name for f in fields(expression) if f.name not in skipped)
