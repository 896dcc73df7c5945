"""List everything that a state holds, with one row for each variable and one column for each process."""

from collections.abc import Iterator

from oneleader.modelcheck.semantics.model import Model, Name, State
from oneleader.modelcheck.semantics.reference import get_leader_token, is_paused, process_state
from oneleader.modelcheck.semantics.timers import list_timers
from oneleader.modelcheck.traces.compound_values import merge_compound_values
from oneleader.spec.formatting.show import show_duration, show_value
from oneleader.spec.lowering.clocks import list_unwritten_variables
from oneleader.spec.types import MapType

Table = tuple[tuple[str, ...], ...]


def tabulate_state(model: Model, state: State) -> Iterator[Table]:
    """Yield a table for each process type. Its first row names the processes, and its first column the variables."""
    for names in model.names:
        columns = [dict(_list_cells(model, state, name)) for name in names]
        yield tuple((label, *(column[label] for column in columns)) for label in columns[0])


def _list_cells(model: Model, state: State, name: Name) -> Iterator[tuple[str, str]]:
    kind, process, clocks = model.kinds[name.kind], process_state(model, state, name), model.protocol.clocks
    yield "", str(name)
    yield "(status)", "paused" if is_paused(model, state, name) else "up" if process.up else "down"
    if model.protocol.leader is not None and model.protocol.leader.kind == name.kind:
        token = get_leader_token(model, state, name)
        yield "(leads)", "no" if token is None else f"token {token}"
    hidden = list_unwritten_variables(model.protocol, kind)
    entries = {
        variable.name: (variable.name, variable.type, value, variable.part)
        for variable, value in zip(kind.variables, process.values, strict=True)
        if variable.name not in hidden
    }
    for label, text in merge_compound_values(entries.values()):
        if label in entries and isinstance(map_type := entries[label][1], MapType):
            for key, value in enumerate(entries[label][2]):
                yield f"{label}[{show_value(key, map_type.key)}]", show_value(value, map_type.value)
        else:
            yield label, text
    for timer in list_timers(model, kind.name):
        text = "armed" if timer.is_armed(process) else "stopped"
        if timer.is_armed(process) and clocks is not None and (clock := timer.clock) is not None:
            ticks = timer.count_ticks(process)
            text += f" for {show_duration(ticks * clocks.timing.tick)}{' or more' if ticks == clock.top else ''}"
        yield f"timer {timer.label}", text
