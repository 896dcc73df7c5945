"""Define symmetry by permuting the processes of a state.

Processes of one type are interchangeable unless the type is `ordered`, so a state and its permutation have the same
behaviours up to renaming. The permutations of a state form its orbit. This module tries all n! permutations of n
processes. The native engine finds a representative of an orbit more efficiently, and is tested against this module.
"""

from collections.abc import Iterable
from dataclasses import replace
from itertools import permutations, product
from typing import Any, assert_never

from oneleader.modelcheck.semantics.model import (
    Link,
    Model,
    Name,
    Packet,
    ProcessState,
    State,
    Step,
    StepKind,
    Successor,
    packet_order,
    value_order,
)
from oneleader.spec.analysis.founders import find_founder_variables, founders_among
from oneleader.spec.protocol import OnInput, Protocol, Variable
from oneleader.spec.types import (
    BoolType,
    EnumType,
    IntType,
    MapType,
    NatType,
    NumberType,
    OptionType,
    ProcessType,
    SetType,
    Type,
    Value,
)

type Renaming = dict[str, tuple[int, ...]]
"""A permutation of each process type: the new index of each process, listed by old index."""


def begin_alike(model: Model, kind: str) -> bool:
    """Return whether the processes of a type are indistinguishable in the initial state."""
    declared = model.protocol.kind(kind)
    return (
        not declared.ordered
        and are_all_founders(model, kind)
        and all(variable.given is None for variable in declared.variables)
    )


def are_all_founders(model: Model, kind: str) -> bool:
    """Return whether all processes of a type are initial members, or the type has no declared initial members."""
    founders = founders_among(model.protocol, kind)
    return founders is None or len(founders) == model.size(kind)


def list_permutations(model: Model) -> list[Renaming]:
    """Return all permutations of interchangeable processes, starting with the identity."""
    choices = [
        [tuple(range(size))] if kind.ordered else list(permutations(range(size)))
        for kind, size in zip(model.protocol.kinds, model.sizes, strict=True)
    ]
    return [dict(zip(model.kinds, chosen, strict=True)) for chosen in product(*choices)]


def list_symmetries(model: Model) -> list[Renaming]:
    """Return the permutations that change neither the constants nor the initial members."""

    def describe_start(model: Model) -> object:
        return model.given, find_founder_variables(model.protocol)

    start = describe_start(model)
    return [to for to in list_permutations(model) if describe_start(permute_given_values(model, to)) == start]


def permute_state(model: Model, state: State, to: Renaming) -> State:
    """Apply a permutation to a state, including every value that refers to a process."""
    processes = []
    for kind, of_kind in zip(model.protocol.kinds, state.processes, strict=True):
        types = [variable.type for variable in kind.variables]
        renamed = [
            ProcessState(rename_values(types, process.values, to), process.armed, process.up) for process in of_kind
        ]
        processes.append(_permute_entries(renamed, to[kind.name]))
    leader = model.protocol.leader
    led = state.led
    if leader is not None:
        led = frozenset((to[leader.kind][number], token) for number, token in state.led)
    return State(
        tuple(processes),
        frozenset(rename_packet(model, packet, to) for packet in state.packets),
        frozenset(_rename_link(model, link, to) for link in state.links),
        _rename_sides(model, state.sides, to),
        state.spent,
        led,
    )


def permute_successor(model: Model, successor: Successor, to: Renaming) -> Successor:
    """Apply a permutation to a step and its result.

    The sent packets keep their order. The renamed process might send them in a different order overall, but the order
    for each receiver is the same.
    """
    return successor._replace(
        step=rename_step(model, successor.step, to),
        state=None if successor.state is None else permute_state(model, successor.state, to),
        sent=tuple(rename_packet(model, packet, to) for packet in successor.sent),
    )


def permute_given_values(model: Model, to: Renaming) -> Model:
    """Apply a permutation to a model's `given` constants and initial members."""
    given = tuple((of, _permute_entries(values, to[of[0]])) for of, values in model.given)
    return replace(model, protocol=_rename_founders(model.protocol, to), given=given)


