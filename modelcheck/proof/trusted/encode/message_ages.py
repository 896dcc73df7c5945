"""Relate the age of a message to a timer that its sender resets when it sends the message.

The language cannot mention the age of a message. It can state that the timer has run for at most the `delay` while the
message is in flight, but that is not inductive. The encoder therefore adds that the timer has run for at most the age.
"""

from collections.abc import Iterator

from oneleader.modelcheck.proof.trusted.fresh_variables import Purpose, make_variable
from oneleader.spec import protocol as ir
from oneleader.spec.immutable import immutable
from oneleader.spec.lowering.clock_limits import NOT_ARMED
from oneleader.spec.protocol import FaultKind, Protocol, TimerClock
from oneleader.spec.traversal import find_nodes, walk_with_callees
from oneleader.spec.types import NAT, IntType, ProcessType


@immutable
class TimedMessage:
    """A message that is in flight only while a `clock` of its sender has run for at most `delay` ticks."""

    message: ir.Message
    clock: TimerClock
    delay: int


def list_timed_messages(protocol: Protocol, faults: tuple[ir.Fault, ...]) -> tuple[TimedMessage, ...]:
    """Return the messages that a timer of their sender outlasts, unless a fault can suspend their `delay`."""
    timing, clocks = protocol.timing, protocol.clocks
    if timing is None or timing.delay is None or clocks is None:
        return ()
    delay = -(-timing.delay // timing.tick)
    return tuple(
        TimedMessage(message, clock, delay)
        for message in protocol.messages
        if not any(_may_hold_back(fault, message) for fault in faults)
        for clock in clocks.timers
        if clock.kind == message.sender
        and clock.index is None
        and clock.shortest > delay
        and _is_reset_with(protocol, clock, message)
    )


def _may_hold_back(fault: ir.Fault, message: ir.Message) -> bool:
    stops_receiver = fault.kind in (FaultKind.CRASH, FaultKind.PAUSE) and fault.happens_to(message.receiver)
    return fault.up_to != 0 and (stops_receiver or fault.kind is FaultKind.PARTITION)


def _is_reset_with(protocol: Protocol, clock: TimerClock, message: ir.Message) -> bool:
    """Return whether a message is sent, and only in steps after which a clock is 0 or is stopped."""
    handlers = tuple(handler for handler in protocol.handlers if handler.kind == clock.kind)

    def is_assignment(node: object) -> bool:
        return isinstance(node, ir.Assign) and node.variable == clock.variable

    def must_reset(body: tuple[ir.Statement, ...]) -> bool:
        calls = (protocol.procedure(item.procedure).body for item in body if isinstance(item, ir.Call))
        return any(map(is_assignment, body)) or any(map(must_reset, calls))

    def iter_sends(body: tuple[ir.Statement, ...], is_reset: bool) -> Iterator[bool]:
        """Yield for each send of the message whether its step assigns the clock."""
        is_reset = is_reset or must_reset(body)
        for statement in body:
            if isinstance(statement, ir.If):
                yield from (result for arm in statement.arms for result in iter_sends(arm.body, is_reset))
            elif isinstance(statement, ir.For):
                yield from iter_sends(statement.body, is_reset)
            elif isinstance(statement, ir.Call):
                yield from iter_sends(protocol.procedure(statement.procedure).body, is_reset)
            elif isinstance(statement, ir.Send | ir.Broadcast) and statement.message == message.name:
                yield is_reset

    assigned = (node for node in walk_with_callees(protocol, handlers) if isinstance(node, ir.Assign))
    is_plain = all(isinstance(node.value, ir.Constant) for node in assigned if is_assignment(node))
    return is_plain and {result for handler in handlers for result in iter_sends(handler.body, False)} == {True}


def is_mentioned(protocol: Protocol, timed: TimedMessage) -> bool:
    """Return whether a property relates a message to the clock."""
    return any(
        read.variable == timed.clock.variable
        for quantification in find_nodes(protocol.properties, ir.MessageQuantification)
        if quantification.message == timed.message.name
        for read in find_nodes(quantification.body, ir.Read)
    )


def make_clock_bound(timed: TimedMessage, ticks: int, *, has_age: bool = False) -> ir.MessageQuantification:
    """Return the condition that the clock is at most `ticks` for each message or, with `has_age`, each of that age."""
    message = timed.message
    named = ("s", ProcessType(message.sender)), ("r", ProcessType(message.receiver)), *message.parameters
    sender, receiver, *fields = (
        make_variable(Purpose.TIMED_MESSAGE_PART, name, type_, at) for at, (name, type_) in enumerate(named)
    )
    limit = ir.Constant(ticks, NAT)
    elapsed = ir.Read(sender, timed.clock.variable, IntType(NOT_ARMED, timed.clock.top))
    body: ir.Expression = ir.Compare(ir.Comparison.LESS_EQUAL, elapsed, limit)
    if has_age:
        body = ir.Logical(ir.Connective.IMPLIES, ir.Compare(ir.Comparison.EQUAL, fields[-1], limit), body)
    return ir.MessageQuantification(ir.Quantifier.FORALL, message.name, tuple(fields), sender, receiver, body)
