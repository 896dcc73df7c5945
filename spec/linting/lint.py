"""Whole-protocol errors and lint warnings, which are computed after type checking."""

from collections.abc import Iterator
from graphlib import CycleError, TopologicalSorter

from oneleader.spec import protocol as ir
from oneleader.spec.analysis.constants import find_constant_quorum, list_constants_read
from oneleader.spec.analysis.events import get_event_key
from oneleader.spec.diagnostics import Diagnostic
from oneleader.spec.environment import StateLoss, find_state_losses
from oneleader.spec.linting.timers import check_timers
from oneleader.spec.linting.writes import find_unfenced_writes
from oneleader.spec.protocol import Protocol
from oneleader.spec.source import NOWHERE
from oneleader.spec.traversal import find_nodes, find_reads, walk_nodes, walk_with_callees


def check_structure(protocol: Protocol) -> Iterator[Diagnostic]:
    """Yield errors for recursive procedures and for duplicate or unreachable handlers."""
    yield from _check_recursion(protocol)
    yield from _check_shadowed_handlers(protocol)


def find_warnings(protocol: Protocol) -> Iterator[Diagnostic]:
    """Yield warnings about dead code, unused declarations and likely modelling mistakes."""
    yield from _check_messages(protocol)
    yield from check_timers(protocol)
    yield from _check_unread_variables(protocol)
    yield from _check_unused_declarations(protocol)
    yield from _check_volatile_votes(protocol)
    yield from find_unfenced_writes(protocol)
    yield from _check_drift_limit(protocol)
    if protocol.leader is None and not protocol.properties:
        yield Diagnostic(
            "W0608",
            "the spec has no properties to check",
            protocol.kinds[0].span,
            "",
            "add `leader if ... with token ...`, or a `safety` property",
        )


def _check_recursion(protocol: Protocol) -> Iterator[Diagnostic]:
    calls = {
        procedure.name: sorted({part.procedure for part in find_nodes(procedure.body, ir.Call)})
        for procedure in protocol.procedures
    }
    try:
        TopologicalSorter(calls).prepare()
    except CycleError as cycle:
        names: list[str] = list(reversed(cycle.args[1]))
        span = protocol.procedure(names[0]).span
        yield Diagnostic(
            "E0402",
            f"`{names[0]}` calls itself",
            span,
            " -> ".join(names),
            "procedures cannot be recursive, because every step must terminate",
        )


def _check_shadowed_handlers(protocol: Protocol) -> Iterator[Diagnostic]:
    """Report handlers that follow an unguarded one for the same event, and duplicate actions and inputs."""
    first: dict[tuple[str, type, str], ir.Handler] = {}
    unguarded: dict[tuple[str, type, str], ir.Handler] = {}
    for handler in protocol.handlers:
        event_type, name = get_event_key(handler.event)
        key = handler.kind, ir.OnAction if event_type is ir.OnInput else event_type, name
        if key in first and key[1] is ir.OnAction:
            yield Diagnostic(
                "E0209", f"`{name}` is declared twice", handler.span, f"first declared on line {first[key].span.line}"
            )
        elif key in unguarded:
            yield Diagnostic(
                "E0405",
                "this handler never runs",
                handler.span,
                f"the handler on line {unguarded[key].span.line} accepts every such event",
                "move these statements into the first `on start`, which cannot have a guard"
                if event_type is ir.OnStart
                else "handlers for the same event are tried in order; add an `if` guard to the first one",
            )
        first.setdefault(key, handler)
        if handler.guard is None:
            unguarded.setdefault(key, handler)


def _check_messages(protocol: Protocol) -> Iterator[Diagnostic]:
    sent = {
        p.message for body in protocol.routines for p in walk_nodes(body.body) if isinstance(p, ir.Send | ir.Broadcast)
    }
    handled = {h.event.message for h in protocol.handlers if isinstance(h.event, ir.OnMessage)}
    confirmation = protocol.leader and protocol.leader.confirmed_by
    for message in protocol.messages:
        if confirmation and message.name == confirmation.message and message.name in sent:
            continue  # A node counts this message, even if no handler does.
        if message.name in handled and message.name not in sent:
            yield Diagnostic(
                "W0601", f"`{message.name}` is never sent, so its handler can never run", message.span, "never sent"
            )
        elif message.name not in handled and message.name in sent:
            yield Diagnostic("W0602", f"`{message.name}` has no handler", message.span, "sent but never handled")
        elif message.name not in handled:
            yield Diagnostic("W0602", f"`{message.name}` is never sent or handled", message.span, "not used")


