"""Build the reachable state graph of a small model as a networkx graph, and export it as GraphML or DOT."""

import io
from collections.abc import Iterator
from typing import Any

import networkx as nx

from oneleader.modelcheck.semantics.explore import Graph, list_valid_targets
from oneleader.modelcheck.semantics.model import Model, Name, Packet, ProcessState, State, Successor
from oneleader.modelcheck.semantics.properties import is_hit_in_state, is_hit_in_step, list_checked_properties
from oneleader.modelcheck.semantics.reference import (
    get_leader_token,
    is_paused,
    list_successors,
    process_state,
    take_initial_step,
)
from oneleader.modelcheck.semantics.timers import list_timers
from oneleader.modelcheck.traces.describe import format_title
from oneleader.modelcheck.traces.step_text import describe_packet, describe_step
from oneleader.spec.formatting.show import show_duration, show_value
from oneleader.spec.lowering.clocks import list_unwritten_variables
from oneleader.spec.protocol import Clocks

type StateGraph = nx.DiGraph[int]
"""A state graph whose nodes are numbered in breadth-first order. Node 0 is the initial state.

Node attributes:
    state: The `State`.
    depth: The distance from the initial state.
    label: The differences from the initial state, with one line per process.
    leaders: The current leaders, as text.
    violates: The names of the properties that are false in the state.
    fails: The runtime errors of the state's failing steps.
    cut: Whether a bound blocks a step from the state.

Edge attributes:
    steps: The successors that lead from the source to the target.
    label: A description of those steps.
    violates: The names of the step properties that the transition violates.

The graph itself has the attributes `name` and `model`.
"""


class TooManyStatesError(Exception):
    """The model has more reachable states than the limit allows."""

    def __init__(self, model: Model, limit: int) -> None:
        super().__init__(
            f"{format_title(model)}: more than {limit} states; use fewer processes or tighter bounds, or raise --limit"
        )
        self.limit = limit


def build_state_graph(model: Model, limit: int = 2000) -> StateGraph:
    """Explore the model breadth-first and return its reachable state graph.

    Raises:
        TooManyStatesError: There are more than `limit` states.
        ValueError: Initialization fails.
    """
    start = take_initial_step(model)
    if start.state is None:
        reason = start.failure.reason if start.failure is not None else ""
        raise ValueError(f"initialization fails: {reason}")
    levels: list[tuple[State, ...]] = []
    successors: dict[State, tuple[Successor, ...]] = {}
    known = {start.state}
    level = [start.state]
    while level:
        levels.append(tuple(level))
        following: list[State] = []
        for state in level:
            successors[state] = tuple(list_successors(model, state))
            new = [after for after in dict.fromkeys(list_valid_targets(successors[state])) if after not in known]
            known.update(new)
            following += new
            # Check after every state, because one level can be larger than all earlier levels together.
            if len(known) > limit:
                raise TooManyStatesError(model, limit)
        level = following
    return to_state_graph(model, Graph(tuple(levels), successors))


def to_state_graph(model: Model, explored: Graph) -> StateGraph:
    """Convert a completed exploration to a `StateGraph`."""
    graph: StateGraph = nx.DiGraph(name=format_title(model), model=model)
    numbers: dict[State, int] = {}
    start = explored.levels[0][0]
    for depth, level in enumerate(explored.levels):
        for state in level:
            numbers[state] = len(numbers)
            graph.add_node(
                numbers[state], **_build_node_attributes(model, start, state, explored.successors[state]), depth=depth
            )
    for state, successors in explored.successors.items():
        for successor in successors:
            if successor.state is None or successor.beyond is not None:
                continue
            ends = numbers[state], numbers[successor.state]
            if graph.has_edge(*ends):
                graph.edges[ends]["steps"] += (successor,)
            else:
                graph.add_edge(*ends, steps=(successor,), violates=_find_step_violations(model, state, successor.state))
    for _, _, edge in graph.edges(data=True):
        edge["label"] = " or ".join(describe_step(model, successor.step) for successor in edge["steps"])
    return graph


