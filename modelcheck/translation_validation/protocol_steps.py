"""Compute the symbolic effect of a step according to the spec, for comparison with generated Python."""

from collections.abc import Mapping, Sequence
from dataclasses import replace

from oneleader.modelcheck.proof.trusted.encode.expressions import encode_condition
from oneleader.modelcheck.proof.trusted.encode.logic import (
    FALSE,
    TRUE,
    Term,
    choice,
    conjunction,
    disjunction,
    negation,
)
from oneleader.modelcheck.proof.trusted.encode.setting import Setting, base_view
from oneleader.modelcheck.proof.trusted.encode.transitions.handler_paths import (
    HandlerState,
    SendEffect,
    begin_handler,
    execute,
)
from oneleader.modelcheck.proof.trusted.encode.values import Entries, Symbolic, as_term, merge_values
from oneleader.spec import protocol as ir
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Protocol
from oneleader.spec.types import NAT


@immutable
class SymbolicResult:
    """The symbolic result of one of the spec's steps."""

    taken: Term
    fails: Term
    values: Mapping[str, Symbolic]
    armed: Mapping[str, Term]
    sent: tuple[SendEffect, ...]
    timers: Mapping[str, tuple[Term, ...]]
    """For each timer, the conditions that its last operation was a reset, that it was a stop, that it counts from
    now, and that it counts from each timer's earlier origin, in declaration order.
    Like `armed`, it leaves out indexed timers.
    """
    elements: Mapping[tuple[str, Term], tuple[Term, Term]]
    """For each element of an indexed timer, the conditions that its last operation was a reset, and a stop."""


def execute_event(
    setting: Setting, kind: str, event: ir.Event, me: Term, given: Mapping[int, Symbolic]
) -> SymbolicResult:
    """Execute the first handler of an event whose guard holds. `given` has the event's arguments by position."""
    setting = replace(setting, protocol=_instrument(setting.protocol, kind))
    begun = begin_handler(setting, base_view(setting), kind, me)
    result = _execute_handlers(begun, event, given)
    elements = {}
    for variable in setting.kinds[kind].variables:
        if variable.arms is not None and isinstance(flags := begun.values[variable.name], Entries):
            # No handler reads these flags. So an element was reset if it ends up armed although none was, and the
            # other way round.
            starts = Entries(flags.key, lambda _: FALSE), Entries(flags.key, lambda _: TRUE)
            runs = (replace(begun, values={**begun.values, variable.name: start}) for start in starts)
            from_none, from_all = (_execute_handlers(run, event, given).values[variable.name] for run in runs)
            assert isinstance(from_none, Entries) and isinstance(from_all, Entries)
            for key in setting.processes[flags.key]:
                elements[variable.arms, key] = as_term(from_none.at(key)), negation(as_term(from_all.at(key)))
    return replace(result, elements=elements)


def _list_single_timers(protocol: Protocol, kind: str) -> list[str]:
    return [timer.name for timer in protocol.kind(kind).timers if timer.index is None]


def _execute_handlers(begun: HandlerState, event: ir.Event, given: Mapping[int, Symbolic]) -> SymbolicResult:
    setting, kind = begun.setting, begun.kind
    timers = _list_single_timers(setting.protocol, kind)
    notes = {note: FALSE for timer in timers for note in (*_notes(timer), *_origins(timer, timers))}
    notes |= {f"{timer}/from/{timer}": TRUE for timer in timers}
    begun = replace(begun, armed={**begun.armed, **notes})
    if isinstance(event, ir.OnTimeout):
        begun = replace(begun, armed={**begun.armed, event.timer: FALSE})
    passed: Term = TRUE
    ends: list[tuple[Term, HandlerState]] = []
    for handler in handlers_of(setting.protocol, kind, event):
        run = replace(begun, locals=_bind_parameters(handler, event, given))
        guard = TRUE if handler.guard is None else encode_condition(handler.guard, run.scope())
        when = conjunction((passed, guard))
        ends.append((when, execute(handler.body, replace(run, path=when))))
        passed = conjunction((passed, negation(guard)))
    values, armed = dict(begun.values), dict(begun.armed)
    for when, end in ends:
        values = {name: merge_values(when, end.values[name], old) for name, old in values.items()}
        armed = {name: choice(when, end.armed[name], old) for name, old in armed.items()}
    fails = disjunction(end.fails for _, end in ends)
    done = {timer: tuple(armed.pop(n) for n in (*_notes(timer), *_origins(timer, timers))) for timer in timers}
    sent = tuple(send for _, end in ends for send in end.sent)
    return SymbolicResult(negation(passed), fails, values, {timer: armed[timer] for timer in timers}, sent, done, {})


