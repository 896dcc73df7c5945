"""The identifiers and types of a Murphi export."""

from dataclasses import dataclass, field
from typing import assert_never

from oneleader.addons.export.instance import (
    InexpressibleError,
    Names,
    broadcast_only,
    enumeration_owner,
    list_enumerations,
)
from oneleader.addons.export.ranges import Ranges, infer_ranges
from oneleader.spec import types
from oneleader.spec.environment import may_be_down
from oneleader.spec.instance import Instance
from oneleader.spec.source import Span

KEYWORDS = """
    alias array assert assume begin boolean by case clear const cover do else elsif end endalias endexists
    endfor endforall endfunction endif endprocedure endrecord endrule endruleset endstartstate endswitch endwhile enum
    error exists false for forall function if in interleaved invariant isundefined ismember liveness multiset
    multisetadd multisetcount multisetremove multisetremovepred of procedure process program property put real record
    return rule ruleset scalarset self startstate switch then to traceuntil true type undefine undefined union var
    while number token beyond main state
    member members found origin target position place any_token one other
"""
"""The reserved words of both Murphi dialects, and the names that every export uses."""


@dataclass
class KindNames:
    """The names for one process type: its Murphi type, the array of its states, and the fields of a state."""

    type: str
    states: str
    fields: dict[str, str]
    armed: dict[str, str]
    up: str | None
    led: str | None
    states_type: str
    state_type: str


@dataclass
class Tables:
    """All names and types of one export. `declared_types` collects the types that are declared on demand."""

    instance: Instance
    symmetric: frozenset[str]
    """The process types that are scalarsets."""
    ranges: Ranges
    names: Names
    kinds: dict[str, KindNames] = field(default_factory=dict)
    enum_types: dict[tuple[str, ...], str] = field(default_factory=dict)
    enum_values: dict[str, str] = field(default_factory=dict)
    declared_types: dict[str, str] = field(default_factory=dict)
    complex_types: dict[str, str] = field(default_factory=dict)
    networks: dict[str, str] = field(default_factory=dict)
    """The arrays of messages in flight, keyed by message, or by `sender type -> receiver type` for links."""
    network_types: dict[str, str] = field(default_factory=dict)
    broadcast_only: frozenset[str] = frozenset()
    """Messages that are only broadcast. In a monotonic message set, their receiver need not be stored."""
    functions: dict[object, tuple[str, str]] = field(default_factory=dict)
    """The name and source of each helper function, keyed by what it computes."""
    procedures: dict[str, str] = field(default_factory=dict)
    senders: dict[str, str] = field(default_factory=dict)
    tags: dict[str, str] = field(default_factory=dict)
    """The enumeration value that identifies each message in a queue."""
    drops: dict[tuple[str, str], str] = field(default_factory=dict)

    def refuse(self, construct: str, reason: str, span: Span) -> InexpressibleError:
        """Return the error for a construct that this export does not support."""
        return InexpressibleError(self.instance.protocol.source, construct, reason, span)


def allocate_names(instance: Instance, symmetry: bool) -> Tables:
    """Allocate the names of an export's types, enumeration values and state fields."""
    protocol = instance.protocol
    symmetric = frozenset(
        kind.name
        for kind, size in zip(protocol.kinds, instance.sizes, strict=True)
        if symmetry and not kind.ordered and size > 1
    )
    tables = Tables(instance, symmetric, infer_ranges(instance), Names(KEYWORDS.split()))
    names = tables.names
    for kind in protocol.kinds:
        tables.kinds[kind.name] = KindNames(
            names.allocate(kind.name), states="", fields={}, armed={}, up=None, led=None, states_type="", state_type=""
        )
    for type_ in list_enumerations(protocol):
        tables.enum_types[type_.values] = ""
        for value in type_.values:
            tables.enum_values.setdefault(value, names.allocate(value))
    for type_ in list_enumerations(protocol):
        tables.enum_types[type_.values] = names.allocate(f"{enumeration_owner(protocol, type_)}_type")
    for kind in protocol.kinds:
        kind_names = tables.kinds[kind.name]
        kind_names.states = names.allocate(_pluralize(kind.name))
        kind_names.states_type = names.allocate(f"all_{kind_names.states}")
        kind_names.state_type = names.allocate(f"{kind.name}_state")
        fields = Names(KEYWORDS.split())
        for variable in kind.variables:
            kind_names.fields[variable.name] = fields.allocate(variable.name)
        for timer in kind.timers:
            kind_names.armed[timer.name] = fields.allocate(f"{timer.name}_armed")
        kind_names.up = fields.allocate("up") if may_be_down(instance.faults, kind.name) else None
        leads = protocol.leader is not None and protocol.leader.kind == kind.name
        kind_names.led = fields.allocate("led") if leads else None
    tables.broadcast_only = broadcast_only(instance)
    return tables


def _pluralize(name: str) -> str:
    return f"{name}es" if name.endswith(("s", "x", "ch")) else f"{name}s"


# Types ---------------------------------------------------------------------------------------------------------------


def translate_type(type_: types.Type, interval: tuple[int, int] | None, tables: Tables) -> str:
    """Return the Murphi type that stores a value. Numbers lie in `interval`, or in the global range if it is None."""
    match type_:
        case types.BoolType():
            return "boolean"
        case types.EnumType():
            return tables.enum_types[type_.values]
        case types.NatType() | types.IntType() | types.NumberType():
            return "number" if interval is None else f"{interval[0]}..{interval[1]}"
        case types.ProcessType(kind):
            return tables.kinds[kind].type
        case types.OptionType(inner):
            return translate_type(inner, interval, tables)
        case types.SetType(types.ProcessType(kind)):
            return _declare_array_type(
                f"{tables.kinds[kind].type}_set", f"array [{tables.kinds[kind].type}] of boolean", tables
            )
        case types.MapType(types.ProcessType(kind), inner):
            entry = translate_type(inner, interval, tables)
            plain = entry.replace("..", "_to_").replace("-", "minus_")
            wanted = f"{tables.kinds[kind].type}_to_{plain}"
            return _declare_array_type(wanted, f"array [{tables.kinds[kind].type}] of {entry}", tables)
        case _:
            assert_never(type_)
    raise TypeError(f"no type of a place: {type_}")


def _declare_array_type(base_name: str, text: str, tables: Tables) -> str:
    """Return the name of an array type. Equal types share a name, so that their values can be assigned and passed."""
    if text not in tables.complex_types:
        name = tables.names.allocate(base_name)
        tables.complex_types[text] = name
        tables.declared_types[name] = text
    return tables.complex_types[text]


def format_constant(value: types.Value, tables: Tables) -> str:
    """Return the Murphi literal for a Boolean, a number or an enumeration value."""
    if isinstance(value, bool):
        return "true" if value else "false"
    return tables.enum_values[value] if isinstance(value, str) else str(value)


def process_constants(kind: str, tables: Tables) -> list[str] | None:
    """Return the constants for the processes of a type, or None for a scalarset, which has no constants."""
    return None if kind in tables.symmetric else [str(number) for number in range(tables.instance.size(kind))]
