"""Generate the classes that give the inputs and outputs of a protocol their Python types."""

import keyword
from collections.abc import Iterator
from typing import assert_never

from oneleader.codegen.python.names import attribute_name
from oneleader.spec import types
from oneleader.spec.protocol import OnInput, Protocol

ANNOTATION_NAMES = frozenset({"bool", "int", "str", "object", "Literal", "Set"})
"""The names that a method must not shadow, because the annotations of later methods use them."""


def render_outputs(protocol: Protocol) -> str:
    """Return the fields of the class `Outputs`. An output that another process type lacks is None on that type."""
    annotations: dict[str, list[str]] = {}
    for kind in protocol.kinds:
        for variable in kind.variables:
            if variable.output:
                annotations.setdefault(attribute_name(variable.name), []).append(_annotate(variable.type, "frozenset"))
    lines = []
    for name, found in annotations.items():
        union = " | ".join(dict.fromkeys(found))
        is_shared = len(found) == len(protocol.kinds)
        lines.append(f"\n    {name}: {union if is_shared else union.removesuffix(' | None') + ' | None = None'}")
    return "".join(["\n", *lines]) if lines else ""


def render_inputs(protocol: Protocol, *, is_async: bool) -> str:
    """Return a method for each input."""
    define, wait = ("async def", "await ") if is_async else ("def", "")
    return "".join(
        f"""

    {define} {_escape(name)}({", ".join(("self", *(f"{key}: {type_}" for key, type_ in parameters)))}) -> bool:
        return {wait}self({", ".join((f'"{name}"', *(key for key, _ in parameters)))})"""
        for name, parameters in _list_signatures(protocol)
    )


def has_register(protocol: Protocol) -> bool:
    """Return whether the spec has the input and the output on which an election's `read` and `write` rest."""
    outputs = {variable.name for kind in protocol.kinds for variable in kind.variables if variable.output}
    return "committed_version" in outputs and "write" in dict(_list_signatures(protocol))


def _list_signatures(protocol: Protocol) -> Iterator[tuple[str, tuple[tuple[str, str], ...]]]:
    signatures: dict[str, set[tuple[tuple[str, str], ...]]] = {}
    for handler in protocol.handlers:
        if isinstance(event := handler.event, OnInput) and not event.name.startswith("_"):
            parameters = tuple((_escape(local.name), _annotate(local.type, "Set")) for local in event.parameters)
            signatures.setdefault(event.name, set()).add(parameters)
    for name, found in signatures.items():
        yield name, found.pop() if len(found) == 1 else (("*arguments", "object"),)


def _escape(name: str) -> str:
    stem = name.rstrip("_")
    return f"{name}_" if keyword.iskeyword(stem) or stem in ANNOTATION_NAMES or stem == "__debug" else name


def _annotate(type_: types.Type, set_class: str) -> str:
    match type_:
        case types.BoolType():
            return "bool"
        case types.NatType() | types.IntType() | types.NumberType():
            return "int"
        case types.EnumType(values):
            return "Literal[" + ", ".join(f'"{value}"' for value in values) + "]"
        case types.ProcessType():
            return "str"
        case types.OptionType(inner):
            return f"{_annotate(inner, set_class)} | None"
        case types.SetType():
            return f"{set_class}[str]"
        case types.MapType(_, inner):
            return f"Mapping[str, {_annotate(inner, set_class)}]"
        case _:
            assert_never(type_)
