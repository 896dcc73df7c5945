"""Compute the identity of a spec: a hash of a canonical form of its behaviour.

The identity decides whether nodes can form a cluster, and whether a state file or a recorded trace belongs to a spec.
Two specs have the same identity if they agree on everything that processes, storage and applications can observe:
    - Process types: their timers, and their variables with types, initial values and durability.
    - Messages: their parameter types, senders and receivers.
    - Handlers: their events, guards and bodies, and their order within one event.
    - Leadership: its condition, fencing token, confirmation, confirming quorum and expiry timer.

Anything that changes no step is excluded: layout, comments and descriptions; the names of locals, definitions,
procedures and types; the order of declarations; and properties, invariants, checks and `elected by`. So are the
network, faults, fairness and `assume` declarations, which describe the environment and not the protocol.

Timer durations are included only for a `timed` spec, whose correctness depends on them. For example, a restarted lock
service waits out any lease that it may have granted. In an untimed spec a timer can fire at any time, and each node can
configure its own duration. The other `timed` settings describe the environment.

The canonical form is built explicitly, so that it does not depend on the protocol's classes or the Python version. If
it has to change, increment `FORM` and keep the old identity among the spec's names. The hashes of spec texts, which
served as identities before, are kept in the same way.

A fix in the front end changes the identity of the specs that it affects, and needs no entry here. Handshakes, traces
and state files also carry the hash of the text, which stays the same.
"""

import hashlib
import json
from collections.abc import Iterable, Mapping, Sequence
from typing import Final, assert_never

from oneleader.spec import protocol as ir
from oneleader.spec import types
from oneleader.spec.analysis.founders import FOUNDERS
from oneleader.spec.analysis.own_quorum import QUORUM
from oneleader.spec.protocol import Protocol
from oneleader.spec.source import NOWHERE

FORM: Final = 1

type Form = bool | int | str | Sequence[Form] | None
"""The canonical form, which is serialized as JSON and hashed."""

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
"""The text hashes of released built-in specs, by identity. Old state files and traces identify a spec by these."""

COMPATIBLE: Final[Mapping[str, str]] = {
    # members
    "1:5c38e75ae1d4b8e066efed2a56cae31e3836a3c0c3bdae83616fe3c7ee225d5e": (
        "1:152050f7ba683b66cd2a1f06c4b94c03b3898f839ae8a899b3d58c8771fff72d"
    ),
    # members, in its former text
    "1:dd6e6078a0653eb03c5b12479cc14b1fd6eca0a8dc3fbfd3ccfa132e28f26a9e": (
        "1:152050f7ba683b66cd2a1f06c4b94c03b3898f839ae8a899b3d58c8771fff72d"
    ),
    # prevote
    "1:f4b9b671e0d5ea06100d2e681060088e64759ec9df07f7f1bc6063b425c2fa30": (
        "1:e8fc0668aefef3066611fe162451fb0fc152f6c8009a71910e0bd92f0fcbb571"
    ),
    # production
    "1:573a629060637305faf92939e14d9a0169ccb71bf3bda4c766cd3ca7dc2ba5ca": (
        "1:d184dbaf90e4a98177f0c72556ae69168479f885129977fed4246776df53c9c5"
    ),
    # production_members
    "1:c102cf9a59747761844b711707b087f1f13d41d902445e096d038bb6b9843e39": (
        "1:ae907bcd956b3ae760385c2445f4ced5262012b78968eb1548e627ced61a726d"
    ),
    # production_members, in its former text
    "1:69e7a4b6273d5ab670f36ee02f653de9e724f5cb5a3a1027ec525c037b591b39": (
        "1:ae907bcd956b3ae760385c2445f4ced5262012b78968eb1548e627ced61a726d"
    ),
    # raft
    "1:a79e12f3fbdb78ed3d3f54adccb7a80fb86355adbd75e0dd5e89dd649a56e871": (
        "1:e72ae2ecc40dbc767918743c4efcbe1982def1fe8cb68eaf4cf24b70685a65e7"
    ),
    # redis_sentinel
    "1:0ba92571f0ae6ed0dbcf0baeba30a4d7426c90ceba32dfbe94dad06d5561adb0": (
        "1:e61c145e2aa0b385c5f618dee673dcc19108384ab1be0b7c395bdfdfca23f22c"
    ),
}
"""The released identity under which a changed built-in spec still runs, by the identity of each later version.

`redis_sentinel` has only gained inputs, and steps that nothing but those inputs can cause. The others only send more
messages of the existing types: a sole member answers itself, and the membership specs can report their term to another
node. Their networks may lose messages, so every run of a cluster that mixes the versions is also a run of the latest
one.
"""


