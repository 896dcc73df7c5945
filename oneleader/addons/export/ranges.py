"""Compute the ranges of the numbers that can occur during a step, by interval analysis.

A bound applies only to the result of a step, so a variable may exceed it in the middle of one. An export to a language
with range types needs to know by how much, and which range checks can never fail. The handlers are interpreted
abstractly over intervals. This terminates because every loop in the language is bounded, and the result is an
over-approximation.
"""

from collections.abc import Iterable
from dataclasses import dataclass, field
from typing import assert_never

from oneleader.addons.export.instance import find_start_handlers
from oneleader.spec import protocol as ir
from oneleader.spec.analysis.intervals import ZERO_INTERVAL, Interval, hull, initial_interval, interval_of
from oneleader.spec.immutable import immutable
from oneleader.spec.instance import Instance
from oneleader.spec.traversal import inline_definitions, walk_expression
from oneleader.spec.types import IntType, NatType, NumberType, Type, find_numeric_type, kind_of

type Numeric = NatType | IntType | NumberType
type Environment = dict[str, Interval]
"""The intervals of the running process's numeric variables."""


@dataclass
class Ranges:
    """The result of the interval analysis.

    Attributes:
        between_steps: The values of each variable between steps.
        stored: The values of each variable at any moment.
        sent: The values of each message argument before its range is checked.
        arriving: The values of each argument of a message in flight.
        assigned: The values that each assignment stores, before their range is checked.
        passed: The values of each procedure argument, before their range is checked.
        all: An interval that contains every number in the export.
    """

    instance: Instance
    between_steps: dict[tuple[str, str], Interval] = field(default_factory=dict)
    stored: dict[tuple[str, str], Interval] = field(default_factory=dict)
    sent: dict[tuple[str, int], Interval] = field(default_factory=dict)
    arriving: dict[tuple[str, int], Interval] = field(default_factory=dict)
    assigned: dict[tuple[str, ir.Assign], Interval] = field(default_factory=dict)
    passed: dict[tuple[str, int], Interval] = field(default_factory=dict)
    locals: dict[int, Interval] = field(default_factory=dict)
    token: Interval = (0, 0)
    all: Interval = (0, 1)


def infer_ranges(instance: Instance) -> Ranges:
    """Interpret every handler over intervals, and return the resulting ranges."""
    result = Ranges(instance)
    protocol = instance.protocol
    initial: dict[str, Environment] = {}
    for kind in protocol.kinds:
        initial[kind.name] = {}
        for variable in kind.variables:
            if find_numeric_type(variable.type) is not None:
                initial[kind.name][variable.name] = initial_interval(variable)
        initial[kind.name] = _join_environments(
            [initial[kind.name], *_run_handlers(find_start_handlers(protocol, kind.name), initial[kind.name], result)]
        )
    for kind in protocol.kinds:
        for variable in kind.variables:
            type_ = find_numeric_type(variable.type)
            if type_ is not None:
                cap = hull(
                    _get_declared_range(type_, instance.caps.variables.get((kind.name, variable.name), 0)), (0, 0)
                )
                cap = _get_declared_range(type_, cap[1])
                result.between_steps[kind.name, variable.name] = hull(cap, initial[kind.name][variable.name])
                _widen(result.stored, (kind.name, variable.name), result.between_steps[kind.name, variable.name])
    for message in protocol.messages:
        for position, (_, kind_of_number) in enumerate(message.parameters):
            type_ = find_numeric_type(kind_of_number)
            if type_ is not None:
                cap = _get_declared_range(type_, instance.caps.arguments.get((message.name, position), 0))
                # Initialization runs even if it exceeds a bound, so its messages are in flight.
                initially_sent = result.sent.get((message.name, position), cap)
                result.arriving[message.name, position] = hull(cap, _clip(initially_sent, type_))
    for kind in protocol.kinds:
        kept = {
            v.name: result.between_steps[kind.name, v.name]
            for v in kind.variables
            if (kind.name, v.name) in result.between_steps
        }
        _run_handlers((h for h in protocol.handlers if h.kind == kind.name), kept, result)
    _analyze_properties(result)
    for interval in (
        *result.stored.values(),
        *result.arriving.values(),
        *result.sent.values(),
        *result.locals.values(),
    ):
        result.all = hull(result.all, interval)
    result.all = hull(result.all, (0, max((*instance.sizes, instance.channel, 1))))
    return result


