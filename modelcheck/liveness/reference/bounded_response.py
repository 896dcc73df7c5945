"""A simple, slow reference implementation of deadlines, on the reference semantics.

It is a fixed-point iteration: after `k` rounds, `late` holds the states from which `k` ticks can pass without the goal.
"""

from collections.abc import Iterator, Sequence

from oneleader.modelcheck.liveness.models.model_preparation import is_channel_bound
from oneleader.modelcheck.liveness.models.phases import Phase
from oneleader.modelcheck.liveness.reference.recovers import (
    VisitCallback,
    crash_and_heal,
    find_ancestors,
    find_reachable_states,
    holds,
    ignore_progress,
    is_covered_state,
    iter_stable_steps,
)
from oneleader.modelcheck.semantics.evaluate import build_property_scope, evaluate
from oneleader.modelcheck.semantics.model import Model, Name, State, StepKind
from oneleader.modelcheck.semantics.reference import advance_clocks
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Expression, Property

FORCED_STEPS = frozenset((StepKind.DELIVER, StepKind.TIMEOUT))
"""The kinds of step that are forced by time, and need no fairness assumption."""


def iter_fault_free_steps(model: Model, state: State) -> Iterator[tuple[State | None, StepKind, str | None]]:
    """Yield the fault-free successors of a state with their step kinds, including a tick that changes nothing.

    The third item is the bound that the step exceeds, if any.
    """
    clocks = model.protocol.clocks
    assert clocks is not None
    if advance_clocks(model, state, clocks) == state:
        yield state, StepKind.TICK, None
    for successor in iter_stable_steps(model, state, Phase.LEFT):
        yield successor.state, successor.step.kind, successor.beyond


@immutable
class WorstCaseDelay:
    """The worst-case time to reach a goal.

    Attributes:
        ticks: The maximum number of ticks before the goal holds, or None if it may never hold.
        start_states: The number of start states.
        waiting_states: The number of start states in which the goal does not hold yet.
        states: The number of states explored.
        failing_states: The number of start states from which the goal may never hold.
        blocked_states: The number of other start states from which a run first hits the bound of a variable, or no
            run reaches the goal.
        bounds: The bounds that blocked steps, including those of links.
        timelocked_states: The number of start states from which a timelock can occur before the goal.
        fills_link_early: Whether a full link has blocked a step before faults stop.
    """

    ticks: int | None
    start_states: int
    waiting_states: int
    states: int
    failing_states: int
    blocked_states: int
    bounds: frozenset[str]
    timelocked_states: int
    fills_link_early: bool


def compute_worst_case_delay(
    model: Model,
    claim: Property,
    groups: Sequence[Sequence[Name]] = ((),),
    on_visit: VisitCallback = ignore_progress,
    subject: Name | None = None,
) -> WorstCaseDelay:
    """Return the worst case. For a `leads_to`, that starts from the states in which the `subject` has its left side."""

    def is_true(condition: Expression, state: State) -> bool:
        if claim.then is None:
            return holds(model, claim, condition, state)
        return bool(evaluate(condition, build_property_scope(model, state, subject)))

    early_bounds = set[str]()
    asked = {
        crash_and_heal(model, state, gone)
        for state in find_reachable_states(model, on_visit, early_bounds)
        for gone in groups
        if is_covered_state(model, claim, state, gone) and (claim.then is None or is_true(claim.expression, state))
    }
    successors: dict[State, list[State]] = {}
    ticks: dict[State, list[State]] = {}
    owed: dict[State, list[State]] = {}
    goals = set[State]()
    cut = set[State]()
    bounds = set[str]()
    waiting = list(asked)
    while waiting:
        state = waiting.pop()
        if state in successors:
            continue
        on_visit()
        successors[state], ticks[state], owed[state] = [], [], []
        if is_true(claim.then or claim.expression, state):
            goals.add(state)
            continue
        for after, kind, bound in iter_fault_free_steps(model, state):
            if bound is not None:
                bounds.add(bound)
                if not is_channel_bound(bound):  # Otherwise the step waits until the link has delivered a message.
                    cut.add(state)
            elif after is not None:
                (ticks if kind is StepKind.TICK else successors)[state].append(after)
                if kind in FORCED_STEPS:
                    owed[state].append(after)
                waiting.append(after)
    everywhere = {state: [*successors[state], *ticks[state]] for state in successors}
    unknown = find_ancestors(everywhere, cut) | (set(successors) - find_ancestors(everywhere, goals))
    late, passed = set(successors) - goals, 0
    while late & asked:
        # Find the states that reach, without a tick, a tick into a state from the previous round.
        following = late if passed else set(successors)
        longer = find_ancestors(successors, {item for item, after in ticks.items() if following & set(after)})
        if passed and longer == late:
            break
        if not longer & asked:
            late = set()
            break
        late, passed = longer, passed + 1
    never = late & asked
    moving = find_ancestors(owed, goals | cut | {state for state, after in ticks.items() if after})
    held_up = find_ancestors(everywhere, set(successors) - moving)
    return WorstCaseDelay(
        None if never else passed,
        len(asked),
        len(asked - goals),
        len(successors),
        len(never),
        len((unknown & asked) - never),
        frozenset(bounds),
        len((held_up & asked) - never),
        any(map(is_channel_bound, early_bounds)),
    )
