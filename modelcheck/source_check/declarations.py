"""Compare the declarations that have no code: processes, messages, assumptions, clock limits and checks."""

from collections.abc import Iterator
from dataclasses import replace
from fractions import Fraction
from itertools import chain
from typing import assert_never

from oneleader.modelcheck.source_check.forms import encode
from oneleader.modelcheck.source_check.result import report_mismatch
from oneleader.modelcheck.source_check.subjects import WRITES_FOLLOW_TOKENS, name_event
from oneleader.modelcheck.source_check.text import settings
from oneleader.modelcheck.source_check.text.declarations import Cluster, Declarations, Type
from oneleader.modelcheck.source_check.text.expressions import Evaluator, Scope
from oneleader.modelcheck.source_check.text.process_types import Declaration, Place, find_fitting_kinds
from oneleader.modelcheck.source_check.text.values import World
from oneleader.spec import protocol as ir
from oneleader.spec import syntax, types
from oneleader.spec.lowering.clock_limits import compute_clocks
from oneleader.spec.traversal import find_nodes

type Fact = tuple[str, object]
"""A description of something that a spec declares, and its value."""


def compare_declarations(spec: Declarations, protocol: ir.Protocol) -> None:
    """Raise SourceMismatchError unless the typed form declares exactly what the text does."""
    by_form = dict(_list_typed_facts(protocol))
    for item in spec.items:
        for name, value in _list_written_facts(item, spec, protocol):
            if (other := by_form.pop(name, "nothing")) != value:
                raise report_mismatch(protocol.source, item.span.line, f"{name}: {value}", f"{name}: {other}")
    for name, value in _list_assumptions(spec):
        if (other := by_form.pop(name, "nothing")) != value:
            classes = syntax.NetworkItem | syntax.FaultsItem | syntax.FairnessItem | syntax.TimedItem
            lines = (item.span.line for item in spec.items if isinstance(item, classes))
            line = next((line for line in lines if protocol.source.line(line).startswith(name.partition(" ")[0])), 1)
            raise report_mismatch(protocol.source, line, f"{name}: {value}", f"{name}: {other}")
    for kind, timers in spec.timers.items():
        for name in (name for name, timer in timers.items() if timer.index is not None):
            for event in (f"timeout {name}", "start "):  # An indexed timer has these handlers even if none is written.
                by_form.pop(f"{event} at {kind}", None)
    for name, other in by_form.items():
        raise report_mismatch(protocol.source, 1, f"{name}: nothing", f"{name}: {other}")


def find_kind(item: syntax.HandlerItem, spec: Declarations, protocol: ir.Protocol) -> str | None:
    """Return the process type of a handler. If the text names none, `check_inferred_kinds` checks the choice."""
    if item.event == "message":
        return protocol.message(str(item.name)).receiver
    own = (handler.kind for handler in protocol.handlers if handler.span == item.head)
    # The handlers of an indexed timer become the branches of one handler.
    merged = (
        handler.kind for handler in protocol.handlers for arm in find_nodes(handler, ir.Arm) if arm.span == item.head
    )
    inferred = next(chain(own, merged), None)
    return spec.resolve_kind(item.kind) or inferred


def check_inferred_kinds(spec: Declarations, protocol: ir.Protocol) -> None:
    """Raise SourceMismatchError unless each inferred process type is the only one that fits the text.

    Finding no match is not an error, because a name may be both an enumeration value and a variable of another type.
    The interpreter reports a variable that is really missing.
    """
    if len(spec.kinds) < 2:
        return
    fitting = find_fitting_kinds(spec)
    places: list[tuple[int, str, Place, str | None]] = []
    for message in protocol.messages:
        for end, typed in (("sender", message.sender), ("receiver", message.receiver)):
            places.append((spec.messages[message.name].span.line, f"the {end}", (end, message.name), typed))
    for item in (node for node in spec.nodes if isinstance(node, Declaration)):
        places += [(item.span.line, "the process type", id(item), kind) for kind in _list_kinds(item, spec, protocol)]
    for line, role, place, kind in places:
        if kind is not None and fitting[place] - {kind}:
            choices = " or ".join(f"`{name}`" for name in sorted(fitting[place]))
            raise report_mismatch(protocol.source, line, f"{role}: {choices}", f"{role}: `{kind}`")


