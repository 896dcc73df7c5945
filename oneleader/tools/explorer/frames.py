"""Convert a trace to frames for the page: one per step, with the resulting state and the values of the properties."""

from collections.abc import Iterator
from itertools import dropwhile

from msgspec import UNSET, structs

from oneleader.modelcheck.base.words import join_words
from oneleader.modelcheck.proof.trusted.certificate.phrases import describe_network
from oneleader.modelcheck.render.report import describe_model_faults
from oneleader.modelcheck.search.models import describe_bounds
from oneleader.modelcheck.semantics.model import Model, Name, Packet, ProcessState, State, StepKind, Successor
from oneleader.modelcheck.semantics.properties import (
    FAILURE,
    CheckedProperty,
    is_hit_in_state,
    is_hit_in_step,
    list_checked_properties,
)
from oneleader.modelcheck.semantics.reference import get_leader_token, is_paused, process_state
from oneleader.modelcheck.semantics.timers import list_timers
from oneleader.modelcheck.traces.describe import (
    NO_RECOVERY,
    StepDescription,
    Tone,
    describe_trace,
    describe_trace_step,
    format_title,
    start_scene,
)
from oneleader.modelcheck.traces.explain import explain_conjuncts, explain_standard
from oneleader.modelcheck.traces.key_steps import list_key_steps
from oneleader.modelcheck.traces.state_table import tabulate_state
from oneleader.modelcheck.traces.step_text import describe_elapsed_time, describe_packet
from oneleader.modelcheck.traces.trace import LastingFaults, Trace
from oneleader.spec.analysis import constants
from oneleader.spec.analysis.time_assumptions import describe_timing
from oneleader.spec.formatting.quote import quote
from oneleader.spec.formatting.show import show_duration, show_value
from oneleader.spec.lowering.clocks import list_unwritten_variables
from oneleader.spec.protocol import LIVENESS_KINDS, ProcessKind, Property, PropertyKind, Protocol, Read
from oneleader.spec.traversal import find_reads
from oneleader.spec.types import EnumType, NatType
from oneleader.tools.explorer.causes import select_causes
from oneleader.tools.explorer.executed_lines import Lines, find_executed_lines, map_points_to_lines
from oneleader.tools.explorer.schema import (
    Arrow,
    Clause,
    Conclusion,
    Frame,
    InFlightMessage,
    Note,
    ProcessStatus,
    PropertyValue,
    Run,
    Value,
)

AFTERMATH = "aftermath"
CAUSE = Note(text="a cause of the violation", tone=Tone.FAILS.value)
IN_WORDS = {
    PropertyKind.STEP: "evaluated on the last step",
    PropertyKind.REACHABLE: "must be true in some reachable state",
}


def convert_trace(trace: Trace, unjudged: frozenset[str] = frozenset(), *, recorded: bool = False) -> Run:
    """Convert a whole trace, with its key steps and what follows its end. The properties in `unjudged` are left out.

    In a trace that real nodes have `recorded`, no property is evaluated while a process is down, because the model
    starts with all of them up.
    """
    run = _convert_steps(trace, unjudged, recorded=recorded)
    if trace.violation is None or run.ending is None:
        return run
    key_steps = {step.number for step in list_key_steps(trace, describe_trace(trace), min_scenes=0)}
    frames = list(run.frames)
    # A mark on every step would say nothing.
    if any(frame.number not in key_steps and frame.elapsed is UNSET for frame in frames[1:]):
        frames = [structs.replace(frame, is_key=True) if frame.number in key_steps else frame for frame in frames]
    causes = select_causes(trace, [frame.number for frame in frames if frame.fault])
    for number in causes:
        frames[number] = structs.replace(frames[number], notes=(*frames[number].notes, CAUSE))
    if (critical := trace.violation.critical_step) is not None:
        note = Note(text=NO_RECOVERY, tone=Tone.FAILS.value)
        frames[critical] = structs.replace(frames[critical], notes=(*frames[critical].notes, note))
    if trace.violation.lasting is not None and trace.loop is None:
        frames.append(_build_aftermath(frames[-1], trace.violation.lasting, run.ending.reasons))
    # A stall that an input ends is only a condition of the verdict.
    ending = structs.replace(run.ending, violation=not trace.violation.excuses)
    reasons = (*(_describe_cause(frames[number]) for number in causes), *ending.reasons)
    return structs.replace(run, frames=tuple(frames), ending=structs.replace(ending, reasons=reasons))


