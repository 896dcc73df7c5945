"""Evaluate the steps of single nodes once for all values of the counter.

The spec only compares its counter and adds constants to it, so a step depends on differences alone. A local state is
therefore a *shape*, which is the state without the counter, and a counter value. A message is likewise a *form* and a
counter value, packed into the integer `counter * form_count + form`, so that shifting a message is an addition.
"""

from collections import defaultdict
from dataclasses import replace
from itertools import product
from typing import NamedTuple

from oneleader.addons.logs.errors import LogInputError
from oneleader.addons.logs.log_map import (
    LEADS,
    SELF,
    LogMap,
    Obligation,
    Term,
    allows_restarts,
    parse_literal,
)
from oneleader.modelcheck.analysis.shiftable_numbers import find_epochs, sum_offsets
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.semantics.handlers import on_packet, on_start
from oneleader.modelcheck.semantics.model import Model, Packet, ProcessState, Step, StepKind
from oneleader.modelcheck.semantics.reference import crash_process, enumerate_values, process_at_first
from oneleader.modelcheck.trace_validation.local_steps import LocalSteps, StateTable
from oneleader.spec import types
from oneleader.spec.analysis.input_flow import find_nat_parameters
from oneleader.spec.instance import Caps
from oneleader.spec.lowering.indexed_timers import find_indexed_timer
from oneleader.spec.protocol import Fault, FaultKind, Protocol

ORIGIN = 10**21
"""The counter value at which steps are evaluated. It exceeds every logged value, so no message is negative."""


class Move(NamedTuple):
    """A step from a shape. Its messages are relative to the counter before the step.

    Attributes:
        step: The label. That of a delivery has no packet.
        rise: The amount by which the counter grows.
        must_log: A bit for each entry of `always_logged` that applies to the step.
    """

    step: Step
    received: int | None
    target: int
    rise: int
    sent: tuple[int, ...]
    must_log: int


def build_model(protocol: Protocol, size: int) -> Model:
    """Return the unbounded model in which any number of restarts, and no other fault, can occur."""
    faults = (Fault(FaultKind.RESTART),) if allows_restarts(protocol) else ()
    return Model(protocol, (size,), Caps({}, {}, 0), protocol.network, faults, 1)


def require_supported(protocol: Protocol) -> None:
    """Raise LogInputError unless the method applies to the spec."""
    problem = _find_unsupported_feature(protocol)
    if problem is not None:
        raise LogInputError(f"logs cannot be checked against {protocol.name}: {problem} (see `raft` for an example)")


def _find_unsupported_feature(protocol: Protocol) -> str | None:
    if protocol.timing is not None or protocol.clocks is not None:
        return "the spec must not be `timed` or have clocks; test a lease with `oneleader try`"
    if len(protocol.kinds) != 1:
        return f"the spec must have one process type, but has {', '.join(f'`{kind.name}`' for kind in protocol.kinds)}"
    if not protocol.network.is_growing_set:
        return "the spec must declare `network: loss, duplication, reordering`"
    kind = protocol.kinds[0]
    if given := [variable.name for variable in kind.variables if variable.given]:
        return f"the spec must not have constants, but `{given[0]}` is `given`"
    if (timer := find_indexed_timer(protocol)) is not None:
        return f"the spec must not have indexed timers, but `{timer.name}` is one"
    if any(handler.choices for handler in protocol.handlers):
        return "the spec must not use `choose`; turn the choice into the parameter of an input"
    for _, name in find_nat_parameters(protocol):
        return f"an input must not take a `nat`, but `{name}` is one"
    # The token is left out, because only the leadership history depends on its absolute value.
    leader = protocol.leader and replace(protocol.leader, token=protocol.leader.condition)
    epochs = find_epochs(build_model(replace(protocol, properties=(), leader=leader), 1))
    unbounded = [variable for variable in kind.variables if _is_unbounded(variable.type)]
    if len(unbounded) != 1:
        found = ", ".join(f"`{variable.name}`" for variable in unbounded) or "none"
        return f"the spec must have exactly one `nat` variable, but has {found}"
    if not unbounded[0].durable:
        return f"the counter `{unbounded[0].name}` must be `durable`"
    if not epochs:
        return (
            f"the counter `{unbounded[0].name}` must only be compared, copied from messages and increased by constants"
        )
    for message in protocol.messages:
        infinite = [
            (message.name, position)
            for position, (_, of) in enumerate(message.parameters)
            if _is_unbounded(of) or isinstance(of, types.SetType | types.MapType)
        ]
        if len(infinite) != 1 or infinite[0] not in epochs[0].arguments:
            return f"the message `{message.name}` must carry `{unbounded[0].name}`, and no other `nat` or set"
    return None


