"""Read trace files with strict validation. `modelcheck.replay.trace_writer` writes them.

`docs/schemas/trace.schema.json` defines the format. A file is untrusted input: its claims count only once
`modelcheck.replay.run` has replayed its steps.
"""

import json
import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from typing import Any, assert_never

import msgspec

from oneleader.modelcheck.analysis.number_bounds import compute_caps
from oneleader.modelcheck.replay.trace_format import File, PacketPart, ProcessPart, RestPart, StatePart, StepPart
from oneleader.modelcheck.replay.trace_writer import (
    BOUNDED_RESPONSE_VERSION,
    FORMAT,
    PACE_VERSION,
    STALL_VERSION,
    STAYS_VERSION,
    VERSION,
    TraceError,
    input_types,
)
from oneleader.modelcheck.semantics.initial_states import Beginning, find_violated_assumption, pick_given_values
from oneleader.modelcheck.semantics.model import (
    Link,
    Model,
    Name,
    Packet,
    ProcessState,
    State,
    Step,
    StepKind,
)
from oneleader.modelcheck.semantics.pace import Pace
from oneleader.modelcheck.semantics.reference import take_initial_step
from oneleader.modelcheck.traces.trace import LastingFaults
from oneleader.spec import protocol as ir
from oneleader.spec.analysis.founders import assign_founders, find_founder_variables
from oneleader.spec.analysis.input_flow import find_nat_parameters
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.fairness import Fairness
from oneleader.spec.immutable import immutable
from oneleader.spec.lowering.clock_limits import UnsupportedTimingError
from oneleader.spec.lowering.clocks import with_clocks
from oneleader.spec.protocol import Protocol
from oneleader.spec.typechecking.overrides import parse_fairness, parse_faults, parse_timing
from oneleader.spec.typechecking.settings import MAX_SIZE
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
    is_nat,
)

PERMANENTLY_DOWN = re.compile(r" and with (\w+(?: and \w+)*) permanently down")
EVENTS_HINT = "to test whether its events still fail, run `oneleader replay` with --events"


@immutable
class SavedStep:
    """A step and its claimed outcome, as recorded in a trace file."""

    step: Step
    state: State | None
    failure: str | None
    sent: tuple[Packet, ...]


@immutable
class SavedTrace:
    """A parsed trace that has not been replayed yet. `shows` names the property it claims to violate or witness."""

    model: Model
    start: State
    steps: tuple[SavedStep, ...]
    shows: str
    is_violation: bool
    loop: int | None = None
    """For a lasso, the number of steps before the loop."""
    settled: int | None = None
    """For a counterexample to `stays`, the number of steps before the run reaches a steady state."""
    calm: int | None = None
    """For a counterexample to `recovers ... within`, the number of steps before faults stop."""
    stall: LastingFaults | None = None
    """For a run to a stall, the faults that last."""
    down: tuple[Name, ...] = ()
    """For a run to a dead end, the processes that it says are permanently down. This is only a hint."""
    other_text: str = ""
    """A warning if the trace was recorded for another version of the spec. The trace is still judged by its steps."""


def read_trace(text: str, protocol: Protocol) -> SavedTrace:
    """Parse the contents of a trace file for `protocol`, without replaying the steps.

    Raises:
        TraceError: The text is not a valid trace file, or refers to something that the protocol does not have.
    """
    file = decode_trace(text)
    if file.spec.sha256 == protocol.source.sha256:
        return _parse_trace(file, protocol)
    warning = (
        f"this trace was recorded for a different version of the spec: {file.spec.name} had the hash "
        f"{file.spec.sha256[:12]}, but {protocol.source.name} has {protocol.source.sha256[:12]}"
    )
    try:
        return replace(_parse_trace(file, protocol), other_text=warning)
    except TraceError as error:
        raise TraceError(f"{error}\n{warning}\n{EVENTS_HINT}") from None


