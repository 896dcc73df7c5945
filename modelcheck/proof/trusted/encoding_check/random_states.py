"""Draw states by random walks of the reference semantics, and change them at random. The results are well-typed."""

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from random import Random
from typing import NamedTuple

from oneleader.modelcheck.semantics import random_runs, reference
from oneleader.modelcheck.semantics.initial_states import Beginning
from oneleader.modelcheck.semantics.model import (
    Link,
    Model,
    Name,
    Packet,
    ProcessState,
    State,
    StepKind,
    Successor,
    link_order,
    packet_order,
)
from oneleader.modelcheck.semantics.properties import iter_leaders
from oneleader.modelcheck.semantics.reference import Sides
from oneleader.spec import types
from oneleader.spec.analysis.founders import assign_founders, find_founder_variables
from oneleader.spec.environment import may_be_down, may_be_split
from oneleader.spec.protocol import OnInput

MAX_MESSAGES = 12
MESSAGE_STEPS = frozenset((StepKind.DELIVER, StepKind.DELIVER_AND_KEEP, StepKind.LOSE))
LOCAL_STEPS = frozenset((StepKind.TIMEOUT, StepKind.ACTION, StepKind.INPUT))


class Selection(NamedTuple):
    """Some of the steps from a state, because a large cluster or a wide input has too many to take them all.

    Attributes:
        kinds: The kinds of step.
        actors: The processes that may act. A step of the network or of time needs none.
        inputs: The arguments to try for each input.
        partitions: The partitions to try.
    """

    kinds: Collection[StepKind]
    actors: Sequence[Name]
    inputs: Mapping[OnInput, Sequence[tuple[types.Value, ...]]]
    partitions: Sequence[Sides] = ()


def iter_selected_steps(model: Model, state: State, selection: Selection) -> Iterator[reference.CandidateStep]:
    """Yield the selected steps of the reference semantics."""
    kinds, actors, inputs, partitions = selection
    offers: list[reference.CandidateStep] = []
    if not MESSAGE_STEPS.isdisjoint(kinds):
        offers += reference.iter_deliveries(model, state)
    if not LOCAL_STEPS.isdisjoint(kinds):
        offers += reference.iter_local_steps(model, state, actors, lambda event: inputs.get(event, ()))
    if set(kinds) - MESSAGE_STEPS - LOCAL_STEPS:
        offers += reference.iter_environment_steps(model, state, lambda: partitions)
    return (offer for offer in offers if offer.step.kind in kinds and offer.step.process in (None, *actors))


def draw_selection(model: Model, kinds: Collection[StepKind], actors: Sequence[Name], rng: Random) -> Selection:
    """Select steps with random arguments for each input, and with one random partition."""
    events = (event for events in model.spontaneous.values() for event in events if isinstance(event, OnInput))
    inputs = {event: [tuple(draw_value(model, item.type, rng) for item in event.parameters)] for event in events}
    sides = _draw_sides(model, rng)
    return Selection(kinds, actors, inputs, [sides] if sides else [])


def draw_value(model: Model, type_: types.Type, rng: Random) -> types.Value:
    """Return a random value in which a `nat` is small, and an `int` is often at an end of its range."""

    def draw_number(limits: types.IntType | None) -> int:
        if limits is None:
            return rng.randint(0, 3)
        low, high = limits.low, limits.high
        return rng.choice((low, high, max(high - 1, low), rng.randint(low, high), rng.randint(low, high)))

    return random_runs.draw_value(model, type_, rng, draw_number, none_share=0.4)


def draw_founders(model: Model, rng: Random) -> Model:
    """Return the model with a random non-empty set of founders, if the spec has any."""
    sizes = [model.size(types.kind_of(variable.type)) for variable in find_founder_variables(model.protocol)]
    if not sizes:
        return model
    founders = frozenset(rng.sample(range(min(sizes)), rng.randint(1, min(sizes))))
    return replace(model, protocol=assign_founders(model.protocol, model.sizes, founders))


def _draw_sides(model: Model, rng: Random) -> Sides:
    first = model.names[0][0]
    sides = tuple(tuple(name != first and rng.random() < 0.5 for name in names) for names in model.names)
    return sides if any(map(any, sides)) else ()


def make_blank_state(model: Model) -> State:
    """Return the state before any process has started."""
    processes = tuple(tuple(reference.process_at_first(model, name) for name in names) for names in model.names)
    return State(processes, frozenset(), frozenset(), (), (0,) * len(model.bounded_faults), frozenset())


