"""Warn about timers that cannot fire or have no effect, and about timeout handlers that do not re-arm their timer."""

from collections.abc import Iterator

from oneleader.spec import protocol as ir
from oneleader.spec.diagnostics import Diagnostic
from oneleader.spec.lowering.indexed_timers import find_reset_timers
from oneleader.spec.protocol import Protocol
from oneleader.spec.traversal import find_nodes, walk_with_callees


def find_unreset_timers(protocol: Protocol) -> Iterator[Diagnostic]:
    """Warn about each timeout handler that sends to its peers and leaves its guard true, but touches no timer.

    If its messages are lost, the protocol may stall. Deliberate one-shot timers are not reported: either the handler
    falsifies its own guard, or it sends to another process type, which causes the timer to be armed again.
    """
    for handler in protocol.handlers:
        if not isinstance(handler.event, ir.OnTimeout) or _falsifies_guard(handler.guard, handler.body):
            continue
        steps = tuple(walk_with_callees(protocol, handler.body))
        peer_messages = {message.name for message in protocol.messages if message.sender == message.receiver}
        sends_to_peers = any(
            isinstance(step, ir.Send | ir.Broadcast) and step.message in peer_messages for step in steps
        )
        has_timers = any(isinstance(step, ir.Reset | ir.Stop) for step in steps)
        if sends_to_peers and not has_timers and not find_reset_timers(protocol, handler.kind, handler.body):
            timer = handler.event.timer
            yield Diagnostic(
                "W0612",
                f"this handler does not re-arm `{timer}`",
                handler.span,
                "if its messages are lost, the protocol may stall",
                f"timers are one-shot; end the handler with `reset {timer}`",
            )


def _falsifies_guard(guard: ir.Expression | None, body: tuple[ir.Statement, ...]) -> bool:
    """Return whether the body evidently falsifies the guard, as `holder := none` does for `if holder != none`."""
    if isinstance(guard, ir.Logical) and guard.connective is ir.Connective.AND:
        return _falsifies_guard(guard.left, body) or _falsifies_guard(guard.right, body)
    if not isinstance(guard, ir.Compare) or guard.comparison not in (ir.Comparison.EQUAL, ir.Comparison.DIFFERENT):
        return False
    if not isinstance(guard.left, ir.Read) or not isinstance(guard.right, ir.Constant):
        return False
    variable = guard.left.variable
    constant = guard.right.value
    equal = guard.comparison is ir.Comparison.EQUAL
    values = [s.value for s in body if isinstance(s, ir.Assign) and s.variable == variable]
    return any(isinstance(value, ir.Constant) and (value.value == constant) != equal for value in values)


def check_timers(protocol: Protocol) -> Iterator[Diagnostic]:
    for kind in protocol.kinds:
        bodies = [body for body in protocol.routines if body.kind == kind.name]
        resets = [statement for body in bodies for statement in find_nodes(body.body, ir.Reset)]
        reset, counted_from = find_reset_timers(protocol, kind.name, tuple(bodies)), {item.since for item in resets}
        # An indexed timer without a written handler gets one at its declaration.
        handled = {
            handler.event.timer
            for handler in bodies
            if isinstance(handler, ir.Handler) and isinstance(handler.event, ir.OnTimeout)
            if handler.span != kind.timer(handler.event.timer).span
        }
        for timer in kind.timers:
            if timer.name not in reset:
                yield Diagnostic(
                    "W0603",
                    f"`{timer.name}` is never reset, so it can never fire",
                    timer.span,
                    "never armed",
                    f"arm it with `reset {timer.name}{'[p]' if timer.index else ''}`, for example in `on start`",
                )
            elif timer.name not in handled and timer.name not in counted_from:
                yield Diagnostic("W0603", f"the timer `{timer.name}` has no handler", timer.span, "no `on timeout`")
