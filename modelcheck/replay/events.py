"""Match the events of a saved trace with the steps of a spec that may have changed since.

An event is a step without its result. Where an edit leaves open which step is meant, every candidate is returned, so
that a bug cannot hide behind a wrong guess.
"""

from collections.abc import Iterable
from functools import partial
from itertools import permutations, product
from typing import Any

from oneleader.modelcheck.replay.trace_file import PartReader, read_values
from oneleader.modelcheck.replay.trace_format import File, StatePart, StepPart
from oneleader.modelcheck.replay.trace_writer import TraceError, value_to_json
from oneleader.modelcheck.semantics.evaluate import make_reader
from oneleader.modelcheck.semantics.model import Model, Packet, State, Step, StepKind, Successor
from oneleader.modelcheck.semantics.reference import (
    find_oldest,
    iter_candidate_steps,
    list_argument_domains,
    process_state,
)
from oneleader.modelcheck.semantics.timers import list_timers
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import FaultKind, OnAction, OnInput
from oneleader.spec.types import Value

MAX_REORDERED_ARGUMENTS = 5
"""A trace does not name the parameters of an input, so up to this many arguments are tried in every order."""


@immutable
class Event:
    """A saved step.

    Attributes:
        outline: The step without its arguments and those of its message.
        similar: The fields of all messages that were in flight with the same name, sender and receiver.
    """

    outline: Step
    saved: StepPart
    similar: tuple[dict[str, Any], ...] = ()


def read_events(file: File, model: Model) -> tuple[Event, ...]:
    """Return the events of a file. Raise TraceError if it is inconsistent, or names something that the spec lacks."""
    events = []
    before: StatePart | None = file.start
    for number, part in enumerate(file.steps, 1):
        if before is None:
            raise TraceError("only the last step may fail")
        try:
            events.append(_read_event(PartReader(model), part, before))
        except TraceError as error:
            raise TraceError(f"step {number}: {error}") from None
        before = part.state
    return tuple(events)


def _read_event(reader: PartReader, part: StepPart, before: StatePart) -> Event:
    model, kind, message = reader.model, reader.step_kind(part), part.message
    process = None if part.process is None else reader.name(part.process)
    outline = Step(kind, process, part.name, sides=reader.sides(part.cut_off))
    if part.name not in _list_names(model, outline):
        raise TraceError(f"the spec has no {'timer' if kind is StepKind.TIMEOUT else kind.value} `{part.name}`")
    if bool(part.cut_off) is not (kind is StepKind.PARTITION):
        raise TraceError("`cut_off` must name processes if and only if the step is a partition")
    if kind.value in {fault.value for fault in FaultKind} - {fault.kind.value for fault in model.faults}:
        raise TraceError(f"`faults` does not list `{kind.value}`")
    if message is None:
        return Event(outline, part)
    if message.message not in model.messages:
        raise TraceError(f"the spec has no message `{message.message}`")
    in_flight = [*before.messages, *(packet for link in before.links for packet in link.queue)]
    if message not in in_flight or part.process not in (None, message.receiver):
        raise TraceError("its message is not in flight to that process in the recorded state before it")
    route = message.message, message.sender, message.receiver
    similar = tuple(other.arguments for other in in_flight if (other.message, other.sender, other.receiver) == route)
    packet = Packet(message.message, reader.name(message.sender), reader.name(message.receiver), ())
    return Event(outline._replace(packet=packet), part, similar)


def _list_names(model: Model, step: Step) -> list[str]:
    """Return the names that a step of this kind can have."""
    if step.process is None or step.kind not in (StepKind.TIMEOUT, StepKind.ACTION, StepKind.INPUT):
        return [""]
    if step.kind is StepKind.TIMEOUT:
        return [timer.name for timer in model.kinds[step.process.kind].timers]
    wanted = OnAction if step.kind is StepKind.ACTION else OnInput
    return [event.name for event in model.spontaneous[step.process.kind] if isinstance(event, wanted)]


def match_event(model: Model, state: State, event: Event) -> list[Successor]:
    """Return the steps that an event can stand for, closest first. They may stutter or exceed a bound."""
    offers = [
        offer
        for offer in iter_candidate_steps(model, state, partial(_list_arguments, model, event))
        if _outline(offer.step) == event.outline
    ]
    if (message := event.saved.message) is not None:
        same = [offer for offer in offers if _has_fields(model, offer.step.packet, message.arguments)]
        others = [offer for offer in offers if offer not in same]
        offers = same if _are_messages_unchanged(model, state, event) else same + others
    same_choice = [
        offer for offer in offers if [*map(str, offer.step.chosen)] == event.saved.arguments[len(offer.step.given) :]
    ]
    if (step := event.outline).kind is StepKind.TIMEOUT and step.process is not None:
        # Another element of an indexed timer is another event, and not merely another choice.
        offers = same_choice if model.kinds[step.process.kind].timer(step.name).index else offers
    successors = [offer.taken() for offer in same_choice or offers]
    needs_handler = event.outline.kind in (StepKind.ACTION, StepKind.INPUT)
    return [successor for successor in successors if successor.taken or successor.failure or not needs_handler]


