"""Take steps of the reference semantics quickly, for searches that try the same ones in many states.

With a monotonic message set, the result of a handler depends only on its own process, so it is computed once for each
local state. Repeat a run that is built from these steps in the reference semantics before showing it.
"""

from collections.abc import Iterable
from functools import partial
from itertools import chain

from oneleader.modelcheck.semantics import reference
from oneleader.modelcheck.semantics.model import Model, Name, Packet, State, Step, StepKind, Successor, packet_order

LOCAL_KINDS = (StepKind.TIMEOUT, StepKind.ACTION, StepKind.INPUT)
EVALUATION_COST = 8
"""The number of cached steps that take about as long as one step of the reference semantics."""


class StepCache:
    """The steps of one model that fail or change the state within its bounds. `cost` counts the work, in steps."""

    def __init__(self, model: Model) -> None:
        self.model = model
        self.cost = 0
        self._is_local = model.network.is_growing_set
        self._results: dict[object, list[Successor]] = {}

    def take(self, state: State, step: Step) -> Successor | None:
        """Return the result of a step, or None if it is not possible."""
        self.cost += 1
        name, packet = step.process, step.packet
        if not self._is_local or name is None or (packet is None and step.kind not in LOCAL_KINDS):
            if (results := self._results.get((state, step))) is None:
                results = self._results[state, step] = self._evaluate(state, step)
            return results[0] if results else None
        if packet is not None and packet not in state.packets:
            return None
        key = step, reference.process_state(self.model, state, name), state.sides
        if (results := self._results.get(key)) is None:
            alone = state._replace(packets=frozenset([packet] if packet else []), led=frozenset())
            results = self._results[key] = self._evaluate(alone, step)
        return self._transfer(results[0], state, name) if results else None

    def list_process_steps(self, state: State, name: Name) -> list[Successor]:
        """Return the deliveries to a process, the losses of messages to it, and its timeouts, actions and inputs."""
        if not self._is_local:
            return self._evaluate_offers(state, self._iter_offers(state, name))
        inbox = frozenset([packet for packet in state.packets if packet.receiver == name])
        key = name, reference.process_state(self.model, state, name), state.sides, inbox
        if (results := self._results.get(key)) is None:
            alone = state._replace(packets=inbox, led=frozenset())
            steps = (self.take(alone, offer.step) for offer in self._iter_offers(alone, name))
            results = self._results[key] = [step for step in steps if step is not None]
        self.cost += 1 + len(results)
        return [step for result in results if (step := self._transfer(result, state, name)) is not None]

    def list_environment_steps(self, state: State) -> list[Successor]:
        """Return the faults, the recoveries from them, and the passing of time."""
        partitions = partial(reference.list_partitions, self.model)
        return self._evaluate_offers(state, reference.iter_environment_steps(self.model, state, partitions))

    def _iter_offers(self, state: State, name: Name) -> Iterable[reference.CandidateStep]:
        model = self.model
        deliveries = reference.iter_deliveries(model, state)
        return chain(
            (offer for offer in deliveries if offer.step.packet and offer.step.packet.receiver == name),
            reference.iter_local_steps(model, state, [name], partial(reference.enumerate_arguments, model)),
        )

    def _evaluate_offers(self, state: State, offers: Iterable[reference.CandidateStep]) -> list[Successor]:
        results = [offer.taken() for offer in offers]
        self.cost += EVALUATION_COST * max(len(results), 1)
        return [result for result in results if result.beyond is None and result.state != state]

    def _evaluate(self, state: State, step: Step) -> list[Successor]:
        model = self.model
        if step.packet is not None:
            offers = reference.iter_deliveries(model, state, {step.packet})
        elif step.process is not None and step.kind in LOCAL_KINDS:
            offers = reference.iter_local_steps(model, state, [step.process], reference.repeat_arguments(model, step))
        else:
            offers = reference.iter_environment_steps(model, state, lambda: [step.sides] if step.sides else [])
        return self._evaluate_offers(state, (offer for offer in offers if offer.step == step))

    def _transfer(self, result: Successor, state: State, name: Name) -> Successor | None:
        """Apply a step of the process `name` to another state in which that process has the same local state."""
        if (known := result.state) is None:
            return result
        index, number = self.model.kind_index[name.kind], name.number
        own, peers = known.processes[index][number], state.processes[index]
        is_silent = known.packets <= state.packets
        if is_silent and own == peers[number]:
            return None
        peers = (*peers[:number], own, *peers[number + 1 :])
        processes = (*state.processes[:index], peers, *state.processes[index + 1 :])
        packets = state.packets if is_silent else state.packets | known.packets
        led = state.led if known.led <= state.led else state.led | known.led
        after = State(processes, packets, state.links, state.sides, state.spent, led)
        return Successor(result.step, after, None, None, result.taken, result.sent)


def list_similar_packets(state: State, packet: Packet) -> list[Packet]:
    """Return the messages in flight that differ from `packet` only in their arguments."""
    in_flight = state.packets or {other for link in state.links for other in link.queue}
    message, sender, receiver, _ = packet
    similar = [p for p in in_flight if p.message == message and p.sender == sender and p.receiver == receiver]
    return sorted((other for other in similar if other != packet), key=packet_order)