def _list_kinds(item: Declaration, spec: Declarations, protocol: ir.Protocol) -> list[str | None]:
    """Return the process type of each part of the typed form that comes from a declaration."""
    match item:
        case syntax.HandlerItem():
            return [find_kind(item, spec, protocol)]
        case syntax.ProcedureItem(name):
            return [typed.kind for typed in protocol.procedures if typed.name == name.text]
        case syntax.DefinitionItem(name):
            return [typed.kind for typed in protocol.definitions if typed.span == name.span]
        case syntax.PropertyItem(name=name):
            return [claim.about for claim in protocol.properties if claim.name == name.text]
        case syntax.WritesItem():
            return [claim.about for claim in protocol.properties if claim.name == WRITES_FOLLOW_TOKENS]
        case syntax.LeaderItem():
            return [protocol.leader.kind] if protocol.leader else []
        case syntax.MappingPart():
            (refines,) = spec.select(syntax.RefinesItem)
            entries = zip(refines.seen, protocol.refines.seen if protocol.refines else (), strict=False)
            return [typed.kind for written, typed in entries if written is item]
        case _:
            assert_never(item)


# The text ------------------------------------------------------------------------------------------------------------


def _list_written_facts(item: syntax.Item, spec: Declarations, protocol: ir.Protocol) -> Iterator[Fact]:
    """Yield what one declaration says. `protocol` supplies only the process types that are left to inference."""
    if isinstance(item, syntax.ProcessItem):
        yield f"process {item.name}", (list(spec.kinds).index(item.name.text), item.ordered)
        for member in item.members:
            yield from _list_member_facts(item.name.text, member, spec)
    elif isinstance(item, syntax.MessageItem):
        typed = next((message for message in protocol.messages if message.name == item.name.text), None)
        sender = spec.resolve_kind(item.sender) or (typed and typed.sender)
        receiver = spec.resolve_kind(item.receiver) or (typed and typed.receiver)
        yield f"message {item.name}", (_list_fields(item.parameters, spec), sender, receiver)
    elif isinstance(item, syntax.HandlerItem):
        kind = find_kind(item, spec, protocol)
        handlers = (other for other in spec.select(syntax.HandlerItem) if find_kind(other, spec, protocol) == kind)
        if next(other for other in handlers if (other.event, str(other.name)) == (item.event, str(item.name))) is item:
            parameters = tuple(parameter for parameter in item.parameters if isinstance(parameter, syntax.Parameter))
            yield f"{item.event} {item.name or ''} at {kind}", _list_fields(parameters, spec)
    elif isinstance(item, syntax.LeaderItem):
        kind = spec.resolve_kind(item.kind) or (protocol.leader.kind if protocol.leader else None)
        confirmed = tuple(map(str, item.confirmed_by or ()))
        yield "leader", (kind, item.elected_by is not None, confirmed, item.until and item.until.text)
        yield "one leader at a time", _is_exclusion_required(item, spec, protocol)
    elif isinstance(item, syntax.PropertyItem):
        yield f"property {item.name}", _describe_property(item, spec, protocol)
    elif isinstance(item, syntax.WritesItem):
        yield f"property {WRITES_FOLLOW_TOKENS}", ("step", [], None, None, False)
    elif isinstance(item, syntax.RefinesItem):
        yield "refines", (item.core.text, [entry.variable.text for entry in item.seen])
    elif isinstance(item, syntax.AssumeItem):
        yield f"assume {item.name}", item.description
    elif isinstance(item, syntax.CheckItem):
        yield f"check {item.name}", [settings.read_row(spec, row) for row in item.rows]


def _is_exclusion_required(item: syntax.LeaderItem, spec: Declarations, protocol: ir.Protocol) -> bool:
    is_timed = any(isinstance(other, syntax.TimedItem) for other in spec.items)
    return is_timed and not item.may_overlap and not protocol.source.omits_exclusion


