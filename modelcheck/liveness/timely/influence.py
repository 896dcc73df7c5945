"""Find the timers that can influence a goal, as a backward slice of the spec.

The slice may be too large, which only makes a test wait longer for the goal.
"""

from collections.abc import Sequence
from typing import assert_never

from oneleader.spec import protocol as ir
from oneleader.spec.traversal import find_reads, list_operands, walk_with_callees

_MESSAGE = ""
"""Takes the place of the process type in the key of a message."""

type _Place = tuple[str, str]
"""A process type with one of its variables or timers, or a type of message."""


def find_influential_timers(protocol: ir.Protocol, goal: ir.Expression) -> set[tuple[str, str]]:
    """Return the process type and the name of each timer whose timeouts can have an effect on an expression."""
    nodes = list(walk_with_callees(protocol, goal))
    places = find_reads(protocol, goal)
    places |= {(_MESSAGE, node.message) for node in nodes if isinstance(node, ir.MessageQuantification)}
    if protocol.leader is not None and any(isinstance(node, ir.LeaderQuantification) for node in nodes):
        places |= find_reads(protocol, (protocol.leader.condition, protocol.leader.token))
    known = -1
    while len(places) > known:
        known = len(places)
        for handler in protocol.handlers:
            if _add_sources(protocol, handler.kind, handler.body, places):
                places.add(trigger := _identify_trigger(handler))
                # The guard of one handler can hide another.
                rivals = (other for other in protocol.handlers if _identify_trigger(other) == trigger)
                places |= find_reads(protocol, tuple(other.guard for other in rivals if other.guard is not None))
    return {(kind.name, timer.name) for kind in protocol.kinds for timer in kind.timers} & places


def _identify_trigger(handler: ir.Handler) -> _Place:
    event = handler.event
    if isinstance(event, ir.OnMessage):
        return _MESSAGE, event.message
    if isinstance(event, ir.OnTimeout):
        return handler.kind, event.timer
    return handler.kind, "on start" if isinstance(event, ir.OnStart) else f"on {event.name}"


def _add_sources(protocol: ir.Protocol, kind: str, body: Sequence[ir.Statement], places: set[_Place]) -> bool:
    """Add what the statements that affect some places read, and return whether there are any."""
    relevant = [statement for statement in body if _affects(protocol, kind, statement, places)]
    if relevant:
        bindings = (statement for statement in body if isinstance(statement, ir.Let | ir.Choose))
        for statement in (*relevant, *bindings):
            places |= find_reads(protocol, tuple(list_operands(statement)))
            if isinstance(statement, ir.Reset) and statement.since is not None:
                places.add((kind, statement.since))
    return bool(relevant)


def _affects(protocol: ir.Protocol, kind: str, statement: ir.Statement, places: set[_Place]) -> bool:
    match statement:
        case ir.Assign():
            return (kind, statement.variable) in places
        case ir.Reset() | ir.Stop():
            return (kind, statement.timer) in places
        case ir.Send() | ir.Broadcast():
            return (_MESSAGE, statement.message) in places
        case ir.If():
            return sum(_add_sources(protocol, kind, arm.body, places) for arm in statement.arms) > 0
        case ir.For():
            return _add_sources(protocol, kind, statement.body, places)
        case ir.Call():
            return _add_sources(protocol, kind, protocol.procedure(statement.procedure).body, places)
        case ir.Wait():  # It holds up the later messages of its link.
            return True
        case ir.Let() | ir.Choose() | ir.Assert() | ir.Pass() | ir.Unreachable():
            return False
        case _:
            assert_never(statement)
