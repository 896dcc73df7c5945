"""Find fair counterexamples in which a process crashes permanently and the others never reach the goal.

The others' terms grow without limit above that of the crashed process, and their messages to it stay in flight, so the
exhaustive search ends at a bound. If recovery is not assumed to be fair, this module explores from a few states in
which a process is down and stays down. It drops the messages to that process and ignores its counters, which nothing
reads (see `modelcheck.liveness.models.crashed_counters`). A lasso is accepted only if the reference semantics confirms
it by repeating its cycle (see `modelcheck.liveness.counterexamples.replay`).
"""

import time
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field, replace
from itertools import pairwise
from operator import add

import numpy as np

from oneleader.modelcheck.analysis.shiftable_numbers import Epoch, lower_epochs, sum_offsets
from oneleader.modelcheck.liveness.counterexamples.dead_ends import replay_in_checked_model
from oneleader.modelcheck.liveness.counterexamples.replay import confirm_violation
from oneleader.modelcheck.liveness.counterexamples.violations import describe_lasso, measure_epoch_increases
from oneleader.modelcheck.liveness.errors import InvalidCounterexampleError
from oneleader.modelcheck.liveness.graphs.fair_scc import (
    BEYOND,
    WAITS,
    Edges,
    build_subgraph,
    find_fair_cycle,
    find_reachable,
    iter_fair_sets,
)
from oneleader.modelcheck.liveness.graphs.fairness_sets import build_fairness_sets
from oneleader.modelcheck.liveness.models.crashed_counters import (
    find_unread_processes,
    iter_message_counters,
    iter_process_counters,
    normalize_crashed_counters,
)
from oneleader.modelcheck.liveness.models.live_messages import LiveMessages
from oneleader.modelcheck.liveness.models.model_preparation import list_subjects, raise_caps
from oneleader.modelcheck.liveness.models.phases import Phase
from oneleader.modelcheck.liveness.reference import recovers as reference
from oneleader.modelcheck.native.states.labels import Action, ActionKind, action_of
from oneleader.modelcheck.semantics.evaluate import build_property_scope, evaluate
from oneleader.modelcheck.semantics.model import Model, Name, State, Successor
from oneleader.modelcheck.semantics.reference import process_state
from oneleader.modelcheck.traces.trace import Trace
from oneleader.spec.fairness import ActionClass, Fairness

MAX_STATES = 500
"""The maximum number of states to explore from one state in which a process is down."""


def may_stay_down(fairness: Fairness) -> bool:
    return fairness.calm and all(promise.what is not ActionClass.RECOVERY for promise in fairness.promises)


def count_down_processes(model: Model, state: State) -> int:
    """Return the number of processes that are down, or 0 if all of them are."""
    up = [process_state(model, state, name).up for names in model.names for name in names]
    return up.count(False) if any(up) else 0


def extend_with_permanent_crash(
    model: Model, prepared: Model, epochs: Sequence[Epoch], fairness: Fairness, taken: Sequence[Successor], until: float
) -> Trace | None:
    """Extend `taken` to a fair run in which the crashed processes stay down and the goal never holds.

    Return None if no such run is found before the deadline `until`.
    """
    state = taken[-1].state if taken else None
    (claim,) = prepared.protocol.properties
    assert claim.then is not None
    if state is None or not (down := find_unread_processes(prepared, epochs, [state])):
        return None
    subjects = list_subjects(prepared, claim)
    for number, subject in enumerate(subjects):
        scope = build_property_scope(prepared, state, subject)
        if not evaluate(claim.expression, scope) or evaluate(claim.then, scope):
            continue
        suffix = _CrashedSuffix(prepared, epochs, fairness, down, subject)
        if not suffix.explore(state, until):
            continue
        steps = suffix.find_lasso()
        if steps is None:
            continue
        way, walk = steps
        try:
            all_steps = [*taken, *suffix.replay_steps(state, (*way, *walk))]
            loop = len(all_steps) - len(walk)
            top = _raise_bounds(prepared, len(all_steps))
            violation = describe_lasso(
                top, all_steps, loop, measure_epoch_increases(top, epochs, all_steps, loop), fairness, number
            )
            run = replay_in_checked_model(replace(model, caps=top.caps), all_steps)
            trace = replace(run, violation=violation, loop=loop if walk else None)
            confirm_violation(trace, claim)
        except InvalidCounterexampleError:
            continue
        return trace
    return None


def _raise_bounds(prepared: Model, more: int) -> Model:
    """Return the model with bounds that `more` steps cannot reach."""
    return replace(prepared, caps=raise_caps(prepared, more * (1 + sum_offsets(prepared.protocol))), lower=None)


Step = tuple[Action, int]
"""An action and the index of the state that it leads to."""


