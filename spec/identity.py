"""What a spec is called by nodes, disks and traces: its identity is the hash of what it makes a process do.

Nodes of one cluster, a node and its state file, and a recorded trace and its spec belong together if their specs mean
the same. Two specs do if no process, and nobody who stores, sends or asks something, could tell them apart:

- each kind of process with its variables, their types, their first values and which are durable; its timers;
- messages with the types of what they carry, from whom and to whom;
- handlers: at which event, under which guard, what they do; of several for one event, in their order;
- when a process leads, with which token, what confirms it, by which quorum, and until when.

What changes no step is no part of it: layout, comments, descriptions; the names of parameters, `let`, quantified
variables, definitions, procedures and types; the order of declarations; properties, invariants and checks, `elected
by` among them; network, faults and fairness, which say in what world a protocol is judged, and not what it does.

How long timers run belongs to the meaning of a `timed` spec alone. What was checked rests on it there: a lock service
that begins anew waits for as long as the lease that it may have granted before. Elsewhere a timer may fire at any
moment, and each node's configuration may give it another duration. What else is said after `timed` is of the world.

The form that is hashed is written out here, piece by piece, so that it is the same whatever the classes of a protocol
look like, and in every version of Python. Where it has to change, `FORM` is counted up, and what the older form makes
of a spec stays among its names, as hashes of texts have: they were the identity before there was this one.
"""

from __future__ import annotations

import hashlib
import json
from collections.abc import Iterable, Mapping, Sequence
from typing import Final, TypeAlias, TypeVar, assert_never

from oneleader.spec.founders import FOUNDERS
from oneleader.spec.own_quorum import QUORUM
from oneleader.spec.protocol import (
    Apply,
    Arithmetic,
    Armed,
    Assert,
    Assign,
    Broadcast,
    Call,
    Choose,
    Compare,
    Conditional,
    Connected,
    Constant,
    Elapsed,
    Entry,
    Event,
    Everyone,
    Expression,
    Filtered,
    For,
    Handler,
    If,
    Leader,
    Led,
    Let,
    Local,
    Member,
    Message,
    Neighbour,
    Next,
    Not,
    OnAction,
    OneOf,
    OnInput,
    OnMessage,
    OnStart,
    OnTimeout,
    Pass,
    Paused,
    ProcessKind,
    Protocol,
    Quantified,
    Read,
    Reset,
    Self,
    Send,
    SetOf,
    SetOperation,
    Size,
    Statement,
    Stop,
    Subset,
    Timer,
    Underway,
    Unreachable,
    Up,
    Variable,
    Wait,
)
from oneleader.spec.source import NOWHERE
from oneleader.spec.types import (
    BoolType,
    EnumType,
    IntType,
    MapType,
    NatType,
    NumberType,
    OptionType,
    ProcessType,
    SetType,
    Type,
    Value,
)

FORM: Final = 1

Form: TypeAlias = "bool | int | str | Sequence[Form] | None"
"""What is hashed, as JSON."""

RELEASED: Final[Mapping[str, tuple[str, ...]]] = {
    # consul_session
    "1:7c1b08bde8d267ec494c505b11a2e504397f39ae995ffa433a10d98e9bff1295": (
        "829a7301a05d08fc50b047f670a223e86b993dbb06132961ac5c02a18e3347b6",
    ),
    # hosted_lock
    "1:9c13e34b23d098d029dc7ce9a33e28cfb1617d54c48b637ec2e4cea3f21ae873": (
        "dc995bb9492e25609c023508965624e7f789c706aa11f3000cc19442a1cf770c",
    ),
    # kubernetes_lease
    "1:7100bc10129ab78dd68f3acd2dd88d2e26756c221ef034ac503f312bb5c6374b": (
        "67118e3390731fec9f7bda103827970949293b3f9bc40fc575c4437b751472e6",
    ),
    # lease
    "1:2203529400e711da97aa9209953a9972b5ba320c95b5b8c5e9a6336ab22e0cba": (
        "4c21aa9a465f6894cdb394a45dff427e764c185867c4c347b29d5efcbfe46aa4",
    ),
    # lock_service
    "1:3a15afcbf4cf694041d80f96811de99b0d0bb9996cbb798019b16de83d7d7517": (
        "2e6b801175f156accdcd9d2db9bbd008f48374e415f00a290f8d7ea00f19114d",
    ),
    # prevote
    "1:e8fc0668aefef3066611fe162451fb0fc152f6c8009a71910e0bd92f0fcbb571": (
        "2cdcdbd6de58991471da0201eb52808664876b48d7e1a6a347eeec1f6fb7c5e1",
    ),
    # raft
    "1:e72ae2ecc40dbc767918743c4efcbe1982def1fe8cb68eaf4cf24b70685a65e7": (
        "5c43c637c7828aa5a252a2b44286c3d9a398f1a4a33b3aae8bb64acb72c830c8",
    ),
    # ring
    "1:9b3fa492b6e7d4c5d01e4de9a546dfc1cad4c757bd7af6135fdff341e42032cf": (
        "f5c492afb8f9ee9ea38575bc2a5f4186c698b5f58602bff1768a714a3bf3f09d",
    ),
    # zookeeper_lock
    "1:019d6ee9acec72411989f95b37085bf68176cc5165f9b084b435b3b66b1270f5": (
        "4d0ca15b70caa5b8bb211fc35a83201afa57d3195c36d08425a8021ced329482",
    ),
}
"""By identity, hashes of texts of shipped specs as they were released: nodes and files of a time when the text was the
identity call them so."""


