"""Convert a trace into a `TraceDescription`, the format-independent description that the trace renderers share."""

from collections.abc import Iterator
from dataclasses import replace
from enum import Enum

from oneleader.modelcheck.semantics.evaluate import evaluate
from oneleader.modelcheck.semantics.handlers import HandlerExecution, match_receivers
from oneleader.modelcheck.semantics.model import (
    Model,
    Name,
    Packet,
    ProcessState,
    State,
    Step,
    StepKind,
    Successor,
    link_order,
    packet_order,
)
from oneleader.modelcheck.semantics.properties import FAILURE, STANDARD_TEXTS
from oneleader.modelcheck.semantics.reference import get_leader_token, is_paused, process_state, take_initial_step
from oneleader.modelcheck.semantics.timers import list_timers
from oneleader.modelcheck.traces.compound_values import merge_compound_values
from oneleader.modelcheck.traces.explain import explain_witness
from oneleader.modelcheck.traces.state_diff import describe_changes
from oneleader.modelcheck.traces.step_text import (
    describe_elapsed_time,
    describe_packet,
    describe_sends,
    describe_sides,
    describe_step,
)
from oneleader.modelcheck.traces.trace import Trace
from oneleader.spec import environment
from oneleader.spec.formatting.quote import quote
from oneleader.spec.formatting.show import show_value
from oneleader.spec.immutable import immutable
from oneleader.spec.lowering.clocks import hidden_variables
from oneleader.spec.lowering.indexed_timers import list_written_handlers
from oneleader.spec.protocol import ProcessKind, PropertyKind
from oneleader.spec.types import MapType


@immutable
class Arrow:
    """A message that is delivered or lost."""

    sender: Name
    receiver: Name
    label: str
    lost: bool = False


@immutable
class ProcessStatus:
    """The status of a process after a step.

    `cut_off` is true if a partition separates it from the first process. `token` is its fencing token if it leads.
    """

    up: bool
    cut_off: bool
    token: int | None
    paused: bool = False


class Tone(Enum):
    """The category of a note, which renderers use to choose a colour."""

    LEADS = "leads"
    FAILS = "fails"
    PLAIN = "plain"


@immutable
class Note:
    text: str
    tone: Tone = Tone.PLAIN

    def __str__(self) -> str:
        return self.text


@immutable
class StepDescription:
    """The description of one step, or of several consecutive ticks.

    Attributes:
        number: The 1-based number of the scene's last step, or 0 for the start state.
        title: Which process did what.
        sent_in: The step that sent the delivered message, or None if there is none or it is ambiguous.
        changes: The state changes that the step made.
        sends: The messages sent, with their receivers.
        notes: Other notable events, such as a change of leader.
        standings: The status of each process after the step, in the order of `TraceDescription.names`.
        ticks: The number of steps that the scene covers.
        lines: The lines of the spec at which the handlers that ran begin.
    """

    number: int
    kind: StepKind
    actor: Name | None
    title: str
    arrow: Arrow | None
    sent_in: int | None
    changes: tuple[str, ...]
    sends: tuple[str, ...]
    notes: tuple[Note, ...]
    standings: tuple[ProcessStatus, ...]
    ticks: int = 1
    lines: tuple[int, ...] = ()

    @property
    def first(self) -> int:
        return self.number - self.ticks + 1

    @property
    def is_fault(self) -> bool:
        return self.kind.value in FAULTS


FOR_EVER = "the following steps repeat forever:"
"""The heading shown before the loop of a lasso."""
CALM = "faults stop here, and the time limit starts:"
"""The heading shown before the fault-free suffix of a trace."""
NO_RECOVERY = "no recovery after this step"
ARBITRARY = "a state that satisfies the invariant, not necessarily reachable"
FAULTS = frozenset({step.name for step in environment.FAULTS.values()} | {environment.LOSS.name})


@immutable
class Conclusion:
    """The conclusion of a trace: a one-sentence verdict, the property's text and description, and an explanation."""

    is_violation: bool
    verdict: str
    text: str
    description: str
    clauses: tuple[str, ...]


