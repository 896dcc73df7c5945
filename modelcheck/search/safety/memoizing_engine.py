"""A faster variant of the Python engine for a monotonic message set, with exactly the same results.

Most states of such a model differ only in their messages. No step reads a message other than the one that it delivers,
so the reference semantics needs to evaluate each step only once for each *core*: a state without its messages.
"""

from collections.abc import Iterator
from functools import cache

from oneleader.modelcheck.evidence.outcome import Limits
from oneleader.modelcheck.search.safety.python_engine import PythonSearch
from oneleader.modelcheck.semantics.model import Model, Packet, State, StepKind, Successor, packet_order
from oneleader.modelcheck.semantics.reference import attempt_all_steps, iter_deliveries
from oneleader.spec.environment import (
    FAULTS,
    ProcessStep,
)
from oneleader.spec.protocol import MessageQuantification
from oneleader.spec.traversal import walk_nodes

RESTARTS = tuple(StepKind(step.name) for step in FAULTS.values() if isinstance(step, ProcessStep) and step.starts)


def can_memoize(model: Model) -> bool:
    """Return whether the network is a monotonic message set that no property or definition reads."""
    parts = walk_nodes((model.protocol.properties, model.protocol.definitions, model.protocol.leader or ()))
    return model.network.is_growing_set and not any(isinstance(part, MessageQuantification) for part in parts)


class MemoizingSearch(PythonSearch):
    """A search of a model for which `can_memoize` is true."""

    def __init__(self, model: Model, limits: Limits, state_limit: float) -> None:
        super().__init__(model, limits, state_limit)
        self._packet_order = cache(packet_order)
        self._steps_by_core: dict[State, tuple[dict[Packet, list[Successor]], list[Successor]]] = {}
        """The deliveries of each packet, and all other steps."""
        self._step_hits: dict[tuple[State, State], list[str]] = {}
        self._checked_cores: set[State] = set()

    def _iter_successors(self, state: State) -> Iterator[Successor]:
        core = _with_packets(state, frozenset())
        if core not in self._steps_by_core:
            self._steps_by_core[core] = {}, attempt_all_steps(self.model, core)
        deliveries, other_steps = self._steps_by_core[core]
        # A restart that changes nothing is not counted as a fault, and that depends on whether its messages are new.
        if any(successor.sent and successor.step.kind in RESTARTS for successor in other_steps):
            return super()._iter_successors(state)
        successors: list[Successor] = []
        for packet in sorted(state.packets, key=self._packet_order):
            if packet not in deliveries:
                offers = iter_deliveries(self.model, _with_packets(core, frozenset((packet,))))
                deliveries[packet] = [offer.taken() for offer in offers]
            successors += deliveries[packet]
        return (_add_packets(successor, state.packets) for successor in (*successors, *other_steps))

    def _list_step_hits(self, before: State, after: State) -> list[str]:
        cores = _with_packets(before, frozenset()), _with_packets(after, frozenset())
        if (hits := self._step_hits.get(cores)) is None:
            hits = self._step_hits[cores] = super()._list_step_hits(before, after)
        return hits

    def _check_state(self, state: State, depth: int) -> None:
        core = _with_packets(state, frozenset())
        if core not in self._checked_cores:
            self._checked_cores.add(core)
            super()._check_state(state, depth)


def _with_packets(state: State, packets: frozenset[Packet]) -> State:
    """Return `state._replace(packets=packets)`, which would take most of the search's time."""
    return State(state.processes, packets, state.links, state.sides, state.spent, state.led)


def _add_packets(successor: Successor, packets: frozenset[Packet]) -> Successor:
    step, state, failure, beyond, taken, sent = successor
    if state is None:
        return successor
    after = _with_packets(state, packets if state.packets <= packets else packets | state.packets)
    return Successor(step, after, failure, beyond, taken, sent)
