"""Find the `given` numbers whose order is all that matters, so that one assignment can stand for many.

Values flow between variables, messages and parameters. If those of a constant are only copied and compared, then
renumbering them turns each run into another run, and preserves every property. The renumbering must keep their order,
and must not move a value across a *threshold*: a literal that it meets, or the end of a range that it is stored in.
"""

from collections import defaultdict
from collections.abc import Hashable, Iterable, Iterator
from typing import assert_never

from oneleader.modelcheck.semantics.initial_states import Beginning, Thresholds
from oneleader.spec import protocol as ir
from oneleader.spec.instance import Caps
from oneleader.spec.traversal import find_nodes, list_statements, walk_nodes
from oneleader.spec.types import IntType, NatType, Type, Value, kind_of

COMPUTED = "computed"
"""The place of all numbers whose exact value may matter."""
type Flow = tuple[Hashable, Hashable]
"""Two places whose values meet. A place is a variable, an argument, a local, a result or another expression."""


def find_thresholds(protocol: ir.Protocol, caps: Caps) -> Thresholds:
    """Return the thresholds of each constant that is only compared."""
    constants = {
        (kind.name, variable.name)
        for kind in protocol.kinds
        for variable in kind.variables
        if variable.given is not None and isinstance(variable.type, IntType | NatType)
    }
    if not constants:
        return {}
    marks = list(_iter_marks(protocol))
    thresholds = {}
    for constant, places in _find_connected(constants, _iter_flows(protocol)).items():
        # Liveness checks raise the bound of a variable, so that bound is no fixed threshold.
        if places.isdisjoint({COMPUTED, *constants, *caps.declared} - {constant}):
            thresholds[constant] = tuple(sorted({mark for place, own in marks if place in places for mark in own}))
    return thresholds


def find_related_numbers(protocol: ir.Protocol, given: Beginning) -> dict[tuple[str, str] | int, frozenset[int]]:
    """Return the fixed numbers that each variable meets, even through copies and sums.

    The result also has an entry for the identity of each parameter of an input.
    """
    expressions = _list_expressions(protocol)
    flows = [flow for flow in _iter_flows(protocol) if COMPUTED not in flow]
    for node in expressions:
        if isinstance(node, ir.Arithmetic) and node.operator is not ir.Operator.TIMES:
            flows += _join(_locate(node), node.left, node.right)
    initial = {(kind.name, item.name): item.initial for kind in protocol.kinds for item in kind.variables}
    values: list[tuple[Hashable, Value]] = [*initial.items(), *((place, v) for place, own in given for v in own)]
    values += [(_locate(node), node.value) for node in expressions if isinstance(node, ir.Constant)]
    keys: dict[Hashable, tuple[str, str] | int] = {place: place for place in initial}
    for event in find_nodes(protocol.handlers, ir.OnInput):
        keys |= {_locate(parameter): parameter.identity for parameter in event.parameters}
    return {
        keys[start]: frozenset(value for place, value in values if type(value) is int and place in places)
        for start, places in _find_connected(keys, flows).items()
    }


def _find_connected[Place: Hashable](starts: Iterable[Place], flows: Iterable[Flow]) -> dict[Place, set[Hashable]]:
    """Return the places that the flows connect with each of the `starts`."""
    neighbours: dict[Hashable, set[Hashable]] = defaultdict(set)
    for one, other in flows:
        neighbours[one].add(other)
        neighbours[other].add(one)
    connected: dict[Place, set[Hashable]] = {start: {start} for start in starts}
    for places in connected.values():
        while added := {other for place in places for other in neighbours[place]} - places:
            places |= added
    return connected


def _list_expressions(protocol: ir.Protocol) -> list[ir.Expression]:
    return [node for node in walk_nodes(protocol) if isinstance(node, ir.Expression)]


def _locate(expression: ir.Expression) -> Hashable:
    if isinstance(expression, ir.Read):
        return kind_of(expression.process.type), expression.variable
    return ("local", "", expression.identity) if isinstance(expression, ir.Local) else id(expression)


def _iter_marks(protocol: ir.Protocol) -> Iterator[tuple[Hashable, list[int]]]:
    """Yield the thresholds that the type or the fixed value of each place contributes."""
    for kind in protocol.kinds:
        for variable in kind.variables:
            yield (kind.name, variable.name), _list_marks(variable.type, None if variable.given else variable.initial)
    for message in protocol.messages:
        for position, (_, type_) in enumerate(message.parameters):
            yield (message.name, position), _list_marks(type_, None)
    for node in _list_expressions(protocol):
        yield _locate(node), _list_marks(node.type, node.value if isinstance(node, ir.Constant) else None)