def identity(protocol: Protocol) -> str:
    """Return the identity of a protocol. It must be the protocol as written, not a result of `with_clocks`."""
    assert protocol.clocks is None
    return f"{FORM}:{_digest(_ProtocolEncoder(protocol).encode())}"


def spec_names(protocol: Protocol) -> tuple[str, ...]:
    """Return all identifiers of a protocol: its identity, the hashes of equivalent released texts, and its text hash.

    An old state file or trace identifies its spec by the hash of a text, which is usually a released one. A spec in
    `COMPATIBLE` keeps its released identity, so that a node can also be rolled back with its state file.
    """
    own = identity(protocol)
    text = protocol.source.sha256
    own = COMPATIBLE.get(own, own)
    return (own, *dict.fromkeys((*RELEASED.get(own, ()), text)))


def _digest(form: Form) -> str:
    return hashlib.sha256(json.dumps(form, separators=(",", ":")).encode()).hexdigest()


class _ProtocolEncoder:
    """An encoder for the canonical form of a protocol.

    The names of definitions and procedures are not observable, so each is replaced by the hash of its own form.
    """

    def __init__(self, protocol: Protocol) -> None:
        self._protocol = protocol
        self._digests: dict[str, str] = {}

    def encode(self) -> Form:
        protocol = self._protocol
        return [
            protocol.timed,
            [self._encode_kind(kind) for kind in _sort_by_name(protocol.kinds)],
            [_encode_message(message) for message in _sort_by_name(protocol.messages)],
            self._encode_handlers(),
            None if protocol.leader is None else self._encode_leader(protocol.leader),
        ]

    def _encode_kind(self, kind: ir.ProcessKind) -> Form:
        timed = self._protocol.timed
        return [
            kind.name,
            [
                [v.name, type_form(v.type), _encode_literal(v.initial), v.durable, *_encode_configured_value(v)]
                for v in _sort_by_name(kind.variables)
            ],
            [[timer.name, *([timer.low, timer.high] if timed else [])] for timer in _sort_by_name(kind.timers)],
        ]

    def _encode_handlers(self) -> Form:
        """Encode the handlers, grouped by process type and event, preserving their order within each group."""
        groups: dict[str, list[Form]] = {}
        for handler in self._protocol.handlers:
            key = json.dumps([handler.kind, *_encode_event(handler.event)])
            groups.setdefault(key, []).append(self._encode_handler(handler))
        return [[key, groups[key]] for key in sorted(groups)]

    def _encode_handler(self, handler: ir.Handler) -> Form:
        body = _BodyEncoder(self)
        match handler.event:
            case ir.OnMessage(_, parameters, sender):
                bindings: Form = [body.local(sender), *map(body.local, parameters)]
            case ir.OnInput(_, parameters):
                bindings = body.parameters(parameters)
            case ir.OnStart() | ir.OnTimeout() | ir.OnAction():
                bindings = []
            case _:
                assert_never(handler.event)
        guard = None if handler.guard is None else body.expression(handler.guard)
        return [bindings, guard, body.statements(handler.body)]

    def _encode_leader(self, leader: ir.Leader) -> Form:
        body = _BodyEncoder(self)
        confirmed = leader.confirmed_by
        defined = [
            definition.name
            for definition in self._protocol.definitions
            if definition.name == QUORUM and definition.span != NOWHERE
        ]
        return [
            leader.kind,
            body.expression(leader.condition),
            body.expression(leader.token),
            None if confirmed is None else [confirmed.message, confirmed.timer, *map(self.definition, defined)],
            leader.until,
        ]

    def definition(self, name: str) -> str:
        """Return the hash of a definition, so that changing it changes the form of all its callers."""
        key = f"definition {name}"
        if key not in self._digests:
            definition = self._protocol.definition(name)
            body = _BodyEncoder(self)
            self._digests[key] = _digest([body.parameters(definition.parameters), body.expression(definition.body)])
        return self._digests[key]

    def procedure(self, name: str) -> str:
        """Return the hash of a procedure."""
        key = f"procedure {name}"
        if key not in self._digests:
            procedure = self._protocol.procedure(name)
            body = _BodyEncoder(self)
            self._digests[key] = _digest([body.parameters(procedure.parameters), body.statements(procedure.body)])
        return self._digests[key]


