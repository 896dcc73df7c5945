"""Parse the NDJSON traces that nodes record. Parsing is strict, but the steps are not yet validated.

A file belongs to one process. Each of its runs has a header line followed by one line per step. A killed process may
leave the last line of a run incomplete. Blank lines are ignored.
"""

import re
from codecs import BOM_UTF8
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from itertools import chain, islice, pairwise
from typing import Any, assert_never

import msgspec

from oneleader.modelcheck.semantics.initial_states import Beginning
from oneleader.modelcheck.semantics.model import Model, Name, Packet, ProcessState
from oneleader.modelcheck.semantics.timers import list_timers
from oneleader.modelcheck.trace_validation.spool import PICKLED, Codec, Log, Storage, make_log
from oneleader.spec.analysis.founders import assign_founders
from oneleader.spec.analysis.identity import identity, spec_names
from oneleader.spec.immutable import immutable
from oneleader.spec.instance import Caps
from oneleader.spec.protocol import Protocol
from oneleader.spec.source import NOT_UTF8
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
    in_range,
)

VERSIONS = (1, 2)
"""The supported header versions. Version 2 adds the spec's semantic identity."""
REJOIN = "rejoin"
"""The `name` of a start step for which the runtime has set the durable variables. Its argument is that state."""
UNLIMITED_CAPACITY = 1 << 62
"""An effectively unlimited channel capacity, because recorded runs are not bounded."""


class InvalidTraceError(Exception):
    """The input is not a valid trace of this protocol. The message gives the location and the reason."""

    def __init__(self, file: str, line: int, reason: str) -> None:
        super().__init__(file, line, reason)

    def __str__(self) -> str:
        file, line, reason = self.args
        return f"{file}:{line}: {reason}" if line else f"{file}: {reason}"


class InvalidValueError(Exception):
    """A recorded value is not valid for the protocol."""


Address = tuple[str, int]
"""A process as traces identify it: its type and its zero-based number."""


class Header(msgspec.Struct, forbid_unknown_fields=True):
    """The line that starts a run."""

    version: int = msgspec.field(name="oneleader-trace")
    protocol: str
    spec_sha256: str
    cluster: str
    process: Address
    sizes: dict[str, int]
    spec_identity: str = ""
    founders: tuple[int, ...] = ()
    """With dynamic membership, the initial members of the process's type."""

    @property
    def whose(self) -> tuple[str, Address, dict[str, int]]:
        """The fields that all runs in a file must share. The package may have been regenerated between runs."""
        return self.cluster, self.process, {} if self.founders else self.sizes


class Line(msgspec.Struct, forbid_unknown_fields=True, omit_defaults=True, gc=False):
    """A recorded step.

    For a delivery, `sender`, `letter` and `message` identify the received message. In a run's first step, `letter`
    is the number of the first message that the run sends.
    """

    step: int
    event: str
    state: msgspec.Raw
    sender: Address | None = msgspec.field(name="from", default=None)
    letter: int | None = None
    message: msgspec.Raw = msgspec.Raw()
    name: str = ""
    arguments: msgspec.Raw = msgspec.Raw()
    sent: tuple[tuple[str, int, int, msgspec.Raw], ...] = ()


LINES: Codec[Line] = Codec(msgspec.json.Encoder().encode_lines, msgspec.json.Decoder(Line).decode_lines)


