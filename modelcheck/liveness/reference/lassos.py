"""Extract a counterexample to `leads_to` from the state graphs of the reference semantics."""

from collections.abc import Container
from typing import NamedTuple

from oneleader.modelcheck.liveness.models.fairness_strength import strength_of
from oneleader.modelcheck.liveness.models.model_preparation import get_initial_state, list_subjects
from oneleader.modelcheck.liveness.reference.leads_to import (
    StateGraphs,
    find_pending_states,
    find_satisfying_states,
    iter_fair_sets,
)
from oneleader.modelcheck.native.states.labels import TICK, Action, ActionKind, action_of
from oneleader.modelcheck.semantics.model import State, Successor
from oneleader.spec.fairness import Fairness, Strength
from oneleader.spec.protocol import Property

_TICK = Action(ActionKind.FAULT, TICK)


class FairRun(NamedTuple):
    """A run that repeats `cycle` forever, or stops if that is empty. `subject` is the index of the failing process."""

    stem: list[Successor]
    cycle: list[Successor]
    subject: int


class _Position(NamedTuple):
    """A state of a run, with whether the premise awaits the goal, and whether faults have stopped."""

    state: State
    is_pending: bool
    is_calm: bool


def find_fair_run(graphs: StateGraphs, claim: Property, fairness: Fairness) -> FairRun:
    """Return a fair run that violates the property. There must be one."""
    assert claim.then is not None
    for number, subject in enumerate(list_subjects(graphs.model, claim)):
        premise, goal = (find_satisfying_states(graphs, part, subject) for part in (claim.expression, claim.then))
        fair_sets = list(iter_fair_sets(graphs, find_pending_states(graphs, premise, goal), fairness))
        if fair_sets:
            stem, start = _find_stem(graphs, premise, goal, set().union(*fair_sets))
            members = next(members for members in fair_sets if start in members)
            return FairRun(stem, _find_cycle(graphs, members, start, fairness), number)
    raise AssertionError("no fair run violates the property")


def _find_stem(
    graphs: StateGraphs, premise: set[State], goal: set[State], targets: set[State]
) -> tuple[list[Successor], State]:
    """Return a shortest run to one of the targets in which the premise still awaits the goal, and its last state."""

    def enter(state: State, was_pending: bool, is_calm: bool) -> _Position:
        return _Position(state, (was_pending or state in premise) and state not in goal, is_calm)

    waiting = [enter(get_initial_state(graphs.model), False, False)]
    parents: dict[_Position, tuple[_Position, Successor] | None] = {waiting[0]: None}
    for position in waiting:
        if position.is_pending and position.state in targets:
            steps, current = [], position
            while (parent := parents[current]) is not None:
                current, step = parent
                steps.append(step)
            return steps[::-1], position.state
        for is_calm in (True,) if position.is_calm else (False, True):
            for _, after, edge in (graphs.steps if is_calm else graphs.faulty).out_edges(position.state, data=True):
                if isinstance(after, State) and "successor" in edge:
                    following = enter(after, position.is_pending, is_calm)
                    if following not in parents:
                        parents[following] = position, edge["successor"]
                        waiting.append(following)
    raise AssertionError("no path leads to a state that was reached")


def _find_cycle(graphs: StateGraphs, members: set[State], start: State, fairness: Fairness) -> list[Successor]:
    """Return a cycle from `start` within a fair set, in which time passes and no fair action is neglected."""
    cycle: list[Successor] = []
    visited, taken = [start], set[Action]()

    def follow(path: list[Successor]) -> None:
        for step in path:
            assert step.state is not None
            visited.append(step.state)
            taken.add(action_of(graphs.model, step.step))
        cycle.extend(path)

    def find_owed_actions() -> set[Action]:
        enabled = [_list_enabled_actions(graphs, state) for state in visited]
        due = [actions | graphs.waiting.get(state, set()) for state, actions in zip(visited, enabled, strict=True)]
        owed = {
            action
            for action in set().union(*enabled)
            if (strength := strength_of(graphs.model, fairness, action)) is Strength.STRONG
            or (strength is Strength.WEAK and all(action in actions for actions in due))
        }
        if graphs.model.protocol.clocks is not None:
            owed.add(_TICK)
        if any("successor" not in edge for _, _, edge in graphs.steps.out_edges(visited, data=True)):
            owed.discard(_TICK)  # Time passes in one of the states without changing it.
        return owed - taken

    while owed := find_owed_actions():
        action = min(owed, key=repr)
        edges = [
            (state, edge)
            for state, after, edge in graphs.steps.out_edges(members, data=True)
            if after in members and edge["action"] == action
        ]
        if edges:
            follow(_find_path(graphs, members, visited[-1], members.intersection(state for state, _ in edges)))
            follow([edge["successor"] for state, edge in edges if state == visited[-1] and "successor" in edge][:1])
        else:  # The fairness is weak, and the set has a state in which the action is not due.
            free = {
                state
                for state in members
                if action not in _list_enabled_actions(graphs, state) | graphs.waiting.get(state, set())
            }
            follow(_find_path(graphs, members, visited[-1], free))
        if not find_owed_actions():
            follow(_find_path(graphs, members, visited[-1], {start}))
    return cycle


def _list_enabled_actions(graphs: StateGraphs, state: State) -> set[Action]:
    return {edge["action"] for _, _, edge in graphs.steps.out_edges(state, data=True)}


def _find_path(graphs: StateGraphs, members: set[State], start: State, targets: Container[State]) -> list[Successor]:
    """Return a shortest path within a strongly connected set."""
    paths: dict[State, list[Successor]] = {start: []}
    waiting = [start]
    for state in waiting:
        if state in targets:
            return paths[state]
        for _, after, edge in graphs.steps.out_edges(state, data=True):
            if isinstance(after, State) and after in members and after not in paths:
                paths[after] = [*paths[state], edge["successor"]]
                waiting.append(after)
    raise AssertionError("the set is not strongly connected")
