"""Follow the `nat` arguments of inputs to the places that store them and the numbers that they are compared with."""

from collections.abc import Collection, Iterator
from typing import NamedTuple

from oneleader.spec import protocol as ir
from oneleader.spec.traversal import find_nodes
from oneleader.spec.types import find_numeric_type, is_nat, kind_of

type Place = int | tuple[str, str] | tuple[str, int]
"""A local by its identity, a variable by process type and name, or a message's argument by its position."""


class Uses(NamedTuple):
    """What a spec does with an argument.

    Attributes:
        variables: The variables that receive it or a number computed from it, the nearest first.
        compared: The numbers that it is compared with and that do not depend on it.
        is_only_copied: Whether nothing is computed from it except a maximum, and no two copies are compared.
        messages: The types of message that carry it.
    """

    variables: tuple[tuple[str, str], ...]
    compared: tuple[ir.Expression, ...]
    is_only_copied: bool
    messages: frozenset[str]

    @property
    def is_local(self) -> bool:
        return not self.variables and not self.messages


def find_nat_parameters(protocol: ir.Protocol) -> dict[tuple[str, str], ir.Local]:
    """Return the `nat` parameters of all inputs, by process type and the name that their bound has in a check."""
    return {
        (handler.kind, handler.event.qualify(parameter)): parameter
        for handler in protocol.handlers
        if isinstance(handler.event, ir.OnInput)
        for parameter in handler.event.parameters
        if is_nat(parameter.type)
    }


def find_uses(protocol: ir.Protocol, parameter: ir.Local, ends: Collection[Place], claims: object = ()) -> Uses:
    """Return the uses of an input's argument, without following it beyond the variables in `ends`.

    Uses in `claims` count too. These are properties or a `leader` clause, with their definitions inlined.
    """
    flows = [*iter_flows(protocol), *iter_quantified_flows(protocol, claims)]
    reached: list[Place] = [parameter.identity]
    for place in reached:
        if place not in ends:
            reached += dict.fromkeys(target for source, target in flows if source == place and target not in reached)

    def is_reached(expression: ir.Expression) -> bool:
        return any(source in reached and source not in ends for source in iter_sources(protocol, expression))

    code = (protocol.handlers, protocol.procedures, protocol.definitions, claims)
    pairs = [(test.left, test.right) for test in find_nodes(code, ir.Compare)]
    pairs += [(test.value, other) for test in find_nodes(code, ir.OneOf) for other in test.alternatives]
    compared = (
        other
        for pair in pairs
        for side, other in (pair, pair[::-1])
        if is_reached(side) and find_numeric_type(other.type) is not None and not is_reached(other)
        if not (isinstance(other, ir.Constant) and other.value is None)
    )
    variables = ((place[0], place[1]) for place in reached if isinstance(place, tuple) and isinstance(place[1], str))
    computed = (item for item in find_nodes(code, ir.Arithmetic) if item.operator is not ir.Operator.MAXIMUM)
    is_only_copied = not any(map(is_reached, computed)) and not any(all(map(is_reached, pair)) for pair in pairs)
    messages = frozenset(place[0] for place in reached if isinstance(place, tuple) and isinstance(place[1], int))
    return Uses(tuple(variables), tuple(compared), is_only_copied, messages)


def iter_flows(protocol: ir.Protocol) -> Iterator[tuple[Place, Place]]:
    """Yield each pair of places such that the second can receive a number that is computed from the first."""
    for handler in protocol.handlers:
        if isinstance(handler.event, ir.OnMessage):
            for position, parameter in enumerate(handler.event.parameters):
                yield (handler.event.message, position), parameter.identity
    for target, value in iter_bindings(protocol):
        yield from ((source, target) for source in iter_sources(protocol, value))


def iter_quantified_flows(protocol: ir.Protocol, code: object) -> Iterator[tuple[Place, Place]]:
    """Yield the flows into the locals that quantifiers over messages and over past leaders bind."""
    for node in find_nodes(code, ir.MessageQuantification):
        for message, fields in filter(None, ((node.message, node.parameters), node.later)):
            yield from (((message, position), local.identity) for position, local in enumerate(fields))
    if protocol.leader is not None:
        for past in find_nodes(code, ir.LeaderQuantification):
            yield from ((source, past.token.identity) for source in iter_sources(protocol, protocol.leader.token))


def iter_bindings(protocol: ir.Protocol) -> Iterator[tuple[Place, ir.Expression]]:
    """Yield each place that the handlers and definitions assign or bind, with the value."""
    routines: tuple[ir.Handler | ir.Procedure, ...] = (*protocol.handlers, *protocol.procedures)
    for routine in routines:
        yield from (((routine.kind, item.variable), item.value) for item in find_nodes(routine.body, ir.Assign))
    yield from ((item.local.identity, item.value) for item in find_nodes(routines, ir.Let))
    sends: tuple[ir.Send | ir.Broadcast, ...] = (*find_nodes(routines, ir.Send), *find_nodes(routines, ir.Broadcast))
    for send in sends:
        yield from (((send.message, position), value) for position, value in enumerate(send.arguments))
    calls = [(protocol.procedure(call.procedure).parameters, call.arguments) for call in find_nodes(routines, ir.Call)]
    applications = find_nodes((routines, protocol.definitions), ir.Apply)
    calls += [(protocol.definition(call.definition).parameters, call.arguments) for call in applications]
    for parameters, arguments in calls:
        yield from zip((parameter.identity for parameter in parameters), arguments, strict=True)


def iter_sources(protocol: ir.Protocol, expression: ir.Expression) -> Iterator[Place]:
    """Yield the places from which a number is computed. A condition only selects a number, so it does not count."""
    if isinstance(expression, ir.Local):
        yield expression.identity
    elif isinstance(expression, ir.Read):
        yield kind_of(expression.process.type), expression.variable
    elif isinstance(expression, ir.Entry):
        yield from iter_sources(protocol, expression.map)
    elif isinstance(expression, ir.Next):
        yield from iter_sources(protocol, expression.operand)
    elif isinstance(expression, ir.Apply):
        yield from iter_sources(protocol, protocol.definition(expression.definition).body)
    elif isinstance(expression, ir.Arithmetic):
        yield from iter_sources(protocol, expression.left)
        yield from iter_sources(protocol, expression.right)
    elif isinstance(expression, ir.Conditional):
        yield from iter_sources(protocol, expression.yes)
        yield from iter_sources(protocol, expression.no)