@dataclass
class Run:
    """The steps of a process from one start until it stops.

    `header` is the line number of the header. The steps are in `log` from the index `start` on, because the runs of a
    file share a log. They follow the header directly unless `line_numbers` has their lines at the same indices.
    """

    header: int
    log: Log[Line] = field(default_factory=list)
    start: int = 0
    line_numbers: Log[int] = field(default_factory=list)
    of_other: bool = False
    """Whether the process ran the other spec of an upgrade."""
    of_earlier_version: bool = False
    """Whether the process may have run an earlier version of a spec in `COMPATIBLE`, which sent fewer messages."""
    cut: int | None = None
    """The number of the incomplete last line, if there is one."""
    length: int = field(default=0, init=False)
    first: Line | None = field(default=None, init=False)
    sent_count: int = field(default=0, init=False)

    def append(self, line: Line) -> None:
        self.log.append(line)
        if self.first is None:
            self.first = line
        self.length += 1
        self.sent_count += len(line.sent)

    def get_step(self, at: int) -> Line:
        return self.log[self.start + at]

    def iter_steps(self) -> Iterator[Line]:
        return map(self.log.__getitem__, range(self.start, self.start + self.length))

    def line_of(self, at: int) -> int:
        """Return the line number of the step with index `at`."""
        is_known = self.line_numbers and 0 <= at < self.length
        return self.line_numbers[self.start + at] if is_known else self.header + 1 + at

    @property
    def is_rejoined(self) -> bool:
        """Whether the run begins with durable variables that rejoining or `tokens-above` has set."""
        return self.first is not None and self.first.name == REJOIN

    @property
    def first_letter(self) -> int | None:
        """The number of the run's first message, or None if no step was recorded."""
        return None if self.first is None else self.first.letter

    @property
    def next_letter(self) -> int | None:
        """The first message number after the recorded ones."""
        first = self.first_letter
        return None if first is None else first + self.sent_count


@immutable
class History:
    """All recorded runs of one process."""

    process: Name
    file: str
    runs: Sequence[Run]


@immutable
class Traces:
    """The histories of the processes of one cluster. `sizes` follows the order of the protocol's process types."""

    cluster: str
    sizes: tuple[int, ...]
    histories: tuple[History, ...]
    founders: frozenset[int] | None = None
    changes: Mapping[str, str] = field(default_factory=dict)
    """For each process type, the action that replaces a run's start step when the process has switched specs."""
    given: Beginning = ()
    """The values of the constants, which only a simulation knows."""
    storage: Storage | None = None
    """The file that holds the steps, and that a replay uses too. Without one, everything is in memory."""


def build_cluster_model(
    protocol: Protocol, sizes: tuple[int, ...], founders: frozenset[int] | None, given: Beginning = ()
) -> Model:
    """Build the unbounded model of the recorded cluster."""
    begun = assign_founders(protocol, sizes, founders)
    return Model(begun, sizes, Caps({}, {}, 0), protocol.network, protocol.faults, UNLIMITED_CAPACITY, given=given)


type Specs = Sequence[tuple[Protocol, Collection[str]]]
"""The specs that nodes may have run, each with the hashes that identify it."""
type Text = bytes | Iterable[bytes]
"""The contents of a file, or its lines."""


def read_traces(
    texts: Iterable[tuple[str, Text]], protocol: Protocol, other: Protocol | None = None, storage: Storage | None = None
) -> Traces:
    """Parse (file name, contents) pairs, in which some runs may use an `other` spec. Raises InvalidTraceError."""
    specs = [(candidate, spec_names(candidate)) for candidate in (protocol, other) if candidate is not None]
    histories: dict[Name, History] = {}
    first: Header | None = None
    for file, text in texts:
        if any(variable.given for spec, _ in specs for kind in spec.kinds for variable in kind.variables):
            raise InvalidTraceError(file, 1, "traces of a spec with `given` constants cannot be validated")
        header, history = _parse_history(file, text, specs, storage)
        if first is None:
            first = header
        elif header.cluster != first.cluster:
            raise InvalidTraceError(
                file, 1, f"this trace is from cluster {header.cluster!r}, but the first one is from {first.cluster!r}"
            )
        elif header.founders != first.founders:
            raise InvalidTraceError(file, 1, "this trace lists different `founders` than the first one")
        elif header.founders:
            most = {kind: max(size, header.sizes[kind]) for kind, size in first.sizes.items()}
            first = msgspec.structs.replace(first, sizes=most)
        elif header.sizes != first.sizes:
            raise InvalidTraceError(
                file, 1, f"this trace has the cluster sizes {header.sizes}, but the first one has {first.sizes}"
            )
        if (twice := histories.setdefault(history.process, history)) is not history:
            raise InvalidTraceError(
                file,
                1,
                f"{twice.file} is also a trace of {history.process}; put all runs of a process in one file, in order",
            )
    if first is None:
        raise InvalidTraceError("traces", 0, "no trace was given")
    counts = dict(first.sizes)
    if first.founders:  # A node may have sent messages to a member that never ran.
        steps = (line for history in histories.values() for run in history.runs for line in run.iter_steps())
        for of, number in {candidate[:2] for line in steps for candidate in line.sent}:
            if counts.get(of, MAX_PROCESSES) <= number < MAX_PROCESSES:
                counts[of] = number + 1
    sizes = tuple(counts[kind.name] for kind in protocol.kinds)
    order = {kind.name: position for position, kind in enumerate(protocol.kinds)}
    ordered = sorted(histories.values(), key=lambda history: (order[history.process.kind], history.process.number))
    return Traces(first.cluster, sizes, tuple(ordered), frozenset(first.founders) or None, storage=storage)


