"""Execute the handlers of one event at one process, on a state that consists of literals."""

from collections.abc import Callable, Iterable, Sequence
from enum import IntEnum
from typing import assert_never

from oneleader.modelcheck.proof.invariants.data.world.domain import ARMED, UP, strip
from oneleader.modelcheck.proof.invariants.data.world.gates import (
    FALSE,
    NO_NUMBER,
    TRUE,
    Bits,
    Map,
    Number,
    make_optional,
)
from oneleader.modelcheck.proof.invariants.data.world.state import SELF, Locals, State
from oneleader.modelcheck.proof.trusted.scope import find_singleton_kinds
from oneleader.spec import protocol as ir
from oneleader.spec import types
from oneleader.spec.traversal import find_nodes

type Receivers = dict[int | None, int]
"""For the number of each receiver, the literal that it gets a message. None stands for all of a broadcast."""


class Pace(IntEnum):
    """How often a random walk takes a step. `lanes.c` has the same numbers."""

    DELIVERY = 0
    REQUEST = 1
    FAULT = 2


def list_broadcasts(protocol: ir.Protocol) -> frozenset[str]:
    """Return the messages that are only ever broadcast to several processes, so that their receiver says nothing."""
    addressed = {send.message for send in find_nodes(protocol.routines, ir.Send)}
    single = find_singleton_kinds(protocol)
    return frozenset(message.name for message in protocol.messages if message.receiver not in single) - addressed