def _check_unread_variables(protocol: Protocol) -> Iterator[Diagnostic]:
    used = [h.guard for h in protocol.handlers if h.guard is not None], [b.body for b in protocol.routines]
    by_handlers = find_reads(protocol, tuple(used[0]) + tuple(used[1]))
    elsewhere: tuple[object, ...] = (*protocol.properties, *((protocol.leader,) if protocol.leader else ()))
    by_handlers.update(list_constants_read(protocol, (protocol.assumptions, find_constant_quorum(protocol) or ())))
    anywhere = by_handlers | find_reads(protocol, elsewhere)
    by_leader = find_reads(protocol, protocol.leader or ())
    by_token = find_reads(protocol, protocol.leader.token if protocol.leader else ())
    for kind in protocol.kinds:
        # A property sees whether a variable survives a restart, so removing `durable` could make it false.
        may_restart = StateLoss.MEMORY in find_state_losses(protocol.faults, kind.name)
        for variable in kind.variables:
            place = (kind.name, variable.name)
            if variable.output:
                continue  # The application reads it.
            if place not in anywhere:
                label = "unused variable" if variable.given else "remove it, or mark it `output` for the application"
                yield Diagnostic("W0604", f"`{variable.name}` is never read", variable.span, label)
            elif variable.founders or place in by_token:
                continue  # Initial members must be durable, and a token must not fall in a restart.
            elif variable.durable and place not in by_handlers and (place in by_leader or not may_restart):
                label = "needlessly written to disk"
                hint = "changing a durable variable costs a disk write; remove `durable` if only properties read it"
                if place in by_leader:
                    label, hint = "overwritten without being read", "test or use the stored value before changing it"
                yield Diagnostic(
                    "W0605",
                    f"`{variable.name}` is durable, but no handler reads it",
                    variable.span,
                    label,
                    hint,
                )


def _check_unused_declarations(protocol: Protocol) -> Iterator[Diagnostic]:
    statements: tuple[ir.Statement, ...] = tuple(s for body in protocol.routines for s in body.body)
    called = {part.procedure for part in find_nodes(statements, ir.Call)}
    for procedure in protocol.procedures:
        if procedure.name not in called:
            yield Diagnostic("W0606", f"`{procedure.name}` is never called", procedure.span, "unused procedure")
    declarations = (
        protocol.handlers,
        protocol.procedures,
        protocol.properties,
        protocol.leader or (),
        protocol.definitions,
        protocol.assumptions,
    )
    applied = {part.definition for part in find_nodes((declarations, protocol.refines or ()), ir.Apply)}
    # A compound definition is flattened into one definition per part, and these share a span.
    used = {definition.span for definition in protocol.definitions if definition.name in applied}
    unused = {
        candidate.span: candidate
        for candidate in protocol.definitions
        if candidate.span not in {*used, NOWHERE} and candidate.name != "quorum"
    }
    for span in unused:
        name = protocol.source.line(span.line)[span.column - 1 : span.end_column - 1]
        yield Diagnostic("W0606", f"`{name}` is never used", span, "unused definition")


def _check_volatile_votes(protocol: Protocol) -> Iterator[Diagnostic]:
    """Warn if `elected by` reads a voter's non-durable variable, because votes must survive a restart."""
    leader = protocol.leader
    for part in walk_with_callees(protocol, leader and leader.elected_by):
        if isinstance(part, ir.Read) and not isinstance(part.process, ir.Self):
            kind = protocol.kind(getattr(part.process.type, "kind", ""))
            if not kind.variable(part.variable).durable:
                yield Diagnostic(
                    "W0609",
                    f"`elected by` depends on `{part.variable}`, which is lost in a restart",
                    part.span,
                    "not durable",
                    "a node that forgets its vote can vote twice; declare the variable `durable`",
                )


def _check_drift_limit(protocol: Protocol) -> Iterator[Diagnostic]:
    """Warn if the `drift` fault is declared but `timed` sets neither a drift rate nor an offset."""
    timing = protocol.timing
    if timing is None or timing.drift is not None or timing.offset:
        return
    for fault in protocol.faults:
        if fault.kind is ir.FaultKind.DRIFT:
            help = "add a limit to `timed`, such as `drift 1 in 10` or `offset 1 s`"
            yield Diagnostic(
                "W0611", "the fault `drift` has no limit in `timed`", fault.span, "this has no effect", help
            )
