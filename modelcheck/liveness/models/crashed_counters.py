"""Ignore the counters of processes that stay down while the others continue.

Counters such as terms are normalized to their minimum (see `modelcheck.analysis.shiftable_numbers`). The counter of a
process that is down stays fixed while the others grow, so no state would ever repeat. But a step reads only the
variables of its own process. If the property does not read such counters either, their values are irrelevant.
"""

from collections.abc import Collection, Iterable, Iterator, Sequence

from oneleader.modelcheck.analysis.shiftable_numbers import Epoch
from oneleader.modelcheck.semantics.model import Model, Name, Packet, State
from oneleader.modelcheck.semantics.reference import process_state
from oneleader.spec.protocol import Read
from oneleader.spec.traversal import walk_with_callees


def find_always_down(model: Model, states: Iterable[State]) -> frozenset[Name]:
    """Return the processes that are down in all of the states."""
    down = {name for names in model.names for name in names}
    for state in states:
        down = {name for name in down if not process_state(model, state, name).up}
    return frozenset(down)


def drop_links_to(state: State, down: Collection[Name]) -> State:
    """Return the state without the links to the processes in `down`, whose messages are never delivered."""
    return state._replace(links=frozenset(link for link in state.links if link.receiver not in down))


def reads_counters(model: Model, epochs: Sequence[Epoch]) -> bool:
    """Return whether any property reads a normalized counter."""
    shifted = {name for epoch in epochs for _, name in epoch.variables}
    parts = (part for claim in model.protocol.properties for part in walk_with_callees(model.protocol, claim))
    return any(isinstance(part, Read) and part.variable in shifted for part in parts)


def find_unread_processes(model: Model, epochs: Sequence[Epoch], states: Iterable[State]) -> frozenset[Name]:
    """Return the processes that are down in all of the states, or none if a property reads normalized counters."""
    return frozenset() if reads_counters(model, epochs) else find_always_down(model, states)


def normalize_crashed_counters(model: Model, state: State, epochs: Sequence[Epoch], down: Collection[Name]) -> State:
    """Return the state with the counters of the processes in `down` set to those of a process that is up."""
    if not down:
        return state
    processes = [list(of_kind) for of_kind in state.processes]
    for epoch in epochs:
        places = [
            (name, model.variable_index[kind, variable])
            for kind, variable in epoch.variables
            for name in model.names[model.kind_index[kind]]
        ]
        held = [process_state(model, state, name).values[at] for name, at in places if name not in down]
        for name, at in places if held else ():
            if name in down:
                index = model.kind_index[name.kind]
                process = processes[index][name.number]
                values = (*process.values[:at], held[0], *process.values[at + 1 :])
                processes[index][name.number] = process._replace(values=values)
    return state._replace(processes=tuple(map(tuple, processes)))


def iter_message_counters(packet: Packet, epoch: Epoch) -> Iterator[int]:
    yield from (int(packet.arguments[at]) for message, at in epoch.arguments if message == packet.message)


def iter_process_counters(model: Model, state: State, epoch: Epoch) -> Iterator[int]:
    for kind, variable in epoch.variables:
        for name in model.names[model.kind_index[kind]]:
            yield int(process_state(model, state, name).values[model.variable_index[kind, variable]])