def walk(model: Model, rng: Random, length: int) -> list[State]:
    """Return the states of a random run, in which faults are rare. There are none if the initial step fails."""
    start = reference.take_initial_step(model).state
    everyone = [name for names in model.names for name in names]
    kinds = {StepKind.DELIVER, *LOCAL_STEPS, *([StepKind.TICK] if model.protocol.clocks else [])}

    def propose(state: State) -> Iterator[Successor]:
        for _ in turns:  # Another selection may have a step if this one has none.
            selection = draw_selection(model, set(StepKind) if rng.random() < 0.2 else kinds, everyone, rng)
            offers = list(iter_selected_steps(model, state, selection))
            rng.shuffle(offers)
            for step in (offer.taken() for offer in offers):
                if step.state and len(list_packets(step.state)) <= max(MAX_MESSAGES, len(list_packets(state))):
                    yield step._replace(beyond=None)  # A proof has no bounds.

    turns = iter(range(length - 1))
    return [] if start is None else [start, *random_runs.walk(start, propose)]


def perturb(model: Model, state: State, rng: Random, share: float = 0.4) -> State:
    """Return a state in which about this share of everything is random, including the constants."""
    faults = [fault for fault in model.faults if fault.up_to != 0]
    crashes = may_be_down(faults)
    processes = tuple(
        tuple(
            ProcessState(
                tuple(
                    draw_value(model, variable.type, rng) if rng.random() < share else value
                    for variable, value in zip(kind.variables, process.values, strict=True)
                ),
                tuple(armed != (rng.random() < share) for armed in process.armed),
                process.up != (crashes and rng.random() < 0.3),
            )
            for process in group
        )
        for kind, group in zip(model.protocol.kinds, state.processes, strict=True)
    )
    spent = tuple(rng.randint(0, fault.up_to or 0) for fault in model.bounded_faults)
    sides = _draw_sides(model, rng) if may_be_split(faults) and rng.random() < 0.5 else state.sides
    state = with_packets(
        model, state._replace(processes=processes, spent=spent, sides=sides), _draw_packets(model, state, rng)
    )
    return extend_history(model, state, rng)


def extend_history(model: Model, state: State, rng: Random) -> State:
    """Add the current leaders to the history, and some past ones whose tokens are often close to theirs."""
    if model.protocol.leader is None:
        return state
    state, size = record_leaders(model, state), model.size(model.protocol.leader.kind)
    known = rng.choices([*sorted(state.led), (rng.randrange(size), 1)], k=rng.randrange(3))
    past = {(rng.choice((p, rng.randrange(size))), max(token + rng.randint(-1, 1), 0)) for p, token in known}
    return state._replace(led=state.led | past)


def record_leaders(model: Model, state: State) -> State:
    return state._replace(led=state.led | {(name.number, token) for name, token in iter_leaders(model, state)})


def _draw_packets(model: Model, state: State, rng: Random) -> list[Packet]:
    """Keep a few of the messages in flight, and add others, which are often copies or share a link."""
    packets = list_packets(state)
    packets = rng.sample(packets, min(len(packets), rng.randrange(3)))
    for message in rng.choices(model.protocol.messages, k=rng.randrange(4)) if model.protocol.messages else ():
        kinds = message.sender, message.receiver
        links = [(item.sender, item.receiver) for item in packets if (item.sender.kind, item.receiver.kind) == kinds]
        sender, receiver = (Name(kind, rng.randrange(model.size(kind))) for kind in kinds)
        arguments = tuple(draw_value(model, type_, rng) for _, type_ in message.parameters)
        packets += [Packet(message.name, *rng.choice([*links, (sender, receiver)]), arguments)] * rng.choice((1, 1, 2))
    return packets


def list_packets(state: State) -> list[Packet]:
    """Return the messages in flight, with those of each link in their order."""
    queued = (packet for link in sorted(state.links, key=link_order) for packet in link.queue)
    return [*sorted(state.packets, key=packet_order), *queued]


def with_packets(model: Model, state: State, packets: Iterable[Packet]) -> State:
    """Return the state in which exactly these messages are in flight, oldest first."""
    if model.network.is_growing_set:
        return state._replace(packets=frozenset(packets), links=frozenset())
    queues: dict[tuple[Name, Name], list[Packet]] = {}
    for packet in sorted(packets, key=packet_order) if model.network.reordering else packets:
        queues.setdefault((packet.sender, packet.receiver), []).append(packet)
    return state._replace(links=frozenset(Link(*ends, tuple(queue)) for ends, queue in queues.items()))


def with_constants(model: Model, state: State, given: Beginning) -> State:
    constants = dict(given)

    def assign(name: Name, process: ProcessState) -> ProcessState:
        pairs = zip(model.kinds[name.kind].variables, process.values, strict=True)
        values = (constants[name.kind, item.name][name.number] if item.given else value for item, value in pairs)
        return process._replace(values=tuple(values))

    groups = zip(model.names, state.processes, strict=True)
    return state._replace(processes=tuple(tuple(map(assign, names, group)) for names, group in groups))
