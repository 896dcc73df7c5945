"""Helpers that the exporters share: queries about the model instance, identifier allocation and source quoting."""

from collections.abc import Iterable
from typing import assert_never

from oneleader.spec import protocol as ir
from oneleader.spec import types
from oneleader.spec.analysis.constants import find_cluster_wide_construct
from oneleader.spec.analysis.events import group_handlers
from oneleader.spec.analysis.founders import FOUNDERS, find_founder_variables
from oneleader.spec.analysis.large_numbers import find_large_number
from oneleader.spec.analysis.own_quorum import find_local_quorum
from oneleader.spec.analysis.time_assumptions import describe_timing
from oneleader.spec.control_characters import to_single_line
from oneleader.spec.diagnostics import Diagnostic, SpecError
from oneleader.spec.environment import is_covered
from oneleader.spec.instance import Instance
from oneleader.spec.lowering.indexed_timers import find_indexed_timer
from oneleader.spec.protocol import Protocol
from oneleader.spec.source import NOWHERE, Source, Span
from oneleader.spec.traversal import find_nodes
from oneleader.spec.types import kind_of


class InexpressibleError(SpecError):
    """A construct that the language of an export, or this exporter, cannot express. `construct` names it."""

    def __init__(self, source: Source, construct: str, reason: str, span: Span) -> None:
        super().__init__(source, (Diagnostic("E0701", f"{construct} cannot be exported: {reason}", span, "here"),))
        self.construct = construct
        self.span = span


def refuse_what_no_export_has(protocol: Protocol) -> None:
    """Raise `InexpressibleError` if a handler defers messages or makes a choice, or a timer has an index."""
    if (timer := find_indexed_timer(protocol)) is not None:
        raise InexpressibleError(
            protocol.source, "an indexed timer", "the exported model has single timers", timer.span
        )
    for handler in protocol.handlers:
        if handler.waits:
            reason = "the exported model handles or discards each message when it arrives"
            raise InexpressibleError(protocol.source, "a message that waits to be handled", reason, handler.span)
        for choice in handler.choices:
            raise InexpressibleError(
                protocol.source,
                "a nondeterministic choice",
                "handlers in the exported model must be deterministic",
                choice.span,
            )


def refuse_large_numbers(protocol: Protocol) -> None:
    """Raise `InexpressibleError` for a number whose successor does not fit the integers of TLC and Murphi."""
    if (found := find_large_number(protocol, 2**31 - 1)) is not None:
        raise InexpressibleError(protocol.source, f"the number {found[0]}", "its checker has 32-bit integers", found[1])


def refuse_founders(protocol: Protocol) -> None:
    """Raise `InexpressibleError` if a variable starts as the initial members, or if quorums depend on local state."""
    for variable in find_founder_variables(protocol):
        reason = "the exported model has no notion of initial members"
        raise InexpressibleError(
            protocol.source, f"`{variable.name}: {variable.type} = {FOUNDERS}`", reason, variable.span
        )
    own = find_local_quorum(protocol)
    if own is not None:
        reason = f"the exported model needs the same quorums for every {own.kind}"
        raise InexpressibleError(protocol.source, "a `quorum` that reads variables", reason, own.span)


def refuse_assumptions(protocol: Protocol) -> None:
    """Raise `InexpressibleError` for an `assume` declaration or a quorum that reads constants."""
    if (found := find_cluster_wide_construct(protocol)) is not None:
        construct, declaration = found
        reason = "the exported model does not support conditions on the constants of a whole cluster"
        raise InexpressibleError(protocol.source, construct, reason, declaration.span)


def refuse_constants(protocol: Protocol) -> None:
    """Raise `InexpressibleError` for per-process constants, because a fixed-size export has one initial state."""
    refuse_assumptions(protocol)
    for kind in protocol.kinds:
        for variable in kind.variables:
            if variable.given is not None:
                reason = "the exported model does not support constants that differ between processes"
                raise InexpressibleError(protocol.source, f"`{variable.name}`", reason, variable.span)


# Handlers ------------------------------------------------------------------------------------------------------------


def find_start_handlers(protocol: Protocol, kind: str) -> tuple[ir.Handler, ...]:
    """Return the `on start` handlers of a process type."""
    return tuple(group_handlers(protocol, kind).get((ir.OnStart, ""), ()))


