"""Encode the transition relation, as one `Unit` for each handler, timer, action and fault.

A unit has constants for its parameters (the acting process, the sender and the message arguments), a guard, and a
definition of the new value of each symbol that it changes.
"""

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import replace
from itertools import islice
from typing import NamedTuple, assert_never

from oneleader.modelcheck.proof.trusted.encode.expressions import encode_condition, encode_expression
from oneleader.modelcheck.proof.trusted.encode.logic import (
    BOOL,
    TRUE,
    Term,
    apply,
    conjunction,
    disjunction,
    equal,
    negation,
)
from oneleader.modelcheck.proof.trusted.encode.setting import Setting, View, default_term
from oneleader.modelcheck.proof.trusted.encode.sorts import process_sort
from oneleader.modelcheck.proof.trusted.encode.transitions.clocks import encode_tick, has_run_long_enough
from oneleader.modelcheck.proof.trusted.encode.transitions.flags import is_able, may_receive
from oneleader.modelcheck.proof.trusted.encode.transitions.handler_paths import HandlerState, begin_handler, execute
from oneleader.modelcheck.proof.trusted.encode.transitions.in_flight import make_in_flight_message
from oneleader.modelcheck.proof.trusted.encode.transitions.outcomes import build_outcome
from oneleader.modelcheck.proof.trusted.encode.transitions.units import (
    Arrival,
    Changes,
    HandlerEffects,
    IntermediateState,
    Unit,
    actor_term,
    make_unit,
)
from oneleader.modelcheck.proof.trusted.encode.transitions.world import encode_environment_steps
from oneleader.modelcheck.proof.trusted.encode.values import (
    Members,
    Symbolic,
    as_members,
    encode_in_range,
    from_columns,
)
from oneleader.modelcheck.semantics.model import StepKind
from oneleader.spec.environment import DUPLICATION, MessageStep, steps_of_messages
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Handler, Message, OnAction, OnInput, OnMessage, OnTimeout, ProcessKind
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


def encode_steps(setting: Setting, before: View, *, is_unconditional: bool = False) -> tuple[Unit, ...]:
    """Encode every kind of step from the state `before`. Raises UnprovableError.

    If delivery `is_unconditional`, any message may arrive at a process that can act, whatever the network holds.
    """
    return tuple(_iter_units(IntermediateState(setting, before), is_unconditional))


def _iter_units(before: IntermediateState, is_unconditional: bool) -> Iterator[Unit]:
    protocol = before.setting.protocol
    for message in protocol.messages:
        steps = steps_of_messages(before.setting.network)
        yield from _encode_arrivals(before, message, [step for step in steps if step.arrives], is_unconditional)
        yield from (_encode_loss(before, message, step) for step in steps if not step.arrives)
    for kind in protocol.kinds:
        for timer in kind.timers:
            yield from _encode_timeouts(before, kind, timer.name)
        for handler in protocol.handlers:
            if handler.kind == kind.name and isinstance(handler.event, OnAction | OnInput):
                yield _encode_request(before, kind, handler)
    yield from encode_environment_steps(before)
    if protocol.clocks is not None:
        conditions, changes = encode_tick(before, protocol.clocks)
        yield make_unit(
            before,
            name="a tick passes",
            step=StepKind.TICK,
            kind=protocol.kinds[0].name,
            constants=(),
            enabled=(conditions,),
            outcome=HandlerEffects(None, changes),
        )


# Events --------------------------------------------------------------------------------------------------------------

type Known = Mapping[int, Symbolic]
"""The values that an event binds, by the identity of the handler's local."""


@immutable
class _Event:
    """An event at a process of type `kind`, which can occur if `enabled` holds.

    The changes in `at_once` apply before a handler runs. `unhandled` names the step in which no handler matches. If it
    is empty, there is no such step.
    """

    step: StepKind
    kind: str
    constants: tuple[Term, ...]
    enabled: tuple[Term, ...]
    at_once: Changes
    unhandled: str


