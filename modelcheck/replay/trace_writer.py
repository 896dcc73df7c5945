"""Write traces as JSON files in the format of `docs/schemas/trace.schema.json`.

`modelcheck.replay.trace_file` reads them back.
"""

import json
from collections.abc import Mapping
from contextlib import suppress
from typing import Any, assert_never

from oneleader.modelcheck.analysis.number_bounds import compute_caps
from oneleader.modelcheck.semantics.model import (
    Model,
    Name,
    Packet,
    ProcessState,
    State,
    StepKind,
    Successor,
)
from oneleader.modelcheck.semantics.pace import Pace
from oneleader.modelcheck.traces.step_text import describe_step
from oneleader.modelcheck.traces.trace import LastingFaults, Trace, fit_input_bounds
from oneleader.spec import protocol as ir
from oneleader.spec.diagnostics import SpecError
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
)

FORMAT = "oneleader-trace"
VERSION = 1
STAYS_VERSION = 2
"""The format version of a counterexample to `stays`, which has an `at_rest` key that older readers do not know."""
BOUNDED_RESPONSE_VERSION = 3
"""The format version of a counterexample to `recovers ... within`, which records when faults stop."""
STALL_VERSION = 4
"""The format version of a run to a stall, which records the faults that last."""
PACE_VERSION = 5
"""The format version of a run to a stall that has the delays or the timers of a deployment."""


class TraceError(Exception):
    """The file is not a valid trace of this protocol. The message gives the location and the reason."""


def trace_to_json(trace: Trace) -> dict[str, Any]:
    """Convert a trace to values that `json.dumps` accepts."""
    model = trace.model
    protocol = model.protocol
    violation = trace.violation
    shows: dict[str, Any] | None = None
    if violation is not None:
        shows = {
            "result": "violated",
            "property": violation.property,
            "text": violation.text,
            "clauses": list(violation.clauses),
        }
    elif trace.witness:
        shows = {"result": "witnessed", "property": trace.witness, "text": "", "clauses": []}
    lasting = violation.lasting if violation is not None and violation.is_stall else None
    has_pace = lasting is not None and bool(model.pace.delays or model.pace.timers)
    if lasting is not None:
        version = PACE_VERSION if has_pace else STALL_VERSION
    elif trace.calm is not None:
        version = BOUNDED_RESPONSE_VERSION
    elif trace.settled is None:
        version = VERSION
    else:
        version = STAYS_VERSION
    return {
        "format": FORMAT,
        "version": version,
        "protocol": protocol.name,
        "spec": {"name": protocol.source.name, "sha256": protocol.source.sha256},
        "sizes": {kind.name: size for kind, size in zip(protocol.kinds, model.sizes, strict=True)},
        "bounds": {f"{kind}.{name}": limit for (kind, name), limit in _choose_bounds(trace).items()},
        "channel": model.channel,
        "network": {
            "loss": model.network.loss,
            "duplication": model.network.duplication,
            "reordering": model.network.reordering,
        },
        "faults": [fault_to_json(fault) for fault in model.faults],
        **({} if protocol.timing is None else {"timed": str(protocol.timing)}),
        "fairness": str((protocol.written or protocol).fairness or "") or None,
        "loop_from": trace.loop,
        **(
            {}
            if trace.settled is None
            else {"at_rest": {"after": trace.settled, "heard": [str(name) for name in model.spared]}}
        ),
        **({} if trace.calm is None else {"calm_after": trace.calm}),
        **({} if lasting is None else {"stall": _stall_to_json(lasting)}),
        **({"pace": _pace_to_json(model.pace)} if has_pace else {}),
        "shows": shows,
        "start": _state_to_json(model, trace.start),
        "steps": [_step_to_json(model, successor) for successor in trace.steps],
    }


def _stall_to_json(faults: LastingFaults) -> dict[str, Any]:
    parts = {"down": list(map(str, faults.down)), "cut": [list(map(str, link)) for link in faults.cut]}
    return {**parts, "restart": True} if faults.has_restart else parts


def _pace_to_json(pace: Pace) -> dict[str, Any]:
    return {"delays_ms": list(pace.delays), "timers_ms": {name: [low, high] for name, low, high in pace.timers}}


def _choose_bounds(trace: Trace) -> dict[tuple[str, str], int]:
    """Return the declared bounds, and those on arguments that the spec does not imply, as after `--find`."""
    model = trace.model
    inferred: Mapping[tuple[str, str], int] = {}
    if model.caps.inputs:
        with suppress(SpecError):
            bounds = tuple(ir.Bound(*place, limit) for place, limit in model.caps.declared.items())
            inferred = compute_caps(model.protocol, model.sizes, bounds).inputs
    used = {(bound.kind, bound.variable): bound.limit for bound in fit_input_bounds(trace)} if model.caps.inputs else {}
    missing = {place: cap for place, cap in model.caps.inputs.items() if used.get(place, 0) > inferred.get(place, -1)}
    return {**model.caps.declared, **missing}


