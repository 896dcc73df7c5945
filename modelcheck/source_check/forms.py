"""Translate the values and states of the text's interpreter to those of a typed form, by the documented names."""

from collections.abc import Mapping, Sequence

from oneleader.modelcheck.semantics import model as typed
from oneleader.modelcheck.source_check.text.declarations import Cluster
from oneleader.modelcheck.source_check.text.values import Map, Message, Process, ProcessState, Value, World
from oneleader.spec.instance import Caps
from oneleader.spec.protocol import Network, Protocol

IN_ORDER = Network(loss=False, duplication=False, reordering=False)
"""The network on which a quantifier over pairs of messages can tell the most."""


def encode(value: Value) -> Value:
    """Return a value that has no parts as the typed form represents it."""
    if isinstance(value, Process):
        return value.number
    if isinstance(value, frozenset):
        return frozenset([process.number for process in value])
    return tuple(map(encode, value.values())) if isinstance(value, Map) else value


class Form:
    """A typed form of a spec, with the sizes of one cluster."""

    def __init__(self, protocol: Protocol, cluster: Cluster) -> None:
        self.protocol = protocol
        self._spec = spec = cluster.spec
        self._cluster = cluster
        sizes = tuple(len(cluster.processes[kind.name]) for kind in protocol.kinds)
        self.model = typed.Model(protocol, sizes, Caps({}, {}, 0), IN_ORDER, (), 1)
        self._part_names = {
            kind: [name + suffix for name, member in members.items() for suffix, _ in spec.list_parts(member.type)]
            for kind, members in spec.variables.items()
        }
        self._states: dict[ProcessState, typed.ProcessState] = {}

    def encode_all(self, values: Sequence[Value]) -> list[Value]:
        return [encode(part) for value in values for part in self._spec.split(value)]

    def encode_state(self, kind: str, state: ProcessState) -> typed.ProcessState:
        if state not in self._states:
            values = dict(zip(self._part_names[kind], self.encode_all([*state.variables.values()]), strict=True))
            values |= self._encode_clocks(kind, state)
            declared = self.model.kinds[kind]
            flags = {name: name in state.timers for name in self._spec.timers[kind]}
            for name in (name for name, timer in self._spec.timers[kind].items() if timer.index is not None):
                # The typed form has a map of the elements, and keeps the timer itself armed while the process runs.
                values[f"armed_{name}"] = tuple(
                    item in state.timers for item in self._cluster.list_elements(kind, name)
                )
                flags[name] = state.is_up
            armed = tuple([flags[timer.name] for timer in declared.timers])
            ordered = tuple([values[variable.name] for variable in declared.variables])
            self._states[state] = typed.ProcessState(ordered, armed, state.is_up)
        return self._states[state]

    def _encode_clocks(self, kind: str, state: ProcessState) -> Mapping[str, Value]:
        """Return the clock variables. A counter saturates, which the text knows nothing about."""
        clocks = self.protocol.clocks
        if clocks is None:
            return {}
        values: dict[str, Value] = {}
        for clock in (clock for clock in clocks.timers if clock.kind == kind):
            ages = [
                min(state.timers.get(item, -1), clock.top) for item in self._cluster.list_elements(kind, clock.timer)
            ]
            values[clock.variable] = ages[0] if clock.index is None else tuple(ages)
        if (pause := clocks.pause(kind)) is not None:
            values |= {pause.variable: state.is_paused, pause.lasted or "": 0}
        return values

    def encode_message(self, message: Message) -> typed.Packet:
        clocks = self.protocol.clocks
        age = [] if clocks is None or clocks.delay is None else [0]
        fields = (*self.encode_all(message.fields), *age)
        return typed.Packet(message.name, typed.Name(*message.sender), typed.Name(*message.receiver), fields)

    def encode_world(self, world: World) -> typed.State:
        processes = tuple(
            tuple([self.encode_state(name.kind, world.processes[name]) for name in self._cluster.processes[kind.name]])
            for kind in self.protocol.kinds
        )
        queues: dict[tuple[typed.Name, typed.Name], list[typed.Packet]] = {}
        for packet in map(self.encode_message, world.messages):
            queues.setdefault((packet.sender, packet.receiver), []).append(packet)
        links = frozenset(typed.Link(*ends, tuple(queue)) for ends, queue in queues.items())
        led = frozenset((process.number, token) for process, token in world.past_leaders)
        return typed.State(processes, frozenset(), links, (), (), led)