def decode_trace(text: str) -> File:
    """Check the structure and the version of a trace file. Raises TraceError."""
    try:
        file = msgspec.json.decode(text, type=File)
    except (msgspec.DecodeError, RecursionError) as error:
        if re.search(rf'"{FORMAT}"\s*:', text.partition("\n")[0]):
            raise TraceError("this trace was recorded by a node; use `oneleader validate-trace` for it") from None
        raise TraceError(f"not a valid trace file: {error}; save one with `oneleader check --trace FILE`") from None
    if file.stall is not None and file.calm_after is None and file.at_rest is None:
        version = STALL_VERSION if file.pace is None else PACE_VERSION
    elif file.calm_after is not None:
        version = BOUNDED_RESPONSE_VERSION
    elif file.at_rest is None:
        version = VERSION
    else:
        version = STAYS_VERSION
    if (file.format, file.version) != (FORMAT, version):
        raise TraceError(f"expected {FORMAT} version {version}, not {file.format} version {file.version}")
    return file


def validate_positions(file: File) -> None:
    """Raise TraceError if a phase of a liveness counterexample begins after its last step."""
    if file.at_rest is not None and file.at_rest.after > len(file.steps):
        raise TraceError(f"`at_rest` is after step {file.at_rest.after}, but the trace has {len(file.steps)} steps")
    if file.calm_after is not None and file.calm_after > len(file.steps):
        raise TraceError(f"`calm_after` is {file.calm_after}, but the trace has {len(file.steps)} steps")
    if file.loop_from is not None and file.loop_from >= len(file.steps):
        raise TraceError(
            f"`loop_from` is {file.loop_from}, but the trace has {len(file.steps)} steps, so the cycle is empty"
        )


def build_trace_model(file: File, protocol: Protocol) -> Model:
    """Build the model with the sizes, bounds and assumptions of a trace file. Raises TraceError."""
    if file.calm_after is not None:
        return _build_bounded_response_model(file, protocol)
    if file.at_rest is not None:
        return _build_stays_model(file, file.at_rest, protocol)
    return _build_model(file, protocol)


def _parse_trace(file: File, protocol: Protocol) -> SavedTrace:
    if find_founder_variables(protocol):  # The start state determines the initial members.
        model = _build_model(file, protocol)
        start = _parse_at("start", PartReader(model).state, file.start)
        kind = next(kind for kind in model.protocol.kinds if any(variable.founders for variable in kind.variables))
        first = start.processes[model.kind_index[kind.name]][0]
        founders = next(
            value for variable, value in zip(kind.variables, first.values, strict=True) if variable.founders
        )
        protocol = assign_founders(protocol, model.sizes, founders)
    reader = PartReader(build_trace_model(file, protocol))
    saved_steps = tuple(_parse_at(f"step {number}", reader.step, part) for number, part in enumerate(file.steps, 1))
    if any(step.state is None for step in saved_steps[:-1]):
        raise TraceError("only the last step may fail")
    validate_positions(file)
    start = _parse_at("the start", reader.state, file.start)
    shows = file.shows
    if shows is not None and (shows.result not in ("violated", "witnessed") or not shows.property):
        raise TraceError(
            f"`shows` needs a property and the result `violated` or `witnessed`, not `{shows.property}` "
            f"`{shows.result}`"
        )
    return SavedTrace(
        _parse_at("the start", lambda state: replace(reader.model, given=_extract_given(reader.model, state)), start),
        start,
        saved_steps,
        shows.property if shows is not None else "",
        shows is not None and shows.result == "violated",
        file.loop_from,
        None if file.at_rest is None else file.at_rest.after,
        file.calm_after,
        read_stall(file, reader.model),
        _read_down(file, reader.model),
    )


def _read_down(file: File, model: Model) -> tuple[Name, ...]:
    """Return the processes that the explanation of a dead end names, if any."""
    match = PERMANENTLY_DOWN.search(file.shows.clauses[0]) if file.shows and file.shows.clauses else None
    named = match[1].split(" and ") if match else []
    return tuple(name for group in model.names for name in group if str(name) in named)