def fault_to_json(fault: ir.Fault) -> dict[str, Any]:
    """Convert a fault to JSON. The key `of` is present only if the fault is limited to one process type."""
    return {"fault": fault.kind.value, "up_to": fault.up_to, **({} if fault.of is None else {"of": fault.of})}


def write_trace(trace: Trace) -> str:
    """Return the contents of the trace file for `trace`."""
    return json.dumps(trace_to_json(trace), indent=1) + "\n"


def _step_to_json(model: Model, successor: Successor) -> dict[str, Any]:
    step = successor.step
    types = input_types(model, step.name) if step.kind is StepKind.INPUT else ()
    return {
        "kind": step.kind.value,
        "process": None if step.process is None else str(step.process),
        "name": step.name,
        "arguments": [
            *(value_to_json(value, type_) for value, type_ in zip(step.given, types, strict=True)),
            *map(str, step.chosen),
        ],
        "message": None if step.packet is None else _packet_to_json(model, step.packet),
        "cut_off": _list_cut_off(model, step.sides),
        "description": describe_step(model, step),
        "sent": [_packet_to_json(model, packet) for packet in successor.sent],
        "failure": None if successor.failure is None else successor.failure.reason,
        "state": None if successor.state is None else _state_to_json(model, successor.state),
    }


def _state_to_json(model: Model, state: State) -> dict[str, Any]:
    processes = {
        str(name): _process_to_json(model, name, process)
        for names, of_kind in zip(model.names, state.processes, strict=True)
        for name, process in zip(names, of_kind, strict=True)
    }
    leader = model.protocol.leader
    return {
        "processes": processes,
        "messages": sorted((_packet_to_json(model, packet) for packet in state.packets), key=json.dumps),
        "links": [
            {
                "from": str(link.sender),
                "to": str(link.receiver),
                "queue": [_packet_to_json(model, packet) for packet in link.queue],
            }
            for link in sorted(state.links, key=repr)
        ],
        "cut_off": _list_cut_off(model, state.sides),
        "spent": [
            {"fault": fault.kind.value, "times": times}
            for fault, times in zip(model.bounded_faults, state.spent, strict=True)
        ],
        "led": [
            {"process": str(Name(leader.kind, number)), "token": token}
            for number, token in sorted(state.led)
            if leader is not None
        ],
    }


def _process_to_json(model: Model, name: Name, process: ProcessState) -> dict[str, Any]:
    kind = model.protocol.kind(name.kind)
    return {
        "up": process.up,
        "values": {
            variable.name: value_to_json(value, variable.type)
            for variable, value in zip(kind.variables, process.values, strict=True)
        },
        "armed": [timer.name for timer, armed in zip(kind.timers, process.armed, strict=True) if armed],
    }


def _packet_to_json(model: Model, packet: Packet) -> dict[str, Any]:
    parameters = model.protocol.message(packet.message).parameters
    return {
        "message": packet.message,
        "from": str(packet.sender),
        "to": str(packet.receiver),
        "arguments": {
            name: value_to_json(value, type_) for value, (name, type_) in zip(packet.arguments, parameters, strict=True)
        },
    }


def _list_cut_off(model: Model, sides: tuple[tuple[bool, ...], ...]) -> list[str]:
    """Return the names of the processes that a partition separates from the first process."""
    if not sides:
        return []
    split = zip(model.names, sides, strict=True)
    return [str(name) for names, cut in split for name, off in zip(names, cut, strict=True) if off]


def value_to_json(value: Value, type_: Type) -> Any:
    """Convert a spec value to JSON.

    A process becomes its name, a set becomes a sorted list, `none` becomes null, and a map becomes an object keyed
    by name.
    """
    match type_:
        case OptionType(inner):
            return None if value is None else value_to_json(value, inner)
        case ProcessType(kind):
            return str(Name(kind, value))
        case SetType(inner):
            return [value_to_json(element, inner) for element in sorted(value)]
        case MapType(key, inner):
            return {value_to_json(at, key): value_to_json(entry, inner) for at, entry in enumerate(value)}
        case BoolType() | EnumType() | NatType() | IntType() | NumberType():
            return value
        case _:
            assert_never(type_)


def input_types(model: Model, name: str) -> tuple[Type, ...]:
    for handler in model.protocol.handlers:
        if isinstance(handler.event, ir.OnInput) and handler.event.name == name:
            return tuple(parameter.type for parameter in handler.event.parameters)
    raise TraceError(f"the spec has no input `{name}`")
