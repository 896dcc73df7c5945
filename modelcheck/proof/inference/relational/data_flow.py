"""Summarize what each handler tests, assigns and sends, with its procedures and `let` bindings inlined."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from functools import lru_cache
from typing import assert_never

from oneleader.modelcheck.proof.inference.relational.lease_timers import list_compared_clocks
from oneleader.spec import protocol as ir
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Protocol
from oneleader.spec.traversal import (
    contains_node,
    find_nodes,
    inline_definitions,
    iter_subexpressions,
    list_free_locals,
    substitute_locals,
    walk_nodes,
    walk_with_callees,
)
from oneleader.spec.types import BOOL, ProcessType, SetType

GHOST_PREFIX = "backers/"
"""The prefix of the variables that `lease_backers` adds. No spec can declare such a name."""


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


def iter_atoms(condition: ir.Expression) -> Iterator[ir.Expression]:
    """Yield the operands of a condition's boolean connectives."""
    if isinstance(condition, ir.Logical):
        yield from iter_atoms(condition.left)
        yield from iter_atoms(condition.right)
    elif isinstance(condition, ir.Not):
        yield from iter_atoms(condition.operand)
    elif isinstance(condition, ir.Conditional):
        yield from (atom for part in iter_subexpressions(condition) for atom in iter_atoms(part))
    else:
        yield condition


def is_ghost(variable: str) -> bool:
    return variable.startswith(GHOST_PREFIX)


def is_set_predicate(definition: ir.Definition) -> bool:
    """Return whether a definition may be a quorum system: a condition on a set that reads no variables."""
    is_set = [isinstance(parameter.type, SetType) for parameter in definition.parameters]
    return definition.kind is None and definition.body.type == BOOL and is_set == [True]


def list_quorum_tests(protocol: Protocol, code: object) -> list[ir.Apply]:
    """Return the calls of quorum systems in some code, including those in the definitions that it uses."""
    systems = [definition.name for definition in protocol.definitions if is_set_predicate(definition)]
    calls = find_nodes(
        tuple(inline_definitions(call, protocol, systems) for call in find_nodes(code, ir.Apply)), ir.Apply
    )
    return list(dict.fromkeys(calls))


def list_complemented_sets(protocol: Protocol) -> list[str]:
    """Return the sets whose non-members must be a quorum, such as the nodes that have not answered yet."""
    tests = tuple(list_quorum_tests(protocol, protocol.routines))
    removed = (item.right for item in find_nodes(tests, ir.SetOperation) if item.operator is ir.SetOperator.DIFFERENCE)
    denied = (item.operand.set for item in find_nodes(tests, ir.Not) if isinstance(item.operand, ir.Member))
    return [item.variable for item in (*removed, *denied) if isinstance(item, ir.Read)]


def list_tested_atoms(protocol: Protocol, kind: str) -> list[ir.Expression]:
    """Return the atoms that the handlers and the leader condition of a process type test."""
    tests = [test for effect in list_effects(protocol) if effect.handler.kind == kind for test in effect.tests]
    if protocol.leader is not None and protocol.leader.kind == kind:
        tests.append(protocol.leader.condition)
    return list(dict.fromkeys(atom for test in tests for atom in iter_atoms(test)))


def list_state_conditions(protocol: Protocol, kind: str) -> list[ir.Expression]:
    """Return conditions on `self` that comparisons of scalar variables cannot express.

    They are the spec's own tests of sets, whether a process belongs to its own sets, and whether its timers are armed.
    A grantor's promise also holds while it is down.
    """
    process = ir.Self(ProcessType(kind))
    declared = protocol.kind(kind)
    own_sets = [
        variable
        for variable in declared.variables
        if variable.type == SetType(process.type) and not is_ghost(variable.name)
    ]
    tested = [
        atom
        for atom in list_tested_atoms(protocol, kind)
        if _is_about_sets(atom) and not list_free_locals(atom) and process in walk_nodes(atom)
    ]
    crashes = any(fault.kind is ir.FaultKind.CRASH and fault.happens_to(kind) for fault in protocol.faults)
    conditions = [
        *tested,
        *(ir.Member(process, ir.Read(process, variable.name, variable.type)) for variable in own_sets),
        *(ir.IsArmed(process, timer.name) for timer in declared.timers),
        *([ir.IsUp(process)] if crashes and list_compared_clocks(protocol, kind) else []),
    ]
    return list(dict.fromkeys(conditions))


def _is_about_sets(atom: ir.Expression) -> bool:
    if isinstance(atom, ir.Compare) and isinstance(atom.left.type, SetType):
        return True
    return contains_node(atom, ir.Apply | ir.Member | ir.Subset | ir.Size)
