"""Draw states of a model that are well-formed and within its bounds, but not necessarily reachable."""

from collections.abc import Sequence
from itertools import chain
from random import Random

from oneleader.modelcheck.native.states.state_layout import Layout
from oneleader.modelcheck.semantics.model import Link, Model, Name, Packet, ProcessState, State, packet_order
from oneleader.modelcheck.semantics.properties import iter_leaders
from oneleader.modelcheck.semantics.random_runs import draw_value
from oneleader.modelcheck.semantics.reference import crash_process, process_state
from oneleader.spec import types
from oneleader.spec.environment import may_be_down, may_be_split
from oneleader.spec.lowering.indexed_timers import name_armed_variable
from oneleader.spec.protocol import Constant
from oneleader.spec.traversal import find_nodes

SMALL_RANGE = 4
"""In a larger range, the ends and the numbers in the spec are preferred."""


class StateMutator:
    """A source of random changes to states. It never stops the `always_armed` timers of a process that is up."""

    def __init__(self, model: Model, always_armed: frozenset[tuple[str, str]], rng: Random) -> None:
        self._model = model
        self._always_armed = always_armed
        self._rng = rng
        self._names = list(chain(*model.names))
        self._sendings = Layout(model).sendings
        protocol = model.protocol
        constants = find_nodes((protocol.routines, protocol.definitions, protocol.properties), Constant)
        numbers = {item.value for item in constants if type(item.value) is int}
        for clock in protocol.clocks.timers if protocol.clocks else ():
            numbers |= {clock.shortest, clock.longest}
        self._numbers = sorted(numbers | {0})

    def mutate(self, state: State, other: State) -> State | None:
        """Change a few parts of a state, or take them from another. Return None if a token leaves its bounds."""
        rng = self._rng
        changes = (self._splice, self._change_variables, self._add_messages, self._change_environment, self._scramble)
        for change in rng.choices(changes, (4, 6, 3, 2, 1), k=rng.choice((1, 1, 2, 4))):
            state = change(state, other)
        return self._record_leaders(state)

    def change_one(self, state: State, places: Sequence[tuple[str, str]]) -> State | None:
        """Like `mutate`, but usually change only one of the variables in `places`."""
        if not places or self._rng.random() < 0.15:
            return self.mutate(state, state)
        kind, variable = self._rng.choice(places)
        name = self._rng.choice(self._get_names(kind))
        return self._record_leaders(self._change_variable(state, name, self._model.variable_index[kind, variable]))

    def _record_leaders(self, state: State) -> State | None:
        leaders = {(name.number, token) for name, token in iter_leaders(self._model, state)}
        if not all(0 <= token <= self._model.caps.token for _, token in leaders):
            return None
        return state._replace(led=frozenset(leaders) if self._rng.random() < 0.3 else state.led | leaders)

    def _splice(self, state: State, other: State) -> State:
        name = self._rng.choice(self._names)
        match self._rng.randrange(6):
            case 0:
                return state._replace(packets=other.packets, links=other.links)
            case 1:
                return state._replace(led=other.led, spent=other.spent)
            case 2:
                return state._replace(packets=frozenset(), links=frozenset())
            case 3:
                return self._put(state, name, self._rng.choice(state.processes[self._model.kind_index[name.kind]]))
            case _:
                return self._put(state, name, process_state(self._model, other, name))

    def _change_variables(self, state: State, _: State) -> State:
        name = self._rng.choice(self._names)
        if not (variables := self._model.kinds[name.kind].variables):
            return state
        return self._change_variable(state, name, self._rng.randrange(len(variables)))

    def _change_variable(self, state: State, name: Name, index: int) -> State:
        """Give a variable a random value, in one process or sometimes in all of its type."""
        value = self._draw_variable(name, index)
        if value == process_state(self._model, state, name).values[index]:
            value = self._draw_variable(name, index)
        for changed in self._get_names(name.kind) if self._rng.random() < 0.2 else (name,):
            process = process_state(self._model, state, changed)
            values = (*process.values[:index], value, *process.values[index + 1 :])
            state = self._put(state, changed, process._replace(values=values))
        return state

    def _scramble(self, state: State, other: State) -> State:
        for name in self._rng.sample(self._names, self._rng.randint(1, len(self._names))):
            kind = self._model.kinds[name.kind]
            values = tuple(self._draw_variable(name, index) for index in range(len(kind.variables)))
            armed = tuple(self._rng.random() < 0.7 for _ in kind.timers)
            state = self._put(state, name, ProcessState(values, armed, True))
        return self._add_messages(state, other)

    def _change_environment(self, state: State, _: State) -> State:
        model, rng = self._model, self._rng
        name = rng.choice(self._names)
        process = process_state(model, state, name)
        is_down = may_be_down(model.faults, name.kind) and name not in model.spared and rng.random() < 0.3
        armed = tuple(rng.random() < 0.7 for _ in process.armed)
        state = self._put(state, name, process._replace(armed=armed, up=not is_down))
        if may_be_split(model.faults):
            far = {other for other in self._names[1:] if rng.random() < 0.3}
            state = state._replace(sides=tuple(tuple(n in far for n in names) for names in model.names) if far else ())
        if model.protocol.leader is not None and rng.random() < 0.3:
            past = rng.randrange(model.size(model.protocol.leader.kind)), self._draw_number(0, model.caps.token)
            state = state._replace(led=state.led | {past})
        return state._replace(spent=tuple(rng.randint(0, fault.up_to or 0) for fault in model.bounded_faults))

    def _add_messages(self, state: State, _: State) -> State:
        model = self._model
        count = self._rng.choice((1, 2, 6)) if self._sendings else 0
        packets = [packet for _ in range(count) for packet in self._draw_packets()]
        if model.network.is_growing_set:
            return state._replace(packets=state.packets.union(packets))
        queues = {(link.sender, link.receiver): link.queue for link in state.links}
        for packet in packets:
            queue = (*queues.get((packet.sender, packet.receiver), ()), packet)[-model.channel :]
            ordered = sorted(queue, key=packet_order) if model.network.reordering else queue
            queues[packet.sender, packet.receiver] = tuple(ordered)
        return state._replace(links=frozenset(Link(*ends, queue) for ends, queue in queues.items()))

    def _draw_packets(self) -> list[Packet]:
        """Return what one `send` or `broadcast` of the spec could put in flight."""
        sending = self._rng.choice(self._sendings)
        message = sending.message
        sender, everyone = self._rng.choice(self._get_names(message.sender)), self._get_names(message.receiver)
        arguments = tuple(
            self._draw_value(type_, self._model.caps.arguments.get((message.name, position), 0))
            for position, (_, type_) in enumerate(message.parameters)
        )
        receivers = [name for name in everyone if name != sender]
        chosen = receivers if sending.broadcast_only else [self._rng.choice(everyone)]
        return [Packet(message.name, sender, receiver, arguments) for receiver in chosen]

    def _put(self, state: State, name: Name, process: ProcessState) -> State:
        """Replace a process, after making its timers agree with its clocks and with whether it is up."""
        model, clocks = self._model, self._model.protocol.clocks
        kind = model.kinds[name.kind]
        values, armed = list(process.values), list(process.armed)
        for index, timer in enumerate(kind.timers):
            is_always_armed = (kind.name, timer.name) in self._always_armed
            armed[index] |= is_always_armed
            if clocks is not None and (clock := clocks.timer(kind.name, timer.name)) is not None:
                position = model.variable_index[kind.name, clock.variable]
                if timer.index is not None:
                    flags = model.variable_index[kind.name, name_armed_variable(timer.name)]
                    values[flags] = tuple(count >= 0 for count in values[position])
                    continue
                values[position] = max(values[position], 0 if is_always_armed else -1)
                armed[index] = values[position] >= 0
        process = ProcessState(tuple(values), tuple(armed), process.up)
        processes = [list(group) for group in state.processes]
        processes[model.kind_index[name.kind]][name.number] = (
            process if process.up else crash_process(model, kind, process, disk=False, up=False)
        )
        return state._replace(processes=tuple(map(tuple, processes)))

    def _get_names(self, kind: str) -> Sequence[Name]:
        return self._model.names[self._model.kind_index[kind]]

    def _draw_variable(self, name: Name, index: int) -> types.Value:
        variable = self._model.kinds[name.kind].variables[index]
        return self._draw_value(variable.type, self._model.caps.variables.get((name.kind, variable.name), 0))

    def _draw_value(self, type_: types.Type, cap: int) -> types.Value:
        def draw_number(limits: types.IntType | None) -> int:
            return self._draw_number(0, cap) if limits is None else self._draw_number(limits.low, limits.high)

        return draw_value(self._model, type_, self._rng, draw_number, none_share=0.3)

    def _draw_number(self, low: int, high: int) -> int:
        rng = self._rng
        if high - low > SMALL_RANGE and rng.random() < 0.7:
            near = rng.choice((low, high, *rng.choices(self._numbers, k=2))) + rng.choice((-1, 0, 0, 1))
            return min(max(near, low), high)
        return rng.randint(low, high)