def _dispatch_event(
    before: IntermediateState, event: _Event, handlers: Iterable[tuple[Handler, Known]], remark: str = ""
) -> Iterator[Unit]:
    """Yield a unit for each handler, and one for no match. The first handler whose guard holds runs."""
    entry_state = before.after(event.at_once)
    enabled = event.enabled
    for handler, bindings in handlers:
        run = replace(
            begin_handler(before.setting, entry_state.view, event.kind, actor_term(event.kind)), locals=bindings
        )
        guard = TRUE if handler.guard is None else encode_condition(handler.guard, run.scope())
        if handler.waits:
            enabled = (*enabled, negation(guard))
            continue
        run, chosen, conditions = _bind_choices(handler, run)
        outcome = build_outcome(execute(handler.body, run), entry_state, handler)
        outcome = replace(outcome, changes={**event.at_once, **outcome.changes})
        name = _describe_handler(before, handler) + remark
        constants = (*event.constants, *chosen)
        yield make_unit(before, name, event.step, event.kind, constants, (*enabled, guard, *conditions), outcome)
        enabled = (*enabled, negation(guard))
    if event.unhandled:
        outcome = HandlerEffects(None, event.at_once)
        yield make_unit(before, event.unhandled, event.step, event.kind, event.constants, enabled, outcome)


class _BoundChoices(NamedTuple):
    """A handler state whose choices are bound to new constants."""

    state: HandlerState
    constants: tuple[Term, ...]
    constraints: tuple[Term, ...]


def _bind_choices(handler: Handler, run: HandlerState) -> _BoundChoices:
    """Bind a handler's choices to new constants. Return the run, the constants and the constraints on them."""
    chosen: list[Term] = []
    conditions: list[Term] = []
    for number_, choice in enumerate(handler.choices, 1):
        domain = as_members(encode_expression(choice.domain, run.scope()))
        chosen.append(apply(run.setting.name_constant("chosen", number_), process_sort(domain.kind)))
        conditions.append(domain.has(chosen[-1]))
        run = replace(run, locals={**run.locals, choice.local.identity: chosen[-1]})
    return _BoundChoices(run, tuple(chosen), tuple(conditions))


def _describe_handler(before: IntermediateState, handler: Handler) -> str:
    return " ".join(before.setting.protocol.points[handler.point].label.split())


def _encode_arrivals(
    before: IntermediateState, message: Message, steps: list[MessageStep], is_unconditional: bool
) -> Iterator[Unit]:
    """Yield the units that deliver a message, which may also stay in flight."""
    setting = before.setting
    me = actor_term(message.receiver)
    parts = {name: len(setting.columns(type_)) for name, type_ in message.parameters}
    names = (
        f"{name}.{i + 1}" if column_count > 1 else name
        for name, column_count in parts.items()
        for i in range(column_count)
    )
    in_flight = make_in_flight_message(setting, message, me, tuple(names))
    columns = iter(in_flight.columns)
    carried = [from_columns(setting, tuple(islice(columns, parts[name])), type_) for name, type_ in message.parameters]
    handlers = []
    for handler in setting.protocol.handlers:
        if isinstance(handler.event, OnMessage) and handler.event.message == message.name:
            bindings = {p.identity: value for p, value in zip(handler.event.parameters, carried, strict=True)}
            handlers.append((handler, {**bindings, handler.event.sender.identity: in_flight.sender}))
    constants = (me, in_flight.sender, *in_flight.columns, *in_flight.position)
    enabled: tuple[Term, ...] = (is_able(before, message.receiver, me),)
    if not is_unconditional:
        is_reachable = may_receive(before, message, in_flight.sender, me)
        enabled = (in_flight.is_in_flight(before.view), is_reachable, in_flight.is_first(before))
    arrival = Arrival(message.name, in_flight.sender, in_flight.columns)
    for step in steps:
        taken = {} if step.stays else in_flight.encode_removal(before)
        unhandled = "" if step.stays else f"{message.name} arrives and no handler matches"
        event = _Event(StepKind(step.name), message.receiver, constants, enabled, taken, unhandled)
        units = _dispatch_event(before, event, handlers, " (and stays in flight)" if step is DUPLICATION else "")
        yield from (replace(unit, arrival=arrival) for unit in units)


