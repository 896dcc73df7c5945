"""Export a trace in Apalache's Informal Trace Format (ITF, ADR 015).

Each variable of a process type becomes an ITF variable named `kind_variable`, which maps processes to values.
Processes (`"node1"`), enumeration values and `none` are strings. The rest of the state is in `up`, `armed`,
`messages` (or `links`), `partition`, `spent` and `led`, which cannot collide with those names.

Clocks are variables too and count ticks (see `spec.lowering.clocks`): `kind_elapsed_timer`, `kind_paused` and
`kind_paused_for`. If message delays are bounded, each message has an `age` argument.
"""

import json
from typing import Any, assert_never

from oneleader.modelcheck.semantics.model import Model, Name, Packet, State
from oneleader.modelcheck.semantics.timers import list_timers
from oneleader.modelcheck.traces.step_text import describe_step
from oneleader.modelcheck.traces.trace import Trace
from oneleader.spec import types


def render_itf(trace: Trace) -> str:
    """Return the contents of an `.itf.json` file. A failing last step has no state and appears only in `#meta`."""
    model = trace.model
    states = []
    for index, state in enumerate(trace.states):
        meta: dict[str, Any] = {"index": index}
        if index:
            meta["step"] = describe_step(model, trace.steps[index - 1].step)
        states.append({"#meta": meta, **_encode_state(model, state)})
    document: dict[str, Any] = {
        "#meta": _encode_meta(trace),
        "vars": list(_encode_state(model, trace.start)),
        "states": states,
    }
    if trace.loop is not None and _is_closed(trace, trace.loop):
        document["loop"] = trace.loop
    return json.dumps(document, indent=1) + "\n"


def _is_closed(trace: Trace, loop: int) -> bool:
    """Return whether the last state equals the loop's first state, apart from the leadership history.

    ITF's `loop` key requires this. It is false if terms grow in each iteration, so `#meta` also has `repeats_from`.
    """
    return trace.states[loop]._replace(led=frozenset()) == trace.states[-1]._replace(led=frozenset())


def _encode_meta(trace: Trace) -> dict[str, Any]:
    protocol = trace.model.protocol
    meta: dict[str, Any] = {
        "format": "ITF",
        "format-description": "https://apalache-mc.org/docs/adr/015adr-trace.html",
        "source": protocol.source.name,
        "sha256": protocol.source.sha256,
        "description": f"a behaviour of the protocol {protocol.name}",
        "status": "ok",
    }
    if trace.violation is not None:
        meta |= {"status": "violation", "violated": trace.violation.property, "why": list(trace.violation.clauses)}
        if trace.loop is not None:
            meta["repeats_from"] = trace.loop
    elif trace.witness:
        meta["witnessed"] = trace.witness
    if trace.steps and trace.steps[-1].failure is not None:
        last = trace.steps[-1]
        meta["failed"] = {"step": describe_step(trace.model, last.step), "reason": last.failure and last.failure.reason}
    return meta


def _encode_state(model: Model, state: State) -> dict[str, Any]:
    variables: dict[str, Any] = {}
    for kind, names, processes in zip(model.protocol.kinds, model.names, state.processes, strict=True):
        for position, variable in enumerate(kind.variables):
            entries = zip(names, processes, strict=True)
            variables[f"{kind.name}_{variable.name}"] = _encode_map(
                (str(name), _encode_value(process.values[position], variable.type)) for name, process in entries
            )
    everyone = [
        (name, process, kind)
        for kind, names, processes in zip(model.protocol.kinds, model.names, state.processes, strict=True)
        for name, process in zip(names, processes, strict=True)
    ]
    variables["up"] = _encode_map((str(name), process.up) for name, process, _ in everyone)
    variables["armed"] = _encode_map(
        (str(name), _encode_set(t.label for t in list_timers(model, kind.name) if t.is_armed(process)))
        for name, process, kind in everyone
    )
    if model.network.is_growing_set:
        packets = sorted((_encode_packet(model, packet) for packet in state.packets), key=json.dumps)
        variables["messages"] = {"#set": packets}
    else:
        variables["links"] = _encode_map(
            ({"#tup": [str(link.sender), str(link.receiver)]}, [_encode_packet(model, packet) for packet in link.queue])
            for link in sorted(state.links, key=repr)
        )
    cut_off = (
        str(name)
        for names, cut in zip(model.names, state.sides, strict=False)
        for name, is_off in zip(names, cut, strict=True)
        if is_off
    )
    variables["partition"] = _encode_set(cut_off)
    spent = zip(model.bounded_faults, state.spent, strict=True)
    variables["spent"] = _encode_map((fault.kind.value, _encode_int(times)) for fault, times in spent)
    leader = model.protocol.leader
    led = [
        {"#tup": [str(Name(leader.kind, number)), _encode_int(token)]} for number, token in sorted(state.led) if leader
    ]
    variables["led"] = {"#set": led}
    return variables


def _encode_packet(model: Model, packet: Packet) -> dict[str, Any]:
    parameters = model.protocol.message(packet.message).parameters
    arguments = {
        name: _encode_value(value, type_) for value, (name, type_) in zip(packet.arguments, parameters, strict=True)
    }
    return {
        "message": packet.message,
        "sender": str(packet.sender),
        "receiver": str(packet.receiver),
        "arguments": arguments,
    }


def _encode_value(value: types.Value, type_: types.Type) -> Any:
    match type_:
        case types.OptionType(inner):
            return "none" if value is None else _encode_value(value, inner)
        case types.ProcessType(kind):
            return str(Name(kind, value))
        case types.SetType(inner):
            return _encode_set(_encode_value(element, inner) for element in sorted(value))
        case types.MapType(key, inner):
            return _encode_map((_encode_value(at, key), _encode_value(entry, inner)) for at, entry in enumerate(value))
        case types.BoolType() | types.EnumType() | types.NatType() | types.IntType() | types.NumberType():
            return _encode_int(value) if isinstance(value, int) and not isinstance(value, bool) else value
        case _:
            assert_never(type_)


def _encode_int(value: int) -> dict[str, str]:
    """Encode an integer as `#bigint`. ITF has no bare numbers, because JSON parsers disagree on large ones."""
    return {"#bigint": str(value)}


def _encode_set(elements: Any) -> dict[str, Any]:
    return {"#set": list(elements)}


def _encode_map(entries: Any) -> dict[str, Any]:
    return {"#map": [[key, value] for key, value in entries]}
