"""Format the whole last state of a run for the terminal."""

from collections.abc import Iterator

from oneleader.modelcheck.base.words import format_section, format_table
from oneleader.modelcheck.semantics.model import Model, Name, State, packet_order
from oneleader.modelcheck.traces.state_table import Table, tabulate_state
from oneleader.modelcheck.traces.step_text import describe_packet, describe_sides
from oneleader.modelcheck.traces.trace import Trace


def format_last_state(trace: Trace, width: int) -> Iterator[str]:
    """Yield the variables, timers and messages. After a runtime error, they are those before the failing step."""
    model, state, number = trace.model, trace.states[-1], len(trace.states) - 1
    yield f"State after step {number}:" if number else "State at the start:"
    for table in tabulate_state(model, state):
        yield from _split_table(table, width)
    label = "Messages" if model.network.is_growing_set else "In flight"
    yield from format_section(label, _list_messages(model, state) or ["none"], width)
    if state.sides:
        yield from format_section("Partition", [" | ".join(describe_sides(model, state.sides))], width)
    if (leader := model.protocol.leader) is not None:
        leaders = (f"{Name(leader.kind, index)} with token {token}" for index, token in sorted(state.led))
        yield from format_section("Have led", [", ".join(leaders)], width)
    spent = zip(model.bounded_faults, state.spent, strict=True)
    yield from format_section("Faults used", (f"{fault}: {times}" for fault, times in spent), width)


def _split_table(table: Table, width: int) -> Iterator[str]:
    """Yield the table in parts that each have as many processes as fit."""
    while (end := len(table[0])) > 1:
        while max(map(len, lines := format_table([row[:end] for row in table]))) > width and end > 2:
            end -= 1
        yield from (*lines, "")
        table = tuple((row[0], *row[end:]) for row in table)


def _list_messages(model: Model, state: State) -> list[str]:
    by_link: dict[tuple[Name, Name], list[str]] = {}
    for packet in (*sorted(state.packets, key=packet_order), *(item for link in state.links for item in link.queue)):
        by_link.setdefault((packet.sender, packet.receiver), []).append(describe_packet(model, packet))
    return [f"{sender} to {receiver}: {', '.join(texts)}" for (sender, receiver), texts in sorted(by_link.items())]
