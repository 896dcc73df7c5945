"""Find the numbers, such as terms, for which only order and differences matter, by a union-find flow analysis.

Suppose that a protocol only compares such numbers with each other and adds constants to them. Then shifting all of them
by the same amount maps each step of a state to a step of the shifted state, with the shifted successor. By induction
over expressions, a comparison of two shifted numbers is unchanged, adding a constant or taking a minimum or maximum
commutes with the shift, and no other value depends on them. By induction over statements, stored and sent numbers are
shifted and everything else is unchanged. The same steps fail, because a `nat` that only grows never leaves its range.

Shifting is therefore a symmetry of the unbounded state space, like renaming processes, and subtracting the smallest
number picks one representative. A bound then limits the gap between numbers, and a run can pass through any number of
terms.

Numbers that flow into each other or are compared must shift together. Such a group is called an *epoch*.
"""

import math
from collections import defaultdict
from collections.abc import Collection, Sequence
from dataclasses import dataclass, field, replace
from functools import cache, partial
from typing import assert_never

from oneleader.modelcheck.analysis.dead_messages import DeadMessages, find_dead_messages
from oneleader.modelcheck.analysis.dead_variables import list_restart_kinds
from oneleader.modelcheck.analysis.partial_eval import UnknownAbove
from oneleader.modelcheck.semantics.model import Model, Packet, State
from oneleader.spec import protocol as ir
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Protocol
from oneleader.spec.traversal import iter_subexpressions, walk_nodes
from oneleader.spec.types import IntType, NatType, Type, Value, is_number

MAX_EPOCHS = 4
"""The maximum number of shifted epochs, because a step label has only a few bits to record shifts."""

type Place = tuple[object, ...]
"""One of `variable KIND NAME`, `argument MESSAGE POSITION`, `local IDENTITY` and `result DEFINITION`."""


@immutable
class Epoch:
    """The variables, as (process type, name), and arguments, as (message, position), that are shifted together."""

    variables: tuple[tuple[str, str], ...]
    arguments: tuple[tuple[str, int], ...]


@dataclass
class _FlowGraph:
    """A union-find forest of the places that must shift together, and the places that must not shift."""

    protocol: Protocol
    parents: dict[Place, Place] = field(default_factory=dict)
    fixed: set[Place] = field(default_factory=set)

    def root(self, place: Place) -> Place:
        while (parent := self.parents.setdefault(place, place)) != place:
            place = parent
        return place

    def join(self, one: Place | None, other: Place | None) -> None:
        """Merge two places. None stands for a number that cannot shift, which fixes the other place."""
        if one is not None and other is not None:
            self.parents[self.root(one)] = self.root(other)
        elif one is not None or other is not None:
            self.fix(one or other)

    def fix(self, place: Place | None) -> None:
        if place is not None:
            self.fixed.add(place)

    def shiftable(self) -> dict[Place, list[Place]]:
        """Return the places of each shiftable group, keyed by its root."""
        fixed_roots = {self.root(place) for place in self.fixed}
        groups: dict[Place, list[Place]] = defaultdict(list)
        for place in list(self.parents):
            if (root := self.root(place)) not in fixed_roots:
                groups[root].append(place)
        return groups


def find_epochs(model: Model) -> tuple[Epoch, ...]:
    """Return the epochs of a model, taking into account how its properties use numbers."""
    flows = _build_flow_graph(model)
    epochs = []
    for places in flows.shiftable().values():
        variables = tuple(sorted((str(p[1]), str(p[2])) for p in places if p[0] == "variable"))
        arguments = tuple(sorted((str(p[1]), int(str(p[2]))) for p in places if p[0] == "argument"))
        if variables:
            epochs.append(Epoch(variables, arguments))
    return tuple(sorted(epochs, key=lambda epoch: epoch.variables)[:MAX_EPOCHS])


def can_shift(protocol: Protocol, variables: Collection[str]) -> bool:
    """Return whether adding one amount to these variables of all leaders maps each run of a spec to another one."""
    assert protocol.leader is not None
    shifted = {("variable", protocol.leader.kind, name) for name in variables}
    groups = _trace_steps(protocol).shiftable().values()
    return any({place for place in group if place[0] == "variable"} == shifted for group in groups)


def can_skip(protocol: Protocol, term: str) -> bool:
    """Return whether a spec only compares the numbers that its term flows into, and adds constants to them.

    No step then depends on how large a term is. Unlike `can_shift`, this allows other variables to hold terms.
    """
    assert protocol.leader is not None
    groups = _trace_steps(protocol).shiftable().values()
    return any(("variable", protocol.leader.kind, term) in group for group in groups)