class Step:
    """An event at the process `me`, with the effects of the statements that have run.

    Attributes:
        state: The state with the process's new values. The messages and the history are still the old ones.
        sends: The receivers of each message, by its name and its payload.
        handlers: The handlers that may run.
        sender: The sender of the message that arrives, if one does.
        arguments: The fields of that message, or the arguments of an input.
        is_sent: The literal that this message is in flight, if it is a notice.
    """

    def __init__(self, start: State, kind: str, name: str, pace: Pace, kept: Sequence[str], me: int = 0) -> None:
        self.state = start
        self.kind = kind
        self.name = name
        self.pace = pace
        self.me = me
        self.enabled: int = self.own.get(UP, TRUE)
        self.fails = FALSE
        self.sends: dict[tuple[str, tuple[Bits, ...]], Receivers] = {}
        self.handlers: list[ir.Handler] = []
        self.sender: tuple[int, ...] = ()
        self.arguments: tuple[Bits, ...] = ()
        self.is_sent = TRUE
        self._kept = kept
        self._domain = start.domain
        self._circuit = start.domain.circuit

    @property
    def own(self) -> dict[str, Bits]:
        return dict(self.state.cells[self.kind][self.me])

    def require(self, literal: int) -> None:
        self.enabled = self._circuit.both(self.enabled, literal)

    def assign(self, name: str, value: Bits, path: int = TRUE) -> None:
        own = self.own
        own[name] = self._circuit.choose(path, value, own[name])
        self.state = self.state.with_process(self.kind, self.me, own)

    def forget(self, survives: Callable[[ir.Variable], bool]) -> None:
        """Give the other variables their initial values, and stop all timers."""
        kind = self._domain.protocol.kind(self.kind)
        for variable in (item for item in kind.variables if not survives(item)):
            type_ = variable.type.value if isinstance(variable.type, types.MapType) else variable.type
            initial = self._domain.encode_constant(variable.initial, type_)
            self.assign(variable.name, self._store(initial, variable.type, TRUE))
        for timer in kind.timers:
            self.assign(ARMED + timer.name, FALSE)

    def start(self) -> None:
        handlers = self._domain.protocol.handlers
        self.dispatch(item for item in handlers if item.kind == self.kind and isinstance(item.event, ir.OnStart))

    def dispatch(self, handlers: Iterable[ir.Handler]) -> int:
        """Run the first handler whose guard holds, and return the literal that one has run."""
        circuit = self._circuit
        start = self.state
        remaining = TRUE
        has_run = FALSE
        for handler in handlers:
            self.handlers.append(handler)
            event = handler.event
            bound: dict[int | str, Bits] = {SELF: self._domain.processes[self.kind][self.me]}
            if isinstance(event, ir.OnMessage | ir.OnInput):
                bound |= zip((item.identity for item in event.parameters), self.arguments, strict=True)
            if isinstance(event, ir.OnMessage):
                bound[event.sender.identity] = self.sender
            guard = TRUE if handler.guard is None else start.evaluate(handler.guard, bound)
            path = circuit.both(remaining, guard)
            remaining = circuit.both(remaining, guard ^ 1)
            if not handler.waits:
                self._run(handler.body, bound, path)
                has_run = circuit.either(has_run, path)
        return has_run

    def _run(self, body: Iterable[ir.Statement], bound: Locals, path: int) -> None:
        circuit = self._circuit
        for statement in body if path != FALSE else ():
            evaluate = self.state.evaluate
            match statement:
                case ir.Assign():
                    self._run_assignment(statement, bound, path)
                case ir.If(arms):
                    tests = [TRUE if arm.condition is None else evaluate(arm.condition, bound) for arm in arms]
                    for at, arm in enumerate(arms):
                        self._run(arm.body, bound, circuit.all((path, circuit.any(tests[:at]) ^ 1, tests[at])))
                case ir.Send() | ir.Broadcast():
                    self._send(statement, bound, path)
                case ir.Reset() | ir.Stop():
                    self.assign(ARMED + statement.timer, int(isinstance(statement, ir.Reset)), path)
                case ir.Let(local, value):
                    bound = {**bound, local.identity: evaluate(value, bound)}
                case ir.For(variable, members, inner):
                    everyone = self._domain.processes[types.kind_of(variable.type)]
                    for member, bit in zip(everyone, evaluate(members, bound), strict=False):
                        self._run(inner, {**bound, variable.identity: member}, circuit.both(path, bit))
                case ir.Call(name, arguments):
                    procedure = self._domain.protocol.procedure(name)
                    passed: dict[int | str, Bits] = {SELF: bound[SELF]}
                    for local, argument in zip(procedure.parameters, arguments, strict=True):
                        passed[local.identity] = self._store(evaluate(argument, bound), local.type, path)
                    self._run(procedure.body, passed, path)
                case ir.Assert(condition):
                    self._fail_if(circuit.both(path, evaluate(condition, bound) ^ 1))
                case ir.Unreachable():
                    self._fail_if(path)
                case ir.Choose(local, members):
                    chosen = self._domain.draw(local.type)
                    self.require(
                        circuit.implies(path, circuit.any(map(circuit.both, chosen, evaluate(members, bound))))
                    )
                    bound = {**bound, local.identity: chosen}
                case ir.Pass() | ir.Wait():
                    pass
                case _:
                    assert_never(statement)

    def _run_assignment(self, statement: ir.Assign, bound: Locals, path: int) -> None:
        type_ = self._domain.cells[self.kind][statement.variable]
        value = self.state.evaluate(statement.value, bound)
        if statement.key is not None and isinstance(type_, types.MapType):
            entry = self._store(value, type_.value, path)
            entries = zip(self.state.evaluate(statement.key, bound), self.own[statement.variable], strict=True)
            value = Map(self._circuit.choose(is_key, entry, old) for is_key, old in entries)
        self.assign(statement.variable, self._store(value, type_, path), path)

    def _send(self, statement: ir.Send | ir.Broadcast, bound: Locals, path: int) -> None:
        circuit = self._circuit
        message = self._domain.protocol.message(statement.message)
        receivers: Receivers = {None: TRUE}
        if isinstance(statement, ir.Send):
            receivers = dict(enumerate(self.state.evaluate(statement.receiver, bound)))
        elif message.name not in list_broadcasts(self._domain.protocol):
            everyone = range(self._domain.sizes[message.receiver])
            receivers = {at: TRUE for at in everyone if (message.receiver, at) != (self.kind, self.me)}
        # A field that is too large must not block the step, unless the state has to hold the message.
        is_stored = circuit.both(path, circuit.any(receivers.values())) if message.name in self._kept else FALSE
        fields = zip(statement.arguments, message.parameters, strict=True)
        payload = tuple(self._store(self.state.evaluate(item, bound), type_, is_stored) for item, (_, type_) in fields)
        known = self.sends.setdefault((message.name, payload), {})
        known |= {at: circuit.either(known.get(at, FALSE), circuit.both(path, bit)) for at, bit in receivers.items()}

    def _store(self, value: Bits, type_: types.Type, path: int) -> Bits:
        """Return a value in the form of its type. A number that the small cluster lacks disables the step."""
        if isinstance(type_, types.MapType):
            entries = value if isinstance(value, Map) else [value] * self._domain.sizes[type_.key.kind]
            return Map(self._store(entry, type_.value, path) for entry in entries)
        if type_ == types.BOOL:
            return value
        inner = strip(type_)
        if not types.is_number(inner):
            return self._domain.pad(make_optional(value), type_)
        circuit = self._circuit
        number = value if isinstance(value, Number) else NO_NUMBER
        values = self._domain.list_numbers(type_)
        overflows = number.at_least(inner.high + 1) if isinstance(inner, types.IntType) else FALSE
        self._fail_if(circuit.both(path, circuit.either(number.at_least(values[0]) ^ 1, overflows)))
        self.require(circuit.all((path, number.at_least(values[-1] + 1), overflows ^ 1)) ^ 1)
        return number.clip(values[0], values[-1])

    def _fail_if(self, literal: int) -> None:
        self.fails = self._circuit.either(self.fails, literal)
