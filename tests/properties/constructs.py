"""Name the constructs of the language, and find those that a spec uses.

The names are derived from the classes of the syntax tree and of the typed form, so a new construct needs no entry here.
A construct is a class, a member of an enumeration, or an optional field that is set.
"""

from annotationlib import ForwardRef
from collections.abc import Iterator
from dataclasses import fields, is_dataclass
from enum import Enum
from functools import cache
from typing import get_args

from oneleader.spec import fairness, syntax, types
from oneleader.spec import protocol as ir
from oneleader.spec.analysis.constants import list_constants_read, reads_others
from oneleader.spec.parsing.parser import parse
from oneleader.spec.traversal import walk_nodes, walk_with_callees

NOT_IN_SPECS = {
    *("Clocks", "Clocks.delay", "TimerClock", "PauseClock", "PauseClock.lasted", "PauseClock.longest"),
    *("TimerClock.index", "IsArmed.key"),
    *("Protocol.clocks", "Timing.timers", "syntax.WhileStatement", *map(str, ir.Notation)),
}
"""What only a later stage, a command-line option or an invalid spec contains."""
QUORUM_INPUTS = OWN_VARIABLES, OWN_CONSTANTS, OTHER_CONSTANTS = (
    "a quorum of variables",
    "a quorum of own constants",
    "a quorum of other nodes' constants",
)
SEVERAL_KINDS = "several process types"


def list_constructs() -> set[str]:
    """Return every construct that a valid spec can have."""
    names = {*QUORUM_INPUTS, SEVERAL_KINDS}
    for module in (syntax, ir, fairness, types):
        for cls in vars(module).values():
            if isinstance(cls, type) and cls.__module__ == module.__name__:
                if issubclass(cls, Enum):
                    names.update(map(str, cls))
                elif is_dataclass(cls):
                    names.update([_name_class(cls), *_name_options(cls).values()])
    return names - NOT_IN_SPECS


def find_constructs(protocol: ir.Protocol) -> set[str]:
    """Return the constructs of a spec."""
    names = {*_name_quorum(protocol), *([SEVERAL_KINDS] if len(protocol.kinds) > 1 else [])}
    for node in filter(is_dataclass, walk_nodes((protocol, parse(protocol.source)))):
        names.add(_name_class(type(node)))
        names.update(name for field, name in _name_options(type(node)).items() if getattr(node, field))
        names.update(str(value) for field in fields(node) if isinstance(value := getattr(node, field.name), Enum))
    return names


def _name_class(cls: type) -> str:
    return f"syntax.{cls.__name__}" if cls.__module__ == syntax.__name__ else cls.__name__


@cache
def _name_options(cls: type) -> dict[str, str]:
    """Name the optional fields of a typed class. Those of the syntax tree would only repeat them."""
    return {
        field.name: f"{cls.__name__}.{field.name}"
        for field in fields(cls)
        if cls.__module__ != syntax.__name__ and field.compare
        if not field.default or field.type is bool or _is_optional(field.type)
    }


def _is_optional(annotation: object) -> bool:
    if isinstance(annotation, ForwardRef):
        return annotation.__forward_arg__.endswith("| None")
    return type(None) in get_args(annotation)


def _name_quorum(protocol: ir.Protocol) -> Iterator[str]:
    for definition in (item for item in protocol.definitions if item.name == "quorum"):
        constants = {name for _, name in list_constants_read(protocol, definition.body)}
        for node in walk_with_callees(protocol, definition.body):
            if isinstance(node, ir.Read):
                yield (
                    OTHER_CONSTANTS
                    if reads_others(node)
                    else OWN_CONSTANTS
                    if node.variable in constants
                    else OWN_VARIABLES
                )