@immutable
class TraceDescription:
    """The description of a whole trace.

    `start` describes the start state and `scenes` the steps. If `loop` is set, everything after that many steps
    repeats forever.
    """

    title: str
    names: tuple[Name, ...]
    start: StepDescription
    scenes: tuple[StepDescription, ...]
    ending: Conclusion
    loop: int | None = None
    calm: int | None = None
    """If set, no faults occur after this many steps."""

    @property
    def length(self) -> int:
        """The number of steps."""
        return self.scenes[-1].number if self.scenes else 0

    def repeats_from(self, scene: StepDescription) -> bool:
        """Return whether the loop begins with `scene`."""
        return self.loop is not None and scene.number > 0 and scene.first == self.loop + 1

    def heading(self, scene: StepDescription) -> str:
        """Return the heading to show before `scene`, or an empty string."""
        if self.repeats_from(scene):
            return FOR_EVER
        return CALM if self.calm is not None and scene.number > 0 and scene.first == self.calm + 1 else ""


def describe_trace(trace: Trace) -> TraceDescription:
    """Describe a trace scene by scene. The result depends only on the trace."""
    model = trace.model
    names = tuple(name for names in model.names for name in names)
    scenes: list[StepDescription] = []
    state = trace.start
    ticks = 0
    for number, successor in enumerate(trace.steps, 1):
        ticks = ticks + 1 if successor.step.kind is StepKind.TICK else 0
        if not ticks:
            scenes.append(describe_trace_step(trace, number, state, successor))
        elif number in (len(trace.steps), trace.loop, trace.calm) or trace.steps[number].step.kind is not StepKind.TICK:
            # Consecutive ticks form one scene, which is split where the loop or the fault-free suffix begins.
            tick_scene = describe_trace_step(trace, number, state, successor)
            scenes.append(replace(tick_scene, title=describe_elapsed_time(model, ticks), ticks=ticks))
            ticks = 0
        if trace.violation is not None and number == trace.violation.critical_step and not ticks and scenes:
            scenes[-1] = replace(scenes[-1], notes=(*scenes[-1].notes, Note(NO_RECOVERY, Tone.FAILS)))
        state = successor.state or state
    return TraceDescription(
        format_title(model), names, start_scene(trace), tuple(scenes), _describe_ending(trace), trace.loop, trace.calm
    )


def format_title(model: Model) -> str:
    """Return the protocol's name and the number of processes of each type."""
    sizes = (
        f"{size} {kind.name}{'' if size == 1 else 's'}"
        for kind, size in zip(model.protocol.kinds, model.sizes, strict=True)
    )
    return f"{model.protocol.title}, {', '.join(sizes)}"


# Scenes --------------------------------------------------------------------------------------------------------------


def _explain_idle_delivery(model: Model, before: State, step: Step) -> str:
    """Tell a message that no guard accepts from one whose handler has executed no statement."""
    assert step.packet is not None
    name = step.packet.receiver
    for handler, arguments in match_receivers(model, step.packet):
        run = HandlerExecution(model, name, process_state(model, before, name), before)
        run.locals.update(arguments)
        if handler.guard is None or evaluate(handler.guard, run.scope):
            return f"the handler on line {handler.span.line} has no effect"
    return "no handler matches"


def describe_trace_step(trace: Trace, number: int, before: State, successor: Successor) -> StepDescription:
    """Describe step `number` of the trace, given the state before it."""
    model, step = trace.model, successor.step
    after = successor.state or before
    changes = tuple(describe_changes(model, before, after))
    sends: tuple[str, ...] = ()
    notes = list(_describe_leader_changes(model, before, after))
    if successor.failure is not None:
        # Messages that the step sent before it failed are never transmitted.
        notes.append(Note(f"runtime error: {successor.failure.reason}", Tone.FAILS))
    else:
        sends = tuple(describe_sends(model, successor.sent))
        if step.kind is StepKind.DELIVER and not (changes or sends):
            notes.append(Note("no effect" if successor.taken else _explain_idle_delivery(model, before, step)))
    arrow = None
    if step.packet is not None:
        lost = step.kind is StepKind.LOSE
        arrow = Arrow(step.packet.sender, step.packet.receiver, describe_packet(model, step.packet), lost)
    return StepDescription(
        number,
        step.kind,
        step.process,
        describe_step(model, step),
        arrow,
        _find_sending_step(trace, number, step.packet),
        changes,
        sends,
        tuple(notes),
        _collect_standings(model, after),
        lines=_find_handler_lines(model, successor),
    )


