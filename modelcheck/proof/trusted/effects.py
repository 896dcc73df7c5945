"""Summarize what each handler tests, assigns and sends, with its procedures and `let` bindings inlined."""

from collections.abc import Iterator, Mapping
from functools import lru_cache
from typing import assert_never

from oneleader.spec import protocol as ir
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Protocol
from oneleader.spec.traversal import (
    inline_definitions,
    substitute_locals,
    walk_with_callees,
)
from oneleader.spec.types import SetType


@immutable
class Effect:
    """A statement of a handler.

    `tests` are the conditions that are tested on the way to it, whatever their outcome. `path` holds the conjuncts that
    were true when they were tested.
    """

    handler: ir.Handler
    statement: ir.Assign | ir.Send | ir.Broadcast | ir.Assert
    tests: tuple[ir.Expression, ...]
    path: tuple[ir.Expression, ...]

    @property
    def trigger(self) -> ir.OnMessage | None:
        return self.handler.event if isinstance(self.handler.event, ir.OnMessage) else None


@lru_cache(maxsize=4)
def list_effects(protocol: Protocol) -> tuple[Effect, ...]:
    """Return the assignments, sends and assertions of all handlers."""
    effects: list[Effect] = []
    for at, handler in enumerate(protocol.handlers):
        earlier = [other for other in protocol.handlers[:at] if _have_same_trigger(other, handler)]
        guards = tuple(test for item in (*earlier, handler) for test in _list_forms(protocol, item.guard))
        path = [part for other in earlier for part in _split_condition(_rename_guard(other, handler), holds=False)]
        path += _split_condition(handler.guard)
        effects += _iter_effects(protocol, handler, handler.body, {}, guards, tuple(path))
    return tuple(effects)


def _rename_guard(source: ir.Handler, target: ir.Handler) -> ir.Expression | None:
    """Return the guard of one handler with the names of another for the same message, or None for other events."""
    if not isinstance(source.event, ir.OnMessage) or not isinstance(target.event, ir.OnMessage):
        return None
    old, new = ((event.sender, *event.parameters) for event in (source.event, target.event))
    return source.guard and substitute_locals(source.guard, dict(zip(old, new, strict=True)))


def _split_condition(condition: ir.Expression | None, *, holds: bool = True) -> list[ir.Expression]:
    """Return the conjuncts of a condition, or of its negation."""
    if isinstance(condition, ir.Not):
        return _split_condition(condition.operand, holds=not holds)
    if isinstance(condition, ir.Logical) and condition.connective is (ir.Connective.AND if holds else ir.Connective.OR):
        return [*_split_condition(condition.left, holds=holds), *_split_condition(condition.right, holds=holds)]
    return [] if condition is None else [condition if holds else ir.Not(condition)]


def _list_forms(protocol: Protocol, condition: ir.Expression | None) -> tuple[ir.Expression, ...]:
    """Return a condition as written, and with its definitions inlined. Those about sets stay, as quorum tests must."""
    if condition is None:
        return ()
    about_sets = [
        definition.name
        for definition in protocol.definitions
        if any(isinstance(getattr(node, "type", None), SetType) for node in walk_with_callees(protocol, definition))
    ]
    return tuple(dict.fromkeys((condition, inline_definitions(condition, protocol, keep=about_sets))))


def _have_same_trigger(first: ir.Handler, second: ir.Handler) -> bool:
    if isinstance(first.event, ir.OnMessage) and isinstance(second.event, ir.OnMessage):
        return first.event.message == second.event.message
    return (first.kind, first.event) == (second.kind, second.event)


def _iter_effects(
    protocol: Protocol,
    handler: ir.Handler,
    body: tuple[ir.Statement, ...],
    outer_bindings: Mapping[ir.Local, ir.Expression],
    tests: tuple[ir.Expression, ...],
    path: tuple[ir.Expression, ...],
) -> Iterator[Effect]:
    bindings = dict(outer_bindings)
    for statement in body:
        match statement:
            case ir.Assign() | ir.Send() | ir.Broadcast() | ir.Assert():
                yield Effect(handler, substitute_locals(statement, bindings), tests, path)
            case ir.If(arms):
                inner, skipped = tests, path
                for arm in arms:
                    inner += substitute_locals(_list_forms(protocol, arm.condition), bindings)
                    condition = arm.condition and substitute_locals(arm.condition, bindings)
                    taken = (*skipped, *_split_condition(condition))
                    yield from _iter_effects(protocol, handler, arm.body, bindings, inner, taken)
                    skipped += tuple(_split_condition(condition, holds=False))
            case ir.Let(local, value):
                bindings[local] = substitute_locals(value, bindings)
            case ir.For(_, _, loop):
                yield from _iter_effects(protocol, handler, loop, bindings, tests, path)
            case ir.Call(name, arguments):
                procedure = protocol.procedure(name)
                passed = dict(zip(procedure.parameters, substitute_locals(arguments, bindings), strict=True))
                yield from _iter_effects(protocol, handler, procedure.body, passed, tests, path)
            case ir.Reset() | ir.Stop() | ir.Pass() | ir.Unreachable() | ir.Wait() | ir.Choose():
                pass
            case _:
                assert_never(statement)