def _build_node_attributes(
    model: Model, start: State, state: State, successors: tuple[Successor, ...]
) -> dict[str, Any]:
    names = [name for names in model.names for name in names]
    leading = ((name, get_leader_token(model, state, name)) for name in names)
    violated = (
        checked.name for checked in list_checked_properties(model) if checked.is_violation and not checked.in_step
    )
    items = {checked.name: checked for checked in list_checked_properties(model)}
    return {
        "state": state,
        "label": "\n".join(_describe_state(model, start, state)) or "initial state",
        "leaders": ", ".join(f"{name} with token {token}" for name, token in leading if token is not None),
        "violates": tuple(name for name in violated if is_hit_in_state(model, items[name], state)),
        "fails": tuple(
            f"{describe_step(model, successor.step)}: {successor.failure.reason}"
            for successor in successors
            if successor.failure is not None
        ),
        "cut": any(successor.beyond is not None for successor in successors),
    }


def _find_step_violations(model: Model, before: State, after: State) -> tuple[str, ...]:
    items = (checked for checked in list_checked_properties(model) if checked.is_violation and checked.in_step)
    return tuple(checked.name for checked in items if is_hit_in_step(model, checked, before, after))


# Words ---------------------------------------------------------------------------------------------------------------


def _describe_state(model: Model, start: State, state: State) -> Iterator[str]:
    """Yield lines that describe how a state differs from the initial state."""
    for name in (name for names in model.names for name in names):
        parts = list(_describe_process(model, start, state, name))
        if parts:
            yield f"{name}: {', '.join(parts)}"
    new = sorted(state.packets - start.packets, key=repr)
    queued = [(link, packet) for link in sorted(state.links - start.links, key=repr) for packet in link.queue]
    in_flight = [*new, *(packet for _, packet in queued)]
    if in_flight:
        receivers_by_message: dict[str, list[str]] = {}
        for packet in in_flight:
            label = f"{describe_packet(model, packet)}{_format_age(model, packet)} {packet.sender}"
            receivers_by_message.setdefault(label, []).append(str(packet.receiver))
        yield "; ".join(f"{message} -> {', '.join(receivers)}" for message, receivers in receivers_by_message.items())
    if state.sides:
        off = [
            str(name)
            for names, cut in zip(model.names, state.sides, strict=True)
            for name, is_off in zip(names, cut, strict=True)
            if is_off
        ]
        yield f"cut off: {', '.join(off)}"
    spent = zip(model.bounded_faults, state.spent, strict=True)
    counted = [f"{fault.kind.value} {times}" for fault, times in spent if times]
    if counted:
        yield f"faults so far: {', '.join(counted)}"
    leader = model.protocol.leader
    earlier = [
        f"{name} {token}"
        for name, token in ((Name(leader.kind, number), token) for number, token in sorted(state.led) if leader)
        if get_leader_token(model, state, name) != token
    ]
    if earlier:
        yield f"past leaders: {', '.join(earlier)}"


def _describe_process(model: Model, start: State, state: State, name: Name) -> Iterator[str]:
    kind = model.protocol.kind(name.kind)
    old, new = process_state(model, start, name), process_state(model, state, name)
    if not new.up:
        yield "down"
    hidden = list_unwritten_variables(model.protocol, kind)
    for variable, was, now in zip(kind.variables, old.values, new.values, strict=True):
        if was != now and variable.name not in hidden:
            yield f"{variable.name} {show_value(now, variable.type)}"
    for timer in list_timers(model, kind.name):
        if timer.is_armed(old) != timer.is_armed(new):
            yield f"{timer.label} {'armed' if timer.is_armed(new) else 'not armed'}"
    if model.protocol.clocks is not None:
        yield from _describe_clocks(model, model.protocol.clocks, state, name, old)


