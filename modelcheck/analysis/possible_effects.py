"""Over-approximate the effects of a handler on a partly unknown local state, by abstract interpretation.

A `nat` is tracked exactly only up to `AbstractPath.exact_up_to`, and by default not at all. Other values can be
`UNKNOWN` too. An unknown condition can go either way, and an unknown receiver can be any process.
"""

from dataclasses import replace
from typing import assert_never

from oneleader.modelcheck.analysis.partial_eval import UNKNOWN, KnownScope, evaluate_partially
from oneleader.modelcheck.semantics.evaluate import Scope, evaluate
from oneleader.modelcheck.semantics.model import Model, Name, Packet
from oneleader.spec import protocol as ir
from oneleader.spec.immutable import immutable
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
    in_range,
    kind_of,
)

MAX_PATHS = 20_000
"""The maximum number of paths through a handler."""


class AnalysisLimitError(Exception):
    """The analysis exceeded its size limit."""


@immutable
class AbstractPath:
    """One abstract path through a handler.

    `values` may contain `UNKNOWN`, `locals` holds only the known locals, and `sent` lists the packets sent so far.
    """

    me: Name
    values: tuple[Value, ...]
    armed: tuple[bool, ...]
    locals: dict[int, Value]
    sent: tuple[Packet, ...] = ()
    exact_up_to: int = -1
    """The largest `nat` that is stored or sent exactly. Larger ones are widened to `UNKNOWN`."""


def execute_abstractly(
    model: Model, statements: tuple[ir.Statement, ...], runs: list[AbstractPath]
) -> list[AbstractPath]:
    """Return all possible results of executing `statements` from `runs`. Raises AnalysisLimitError."""
    for statement in statements:
        runs = [after for run in runs for after in _run_statement(model, statement, run)]
        if len(runs) > MAX_PATHS:
            raise AnalysisLimitError
    return runs


def _run_statement(model: Model, statement: ir.Statement, run: AbstractPath) -> list[AbstractPath]:
    match statement:
        case ir.If(arms):
            results: list[AbstractPath] = []
            for arm in arms:
                truth = True if arm.condition is None else evaluate_if_known(model, arm.condition, run)
                if truth is not False:
                    results += execute_abstractly(model, arm.body, [run])
                if truth is True:
                    return results
            return [*results, run]
        case ir.Let(local, value):
            return [bind_local(run, local.identity, evaluate_if_known(model, value, run))]
        case ir.For(variable, domain, body):
            return _run_for(model, variable.identity, domain, body, run)
        case ir.Call(name, arguments):
            procedure = model.procedures[name]
            given = [evaluate_if_known(model, argument, run) for argument in arguments]
            for parameter, value in zip(procedure.parameters, given, strict=True):
                run = bind_local(run, parameter.identity, value)
            return execute_abstractly(model, procedure.body, [run])
        case ir.Assign():
            return _run_assign(model, statement, run)
        case ir.Send(message, arguments, receiver):
            return [_send_to_all(model, message, arguments, _possible_receivers(model, message, receiver, run), run)]
        case ir.Broadcast(message, arguments):
            others = [name for name in _possible_receivers(model, message, None, run) if name != run.me]
            return [_send_to_all(model, message, arguments, others, run)]
        case ir.Reset(timer) | ir.Stop(timer):
            position = model.timer_index[run.me.kind, timer]
            return [replace(run, armed=with_entry(run.armed, position, isinstance(statement, ir.Reset)))]
        case ir.Assert(condition):
            return [] if evaluate_if_known(model, condition, run) is False else [run]
        case ir.Unreachable():
            return []
        case ir.Pass() | ir.Wait() | ir.Choose():
            return [run]
        case _:
            assert_never(statement)


def _run_for(
    model: Model, variable: int, domain: ir.Expression, body: tuple[ir.Statement, ...], run: AbstractPath
) -> list[AbstractPath]:
    elements = evaluate_if_known(model, domain, run)
    runs = [run]
    if elements is not UNKNOWN:
        for element in sorted(elements):
            runs = execute_abstractly(model, body, [bind_local(previous, variable, element) for previous in runs])
        return runs
    for element in range(model.size(kind_of(domain.type))):
        runs += execute_abstractly(model, body, [bind_local(previous, variable, element) for previous in runs])
    return runs


def _run_assign(model: Model, statement: ir.Assign, run: AbstractPath) -> list[AbstractPath]:
    index = model.variable_index[run.me.kind, statement.variable]
    type_ = model.kinds[run.me.kind].variables[index].type
    value = evaluate_if_known(model, statement.value, run)
    is_entry = isinstance(type_, MapType) and not (statement.key is None and isinstance(statement.value.type, MapType))
    stored = type_.value if isinstance(type_, MapType) and is_entry else type_
    if value is not UNKNOWN and not in_range(value, stored):
        return []
    if isinstance(type_, MapType) and is_entry:
        value = _update_map(model, type_, statement, value, run)
    return [replace(run, values=with_entry(run.values, index, abstract_numbers(type_, value, run.exact_up_to)))]