def find_timeout_handlers(protocol: Protocol, kind: str, timer: str) -> tuple[ir.Handler, ...]:
    """Return the handlers that run when a timer fires."""
    return tuple(group_handlers(protocol, kind).get((ir.OnTimeout, timer), ()))


def find_message_handlers(protocol: Protocol, message: str) -> tuple[ir.Handler, ...]:
    """Return the handlers of a message."""
    return tuple(h for h in protocol.handlers if isinstance(h.event, ir.OnMessage) and h.event.message == message)


def quorum_name(protocol: Protocol, kind: str) -> str | None:
    """Return the name of the definition of quorums for a process type, or None if there is none."""
    names = {definition.name for definition in protocol.definitions}
    return next((name for name in (f"quorum:{kind}", "quorum") if name in names), None)


def select_properties(protocol: Protocol, *kinds: ir.PropertyKind) -> tuple[ir.Property, ...]:
    """Return the properties of the given kinds, in declaration order."""
    return tuple(p for p in protocol.properties if p.kind in kinds)


def list_declared_types(protocol: Protocol) -> list[types.Type]:
    """Return the types of all variables and parameters."""
    events = (handler.event for handler in protocol.handlers)
    inputs = tuple(event for event in events if isinstance(event, ir.OnInput))
    callables: tuple[ir.OnInput | ir.Procedure | ir.Definition, ...] = (
        *inputs,
        *protocol.procedures,
        *protocol.definitions,
    )
    return [
        *(variable.type for kind in protocol.kinds for variable in kind.variables),
        *(parameter_type for message in protocol.messages for _, parameter_type in message.parameters),
        *(parameter.type for declaration in callables for parameter in declaration.parameters),
    ]


def list_enumerations(protocol: Protocol) -> tuple[types.EnumType, ...]:
    """Return all enumerations, named ones first. Anonymous enumerations are identified by their values."""
    enums: dict[tuple[str, ...], types.EnumType] = {}
    for enum in find_nodes((*protocol.types, *list_declared_types(protocol)), types.EnumType):
        enums.setdefault(enum.values, enum)
    return tuple(enums.values())


def enumeration_owner(protocol: Protocol, type_: types.EnumType) -> str:
    """Return the name of an enumeration or, if it is anonymous, of the first variable or parameter that uses it."""
    if type_.name:
        return type_.name
    places = [(variable.name, variable.type) for kind in protocol.kinds for variable in kind.variables]
    places += [parameter for message in protocol.messages for parameter in message.parameters]
    for name, place in places:
        inner = place.value if isinstance(place, types.MapType) else place
        inner = inner.of if isinstance(inner, types.OptionType) else inner
        if isinstance(inner, types.EnumType) and inner.values == type_.values:
            return name
    return "choice"


def split_by_durability(kind: ir.ProcessKind) -> tuple[tuple[str, ...], tuple[str, ...]]:
    """Return the names of the variables that survive a crash, and of those that a crash resets."""
    durable = tuple(v.name for v in kind.variables if v.durable)
    return durable, tuple(v.name for v in kind.variables if not v.durable)


def broadcast_only(instance: Instance) -> frozenset[str]:
    """Return the messages that are only ever broadcast. The result is empty unless the network is a monotonic set."""
    if not instance.network.is_growing_set:
        return frozenset()
    sent = {send.message for send in find_nodes(instance.protocol.routines, ir.Send)}
    return frozenset(message.name for message in instance.protocol.messages if message.name not in sent)


def compute_link_capacity(instance: Instance) -> int:
    """Return the capacity that a link needs. Initialization may send more messages than the channel bound allows."""
    protocol = instance.protocol
    initial_counts = [
        _count_max_sends(handler.body, instance)
        for kind in protocol.kinds
        for handler in find_start_handlers(protocol, kind.name)
    ]
    return max(instance.channel, 1, *initial_counts)


