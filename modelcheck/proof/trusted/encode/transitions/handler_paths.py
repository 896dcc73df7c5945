"""Execute a handler symbolically, on all paths at once, merging the branches with if-then-else terms."""

from collections.abc import Callable, Mapping
from dataclasses import field, replace
from typing import assert_never

from oneleader.modelcheck.proof.trusted.encode import logic
from oneleader.modelcheck.proof.trusted.encode.expressions import Scope, encode_condition, encode_expression
from oneleader.modelcheck.proof.trusted.encode.numbers import has_difference, replace_differences
from oneleader.modelcheck.proof.trusted.encode.setting import Setting, View
from oneleader.modelcheck.proof.trusted.encode.sorts import process_sort
from oneleader.modelcheck.proof.trusted.encode.values import (
    Entries,
    Symbolic,
    as_members,
    as_term,
    coerce_to_type,
    convert_for_storage,
    encode_columns,
    encode_in_range,
    merge_values,
    read_variable,
)
from oneleader.spec import protocol as ir
from oneleader.spec.immutable import immutable
from oneleader.spec.types import IntType, MapType, OptionType, Type


@immutable
class SendEffect:
    """One `send` or `broadcast`.

    Both the condition `to` and the payload `carries` are functions of the receiver, because a `for` loop can send
    different values to different processes.
    """

    message: str
    to: Callable[[logic.Term], logic.Term]
    carries: Callable[[logic.Term], tuple[logic.Term, ...]]


@immutable
class HandlerState:
    """The symbolic state of a process inside a handler, under the path condition `path`.

    `fails` is the condition under which the step has hit a runtime error.
    """

    setting: Setting
    view: View
    kind: str
    me: logic.Term
    values: Mapping[str, Symbolic]
    armed: Mapping[str, logic.Term]
    locals: Mapping[int, Symbolic] = field(default_factory=dict)
    path: logic.Term = logic.TRUE
    sent: tuple[SendEffect, ...] = ()
    fails: logic.Term = logic.FALSE

    def scope(self) -> Scope:
        return Scope(self.setting, self.view, self.me, self.locals, self.values)

    def with_failure(self, when: logic.Term) -> HandlerState:
        return replace(self, fails=logic.disjunction((self.fails, logic.conjunction((self.path, when)))))


def begin_handler(setting: Setting, view: View, kind: str, me: logic.Term) -> HandlerState:
    """Read the variables and timers of the process `me` from a state."""
    declared = setting.kinds[kind]
    return HandlerState(
        setting,
        view,
        kind,
        me,
        {v.name: read_variable(setting, view, f"{kind}.{v.name}", v.type, (me,)) for v in declared.variables},
        {timer.name: view(f"{kind}/armed/{timer.name}", (me,)) for timer in declared.timers},
    )


def execute(statements: tuple[ir.Statement, ...], run: HandlerState) -> HandlerState:
    """Execute `statements` symbolically, and return the resulting state."""
    for statement in statements:
        run = _execute(statement, run)
    return run


def _execute(statement: ir.Statement, run: HandlerState) -> HandlerState:
    match statement:
        case ir.Assign():
            return _assign(statement, run)
        case ir.If():
            return _execute_if(statement, run)
        case ir.Send():
            receivers = as_members(encode_expression(statement.receiver, run.scope()))
            return _send(run, statement.message, receivers.has, statement)
        case ir.Broadcast():
            kind = run.setting.messages[statement.message].receiver
            others = (lambda p: logic.negation(logic.equal(p, run.me))) if kind == run.kind else (lambda _: logic.TRUE)
            return _send(run, statement.message, others, statement)
        case ir.Reset(timer, _, since):
            if since is None:
                return replace(run, armed={**run.armed, timer: logic.TRUE})
            # The conformance check records each timer's origin here; see `conformance.emitted.protocol_steps`.
            origin = f"{since}/from/"
            notes = {
                f"{timer}/from/{name.removeprefix(origin)}": term
                for name, term in run.armed.items()
                if name.startswith(origin)
            }
            return replace(
                run.with_failure(logic.negation(run.armed[since])), armed={**run.armed, timer: logic.TRUE, **notes}
            )
        case ir.Stop(timer):
            return replace(run, armed={**run.armed, timer: logic.FALSE})
        case ir.Let(local, value):
            return replace(run, locals={**run.locals, local.identity: encode_expression(value, run.scope())})
        case ir.For():
            return _execute_for(statement, run)
        case ir.Call():
            return _call(statement, run)
        case ir.Assert(claim):
            return run.with_failure(logic.negation(encode_condition(claim, run.scope())))
        case ir.Unreachable():
            return run.with_failure(logic.TRUE)
        case ir.Pass() | ir.Choose():
            return run  # The chosen value is a parameter of the step.
        case ir.Wait():
            raise TypeError("what waits is no step")
        case _:
            assert_never(statement)


def _assign(statement: ir.Assign, run: HandlerState) -> HandlerState:
    type_ = run.setting.kinds[run.kind].variable(statement.variable).type
    value = encode_expression(statement.value, run.scope())
    stored: Type = type_
    if isinstance(type_, MapType) and not isinstance(statement.value.type, MapType):
        stored = type_.value
    run = run.with_failure(logic.negation(encode_in_range(run.setting, coerce_to_type(value, stored), stored)))
    scalar = stored.of if isinstance(stored, OptionType) else stored
    is_signed = isinstance(scalar, IntType) and scalar.low < 0
    if run.setting.any_number and not is_signed and isinstance(value, logic.Term) and value.sort == logic.NUMBER:
        value = replace_differences(value) if has_difference(value) else value
    value = convert_for_storage(run.setting, coerce_to_type(value, stored), stored)
    if isinstance(type_, MapType) and stored is not type_:
        value = _assign_map_entry(run.values[statement.variable], statement, value, run)
    return replace(run, values={**run.values, statement.variable: value})


