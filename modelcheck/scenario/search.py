"""Find a run from a given state to a condition, with the reference semantics.

A breadth-first search of all steps finds the shortest run, but an election among five nodes is already too deep for it.
A focused search tries only the runs in which a process that the condition reads takes a step, or another process works
towards a message that such a process receives at once. It keeps only the first run to each situation of the
processes in the condition, so its result need not be the shortest.
"""

from collections import deque
from collections.abc import Iterator
from dataclasses import replace
from enum import Enum, auto
from itertools import chain
from typing import NamedTuple

from oneleader.modelcheck.base.budgets import CONDITION_SEARCH_STEPS, FIRST_CONDITION_SEARCH_STEPS
from oneleader.modelcheck.semantics.evaluate import build_property_scope, evaluate, make_reader
from oneleader.modelcheck.semantics.model import Model, Name, Packet, State, Step, StepKind, Successor
from oneleader.modelcheck.semantics.reference import process_state
from oneleader.modelcheck.traces.step_cache import StepCache
from oneleader.spec import protocol as ir
from oneleader.spec.analysis.conditions import conjuncts
from oneleader.spec.traversal import find_nodes, walk_with_callees
from oneleader.spec.types import ProcessType, Value


class NoRun(Enum):
    UNREACHABLE = auto()
    UNREACHABLE_WITH_ERRORS = auto()
    OVER_BUDGET = auto()


class Continuation(NamedTuple):
    steps: tuple[Successor, ...]
    is_shortest: bool


class _Position(NamedTuple):
    """A state of a search.

    Attributes:
        helper: The process that is working towards a message, if any.
        offered: The new messages of its last step.
        origin: The state in which it began.
    """

    state: State
    helper: Name | None = None
    offered: tuple[Packet, ...] = ()
    origin: State | None = None


def reach_condition(model: Model, start: State, condition: ir.Property) -> Continuation | NoRun:
    """Return the steps to a state in which a `reachable` property is true. None of them causes a runtime error."""
    search = _ConditionSearch(model, start, condition)
    result = search.run(FIRST_CONDITION_SEARCH_STEPS, is_focused=False)
    if result is not NoRun.OVER_BUDGET:
        return result
    result = search.run(CONDITION_SEARCH_STEPS, is_focused=True)
    if result is NoRun.OVER_BUDGET:  # An input that can always be called multiplies the states of every process.
        result = search.run(CONDITION_SEARCH_STEPS, is_focused=True, calls_inputs=False)
    return search.run(CONDITION_SEARCH_STEPS, is_focused=False) if isinstance(result, NoRun) else result


class _ConditionSearch:
    def __init__(self, model: Model, start: State, condition: ir.Property) -> None:
        self._model = model
        self._start = start
        self._cache = StepCache(model)
        self._everyone = tuple(chain(*model.names))
        self._conjuncts = tuple(conjuncts(condition.expression))
        self._selves = (None,) if condition.about is None else model.names[model.kind_index[condition.about]]
        nodes = walk_with_callees(model.protocol, condition.expression)
        self._reads_messages = any(isinstance(node, ir.MessageQuantification) for node in nodes)
        self._named = frozenset(
            Name(node.type.kind, node.value)
            for node in find_nodes(condition.expression, ir.Constant)
            if isinstance(node.type, ProcessType)
        )
        self._targets: dict[object, tuple[Name, ...]] = {}
        self._has_errors = False

    def run(self, budget: int, *, is_focused: bool, calls_inputs: bool = True) -> Continuation | NoRun:
        if not self._find_targets(self._start):
            return Continuation((), True)
        limit = self._cache.cost + budget
        queue: deque[tuple[_Position, tuple[Successor, ...]]] = deque([(_Position(self._start), ())])
        seen: set[object] = set()
        while queue and self._cache.cost < limit:
            position, steps = queue.popleft()
            for step, after in self._iter_focused(position) if is_focused else self._iter_all(position.state):
                if step.step.kind is StepKind.INPUT and not calls_inputs:
                    continue
                if after.helper is None and not self._find_targets(after.state):
                    return Continuation((*steps, step), not is_focused)
                if (key := self._abstract(after) if is_focused else after.state) not in seen:
                    seen.add(key)
                    queue.append((after, (*steps, step)))
        if queue:
            return NoRun.OVER_BUDGET
        return NoRun.UNREACHABLE_WITH_ERRORS if self._has_errors else NoRun.UNREACHABLE

    def _abstract(self, position: _Position) -> object:
        """Return what the focused search distinguishes in a position."""
        state, helper, offered, origin = position
        if self._model.protocol.clocks is not None:  # Any process can keep time from passing.
            return state, helper, offered
        if helper is not None:
            return origin, helper, process_state(self._model, state, helper), offered, state.links
        watched = self._named.union(self._find_targets(state))
        sent = frozenset([packet for packet in state.packets if packet.sender in watched])
        return frozenset((name, process_state(self._model, state, name)) for name in watched), sent, state.links

    def _iter_all(self, state: State) -> Iterator[tuple[Successor, _Position]]:
        own = (step for name in self._everyone for step in self._cache.list_process_steps(state, name))
        for step in chain(own, self._cache.list_environment_steps(state)):
            self._has_errors |= step.failure is not None
            if step.state is not None:
                yield step, _Position(step.state)

    def _iter_focused(self, position: _Position) -> Iterator[tuple[Successor, _Position]]:
        state, helper, offered, origin = position
        targets = self._find_targets(origin or state)
        for name in self._everyone if helper is None else (helper,):
            for step in self._cache.list_process_steps(state, name):
                if step.state is not None and name in targets:
                    yield step, _Position(step.state)
                elif step.state is not None:
                    new = tuple(item for item in step.sent if item.receiver in targets and item not in state.packets)
                    yield step, _Position(step.state, name, new, origin or state)
        for packet in offered:
            for step in self._cache.list_process_steps(state, packet.receiver):
                if step.state is not None and step.step.packet == packet:
                    yield step, _Position(step.state)
        if self._model.protocol.clocks is not None:
            tick = self._cache.take(state, Step(StepKind.TICK))
            if tick is not None and tick.state is not None:
                yield tick, _Position(tick.state)

    def _find_targets(self, state: State) -> tuple[Name, ...]:
        """Return the processes that the first false conjunct reads, or none if the condition is true."""
        key = state if self._reads_messages else (state.processes, state.led)
        if (targets := self._targets.get(key)) is None:
            targets = self._targets[key] = self._evaluate(state)
        return targets

    def _evaluate(self, state: State) -> tuple[Name, ...]:
        read = make_reader(self._model, state)
        targets: set[Name] = set()
        owners: set[Name] = set()

        def record(name: Name, variable: str) -> Value:
            owners.add(name)
            return read(name, variable)

        for me in self._selves:
            scope = replace(build_property_scope(self._model, state, me), read=record)
            for conjunct in self._conjuncts:
                owners.clear()
                if not evaluate(conjunct, scope):
                    targets.update(owners or self._everyone)
                    break
            else:
                return ()
        return tuple(targets)