def _build_flow_graph(model: Model) -> _FlowGraph:
    protocol = model.protocol
    flows = _trace_steps(protocol)
    for kind in protocol.kinds:
        for variable in kind.variables:
            # A variable that a restart resets to a constant is not shifted.
            is_reset = any(not variable.durable or disk for disk in list_restart_kinds(model))
            if is_reset and is_number(_element_type(variable.type)):
                flows.fix(("variable", kind.name, variable.name))
    for claim in protocol.properties:
        for part in (claim.expression, claim.then):
            if part is not None:
                _read(part, claim.about or "", flows)
    if protocol.leader is not None:
        flows.fix(_read(protocol.leader.token, protocol.leader.kind, flows))  # The history stores absolute tokens.
    return flows


def _trace_steps(protocol: Protocol) -> _FlowGraph:
    flows = _FlowGraph(protocol)
    for kind in protocol.kinds:
        for variable in kind.variables:
            if not is_number(_element_type(variable.type)):
                continue
            place = ("variable", kind.name, variable.name)
            flows.root(place)
            if not isinstance(variable.type, NatType) or variable.given is not None:  # Options, maps and ranges stay.
                flows.fix(place)
    for message in protocol.messages:
        for position, (_, type_) in enumerate(message.parameters):
            if is_number(_element_type(type_)):
                flows.root(("argument", message.name, position))
                if not isinstance(type_, NatType):
                    flows.fix(("argument", message.name, position))
    for definition in protocol.definitions:
        result = _read(definition.body, definition.kind or "", flows)
        if is_number(definition.body.type):
            flows.join(("result", definition.name), result)
    for handler in protocol.handlers:
        if isinstance(handler.event, ir.OnMessage):
            for position, local in enumerate(handler.event.parameters):
                if is_number(_element_type(local.type)):
                    flows.join(("local", local.identity), ("argument", handler.event.message, position))
        elif isinstance(handler.event, ir.OnInput):
            for local in handler.event.parameters:
                flows.fix(("local", local.identity))
        if handler.guard is not None:
            _read(handler.guard, handler.kind, flows)
        _visit_statements(handler.body, handler.kind, flows)
    for procedure in protocol.procedures:
        for parameter in procedure.parameters:
            if isinstance(_element_type(parameter.type), IntType):  # A call checks the argument against the range.
                flows.fix(("local", parameter.identity))
        _visit_statements(procedure.body, procedure.kind, flows)
    if protocol.leader is not None:
        _read(protocol.leader.condition, protocol.leader.kind, flows)
    return flows


def _element_type(type_: Type) -> Type:
    while (inner := getattr(type_, "value", None) or getattr(type_, "of", None)) is not None:
        type_ = inner
    return type_


def _visit_statements(body: tuple[ir.Statement, ...], kind: str, flows: _FlowGraph) -> None:
    for statement in body:
        match statement:
            case ir.If(arms):
                for arm in arms:
                    if arm.condition is not None:
                        _read(arm.condition, kind, flows)
                    _visit_statements(arm.body, kind, flows)
            case ir.For(_, domain, inner):
                _read(domain, kind, flows)
                _visit_statements(inner, kind, flows)
            case ir.Assign(variable, key, value):
                if key is not None:
                    _read(key, kind, flows)
                _add_flow(value, ("variable", kind, variable), kind, flows)
            case ir.Let(local, value):
                _add_flow(value, ("local", local.identity), kind, flows)
            case ir.Call(name, arguments):
                for parameter, argument in zip(flows.protocol.procedure(name).parameters, arguments, strict=True):
                    _add_flow(argument, ("local", parameter.identity), kind, flows)
            case ir.Send(name, arguments, receiver):
                _read(receiver, kind, flows)
                for position, argument in enumerate(arguments):
                    _add_flow(argument, ("argument", name, position), kind, flows)
            case ir.Broadcast(name, arguments):
                for position, argument in enumerate(arguments):
                    _add_flow(argument, ("argument", name, position), kind, flows)
            case ir.Assert(condition) | ir.Choose(_, condition):
                _read(condition, kind, flows)
            case ir.Reset() | ir.Stop() | ir.Pass() | ir.Unreachable() | ir.Wait():
                pass
            case _:
                assert_never(statement)


def _add_flow(value: ir.Expression, into: Place, kind: str, flows: _FlowGraph) -> None:
    source = _read(value, kind, flows)
    if is_number(_element_type(value.type)):
        flows.join(into, source)
    elif into in flows.parents and is_number(_element_type(flows_type(into, flows))):
        flows.fix(into)  # `none` is assigned to an optional number.


def flows_type(place: Place, flows: _FlowGraph) -> Type:
    """Return the type of a storage place."""
    match place:
        case ("variable", str(kind), str(name)):
            return flows.protocol.kind(kind).variable(name).type
        case ("argument", str(name), int(position)):
            return flows.protocol.message(name).parameters[position][1]
        case _:
            return NatType()