def read_stall(file: File, model: Model) -> LastingFaults | None:
    """Return the lasting faults of a run to a stall. Raises TraceError."""
    if file.stall is None:
        return None
    names = {str(name): name for group in model.names for name in group}
    try:
        cut = tuple((names[sender], names[receiver]) for sender, receiver in file.stall.cut)
        return LastingFaults(tuple(names[name] for name in file.stall.down), cut, file.stall.restart)
    except KeyError as error:
        raise TraceError(f"`stall` names the unknown process {error}") from None


def read_values(model: Model, saved: Sequence[Any], type_: Type) -> Iterator[Value]:
    """Yield those of the saved values that belong to a type."""
    for item in saved:
        with suppress(TraceError):
            yield PartReader(model).value(item, type_)


def read_start_values(file: File, model: Model, kind: str, variable: ir.Variable) -> tuple[Value, ...]:
    """Return the initial value of a variable for each process, or nothing unless all of them are recorded and valid."""
    recorded = [file.start.processes.get(str(name)) for name in model.names[model.kind_index[kind]]]
    saved = [part.values[variable.name] for part in recorded if part is not None and variable.name in part.values]
    values = tuple(read_values(model, saved, variable.type))
    return values if len(values) == len(recorded) else ()


def read_constants(file: File, model: Model) -> Beginning:
    """Return the recorded values of the constants that the spec still has."""
    recorded = (
        (place, read_start_values(file, model, place[0], item)) for place, item in list_constants(model).items()
    )
    return tuple(entry for entry in recorded if entry[1])


def list_constants(model: Model) -> dict[tuple[str, str], ir.Variable]:
    return {(kind.name, item.name): item for kind in model.protocol.kinds for item in kind.variables if item.given}


def _extract_given(model: Model, start: State) -> Beginning:
    """Extract the values of the `given` constants from the start state."""
    constants = []
    for kind, processes in zip(model.protocol.kinds, start.processes, strict=True):
        for position, variable in enumerate(kind.variables):
            if variable.given is not None:
                values = tuple(process.values[position] for process in processes)
                if variable.given is ir.GivenConstraint.DISTINCT and len(set(values)) < len(values):
                    raise TraceError(f"`{variable.name}` must be distinct, but two {kind.name}s have the same value")
                constants.append(((kind.name, variable.name), values))
    if (violated := find_violated_assumption(model.protocol, model.sizes, tuple(constants))) is not None:
        raise TraceError(f"the constants violate the assumption `{violated.name}`")
    return tuple(constants)


def _parse_at[Part, Made](location: str, parse: Callable[[Part], Made], part: Part) -> Made:
    """Return `parse(part)`, prefixing any TraceError with `location`."""
    try:
        return parse(part)
    except TraceError as error:
        raise TraceError(f"{location}: {error}") from None


def _get_entries[Part](mapping: Mapping[str, Part], names: Sequence[str], label: str) -> list[Part]:
    """Return the values for `names` in that order. The file's order may differ, because some tools sort keys.

    Raises TraceError if a key is missing or unexpected.
    """
    if set(mapping) != set(names):
        raise TraceError(f"{label} must be: {', '.join(names) or 'none'}")
    return [mapping[name] for name in names]


def _build_model(file: File, protocol: Protocol) -> Model:
    kinds = [kind.name for kind in protocol.kinds]
    if set(file.sizes) != set(kinds) or not all(1 <= size <= MAX_SIZE for size in file.sizes.values()):
        raise TraceError(f"`sizes` must give a number from 1 to {MAX_SIZE} for each of: {', '.join(kinds)}")
    bounds = []
    for qualified_name, limit in file.bounds.items():
        kind, _, variable = qualified_name.partition(".")
        if (kind, variable) not in find_nat_parameters(protocol) and not any(
            k.name == kind and v.name == variable and is_nat(v.type) for k in protocol.kinds for v in k.variables
        ):
            raise TraceError(f"`bounds` names `{qualified_name}`, which is not a `nat` variable of the spec")
        bounds.append(ir.Bound(kind, variable, limit))
    sizes = tuple(file.sizes[kind] for kind in kinds)
    try:
        limits = compute_caps(protocol, sizes, tuple(bounds))
    except SpecError as error:
        raise TraceError(f"the bounds are incomplete: {error}") from None
    network = ir.Network(file.network.loss, file.network.duplication, file.network.reordering)
    faults = _parse_faults(file, protocol)
    fair = replace(protocol, fairness=_parse_fairness(file, protocol), timing=_parse_timing(file, protocol))
    try:
        timed = with_clocks(fair, faults, network)
    except UnsupportedTimingError as untimed:
        raise TraceError(f"`timed`: {untimed}") from None
    return Model(timed, sizes, limits, network, faults, file.channel, pace=_read_pace(file))