_HEADER = msgspec.json.Decoder(Header)
_LINE = msgspec.json.Decoder(Line)
line_from = _LINE.decode
"""Decode the step in one line. Raises msgspec.DecodeError."""
NO_JSON = (msgspec.DecodeError, UnicodeDecodeError, RecursionError)
MAX_PROCESSES = 999
"""The maximum number of processes per type. Nodes reject names with a larger number."""
_BEGINS = b'"oneleader-trace"'
_SAVED = re.compile(rb'\W*"format"\s*:\s*"oneleader-trace"')
HEAD_LINES = 8
"""The first lines of a file, in which a saved counterexample names its format."""


def _iter_lines(file: str, text: Text) -> Iterator[bytes]:
    lines = (line for part in ((text,) if isinstance(text, bytes) else text) for line in part.splitlines())
    head = list(islice(lines, HEAD_LINES))
    if _SAVED.match(b"\n".join(head)):
        raise InvalidTraceError(file, 1, "this is a saved counterexample; use `oneleader replay` for it")
    if head and b"\0" in head[0]:
        raise InvalidTraceError(file, 1, NOT_UTF8)
    for number, line in enumerate(chain(head, lines), 1):
        yield line if line.isascii() else _check_utf8(file, number, line)


def _parse_history(file: str, text: Text, specs: Specs, storage: Storage | None) -> tuple[Header, History]:
    log, line_numbers = make_log(storage, LINES), make_log(storage, PICKLED)
    pairs = pairwise(chain(_iter_lines(file, text), [b""]))
    first: Header | None = None
    runs: list[Run] = []
    for number, (line, following) in enumerate(pairs, 1):
        if _BEGINS in line and (header := _parse_header(file, number, line, specs)) is not None:
            if first is not None and header.whose != first.whose:
                raise InvalidTraceError(
                    file, number, "this run is from a different process or cluster than the first run in the file"
                )
            first = first or header
            is_other = not _matches_spec(header, *specs[0])
            protocol, hashes = specs[is_other]
            is_earlier = header.spec_sha256 != protocol.source.sha256 and identity(protocol) not in hashes
            runs.append(Run(number, log, len(log), line_numbers, of_other=is_other, of_earlier_version=is_earlier))
            continue
        try:
            step = _LINE.decode(line)
        except NO_JSON as error:
            if not line.strip():
                continue
            # Reading on loses no step, because a line that does not end its run is an error.
            ends_run = _BEGINS in following or not (following.strip() or any(later.strip() for _, later in pairs))
            if runs and ends_run and not _is_complete_json(line):
                runs[-1].cut = number  # The process was killed while writing this line.
                continue
            hint = "" if runs else "; expected a file that a node recorded with its `trace` setting"
            raise InvalidTraceError(file, number, f"invalid step: {error}{hint}") from None
        if not runs:
            raise InvalidTraceError(file, number, "a step appears before the header line")
        if runs[-1].cut is not None:
            raise InvalidTraceError(file, number - 1, "incomplete line in the middle of a run")
        runs[-1].append(step)
        line_numbers.append(number)
    if first is None:
        raise InvalidTraceError(file, 1, "the file has no header line")
    return first, History(Name(*first.process), file, tuple(runs))