def _list_member_facts(kind: str, member: syntax.Member, spec: Declarations) -> Iterator[Fact]:
    if isinstance(member, syntax.TimerMember):
        yield f"timer {kind}.{member.name}", settings.read_timer(member)
        if member.index is not None:
            yield f"index of {kind}.{member.name}", member.index.text
            yield f"variable {kind}.armed_{member.name}", (f"map from {member.index} to bool", (False,), False, False)
            yield f"elements in {kind}.armed_{member.name}", member.name.text
        return
    parts = spec.list_parts(member.type)
    starts: list[object]
    if isinstance(member, syntax.GivenMember):
        starts = ["given distinct" if member.distinct else "given any"]
    elif isinstance(member.type, syntax.SetOfType) and isinstance(member.initial, syntax.NameOf):
        starts = ["founders"]
    else:
        cluster = Cluster(spec, [1] * len(spec.kinds), {}, None)
        initial = cluster.fit(Evaluator(cluster).evaluate(member.initial, Scope(World({}), None, {})), member.type)
        starts = [encode(part) for part in spec.split(initial)]
    is_durable = isinstance(member, syntax.GivenMember) or member.durable
    is_output = not isinstance(member, syntax.GivenMember) and member.output
    for (suffix, type_), start in zip(parts, starts, strict=True):
        yield (
            f"variable {kind}.{member.name}{suffix}",
            (_format_written_type(type_, spec), start, is_durable, is_output),
        )


def _list_fields(parameters: tuple[syntax.Parameter, ...], spec: Declarations) -> list[str]:
    parts = ((parameter.name, *part) for parameter in parameters for part in spec.list_parts(parameter.type))
    return [f"{name}{suffix}: {_format_written_type(type_, spec)}" for name, suffix, type_ in parts]


def _format_written_type(type_: Type, spec: Declarations) -> str:
    """Format a type that has no parts."""
    if isinstance(type_, syntax.NamedType | syntax.Enumeration):
        name = type_.word.text if isinstance(type_, syntax.NamedType) else ""
        values = type_.values if isinstance(type_, syntax.Enumeration) else spec.enumerations.get(name, ())
        return " | ".join(map(str, values)) or name
    if isinstance(type_, syntax.OptionOf | syntax.SetOfType):
        return ("{}?" if isinstance(type_, syntax.OptionOf) else "set of {}").format(
            _format_written_type(type_.of, spec)
        )
    if isinstance(type_, syntax.MapFrom):
        return f"map from {type_.key} to {_format_written_type(type_.value, spec)}"
    return f"int {type_.low}..{type_.high}"


def _describe_property(item: syntax.PropertyItem, spec: Declarations, protocol: ir.Protocol) -> object:
    quorum = item.quorum
    leading = protocol.leader.kind if protocol.leader else None
    quorum_of = None if quorum is None else spec.resolve_kind(quorum.kind) or leading
    within = None if item.within is None else settings.to_milliseconds(item.within)
    without = sorted({*map(str, item.without), *(f"input {name}" for name in item.without_inputs)})
    return item.keyword, without, within, quorum_of, quorum is not None and quorum.one


def _list_assumptions(spec: Declarations) -> Iterator[Fact]:
    faults, timing = settings.read_faults(spec), settings.read_timing(spec)
    yield "network", sorted(settings.read_network(spec))
    yield "faults", faults
    yield "fairness", sorted(settings.read_fairness(spec))
    yield "timed", timing
    if timing:
        for drifts in (False, True):
            active = [fault for fault in faults if fault.name == "drift" and drifts]
            limits = {
                f"{kind}.{name}": settings.count_ticks(timer, timing, settings.can_happen("drift", kind, active))
                for kind, timers in spec.timers.items()
                for name, timer in timers.items()
                if name not in timing.free
            }
            pausing = [
                kind
                for kind in spec.kinds
                if any(item.name == "pause" and item.kind in (None, kind) for item in faults)
            ]
            pauses = dict.fromkeys(pausing, settings.round_up(timing.pause, timing))
            yield (
                f"timed, in ticks, with{'' if drifts else 'out'} drift",
                (limits, settings.round_up(timing.delay, timing), pauses),
            )


# The typed form ------------------------------------------------------------------------------------------------------


