"""Group the handlers of a protocol by the event that they react to."""

from typing import assert_never

from oneleader.spec import protocol as ir
from oneleader.spec.protocol import Protocol

type EventKey = tuple[type[ir.Event], str]
"""The class and the name of an event. Unlike the event, it does not include the locals that a handler binds."""


def get_event_key(event: ir.Event) -> EventKey:
    match event:
        case ir.OnStart():
            return ir.OnStart, ""
        case ir.OnMessage(name) | ir.OnTimeout(name) | ir.OnInput(name) | ir.OnAction(name):
            return type(event), name
        case _:
            assert_never(event)


def group_handlers(protocol: Protocol, kind: str) -> dict[EventKey, list[ir.Handler]]:
    """Return the handlers of a process type by event, in declaration order. The first one whose guard holds runs."""
    groups: dict[EventKey, list[ir.Handler]] = {}
    for handler in protocol.handlers:
        if handler.kind == kind:
            groups.setdefault(get_event_key(handler.event), []).append(handler)
    return groups