def _read(expression: ir.Expression, kind: str, flows: _FlowGraph) -> Place | None:
    """Record the flows in an expression, and return the place whose epoch its value belongs to, or None."""
    match expression:
        case ir.Local(identity=identity):
            return ("local", identity) if is_number(_element_type(expression.type)) else None
        case ir.Read(process, variable):
            _read(process, kind, flows)
            owner = str(getattr(process.type, "kind", kind))
            return ("variable", owner, variable) if is_number(_element_type(expression.type)) else None
        case ir.Entry(mapping, key):
            _read(key, kind, flows)
            return _read(mapping, kind, flows)
        case ir.Next(operand):
            return _read(operand, kind, flows)
        case ir.Compare(_, left, right):
            first, second = _read(left, kind, flows), _read(right, kind, flows)
            if is_number(_element_type(left.type)) or is_number(_element_type(right.type)):
                flows.join(first, second)
            return None
        case ir.OneOf(value, alternatives):
            first = _read(value, kind, flows)
            for alternative in alternatives:
                second = _read(alternative, kind, flows)
                if is_number(_element_type(value.type)):
                    flows.join(first, second)
            return None
        case ir.Arithmetic(operator, left, right):
            first, second = _read(left, kind, flows), _read(right, kind, flows)
            if operator is ir.Operator.PLUS and isinstance(right, ir.Constant):
                return first
            if operator is ir.Operator.PLUS and isinstance(left, ir.Constant):
                return second
            if operator in (ir.Operator.MINIMUM, ir.Operator.MAXIMUM):
                flows.join(first, second)
                return first
            flows.fix(first)
            flows.fix(second)
            return None
        case ir.Conditional(condition, yes, no):
            _read(condition, kind, flows)
            first, second = _read(yes, kind, flows), _read(no, kind, flows)
            if is_number(_element_type(expression.type)):
                flows.join(first, second)
            return first
        case ir.Apply(name, process, arguments):
            if process is not None:
                _read(process, kind, flows)
            definition = flows.protocol.definition(name)
            for parameter, argument in zip(definition.parameters, arguments, strict=True):
                source = _read(argument, kind, flows)
                if is_number(_element_type(parameter.type)):
                    flows.join(("local", parameter.identity), source)
            return ("result", name) if is_number(_element_type(expression.type)) else None
        case ir.MessageQuantification() | ir.LeaderQuantification():
            _fix_quantified(expression, flows)
            _read(expression.body, kind, flows)
            return None
        case _:
            for child in iter_subexpressions(expression):
                flows.fix(_read(child, kind, flows))
            return None


def _fix_quantified(expression: ir.MessageQuantification | ir.LeaderQuantification, flows: _FlowGraph) -> None:
    """Fix the numbers bound by a quantifier over messages or the leadership history, which sees absolute values."""
    if isinstance(expression, ir.LeaderQuantification):
        flows.fix(("local", expression.token.identity))
        return
    later = [expression.later] if expression.later is not None else []
    for message, locals_ in ((expression.message, expression.parameters), *later):
        for position, local in enumerate(locals_):
            flows.fix(("local", local.identity))
            flows.fix(("argument", message, position))


def sum_offsets(protocol: Protocol) -> int:
    """Return the sum of all constants that handlers, properties and the `leader` clause add to numbers.

    Once two numbers are further apart than this, widening the gap does not change any comparison.
    """
    cache: dict[tuple[str, str], int] = {}

    def cached_sum(place: tuple[str, str], body: object) -> int:
        if place not in cache:
            cache[place] = added(body)
        return cache[place]

    def added(body: object) -> int:
        total = 0
        for part in walk_nodes(body):
            match part:
                case ir.Arithmetic(ir.Operator.PLUS, left, right):
                    total += sum(abs(int(side.value or 0)) for side in (left, right) if isinstance(side, ir.Constant))
                case ir.Apply(name):
                    total += cached_sum(("define", name), protocol.definition(name).body)
                case ir.Call(name):
                    total += cached_sum(("procedure", name), protocol.procedure(name).body)
                case _:
                    pass
        return total

    return sum(added(part) for part in (*protocol.handlers, *protocol.properties, protocol.leader))


