"""Turn fair actions and inputs into timers, because a time bound needs a deadline for them.

`weak action run` means that `run` is eventually taken if it stays enabled, but not how soon. This module assumes one
tick. Each process gets an extra timer that fires at any moment within a tick, performs the action if its guard holds,
and restarts. An input with parameters is left unchanged, because its arguments are unknown.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from typing import assert_never

from oneleader.spec import protocol as ir
from oneleader.spec.fairness import ActionClass, FairnessAssumption, Strength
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
    assert protocol.fairness is not None
    others = (item for item in protocol.fairness.promises if item.what is not ActionClass.INPUT)
    kept = sorted(list_promised_inputs(protocol) - inputs)
    promises = (*others, *(FairnessAssumption(Strength.WEAK, ActionClass.INPUT, name) for name in kept))
    return replace(protocol, fairness=replace(protocol.fairness, promises=promises))


def replace_fair_actions_with_timers(protocol: Protocol) -> Protocol:
    """Return the protocol with its fair actions and inputs replaced by timers."""
    promised = [handler for handler in protocol.handlers if is_promised(protocol, handler.event)]
    if not promised:
        return protocol
    idle = ir.CoveragePoint("what is promised is not possible", True)
    return replace(
        protocol,
        kinds=tuple(_add_timers(kind, promised) for kind in protocol.kinds),
        handlers=tuple(_rewrite_handlers(protocol, promised, len(protocol.points))),
        points=(*protocol.points, idle),
    )


def _get_event_name(handler: ir.Handler) -> str:
    assert isinstance(handler.event, ir.OnAction | ir.OnInput)
    return handler.event.name


def _add_timers(kind: ir.ProcessKind, promised: list[ir.Handler]) -> ir.ProcessKind:
    added = (
        ir.Timer(_get_event_name(item), 0, TIMER_MILLISECONDS, item.span) for item in promised if item.kind == kind.name
    )
    return replace(kind, timers=(*kind.timers, *added))


def _rewrite_handlers(protocol: Protocol, promised: list[ir.Handler], idle: int) -> Iterator[ir.Handler]:
    kinds_with_start = set()
    for handler in protocol.handlers:
        resets = tuple(ir.Reset(_get_event_name(item)) for item in promised if item.kind == handler.kind)
        if handler.event == ir.OnStart() and resets:
            kinds_with_start.add(handler.kind)
            yield replace(handler, body=(*resets, *handler.body))
        elif handler in promised:
            name = _get_event_name(handler)
            yield replace(handler, event=ir.OnTimeout(name), body=(ir.Reset(name), *handler.body))
            if handler.guard is not None:
                yield ir.Handler(handler.kind, ir.OnTimeout(name), None, (ir.Reset(name),), idle)
        else:
            yield handler
    for kind in dict.fromkeys(item.kind for item in promised):
        if kind not in kinds_with_start:
            yield ir.Handler(
                kind, ir.OnStart(), None, tuple(ir.Reset(_get_event_name(o)) for o in promised if o.kind == kind), idle
            )