class _BodyEncoder:
    """An encoder for one body, which numbers locals in order of first appearance."""

    def __init__(self, whole: _ProtocolEncoder) -> None:
        self._protocol_encoder = whole
        self._numbers: dict[int, int] = {}

    def local(self, local: ir.Local) -> int:
        return self._numbers.setdefault(local.identity, len(self._numbers))

    def parameters(self, parameters: Iterable[ir.Local]) -> Form:
        return [[self.local(parameter), type_form(parameter.type)] for parameter in parameters]

    def statements(self, body: Iterable[ir.Statement]) -> Form:
        return [self._encode_statement(statement) for statement in body]

    def _encode_statement(self, statement: ir.Statement) -> Form:
        match statement:
            case ir.Assign(variable, key, value):
                return ["assign", variable, self._encode_optional(key), self.expression(value)]
            case ir.If(arms):
                return ["if", [[self._encode_optional(arm.condition), self.statements(arm.body)] for arm in arms]]
            case ir.Send(message, arguments, receiver):
                return ["send", message, self._encode_all(arguments), self.expression(receiver)]
            case ir.Broadcast(message, arguments):
                return ["broadcast", message, self._encode_all(arguments)]
            case ir.Reset(timer=timer, since=since):
                return ["reset", timer, since]
            case ir.Stop(timer):
                return ["stop", timer]
            case ir.Let(local, value):
                return ["let", self.expression(value), self.local(local)]
            case ir.For(variable, domain, body):
                return ["for", self.expression(domain), self.local(variable), self.statements(body)]
            case ir.Call(procedure, arguments):
                return ["call", self._protocol_encoder.procedure(procedure), self._encode_all(arguments)]
            case ir.Pass():
                return ["pass"]
            case ir.Assert(condition):
                return ["assert", self.expression(condition)]
            case ir.Unreachable():
                return ["unreachable"]
            case ir.Choose(local, domain):
                return ["choose", self.expression(domain), self.local(local)]
            case ir.Wait():
                return ["wait"]
            case _:
                assert_never(statement)

    def _encode_all(self, parts: Iterable[ir.Expression]) -> Form:
        return [self.expression(part) for part in parts]

    def _encode_optional(self, part: ir.Expression | None) -> Form:
        return None if part is None else self.expression(part)

    def expression(self, expression: ir.Expression) -> Form:
        write = self.expression
        match expression:
            case ir.Constant(value):
                return ["constant", _encode_literal(value)]
            case ir.Local():
                return ["local", self.local(expression)]
            case ir.Self():
                return ["self"]
            case ir.Read(process, variable):
                return ["read", write(process), variable]
            case ir.Entry(mapping, key):
                return ["entry", write(mapping), write(key)]
            case ir.Not(operand):
                return ["not", write(operand)]
            case ir.Logical(connective, left, right):
                return [connective.value, write(left), write(right)]
            case ir.Compare(comparison, left, right):
                return [comparison.value, write(left), write(right)]
            case ir.Arithmetic(operator, left, right):
                return [operator.value, write(left), write(right)]
            case ir.OneOf(value, alternatives):
                return ["one of", write(value), self._encode_all(alternatives)]
            case ir.Member(element, members):
                return ["member", write(element), write(members)]
            case ir.Subset(left, right):
                return ["subset", write(left), write(right)]
            case ir.SetOf(elements):
                return ["set", self._encode_all(elements)]
            case ir.Everyone(type_):
                return ["everyone", type_form(type_)]
            case ir.Comprehension(variable, domain, condition):
                return ["filtered", write(domain), self.local(variable), write(condition)]
            case ir.SetOperation(operator, left, right):
                return [f"set {operator.value}", write(left), write(right)]
            case ir.Size(members):
                return ["size", write(members)]
            case ir.Quantification(quantifier, variable, domain, body):
                return [quantifier.value, write(domain), self.local(variable), write(body)]
            case ir.Conditional(condition, yes, no):
                return ["conditional", write(condition), write(yes), write(no)]
            case ir.Neighbour(process, offset):
                return ["neighbour", write(process), offset]
            case ir.Apply(definition, process, arguments):
                return [
                    "apply",
                    self._protocol_encoder.definition(definition),
                    self._encode_optional(process),
                    self._encode_all(arguments),
                ]
            case (
                ir.IsArmed()
                | ir.IsUp()
                | ir.ElapsedTicks()
                | ir.IsPaused()
                | ir.Next()
                | ir.MessageQuantification()
                | ir.LeaderQuantification()
            ):
                raise ValueError(f"no step can ask for a {type(expression).__name__}")
            case _:
                assert_never(expression)