def _read_pace(file: File) -> Pace:
    if file.pace is None:
        return Pace()
    timers = tuple((name, low, high) for name, (low, high) in file.pace.timers_ms.items())
    if file.stall is None or any(low > high for _, low, high in timers):
        raise TraceError("`pace` needs `stall`, and the shortest duration of each timer before its longest")
    return Pace(tuple(sorted(file.pace.delays_ms)), timers)


def _build_stays_model(file: File, rest: RestPart, protocol: Protocol) -> Model:
    """Build the model for a counterexample to `stays`, with the property's timing and network assumptions."""
    from oneleader.modelcheck.liveness.models.stays_model import build_stays_model, iter_protected_quorums

    name = file.shows.property if file.shows is not None else ""
    claim = next(
        (claim for claim in protocol.properties if claim.name == name and claim.kind is ir.PropertyKind.STAYS), None
    )
    if claim is None:
        raise TraceError(f"`at_rest` is only valid for a `stays` property, and `{name}` is not one")
    timing = str(protocol.timing) if protocol.timing is not None else None
    base_model = _build_model(msgspec.structs.replace(file, timed=timing), protocol)
    constants = dict(pick_given_values(protocol, base_model.sizes)) | dict(read_constants(file, base_model))
    base_model = replace(base_model, given=tuple(constants.items()))  # The quorums depend on the initial state.
    if (failure := take_initial_step(base_model).failure) is not None:
        raise TraceError(f"the initialization of the spec fails: {failure.reason}")
    for spared in iter_protected_quorums(base_model, claim):
        if [str(name) for name in spared] == rest.heard:
            try:
                return build_stays_model(base_model, claim, spared, history=True)
            except SpecError as error:
                raise TraceError(f"`at_rest`: {error}") from None
    raise TraceError(
        f"`at_rest`: expected a process and a minimal quorum with it, not {', '.join(rest.heard) or 'an empty list'}"
    )


def _build_bounded_response_model(file: File, protocol: Protocol) -> Model:
    """Build the model for a counterexample to `recovers ... within`, with the property's timing assumptions."""
    from oneleader.modelcheck.liveness.models.bounded_response_model import build_timed_protocol

    name = file.shows.property if file.shows is not None else ""
    needs_time_limit = {ir.PropertyKind.RECOVERS: True, ir.PropertyKind.LEADS_TO: True, ir.PropertyKind.STAYS: False}
    claims = (
        candidate
        for candidate in protocol.properties
        if needs_time_limit.get(candidate.kind) is (candidate.within is not None)
    )
    claim = next((candidate for candidate in claims if candidate.name == name), None)
    if claim is None:
        raise TraceError(f"`calm_after` is only valid for a `recovers ... within` property, and `{name}` is not one")
    base_model = _build_model(file, protocol)
    try:
        timed = build_timed_protocol(base_model.protocol, claim, base_model.network, base_model.faults, history=True)
    except SpecError as error:
        raise TraceError(f"`timed`: {error}") from None
    return replace(base_model, protocol=timed)


def _parse_fairness(file: File, protocol: Protocol) -> Fairness | None:
    """Parse the trace's fairness assumption, reusing the spec's own if it matches so as to keep its source location."""
    if file.fairness is None:
        return None
    if protocol.fairness is not None and str(protocol.fairness) == file.fairness:
        return protocol.fairness
    try:
        return parse_fairness(file.fairness, protocol, "fairness")
    except SpecError as error:
        raise TraceError(f"`fairness`: {error}") from None