def identity(protocol: Protocol) -> str:
    """The identity of a protocol as it is written (without `spec.clocks`)."""
    assert protocol.clocks is None
    return f"{FORM}:{_digest(_Meaning(protocol).whole())}"


def spec_names(protocol: Protocol) -> tuple[str, ...]:
    """All that a protocol's meaning is called: its identity, the hashes of released texts that mean the same, and that
    of its own text. Nodes that know no identities know a released text mostly, and are called by the first hash."""
    own, text = identity(protocol), protocol.source.sha256
    return (own, *dict.fromkeys((*RELEASED.get(own, ()), text)))


def _digest(form: Form) -> str:
    return hashlib.sha256(json.dumps(form, separators=(",", ":")).encode()).hexdigest()


class _Meaning:
    """Writes the form of a protocol. What is called by a name that only the spec's author sees, a definition or a
    procedure, stands there as the hash of its own form."""

    def __init__(self, protocol: Protocol) -> None:
        self._protocol = protocol
        self._called: dict[str, str] = {}

    def whole(self) -> Form:
        protocol = self._protocol
        return [
            protocol.timed,
            [self._kind(kind) for kind in _by_name(protocol.kinds)],
            [_message(message) for message in _by_name(protocol.messages)],
            self._handlers(),
            None if protocol.leader is None else self._leader(protocol.leader),
        ]

    def _kind(self, kind: ProcessKind) -> Form:
        timed = self._protocol.timed
        return [
            kind.name,
            [[v.name, type_form(v.type), _value(v.initial), v.durable, *_begins(v)] for v in _by_name(kind.variables)],
            [[timer.name, *([timer.low, timer.high] if timed else [])] for timer in _by_name(kind.timers)],
        ]

    def _handlers(self) -> Form:
        """By kind and event; those of one event in the order in which they are asked."""
        found: dict[str, list[Form]] = {}
        for handler in self._protocol.handlers:
            where = json.dumps([handler.kind, *_event(handler.event)])
            found.setdefault(where, []).append(self._handler(handler))
        return [[where, found[where]] for where in sorted(found)]

    def _handler(self, handler: Handler) -> Form:
        body = _Body(self)
        match handler.event:
            case OnMessage(_, parameters, sender):
                given: Form = [body.local(sender), *map(body.local, parameters)]
            case OnInput(_, parameters):
                given = body.parameters(parameters)
            case OnStart() | OnTimeout() | OnAction():
                given = []
            case _:
                assert_never(handler.event)
        guard = None if handler.guard is None else body.expression(handler.guard)
        return [given, guard, body.statements(handler.body)]

    def _leader(self, leader: Leader) -> Form:
        body, confirmed = _Body(self), leader.confirmed_by
        defined = [one.name for one in self._protocol.definitions if one.name == QUORUM and one.span != NOWHERE]
        return [
            leader.kind,
            body.expression(leader.condition),
            body.expression(leader.token),
            None if confirmed is None else [confirmed.message, confirmed.timer, *map(self.definition, defined)],
            leader.until,
        ]

    def definition(self, name: str) -> str:
        """What stands for a definition: a change of what it says changes all that ask it."""
        key = f"definition {name}"
        if key not in self._called:
            found, body = self._protocol.definition(name), _Body(self)
            self._called[key] = _digest([body.parameters(found.parameters), body.expression(found.body)])
        return self._called[key]

    def procedure(self, name: str) -> str:
        """What stands for a procedure."""
        key = f"procedure {name}"
        if key not in self._called:
            found, body = self._protocol.procedure(name), _Body(self)
            self._called[key] = _digest([body.parameters(found.parameters), body.statements(found.body)])
        return self._called[key]


