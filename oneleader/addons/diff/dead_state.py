"""Dead variables and dead messages of one of the compared protocols.

A variable is dead if it is overwritten before it is read, and a message is dead if it can no longer have an effect.
Neither is observable, so pairs of states that differ only in them are merged.
"""

from collections import deque
from dataclasses import replace
from functools import cached_property

from oneleader.modelcheck.analysis.budget import BudgetExceededError
from oneleader.modelcheck.analysis.dead_messages import DeadMessages, find_dead_messages
from oneleader.modelcheck.analysis.dead_variables import DeadVariable, find_always_armed_timers, find_dead_variables
from oneleader.modelcheck.analysis.reductions import rekey_dead_messages
from oneleader.modelcheck.semantics.model import Model, Name, Packet, ProcessState, State
from oneleader.modelcheck.semantics.reference import process_at_first, process_state
from oneleader.spec.immutable import immutable


@immutable
class DeadStateAnalysis:
    """The dead-state analysis of one model.

    `messages` has an entry for each process type that could be analysed; all messages to other types count as live.
    `armed` holds the timers that are armed whenever their process is up.
    """

    model: Model
    variables: tuple[DeadVariable, ...] = ()
    messages: tuple[DeadMessages, ...] = ()
    armed: frozenset[tuple[str, str]] = frozenset()

    @cached_property
    def _rules(self) -> dict[str, tuple[DeadVariable, ...]]:
        kinds = (kind.name for kind in self.model.protocol.kinds)
        return {kind: tuple(rule for rule in self.variables if rule.kind == kind) for kind in kinds}

    @cached_property
    def _tables(self) -> dict[str, DeadMessages]:
        return {table.kind: table for table in self.messages}

    def reset_dead_variables(self, kind: str, process: ProcessState) -> ProcessState:
        """Return the process with each dead variable reset to its initial value."""
        index = self.model.variable_index
        first = process_at_first(self.model, Name(kind, 0))
        values = list(process.values)
        for rule in self._rules[kind]:
            if process.values[index[kind, rule.control]] in rule.values:
                at = index[kind, rule.variable]
                values[at] = first.values[at]
        return process._replace(values=tuple(values))

    def is_dead(self, packet: Packet, state: State) -> bool:
        """Return whether a message can no longer affect its receiver."""
        table = self._tables.get(packet.receiver.kind)
        if table is None:
            return False
        process = self.reset_dead_variables(packet.receiver.kind, process_state(self.model, state, packet.receiver))
        local = tuple(process.values[self.model.variable_index[table.kind, name]] for name in table.variables)
        return packet in table.dead.get((packet.receiver.number, local), frozenset())


_recent_analyses: deque[tuple[frozenset[tuple[str, str]], DeadStateAnalysis]] = deque(maxlen=8)
"""An LRU cache of analyses, because one spec is compared with many mutants. Models are not hashable."""


def analyze_dead_state(model: Model, seen: frozenset[tuple[str, str]]) -> DeadStateAnalysis:
    """Return the dead-state analysis of a model. Variables in `seen` are observable and so never dead."""
    cached = next((entry for entry in _recent_analyses if entry[0] == seen and entry[1].model == model), None)
    if cached is not None:
        _recent_analyses.remove(cached)
    _recent_analyses.append(cached or (seen, _analyse(model, seen)))
    return replace(_recent_analyses[-1][1], model=model)


def _analyse(model: Model, seen: frozenset[tuple[str, str]]) -> DeadStateAnalysis:
    try:
        variables = tuple(rule for rule in find_dead_variables(model) if (rule.kind, rule.variable) not in seen)
        armed = find_always_armed_timers(model)
    except BudgetExceededError:
        variables = ()
        armed = frozenset()
    tables = find_dead_messages(model, covers=False)
    messages = tuple(rekey_dead_messages(model, table, variables) for table in tables if not table.left_out)
    return DeadStateAnalysis(model, variables, messages, armed)