def _is_unbounded(of: types.Type) -> bool:
    if isinstance(of, types.OptionType | types.MapType):
        return _is_unbounded(of.of if isinstance(of, types.OptionType) else of.value)
    return isinstance(of, types.NatType | types.NumberType)


class MoveTable:
    """The shapes, message forms and moves of a cluster of one size, evaluated on demand.

    Attributes:
        reach: The largest amount that one handler adds to counters. Greater differences are all alike.
        receive_bits: The bits of the entries of `always_logged` that require a line for a received message.
        views: The values that a rule can describe, by shape: the variables, then whether the node leads.
    """

    def __init__(self, protocol: Protocol, size: int, log_map: LogMap) -> None:
        self.model = build_model(protocol, size)
        self.kind = protocol.kinds[0]
        self.names = self.model.names[0]
        self.log_map = log_map
        self.slots = {LEADS: -1} | {variable.name: index for index, variable in enumerate(self.kind.variables)}
        self.counter_slot = self.slots[log_map.counter]
        self.initial_counter: int = self.kind.variables[self.counter_slot].initial
        self.reach = max(sum_offsets(replace(protocol, handlers=(h,), properties=())) for h in protocol.handlers)
        entries = enumerate(log_map.always_logged)
        self.receive_bits = sum(1 << bit for bit, entry in entries if entry.action == "receive")
        self.logs_restarts = any(rule.restart for rule in log_map.rules)
        self.counter_positions = {
            message.name: next(index for index, (_, of) in enumerate(message.parameters) if _is_unbounded(of))
            for message in protocol.messages
        }
        self.forms = [
            Packet(message.name, sender, receiver, arguments)
            for message in protocol.messages
            for sender, receiver in product(self.names, repeat=2)
            for arguments in product(
                *([0] if _is_unbounded(of) else enumerate_values(self.model, of) for _, of in message.parameters)
            )
        ]
        self.form_count = max(len(self.forms), 1)
        self.shapes: list[tuple[int, ProcessState]] = []
        self.views: list[tuple[types.Value, ...]] = []
        self._form_ids = {form: index for index, form in enumerate(self.forms)}
        self._shape_ids: dict[tuple[int, ProcessState], int] = {}
        self._local_steps = [LocalSteps(self.model, name, StateTable(), {}) for name in self.names]
        self._local_moves: dict[int, list[Move]] = {}
        self._restarts: dict[int, Move | None] = {}
        self._deliveries: dict[tuple[int, int], list[Move]] = {}
        self._closures: dict[int, tuple[dict[int, None], dict[int, set[int]]]] = {}

    def get_state(self, shape: int, counter: int) -> ProcessState:
        return self._with_counter(self.shapes[shape][1], counter)

    def decode(self, message: int) -> Packet:
        counter, form = divmod(message, self.form_count)
        return self._with_argument(self.forms[form], counter)

    def get_sender(self, message: int) -> int:
        return self.forms[message % self.form_count].sender.number

    def start(self, node: int) -> Move:
        """Return the first step of a node."""
        name = self.names[node]
        initial = self._with_counter(process_at_first(self.model, name), ORIGIN)
        effect = on_start(self.model, name, initial)
        if effect.process is None:
            raise LogInputError(f"`on start` of {self.model.protocol.name} fails; run `oneleader check` on the spec")
        step = Step(StepKind.ACTION, name, "start")
        return self._make_move(self._intern(node, initial), step, None, effect.process, effect.sent)

    def restart(self, shape: int) -> Move | None:
        if shape not in self._restarts:
            node, state = self.shapes[shape]
            name = self.names[node]
            effect = on_start(self.model, name, crash_process(self.model, self.kind, state, disk=False, up=True))
            self._restarts[shape] = None
            if self.model.faults and effect.process is not None:
                move = self._make_move(shape, Step(StepKind.RESTART, name), None, effect.process, effect.sent)
                # If the map recognizes restarts, each one needs a line. Otherwise any of them may be hidden.
                self._restarts[shape] = move._replace(must_log=-1 if self.logs_restarts else 0)
        return self._restarts[shape]

    def list_local_moves(self, shape: int) -> list[Move]:
        """Return the timeouts, actions and inputs of a shape, and its restart."""
        if shape not in self._local_moves:
            node, state = self.shapes[shape]
            local = self._local_steps[node]
            moves = [
                self._make_move(shape, result.step, None, local.states.values[result.after], result.sent)
                for result in local.iter_local_steps(local.states.number(state))
            ]
            restart = self.restart(shape)
            self._local_moves[shape] = moves if restart is None else [*moves, restart]
        return self._local_moves[shape]

    def list_deliveries(self, shape: int, distance: int) -> list[Move]:
        """Return the deliveries of all messages whose counter exceeds the node's by `distance`."""
        if (shape, distance) not in self._deliveries:
            node, state = self.shapes[shape]
            step = Step(StepKind.DELIVER, self.names[node])
            moves = []
            for index, form in enumerate(self.forms):
                if form.receiver.number == node:
                    effect = on_packet(self.model, state, self._with_argument(form, ORIGIN + distance))
                    if effect.process is not None:
                        received = distance * self.form_count + index
                        moves.append(self._make_move(shape, step, received, effect.process, effect.sent))
            self._deliveries[shape, distance] = moves
        return self._deliveries[shape, distance]

    def find_offsets(self, context: RunContext) -> dict[int, set[int]]:
        """Return the forms that nodes can send if any message can arrive.

        Each form comes with the amounts by which its counter can exceed that of its sender after the step. An amount
        beyond `reach` stands for all greater ones.
        """
        closures = (self._explore(node, context) for node in range(len(self.names)))
        return {form: amounts for _, offsets in closures for form, amounts in offsets.items()}

    def list_shapes(self, node: int, context: RunContext) -> list[int]:
        """Return the shapes that one node can reach if any message can arrive."""
        return list(self._explore(node, context)[0])

    def _explore(self, node: int, context: RunContext) -> tuple[dict[int, None], dict[int, set[int]]]:
        if node not in self._closures:
            shapes: dict[int, None] = {}
            offsets: dict[int, set[int]] = defaultdict(set)
            pending = [self.start(node)]
            while pending:
                move = pending.pop()
                for message in move.sent:
                    distance, form = divmod(message, self.form_count)
                    offsets[form].add(distance - move.rise)
                if move.target not in shapes:
                    context.check()
                    shapes[move.target] = None
                    pending += self.list_local_moves(move.target)
                    for distance in range(-2 * self.reach - 1, 2 * self.reach + 2):
                        pending += self.list_deliveries(move.target, distance)
            self._closures[node] = shapes, offsets
        return self._closures[node]

    def _with_counter(self, state: ProcessState, counter: int) -> ProcessState:
        slot = self.counter_slot
        return ProcessState((*state.values[:slot], counter, *state.values[slot + 1 :]), state.armed, state.up)

    def _with_argument(self, packet: Packet, counter: int) -> Packet:
        position = self.counter_positions[packet.message]
        arguments = (*packet.arguments[:position], counter, *packet.arguments[position + 1 :])
        return Packet(packet.message, packet.sender, packet.receiver, arguments)

    def _encode(self, packet: Packet) -> int:
        counter: int = packet.arguments[self.counter_positions[packet.message]]
        return (counter - ORIGIN) * self.form_count + self._form_ids[self._with_argument(packet, 0)]

    def _intern(self, node: int, state: ProcessState) -> int:
        shape = self._shape_ids.setdefault((node, state), len(self.shapes))
        if shape == len(self.shapes):
            self.shapes.append((node, state))
            self.views.append((*state.values, self._local_steps[node].token(state) is not None))
        return shape

    def _make_move(
        self, shape: int, step: Step, received: int | None, after: ProcessState, sent: tuple[Packet, ...]
    ) -> Move:
        node, before = self.shapes[shape]
        if after == before and not sent:
            return Move(step, received, shape, 0, (), 0)
        rise = after.values[self.counter_slot] - ORIGIN
        if rise < 0 and received is not None:
            # The search orders lines by the counter. Such a step cannot occur in a spec whose counter never falls.
            name = self.forms[received % self.form_count].message
            raise LogInputError(
                f"logs cannot be checked against {self.model.protocol.name}: an old `{name}` message can lower "
                f"`{self.log_map.counter}`; add a guard to its handler"
            )
        move = Move(
            step=step,
            received=received,
            target=self._intern(node, self._with_counter(after, ORIGIN)),
            rise=rise,
            sent=tuple(map(self._encode, sent)),
            must_log=0,
        )
        obligations = enumerate(self.log_map.always_logged)
        return move._replace(must_log=sum(1 << bit for bit, entry in obligations if self._applies(entry, shape, move)))

    def _applies(self, obligation: Obligation, shape: int, move: Move) -> bool:
        if obligation.action != "change":
            received = () if move.received is None else (move.received,)
            messages = move.sent if obligation.action == "send" else received
            forms = (self.forms[message % self.form_count] for message in messages)
            return any(form.message == obligation.name and form.sender != form.receiver for form in forms)
        if obligation.condition is not None and not self._has_value(move.target, *obligation.condition):
            return False
        slot = self.slots[obligation.name]
        if slot == self.counter_slot:
            return move.rise > 0
        if self.views[move.target][slot] == self.views[shape][slot]:
            return False
        return obligation.value is None or self._has_value(move.target, obligation.name, obligation.value)

    def _has_value(self, shape: int, variable: str, term: Term) -> bool:
        expected = self.shapes[shape][0] if term.text == SELF else parse_literal(term.text, term.type)
        return bool(self.views[shape][self.slots[variable]] == expected)