@dataclass
class _CrashedSuffix:
    """The graph of normalized states that follow a state while some processes stay down."""

    model: Model
    epochs: Sequence[Epoch]
    fairness: Fairness
    down: frozenset[Name]
    subject: Name | None
    numbers: dict[State, int] = field(default_factory=dict)
    rows: list[tuple[int, int, int, int]] = field(default_factory=list)
    actions: dict[Action, int] = field(default_factory=dict)

    def __post_init__(self) -> None:
        self.live = LiveMessages(self.model)
        self.roomy = _raise_bounds(self.model, 2)

    def explore(self, start: State, until: float) -> bool:
        """Explore the graph from `start`, and return whether it is complete."""
        first, _ = self._normalize(start)
        if first is None:
            return False
        states = [first]
        self.numbers[first] = 0
        for index, state in enumerate(states):  # the list grows during the loop
            if len(states) > MAX_STATES or time.monotonic() > until:
                return False
            steps = list(self._steps(self.roomy, state))
            busy = self.fairness.apart and any(
                action_of(self.model, successor.step).sort is ActionKind.DELIVER for successor in steps
            )
            for successor in steps:
                action = action_of(self.model, successor.step)
                normalized, by = (
                    (None, ()) if successor.state is None or successor.beyond else self._normalize(successor.state)
                )
                shifts = sum(1 << which for which, amount in enumerate(by) if amount)
                if normalized == state and not shifts:
                    continue
                waits = busy and action.sort is ActionKind.TIMEOUT
                if normalized is not None and not waits and normalized not in self.numbers:
                    self.numbers[normalized] = len(states)
                    states.append(normalized)
                if waits:
                    target = WAITS
                elif normalized is None:
                    target = BEYOND
                else:
                    target = self.numbers[normalized]
                self.rows.append((index, target, self.actions.setdefault(action, len(self.actions)), shifts))
        return True

    def find_lasso(self) -> tuple[list[Step], list[Step]] | None:
        """Return the stem and the cycle of a fair lasso that never reaches the goal, or None if there is none."""
        rows = np.array(self.rows, np.uint32).reshape(-1, 4)
        waits = rows[:, 1] == WAITS
        origin, target, action, shifts = rows[~waits].T
        edges = Edges(len(self.numbers), origin, target, action, shifts, (rows[waits, 0], rows[waits, 2]))
        (claim,) = self.model.protocol.properties
        assert claim.then is not None
        missing = np.array(
            [not evaluate(claim.then, build_property_scope(self.model, s, self.subject)) for s in self.numbers]
        )
        first = np.zeros(len(missing), np.bool_)
        first[0] = True
        pending = find_reachable(edges, first, missing)
        named = list(self.actions)
        promises = build_fairness_sets(self.model, named, self.epochs, self.fairness)
        for members in iter_fair_sets(edges, pending, promises):
            ways = build_subgraph(edges, pending)
            way = ways.find_shortest_path(0, members)
            assert way is not None
            steps = [
                next((named[action], after) for action, after, _ in ways.steps(source) if after == destination)
                for source, destination in pairwise(way)
            ]
            return steps, [
                (named[action], after) for action, after in find_fair_cycle(edges, members, promises, way[-1])
            ]
        return None

    def replay_steps(self, state: State, wanted: Sequence[Step]) -> Iterator[Successor]:
        """Yield the wanted steps with their actual, unnormalized counters, or raise `InvalidCounterexampleError`."""
        named = list(self.numbers)
        roomy = _raise_bounds(self.model, len(wanted) + 1)
        ahead = self._normalize(state)[1]
        for action, number in wanted:
            for successor in self._steps(roomy, state):
                after = successor.state
                if after is None or replace(action_of(self.model, successor.step), arguments=()) != replace(
                    action, arguments=()
                ):
                    continue
                lower = lower_epochs(
                    self.roomy,
                    normalize_crashed_counters(self.model, after, self.epochs, self.down),
                    self.epochs,
                    ahead,
                )
                settled, by = (None, ()) if lower is None else self._normalize(lower)
                if settled == named[number]:
                    yield successor
                    state = after
                    ahead = tuple(map(add, ahead, by))
                    break
            else:
                raise InvalidCounterexampleError("a step cannot be taken with the actual, unnormalised numbers")

    def _steps(self, model: Model, state: State) -> Iterator[Successor]:
        return reference.iter_stable_steps(model, state, Phase.LEFT)

    def _normalize(self, state: State) -> tuple[State | None, tuple[int, ...]]:
        """Normalize a state for the processes that are up, and return it with the amount that each epoch was lowered.

        The state is None if its counters are too far apart.
        """
        state = normalize_crashed_counters(self.model, state, self.epochs, self.down)
        packets = frozenset(packet for packet in state.packets if packet.receiver not in self.down)
        state = self.live.drop_dead_messages(state._replace(packets=packets))
        least = tuple(min(self._list_counters(state, epoch)) for epoch in self.epochs)
        return lower_epochs(self.model, state, self.epochs, least), least

    def _list_counters(self, state: State, epoch: Epoch) -> Iterator[int]:
        yield from iter_process_counters(self.model, state, epoch)
        for packet in state.packets:
            yield from iter_message_counters(packet, epoch)