def _find_handler_lines(model: Model, successor: Successor) -> tuple[int, ...]:
    """Return the line of each handler that ran, or of the statement that failed before it could have any effect."""
    handlers = list_written_handlers(model.protocol.written or model.protocol)
    lines = [handler.span.line for _, handler in handlers if handler.point in successor.taken]
    if not lines and successor.failure is not None:
        lines = [successor.failure.span.line]
    return tuple(dict.fromkeys(filter(None, lines)))


def start_scene(trace: Trace) -> StepDescription:
    """Describe the state before the first step."""
    model = trace.model
    described: list[str] = []
    for kind, processes in zip(model.protocol.kinds, trace.start.processes, strict=True):
        hidden = hidden_variables(kind) if model.protocol.clocks is not None and trace.is_initial else ()
        if len(set(processes)) == 1 and len(processes) > 1:
            described.append(f"each {kind.name} has {_describe_process(model, kind, processes[0], hidden)}")
        else:
            names = (Name(kind.name, number) for number in range(len(processes)))
            described += [
                f"{name} has {_describe_process(model, kind, p, hidden)}"
                for name, p in zip(names, processes, strict=True)
            ]
    if not trace.is_initial:
        described += _describe_environment(model, trace.start)
    by_sender: dict[Name, list[Packet]] = {}
    if trace.is_initial:
        for packet in take_initial_step(model).sent:
            by_sender.setdefault(packet.sender, []).append(packet)
    sends = [
        f"{sender} {sent}" for sender, packets in by_sender.items() for sent in describe_sends(model, tuple(packets))
    ]
    all_down = trace.start._replace(
        processes=tuple(tuple(_mark_down(p) for p in group) for group in trace.start.processes)
    )
    notes = tuple(_describe_leader_changes(model, all_down, trace.start))
    return StepDescription(
        number=0,
        kind=StepKind.ACTION,
        actor=None,
        title=trace.begins or (ARBITRARY if trace.arbitrary else "at the start"),
        arrow=None,
        sent_in=None,
        changes=tuple(described),
        sends=tuple(sends),
        notes=notes,
        standings=_collect_standings(model, trace.start),
    )


def _describe_environment(model: Model, state: State) -> Iterator[str]:
    """Describe the rest of a non-initial state: crashed processes, in-flight messages, past leaders and partitions."""
    for names, processes in zip(model.names, state.processes, strict=True):
        yield from (f"{name} is down" for name, process in zip(names, processes, strict=True) if not process.up)
    queues = [link.queue for link in sorted(state.links, key=link_order)]
    for queue in (*((packet,) for packet in sorted(state.packets, key=packet_order)), *queues):
        messages = ", then ".join(describe_packet(model, packet) for packet in queue)
        yield f"in flight from {queue[0].sender} to {queue[0].receiver}: {messages}"
    leader = model.protocol.leader
    for number, token in sorted(state.led):
        if leader is not None and get_leader_token(model, state, Name(leader.kind, number)) != token:
            yield f"{Name(leader.kind, number)} led earlier with token {token}"
    if state.sides:
        yield f"partition: {' | '.join(describe_sides(model, state.sides))}"


def _mark_down(process: ProcessState) -> ProcessState:
    return process._replace(up=False)


def _describe_process(model: Model, kind: ProcessKind, process: ProcessState, hidden: tuple[str, ...]) -> str:
    parts = []
    variables = {
        entry.name: (entry.type, value, entry.part)
        for entry, value in zip(kind.variables, process.values, strict=True)
        if entry.arms is None
    }
    for name, text in merge_compound_values((name, *entry) for name, entry in variables.items() if name not in hidden):
        value_type = variables[name][0] if name in variables else None
        if isinstance(value_type, MapType) and len(variables[name][1]) > 1 and len(set(variables[name][1])) == 1:
            text = f"{show_value(variables[name][1][0], value_type.value)} for each {value_type.key}"
        parts.append(f"{name} = {text}")
    parts += [f"{timer.label} armed" for timer in list_timers(model, kind.name) if timer.is_armed(process)]
    return ", ".join(parts) or "no variables"


def _collect_standings(model: Model, state: State) -> tuple[ProcessStatus, ...]:
    def cut_off(name: Name) -> bool:
        return bool(state.sides) and state.sides[model.kind_index[name.kind]][name.number]

    return tuple(
        ProcessStatus(
            process_state(model, state, name).up,
            cut_off(name),
            get_leader_token(model, state, name),
            is_paused(model, state, name),
        )
        for names in model.names
        for name in names
    )