def _analyze_properties(result: Ranges) -> None:
    """Widen the ranges to cover the numbers that properties and the `leader` declaration compute."""
    protocol = result.instance.protocol
    if protocol.leader is not None:
        kind = protocol.leader.kind
        _record_numbers(protocol.leader.condition, kind, {}, result)
        token = _evaluate(inline_definitions(protocol.leader.token, protocol), kind, {}, result)
        result.token = (min(token[0], 0), max(result.instance.caps.token, min(token[1], 0)))
        if protocol.leader.elected_by is not None:
            _record_numbers(protocol.leader.elected_by, kind, {}, result)
    for prop in protocol.properties:
        for expression in (prop.expression, *([prop.then] if prop.then is not None else [])):
            for part in walk_expression(expression):
                _bind(part, result)
            _record_numbers(expression, prop.about or "", {}, result)


def _bind(part: ir.Expression, result: Ranges) -> None:
    """Record the ranges of the locals that a quantifier over messages or past leaders binds."""
    match part:
        case ir.MessageQuantification(_, message, parameters, _, _, _, later):
            for name, locals_ in ((message, parameters), *((later,) if later is not None else ())):
                for position, local in enumerate(locals_):
                    if (name, position) in result.arriving:
                        _widen(result.locals, local.identity, result.arriving[name, position])
        case ir.LeaderQuantification(_, _, token):
            _widen(result.locals, token.identity, result.token)
        case _:
            pass


def _run_handlers(handlers: Iterable[ir.Handler], before: Environment, result: Ranges) -> list[Environment]:
    after = []
    for handler in handlers:
        environment = dict(before)
        match handler.event:
            case ir.OnMessage(message, parameters, _):
                for position, parameter in enumerate(parameters):
                    if (message, position) in result.arriving:
                        _widen(result.locals, parameter.identity, result.arriving[message, position])
            case ir.OnInput(_, parameters):
                for parameter, tried in zip(parameters, result.instance.argument_types[handler.event], strict=True):
                    type_ = find_numeric_type(tried)
                    if isinstance(type_, IntType):
                        _widen(result.locals, parameter.identity, (type_.low, type_.high))
            case ir.OnStart() | ir.OnTimeout() | ir.OnAction():
                pass
            case _:
                assert_never(handler.event)
        if handler.guard is not None:
            _record_numbers(handler.guard, handler.kind, environment, result)
        after.append(_run_statements(handler.body, handler.kind, environment, result))
    return after


def _run_statements(
    statements: tuple[ir.Statement, ...], kind: str, environment: Environment, result: Ranges
) -> Environment:
    protocol = result.instance.protocol
    for statement in statements:
        match statement:
            case ir.If():
                arms = []
                for arm in statement.arms:
                    if arm.condition is not None:
                        _record_numbers(arm.condition, kind, environment, result)
                    arms.append(_run_statements(arm.body, kind, dict(environment), result))
                if all(arm.condition is not None for arm in statement.arms):
                    arms.append(environment)
                environment = _join_environments(arms)
            case ir.For():
                _record_numbers(statement.domain, kind, environment, result)
                for _ in range(result.instance.size(kind_of(statement.domain.type))):
                    environment = _join_environments(
                        [environment, _run_statements(statement.body, kind, dict(environment), result)]
                    )
            case ir.Assign():
                _record_numbers(statement.value, kind, environment, result)
                if statement.key is not None:
                    _record_numbers(statement.key, kind, environment, result)
                if find_numeric_type(statement.value.type) is not None and statement.variable in environment:
                    _assign(statement, kind, environment, result)
            case ir.Let():
                _record_numbers(statement.value, kind, environment, result)
                if find_numeric_type(statement.value.type) is not None:
                    _widen(
                        result.locals, statement.local.identity, _evaluate(statement.value, kind, environment, result)
                    )
            case ir.Call():
                procedure = protocol.procedure(statement.procedure)
                for parameter, argument in zip(procedure.parameters, statement.arguments, strict=True):
                    _record_numbers(argument, kind, environment, result)
                    type_ = find_numeric_type(parameter.type)
                    if type_ is not None:
                        value_range = _evaluate(argument, kind, environment, result)
                        _widen(result.passed, (procedure.name, parameter.identity), value_range)
                        _widen(result.locals, parameter.identity, _clip(value_range, type_))
                environment = _run_statements(procedure.body, kind, environment, result)
            case ir.Send() | ir.Broadcast():
                for position, argument in enumerate(statement.arguments):
                    _record_numbers(argument, kind, environment, result)
                    if find_numeric_type(protocol.message(statement.message).parameters[position][1]) is not None:
                        value_range = _evaluate(argument, kind, environment, result)
                        _widen(result.sent, (statement.message, position), value_range)
            case ir.Assert():
                _record_numbers(statement.condition, kind, environment, result)
            case ir.Reset() | ir.Stop() | ir.Pass() | ir.Unreachable() | ir.Wait() | ir.Choose():
                pass
            case _:
                assert_never(statement)
    return environment