def _describe_clocks(
    model: Model, clocks: Clocks, state: State, name: Name, initial_process: ProcessState
) -> Iterator[str]:
    """Describe how long a process's timers have been running and how long it has been paused."""
    tick = clocks.timing.tick
    pause = clocks.pause(name.kind)
    process = process_state(model, state, name)
    for timer in list_timers(model, name.kind):
        ticks, clock = timer.count_ticks(process), timer.clock
        if clock is not None and ticks >= 0 and ticks != timer.count_ticks(initial_process):
            is_saturated = ticks == clock.top and (pause is not None or clock.longest > clock.top)
            yield f"{timer.label} for {show_duration(ticks * tick)}{' or more' if is_saturated else ''}"
    if pause is not None and is_paused(model, state, name):
        lasted = 0 if pause.lasted is None else process.values[model.variable_index[name.kind, pause.lasted]]
        yield f"paused for {show_duration(lasted * tick)}" if lasted else "paused"


def _format_age(model: Model, packet: Packet) -> str:
    """Format a message's age, if the model tracks it. The age saturates at the maximum delay."""
    clocks = model.protocol.clocks
    if clocks is None or clocks.delay is None:
        return ""
    age = packet.arguments[-1]
    return f" ({show_duration(age * clocks.timing.tick)}{' or more' if age == clocks.delay else ''})"


# Files ---------------------------------------------------------------------------------------------------------------


def render_graphml(graph: StateGraph) -> str:
    """Export the graph as GraphML. The entries of `violates` and `fails` are joined with `; `."""
    plain: StateGraph = nx.DiGraph(name=graph.graph["name"])
    for number, node in graph.nodes(data=True):
        plain.add_node(
            number,
            label=node["label"],
            depth=node["depth"],
            leaders=node["leaders"],
            violates="; ".join(node["violates"]),
            fails="; ".join(node["fails"]),
            cut=node["cut"],
        )
    for source, target, edge in graph.edges(data=True):
        plain.add_edge(source, target, label=edge["label"], violates="; ".join(edge["violates"]))
    buffer = io.BytesIO()
    nx.write_graphml_xml(plain, buffer)
    return buffer.getvalue().decode()


def render_dot(graph: StateGraph) -> str:
    """Export the graph in Graphviz's DOT language.

    States with a leader are green, and states with a violation are red. A dashed border means that a bound blocks a
    step.
    """
    lines = [
        f"digraph {_quote(graph.graph['name'])} {{",
        "    rankdir=TB;",
        '    node [shape=box, style="rounded,filled", fillcolor=white, fontname="monospace", fontsize=10];',
        '    edge [fontname="monospace", fontsize=9, color="#52606d"];',
    ]
    for number, node in graph.nodes(data=True):
        attributes = {"label": f"{number}\n{node['label']}"}
        violations = [*node["violates"], *node["fails"]]
        if violations:
            attributes |= {"fillcolor": "#fbd5d0", "tooltip": "; ".join(violations)}
        elif node["leaders"]:
            attributes |= {"fillcolor": "#d3f0dd", "tooltip": node["leaders"]}
        if node["cut"]:
            attributes["style"] = "rounded,filled,dashed"
        lines.append(f"    {number} [{_format_attributes(attributes)}];")
    for source, target, edge in graph.edges(data=True):
        attributes = {"label": edge["label"].replace(" or ", "\n")}
        if edge["violates"]:
            attributes |= {"color": "#b42318", "penwidth": "2", "tooltip": "; ".join(edge["violates"])}
        lines.append(f"    {source} -> {target} [{_format_attributes(attributes)}];")
    return "\n".join([*lines, "}"]) + "\n"


def _format_attributes(settings: dict[str, str]) -> str:
    return ", ".join(f"{name}={_quote(value)}" for name, value in settings.items())


def _quote(text: str) -> str:
    escaped = text.replace("\\", "\\\\").replace('"', '\\"').replace("\n", "\\l")
    # In DOT, `\l` ends a left-justified line.
    return f'"{escaped}\\l"' if "\\l" in escaped else f'"{escaped}"'