def _describe_cause(frame: Frame) -> str:
    changes = f" ({', '.join(frame.changes)})" if frame.changes else ""
    return f"cause: in step {frame.number}, {frame.title}{changes}"


def _build_aftermath(last: Frame, lasting: LastingFaults, reasons: tuple[str, ...]) -> Frame:
    """Return the frame after the last step, which shows the lasting faults and the steps that then repeat."""
    down = [str(name) for name in lasting.down]
    faults = [f"{name} is down" for name in down]
    faults += [f"every message from {sender} to {receiver} is lost" for sender, receiver in lasting.cut]
    repeating = tuple(dropwhile(lambda reason: not reason.endswith(":"), reasons))
    if lasting.has_restart:
        faults, repeating = ["a process outside the quorum is down for a while and restarts"], reasons
    return structs.replace(
        last,
        kind=AFTERMATH,
        title=f"from here on, {join_words(faults) or 'no fault occurs'}",
        actor=down[0] if len(down) == 1 else None,
        fault=bool(faults),
        arrow=None,
        sent_in=None,
        changes=(),
        sends=(),
        notes=tuple(Note(text=text, tone=Tone.PLAIN.value) for text in repeating),
        processes={
            name: structs.replace(process, up=False, token=None, timers=()) if name in down else process
            for name, process in last.processes.items()
        },
        lines=(),
        state=UNSET,
        elapsed=UNSET,
        is_key=UNSET,
    )


def _convert_steps(trace: Trace, unjudged: frozenset[str] = frozenset(), *, recorded: bool = False) -> Run:
    model = trace.model
    lines = map_points_to_lines(model.protocol)
    names = frozenset(item.name for item in list_checked_properties(model))

    def left_out(state: State) -> frozenset[str]:
        down = recorded and not all(process.up for kind in state.processes for process in kind)
        return names if down else unjudged

    frames = [_build_frame(trace, start_scene(trace), None, trace.start, None, lines, left_out(trace.start))]
    before, ticks = trace.start, 0
    for number, successor in enumerate(trace.steps, 1):
        after = successor.state or before
        seen = describe_trace_step(trace, number, before, successor)
        frames.append(_build_frame(trace, seen, before, after, successor, lines, left_out(before) | left_out(after)))
        ticks = 1 + (0 if number - 1 == trace.loop else ticks) if successor.step.kind is StepKind.TICK else 0
        if ticks:
            frames[-1] = structs.replace(frames[-1], elapsed=describe_elapsed_time(model, ticks))
        before = after
    source = model.protocol.source
    return Run(
        title=format_title(model),
        processes=tuple(str(name) for names in model.names for name in names),
        assumptions=describe_assumptions(model),
        frames=tuple(frames),
        ending=_build_ending(trace),
        loop=trace.loop,
        spec=source.name,
        text=source.text,
    )


def convert_for_report(trace: Trace) -> Run:
    """Convert a trace to the frames that a report stores, which have no tables."""
    run = _convert_steps(trace)
    return structs.replace(
        run, frames=tuple(structs.replace(frame, state=UNSET, elapsed=UNSET) for frame in run.frames)
    )


def describe_assumptions(model: Model) -> tuple[str, ...]:
    """Describe the network, faults, bounds and timing of a model."""
    clocks = model.protocol.clocks
    return (
        f"network: {describe_network(model.network)}",
        f"faults: {describe_model_faults(model)}",
        *constants.describe_assumptions(model.protocol),
        describe_bounds(model),
        *(() if clocks is None else describe_timing(clocks, drifts=model.drifts)),
    )


def _build_ending(trace: Trace) -> Conclusion | None:
    if trace.violation is None and not trace.witness and trace.shows is None:
        return None
    ending = describe_trace(trace).ending
    return Conclusion(violation=ending.is_violation, verdict=ending.verdict, text=ending.text, reasons=ending.clauses)


