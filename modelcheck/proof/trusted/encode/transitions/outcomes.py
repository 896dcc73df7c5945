"""Turn the result of executing a handler into changes of the global state."""

from collections.abc import Callable

from oneleader.modelcheck.proof.trusted.encode.expressions import encode_leadership
from oneleader.modelcheck.proof.trusted.encode.logic import (
    POSITION,
    Term,
    arithmetic,
    choice,
    conjunction,
    disjunction,
    equal,
    number,
)
from oneleader.modelcheck.proof.trusted.encode.setting import View
from oneleader.modelcheck.proof.trusted.encode.transitions.handler_paths import (
    HandlerState,
    SendEffect,
    begin_handler,
    execute,
)
from oneleader.modelcheck.proof.trusted.encode.transitions.units import Changes, HandlerEffects, IntermediateState
from oneleader.modelcheck.proof.trusted.encode.values import Symbolic, encode_column_equality, extract_cell
from oneleader.spec.protocol import Handler, OnStart
from oneleader.spec.types import Type


def run_start_handler(began: IntermediateState, kind: str, me: Term) -> tuple[HandlerState, Handler | None]:
    """Execute the start handler of a process, as at startup or after a restart."""
    run = begin_handler(began.setting, began.view, kind, me)
    for handler in began.setting.protocol.handlers:
        if handler.kind == kind and isinstance(handler.event, OnStart):
            return execute(handler.body, run), handler
    return run, None


def build_outcome(run: HandlerState, began: IntermediateState, handler: Handler | None) -> HandlerEffects:
    """Collect all effects of a handler.

    `began` is the state in which the handler began. It includes the immediate effects of the step, such as disarming a
    timer or removing a message.
    """
    changes = {**encode_local_changes(run, began.view), **encode_network_changes(run, began.view)}
    return HandlerEffects(handler, {**changes, **_record_leader(run, began.after(changes))}, run.fails, run.sent)


def encode_local_changes(run: HandlerState, before: View) -> Changes:
    """Return the changes to the variables and timers of the process that ran."""
    setting = run.setting
    changes = Changes()
    initial = begin_handler(setting, before, run.kind, run.me)
    for declared in setting.kinds[run.kind].variables:
        value, old = run.values[declared.name], initial.values[declared.name]
        name, type_ = f"{run.kind}.{declared.name}", declared.type
        for part in setting.cells(name, type_):

            def at(
                arguments: tuple[Term, ...],
                part: str = part.name,
                new_and_old: tuple[Symbolic, Symbolic] = (value, old),
                name: str = name,
                type_: Type = type_,
            ) -> Term:
                new_cell, old_cell = (
                    extract_cell(symbolic, type_, name, part, arguments[1:]) for symbolic in new_and_old
                )
                unchanged = before(part, arguments)
                return unchanged if new_cell is old_cell else choice(equal(arguments[0], run.me), new_cell, unchanged)

            changes[part.name] = at
    for timer, armed in run.armed.items():
        if armed is not initial.armed[timer]:
            symbol = f"{run.kind}/armed/{timer}"
            changes[symbol] = lambda a, s=symbol, armed=armed: choice(equal(a[0], run.me), armed, before(s, a))  # type: ignore[misc]
    return changes


def encode_network_changes(run: HandlerState, before: View) -> Changes:
    """Return the changes that add the sent messages to the network, at the positions after those in use."""
    setting = run.setting
    changes = Changes()
    by_message: dict[str, list[tuple[SendEffect, Callable[[Term], Term]]]] = {}
    ends: dict[tuple[str, str], Callable[[Term], Term]] = {}
    for sending in run.sent:
        receiver = setting.messages[sending.message].receiver
        link = (run.kind, receiver)
        end = ends.get(link, lambda p, link=link: before(f"end/{link[0]}/{link[1]}", (run.me, p)))
        by_message.setdefault(sending.message, []).append((sending, end))
        ends[link] = lambda p, end=end, s=sending: choice(s.to(p), arithmetic("+", end(p), number(1, POSITION)), end(p))  # type: ignore[misc]
    for message, sendings in by_message.items():
        symbol = f"sent/{message}"

        def sent(
            arguments: tuple[Term, ...],
            symbol: str = symbol,
            sendings: list[tuple[SendEffect, Callable[[Term], Term]]] = sendings,
        ) -> Term:
            sender, receiver, *rest = arguments
            cases = [before(symbol, arguments)]
            for sending, end in sendings:
                values = sending.carries(receiver)
                expected = (end(receiver), *values) if setting.has_positions else values
                same = [encode_column_equality(argument, value) for argument, value in zip(rest, expected, strict=True)]
                cases.append(conjunction((equal(sender, run.me), sending.to(receiver), *same)))
            return disjunction(cases)

        changes[symbol] = sent
    if setting.has_positions:
        for (sender, receiver), last in ends.items():
            symbol = f"end/{sender}/{receiver}"
            changes[symbol] = lambda a, s=symbol, last=last: choice(equal(a[0], run.me), last(a[1]), before(s, a))  # type: ignore[misc]
    return changes


def _record_leader(run: HandlerState, after: IntermediateState) -> Changes:
    """Return the change that records the process in the leader history if it now leads."""
    leader = run.setting.protocol.leader
    if leader is None or leader.kind != run.kind:
        return {}
    holds, token = encode_leadership(run.setting, after.view, run.me)

    def led(arguments: tuple[Term, ...]) -> Term:
        process, with_token = arguments
        now = conjunction((equal(process, run.me), equal(with_token, token), holds))
        return disjunction((after.view("led", arguments), now))

    return {"led": led}
