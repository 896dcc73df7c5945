"""Encode the initial state and the steps of a small cluster. The first process of its type takes each step."""

from collections.abc import Iterator, Sequence
from itertools import combinations, product
from typing import NamedTuple

from oneleader.modelcheck.proof.invariants.data.world.domain import ARMED, UP, Domain, strip
from oneleader.modelcheck.proof.invariants.data.world.gates import FALSE, TRUE, Bits, Number, list_bits
from oneleader.modelcheck.proof.invariants.data.world.network import SLOTS, Network
from oneleader.modelcheck.proof.invariants.data.world.sorting import Sorting
from oneleader.modelcheck.proof.invariants.data.world.state import Shapes, Slot, State
from oneleader.modelcheck.proof.invariants.data.world.step import Pace, Step
from oneleader.spec import protocol as ir
from oneleader.spec import types
from oneleader.spec.environment import RECOVERY, ProcessStep, StateLoss, may_be_down, steps_of_faults

LINKS = "/links"
LED = "/led"
RARE_BITS = 6
"""A walk delivers a notice that was never sent if this many random bits are set."""


class Place(NamedTuple):
    """A group of bits: a cell or the history of a process, or a field or the links of a slot."""

    owner: str
    number: int
    name: str
    is_process: bool


class Cluster:
    """The circuit of one size.

    Attributes:
        before: Any state. Its bits are the first `bit_count` variables, and satisfy `valid`.
        taken: For each of the `steps`, the literal that it leads to the state `after`.
        canonical: Conditions that only the solver needs. At most one step is taken, and renamings are left out.
        initial: The initial state, provided that its constants make `is_initial` true.

    Raises:
        UnprovableError: The spec has a construct that the circuit lacks.
    """

    def __init__(self, protocol: ir.Protocol, size: int, sorting: Sorting, shapes: Shapes) -> None:
        self.protocol = protocol
        self.size = size
        self.sorting = sorting
        self.domain = Domain(protocol, size)
        self.circuit = self.domain.circuit
        self.network = Network(self.domain, sorting)
        self.before = self._create_state(shapes)
        self.valid = [*self.domain.valid, *self._iter_assumptions(self.before), *self._iter_history()]
        self.valid += [self.before.evaluate(lemma, {}) for lemma in sorting.lemmas]
        self.bit_count = self.circuit.leaf_count
        self._evicted = self.domain.draw_case(SLOTS)
        self._is_rare = self.circuit.all(self.circuit.add_leaf() for _ in range(RARE_BITS if sorting.notices else 0))
        self.steps = list(self._iter_steps())
        self.initial = self._create_initial_state()
        self.is_initial = self.circuit.all(self._iter_assumptions(self.initial))
        self.taken = [self.circuit.add_leaf() for _ in self.steps]
        exclusions = (self.circuit.both(*pair) ^ 1 for pair in combinations(self.taken, 2))
        self.canonical = [*self.network.canonical, *exclusions]
        self.after = self._apply(self.before, list(zip(self.taken, self.steps, strict=True)))
        self.before.next = self.after

    def read_key(self, step: Step) -> Number:
        """Return the clock by which a step is sorted."""
        if not self.sorting.is_sorted:
            return Number(0)
        key: Number = step.own[self.sorting.get_event_clock(step.kind, step.name).variable]
        return key

    def is_in_order(self, step: Step) -> int:
        return self.circuit.less(self.read_key(step), self.network.read_latest(self.before)) ^ 1

    def may_walk(self, step: Step) -> int:
        """Return the literal that a random walk takes a step. Frequent unsent notices would block the real ones."""
        is_likely = self.circuit.either(step.is_sent, self._is_rare)
        return self.circuit.all((step.enabled, step.fails ^ 1, self.is_in_order(step), is_likely))

    def take(self, step: Step, before: State | None = None) -> tuple[State, int]:
        """Return the state after a step in the form of `before`, and the literal that its messages fit."""
        counts = {name: len(slots) for name, slots in self.before.slots.items()}
        return self.network.fold(self._apply(before or self.before, [(TRUE, step)]), counts, self._evicted)

    def group_bits(self, state: State, swap: tuple[str, int] | None = None) -> dict[Place, list[int]]:
        """Return all bits of a state. `swap` names a process that changes places with the first of its type."""
        orders = {kind: list(range(count)) for kind, count in self.domain.sizes.items()}
        if swap is not None:
            orders[swap[0]][0] = swap[1]
            orders[swap[0]][swap[1]] = 0

        def permute(value: Bits, type_: types.Type) -> list[int]:
            if isinstance(type_, types.MapType):
                return [bit for key in orders[type_.key.kind] for bit in permute(value[key], type_.value)]
            inner = strip(type_)
            return (
                [value[at] for at in orders[inner.kind]] if isinstance(inner, types.ProcessType) else list_bits(value)
            )

        groups: dict[Place, list[int]] = {}
        for kind, rows in state.cells.items():
            for (at, number), (name, type_) in product(enumerate(orders[kind]), self.domain.cells[kind].items()):
                groups[Place(kind, at, name, is_process=True)] = permute(rows[number][name], type_)
        for name, slots in state.slots.items():
            message = self.protocol.message(name)
            receivers = [None] if name in self.network.broadcasts else orders[message.receiver]
            for at, (payload, links) in enumerate(slots):
                groups[Place(name, at, LINKS, is_process=False)] = [
                    links[link] for link in product(orders[message.sender], receivers)
                ]
                for index, (label, type_) in enumerate(message.parameters):
                    if index != self.sorting.find_implied_field(name):
                        groups[Place(name, at, label, is_process=False)] = permute(payload[index], type_)
        kind = self.domain.leader.kind
        return groups | {
            Place(kind, at, LED, is_process=True): list(state.led[number]) for at, number in enumerate(orders[kind])
        }

    def _create_state(self, shapes: Shapes) -> State:
        domain = self.domain
        cells = {
            kind: [{name: domain.create(type_) for name, type_ in domain.cells[kind].items()} for _ in range(count)]
            for kind, count in domain.sizes.items()
        }
        leaders = range(domain.sizes[domain.leader.kind])
        led = [tuple(self.circuit.add_leaf() for _ in range(domain.numbers)) for _ in leaders]
        quiet = State(domain, shapes, cells, {}, led)
        return quiet.with_network(self.network.create_slots(quiet), led)

    def _iter_assumptions(self, state: State) -> Iterator[int]:
        yield from (state.evaluate(item.expression, {}) for item in self.protocol.assumptions)
        for kind in self.protocol.kinds:
            for name in (item.name for item in kind.variables if item.given is ir.GivenConstraint.DISTINCT):
                pairs = combinations(state.cells[kind.name], 2)
                yield from (self.circuit.equal(one[name], other[name]) ^ 1 for one, other in pairs)

    def _iter_history(self) -> Iterator[int]:
        """Yield the conditions that every current leader is among the past ones."""
        for number, bits in enumerate(self.before.led):
            yield from map(self.circuit.implies, self.before.list_tokens(number), bits)

    def _create_initial_state(self) -> State:
        before = self.before
        empty = {
            name: [Slot(payload, dict.fromkeys(links, FALSE)) for payload, links in slots]
            for name, slots in before.slots.items()
        }
        state = before.with_network(empty, [(FALSE,) * self.domain.numbers] * len(before.led))
        everyone = [(kind, me) for kind in self.protocol.kinds for me in range(self.domain.sizes[kind.name])]
        for kind, me in everyone:
            step = Step(state, kind.name, "", Pace.FAULT, self.sorting.kept, me)
            step.forget(lambda _: False)
            for variable in (item for item in kind.variables if item.given):
                step.assign(variable.name, self.domain.draw(variable.type))
            if UP in step.own:
                step.assign(UP, TRUE)
            state = step.state
        for kind, me in everyone:
            step = Step(state, kind.name, "", Pace.FAULT, self.sorting.kept, me)
            step.start()
            state, _ = self.take(step, state)
        return state

    def _apply(self, before: State, steps: Sequence[tuple[int, Step]]) -> State:
        """Return the state after the one of some steps whose literal is true."""
        circuit = self.circuit
        after = before
        for is_taken, step in steps:
            old = before.cells[step.kind][step.me]
            row = after.cells[step.kind][step.me]
            changes = {
                name: circuit.choose(is_taken, new, row[name]) for name, new in step.own.items() if new != old[name]
            }
            after = after.with_process(step.kind, step.me, {**row, **changes})
        led = list(before.led)
        for me in {step.me for _, step in steps if step.kind == self.domain.leader.kind}:
            led[me] = tuple(map(circuit.either, led[me], after.list_tokens(me)))
        return after.with_network(self.network.add_sends(before, after, steps), led)

    def _iter_steps(self) -> Iterator[Step]:
        """Yield the delivery of each message, in their order, and then the other steps."""
        yield from map(self._deliver, self.protocol.messages)
        for kind in self.protocol.kinds:
            handlers = [item for item in self.protocol.handlers if item.kind == kind.name]
            for timer in kind.timers:
                step = self._begin(kind.name, f"{timer.name} fires at a {kind.name}", Pace.REQUEST)
                step.require(step.own[ARMED + timer.name])
                step.assign(ARMED + timer.name, FALSE)
                step.dispatch(item for item in handlers if item.event == ir.OnTimeout(timer.name))
                yield step
            for handler in handlers:
                if isinstance(event := handler.event, ir.OnInput | ir.OnAction):
                    step = self._begin(kind.name, event.name, Pace.REQUEST)
                    parameters = event.parameters if isinstance(event, ir.OnInput) else ()
                    step.arguments = tuple(self.domain.draw(item.type, favours_small=True) for item in parameters)
                    step.require(step.dispatch([handler]))
                    yield step
            for fault, effect in steps_of_faults(self.protocol.faults, timed=False):
                if isinstance(effect, ProcessStep) and fault.happens_to(kind.name):
                    yield self._inject(kind.name, effect)
            if may_be_down(self.protocol.faults):
                yield self._inject(kind.name, RECOVERY)

    def _begin(self, kind: str, name: str, pace: Pace) -> Step:
        return Step(self.before, kind, name, pace, self.sorting.kept)

    def _inject(self, kind: str, effect: ProcessStep) -> Step:
        step = self._begin(kind, f"a {kind} {effect.words}", Pace.DELIVERY if effect is RECOVERY else Pace.FAULT)
        if effect is RECOVERY:
            step.enabled ^= 1
        if effect.forgets is not StateLoss.NOTHING:
            step.forget(lambda variable: variable.survives(disk_loss=effect.forgets is StateLoss.DISK))
        for _, is_up in effect.sets:
            step.assign(UP, int(is_up))
        if effect.starts:
            step.start()
        return step

    def _deliver(self, message: ir.Message) -> Step:
        circuit = self.circuit
        step = self._begin(message.receiver, message.name, Pace.DELIVERY)
        may_arrive = self.network.choose_message(step, message)
        events = ((item, item.event) for item in self.protocol.handlers)
        step.require(
            step.dispatch(
                item for item, event in events if isinstance(event, ir.OnMessage) and event.message == message.name
            )
        )
        if (index := self.sorting.order.find_stamp(message.name)) is not None:
            stamp = step.arguments[index]
            may_arrive = circuit.either(may_arrive, circuit.less(self.read_key(step), stamp))
            if message.name in self.sorting.closed:
                may_arrive = circuit.either(may_arrive, circuit.less(stamp, self.network.read_latest(self.before)))
        if message.name in self.sorting.notices:
            step.is_sent = may_arrive
        elif message.name in self.sorting.kept:
            step.require(may_arrive)
        return step