def _build_frame(
    trace: Trace,
    seen: StepDescription,
    before: State | None,
    after: State,
    successor: Successor | None,
    lines: Lines,
    unjudged: frozenset[str],
) -> Frame:
    model = trace.model
    fails = successor is not None and successor.failure is not None
    arrow = None
    if seen.arrow is not None:
        ends = str(seen.arrow.sender), str(seen.arrow.receiver)
        arrow = Arrow(sender=ends[0], receiver=ends[1], text=seen.arrow.label, lost=seen.arrow.lost)
    return Frame(
        number=seen.number,
        kind=seen.kind.value,
        title=seen.title,
        actor=None if seen.actor is None else str(seen.actor),
        fault=seen.is_fault,
        arrow=arrow,
        sent_in=seen.sent_in,
        changes=seen.changes,
        sends=seen.sends,
        notes=tuple(Note(text=note.text, tone=note.tone.value) for note in seen.notes),
        processes={str(name): describe_process(model, after, name) for names in model.names for name in names},
        state=tuple(tabulate_state(model, after)),
        messages=tuple(iter_in_flight(model, after, _list_past_packets(trace, seen.number))),
        claims=tuple(evaluate_properties(model, before, after, unjudged, fails=fails)),
        lines=() if successor is None else find_executed_lines(lines, successor.taken),
    )


def _list_past_packets(trace: Trace, number: int) -> frozenset[Packet]:
    """Return the packets of the first `number` steps."""
    packets = (successor.step.packet for successor in trace.steps[:number])
    return frozenset(packet for packet in packets if packet is not None)


# Processes -----------------------------------------------------------------------------------------------------------


def find_role_variable(protocol: Protocol, kind: ProcessKind) -> str | None:
    """Return the enumeration that decides whether a process leads, or else its first one. A constant is no role."""
    names = [variable.name for variable in kind.variables if isinstance(variable.type, EnumType) and not variable.given]
    deciding = set() if protocol.leader is None else find_reads(protocol, protocol.leader.condition)
    return min(names, key=lambda name: (kind.name, name) not in deciding, default=None)


def describe_process(model: Model, state: State, name: Name) -> ProcessStatus:
    """Return the display data of a process in a state."""
    kind = model.kinds[name.kind]
    process = process_state(model, state, name)
    leader = model.protocol.leader
    own = leader is not None and leader.kind == name.kind
    read = leader.token if leader is not None and own else None
    numbers = (
        variable.name for variable in kind.variables if isinstance(variable.type, NatType) and not variable.given
    )
    role = find_role_variable(model.protocol, kind)
    number = read.variable if isinstance(read, Read) else next(numbers, None)
    hidden = list_unwritten_variables(model.protocol, kind)
    values = {
        variable.name: Value(
            name=variable.name, text=show_value(value, variable.type), first=value == first and not variable.given
        )
        for variable, value, first in zip(kind.variables, process.values, _initial_values(model, kind), strict=True)
        if variable.name not in hidden
    }
    return ProcessStatus(
        up=process.up,
        paused=is_paused(model, state, name),
        side=int(bool(state.sides) and state.sides[model.kind_index[name.kind]][name.number]),
        token=get_leader_token(model, state, name),
        role=values[role].text if role is not None else "",
        number=values[number].text if number is not None else "",
        values=tuple(value for value in values.values() if value.name not in (role, number)),
        timers=tuple(_describe_timers(model, kind, process)),
    )


def _initial_values(model: Model, kind: ProcessKind) -> Iterator[object]:
    for variable in kind.variables:
        of_map = getattr(variable.type, "key", None)
        yield variable.initial if of_map is None else (variable.initial,) * model.size(of_map.kind)


def _describe_timers(model: Model, kind: ProcessKind, process: ProcessState) -> Iterator[str]:
    """Describe the armed timers, with their elapsed time in a timed spec."""
    clocks = model.protocol.clocks
    for timer in list_timers(model, kind.name):
        if not timer.is_armed(process):
            continue
        if timer.clock is None or clocks is None:
            yield timer.label
            continue
        elapsed = timer.count_ticks(process)
        more = " or more" if elapsed == timer.clock.top else ""
        yield f"{timer.label} for {show_duration(elapsed * clocks.timing.tick)}{more}"


