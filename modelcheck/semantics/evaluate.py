"""Evaluate spec expressions with a tree-walking interpreter, as part of the reference semantics."""

from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass
from itertools import chain, combinations, permutations
from operator import ge, gt, le, lt
from typing import Any, assert_never

from oneleader.modelcheck.semantics.model import Model, Name, Packet, State, link_order, packet_order
from oneleader.modelcheck.semantics.unknown_numbers import are_equal
from oneleader.spec import protocol as ir
from oneleader.spec import types
from oneleader.spec.types import kind_of


@dataclass(slots=True, eq=False)  # It never changes, but a frozen class takes four times as long to construct.
class Scope:
    """The environment in which an expression is evaluated.

    `read` returns the value of a process's variable at the current point of a step. `state` and `after` are the global
    states before and after a step, and are used by properties.
    """

    model: Model
    read: Callable[[Name, str], types.Value]
    me: Name | None
    locals: Mapping[int, types.Value]
    state: State | None = None
    after: State | None = None


def build_property_scope(model: Model, state: State, me: Name | None = None, after: State | None = None) -> Scope:
    """Return the scope for evaluating a property, in which every process of `state` can be read."""
    return Scope(model, make_reader(model, state), me, {}, state, after)


def make_reader(model: Model, state: State) -> Callable[[Name, str], types.Value]:
    def read(process: Name, variable: str) -> types.Value:
        values = state.processes[model.kind_index[process.kind]][process.number].values
        return values[model.variable_index[process.kind, variable]]

    return read


def evaluate(expression: ir.Expression, scope: Scope) -> types.Value:
    """Return the value of a well-typed expression. See `spec.types` for the representation of values."""
    return MEANINGS[type(expression)](expression, scope)


def compare(comparison: ir.Comparison, left: types.Value, right: types.Value) -> bool:
    return bool(COMPARISONS[comparison](left, right))


def apply_operator(operator: ir.Operator, left: int, right: int) -> int:
    match operator:
        case ir.Operator.PLUS:
            return left + right
        case ir.Operator.MINUS:
            return left - right
        case ir.Operator.TIMES:
            return left * right
        case ir.Operator.MINIMUM:
            return min(left, right)
        case ir.Operator.MAXIMUM:
            return max(left, right)
        case _:
            assert_never(operator)


# One function for each class of expression ---------------------------------------------------------------------------


def _eval_self(_: ir.Self, scope: Scope) -> types.Value:
    assert scope.me is not None
    return scope.me.number


def _eval_read(expression: ir.Read, scope: Scope) -> types.Value:
    return scope.read(_eval_process(expression.process, scope), expression.variable)


def _eval_entry(expression: ir.Entry, scope: Scope) -> types.Value:
    return evaluate(expression.map, scope)[evaluate(expression.key, scope)]


def _eval_connective(expression: ir.Logical, scope: Scope) -> types.Value:
    left = evaluate(expression.left, scope)
    match expression.connective:
        case ir.Connective.AND:
            return left and evaluate(expression.right, scope)
        case ir.Connective.OR:
            return left or evaluate(expression.right, scope)
        case ir.Connective.IMPLIES:
            return not left or evaluate(expression.right, scope)
        case _:
            assert_never(expression.connective)


def _eval_compare(expression: ir.Compare, scope: Scope) -> types.Value:
    return compare(expression.comparison, evaluate(expression.left, scope), evaluate(expression.right, scope))


def _eval_arithmetic(expression: ir.Arithmetic, scope: Scope) -> types.Value:
    return apply_operator(expression.operator, evaluate(expression.left, scope), evaluate(expression.right, scope))


def _eval_one_of(expression: ir.OneOf, scope: Scope) -> types.Value:
    value = evaluate(expression.value, scope)
    return any(are_equal(evaluate(alternative, scope), value) for alternative in expression.alternatives)


def _eval_member(expression: ir.Member, scope: Scope) -> types.Value:
    return evaluate(expression.element, scope) in evaluate(expression.set, scope)


def _eval_subset(expression: ir.Subset, scope: Scope) -> types.Value:
    return evaluate(expression.left, scope) <= evaluate(expression.right, scope)


def _eval_set_of(expression: ir.SetOf, scope: Scope) -> types.Value:
    return frozenset(evaluate(element, scope) for element in expression.elements)


def _eval_everyone(expression: ir.Everyone, scope: Scope) -> types.Value:
    return frozenset(range(scope.model.size(expression.type.of.kind)))


def _eval_filtered(expression: ir.Comprehension, scope: Scope) -> types.Value:
    return frozenset(
        element
        for element in evaluate(expression.domain, scope)
        if evaluate(expression.condition, _bind(scope, {expression.variable.identity: element}))
    )


def _eval_set_operation(expression: ir.SetOperation, scope: Scope) -> types.Value:
    left, right = evaluate(expression.left, scope), evaluate(expression.right, scope)
    match expression.operator:
        case ir.SetOperator.UNION:
            return left | right
        case ir.SetOperator.DIFFERENCE:
            return left - right
        case ir.SetOperator.INTERSECTION:
            return left & right
        case _:
            assert_never(expression.operator)


def _eval_quantified(expression: ir.Quantification, scope: Scope) -> types.Value:
    holds = (
        evaluate(expression.body, _bind(scope, {expression.variable.identity: element}))
        for element in sorted(evaluate(expression.domain, scope))
    )
    return any(holds) if expression.quantifier is ir.Quantifier.EXISTS else all(holds)