def lower_epochs(model: Model, state: State, epochs: Sequence[Epoch], by: Sequence[int]) -> State | None:
    """Return the state with each epoch lowered by the amount in `by`, or None if the result exceeds the bounds.

    Messages in a monotonic set that would carry a negative number are dropped.
    """
    amounts = {place: amount for epoch, amount in zip(epochs, by, strict=True) for place in epoch.variables}
    argument_amounts = {place: amount for epoch, amount in zip(epochs, by, strict=True) for place in epoch.arguments}
    processes = tuple(
        tuple(
            process._replace(
                values=tuple(
                    value - amounts[kind.name, variable.name] if (kind.name, variable.name) in amounts else value
                    for variable, value in zip(kind.variables, process.values, strict=True)
                )
            )
            for process in of_kind
        )
        for kind, of_kind in zip(model.protocol.kinds, state.processes, strict=True)
    )

    def lower(packet: Packet) -> Packet:
        return packet._replace(
            arguments=tuple(
                value - argument_amounts.get((packet.message, position), 0)
                if (packet.message, position) in argument_amounts
                else value
                for position, value in enumerate(packet.arguments)
            )
        )

    def within(packet: Packet, low: int) -> bool:
        return all(
            low <= packet.arguments[position] <= model.caps.arguments[message, position]
            for message, position in argument_amounts
            if message == packet.message
        )

    packets = [packet for packet in map(lower, state.packets) if within(packet, -(2**62))]
    links = [link._replace(queue=tuple(map(lower, link.queue))) for link in state.links]
    fits = len(packets) == len(state.packets) and all(within(packet, 0) for link in links for packet in link.queue)
    fits = fits and all(
        0 <= process.values[model.variable_index[place]] <= model.caps.variables[place]
        for place in amounts
        for process in processes[model.kind_index[place[0]]]
    )
    in_range = frozenset(packet for packet in packets if within(packet, 0))
    return state._replace(processes=processes, packets=in_range, links=frozenset(links)) if fits else None


# Dead messages under shifting ----------------------------------------------------------------------------------------


def find_shifted_dead_messages(
    model: Model, epochs: tuple[Epoch, ...], until: float = math.inf, *, covers: bool = True
) -> tuple[DeadMessages, ...]:
    """Find the dead messages of a model whose epochs are shifted.

    In a bounded model, a message can be dead only because the state that reacts to it lies beyond a bound. That is
    unsound with shifting, so numbers beyond a bound are kept as one abstract value that is greater than all others. The
    bounds are raised far enough for most comparisons to stay decidable. The result is read off one above zero, where
    every state that is reachable at some offset is reachable.
    """
    headroom = 1 + sum_offsets(model.protocol)
    variables, arguments = dict(model.caps.variables), dict(model.caps.arguments)
    for epoch in epochs:
        greatest = max(
            *(variables[place] for place in epoch.variables), *(arguments[place] for place in epoch.arguments), 0
        )
        variables |= dict.fromkeys(epoch.variables, greatest + headroom + 1)
        arguments |= dict.fromkeys(epoch.arguments, greatest + headroom + 1)
    raised = replace(model.caps, variables=variables, arguments=arguments)
    shifted_variables = {place for epoch in epochs for place in epoch.variables}
    shifted_arguments = {place for epoch in epochs for place in epoch.arguments}
    raised_model = replace(model, caps=raised)
    results = find_dead_messages(
        raised_model, frozenset((*shifted_variables, *shifted_arguments)), until, covers=covers
    )
    return tuple(
        dead if dead.left_out else _lower_dead_messages(model, dead, shifted_variables, shifted_arguments)
        for dead in results
    )


def _lower_dead_messages(
    model: Model, of: DeadMessages, variables: set[tuple[str, str]], arguments: set[tuple[str, int]]
) -> DeadMessages:
    """Translate dead messages for numbers that start at 1 to numbers that start at 0."""
    shifted = [(of.kind, name) in variables for name in of.variables]
    domains = tuple(
        tuple(range(model.caps.variables[of.kind, name] + 1)) if is_shifted else domain
        for name, domain, is_shifted in zip(of.variables, of.domains, shifted, strict=True)
    )
    dead: dict[tuple[int, tuple[Value, ...]], frozenset[Packet]] = {}
    lower_packet = cache(partial(_lower_packet, model, arguments=arguments))

    @cache
    def lower_packets(packets: frozenset[Packet]) -> frozenset[Packet]:
        return frozenset(packet for packet in map(lower_packet, packets) if packet is not None)

    for (receiver, values), packets in of.dead.items():
        if any(isinstance(value, UnknownAbove) for value in values):
            continue
        lower = tuple(v - 1 if is_shifted else v for v, is_shifted in zip(values, shifted, strict=True))
        if all(value in domain for value, domain in zip(lower, domains, strict=True)):
            dead[receiver, lower] = lower_packets(packets)
    return DeadMessages(of.kind, of.variables, domains, dead)


def _lower_packet(model: Model, packet: Packet, arguments: set[tuple[str, int]]) -> Packet | None:
    values = []
    for position, value in enumerate(packet.arguments):
        place = packet.message, position
        if place in arguments:
            if isinstance(value, UnknownAbove):
                return None
            value -= 1
            if not 0 <= value <= model.caps.arguments[place]:
                return None
        values.append(value)
    return packet._replace(arguments=tuple(values))