def _encode_loss(before: IntermediateState, message: Message, step: MessageStep) -> Unit:
    setting = before.setting
    count = sum(len(setting.columns(type_)) for _, type_ in message.parameters)
    receiver = apply("receiver", process_sort(message.receiver))
    in_flight = make_in_flight_message(setting, message, receiver, tuple(str(i + 1) for i in range(count)))
    constants = (in_flight.sender, receiver, *in_flight.position, *in_flight.columns)
    name = f"{message.name} is lost"
    lost = HandlerEffects(None, in_flight.encode_removal(before))
    return make_unit(
        before, name, StepKind(step.name), message.receiver, constants, (in_flight.is_in_flight(before.view),), lost
    )


def _encode_timeouts(before: IntermediateState, kind: ProcessKind, timer: str) -> Iterator[Unit]:
    """Yield the units in which an armed timer fires and is disarmed."""
    me = actor_term(kind.name)
    symbol = f"{kind.name}/armed/{timer}"
    event = _Event(
        StepKind.TIMEOUT,
        kind.name,
        (me,),
        (
            before.view(symbol, (me,)),
            is_able(before, kind.name, me),
            has_run_long_enough(before, kind.name, timer, me),
        ),
        {symbol: lambda a: conjunction((before.view(symbol, a), negation(equal(a[0], me))))},
        f"{timer} fires at a {kind.name} and no handler matches",
    )
    handlers = [h for h in before.setting.protocol.handlers if h.kind == kind.name and h.event == OnTimeout(timer)]
    yield from _dispatch_event(before, event, [(handler, {}) for handler in handlers])


# Actions and inputs --------------------------------------------------------------------------------------------------


def _encode_request(before: IntermediateState, kind: ProcessKind, handler: Handler) -> Unit:
    """Encode an action, or an input with arbitrary arguments."""
    me = actor_term(kind.name)
    constants = [me]
    enabled = [is_able(before, kind.name, me)]
    bindings = dict[int, Symbolic]()
    for parameter in handler.event.parameters if isinstance(handler.event, OnInput) else ():
        parts, value, is_canonical = _encode_input_argument(before.setting, f"with/{parameter.name}", parameter.type)
        constants += parts
        bindings[parameter.identity] = value
        enabled += [is_canonical, encode_in_range(before.setting, value, parameter.type)]
    run = replace(begin_handler(before.setting, before.view, kind.name, me), locals=bindings)
    if handler.guard is not None:
        enabled.append(encode_condition(handler.guard, run.scope()))
    run, chosen, conditions = _bind_choices(handler, run)
    step = StepKind.INPUT if isinstance(handler.event, OnInput) else StepKind.ACTION
    outcome = build_outcome(execute(handler.body, run), before, handler)
    return make_unit(
        before,
        _describe_handler(before, handler),
        step,
        kind.name,
        (*constants, *chosen),
        (*enabled, *conditions),
        outcome,
    )


def _encode_input_argument(setting: Setting, name: str, type_: Type) -> tuple[tuple[Term, ...], Symbolic, Term]:
    """Return an input argument's constants, its value, and the condition that it is canonical
    (`values.encode_columns`).
    """
    match type_:
        case OptionType(ProcessType(kind)):
            chosen, given = apply(name, process_sort(kind)), apply(f"{name}.given", BOOL)
            return (chosen, given), Members(kind, lambda p: conjunction((given, equal(p, chosen)))), TRUE
        case OptionType(inner):
            parts = tuple(apply(f"{name}.{i}", sort) for i, sort in enumerate(setting.columns(type_)))
            return (
                parts,
                from_columns(setting, parts, type_),
                disjunction((parts[0], equal(parts[1], default_term(inner)))),
            )
        case SetType():
            parts = tuple(apply(f"{name}.{i}", sort) for i, sort in enumerate(setting.columns(type_)))
            return parts, from_columns(setting, parts, type_), TRUE
        case BoolType() | EnumType() | NatType() | IntType() | NumberType() | ProcessType() | MapType():
            part = apply(name, setting.sort_carried(type_))
            return (part,), part, TRUE
        case _:
            assert_never(type_)