def _assign_map_entry(before: Symbolic, statement: ir.Assign, value: Symbolic, run: HandlerState) -> Symbolic:
    """Return the map after an assignment to one entry, or to all entries if there is no key."""
    assert isinstance(before, Entries)
    if statement.key is None:
        return Entries(before.key, lambda _: value)
    key = as_term(encode_expression(statement.key, run.scope()))
    return Entries(before.key, lambda other: merge_values(logic.equal(other, key), value, before.at(other)))


def _execute_if(statement: ir.If, run: HandlerState) -> HandlerState:
    """Execute each arm where its condition is the first to hold, and merge the results from the last arm up."""
    before = run
    remaining = run.path
    ends: list[tuple[logic.Term, HandlerState]] = []
    for arm in statement.arms:
        holds = logic.TRUE if arm.condition is None else encode_condition(arm.condition, before.scope())
        ends.append((holds, replace(before, path=logic.conjunction((remaining, holds)))))
        remaining = logic.conjunction((remaining, logic.negation(holds)))
    joined = before
    sent = list(before.sent)
    fails = [before.fails]
    after = [
        (holds, execute(arm.body, entry_state)) for arm, (holds, entry_state) in zip(statement.arms, ends, strict=True)
    ]
    for _, end in after:
        sent += end.sent[len(before.sent) :]
        fails.append(end.fails)
    for holds, end in reversed(after):
        joined = _merge_states(holds, end, joined)
    return replace(joined, locals=before.locals, path=before.path, sent=tuple(sent), fails=logic.disjunction(fails))


def _merge_states(holds: logic.Term, yes: HandlerState, no: HandlerState) -> HandlerState:
    values = {
        name: yes.values[name] if yes.values[name] is no.values[name] else merge_values(holds, yes.values[name], old)
        for name, old in no.values.items()
    }
    armed = {timer: logic.choice(holds, yes.armed[timer], old) for timer, old in no.armed.items()}
    return replace(no, values=values, armed=armed)


def _send(
    run: HandlerState, message: str, to: Callable[[logic.Term], logic.Term], statement: ir.Send | ir.Broadcast
) -> HandlerState:
    setting, path = run.setting, run.path
    payload: list[logic.Term] = []
    has_receiver = setting.some(setting.messages[message].receiver, to)
    for argument, (_, type_) in zip(statement.arguments, setting.messages[message].parameters, strict=True):
        value = coerce_to_type(encode_expression(argument, run.scope()), type_)
        # A value that is sent to nobody cannot be out of range.
        run = run.with_failure(
            logic.conjunction((has_receiver, logic.negation(encode_in_range(setting, value, type_))))
        )
        payload += encode_columns(setting, value, type_)
    sending = SendEffect(message, lambda p: logic.conjunction((path, to(p))), lambda _: tuple(payload))
    return replace(run, sent=(*run.sent, sending))


def _call(statement: ir.Call, run: HandlerState) -> HandlerState:
    procedure = run.setting.protocol.procedure(statement.procedure)
    bound: dict[int, Symbolic] = {}
    for parameter, argument in zip(procedure.parameters, statement.arguments, strict=True):
        value = coerce_to_type(encode_expression(argument, run.scope()), parameter.type)
        run = run.with_failure(logic.negation(encode_in_range(run.setting, value, parameter.type)))
        bound[parameter.identity] = value
    after = execute(procedure.body, replace(run, locals=bound))
    return replace(after, locals=run.locals)


def _execute_for(statement: ir.For, run: HandlerState) -> HandlerState:
    """Execute a `for` loop.

    The body sends only to the loop element and assigns only map entries at that element. Iterations are therefore
    independent, and the effect on an element is found by executing the body for it alone.
    """
    setting = run.setting
    domain = as_members(encode_expression(statement.domain, run.scope()))

    def body(element: logic.Term) -> HandlerState:
        entry_state = replace(
            run, locals={**run.locals, statement.variable.identity: element}, sent=(), fails=logic.FALSE
        )
        return execute(statement.body, replace(entry_state, path=logic.conjunction((run.path, domain.has(element)))))

    def update_map(name: str, before: Entries) -> Entries:
        def at(key: logic.Term) -> Symbolic:
            after = body(key).values[name]
            assert isinstance(after, Entries)
            return merge_values(domain.has(key), after.at(key), before.at(key))

        return Entries(before.key, at)

    anyone = setting.processes.get(domain.kind, (None,))[0]
    probe = body(anyone if anyone is not None else _some_process(domain.kind))
    values = dict(run.values)
    for name, after in probe.values.items():
        before = run.values[name]
        if after is not before:
            assert isinstance(before, Entries)
            values[name] = update_map(name, before)
    sent = tuple(
        SendEffect(
            sending.message,
            lambda p, i=position: body(p).sent[i].to(p),  # type: ignore[misc]
            lambda p, i=position: body(p).sent[i].carries(p),  # type: ignore[misc]
        )
        for position, sending in enumerate(probe.sent)
    )
    fails = setting.some(domain.kind, lambda p: body(p).fails)
    return replace(run, values=values, sent=run.sent + sent, fails=logic.disjunction((run.fails, fails)))


def _some_process(kind: str) -> logic.Term:
    return logic.apply("some-process", process_sort(kind))