def _count_max_sends(statements: tuple[ir.Statement, ...], instance: Instance) -> int:
    """Return an upper bound on the number of messages that the statements send over one link."""
    total = 0
    for statement in statements:
        match statement:
            case ir.Send() | ir.Broadcast():
                total += 1
            case ir.If():
                total += max(_count_max_sends(arm.body, instance) for arm in statement.arms)
            case ir.For():
                total += instance.size(kind_of(statement.domain.type)) * _count_max_sends(statement.body, instance)
            case ir.Call():
                total += _count_max_sends(instance.protocol.procedure(statement.procedure).body, instance)
            case (
                ir.Assign()
                | ir.Reset()
                | ir.Stop()
                | ir.Let()
                | ir.Pass()
                | ir.Assert()
                | ir.Unreachable()
                | ir.Wait()
                | ir.Choose()
            ):
                pass
            case _:
                assert_never(statement)
    return total


# Text ----------------------------------------------------------------------------------------------------------------


class Names:
    """An allocator of unique identifiers that avoids the `reserved` words.

    Comparison ignores case, so that no reader of either target language can confuse two identifiers.
    """

    def __init__(self, reserved: Iterable[str], outer: Names | None = None) -> None:
        self._taken = {name.lower() for name in reserved}
        self._outer = outer
        self._inside: set[str] = set()

    def allocate(self, base_name: str) -> str:
        """Allocate a valid identifier based on `base_name`, with a numeric suffix if that name is taken."""
        base = "".join(c if c.isascii() and (c.isalnum() or c == "_") else "_" for c in base_name)
        base = base if base[:1].isalpha() else f"x_{base}"
        name, number = base, 1
        while self._is_taken(name.lower()) or name.lower() in self._inside:
            number += 1
            name = f"{base}_{number}"
        self._taken.add(name.lower())
        outer = self._outer
        while outer is not None:
            outer._inside.add(name.lower())
            outer = outer._outer
        return name

    def open_scope(self) -> Names:
        """Return a nested scope.

        Sibling scopes may reuse a name. A nested scope never shares a name with an enclosing one, even if the enclosing
        scope allocates it later.
        """
        return Names((), self)

    def _is_taken(self, name: str) -> bool:
        return name in self._taken or (self._outer is not None and self._outer._is_taken(name))


def quote(source: Source, span: Span) -> tuple[str, ...]:
    """Return the source line on which `span` starts, and the indented block below it.

    For a handler, this is the header and the body. The first line's indentation is removed from all lines. The result
    is empty for `NOWHERE`.
    """
    if span == NOWHERE or not source.text:
        return ()
    first = source.line(span.line)
    indent = len(first) - len(first.lstrip())
    lines = [first]
    for line in source.lines[span.line :]:
        if line.strip() and len(line) - len(line.lstrip()) <= indent:
            break
        lines.append(line)
    while len(lines) > 1 and not lines[-1].strip():
        lines.pop()
    return tuple(line[indent:].rstrip() for line in lines)


def format_comment(marker: str, lines: Iterable[str]) -> str:
    """Return line comments that begin with `marker`. The lines may contain any text from a spec."""
    return "".join(f"{marker} {to_single_line(line)}".rstrip() + "\n" for line in lines)


def describe_assumptions(instance: Instance) -> tuple[str, ...]:
    """Return comment lines that list the assumptions about faults and time, and the omitted properties."""
    protocol, clocks = instance.protocol, instance.protocol.clocks
    listed = [f for f in instance.faults if not is_covered(f.kind, timed=clocks is not None)]
    lines = [f"faults: {', '.join(str(fault) for fault in listed) or 'none'}"]
    if clocks is not None:
        lines += describe_timing(clocks, drifts=any(fault.kind is ir.FaultKind.DRIFT for fault in instance.faults))
    lines += [describe_omission(prop, instance) for prop in instance.left_out]
    for prop in select_properties(protocol, *ir.LIVENESS_KINDS):
        lines.append(f"not exported: {prop.kind.value} {prop.name} ({format_location(protocol.source, prop.span)})")
    return tuple(lines)


def describe_omission(prop: ir.Property, instance: Instance) -> str:
    """Return a comment line saying that a property is omitted, and which of the instance's faults it excludes."""
    enabled_faults = {fault.kind for fault in instance.faults if fault.up_to != 0}
    without = ", ".join(kind.value for kind in ir.FaultKind if kind in prop.without & enabled_faults)
    return f"left out: {prop.name}, stated without {without} ({format_location(instance.protocol.source, prop.span)})"


def format_location(source: Source, span: Span) -> str:
    """Format a source location such as `raft.elect:12`, or return an empty string for `NOWHERE`."""
    return "" if span == NOWHERE else f"{source.name}:{span.line}"
