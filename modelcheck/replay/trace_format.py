"""The JSON structure of a trace file, as `msgspec` types that reject unknown fields."""

from typing import Annotated, Any

import msgspec


class _Strict(msgspec.Struct, forbid_unknown_fields=True):
    pass


class _SpecPart(_Strict):
    name: str
    sha256: str


class _NetworkPart(_Strict):
    loss: bool
    duplication: bool
    reordering: bool


class _FaultPart(_Strict):
    fault: str
    up_to: int | None
    of: str | None = None


class _ShowsPart(_Strict):
    result: str
    property: str
    text: str
    clauses: list[str]


class PacketPart(_Strict):
    message: str
    sender: str = msgspec.field(name="from")
    receiver: str = msgspec.field(name="to")
    arguments: dict[str, Any] = msgspec.field()


class _LinkPart(_Strict):
    sender: str = msgspec.field(name="from")
    receiver: str = msgspec.field(name="to")
    queue: list[PacketPart] = msgspec.field()


class ProcessPart(_Strict):
    up: bool
    values: dict[str, Any]
    armed: list[str]


class _SpentPart(_Strict):
    fault: str
    times: int


class _LedPart(_Strict):
    process: str
    token: int


class StatePart(_Strict):
    processes: dict[str, ProcessPart]
    messages: list[PacketPart]
    links: list[_LinkPart]
    cut_off: list[str]
    spent: list[_SpentPart]
    led: list[_LedPart]


class StepPart(_Strict):
    kind: str
    process: str | None
    name: str
    arguments: list[Any]
    message: PacketPart | None
    cut_off: list[str]
    description: str
    sent: list[PacketPart]
    failure: str | None
    state: StatePart | None


class RestPart(_Strict):
    after: Annotated[int, msgspec.Meta(ge=0)]
    heard: list[str]


class StallPart(_Strict):
    down: list[str]
    cut: list[tuple[str, str]]
    restart: bool = False


_Milliseconds = Annotated[int, msgspec.Meta(ge=0, le=10**15)]


class PacePart(_Strict):
    delays_ms: list[Annotated[float, msgspec.Meta(ge=0, le=1e15)]]
    timers_ms: dict[str, tuple[_Milliseconds, _Milliseconds]]


class File(_Strict):
    format: str
    version: int
    protocol: str
    spec: _SpecPart
    sizes: dict[str, int]
    bounds: dict[str, int]
    channel: Annotated[int, msgspec.Meta(ge=1)]
    network: _NetworkPart
    faults: list[_FaultPart]
    fairness: str | None
    loop_from: Annotated[int, msgspec.Meta(ge=0)] | None
    shows: _ShowsPart | None
    start: StatePart
    steps: list[StepPart]
    timed: str | None = None
    at_rest: RestPart | None = None
    calm_after: Annotated[int, msgspec.Meta(ge=0)] | None = None
    stall: StallPart | None = None
    pace: PacePart | None = None
