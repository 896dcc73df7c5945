"""Keep the messages of a state in a few slots, each of which has one payload."""

from collections.abc import Iterator, Mapping, Sequence
from functools import reduce
from itertools import product

from oneleader.modelcheck.proof.invariants.data.world.domain import Domain
from oneleader.modelcheck.proof.invariants.data.world.gates import FALSE, TRUE, Bits, Number
from oneleader.modelcheck.proof.invariants.data.world.sorting import Sorting
from oneleader.modelcheck.proof.invariants.data.world.state import Link, Slot, State
from oneleader.modelcheck.proof.invariants.data.world.step import Step, list_broadcasts
from oneleader.spec import protocol as ir
from oneleader.spec.types import NAT, ProcessType

SLOTS = 3
"""The different payloads of one type of message in a state."""

type Slots = dict[str, list[Slot]]


class Network:
    """The messages of one cluster.

    Attributes:
        canonical: Conditions that spare the solver the deliveries which only differ by a renaming.
    """

    def __init__(self, domain: Domain, sorting: Sorting) -> None:
        self._domain = domain
        self._circuit = domain.circuit
        self._sorting = sorting
        self.broadcasts = list_broadcasts(domain.protocol)
        self.canonical: list[int] = []

    def read_latest(self, state: State) -> Number:
        """Return the highest clock."""
        values = (row[clock.variable] for clock in self._sorting.order.all_clocks for row in state.cells[clock.kind])
        return reduce(self._circuit.maximum, values, Number(0))

    def list_links(self, message: ir.Message) -> list[Link]:
        receivers = [None] if message.name in self.broadcasts else range(self._domain.sizes[message.receiver])
        return list(product(range(self._domain.sizes[message.sender]), receivers))

    def create_slots(self, state: State) -> Slots:
        """Return slots that consist of new bits. No stamp is ahead of its sender's clock in `state`."""
        return {
            name: list(self._iter_new_slots(self._domain.protocol.message(name), state)) for name in self._sorting.kept
        }

    def _iter_new_slots(self, message: ir.Message, state: State) -> Iterator[Slot]:
        circuit = self._circuit
        stamp = self._sorting.order.find_stamp(message.name)
        implied = self._sorting.find_implied_field(message.name)
        has_data = len(message.parameters) > (implied is not None)
        is_only_stamp = implied is None and [type_ for _, type_ in message.parameters] == [NAT]
        for _ in range(self._domain.numbers - 1 if is_only_stamp else SLOTS if has_data else 1):
            fields = enumerate(message.parameters)
            payload = tuple(
                self.read_latest(state) if at == implied else self._domain.create(of) for at, (_, of) in fields
            )
            links = {link: circuit.add_leaf() for link in self.list_links(message)}
            if stamp is not None:
                clock = self._sorting.get_sender_clock(message)
                for (source, _), bit in links.items():
                    is_ahead = circuit.less(state.cells[clock.kind][source][clock.variable], payload[stamp])
                    self._domain.valid.append(circuit.both(bit, is_ahead) ^ 1)
            yield Slot(payload, links)

    def choose_message(self, step: Step, message: ir.Message) -> int:
        """Give a step its sender and its fields, and return the literal that they are those of a held message."""
        domain = self._domain
        circuit = self._circuit
        sender = domain.draw(ProcessType(message.sender))
        payload = tuple(domain.draw(type_) for _, type_ in message.parameters)
        self.canonical += [bit ^ 1 for bit in sender[2:]]
        is_held = FALSE
        for at, slot in enumerate(step.state.slots.get(message.name, ())):
            is_in_slot = FALSE
            for (source, target), bit in slot.links.items():
                is_own = (message.sender, source) == (step.kind, step.me)
                if target == step.me or (target is None and not is_own):
                    is_wanted = circuit.add_leaf()
                    if at > 0 or source > 1:
                        self.canonical.append(is_wanted ^ 1)
                    is_chosen = circuit.all((is_held ^ 1, bit, is_wanted))
                    sender = circuit.choose(is_chosen, domain.processes[message.sender][source], sender)
                    is_in_slot = circuit.either(is_in_slot, is_chosen)
                    is_held = circuit.either(is_held, is_chosen)
            payload = self._choose_payload(is_in_slot, slot.payload, payload)
        step.sender = sender
        step.arguments = payload
        return is_held

    def add_sends(self, before: State, after: State, steps: Sequence[tuple[int, Step]]) -> Slots:
        """Return the slots after the one of some steps whose literal is true. New messages get further slots."""
        circuit = self._circuit
        stays = circuit.less(self.read_latest(before), self.read_latest(after)) ^ 1
        result: Slots = {}
        for name, slots in before.slots.items():
            is_kept = stays if name in self._sorting.closed else TRUE
            old = [
                Slot(payload, {link: circuit.both(bit, is_kept) for link, bit in links.items()})
                for payload, links in slots
            ]
            result[name] = [*old, *self._merge_sends(name, steps)]
        return result

    def _merge_sends(self, name: str, steps: Sequence[tuple[int, Step]]) -> list[Slot]:
        """Return the new slots for one type of message. The steps share them, because only one is taken."""
        circuit = self._circuit
        merged: dict[int, Slot] = {}
        for is_taken, step in steps:
            sends = ((payload, receivers) for (sent, payload), receivers in step.sends.items() if sent == name)
            for at, (payload, receivers) in enumerate(sends):
                known = merged.get(at, Slot(payload, {}))
                links = dict(known.links)
                for receiver, bit in receivers.items():
                    link = (step.me, receiver)
                    links[link] = circuit.either(links.get(link, FALSE), circuit.both(is_taken, bit))
                merged[at] = Slot(self._choose_payload(is_taken, payload, known.payload), links)
        return list(merged.values())

    def fold(self, state: State, counts: Mapping[str, int], evicted: Sequence[int]) -> tuple[State, int]:
        """Move the new messages into the first `counts` slots, and return that state with the literal that they fit."""
        fits = TRUE
        folded: Slots = {}
        for name, slots in state.slots.items():
            # Losing a message is a step of the spec, but it would falsify the atom that one has been sent.
            may_evict = name in self.broadcasts or self._sorting.order.find_stamp(name) is None
            folded[name] = list(slots[: counts[name]])
            for new in slots[counts[name] :]:
                is_placed = self._place(name, new, folded[name], evicted[: counts[name]] if may_evict else ())
                fits = self._circuit.both(fits, is_placed)
        return state.with_network(folded, state.led), fits

    def _place(self, name: str, new: Slot, slots: list[Slot], evicted: Sequence[int]) -> int:
        """Add messages to the slot with their payload, or else to an empty one, or else to the `evicted` one."""
        circuit = self._circuit
        implied = self._sorting.find_implied_field(name)
        is_used = [circuit.any(slot.links.values()) for slot in slots]
        is_same = [
            circuit.all(
                circuit.equal(*pair)
                for at, pair in enumerate(zip(new.payload, slot.payload, strict=True))
                if at != implied
            )
            for slot in slots
        ]
        is_pending = circuit.any(new.links.values())
        chosen = [FALSE] * len(slots)
        for at, is_suitable in enumerate(
            (*map(circuit.both, is_used, is_same), *(bit ^ 1 for bit in is_used), *evicted)
        ):
            chosen[at % len(slots)] = circuit.either(chosen[at % len(slots)], circuit.both(is_pending, is_suitable))
            is_pending = circuit.both(is_pending, is_suitable ^ 1)
        for at, old in enumerate(slots):
            is_kept = circuit.implies(chosen[at], is_same[at])
            links = {
                link: circuit.either(circuit.both(bit, is_kept), circuit.both(chosen[at], new.links.get(link, FALSE)))
                for link, bit in old.links.items()
            }
            slots[at] = Slot(self._choose_payload(chosen[at], new.payload, old.payload), links)
        return is_pending ^ 1

    def _choose_payload(self, test: int, yes: Sequence[Bits], no: Sequence[Bits]) -> tuple[Bits, ...]:
        return tuple(self._circuit.choose(test, one, other) for one, other in zip(yes, no, strict=True))