def _assign(statement: ir.Assign, kind: str, environment: Environment, result: Ranges) -> None:
    value_range = _evaluate(statement.value, kind, environment, result)
    _widen(result.assigned, (kind, statement), value_range)
    declared = result.instance.protocol.kind(kind).variable(statement.variable).type
    clipped = _clip(value_range, find_numeric_type(declared))
    _widen(result.stored, (kind, statement.variable), clipped)
    if statement.key is not None:
        clipped = hull(clipped, environment[statement.variable])
    environment[statement.variable] = clipped


def _record_numbers(expression: ir.Expression, kind: str, environment: Environment, result: Ranges) -> None:
    """Widen the overall range to cover every number that an expression computes."""
    for part in walk_expression(inline_definitions(expression, result.instance.protocol)):
        if isinstance(part, ir.Arithmetic | ir.Constant | ir.Size) and find_numeric_type(part.type) is not None:
            result.all = hull(result.all, _evaluate(part, kind, environment, result))


@immutable
class _IntervalContext:
    """The intervals of variables and locals as seen by a running process, for use by `interval_of`."""

    kind: str
    environment: Environment
    ranges: Ranges

    def local(self, local: ir.Local) -> Interval:
        return self.ranges.locals.get(local.identity, ZERO_INTERVAL)

    def variable(self, read: ir.Read) -> Interval:
        owner = kind_of(read.process.type)
        if owner == self.kind and read.variable in self.environment:
            return self.environment[read.variable]
        return self.ranges.between_steps.get((owner, read.variable), ZERO_INTERVAL)

    def call_interval(self, definition: ir.Apply) -> Interval:
        return interval_of(inline_definitions(definition, self.ranges.instance.protocol), self)

    def max_size(self, size: ir.Size) -> int:
        return self.ranges.instance.size(kind_of(size.set.type))


def _evaluate(expression: ir.Expression, kind: str, environment: Environment, result: Ranges) -> Interval:
    return interval_of(expression, _IntervalContext(kind, environment, result))


def exceeds_type(interval: Interval, type_: Numeric | None) -> bool:
    """Return whether the interval contains a number outside the type."""
    match type_:
        case IntType(low, high):
            return interval[0] < low or interval[1] > high
        case NatType():
            return interval[0] < 0
        case NumberType() | None:
            return False
        case _:
            assert_never(type_)


def _get_declared_range(type_: Type, cap: int) -> Interval:
    return (type_.low, type_.high) if isinstance(type_, IntType) else (0, cap)


def _clip(interval: Interval, type_: Numeric | None) -> Interval:
    """Restrict an interval to the values that pass the type's range check."""
    match type_:
        case IntType(low, high):
            return min(max(interval[0], low), high), max(min(interval[1], high), low)
        case NatType():
            return max(interval[0], 0), max(interval[1], 0)
        case NumberType() | None:
            return interval
        case _:
            assert_never(type_)


def _join_environments(environments: list[Environment]) -> Environment:
    joined = dict(environments[0])
    for environment in environments[1:]:
        joined = {name: hull(joined[name], interval) for name, interval in environment.items()}
    return joined


def _widen[Key](known: dict[Key, Interval], key: Key, interval: Interval) -> None:
    known[key] = hull(known[key], interval) if key in known else interval
