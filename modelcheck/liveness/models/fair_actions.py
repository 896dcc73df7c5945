"""Turn fair actions and inputs into timers, because a time bound needs a deadline for them.

`weak action run` means that `run` is eventually taken if it stays enabled, but not how soon. This module assumes one
tick. Each process gets an extra timer that fires at any moment within a tick, performs the action if its guard holds,
and restarts. An input with parameters is left unchanged, because its arguments are unknown.
"""

from collections.abc import Iterator
from dataclasses import replace
from typing import assert_never

from oneleader.spec import protocol as ir
from oneleader.spec.fairness import ActionClass, FairnessAssumption, Strength
from oneleader.spec.lowering.clock_limits import name_clock_variable
from oneleader.spec.protocol import Protocol

TIMER_MILLISECONDS = 1
"""The timer's duration in milliseconds, which rounds up to one tick."""


def is_promised(protocol: Protocol, event: ir.Event) -> bool:
    match event:
        case ir.OnAction(name):
            what = ActionClass.ACTION
        case ir.OnInput(name, ()):
            what = ActionClass.INPUT
        case ir.OnInput() | ir.OnStart() | ir.OnMessage() | ir.OnTimeout():  # an input's arguments would be unknown
            return False
        case _:
            assert_never(event)
    promises = protocol.fairness.promises if protocol.fairness is not None else ()
    return any(item.what is what and item.name in ("", name) for item in promises)


def list_promised_inputs(protocol: Protocol) -> frozenset[str]:
    """Return the names of the inputs that become timers."""
    events = (handler.event for handler in protocol.handlers)
    return frozenset(event.name for event in events if isinstance(event, ir.OnInput) and is_promised(protocol, event))


def withdraw_promises(protocol: Protocol, inputs: frozenset[str]) -> Protocol:
    """Return the protocol without the assumption that these inputs are called."""
    if protocol.fairness is None or not inputs:
        return protocol
    others = (item for item in protocol.fairness.promises if item.what is not ActionClass.INPUT)
    kept = sorted(list_promised_inputs(protocol) - inputs)
    promises = (*others, *(FairnessAssumption(Strength.WEAK, ActionClass.INPUT, name) for name in kept))
    return replace(protocol, fairness=replace(protocol.fairness, promises=promises))


def replace_fair_actions_with_timers(protocol: Protocol) -> Protocol:
    """Return the protocol with its fair actions and inputs replaced by timers."""
    promised = [handler for handler in protocol.handlers if is_promised(protocol, handler.event)]
    if not promised:
        return protocol
    timers = _name_timers(protocol, promised)
    idle = ir.CoveragePoint("what is promised is not possible", True)
    return replace(
        protocol,
        kinds=tuple(_add_timers(kind, timers) for kind in protocol.kinds),
        handlers=tuple(_rewrite_handlers(protocol, timers, len(protocol.points))),
        points=(*protocol.points, idle),
    )


type _Timers = dict[tuple[str, ir.Event], ir.Timer]
"""The timer for each fair event of each process type."""


def _name_timers(protocol: Protocol, promised: list[ir.Handler]) -> _Timers:
    """Name each timer after its event, as saved counterexamples do, with a suffix if that name is in use."""
    declared = {timer.name for kind in protocol.kinds for timer in kind.timers}
    variables = {variable.name for kind in protocol.kinds for variable in kind.variables}
    timers: _Timers = {}
    for handler in promised:
        assert isinstance(handler.event, ir.OnAction | ir.OnInput)
        name = handler.event.name
        taken = declared | {timer.name for (kind, _), timer in timers.items() if kind == handler.kind}
        while name in taken or name_clock_variable(name) in variables:
            name += "_due"
        timers[handler.kind, handler.event] = ir.Timer(name, 0, TIMER_MILLISECONDS, handler.span)
    return timers


def _add_timers(kind: ir.ProcessKind, timers: _Timers) -> ir.ProcessKind:
    return replace(kind, timers=(*kind.timers, *(timer for (owner, _), timer in timers.items() if owner == kind.name)))


def _rewrite_handlers(protocol: Protocol, timers: _Timers, idle: int) -> Iterator[ir.Handler]:
    def list_resets(kind: str) -> tuple[ir.Reset, ...]:
        return tuple(ir.Reset(timer.name) for (owner, _), timer in timers.items() if owner == kind)

    for handler in protocol.handlers:
        key = handler.kind, handler.event
        if handler.event == ir.OnStart():
            yield replace(handler, body=(*list_resets(handler.kind), *handler.body))
        elif key in timers:
            name = timers[key].name
            yield replace(handler, event=ir.OnTimeout(name), body=(ir.Reset(name), *handler.body))
            if handler.guard is not None:
                yield ir.Handler(handler.kind, ir.OnTimeout(name), None, (ir.Reset(name),), idle)
        else:
            yield handler
    for kind in dict.fromkeys(kind for kind, _ in timers):
        if not any((handler.kind, handler.event) == (kind, ir.OnStart()) for handler in protocol.handlers):
            yield ir.Handler(kind, ir.OnStart(), None, list_resets(kind), idle)
