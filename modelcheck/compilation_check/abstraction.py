"""Check that an abstraction simulates each step of its model, and sees each of its violations.

The map from states to abstract states is derived from the difference between the two protocols, and not from the
analysis that justified it.
"""

from collections.abc import Hashable, Iterable, Sequence

from oneleader.modelcheck.compilation_check.comparison import (
    MAX_STEPS,
    Comparison,
    DifferenceError,
    get_start,
    iter_targets,
)
from oneleader.modelcheck.semantics.model import Link, Model, Name, ProcessState, State, Successor, packet_order
from oneleader.modelcheck.semantics.reference import add_ticks, process_at_first
from oneleader.spec import protocol as ir
from oneleader.spec.traversal import find_nodes, list_statements


class AbstractionComparison(Comparison):
    """The comparison of a model with its `abstract` one, both in the reference semantics."""

    def __init__(self, model: Model, abstract: Model) -> None:
        super().__init__(model)
        self._abstract = abstract
        self._omitted = _list_sent(model) - _list_sent(abstract)
        handlers = [handler for message in self._omitted for handler, _ in model.receivers[message]]
        hidden: set[tuple[str, str | None]] = {
            (handler.kind, item.variable) for handler in handlers for item in find_nodes(handler, ir.Assign)
        }
        clocks = model.protocol.clocks if abstract.protocol.clocks is None else None
        for pause in clocks.pauses if clocks else ():
            hidden |= {(pause.kind, pause.variable), (pause.kind, pause.lasted)}
        self._hidden = hidden
        self._counters = {(clock.kind, clock.variable) for clock in (clocks.timers if clocks else ())}
        self._drops_ages = clocks is not None and clocks.delay is not None
        self._images: dict[tuple[Name, ProcessState], ProcessState] = {}

    def run(self, budget: int, first: Sequence[State] = ()) -> None:
        if self._map(start := get_start(self.model)) != self._map(get_start(self._abstract)):
            raise DifferenceError(start, "this initial state", "another one")
        super().run(budget, first)

    def screen(self, state: State) -> Iterable[Hashable]:
        hits = self.find_state_hits(self.model, state)
        self.require_same_hits(state, hits, hits & self.find_state_hits(self._abstract, self._map(state)), "here")
        packets = (*state.packets, *(packet for link in state.links for packet in link.queue))
        return sorted(hits | {packet.message for packet in packets})

    def compare(self, state: State) -> Sequence[Successor]:
        spent = dict(zip(self.model.bounded_faults, state.spent, strict=True))
        image = self._map(state)._replace(
            spent=tuple(spent.get(f, f.up_to or 0) for f in self._abstract.bounded_faults)
        )
        steps, abstract_steps = self.take_steps(self.model, state), self.take_steps(self._abstract, image)
        if len(abstract_steps) == MAX_STEPS:
            return steps
        hits = self.find_step_hits(self.model, state, steps)
        found = self.find_step_hits(self._abstract, image, abstract_steps)
        self.require_same_hits(state, hits, hits & found, "in a step")
        simulated = {self._map(state), *(self._map(after) for _, after in iter_targets(abstract_steps))}
        for step, after in iter_targets(steps):
            if self._map(after) not in simulated:
                raise self.report_lost_step(state, step)
        return steps

    def _map(self, state: State) -> State:
        """Return the abstract state without the fault counters, because a fault may have no abstract effect."""
        self.work += 1
        groups = zip(self.model.names, state.processes, strict=True)
        return State(
            tuple(tuple(map(self._map_process, names, processes)) for names, processes in groups),
            frozenset(packet for packet in state.packets if packet.message not in self._omitted),
            frozenset(link for link in map(self._map_link, state.links) if link.queue),
            state.sides,
            (),
            frozenset() if self._abstract.protocol.leader is None else state.led,
        )

    def _map_process(self, name: Name, process: ProcessState) -> ProcessState:
        if (name, process) not in self._images:
            values, initial = list(process.values), process_at_first(self.model, name).values
            for index, variable in enumerate(self.model.kinds[name.kind].variables):
                if (name.kind, variable.name) in self._hidden:
                    values[index] = initial[index]
                elif (name.kind, variable.name) in self._counters:
                    values[index] = add_ticks(values[index], 0, 0)
            self._images[name, process] = process._replace(values=tuple(values))
        return self._images[name, process]

    def _map_link(self, link: Link) -> Link:
        queue = [packet for packet in link.queue if packet.message not in self._omitted]
        if self._drops_ages:
            queue = [packet._replace(arguments=(*packet.arguments[:-1], 0)) for packet in queue]
        return link._replace(queue=tuple(sorted(queue, key=packet_order) if self.model.network.reordering else queue))


def _list_sent(model: Model) -> set[str]:
    statements = (item for routine in model.protocol.routines for item in list_statements(routine.body))
    return {item.message for item in statements if isinstance(item, ir.Send | ir.Broadcast)}