def _update_map(model: Model, type_: MapType, statement: ir.Assign, value: Value, run: AbstractPath) -> Value:
    """Return the map with one entry set to `value`, or all entries if the assignment has no key."""
    if value is UNKNOWN:
        return UNKNOWN
    if statement.key is None:
        return (value,) * model.size(type_.key.kind)
    key = evaluate_if_known(model, statement.key, run)
    current = run.values[model.variable_index[run.me.kind, statement.variable]]
    return UNKNOWN if key is UNKNOWN or current is UNKNOWN else with_entry(current, key, value)


def _possible_receivers(model: Model, message: str, receiver: ir.Expression | None, run: AbstractPath) -> list[Name]:
    """Return the possible receivers, which are all processes of the receiving type if `receiver` is None or unknown."""
    kind = model.messages[message].receiver
    number: Value = UNKNOWN if receiver is None else evaluate_if_known(model, receiver, run)
    if number is UNKNOWN:
        return list(model.names[model.kind_index[kind]])
    return [] if number is None else [Name(kind, number)]


def _send_to_all(
    model: Model, message: str, arguments: tuple[ir.Expression, ...], receivers: list[Name], run: AbstractPath
) -> AbstractPath:
    types = [type_ for _, type_ in model.messages[message].parameters]
    values = tuple(
        abstract_numbers(type_, evaluate_if_known(model, argument, run), run.exact_up_to)
        for type_, argument in zip(types, arguments, strict=True)
    )
    return replace(run, sent=(*run.sent, *(Packet(message, run.me, receiver, values) for receiver in receivers)))


def evaluate_if_known(model: Model, expression: ir.Expression, run: AbstractPath) -> Value:
    """Return the value of an expression if it provably does not depend on unknown values, or else `UNKNOWN`."""
    index = model.variable_index

    def read(process: Name, variable: str) -> Value:
        if process != run.me:  # Only `quorum` reads another process, and only its constants.
            return model.given_to(process.kind, process.number, variable)
        value = run.values[index[process.kind, variable]]
        if value is UNKNOWN:
            raise KeyError(variable)
        return value

    try:
        return evaluate(expression, Scope(model, read, run.me, run.locals))
    except KeyError:  # The expression reads an unknown variable or local.
        pass
    match expression:
        case ir.Not(operand):
            value = evaluate_if_known(model, operand, run)
            return UNKNOWN if value is UNKNOWN else not value
        case ir.Logical(connective, left, right):
            return _eval_connective(
                connective, evaluate_if_known(model, left, run), evaluate_if_known(model, right, run)
            )
        case ir.Conditional(condition, yes, no):
            truth = evaluate_if_known(model, condition, run)
            if truth is not UNKNOWN:
                return evaluate_if_known(model, yes if truth else no, run)
            if_true, if_false = evaluate_if_known(model, yes, run), evaluate_if_known(model, no, run)
            return if_true if if_true is not UNKNOWN and if_false is not UNKNOWN and if_true == if_false else UNKNOWN
    variables = model.kinds[run.me.kind].variables
    known = {variable.name: value for variable, value in zip(variables, run.values, strict=True)}
    return evaluate_partially(expression, KnownScope(model, run.me, known, run.locals))


def abstract_numbers(type_: Type, value: Value, exact_up_to: int) -> Value:
    """Replace the unbounded numbers in a value with `UNKNOWN`, except for those from 0 to `exact_up_to`."""
    match type_:
        case NatType() | NumberType():
            return value if value is not UNKNOWN and 0 <= value <= exact_up_to else UNKNOWN
        case OptionType(inner):
            return None if value is None else abstract_numbers(inner, value, exact_up_to)
        case MapType(_, inner) if value is not UNKNOWN:
            entries = tuple(abstract_numbers(inner, entry, exact_up_to) for entry in value)
            return UNKNOWN if any(entry is UNKNOWN for entry in entries) else entries
        case BoolType() | EnumType() | IntType() | ProcessType() | SetType() | MapType():
            return value
        case _:
            assert_never(type_)


def with_entry(values: tuple[Value, ...], index: int, value: Value) -> tuple[Value, ...]:
    return (*values[:index], value, *values[index + 1 :])


def bind_local(run: AbstractPath, identity: int, value: Value) -> AbstractPath:
    """Return the run with a local bound to `value`, or with the local removed if the value is unknown."""
    locals_ = {key: current for key, current in run.locals.items() if key != identity}
    if value is not UNKNOWN:
        locals_[identity] = value
    return replace(run, locals=locals_)


def _eval_connective(connective: ir.Connective, left: Value, right: Value) -> Value:
    """Apply a connective to operands that may be `UNKNOWN`."""
    if connective is ir.Connective.IMPLIES:
        left = UNKNOWN if left is UNKNOWN else not left
    dominant = connective is not ir.Connective.AND  # The operand value that decides the result.
    if left is dominant or right is dominant:
        return dominant
    return UNKNOWN if left is UNKNOWN or right is UNKNOWN else not dominant