def _list_marks(type_: Type, value: Value) -> list[int]:
    marks = [mark for numbers in find_nodes(type_, IntType) for mark in (numbers.low, numbers.high + 1)]
    marks += [0 for _ in find_nodes(type_, NatType)]
    return [*marks, value, value + 1] if isinstance(value, int) else marks


def _iter_flows(protocol: ir.Protocol) -> Iterator[Flow]:
    for expression in _list_expressions(protocol):
        yield from _list_expression_flows(protocol, expression)
    for routine in protocol.routines:
        for statement in list_statements(routine.body):
            yield from _list_statement_flows(protocol, routine.kind, statement)
    for handler in protocol.handlers:
        match handler.event:
            case ir.OnMessage(message, parameters):
                yield from _pass_in_message(message, parameters)
            case ir.OnInput(_, parameters):  # An argument can lie in a gap between two constants.
                yield from _join(COMPUTED, *parameters)
            case ir.OnStart() | ir.OnTimeout() | ir.OnAction():
                pass
            case _:
                assert_never(handler.event)
    if protocol.leader is not None:
        yield from _join(COMPUTED, protocol.leader.token)
    for clock in () if protocol.clocks is None else protocol.clocks.timers:
        yield COMPUTED, (clock.kind, clock.variable)


def _list_expression_flows(protocol: ir.Protocol, node: ir.Expression) -> list[Flow]:
    match node:
        case ir.Compare(_, left, right):
            return _join(_locate(left), right)
        case ir.OneOf(value, alternatives):
            return _join(_locate(value), *alternatives)
        case ir.Entry(operand) | ir.Next(operand):
            return _join(_locate(node), operand)
        case ir.Conditional(_, yes, no):
            return _join(_locate(node), yes, no)
        case ir.Arithmetic(operator, left, right):
            is_choice = operator in (ir.Operator.MINIMUM, ir.Operator.MAXIMUM)
            return _join(_locate(node) if is_choice else COMPUTED, node, left, right)
        case ir.Size() | ir.ElapsedTicks():
            return _join(COMPUTED, node)
        case ir.LeaderQuantification(token=token):
            return _join(COMPUTED, token)
        case ir.Apply(name, _, arguments):
            definition = protocol.definition(name)
            return _join(_locate(node), definition.body) + _pair(definition.parameters, arguments)
        case ir.MessageQuantification(message=message, parameters=parameters, later=later):
            return _pass_in_message(message, parameters) + ([] if later is None else _pass_in_message(*later))
        case ir.Constant() | ir.Local() | ir.Read() | ir.Self() | ir.Neighbour() | ir.Not() | ir.Logical():
            return []
        case ir.Member() | ir.Subset() | ir.SetOf() | ir.Everyone() | ir.Comprehension() | ir.SetOperation():
            return []  # A set contains only processes.
        case ir.Quantification() | ir.IsArmed() | ir.IsUp() | ir.IsPaused():
            return []
        case _:
            assert_never(node)


def _list_statement_flows(protocol: ir.Protocol, kind: str, statement: ir.Statement) -> list[Flow]:
    match statement:
        case ir.Assign(variable, _, value):
            return _join((kind, variable), value)
        case ir.Send(message, arguments) | ir.Broadcast(message, arguments):
            return _pass_in_message(message, arguments)
        case ir.Let(local, value):
            return _join(_locate(local), value)
        case ir.Call(name, arguments):
            return _pair(protocol.procedure(name).parameters, arguments)
        case ir.If() | ir.For() | ir.Choose() | ir.Reset() | ir.Stop():
            return []
        case ir.Pass() | ir.Assert() | ir.Unreachable() | ir.Wait():
            return []
        case _:
            assert_never(statement)


def _join(place: Hashable, *expressions: ir.Expression) -> list[Flow]:
    return [(place, _locate(expression)) for expression in expressions]


def _pair(parameters: Iterable[ir.Local], arguments: Iterable[ir.Expression]) -> list[Flow]:
    return list(zip(map(_locate, parameters), map(_locate, arguments), strict=True))


def _pass_in_message(message: str, arguments: Iterable[ir.Expression]) -> list[Flow]:
    return [((message, position), _locate(argument)) for position, argument in enumerate(arguments)]