def may_be_queued_later(model: Model, state: State, event: Event) -> bool:
    """Return whether an edit may have put another message of the same name ahead of the one that an event means."""
    if not state.links or len(similar := _list_similar(state, event)) < 2:
        return False
    return len(similar) != len(event.similar) or not _are_messages_unchanged(model, state, event)


def list_prerequisites(model: Model, state: State, event: Event) -> list[Successor]:
    """Return the steps that must precede a blocked event.

    A message waits for those ahead of it, a timeout for time to pass, and time for the steps whose deadline has come.
    """
    kind, process = event.outline.kind, event.outline.process
    needs_time = kind is StepKind.TICK
    if kind is StepKind.TIMEOUT and process is not None:
        named = (timer for timer in list_timers(model, process.kind) if timer.declared.name == event.outline.name)
        meant = (timer for timer in named if timer.key is None or [str(timer.key)] == event.saved.arguments)
        needs_time = any(timer.is_armed(process_state(model, state, process)) for timer in meant)
    links, timers = set(), set()
    if (packet := event.outline.packet) is not None and _list_similar(state, event):
        links.add((packet.sender, packet.receiver))
    if needs_time and (clocks := model.protocol.clocks) is not None:
        queued = (item for link in state.links for item in link.queue if clocks.delay is not None)
        links = {(item.sender, item.receiver) for item in queued if item.arguments[-1] == clocks.delay}
        timers = {
            (name, clock.timer)
            for clock in clocks.timers
            for name in model.names[model.kind_index[clock.kind]]
            if find_oldest(make_reader(model, state)(name, clock.variable)) >= clock.longest
        }

    def is_due(step: Step) -> bool:
        if step.packet is not None:
            return step.kind is not StepKind.DELIVER_AND_KEEP and (step.packet.sender, step.packet.receiver) in links
        if step.kind is StepKind.TICK:
            return needs_time
        return step.kind is StepKind.TIMEOUT and (step.process, step.name) in timers

    successors = (offer.taken() for offer in iter_candidate_steps(model, state, lambda _: ()) if is_due(offer.step))
    return [successor for successor in successors if successor.state != state]


def _outline(step: Step) -> Step:
    return step._replace(arguments=(), packet=step.packet and step.packet._replace(arguments=()))


def _list_similar(state: State, event: Event) -> list[Packet]:
    in_flight = (*state.packets, *(packet for link in state.links for packet in link.queue))
    return [packet for packet in in_flight if packet._replace(arguments=()) == event.outline.packet]


def _has_fields(model: Model, packet: Packet | None, saved: dict[str, Any]) -> bool:
    """Return whether a message agrees with a saved one in the fields that both have."""
    assert packet is not None
    fields = zip(model.messages[packet.message].parameters, packet.arguments, strict=True)
    return all(saved[name] == value_to_json(value, type_) for (name, type_), value in fields if name in saved)


def _are_messages_unchanged(model: Model, state: State, event: Event) -> bool:
    """Return whether the contents still identify a message. They do not if, for example, terms now start at 1."""
    matches = [[_has_fields(model, packet, saved) for saved in event.similar] for packet in _list_similar(state, event)]
    return all(map(any, matches)) and all(map(any, zip(*matches, strict=True)))


def _list_arguments(model: Model, event: Event, declared: OnInput) -> Iterable[tuple[Value, ...]]:
    """Return the saved arguments of an input, or all within the bounds if its parameters have changed."""
    if (event.outline.kind, event.outline.name) != (StepKind.INPUT, declared.name):
        return ()
    reader, saved = PartReader(model), event.saved.arguments
    types = [parameter.type for parameter in declared.parameters]

    def read(items: Iterable[Any]) -> tuple[Value, ...]:
        pairs = zip(items, types, strict=False)
        return tuple(value for item, type_ in pairs for value in read_values(model, [item], type_))

    kept = read(saved)
    if len(kept) == len(types) and all(str(choice) in reader.names for choice in saved[len(types) :]):
        orders = map(read, permutations(saved[: len(types)])) if len(types) <= MAX_REORDERED_ARGUMENTS else [kept]
        return dict.fromkeys(order for order in orders if len(order) == len(types))
    domains = (
        dict.fromkeys((*read_values(model, saved, type_), *tried))
        for type_, tried in zip(types, list_argument_domains(model, declared), strict=True)
    )
    return product(*domains)
