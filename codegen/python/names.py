"""Choose identifiers for generated Python. Names from the spec are kept unless they would collide."""

import builtins
import keyword
from collections.abc import Collection
from itertools import chain, count

from oneleader.spec.protocol import Protocol
from oneleader.spec.traversal import find_nodes
from oneleader.spec.types import EnumType, MapType, OptionType, Type

OWN = frozenset(
    """now me everyone state msgspec annotations Literal TypeAlias Now State Step Turn
    Timer Everyone Process Confirmation Given Impossible Message KINDS MESSAGES PROTOCOL SPEC_NAMES SPEC_SHA256 PROCESS
    natural optional_natural optional_within replaced within initial restarted start receive timeout leader
    is_quorum PackageScope PREDECESSORS Rejoining given_to meets_assumption""".split()  # noqa: SIM905
)
"""The names that generated modules define or import."""

PARAMETERS = frozenset({"sender", "message", "timer", "some", "entry", "name"})
"""The parameter names of generated functions, which no function may have as its own name."""


def to_camel_case(name: str) -> str:
    """Convert a name such as `request_vote` to `RequestVote`."""
    return "".join(part[:1].upper() + part[1:] for part in name.split("_") if part)


def class_name(name: str) -> str:
    """Return the class name for a message."""
    candidate = to_camel_case(name) if to_camel_case(name).isidentifier() else f"One{to_camel_case(name)}"
    return candidate if candidate not in OWN and not is_reserved(candidate) else f"{candidate}Message"


def allocate_name(base_name: str, taken: Collection[str]) -> str:
    """Return a valid identifier based on `base_name`, with a numeric suffix if it is taken or reserved."""
    if base_name.startswith("__") or not base_name.strip("_") or not base_name.isidentifier():
        base_name = f"one_{base_name.strip('_')}".rstrip("_")
    candidates = chain((base_name,), (f"{base_name}_{number}" for number in count(2)))
    return next(name for name in candidates if name not in taken and not is_reserved(name))


STEP = frozenset({"me", "everyone", "armed", "effects", "send", "broadcast", "reset", "stop", "done"})
"""The attributes that a step has besides the variables of its process."""


FIELDS = frozenset({"bool", "int", "str", "tuple", "frozenset", "type"})
"""Names that a field must not shadow: the types in annotations, and the tag of an encoded message."""


def attribute_name(name: str) -> str:
    """Return the attribute name for a variable or message parameter. Distinct names stay distinct."""
    stem = name.rstrip("_")
    return f"{name}_" if keyword.iskeyword(stem) or stem in STEP | FIELDS else name


EXPORTS = (
    "AsyncElection",
    "ConfigError",
    "Election",
    "Leading",
    "Node",
    "NodeFailedError",
    "NotParticipatingError",
    "Outputs",
    "Snapshot",
    "Term",
)
"""The names that a package exports at the top level."""
REGISTER_EXPORTS = ("NotLeaderError", "OutcomeUnknownError", "RefusedError", "RegisterError")
"""The further names that it exports if its spec has a register."""

MODULES = frozenset(
    {"messages", "runtime", "main", "run", "sys", "__init__", "__main__", "BaseAsyncElection", "BaseElection", *EXPORTS}
    | {"Any", "Process", "_PROCESSES", "AsyncInputs", "BaseAsyncInputs", "BaseInputs", "Inputs"}
    | {"Literal", "Mapping", "Set", "annotations", "dataclass"}
)
"""The names of a package's other modules, and the names that `__init__` and `__main__` use."""


def module_name(kind: str) -> str:
    """Return the module name for a process type. Distinct names stay distinct."""
    stem = kind.rstrip("_")
    return f"{kind}_" if keyword.iskeyword(stem) or stem in MODULES else kind


def is_reserved(name: str) -> bool:
    return keyword.iskeyword(name) or keyword.issoftkeyword(name) or hasattr(builtins, name)


def enum_names(protocol: Protocol) -> dict[EnumType, str]:
    """Name each enumeration. An anonymous one is named after the first variable or parameter that uses it."""
    places: list[tuple[str, Type]] = [(v.name, v.type) for kind in protocol.kinds for v in kind.variables]
    places += [place for message in protocol.messages for place in message.parameters]
    places += [("choice", part) for part in find_nodes(protocol, EnumType)]
    taken = {*OWN, *(class_name(message.name) for message in protocol.messages)}
    taken |= {attribute_name(name) for name, _ in places}
    names: dict[EnumType, str] = {}
    for name, type_ in places:
        inner = type_.value if isinstance(type_, MapType) else type_
        inner = inner.of if isinstance(inner, OptionType) else inner
        if isinstance(inner, EnumType) and inner not in names:
            names[inner] = allocate_name(to_camel_case(inner.name or name), {*taken, *names.values()})
    return names