def _eval_conditional(expression: ir.Conditional, scope: Scope) -> types.Value:
    return evaluate(expression.yes if evaluate(expression.condition, scope) else expression.no, scope)


def _eval_neighbour(expression: ir.Neighbour, scope: Scope) -> types.Value:
    return (evaluate(expression.process, scope) + expression.offset) % scope.model.size(expression.type.kind)


def _eval_apply(expression: ir.Apply, scope: Scope) -> types.Value:
    definition = scope.model.definitions[expression.definition]
    pairs = zip(definition.parameters, expression.arguments, strict=True)
    arguments = {parameter.identity: evaluate(argument, scope) for parameter, argument in pairs}
    me = scope.me if expression.process is None else _eval_process(expression.process, scope)
    return evaluate(definition.body, Scope(scope.model, scope.read, me, arguments, scope.state, scope.after))


def _eval_armed(expression: ir.IsArmed, scope: Scope) -> types.Value:
    assert scope.state is not None
    process = _eval_process(expression.process, scope)
    armed = scope.state.processes[scope.model.kind_index[process.kind]][process.number].armed
    return armed[scope.model.timer_index[process.kind, expression.timer]]


def _eval_up(expression: ir.IsUp, scope: Scope) -> types.Value:
    assert scope.state is not None
    process = _eval_process(expression.process, scope)
    return scope.state.processes[scope.model.kind_index[process.kind]][process.number].up


def _eval_message_or_history_quantifier(
    expression: ir.MessageQuantification | ir.LeaderQuantification, scope: Scope
) -> types.Value:
    holds = (evaluate(expression.body, _bind(scope, bound)) for bound in iter_bindings(expression, scope))
    return any(holds) if expression.quantifier is ir.Quantifier.EXISTS else all(holds)


def iter_bindings(
    expression: ir.MessageQuantification | ir.LeaderQuantification, scope: Scope
) -> Iterator[dict[int, types.Value]]:
    """Yield the bindings of a quantifier over in-flight messages or over the leadership history."""
    if isinstance(expression, ir.MessageQuantification):
        yield from _iter_message_bindings(expression, scope)
        return
    assert scope.state is not None
    for process, token in sorted(scope.state.led):
        yield {expression.process.identity: process, expression.token.identity: token}


def _iter_message_bindings(expression: ir.MessageQuantification, scope: Scope) -> Iterator[dict[int, types.Value]]:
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


def _bind_packet(expression: ir.MessageQuantification, packet: Packet) -> dict[int, types.Value]:
    arguments = zip(expression.parameters, packet.arguments, strict=True)
    ends = {expression.sender.identity: packet.sender.number, expression.receiver.identity: packet.receiver.number}
    return {local.identity: value for local, value in arguments} | ends


def _eval_next(expression: ir.Next, scope: Scope) -> types.Value:
    assert scope.after is not None
    after = Scope(scope.model, make_reader(scope.model, scope.after), scope.me, scope.locals, scope.after)
    return evaluate(expression.operand, after)


COMPARISONS: dict[ir.Comparison, Callable[[types.Value, types.Value], object]] = {
    ir.Comparison.EQUAL: are_equal,
    ir.Comparison.DIFFERENT: lambda left, right: not are_equal(left, right),
    ir.Comparison.LESS: lt,
    ir.Comparison.LESS_EQUAL: le,
    ir.Comparison.GREATER: gt,
    ir.Comparison.GREATER_EQUAL: ge,
}


MEANINGS: dict[type, Callable[[Any, Scope], types.Value]] = {
    ir.Constant: lambda expression, _: expression.value,
    ir.Local: lambda expression, scope: scope.locals[expression.identity],
    ir.Self: _eval_self,
    ir.Read: _eval_read,
    ir.Entry: _eval_entry,
    ir.Not: lambda expression, scope: not evaluate(expression.operand, scope),
    ir.Logical: _eval_connective,
    ir.Compare: _eval_compare,
    ir.Arithmetic: _eval_arithmetic,
    ir.OneOf: _eval_one_of,
    ir.Member: _eval_member,
    ir.Subset: _eval_subset,
    ir.SetOf: _eval_set_of,
    ir.Everyone: _eval_everyone,
    ir.Comprehension: _eval_filtered,
    ir.SetOperation: _eval_set_operation,
    ir.Size: lambda expression, scope: len(evaluate(expression.set, scope)),
    ir.Quantification: _eval_quantified,
    ir.Conditional: _eval_conditional,
    ir.Neighbour: _eval_neighbour,
    ir.Apply: _eval_apply,
    ir.IsArmed: _eval_armed,
    ir.IsUp: _eval_up,
    ir.Next: _eval_next,
    ir.MessageQuantification: _eval_message_or_history_quantifier,
    ir.LeaderQuantification: _eval_message_or_history_quantifier,
}


def _eval_process(expression: ir.Expression, scope: Scope) -> Name:
    if isinstance(expression, ir.Self):
        assert scope.me is not None
        return scope.me
    return Name(kind_of(expression.type), evaluate(expression, scope))


def _bind(scope: Scope, bound: Mapping[int, types.Value]) -> Scope:
    return Scope(scope.model, scope.read, scope.me, {**scope.locals, **bound}, scope.state, scope.after)
