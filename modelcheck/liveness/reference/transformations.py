"""Reference implementations of what a compiled graph does to a state apart from taking steps."""

from collections.abc import Callable, Collection, Sequence

from oneleader.modelcheck.analysis.shiftable_numbers import Epoch
from oneleader.modelcheck.liveness.reference.recovers import drop_undeliverable
from oneleader.modelcheck.semantics.model import Model, Name, Packet, State
from oneleader.modelcheck.semantics.reference import crash_process


def begin_election(model: Model, state: State, gone: Collection[Name]) -> State:
    """Return the state from which the processes outside `gone` must elect a leader.

    The others keep only their constants, and their messages are lost. The history keeps only the greatest token.
    """
    assert model.protocol.leader is not None
    processes = tuple(
        tuple(
            crash_process(model, kind, process, disk=True, up=False) if name in gone else process
            for name, process in zip(names, group, strict=True)
        )
        for kind, names, group in zip(model.protocol.kinds, model.names, state.processes, strict=True)
    )
    greatest = sorted(token for _, token in state.led)[-1:]
    led = frozenset((number, token) for number in range(model.size(model.protocol.leader.kind)) for token in greatest)
    packets = frozenset(packet for packet in state.packets if packet.sender not in gone)
    links = frozenset(link for link in state.links if link.sender not in gone)
    return drop_undeliverable(model, State(processes, packets, links, (), state.spent, led))


def shift_epoch(model: Model, state: State, epoch: Epoch, amount: int) -> State:
    """Add an amount to all numbers of an epoch."""
    return _map_epoch(model, state, epoch, lambda number, _: number + amount)


def rebase(model: Model, state: State, epochs: Sequence[Epoch], *, ignores_crashed: bool) -> tuple[State, int]:
    """Make 0 the smallest number of each epoch, and return the bit mask of the epochs that this shifts too.

    With `ignores_crashed`, the numbers of a process that is down do not count, and become 0.
    """
    numbers: list[int] = []

    def record(number: int, is_down: bool) -> int:
        if not (is_down and ignores_crashed):
            numbers.append(number)
        return number

    def lower(number: int, is_down: bool) -> int:
        return 0 if is_down and ignores_crashed else number - min(numbers)

    shifts = 0
    for index, epoch in enumerate(epochs):
        numbers.clear()
        state = _map_epoch(model, _map_epoch(model, state, epoch, record), epoch, lower)
        shifts |= (min(numbers, default=0) > 0) << index
    return state, shifts


def _map_epoch(model: Model, state: State, epoch: Epoch, change: Callable[[int, bool], int]) -> State:
    """Change each number of an epoch. `change` is also told whether it belongs to a process that is down."""

    def map_packet(packet: Packet) -> Packet:
        arguments = (
            change(value, False) if (packet.message, position) in epoch.arguments else value
            for position, value in enumerate(packet.arguments)
        )
        return packet._replace(arguments=tuple(arguments))

    processes = [list(group) for group in state.processes]
    for kind, variable in epoch.variables:
        group, index = processes[model.kind_index[kind]], model.variable_index[kind, variable]
        for number, process in enumerate(group):
            value = change(process.values[index], not process.up)
            group[number] = process._replace(values=(*process.values[:index], value, *process.values[index + 1 :]))
    return state._replace(
        processes=tuple(map(tuple, processes)),
        packets=frozenset(map(map_packet, state.packets)),
        links=frozenset(link._replace(queue=tuple(map(map_packet, link.queue))) for link in state.links),
    )