def _parse_timing(file: File, protocol: Protocol) -> ir.Timing | None:
    if protocol.timing is None or file.timed is None:
        if (protocol.timing is None) is not (file.timed is None):
            raise TraceError("`timed` must be present if and only if the spec is timed")
        return None
    if str(protocol.timing) == file.timed:
        return protocol.timing
    try:
        return parse_timing(file.timed, protocol, "timed")
    except SpecError as error:
        raise TraceError(f"`timed`: {error}") from None


def _parse_faults(file: File, protocol: Protocol) -> tuple[ir.Fault, ...]:
    """Parse the trace's faults, accepting only lists that a spec could declare, or that a `stays` makes of one."""
    kinds = [kind.name for kind in protocol.kinds]
    known = {kind.value: kind for kind in ir.FaultKind}
    for part in file.faults:
        if part.of is not None and part.of not in kinds:
            raise TraceError(f"`faults`: unknown process type `{part.of}`")
        if part.fault not in known:
            raise TraceError(f"unknown fault `{part.fault}`")
    faults = tuple(ir.Fault(known[part.fault], part.up_to, of=part.of) for part in file.faults)
    declared = faults
    if file.at_rest is not None and len(crashes := [item for item in faults if item.kind is ir.FaultKind.CRASH]) > 1:
        declared = tuple(replace(item, kind=ir.FaultKind.RESTART) if item is crashes[0] else item for item in faults)
    declarations = [
        fault.kind.value
        + ("" if fault.of is None else f" of {fault.of}")
        + ("" if fault.up_to is None else f" up to {fault.up_to}")
        for fault in declared
    ]
    try:
        if faults and parse_faults(", ".join(declarations), protocol, "faults") != declared:
            raise TraceError(f"`faults`: {', '.join(declarations)} is not a valid list of faults")
    except SpecError as error:
        raise TraceError(f"`faults`: {error}") from None
    return faults


OF_A_MESSAGE = (StepKind.DELIVER, StepKind.DELIVER_AND_KEEP, StepKind.LOSE)
OF_NOBODY = (StepKind.LOSE, StepKind.PARTITION, StepKind.HEAL, StepKind.TICK)


