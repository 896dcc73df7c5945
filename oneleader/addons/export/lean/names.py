"""Map the names and types of a spec to Lean."""

from collections.abc import Iterator, Mapping
from typing import assert_never

from oneleader.addons.export.instance import InexpressibleError, Names, enumeration_owner, list_enumerations
from oneleader.addons.export.lean.text import KEYWORDS
from oneleader.spec.environment import may_be_down, may_be_split
from oneleader.spec.immutable import immutable
from oneleader.spec.instance import Instance
from oneleader.spec.protocol import Definition, Fault, Neighbour, Protocol
from oneleader.spec.source import Span
from oneleader.spec.traversal import contains_node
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
)

OWN = frozenset(
    (
        "s self held put if_at quorum ballot ballots_differ rank many size min max some_of_them beginning leads token "
        "remembered invariant successor predecessor all_are_the_one some_is_the_one "
        "seen one_after_another"
    ).split()
)
"""The names that every generated file may use."""


@immutable
class LeanNames:
    """The Lean names for everything in a spec.

    `fields` names the fields of the state. Each key identifies a variable, a timer, a message, the `up` flags, the side
    of a partition, a fault counter, the leader history or the failure flag.
    """

    instance: Instance
    names: Names
    kinds: Mapping[str, str]
    enumerations: Mapping[tuple[str, ...], str]
    fields: Mapping[tuple[str, ...], str]
    definitions: Mapping[str, str]
    procedures: Mapping[str, str]
    quorums: Mapping[str, str]
    """The name of the quorum predicate of each process type."""
    ordered: tuple[str, ...]
    single: frozenset[str]
    """The process types that have exactly one process."""
    given: Mapping[tuple[str, str], str]
    """The `given` constants, by process type and variable. They are not part of the state."""
    rings: tuple[str, ...]
    """The ordered process types if the spec uses ring neighbours, and otherwise empty."""

    @property
    def protocol(self) -> Protocol:
        return self.instance.protocol

    @property
    def state(self) -> str:
        """The Lean type of states."""
        return f"State {self.types}"

    @property
    def of_any_number(self) -> tuple[str, ...]:
        """The process types with any number of processes. Each becomes a type variable."""
        return tuple(kind for kind in self.kinds if kind not in self.single)

    @property
    def types(self) -> str:
        return " ".join(self.kinds[kind] for kind in self.of_any_number)

    def refuse(self, construct: str, reason: str, span: Span) -> InexpressibleError:
        return InexpressibleError(self.protocol.source, construct, reason, span)

    def translate_type(self, type_: Type) -> str:
        """Translate a type to Lean."""
        match type_:
            case BoolType():
                return "Prop"
            case EnumType(values):
                return self.enumerations[values]
            case NatType() | IntType() | NumberType():
                return "Nat"
            case ProcessType(kind):
                return self.kinds[kind]
            case OptionType(inner):
                return f"Option {self.translate_type(inner)}"
            case SetType(ProcessType(kind)):
                return f"{self.kinds[kind]} → Prop"
            case MapType(ProcessType(kind), value):
                return f"{self.kinds[kind]} → {self.translate_type(value)}"
            case _:
                assert_never(type_)

    def translate_argument_type(self, type_: Type) -> str:
        """Translate a type for use on the left of an arrow, with parentheses if necessary."""
        text = self.translate_type(type_)
        return f"({text})" if "→" in text else text


def iter_quorum_kinds(protocol: Protocol) -> Iterator[tuple[str, Definition]]:
    """Yield each process type that has a quorum definition, with that definition."""
    for definition in protocol.definitions:
        if definition.name == "quorum" or definition.name.startswith("quorum:"):
            type_ = definition.parameters[0].type
            assert isinstance(type_, SetType)
            yield type_.of.kind, definition


def allocate_names(instance: Instance, fails: bool) -> LeanNames:
    """Allocate the Lean names for a protocol. `fails` adds a field that records runtime errors."""
    protocol = instance.protocol
    names = Names(KEYWORDS | OWN)
    kinds = {kind.name: names.allocate(kind.name) for kind in protocol.kinds}
    types = Names(KEYWORDS | {"State", "Step", "Invariant", "Reachable", "Option", "Nat", "Prop", "Type"})
    kinds_of_values = {}
    for type_ in list_enumerations(protocol):
        owner = enumeration_owner(protocol, type_)
        kinds_of_values[type_.values] = types.allocate(owner[:1].upper() + owner[1:])
    quorum_definitions = list(iter_quorum_kinds(protocol))
    quorums = {
        kind: "quorum" if len(quorum_definitions) == 1 else names.allocate(f"quorum_of_{kind}")
        for kind, _ in quorum_definitions
    }
    definitions = {
        declared.name: names.allocate(declared.name)
        for declared in protocol.definitions
        if declared.name not in {d.name for _, d in quorum_definitions}
    }
    ordered = tuple(kind.name for kind in protocol.kinds if kind.ordered)
    procedures = {declared.name: names.allocate(declared.name) for declared in protocol.procedures}
    given = {
        (kind.name, declared.name): names.allocate(f"given_{declared.name}")
        for kind in protocol.kinds
        for declared in kind.variables
        if declared.given
    }
    fields = dict(_fields(instance, Names(KEYWORDS | kinds.keys() | set(kinds.values())), fails))
    single = frozenset(kind for kind in kinds if instance.size(kind) == 1 and kind not in {*ordered, *quorums})
    declarations = (protocol.handlers, protocol.procedures, protocol.definitions, protocol.properties, protocol.leader)
    rings = ordered if contains_node(declarations, Neighbour) else ()
    return LeanNames(
        instance,
        names,
        kinds,
        kinds_of_values,
        fields,
        definitions,
        procedures,
        quorums,
        ordered,
        single,
        given,
        rings,
    )


def _fields(instance: Instance, names: Names, fails: bool) -> Iterator[tuple[tuple[str, ...], str]]:
    protocol = instance.protocol
    for kind in protocol.kinds:
        for variable in kind.variables:
            if variable.given is None:
                yield ("variable", kind.name, variable.name), names.allocate(variable.name)
    for kind in protocol.kinds:
        for timer in kind.timers:
            yield ("timer", kind.name, timer.name), names.allocate(f"{timer.name}_armed")
        if may_be_down(instance.faults, kind.name):
            yield ("up", kind.name), names.allocate("up" if len(protocol.kinds) == 1 else f"{kind.name}_up")
        if may_be_split(instance.faults):
            yield ("cut", kind.name), names.allocate("cut_off" if len(protocol.kinds) == 1 else f"{kind.name}_cut_off")
    for message in protocol.messages:
        yield ("message", message.name), names.allocate(f"sent_{message.name}")
    for fault in instance.bounded_faults:
        yield fault_counter_key(fault), names.allocate(f"times_of_{fault.kind.value}")
    if protocol.leader is not None:
        yield ("led",), names.allocate("led")
    if fails:
        yield ("failed",), names.allocate("failed")


def fault_counter_key(fault: Fault) -> tuple[str, ...]:
    """Return the key of the field that counts a fault."""
    return "spent", str(fault)