class _Body:
    """Writes one body. Its locals are numbered as they come."""

    def __init__(self, whole: _Meaning) -> None:
        self._whole = whole
        self._numbers: dict[int, int] = {}

    def local(self, local: Local) -> int:
        return self._numbers.setdefault(local.identity, len(self._numbers))

    def parameters(self, parameters: Iterable[Local]) -> Form:
        return [[self.local(one), type_form(one.type)] for one in parameters]

    def statements(self, body: Iterable[Statement]) -> Form:
        return [self._statement(one) for one in body]

    def _statement(self, statement: Statement) -> Form:
        match statement:
            case Assign(variable, key, value):
                return ["assign", variable, self._maybe(key), self.expression(value)]
            case If(arms):
                return ["if", [[self._maybe(arm.condition), self.statements(arm.body)] for arm in arms]]
            case Send(message, arguments, receiver):
                return ["send", message, self._all(arguments), self.expression(receiver)]
            case Broadcast(message, arguments):
                return ["broadcast", message, self._all(arguments)]
            case Reset(timer=timer, since=since):
                return ["reset", timer, since]
            case Stop(timer):
                return ["stop", timer]
            case Let(local, value):
                return ["let", self.expression(value), self.local(local)]
            case For(variable, domain, body):
                return ["for", self.expression(domain), self.local(variable), self.statements(body)]
            case Call(procedure, arguments):
                return ["call", self._whole.procedure(procedure), self._all(arguments)]
            case Pass():
                return ["pass"]
            case Assert(condition):
                return ["assert", self.expression(condition)]
            case Unreachable():
                return ["unreachable"]
            case Choose(local, domain):
                return ["choose", self.expression(domain), self.local(local)]
            case Wait():
                return ["wait"]
            case _:
                assert_never(statement)

    def _all(self, parts: Iterable[Expression]) -> Form:
        return [self.expression(part) for part in parts]

    def _maybe(self, part: Expression | None) -> Form:
        return None if part is None else self.expression(part)

    def expression(self, expression: Expression) -> Form:
        write = self.expression
        match expression:
            case Constant(value):
                return ["constant", _value(value)]
            case Local():
                return ["local", self.local(expression)]
            case Self():
                return ["self"]
            case Read(process, variable):
                return ["read", write(process), variable]
            case Entry(of, key):
                return ["entry", write(of), write(key)]
            case Not(operand):
                return ["not", write(operand)]
            case Connected(connective, left, right):
                return [connective.value, write(left), write(right)]
            case Compare(comparison, left, right):
                return [comparison.value, write(left), write(right)]
            case Arithmetic(operator, left, right):
                return [operator.value, write(left), write(right)]
            case OneOf(value, alternatives):
                return ["one of", write(value), self._all(alternatives)]
            case Member(element, of):
                return ["member", write(element), write(of)]
            case Subset(left, right):
                return ["subset", write(left), write(right)]
            case SetOf(elements):
                return ["set", self._all(elements)]
            case Everyone(of):
                return ["everyone", type_form(of)]
            case Filtered(variable, domain, condition):
                return ["filtered", write(domain), self.local(variable), write(condition)]
            case SetOperation(operator, left, right):
                return [f"set {operator.value}", write(left), write(right)]
            case Size(of):
                return ["size", write(of)]
            case Quantified(quantifier, variable, domain, body):
                return [quantifier.value, write(domain), self.local(variable), write(body)]
            case Conditional(condition, yes, no):
                return ["conditional", write(condition), write(yes), write(no)]
            case Neighbour(process, offset):
                return ["neighbour", write(process), offset]
            case Apply(definition, process, arguments):
                return ["apply", self._whole.definition(definition), self._maybe(process), self._all(arguments)]
            case Armed() | Up() | Elapsed() | Paused() | Next() | Underway() | Led():
                raise ValueError(f"no step can ask for a {type(expression).__name__}")
            case _:
                assert_never(expression)


Named = TypeVar("Named", ProcessKind, Message, Variable, Timer)


def _by_name(declared: Iterable[Named]) -> list[Named]:
    return sorted(declared, key=lambda one: one.name)


def _event(event: Event) -> list[str]:
    match event:
        case OnStart():
            return ["start"]
        case OnTimeout(timer):
            return ["timeout", timer]
        case OnMessage(message):
            return ["message", message]
        case OnInput(name):
            return ["input", name]
        case OnAction(name):
            return ["action", name]
        case _:
            assert_never(event)


def _begins(variable: Variable) -> list[Form]:
    """What there is to say beside the first value, in the configuration."""
    return [variable.given.value] if variable.given else [FOUNDERS] if variable.founders else []


def _message(message: Message) -> Form:
    return [message.name, message.sender, message.receiver, [type_form(of) for _, of in message.parameters]]


def type_form(of: Type) -> Form:
    """A type as it counts: without its name, and whatever the order of its values."""
    match of:
        case BoolType():
            return "bool"
        case NatType():
            return "nat"
        case NumberType():
            return "number"
        case EnumType(values):
            return ["enumeration", sorted(values)]
        case IntType(low, high):
            return ["int", low, high]
        case ProcessType(kind):
            return ["process", kind]
        case OptionType(inner):
            return ["option", type_form(inner)]
        case SetType(inner):
            return ["set", type_form(inner)]
        case MapType(key, inner):
            return ["map", type_form(key), type_form(inner)]
        case _:
            assert_never(of)


def _value(value: Value) -> Form:
    """A literal: the one set among them is the empty one."""
    return [] if value == frozenset() else value