class PartReader:
    """Converts the decoded parts of a trace file to the states, steps and values of one model."""

    def __init__(self, model: Model) -> None:
        self.model = model
        self.names = {str(name): name for names in model.names for name in names}

    def step_kind(self, part: StepPart) -> StepKind:
        kind = next((kind for kind in StepKind if kind.value == part.kind), None)
        if kind is None:
            raise TraceError(f"unknown step kind `{part.kind}`")
        if (part.message is not None) is not (kind in OF_A_MESSAGE):
            raise TraceError(f"a `{part.kind}` step must have {'a' if kind in OF_A_MESSAGE else 'no'} message")
        if (part.process is None) is not (kind in OF_NOBODY):
            raise TraceError(f"a `{part.kind}` step must have {'no' if kind in OF_NOBODY else 'a'} process")
        return kind

    def step(self, part: StepPart) -> SavedStep:
        kind = self.step_kind(part)
        types = input_types(self.model, part.name) if kind is StepKind.INPUT else ()
        given, chosen = part.arguments[: len(types)], part.arguments[len(types) :]
        if len(types) != len(given) or any(str(argument) not in self.names for argument in chosen):
            raise TraceError(f"expected {len(types)} arguments, got {len(part.arguments)}")
        step = Step(
            kind,
            None if part.process is None else self.name(part.process),
            part.name,
            (
                *(self.value(value, type_) for value, type_ in zip(given, types, strict=True)),
                *(self.names[str(argument)] for argument in chosen),
            ),
            None if part.message is None else self.packet(part.message),
            self.sides(part.cut_off),
        )
        if (part.state is None) is (part.failure is None):
            raise TraceError("a step must have either a `state` or a `failure`")
        state = None if part.state is None else self.state(part.state)
        return SavedStep(step, state, part.failure, tuple(self.packet(packet) for packet in part.sent))

    def state(self, part: StatePart) -> State:
        processes = iter(zip(self.names, _get_entries(part.processes, [*self.names], "`processes`"), strict=True))
        counted = [fault.kind.value for fault in self.model.bounded_faults]
        if [spent.fault for spent in part.spent] != counted:
            raise TraceError(f"`spent` must count the bounded faults: {', '.join(counted) or 'there are none'}")
        links = (
            Link(self.name(link.sender), self.name(link.receiver), tuple(self.packet(packet) for packet in link.queue))
            for link in part.links
        )
        return State(
            tuple(tuple(self.process(*next(processes)) for _ in names) for names in self.model.names),
            frozenset(self.packet(packet) for packet in part.messages),
            frozenset(links),
            self.sides(part.cut_off),
            tuple(spent.times for spent in part.spent),
            frozenset((self.leader(led.process).number, led.token) for led in part.led),
        )

    def process(self, name: str, part: ProcessPart) -> ProcessState:
        kind = self.model.protocol.kind(self.names[name].kind)
        given = _get_entries(part.values, [variable.name for variable in kind.variables], f"{name}: `values`")
        timers = [timer.name for timer in kind.timers]
        if [timer for timer in timers if timer in part.armed] != part.armed:
            raise TraceError(
                f"{name}: `armed` may list only these timers, once each and in this order: "
                f"{', '.join(timers) or 'none'}"
            )
        values = (
            _parse_at(f"{name}.{variable.name}", lambda value, of=variable.type: self.value(value, of), value)  # type: ignore[misc]
            for variable, value in zip(kind.variables, given, strict=True)
        )
        return ProcessState(tuple(values), tuple(timer in part.armed for timer in timers), part.up)

    def packet(self, part: PacketPart) -> Packet:
        message = next((m for m in self.model.protocol.messages if m.name == part.message), None)
        if message is None:
            raise TraceError(f"the spec has no message `{part.message}`")
        names = [name for name, _ in message.parameters]
        given = _get_entries(part.arguments, names, f"the arguments of `{part.message}`")
        arguments = (self.value(value, type_) for value, (_, type_) in zip(given, message.parameters, strict=True))
        return Packet(part.message, self.name(part.sender), self.name(part.receiver), tuple(arguments))

    def sides(self, cut_off: list[str]) -> tuple[tuple[bool, ...], ...]:
        off = [self.name(name) for name in cut_off]
        if not off:
            return ()
        return tuple(tuple(name in off for name in names) for names in self.model.names)

    def leader(self, text: str) -> Name:
        name = self.name(text)
        if self.model.protocol.leader is None or self.model.protocol.leader.kind != name.kind:
            raise TraceError(f"{name} cannot be a leader in this spec")
        return name

    def name(self, text: str) -> Name:
        if text not in self.names:
            raise TraceError(f"unknown process `{text}`; expected one of: {', '.join(self.names)}")
        return self.names[text]

    def value(self, value: Any, type_: Type) -> Value:
        """Parse a JSON value as type `type_`. This is the inverse of `value_to_json`."""
        match type_:
            case OptionType(inner):
                return None if value is None else self.value(value, inner)
            case BoolType() if isinstance(value, bool):
                return value
            case EnumType(values) if isinstance(value, str) and value in values:
                return value
            case NatType() | IntType() | NumberType() if isinstance(value, int) and not isinstance(value, bool):
                if in_range(value, type_):
                    return value
            case ProcessType(kind) if isinstance(value, str) and value in self.names:
                if self.names[value].kind == kind:
                    return self.names[value].number
            case SetType(inner) if isinstance(value, list):
                members = [self.value(element, inner) for element in value]
                if members == sorted(set(members)):
                    return frozenset(members)
            case MapType(key, inner) if isinstance(value, dict):
                keys = [str(name) for name in self.model.names[self.model.kind_index[key.kind]]]
                if set(value) == set(keys):
                    return tuple(self.value(value[name], inner) for name in keys)
            case BoolType() | EnumType() | NatType() | IntType() | NumberType() | ProcessType() | SetType() | MapType():
                pass
            case _:
                assert_never(type_)
        raise TraceError(f"{json.dumps(value)} is not a valid `{type_}`")