def _notes(timer: str) -> tuple[str, str]:
    """Return the ghost timers that record a last reset and a last stop. A slash cannot occur in a spec's names."""
    return f"{timer}/reset", f"{timer}/stopped"


def _origins(timer: str, timers: Sequence[str]) -> tuple[str, ...]:
    """Return the ghost timers that record a timer's origin; see `SymbolicResult.timers`."""
    return f"{timer}/from/", *(f"{timer}/from/{other}" for other in timers)


def _instrument(protocol: Protocol, kind: str) -> Protocol:
    """Instrument timer statements with ghost timers, because the state does not show that an armed timer was reset."""
    timers = _list_single_timers(protocol, kind)
    return replace(
        protocol,
        handlers=tuple(replace(handler, body=_with_notes(handler.body, timers)) for handler in protocol.handlers),
        procedures=tuple(
            replace(procedure, body=_with_notes(procedure.body, timers)) for procedure in protocol.procedures
        ),
    )


def _with_notes(statements: tuple[ir.Statement, ...], timers: Sequence[str]) -> tuple[ir.Statement, ...]:
    result: list[ir.Statement] = []
    for statement in statements:
        match statement:
            case ir.If(arms):
                arms = tuple(replace(arm, body=_with_notes(arm.body, timers)) for arm in arms)
                result.append(replace(statement, arms=arms))
            case ir.For(_, _, body):
                result.append(replace(statement, body=_with_notes(body, timers)))
            case ir.Reset(timer, span, since):
                reset, stopped = _notes(timer)
                result += [statement, ir.Reset(reset, span), ir.Stop(stopped, span)]
                if since is None:
                    now, *earlier = _origins(timer, timers)
                    result += [ir.Reset(now, span), *(ir.Stop(note, span) for note in earlier)]
            case ir.Stop(timer):
                reset, stopped = _notes(timer)
                result += [statement, ir.Reset(stopped, statement.span), ir.Stop(reset, statement.span)]
            case _:
                result.append(statement)
    return tuple(result)


def handlers_of(protocol: Protocol, kind: str, event: ir.Event) -> list[ir.Handler]:
    expected = strip_bindings(event)
    return [h for h in protocol.handlers if h.kind == kind and strip_bindings(h.event) == expected]


def strip_bindings(event: ir.Event) -> ir.Event:
    """Return an event without the names that a handler binds to its arguments."""
    match event:
        case ir.OnMessage(message):
            return make_message_event(message)
        case ir.OnInput(name):
            return ir.OnInput(name, ())
        case _:
            return event


def make_message_event(message: str) -> ir.OnMessage:
    """Return the event of receiving any message with the given name."""
    return ir.OnMessage(message, (), ir.Local(0, "", NAT))


def _bind_parameters(handler: ir.Handler, event: ir.Event, given: Mapping[int, Symbolic]) -> dict[int, Symbolic]:
    """Bind a handler's parameters to `given`, which is indexed by position. A message's sender comes last."""
    if isinstance(handler.event, ir.OnMessage):
        locals_ = [*handler.event.parameters, handler.event.sender]
    elif isinstance(handler.event, ir.OnInput):
        locals_ = [*handler.event.parameters]
    else:
        locals_ = [choice.local for choice in handler.choices]  # The index of an indexed timer.
    return {local.identity: given[position] for position, local in enumerate(locals_)}
