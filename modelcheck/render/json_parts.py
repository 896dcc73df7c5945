"""Shared building blocks for the JSON output of commands.

Each command's output is a msgspec type, and `docs/schemas/*.schema.json` is generated from these types, so they have
every key. A field is described by its annotation, and a struct by its docstring.
"""

from collections.abc import Iterable
from typing import Annotated, Any, Literal

import msgspec

from oneleader.modelcheck.liveness.models.needs import OLD_MESSAGES, UNTIMELY_TIMEOUTS, Need
from oneleader.modelcheck.semantics.model import Model
from oneleader.spec.formatting.show import show
from oneleader.spec.protocol import Fault, FaultKind, Network, Protocol


class Part(msgspec.Struct, forbid_unknown_fields=True):
    pass


def to_builtins(part: Part) -> dict[str, Any]:
    """Convert a struct to values that `json.dumps` accepts, keeping the declared order of its fields."""
    fields: dict[str, Any] = msgspec.to_builtins(part)
    return fields


def with_description(text: str) -> msgspec.Meta:
    return msgspec.Meta(description=text)


def one_of(*values: str | int) -> msgspec.Meta:
    """Annotate a field with allowed values that are computed elsewhere and so cannot be written as a `Literal`."""
    return msgspec.Meta(extra_json_schema={"enum": list(values)})


def with_schema(name: str) -> msgspec.Meta:
    """Annotate a field whose value is described by the schema file `name`."""
    return msgspec.Meta(extra_json_schema={"$ref": name})


Count = Annotated[int, msgspec.Meta(ge=0)]
Positive = Annotated[int, msgspec.Meta(ge=1)]
Seconds = Annotated[float, msgspec.Meta(ge=0)]
Share = Annotated[float, msgspec.Meta(ge=0, le=1)]
Hash = Annotated[
    str, msgspec.Meta(pattern="^[0-9a-f]{64}$", description="The SHA-256 of the spec's text, encoded as UTF-8.")
]
Sizes = Annotated[dict[str, Positive], with_description("The number of processes of each type.")]
TimeInWords = Annotated[list[str], with_description("The timing assumptions, as text; empty for an untimed spec.")]
NotDecided = Annotated[
    list[str], with_description("The names of the spec's properties that this result does not decide.")
]
Unbounded = Annotated[Literal["unbounded"], with_description("The result does not depend on the bounds of any check.")]
TraceFile = Annotated[dict[str, Any], with_schema("trace.schema.json")]


class SpecPart(Part):
    name: Annotated[str, with_description("The path of the spec, as it was passed.")]
    sha256: Hash


class NetworkPart(Part):
    loss: bool
    duplication: bool
    reordering: bool


class FaultPart(Part):
    fault: FaultKind
    up_to: Annotated[Count | None, with_description("The maximum number of occurrences; null if unlimited.")]
    of: Annotated[str | None, with_description("The process type that the fault affects; null for all types.")]


def spec_part(protocol: Protocol) -> SpecPart:
    return SpecPart(protocol.source.name, protocol.source.sha256)


def network_part(network: Network) -> NetworkPart:
    return NetworkPart(network.loss, network.duplication, network.reordering)


def fault_part(fault: Fault) -> FaultPart:
    return FaultPart(fault.kind, fault.up_to, fault.of)


def sizes_of(model: Model) -> dict[str, int]:
    """Return the number of processes of each type, in the spec's order."""
    return {kind.name: size for kind, size in zip(model.protocol.kinds, model.sizes, strict=True)}


GivenPart = Annotated[
    dict[str, dict[str, bool | int | str]],
    with_description("The value that each `given` constant had for each process; empty if the spec has no constants."),
]


class AssumePart(Part):
    """An `assume` declaration. The result covers only the `given` constants that satisfy it."""

    name: str
    description: str
    condition: str


Assumed = Annotated[list[AssumePart], with_description("The spec's `assume` declarations; absent if it has none.")]


def convert_assumed(protocol: Protocol) -> list[AssumePart] | msgspec.UnsetType:
    parts = [AssumePart(item.name, item.description, show(item.expression)) for item in protocol.assumptions]
    return parts or msgspec.UNSET


class NeedPart(Part):
    """A condition of a recovery. It is met if any of `inputs` is called or, with `old_messages`, if those arrive."""

    inputs: Annotated[list[str], with_description("Inputs that the application can call after faults stop.")]
    old_messages: Annotated[bool, with_description("Whether messages sent before faults stop can help instead.")]
    certain: Annotated[
        bool, with_description("False if a bound or a limit left open whether the condition is necessary.")
    ]
    calls: Annotated[
        list[str] | msgspec.UnsetType,
        with_description("The calls with which one run escapes from a dead end, if they are known and have arguments."),
    ] = msgspec.UNSET
    untimely_timeouts: Annotated[
        bool | msgspec.UnsetType,
        with_description("Present and true if a timer that ignores its duration can help instead."),
    ] = msgspec.UNSET


def convert_needs(needs: Iterable[Need]) -> list[NeedPart]:
    return [
        NeedPart(
            need.inputs,
            need.has_old_messages,
            need.is_certain,
            list(need.calls) or msgspec.UNSET,
            need.has_untimely_timeouts or msgspec.UNSET,
        )
        for need in needs
    ]


def read_need(part: NeedPart) -> Need:
    needed = (*part.inputs, OLD_MESSAGES) if part.old_messages else part.inputs
    timeouts = [UNTIMELY_TIMEOUTS] if part.untimely_timeouts else []
    return Need(frozenset((*needed, *timeouts)), part.certain, calls=tuple(part.calls or ()))
