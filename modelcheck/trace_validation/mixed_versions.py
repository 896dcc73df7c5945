"""Translate traces recorded during an upgrade into steps of the mixed-cluster spec that `upgrade` checks.

In that spec, a process has the variables of both versions and one that says which it runs. The inactive version's
variables have their initial values, and its timers are not armed. A start with a different version than before is
the switching action.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from typing import Any

import msgspec

from oneleader.modelcheck.semantics.model import Model, Name
from oneleader.modelcheck.semantics.reference import process_at_first
from oneleader.modelcheck.semantics.timers import list_timers
from oneleader.modelcheck.trace_validation.spool import MAX_REMEMBERED, make_log
from oneleader.modelcheck.trace_validation.trace_file import (
    LINES,
    History,
    InvalidTraceError,
    InvalidValueError,
    Line,
    Traces,
    build_cluster_model,
    parse_state,
)
from oneleader.modelcheck.upgrades.mixed_cluster import MixedCluster
from oneleader.modelcheck.upgrades.renaming import Renaming
from oneleader.modelcheck.upgrades.transitions import name_switch_action
from oneleader.spec.lowering.indexed_timers import name_armed_variable
from oneleader.spec.protocol import Variable
from oneleader.spec.types import Value


@dataclass
class Side:
    """One of the two versions.

    `own` is the model of this spec alone, and `mixed` is that of the mixed cluster. In the latter, `runs` is the
    variable and value that select this version, and `renaming` gives its names.
    """

    own: Model
    mixed: Model
    runs: tuple[str, str]
    renaming: Renaming
    states: dict[tuple[Name, bytes], msgspec.Raw] = field(default_factory=dict)

    def translate_line(self, name: Name, line: Line) -> Line:
        """Translate a recorded step to the mixed-cluster spec. Raises InvalidValueError."""
        key = name, bytes(line.state)
        if key not in self.states:
            if len(self.states) == MAX_REMEMBERED:
                self.states.clear()
            self.states[key] = self._translate_state(*key)
        renaming = self.renaming
        line = msgspec.structs.replace(line, state=self.states[key])
        if line.event == "timeout" and line.name:
            line.name = self._rename_timer(line.name)
        elif line.sender is None and line.step != 1:
            line.event = renaming.requests.get(line.event, line.event)
        if renaming.values:
            line.arguments = self._rename_values(line.arguments, 0)
            line.message = self._rename_values(line.message, 1)
            line.sent = tuple((*item[:3], self._rename_values(item[3], 1)) for item in line.sent)
        return line

    def _translate_state(self, name: Name, raw: bytes) -> msgspec.Raw:
        own, mixed = self.own.kinds[name.kind], self.mixed.kinds[name.kind]
        held = parse_state(self.own, name.kind, raw)
        at_first = process_at_first(self.mixed, name)
        values = {item.name: _to_json(value, {}) for item, value in zip(mixed.variables, at_first.values, strict=True)}
        for variable, value in zip(own.variables, held.values, strict=True):
            values[self._rename_variable(variable)] = _to_json(value, self.renaming.values)
        if self.runs[0] in values:  # The variable is absent if both specs are the same for this process type.
            values[self.runs[0]] = self.runs[1]
        armed = (timer.node_name for timer in list_timers(self.own, name.kind) if timer.is_armed(held))
        values["armed"] = [self._rename_timer(timer) for timer in armed]
        return msgspec.Raw(msgspec.json.encode(values))

    def _rename_timer(self, name: str) -> str:
        timer, bracket, index = name.partition("[")
        return self.renaming.timers.get(timer, timer) + bracket + index

    def _rename_variable(self, variable: Variable) -> str:
        if variable.arms is not None:
            return name_armed_variable(self._rename_timer(variable.arms))
        declared = variable.name if variable.part is None else variable.part.of
        return self.renaming.values.get(declared, declared) + variable.name.removeprefix(declared)

    def _rename_values(self, raw: msgspec.Raw, first: int) -> msgspec.Raw:
        """Rename the enumeration values in a JSON list, starting at index `first`."""
        decoded = msgspec.json.decode(raw) if raw else None
        if not isinstance(decoded, list):
            return raw
        return msgspec.Raw(msgspec.json.encode([*decoded[:first], *_to_json(decoded[first:], self.renaming.values)]))


def _to_json(value: Value | list[Any], words: Mapping[str, str]) -> Any:
    if isinstance(value, frozenset | tuple | list):
        return [_to_json(item, words) for item in value]
    return words.get(value, value) if isinstance(value, str) else value


def build_sides(cluster: MixedCluster, sizes: tuple[int, ...], founders: frozenset[int] | None) -> tuple[Side, Side]:
    """Return the old and the new version. `sizes` follows the order of the new spec's process types."""
    succession, names = cluster.succession, cluster.names
    by_kind = {kind.name: size for kind, size in zip(succession.new.kinds, sizes, strict=True)}
    mixed = build_cluster_model(cluster.protocol, sizes, founders)
    old = build_cluster_model(succession.old, tuple(by_kind[kind.name] for kind in succession.old.kinds), founders)
    return (
        Side(old, mixed, (names.runs, names.old), cluster.renaming),
        Side(build_cluster_model(succession.new, sizes, founders), mixed, (names.runs, names.new), Renaming()),
    )


def map_switch_actions(cluster: MixedCluster) -> dict[str, str]:
    """Map each process type that switches specs to its switching action."""
    kinds = cluster.protocol.kinds
    changing = (kind.name for kind in kinds if any(item.name == cluster.names.runs for item in kind.variables))
    return {kind: name_switch_action(kind, several=len(kinds) > 1) for kind in changing}


def merge_versions(cluster: MixedCluster, traces: Traces) -> Traces:
    """Translate traces recorded with either spec to the mixed-cluster spec. Raises InvalidTraceError."""
    old, new = build_sides(cluster, traces.sizes, traces.founders)

    def translate(history: History) -> History:
        runs, log = [], make_log(traces.storage, LINES)
        for run in history.runs:
            side = old if run.of_other else new
            runs.append(translated := replace(run, log=log))
            try:
                for line in run.iter_steps():
                    translated.append(side.translate_line(history.process, line))
            except InvalidValueError as error:
                raise InvalidTraceError(history.file, run.line_of(translated.length), str(error)) from None
        return replace(history, runs=tuple(runs))

    return replace(traces, histories=tuple(map(translate, traces.histories)), changes=map_switch_actions(cluster))
