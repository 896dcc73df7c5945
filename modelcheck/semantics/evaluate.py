"""Evaluate spec expressions with a tree-walking interpreter, as part of the reference semantics."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from dataclasses import replace
from itertools import chain, combinations, permutations
from operator import add, eq, ge, gt, le, lt, mul, ne, sub
from typing import Any, assert_never

from oneleader.modelcheck.semantics.model import Model, Name, Packet, State, link_order, packet_order
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import (
    Apply,
    Arithmetic,
    Compare,
    Comparison,
    Comprehension,
    Conditional,
    Connective,
    Constant,
    Entry,
    Everyone,
    Expression,
    IsArmed,
    IsUp,
    LeaderQuantification,
    Local,
    Logical,
    Member,
    MessageQuantification,
    Neighbour,
    Next,
    Not,
    OneOf,
    Operator,
    Quantification,
    Quantifier,
    Read,
    Self,
    SetOf,
    SetOperation,
    SetOperator,
    Size,
    Subset,
)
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
)


@immutable
class Scope:
    """The environment in which an expression is evaluated.

    `read` returns the value of a process's variable at the current point of a step. `state` and `after` are the global
    states before and after a step, and are used by properties.
    """

    model: Model
    read: Callable[[Name, str], Value]
    me: Name | None
    locals: Mapping[int, Value]
    state: State | None = None
    after: State | None = None


def build_property_scope(model: Model, state: State, me: Name | None = None, after: State | None = None) -> Scope:
    """Return the scope for evaluating a property, in which every process of `state` can be read."""
    return Scope(model, make_reader(model, state), me, {}, state, after)


def make_reader(model: Model, state: State) -> Callable[[Name, str], Value]:
    def read(process: Name, variable: str) -> Value:
        values = state.processes[model.kind_index[process.kind]][process.number].values
        return values[model.variable_index[process.kind, variable]]

    return read


def evaluate(expression: Expression, scope: Scope) -> Value:
    """Return the value of a well-typed expression. See `spec.types` for the representation of values."""
    return MEANINGS[type(expression)](expression, scope)


def compare(comparison: Comparison, left: Value, right: Value) -> bool:
    return bool(COMPARISONS[comparison](left, right))


def apply_operator(operator: Operator, left: int, right: int) -> int:
    return OPERATIONS[operator](left, right)


def kind_of(of: Type) -> str:
    """Return the process type of a process, an optional process, or a set of processes."""
    match of:
        case ProcessType(kind):
            return kind
        case OptionType(ProcessType(kind)) | SetType(ProcessType(kind)):
            return kind
        case BoolType() | EnumType() | NatType() | IntType() | NumberType() | OptionType() | MapType():
            raise TypeError(f"no process: {of}")
        case _:
            assert_never(of)


# One function for each class of expression ---------------------------------------------------------------------------


def _eval_self(_: Self, scope: Scope) -> Value:
    assert scope.me is not None
    return scope.me.number


def _eval_read(expression: Read, scope: Scope) -> Value:
    return scope.read(_eval_process(expression.process, scope), expression.variable)


def _eval_entry(expression: Entry, scope: Scope) -> Value:
    return evaluate(expression.map, scope)[evaluate(expression.key, scope)]


def _eval_connective(expression: Logical, scope: Scope) -> Value:
    left = evaluate(expression.left, scope)
    match expression.connective:
        case Connective.AND:
            return left and evaluate(expression.right, scope)
        case Connective.OR:
            return left or evaluate(expression.right, scope)
        case Connective.IMPLIES:
            return not left or evaluate(expression.right, scope)
        case _:
            assert_never(expression.connective)


def _eval_compare(expression: Compare, scope: Scope) -> Value:
    return compare(expression.comparison, evaluate(expression.left, scope), evaluate(expression.right, scope))


def _eval_arithmetic(expression: Arithmetic, scope: Scope) -> Value:
    return apply_operator(expression.operator, evaluate(expression.left, scope), evaluate(expression.right, scope))


def _eval_one_of(expression: OneOf, scope: Scope) -> Value:
    value = evaluate(expression.value, scope)
    return any(evaluate(alternative, scope) == value for alternative in expression.alternatives)


def _eval_member(expression: Member, scope: Scope) -> Value:
    return evaluate(expression.element, scope) in evaluate(expression.set, scope)


def _eval_subset(expression: Subset, scope: Scope) -> Value:
    return evaluate(expression.left, scope) <= evaluate(expression.right, scope)


def _eval_set_of(expression: SetOf, scope: Scope) -> Value:
    return frozenset(evaluate(element, scope) for element in expression.elements)


def _eval_everyone(expression: Everyone, scope: Scope) -> Value:
    return frozenset(range(scope.model.size(expression.type.of.kind)))


def _eval_filtered(expression: Comprehension, scope: Scope) -> Value:
    return frozenset(
        element
        for element in evaluate(expression.domain, scope)
        if evaluate(expression.condition, _bind(scope, expression.variable, element))
    )


def _eval_set_operation(expression: SetOperation, scope: Scope) -> Value:
    left, right = evaluate(expression.left, scope), evaluate(expression.right, scope)
    match expression.operator:
        case SetOperator.UNION:
            return left | right
        case SetOperator.DIFFERENCE:
            return left - right
        case SetOperator.INTERSECTION:
            return left & right
        case _:
            assert_never(expression.operator)


def _eval_quantified(expression: Quantification, scope: Scope) -> Value:
    holds = (
        evaluate(expression.body, _bind(scope, expression.variable, element))
        for element in sorted(evaluate(expression.domain, scope))
    )
    return any(holds) if expression.quantifier is Quantifier.EXISTS else all(holds)


def _eval_conditional(expression: Conditional, scope: Scope) -> Value:
    return evaluate(expression.yes if evaluate(expression.condition, scope) else expression.no, scope)


def _eval_neighbour(expression: Neighbour, scope: Scope) -> Value:
    return (evaluate(expression.process, scope) + expression.offset) % scope.model.size(expression.type.kind)


def _eval_apply(expression: Apply, scope: Scope) -> Value:
    definition = scope.model.definitions[expression.definition]
    pairs = zip(definition.parameters, expression.arguments, strict=True)
    arguments = {parameter.identity: evaluate(argument, scope) for parameter, argument in pairs}
    me = scope.me if expression.process is None else _eval_process(expression.process, scope)
    return evaluate(definition.body, Scope(scope.model, scope.read, me, arguments, scope.state, scope.after))


def _eval_armed(expression: IsArmed, scope: Scope) -> Value:
    assert scope.state is not None
    process = _eval_process(expression.process, scope)
    armed = scope.state.processes[scope.model.kind_index[process.kind]][process.number].armed
    return armed[scope.model.timer_index[process.kind, expression.timer]]


def _eval_up(expression: IsUp, scope: Scope) -> Value:
    assert scope.state is not None
    process = _eval_process(expression.process, scope)
    return scope.state.processes[scope.model.kind_index[process.kind]][process.number].up


def _eval_message_or_history_quantifier(
    expression: MessageQuantification | LeaderQuantification, scope: Scope
) -> Value:
    holds = (
        evaluate(expression.body, replace(scope, locals={**scope.locals, **bound}))
        for bound in iter_bindings(expression, scope)
    )
    return any(holds) if expression.quantifier is Quantifier.EXISTS else all(holds)


def iter_bindings(expression: MessageQuantification | LeaderQuantification, scope: Scope) -> Iterator[dict[int, Value]]:
    """Yield the bindings of a quantifier over in-flight messages or over the leadership history."""
    if isinstance(expression, MessageQuantification):
        yield from _iter_message_bindings(expression, scope)
        return
    assert scope.state is not None
    for process, token in sorted(scope.state.led):
        yield {expression.process.identity: process, expression.token.identity: token}


def _iter_message_bindings(expression: MessageQuantification, scope: Scope) -> Iterator[dict[int, Value]]:
    """Yield the bindings for each matching in-flight message, or pair of messages."""
    assert scope.state is not None
    queues = (link.queue for link in sorted(scope.state.links, key=link_order))
    if expression.later is None:
        matching = (packet for packet in scope.state.packets if packet.message == expression.message)
        for packet in sorted(matching, key=packet_order):
            yield _bind_packet(expression, packet)
        for packet in (packet for queue in queues for packet in queue):
            if packet.message == expression.message:
                yield _bind_packet(expression, packet)
        return
    message, parameters = expression.later
    pairs: Iterator[tuple[Packet, Packet]]
    if expression.is_beside:
        sent = sorted(scope.state.packets, key=packet_order)
        pairs = chain(*(permutations(queue, 2) for queue in queues), permutations(sent, 2))
    elif scope.model.network.reordering:
        return
    else:
        pairs = chain(*(combinations(queue, 2) for queue in queues))
    for first, second in pairs:
        on_one_link = (first.sender, first.receiver) == (second.sender, second.receiver)
        if on_one_link and (first.message, second.message) == (expression.message, message):
            arguments = zip(parameters, second.arguments, strict=True)
            yield _bind_packet(expression, first) | {local.identity: value for local, value in arguments}


def _bind_packet(expression: MessageQuantification, packet: Packet) -> dict[int, Value]:
    arguments = zip(expression.parameters, packet.arguments, strict=True)
    ends = {expression.sender.identity: packet.sender.number, expression.receiver.identity: packet.receiver.number}
    return {local.identity: value for local, value in arguments} | ends


def _eval_next(expression: Next, scope: Scope) -> Value:
    assert scope.after is not None
    after = Scope(scope.model, make_reader(scope.model, scope.after), scope.me, scope.locals, scope.after)
    return evaluate(expression.operand, after)


COMPARISONS: dict[Comparison, Callable[[Value, Value], object]] = {
    Comparison.EQUAL: eq,
    Comparison.DIFFERENT: ne,
    Comparison.LESS: lt,
    Comparison.LESS_EQUAL: le,
    Comparison.GREATER: gt,
    Comparison.GREATER_EQUAL: ge,
}

OPERATIONS: dict[Operator, Callable[[int, int], int]] = {
    Operator.PLUS: add,
    Operator.MINUS: sub,
    Operator.TIMES: mul,
    Operator.MINIMUM: min,
    Operator.MAXIMUM: max,
}

MEANINGS: dict[type, Callable[[Any, Scope], Value]] = {
    Constant: lambda expression, _: expression.value,
    Local: lambda expression, scope: scope.locals[expression.identity],
    Self: _eval_self,
    Read: _eval_read,
    Entry: _eval_entry,
    Not: lambda expression, scope: not evaluate(expression.operand, scope),
    Logical: _eval_connective,
    Compare: _eval_compare,
    Arithmetic: _eval_arithmetic,
    OneOf: _eval_one_of,
    Member: _eval_member,
    Subset: _eval_subset,
    SetOf: _eval_set_of,
    Everyone: _eval_everyone,
    Comprehension: _eval_filtered,
    SetOperation: _eval_set_operation,
    Size: lambda expression, scope: len(evaluate(expression.set, scope)),
    Quantification: _eval_quantified,
    Conditional: _eval_conditional,
    Neighbour: _eval_neighbour,
    Apply: _eval_apply,
    IsArmed: _eval_armed,
    IsUp: _eval_up,
    Next: _eval_next,
    MessageQuantification: _eval_message_or_history_quantifier,
    LeaderQuantification: _eval_message_or_history_quantifier,
}


def _eval_process(expression: Expression, scope: Scope) -> Name:
    if isinstance(expression, Self):
        assert scope.me is not None
        return scope.me
    return Name(kind_of(expression.type), evaluate(expression, scope))


def _bind(scope: Scope, variable: Local, value: Value) -> Scope:
    bound = {**scope.locals, variable.identity: value}
    return Scope(scope.model, scope.read, scope.me, bound, scope.state, scope.after)