def _rename_founders(protocol: Protocol, to: Renaming) -> Protocol:
    if not find_founder_variables(protocol):
        return protocol

    def rename(variable: Variable) -> Variable:
        return (
            replace(variable, initial=_rename_value(variable.type, variable.initial, to))
            if variable.founders
            else variable
        )

    kinds = tuple(replace(kind, variables=tuple(map(rename, kind.variables))) for kind in protocol.kinds)
    return replace(protocol, kinds=kinds, written=protocol.written and _rename_founders(protocol.written, to))


def orbit(model: Model, state: State) -> frozenset[State]:
    """Return all permutations of a state."""
    return frozenset(permute_state(model, state, to) for to in list_permutations(model))


def canonicalize(model: Model, state: State) -> State:
    """Return the canonical representative of a state's orbit, which is its smallest member."""
    return min(orbit(model, state), key=state_order)


def count_orbits(model: Model, states: Iterable[State]) -> int:
    """Count the distinct orbits among `states`."""
    seen: set[State] = set()
    count = 0
    for state in states:
        if state not in seen:
            count += 1
            seen |= orbit(model, state)
    return count


def state_order(state: State) -> Any:
    """Return a sort key that totally orders the states of one model."""
    processes = [[(value_order(p.values), p.armed, p.up) for p in kind] for kind in state.processes]
    links = sorted((link.sender, link.receiver, [packet_order(p) for p in link.queue]) for link in state.links)
    packets = sorted(packet_order(packet) for packet in state.packets)
    return processes, packets, links, state.sides, state.spent, sorted(state.led)


# Parts of a state ----------------------------------------------------------------------------------------------------


def _permute_entries(entries: Iterable[Any], to: tuple[int, ...]) -> tuple[Any, ...]:
    """Move each per-process entry to the new index of its process."""
    return tuple(entry for _, entry in sorted(zip(to, entries, strict=True), key=lambda pair: pair[0]))


def _rename_value(of: Type, value: Value, to: Renaming) -> Value:
    match of:
        case ProcessType(kind):
            return to[kind][value]
        case OptionType(inner):
            return None if value is None else _rename_value(inner, value, to)
        case SetType(ProcessType(kind)):
            return frozenset(to[kind][member] for member in value)
        case MapType(ProcessType(kind), inner):
            return _permute_entries((_rename_value(inner, entry, to) for entry in value), to[kind])
        case BoolType() | EnumType() | NatType() | IntType() | NumberType():
            return value
        case _:
            assert_never(of)


def rename_values(types: Iterable[Type], values: tuple[Value, ...], to: Renaming) -> tuple[Value, ...]:
    return tuple(_rename_value(of, value, to) for of, value in zip(types, values, strict=True))


def _rename_process(name: Name, to: Renaming) -> Name:
    return Name(name.kind, to[name.kind][name.number])


def rename_packet(model: Model, packet: Packet, to: Renaming) -> Packet:
    types = [of for _, of in model.messages[packet.message].parameters]
    arguments = rename_values(types, packet.arguments, to)
    return Packet(packet.message, _rename_process(packet.sender, to), _rename_process(packet.receiver, to), arguments)


def _rename_link(model: Model, link: Link, to: Renaming) -> Link:
    queue = [rename_packet(model, packet, to) for packet in link.queue]
    if model.network.reordering:
        queue.sort(key=packet_order)
    return Link(_rename_process(link.sender, to), _rename_process(link.receiver, to), tuple(queue))


def _rename_sides(model: Model, sides: tuple[tuple[bool, ...], ...], to: Renaming) -> tuple[tuple[bool, ...], ...]:
    """Permute a partition, and normalize it so that the new first process is on side False."""
    moved = [_permute_entries(of_kind, to[kind]) for kind, of_kind in zip(model.kinds, sides, strict=False)]
    return tuple(tuple(side != moved[0][0] for side in of_kind) for of_kind in moved)


def rename_step(model: Model, step: Step, to: Renaming) -> Step:
    types: list[Type] = []
    if step.kind is StepKind.INPUT and step.process is not None:
        inputs = [event for event in model.spontaneous[step.process.kind] if isinstance(event, OnInput)]
        types = [parameter.type for event in inputs if event.name == step.name for parameter in event.parameters]
    return step._replace(
        process=None if step.process is None else _rename_process(step.process, to),
        arguments=(*rename_values(types, step.given, to), *(_rename_process(process, to) for process in step.chosen)),
        packet=None if step.packet is None else rename_packet(model, step.packet, to),
        sides=_rename_sides(model, step.sides, to),
    )