def _describe_leader_changes(model: Model, before: State, after: State) -> Iterator[Note]:
    """Yield a note for each process that gains or loses leadership."""
    for name in (name for names in model.names for name in names):
        was, now = get_leader_token(model, before, name), get_leader_token(model, after, name)
        if now is not None and was != now:
            yield Note(f"{name} now leads with token {now}", Tone.LEADS)
        elif now is None and was is not None:
            yield Note(f"{name} is no longer leader")


def _find_sending_step(trace: Trace, number: int, packet: Packet | None) -> int | None:
    """Return the step that sent the message delivered in step `number`, or None if it cannot be determined.

    With a monotonic message set, this is the first step that sent the message. On a reliable FIFO link, it follows
    from the position in the queue. Otherwise, exactly one send must match the message and its age.
    """
    if packet is None:
        return None
    sent = [
        take_initial_step(trace.model).sent if trace.is_initial else (),
        *(successor.sent for successor in trace.steps[: number - 1]),
    ]
    candidates = [index for index, packets in enumerate(sent) if packet in packets]
    if trace.model.network.is_growing_set:
        return candidates[0] if candidates else None
    network = trace.model.network
    if not (network.loss or network.duplication or network.reordering):
        link = (packet.sender, packet.receiver)
        send_steps = [
            index for index, packets in enumerate(sent) for other in packets if (other.sender, other.receiver) == link
        ]
        earlier = [successor.step.packet for successor in trace.steps[: number - 1]]
        if not trace.is_initial:
            return None  # The queue may not have been empty at the start.
        return send_steps[sum(other is not None and (other.sender, other.receiver) == link for other in earlier)]
    clocks = trace.model.protocol.clocks
    if clocks is not None and clocks.delay is not None:
        ticks = [successor.step.kind is StepKind.TICK for successor in trace.steps[: number - 1]]
        *payload, age = packet.arguments
        packet = packet._replace(arguments=(*payload, 0))
        candidates = [
            index
            for index, packets in enumerate(sent)
            if packet in packets and min(sum(ticks[index:]), clocks.delay) == age
        ]
    return candidates[0] if len(candidates) == 1 and sent[candidates[0]].count(packet) == 1 else None


# The end -------------------------------------------------------------------------------------------------------------


def _describe_ending(trace: Trace) -> Conclusion:
    declared = {claim.name: claim for claim in trace.model.protocol.properties}
    if trace.steps:
        position = f"after step {len(trace)}"
    elif not trace.is_initial:
        position = "in the state"
    else:
        position = "at the start"
    if trace.violation is not None:
        violation = trace.violation
        claim = declared.get(violation.property)
        if claim is not None and claim.kind is PropertyKind.STEP:
            position = f"in step {len(trace)}"
        verdict = f"{violation.property} is false {position}"
        if claim is not None and claim.kind is PropertyKind.RECOVERS:
            verdict = f"{claim.name} is violated: the goal is unreachable {position}"
        elif claim is not None and claim.kind is PropertyKind.LEADS_TO:
            verdict = f"{claim.name} is violated: the goal can be postponed forever"
        verdict = violation.verdict or verdict
        if violation.property == FAILURE:
            verdict = f"step {len(trace)} causes a runtime error"
        if trace.arbitrary and not trace.steps:
            verdict = f"the invariant is too weak: {violation.property} is false in a state that may be unreachable"
        elif trace.arbitrary:
            verdict = f"not inductive: {verdict}, starting from a state that may be unreachable"
        # A standard property is a sentence, which would read as a fact about the run without a label.
        is_sentence = violation.property != FAILURE and violation.text == STANDARD_TEXTS.get(violation.property)
        text = f"required: {violation.text}" if is_sentence else violation.text
        return Conclusion(
            True, verdict, text, claim.description if claim else "", (*violation.clauses, *violation.aftermath)
        )
    if trace.shows is not None:
        return Conclusion(False, trace.shows.verdict, trace.shows.text, "", trace.shows.clauses)
    claim = declared.get(trace.witness)
    if claim is None:
        return Conclusion(False, f"the trace ends {position}", "", "", ())
    clauses = explain_witness(trace.model, claim, trace.states[-1])
    text = quote(trace.model.protocol, claim.expression)
    return Conclusion(False, f"{claim.name} is true {position}", text, claim.description, clauses)
