"""Describe one step of a trace, or one message, in a line of text."""

from collections.abc import Collection, Iterator

from oneleader.modelcheck.semantics.model import (
    Model,
    Name,
    Packet,
    Step,
    StepKind,
)
from oneleader.modelcheck.semantics.timers import find_fired_timer
from oneleader.modelcheck.traces.compound_values import merge_compound_values
from oneleader.spec.environment import ProcessStep, find_step
from oneleader.spec.formatting.show import show_duration, show_value
from oneleader.spec.protocol import OnInput


def describe_elapsed_time(model: Model, ticks: int) -> str:
    """Describe how much time passes in `ticks` steps."""
    clocks = model.protocol.clocks
    assert clocks is not None
    steps = "" if ticks == 1 else f" ({ticks} steps)"
    duration = show_duration(ticks * clocks.timing.tick)
    return f"{duration} pass{'es' if duration.startswith('1 ') else ''}{steps}"


def describe_packet(model: Model, packet: Packet) -> str:
    """Format a message in the syntax of a spec, such as `request_vote(2)`."""
    message = model.protocol.message(packet.message)
    parameters, parts = message.parameters, message.parts or (None,) * len(message.parameters)
    clocks = model.protocol.clocks
    if clocks is not None and clocks.delay is not None:
        parameters = parameters[:-1]  # The last parameter is the message's age, which is not part of the payload.
    fields = zip(parameters, packet.arguments, parts, strict=False)
    arguments = (
        text
        for _, text in merge_compound_values(
            (name, value_type, value, part) for (name, value_type), value, part in fields
        )
    )
    return f"{packet.message}({', '.join(arguments)})"


def describe_step(model: Model, step: Step) -> str:
    """Return a short description of a step and the process that takes it."""
    if step.kind is StepKind.TIMEOUT and step.chosen and (timer := find_fired_timer(model, step)).key is not None:
        return f"{step.process}: timeout {timer.label}"
    chosen = f", choosing {' and '.join(map(str, step.chosen))}" if step.chosen else ""
    return _describe_action(model, step) + chosen


def _describe_action(model: Model, step: Step) -> str:
    process = step.process
    definition = find_step(step.kind.value)
    if isinstance(definition, ProcessStep):
        return f"{process} {definition.words}"
    match step.kind:
        case StepKind.DELIVER if step.packet is not None:
            return f"{process} receives {describe_packet(model, step.packet)} from {step.packet.sender}"
        case StepKind.DELIVER_AND_KEEP if step.packet is not None:
            return f"{process} receives a duplicate of {describe_packet(model, step.packet)} from {step.packet.sender}"
        case StepKind.LOSE if step.packet is not None:
            packet = step.packet
            return f"{describe_packet(model, packet)} from {packet.sender} to {packet.receiver} is lost"
        case StepKind.INPUT if process is not None:
            return f"{process}: input {describe_call(model, step)}"
        case StepKind.TIMEOUT | StepKind.ACTION:
            return f"{process}: {step.kind.value} {step.name}"
        case StepKind.PARTITION:
            return f"partition: {' | '.join(describe_sides(model, step.sides))}"
        case StepKind.HEAL:
            return "the partition heals"
        case StepKind.TICK:
            return describe_elapsed_time(model, 1)
        case _:
            raise ValueError(f"a step that lacks its message or its process, or is not known: {step}")


MAX_NAMED_PROCESSES = 3
"""If a side of a partition has more processes than this, the larger side is abbreviated to "the others"."""


def describe_sides(model: Model, sides: tuple[tuple[bool, ...], ...]) -> tuple[str, str]:
    parts: dict[bool, list[Name]] = {False: [], True: []}
    for names, cut in zip(model.names, sides, strict=True):
        for name, side in zip(names, cut, strict=True):
            parts[side].append(name)
    first, second = ("{" + ", ".join(map(str, part)) + "}" for part in parts.values())
    if max(map(len, parts.values())) > MAX_NAMED_PROCESSES:
        return (first, "the others") if len(parts[True]) >= len(parts[False]) else ("the others", second)
    return first, second


def describe_call(model: Model, step: Step) -> str:
    """Return the input of a step with its arguments, as in `drain(false)`."""
    return f"{step.name}({_format_input_arguments(model, step)})"


def _format_input_arguments(model: Model, step: Step) -> str:
    for handler in model.protocol.handlers:
        if isinstance(handler.event, OnInput) and handler.event.name == step.name:
            types = [parameter.type for parameter in handler.event.parameters]
            return ", ".join(show_value(value, value_type) for value, value_type in zip(step.given, types, strict=True))
    raise ValueError(f"no handler takes the input {step.name}")


def describe_sends(model: Model, sent: tuple[Packet, ...]) -> Iterator[str]:
    """Describe the sent messages and their receivers. A message to all other processes of a type is a broadcast."""
    receivers_by_message: dict[tuple[str, str], list[Name]] = {}
    for packet in sent:
        receivers_by_message.setdefault((describe_packet(model, packet), packet.receiver.kind), []).append(
            packet.receiver
        )
    for (message, kind), receivers in receivers_by_message.items():
        sender = sent[0].sender
        others = [name for name in model.names[model.kind_index[kind]] if name != sender]
        if len(receivers) > 1 and receivers == others:
            yield f"broadcasts {message}"
        else:
            yield f"sends {message} to {', '.join(map(str, receivers))}"


def describe_broken_links(cut: Collection[tuple[Name, Name]]) -> Iterator[str]:
    """Yield a clause for each link that loses every message, or for both directions of it."""
    for sender, receiver in cut:
        if (receiver, sender) not in cut:
            yield f"every message from {sender} to {receiver} is lost"
        elif sender < receiver:
            yield f"every message between {sender} and {receiver} is lost"