def _sort_by_name[DeclarationT: (ir.ProcessKind, ir.Message, ir.Variable, ir.Timer)](
    declared: Iterable[DeclarationT],
) -> list[DeclarationT]:
    return sorted(declared, key=lambda declaration: declaration.name)


def _encode_event(event: ir.Event) -> list[str]:
    match event:
        case ir.OnStart():
            return ["start"]
        case ir.OnTimeout(timer):
            return ["timeout", timer]
        case ir.OnMessage(message):
            return ["message", message]
        case ir.OnInput(name):
            return ["input", name]
        case ir.OnAction(name):
            return ["action", name]
        case _:
            assert_never(event)


def _encode_configured_value(variable: ir.Variable) -> list[Form]:
    """Return a marker if the initial value comes from the configuration, as for `given` and `founders`."""
    if variable.given:
        return [variable.given.value]
    return [FOUNDERS] if variable.founders else []


def _encode_message(message: ir.Message) -> Form:
    return [message.name, message.sender, message.receiver, [type_form(type_) for _, type_ in message.parameters]]


def type_form(type_: types.Type) -> Form:
    """Return the canonical form of a type, which ignores an enumeration's name and the order of its values."""
    match type_:
        case types.BoolType():
            return "bool"
        case types.NatType():
            return "nat"
        case types.NumberType():
            return "number"
        case types.EnumType(values):
            return ["enumeration", sorted(values)]
        case types.IntType(low, high):
            return ["int", low, high]
        case types.ProcessType(kind):
            return ["process", kind]
        case types.OptionType(inner):
            return ["option", type_form(inner)]
        case types.SetType(inner):
            return ["set", type_form(inner)]
        case types.MapType(key, inner):
            return ["map", type_form(key), type_form(inner)]
        case _:
            assert_never(type_)


def _encode_literal(value: types.Value) -> Form:
    """Encode a literal. The only set literal is the empty set."""
    return [] if value == frozenset() else value