# Messages ------------------------------------------------------------------------------------------------------------


def message_id(model: Model, packet: Packet) -> str:
    """Return the page's identifier for a message. Equal messages share one."""
    return f"{packet.sender} > {packet.receiver}: {describe_packet(model, packet)}"


def iter_in_flight(model: Model, state: State, arrived: frozenset[Packet]) -> Iterator[InFlightMessage]:
    """Yield each distinct message in flight, sorted by sender and receiver."""
    packets = [*state.packets, *(packet for link in state.links for packet in link.queue)]
    known: dict[str, InFlightMessage] = {}
    for packet in packets:
        identity = message_id(model, packet)
        known[identity] = InFlightMessage(
            id=identity,
            sender=str(packet.sender),
            receiver=str(packet.receiver),
            text=describe_packet(model, packet),
            old=model.network.is_growing_set and packet in arrived,
        )
    yield from (known[identity] for identity in sorted(known))


# Properties ----------------------------------------------------------------------------------------------------------


def evaluate_properties(
    model: Model, before: State | None, after: State, unjudged: frozenset[str], *, fails: bool = False
) -> Iterator[PropertyValue]:
    """Evaluate the properties on a state and the step into it. After a failing step, only the failure is evaluated."""
    active_faults = {fault.kind for fault in model.faults if fault.up_to != 0}
    for item in list_checked_properties(model):
        declared = item.declared
        if declared is None:
            if item.name != FAILURE:
                yield _evaluate_standard(model, item, after, asked=not fails and item.name not in unjudged)
            elif fails:
                yield PropertyValue(
                    name=FAILURE, kind="standard", text=item.text, holds=False, wanted=False, clauses=(), remark=""
                )
            continue
        without = ", ".join(sorted(kind.value for kind in declared.without & active_faults))
        remark = f"applies only to runs without {without}" if without else IN_WORDS.get(declared.kind, "")
        is_step = declared.kind is PropertyKind.STEP
        asked = not (fails or (is_step and before is None) or item.name in unjudged)
        clauses: tuple[Clause, ...] = ()
        holds: bool | None = None
        if asked and is_step and before is not None:
            holds = not is_hit_in_step(model, item, before, after)
            clauses = _evaluate_clauses(model, declared, before, after) if not holds else ()
        elif asked:
            holds = is_hit_in_state(model, item, after) != item.is_violation
            clauses = _evaluate_clauses(model, declared, after, None)
        yield PropertyValue(
            name=declared.name,
            kind=declared.kind.value,
            text=declared.description or quote(model.protocol, declared.expression),
            holds=holds,
            wanted=declared.kind is PropertyKind.REACHABLE,
            clauses=clauses,
            remark=remark,
        )
    for declared in model.protocol.properties:
        if declared.kind in LIVENESS_KINDS:
            text, kind = declared.description or quote(model.protocol, declared.expression), declared.kind.value
            yield PropertyValue(
                name=declared.name, kind=kind, text=text, holds=None, wanted=False, clauses=(), remark="liveness"
            )


def _evaluate_clauses(model: Model, declared: Property, state: State, after: State | None) -> tuple[Clause, ...]:
    results = explain_conjuncts(model, declared, state, after)
    return tuple(Clause(text=result.text, holds=result.holds, reasons=result.reasons) for result in results)


def _evaluate_standard(model: Model, item: CheckedProperty, state: State, *, asked: bool) -> PropertyValue:
    if not asked:
        return PropertyValue(
            name=item.name, kind="standard", text=item.text, holds=None, wanted=False, clauses=(), remark=""
        )
    holds = not is_hit_in_state(model, item, state)
    reasons = () if holds else explain_standard(model, item.name, state).clauses
    clauses = () if holds else (Clause(text=item.text, holds=False, reasons=reasons),)
    return PropertyValue(
        name=item.name, kind="standard", text=item.text, holds=holds, wanted=False, clauses=clauses, remark=""
    )
