"""A simple, slow reference implementation of `recovers ... within`, on the reference semantics.

It is a fixed-point iteration: after `k` rounds, `late` holds the states from which `k` ticks can pass without the goal.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from oneleader.modelcheck.liveness.phases import Phase
from oneleader.modelcheck.liveness.reference_recovers import (
    VisitCallback,
    crash_and_heal,
    find_ancestors,
    find_reachable_states,
    holds,
    ignore_progress,
    is_asked,
    iter_stable_steps,
)
from oneleader.modelcheck.semantics.model import Model, Name, State, StepKind
from oneleader.modelcheck.semantics.reference import advance_clocks
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Property

OWED = frozenset((StepKind.DELIVER, StepKind.TIMEOUT))
"""The kinds of step that are forced by time, and need no fairness assumption."""


def is_of_a_link(bound: str) -> bool:
    return bound.startswith("channel <= ")


def iter_fault_free_steps(model: Model, state: State) -> Iterator[tuple[State | None, StepKind]]:
    """Yield the fault-free successors of a state with their step kinds, including a tick that changes nothing.

    The successor is None if the step exceeds the bound of a variable. A step that would overfill a link is omitted,
    because it waits until a message on that link has been delivered.
    """
    clocks = model.protocol.clocks
    assert clocks is not None
    if advance_clocks(model, state, clocks) == state:
        yield state, StepKind.TICK
    for successor in iter_stable_steps(model, state, Phase.LEFT):
        if successor.beyond is None:
            yield successor.state, successor.step.kind
        elif not is_of_a_link(successor.beyond):
            yield None, successor.step.kind


@immutable
class WorstCaseDelay:
    """The worst-case time to reach a goal.

    Attributes:
        ticks: The maximum number of ticks before the goal holds, or None if it may never hold.
        asked: The number of start states.
        waiting: The number of start states in which the goal does not hold yet.
        states: The number of states explored.
        never: The number of start states from which the goal may never hold.
        cut: The number of other start states from which a run first hits one of `bounds`, or no run reaches the goal.
        held_up: The number of start states from which a timelock can occur before the goal.
    """

    ticks: int | None
    asked: int
    waiting: int
    states: int
    never: int
    cut: int
    bounds: frozenset[str]
    held_up: int


def compute_worst_case_delay(
    model: Model, claim: Property, groups: Sequence[Sequence[Name]] = ((),), watched: VisitCallback = ignore_progress
) -> WorstCaseDelay:
    asked = {
        crash_and_heal(model, state, gone)
        for state in find_reachable_states(model, watched)
        for gone in groups
        if is_asked(model, claim, state, gone)
    }
    ahead: dict[State, list[State]] = {}
    ticks: dict[State, list[State]] = {}
    owed: dict[State, list[State]] = {}
    goals = set[State]()
    cut = set[State]()
    bounds = set[str]()
    waiting = list(asked)
    while waiting:
        state = waiting.pop()
        if state in ahead:
            continue
        watched()
        ahead[state], ticks[state], owed[state] = [], [], []
        if holds(model, claim, claim.expression, state):
            goals.add(state)
            continue
        for after, kind in iter_fault_free_steps(model, state):
            if after is None:
                cut.add(state)
                beyond = (item.beyond for item in iter_stable_steps(model, state, Phase.LEFT))
                bounds |= {name for name in beyond if name is not None and not is_of_a_link(name)}
            else:
                (ticks if kind is StepKind.TICK else ahead)[state].append(after)
                if kind in OWED:
                    owed[state].append(after)
                waiting.append(after)
    everywhere = {state: [*ahead[state], *ticks[state]] for state in ahead}
    unknown = find_ancestors(everywhere, cut) | (set(ahead) - find_ancestors(everywhere, goals))
    late, passed = set(ahead) - goals, 0
    while late & asked:
        # Find the states that reach, without a tick, a tick into a state from the previous round.
        following = late if passed else set(ahead)
        longer = find_ancestors(ahead, {item for item, after in ticks.items() if following & set(after)})
        if passed and longer == late:
            break
        if not longer & asked:
            late = set()
            break
        late, passed = longer, passed + 1
    never = late & asked
    moving = find_ancestors(owed, goals | cut | {state for state, after in ticks.items() if after})
    held_up = find_ancestors(everywhere, set(ahead) - moving)
    return WorstCaseDelay(
        None if never else passed,
        len(asked),
        len(asked - goals),
        len(ahead),
        len(never),
        len((unknown & asked) - never),
        frozenset(bounds),
        len((held_up & asked) - never),
    )