def _list_typed_facts(protocol: ir.Protocol) -> Iterator[Fact]:
    for position, kind in enumerate(protocol.kinds):
        yield f"process {kind.name}", (position, kind.ordered)
        yield from ((f"timer {kind.name}.{timer.name}", (timer.low, timer.high)) for timer in kind.timers)
        yield from ((f"index of {kind.name}.{timer.name}", timer.index) for timer in kind.timers if timer.index)
        yield from ((f"elements in {kind.name}.{item.name}", item.arms) for item in kind.variables if item.arms)
        for variable in kind.variables:
            initial = (variable.initial,) if isinstance(variable.type, types.MapType) else variable.initial
            start = f"given {variable.given.value}" if variable.given else "founders" if variable.founders else initial
            yield (
                f"variable {kind.name}.{variable.name}",
                (_format_type(variable.type), start, variable.durable, variable.output),
            )
    for message in protocol.messages:
        fields = [f"{name}: {_format_type(type_)}" for name, type_ in message.parameters]
        yield f"message {message.name}", (fields, message.sender, message.receiver)
    for handler in protocol.handlers:
        parameters = handler.event.parameters if isinstance(handler.event, ir.OnInput) else ()
        fields = [f"{local.name}: {_format_type(local.type)}" for local in parameters]
        yield f"{' '.join(name_event(handler.event))} at {handler.kind}", fields
    if (leader := protocol.leader) is not None:
        confirmed = (leader.confirmed_by.message, leader.confirmed_by.timer) if leader.confirmed_by else ()
        yield "leader", (leader.kind, leader.elected_by is not None, confirmed, leader.until)
        yield "one leader at a time", any(_can_exclude(claim, leader) for claim in protocol.properties)
    for claim in protocol.properties:
        is_derived_exclusion = leader is not None and _can_exclude(claim, leader) and claim.span == leader.span
        if not claim.name.endswith(ir.NO_ERRORS_SUFFIX) and not is_derived_exclusion:
            without = sorted([*(f.value for f in claim.without), *(f"input {name}" for name in claim.without_inputs)])
            yield (
                f"property {claim.name}",
                (claim.kind.value, without, claim.within, claim.quorum_of, claim.one_is_enough),
            )
    yield from ((f"assume {item.name}", item.description) for item in protocol.assumptions)
    if protocol.refines is not None:
        yield "refines", (protocol.refines.core, [entry.variable for entry in protocol.refines.seen])
    yield from ((f"check {check.name}", list(map(_describe_row, check.rows))) for check in protocol.checks)
    yield from _list_typed_assumptions(protocol)


def _can_exclude(claim: ir.Property, leader: ir.Leader) -> bool:
    """Return whether this is the property about one leader at a time, and it applies to all runs without a pause."""
    is_closed_safety = claim.kind is ir.PropertyKind.SAFETY and claim.about is None
    return claim.name == leader.exclusion and is_closed_safety and claim.without <= {ir.FaultKind.PAUSE}


def _format_type(type_: types.Type) -> str:
    if isinstance(type_, types.OptionType):
        return f"{_format_type(type_.of)}?"
    if isinstance(type_, types.MapType):
        return f"map from {type_.key} to {_format_type(type_.value)}"
    return " | ".join(type_.values) if isinstance(type_, types.EnumType) else str(type_)


def _describe_row(row: ir.Row) -> settings.Row:
    bounds = frozenset((bound.kind, bound.variable, bound.limit) for bound in row.bounds)
    founders = row.founders if isinstance(row.founders, int) else None
    without = row.kept | {fault.value for fault in row.without}
    return settings.Row(frozenset(row.sizes), bounds, row.channel, without, founders)


def _list_typed_assumptions(protocol: ir.Protocol) -> Iterator[Fact]:
    fairness, timing = protocol.fairness, protocol.timing
    yield "network", sorted(protocol.network.faults)
    yield "faults", [settings.Fault(fault.kind.value, fault.up_to, fault.of) for fault in protocol.faults]
    general = {"eventually calm": fairness.calm, "timers apart": fairness.apart} if fairness else {}
    promises = map(str, fairness.promises if fairness else ())
    yield "fairness", sorted([*promises, *(words for words, is_assumed in general.items() if is_assumed)])
    if timing is None:
        yield "timed", None
        return
    drift = Fraction(*timing.drift or (0, 1))
    yield (
        "timed",
        settings.Timing(timing.tick, drift, timing.offset, timing.delay, timing.pause, frozenset(timing.free)),
    )
    for drifts in (False, True):
        faults = tuple(fault for fault in protocol.faults if drifts or fault.kind is not ir.FaultKind.DRIFT)
        clocks = compute_clocks(replace(protocol, properties=()), timing, faults)
        counted = (clock for clock in clocks.timers if clock.timer not in timing.free)
        limits = {f"{clock.kind}.{clock.timer}": (clock.shortest, clock.longest) for clock in counted}
        pauses = {clock.kind: clock.longest if clock.lasted else None for clock in clocks.pauses}
        yield f"timed, in ticks, with{'' if drifts else 'out'} drift", (limits, clocks.delay, pauses)