def _check_utf8(file: str, number: int, line: bytes) -> bytes:
    """Check that a line is UTF-8, and strip a byte order mark, which concatenated files can have on any line.

    This raises InvalidTraceError for invalid bytes, which msgspec misses in the values that it skips. A truncated line
    may end in the middle of a character.
    """
    try:
        line.decode()
    except UnicodeDecodeError:
        if _is_complete_json(line):
            raise InvalidTraceError(file, number, NOT_UTF8) from None
    return line.removeprefix(BOM_UTF8)


def _is_complete_json(line: bytes) -> bool:
    """Return whether a line is valid JSON apart from its encoding. A truncated object never is."""
    text = line.decode(errors="replace")
    try:
        msgspec.json.decode(text, type=msgspec.Raw)
        msgspec.json.decode(text)
    except NO_JSON:
        return False
    return True


def _matches_spec(header: Header, protocol: Protocol, hashes: Collection[str]) -> bool:
    """Return whether a header names `protocol` and one of the hashes that identify its spec."""
    return header.protocol == protocol.name and (header.spec_identity in hashes or header.spec_sha256 in hashes)


def _parse_header(file: str, number: int, line: bytes, specs: Specs) -> Header | None:
    """Parse and check a header line. Return None if it is truncated, which is an error only on the first line."""
    try:
        header = _HEADER.decode(line)
    except NO_JSON as error:
        if not _is_complete_json(line) and number > 1:
            return None
        raise InvalidTraceError(file, number, f"invalid header line: {error}") from None
    if header.version not in VERSIONS:
        raise InvalidTraceError(
            file, number, f"unsupported trace version {header.version}; the latest supported is {VERSIONS[-1]}"
        )
    protocol, hashes = max(
        specs, key=lambda candidate: (_matches_spec(header, *candidate), header.protocol == candidate[0].name)
    )
    if header.protocol != protocol.name:
        names = " or ".join(dict.fromkeys(candidate.name for candidate, _ in specs))
        raise InvalidTraceError(file, number, f"this is a trace of {header.protocol}, not of {names}")
    if not _matches_spec(header, protocol, hashes):
        raise InvalidTraceError(
            file,
            number,
            f"the node ran a spec that is not equivalent to {protocol.source.name}: its hash is "
            f"{header.spec_sha256[:12]}, not {protocol.source.sha256[:12]}",
        )
    kinds = {kind.name for kind in protocol.kinds}
    if set(header.sizes) != kinds or not all(1 <= size <= MAX_PROCESSES for size in header.sizes.values()):
        raise InvalidTraceError(
            file,
            number,
            f"`sizes` must give a number from 1 to {MAX_PROCESSES} for each process type of {protocol.name}",
        )
    kind, at = header.process
    if not 0 <= at < header.sizes.get(kind, 0):
        raise InvalidTraceError(file, number, f"unknown process {Name(kind, at)}; the sizes are {header.sizes}")
    return header


# Values --------------------------------------------------------------------------------------------------------------


