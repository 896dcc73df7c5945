"""Compute the Apalache type annotations for the constants, variables and messages of a TLA+ export."""

from typing import assert_never

from oneleader.addons.export.instance import list_declared_types
from oneleader.addons.export.tla.actions import TlaModule
from oneleader.spec.protocol import ProcessKind
from oneleader.spec.traversal import find_nodes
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

PROCESS = "PROCESS"
"""The type of all unordered processes. Ordered processes are integers."""
NONE_OF = {"Int": "-1", "Str": '"none"', PROCESS: f'"none_OF_{PROCESS}"'}
"""The value of `none` for each type."""


def annotate(module: TlaModule) -> list[str]:
    """Record the types and the shared message fields in `module`.

    Returns:
        The reasons why the module cannot be typed. If there are any, nothing is recorded.
    """
    tla_names = module.tla_names
    if module.links:
        return ["the network keeps messages in per-link queues or bags"]
    reasons: list[str] = []
    optional_types = [
        option.of for option in find_nodes(tuple(list_declared_types(module.instance.protocol)), OptionType)
    ]
    of_none = sorted({format_apalache_type(type_, module) for type_ in optional_types}) or [PROCESS]
    if len(of_none) > 1 or of_none[0] not in NONE_OF:
        reasons.append(f"`none` would need several types: {' and '.join(of_none)}")
    if any(isinstance(type_, IntType) and type_.low < 0 for type_ in optional_types):
        reasons.append("`none` could not be distinguished from negative numbers")
    fields = _fields(module, reasons)
    if reasons:
        return reasons
    tla_names.types = {
        "none": of_none[0],
        **{tla_names.kinds[k.name]: f"Set({_get_process_type(k)})" for k in _kinds(module)},
    }
    for kind in _kinds(module):
        process = _get_process_type(kind)
        for variable in kind.variables:
            tla_names.types[tla_names.variables[kind.name, variable.name]] = (
                f"{process} -> {format_apalache_type(variable.type, module)}"
            )
        for timer in kind.timers:
            tla_names.types[tla_names.armed[kind.name, timer.name]] = f"{process} -> Bool"
        if kind.name in tla_names.up:
            tla_names.types[tla_names.up[kind.name]] = f"{process} -> Bool"
    if module.messages:
        tla_names.types[module.messages] = (
            f"Set({{ {', '.join(f'{field}: {type_}' for field, type_ in fields.items())} }})"
        )
    if module.sides:
        tla_names.types[module.sides] = f"Set(Set({PROCESS}))"
    tla_names.types |= dict.fromkeys(module.counters.values(), "Int")
    leader = module.instance.protocol.leader
    if leader is not None:
        tla_names.types[module.led] = f"Set(<<{_get_process_type(module.instance.protocol.kind(leader.kind))}, Int>>)"
    tla_names.padding = {
        field: _choose_default(type_) for field, type_ in fields.items() if field not in ("type", "from")
    }
    return []


def format_apalache_type(type_: Type, module: TlaModule) -> str:
    """Return a type in Apalache's notation."""
    match type_:
        case BoolType():
            return "Bool"
        case EnumType():
            return "Str"
        case ProcessType(kind):
            return _get_process_type(module.instance.protocol.kind(kind))
        case OptionType(inner):
            return format_apalache_type(inner, module)
        case SetType(inner):
            return f"Set({format_apalache_type(inner, module)})"
        case MapType(key, inner):
            return f"({format_apalache_type(key, module)} -> {format_apalache_type(inner, module)})"
        case NatType() | IntType() | NumberType():
            return "Int"
        case _:
            assert_never(type_)


def _get_process_type(kind: ProcessKind) -> str:
    return "Int" if kind.ordered else PROCESS


def _kinds(module: TlaModule) -> tuple[ProcessKind, ...]:
    return module.instance.protocol.kinds


def _fields(module: TlaModule, reasons: list[str]) -> dict[str, str]:
    """Return the type of every field that occurs in a message, and append any conflicts to `reasons`."""
    tla_names, protocol = module.tla_names, module.instance.protocol
    fields = {"type": "Str"}
    carried: list[set[str]] = []

    def add(field: str, of: str) -> None:
        carried[-1].add(field)
        if fields.setdefault(field, of) != of:
            reasons.append(f"the message field `{field}` would need both of the types {fields[field]} and {of}")

    for message in protocol.messages:
        carried.append({"type"})
        add("from", _get_process_type(protocol.kind(message.sender)))
        if message.name not in tla_names.broadcast_only:
            add("to", _get_process_type(protocol.kind(message.receiver)))
        for parameter, of in message.parameters:
            add(tla_names.fields[message.name, parameter], format_apalache_type(of, module))
    for field, held in fields.items():
        if "->" in held and any(field not in message_fields for message_fields in carried):
            reasons.append(f"there is no default value for messages that lack the field `{field}`")
    if module.sides and any(kind.ordered for kind in protocol.kinds):
        reasons.append("a partition would contain processes of an ordered type")
    return fields


def _choose_default(of: str) -> str:
    """Return the default for a field that a message lacks. An empty string stands for the message's sender."""
    if of == PROCESS:
        return ""
    return "{}" if of.startswith("Set(") else {"Bool": "FALSE", "Str": '""'}.get(of, "0")