def parse_state(model: Model, kind: str, raw: bytes) -> ProcessState:
    """Parse the recorded state of a process. Raises InvalidValueError."""
    fields = msgspec.json.decode(raw)
    declared = model.kinds[kind]
    if not isinstance(fields, dict) or not isinstance(armed := fields.pop("armed", None), list):
        raise InvalidValueError("a state must be an object with the variables and a list of `armed` timers")
    values = []
    # Nodes append an underscore to names that Python reserves, and to names that differ from those only in trailing
    # underscores.
    longer = {candidate.name.rstrip("_") for candidate in declared.variables if candidate.name not in fields}
    for variable in declared.variables:
        name = f"{variable.name}_" if variable.name.rstrip("_") in longer else variable.name
        if name not in fields:
            raise InvalidValueError(f"the state has no value for `{variable.name}`")
        values.append(_parse_variable(variable.name, model, fields.pop(name), variable.type))
    if fields:
        raise InvalidValueError(f"a {kind} has no variable `{next(iter(fields))}`")
    timers = {timer.node_name: timer for timer in list_timers(model, kind)}
    if sorted(armed, key=str) != sorted(set(timers).intersection(map(str, armed))):
        raise InvalidValueError(f"`armed` may list only these timers, once each: {', '.join(timers) or 'none'}")
    flags = tuple(timer.index is not None or timer.name in armed for timer in declared.timers)
    state = ProcessState(tuple(values), flags, True)
    if wrong := [name for name, timer in timers.items() if timer.is_armed(state) != (name in armed)]:
        raise InvalidValueError(f"`armed` and the variables disagree about `{wrong[0]}`")
    return state


def parse_packet(model: Model, sender: Name, receiver: Name, raw: bytes) -> Packet:
    """Parse a recorded message. Raises InvalidValueError."""
    decoded = msgspec.json.decode(raw)
    if (
        not isinstance(decoded, list)
        or not decoded
        or not isinstance(decoded[0], str)
        or decoded[0] not in model.messages
    ):
        raise InvalidValueError(f"{raw.decode()} is not a message of the spec")
    message = model.messages[decoded[0]]
    if (message.sender, message.receiver) != (sender.kind, receiver.kind):
        raise InvalidValueError(f"a {sender.kind} cannot send {message.name} to a {receiver.kind}")
    return Packet(
        message.name, sender, receiver, parse_arguments(model, decoded[1:], [of for _, of in message.parameters])
    )


def parse_arguments(model: Model, found: Iterable[Any], types: Iterable[Type]) -> tuple[Value, ...]:
    """Parse recorded arguments. Raises InvalidValueError."""
    found, types = tuple(found), tuple(types)
    if len(found) != len(types):
        raise InvalidValueError(f"expected {len(types)} arguments, got {len(found)}")
    return tuple(_parse_value(model, value, of) for value, of in zip(found, types, strict=True))


def _parse_variable(variable: str, model: Model, value: Any, of: Type) -> Value:
    try:
        return _parse_value(model, value, of)
    except InvalidValueError as error:
        raise InvalidValueError(f"{variable}: {error}") from None


def _parse_value(model: Model, value: Any, of: Type) -> Value:
    is_number = isinstance(value, int) and not isinstance(value, bool)
    match of:
        case OptionType(inner):
            return None if value is None else _parse_value(model, value, inner)
        case BoolType() if isinstance(value, bool):
            return value
        case EnumType(values) if isinstance(value, str) and value in values:
            return value
        case NatType() | IntType() | NumberType() if is_number and in_range(value, of):
            return value
        case ProcessType(kind) if is_number and 0 <= value < model.size(kind):
            return value
        case SetType(inner) if isinstance(value, list):
            members = [_parse_value(model, element, inner) for element in value]
            if len(set(members)) == len(members):
                return frozenset(members)
        case MapType(key, inner) if isinstance(value, list) and len(value) == model.size(key.kind):
            return tuple(_parse_value(model, entry, inner) for entry in value)
        case BoolType() | EnumType() | NatType() | IntType() | NumberType() | ProcessType() | SetType() | MapType():
            pass
        case _:
            assert_never(of)
    raise InvalidValueError(f"{msgspec.json.encode(value).decode()} is not a valid `{of}`")


def map_addresses(model: Model) -> dict[Address, Name]:
    """Map the address of every process to its name."""
    return {(name.kind, name.number): name for names in model.names for name in names}
