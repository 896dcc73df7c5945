"""A simple, slow reference implementation of `stays`, on the reference semantics.

A state is *steady* if it lies in a bottom SCC of the fault-free graph, so that every step that is still possible
recurs. With a quorum, that graph has only the *timely* steps: messages arrive before a timer fires or time passes.
A run may call inputs, but none in a steady state or after it. `searches.stays` says where the bounds are raised, and
what makes the result unknown.

Without a quorum, it is checked in all steady states that any run can reach after faults stop.
"""

from collections.abc import Collection, Iterable, Iterator
from functools import partial
from typing import NamedTuple

from oneleader.modelcheck.liveness.models.model_preparation import get_initial_state, is_channel_bound, list_subjects
from oneleader.modelcheck.liveness.models.needs import list_inputs
from oneleader.modelcheck.liveness.models.phases import FAULT_STEPS, Phase
from oneleader.modelcheck.liveness.models.stays_model import has_protected_quorum, has_rounded_durations
from oneleader.modelcheck.liveness.reference.recovers import (
    VisitCallback,
    explore_from,
    find_ancestors,
    find_blocking_bounds,
    find_reachable_states,
    ignore_progress,
    iter_stable_steps,
    with_faulty_phase_bounds,
)
from oneleader.modelcheck.liveness.results import Reason
from oneleader.modelcheck.native.states.labels import ActionKind, action_of
from oneleader.modelcheck.semantics.evaluate import build_property_scope, evaluate
from oneleader.modelcheck.semantics.model import Model, Name, State, StepKind, Successor
from oneleader.modelcheck.semantics.reference import advance_clocks, list_successors
from oneleader.spec.protocol import Property

OWN_STEPS = (StepKind.DELIVER, StepKind.TIMEOUT, StepKind.ACTION)
EXTERNAL_STEPS = FAULT_STEPS | {StepKind.INPUT}
WORST_FIRST = (
    Reason.BECOMES_FALSE,
    Reason.FLAPS_WITHOUT_FAULTS,
    Reason.TIMELOCK,
    Reason.STEADY_STATE_BEYOND_BOUNDS,
    Reason.RUNTIME_ERROR,
    Reason.STAYS_TRUE,
    Reason.NO_STEADY_STATE,
    Reason.NO_QUORUM,
)
"""The results of the parts of a `stays` with a quorum. The last two mean that a part had nothing to check."""


class _ConditionFalseError(Exception):
    """Stops a search as soon as the condition is false in a reachable state."""


def is_true(model: Model, claim: Property, subject: Name, state: State) -> bool:
    return bool(evaluate(claim.expression, build_property_scope(model, state, subject)))


def _drop_inputs(successors: Iterable[Successor]) -> Iterator[Successor]:
    return (successor for successor in successors if successor.step.kind is not StepKind.INPUT)


def _iter_own_steps(model: Model, state: State) -> Iterator[Successor]:
    """Yield the fault-free steps that need no input."""
    return _drop_inputs(iter_stable_steps(model, state, Phase.CALM))


def iter_timely_steps(model: Model, state: State) -> Iterator[Successor]:
    """Yield the fault-free steps, with timeouts and ticks waiting for the messages in flight."""
    successors = [successor for successor in iter_stable_steps(model, state, Phase.CALM) if successor.state != state]
    busy = any(successor.step.kind is StepKind.DELIVER for successor in successors)
    yield from (
        successor
        for successor in successors
        if not busy or successor.step.kind not in (StepKind.TIMEOUT, StepKind.TICK)
    )


def _iter_settling_steps(model: Model, state: State) -> Iterator[Successor]:
    return _drop_inputs(iter_timely_steps(model, state))


def _can_fail(model: Model, states: Iterable[State], excluded: Collection[StepKind]) -> bool:
    """Return whether a step of another kind than the `excluded` ones has a runtime error in one of the states."""
    steps = (item for state in states for item in list_successors(model, state))
    return any(item.failure is not None and item.step.kind not in excluded for item in steps)


def is_steady(
    model: Model, claim: Property, subject: Name, state: State, on_visit: VisitCallback = ignore_progress
) -> bool:
    """Return whether a state is steady without delays, with the condition true throughout."""

    def list_steps(item: State) -> Iterator[Successor]:
        if not is_true(model, claim, subject, item):
            raise _ConditionFalseError
        return _iter_settling_steps(model, item)

    try:
        successors, cut = explore_from([state], list_steps, on_visit)
    except _ConditionFalseError:
        return False
    return not cut and len(find_ancestors(successors, {state})) == len(successors)


def select_worst(reasons: Iterable[Reason | None]) -> Reason:
    """Return the result of a `stays` with a quorum from those of its parts."""
    return min(filter(None, reasons), key=WORST_FIRST.index, default=Reason.NO_STEADY_STATE)


class StaysOutcome(NamedTuple):
    """The outcome for one quorum. With `has_other_quorums`, a steady state in which it is none was left out."""

    reason: Reason
    blocking_bounds: set[str]
    has_other_quorums: bool


def check_stays_with_quorum(model: Model, claim: Property, on_visit: VisitCallback = ignore_progress) -> StaysOutcome:
    """Check a `stays` with a quorum for the first spared process, in a model from `leave_room`."""
    lower = with_faulty_phase_bounds(model)
    starts, cut = explore_from([get_initial_state(model)], partial(iter_timely_steps, lower), on_visit)
    bounds = find_blocking_bounds(cut, partial(iter_timely_steps, lower))
    within, _ = explore_from(list(starts), partial(_iter_settling_steps, lower), on_visit)
    ends = set[State]().union(*iter_bottom_components(within))
    reached, cut = explore_from(list(ends), partial(_iter_settling_steps, model), on_visit)
    parts = [part for part in iter_bottom_components(reached) if not part & cut]
    reasons: set[Reason | None] = set()
    if not ends <= find_ancestors(reached, set().union(*parts)):
        reasons.add(Reason.STEADY_STATE_BEYOND_BOUNDS)
    if _can_fail(lower, starts, FAULT_STEPS) or _can_fail(model, reached, EXTERNAL_STEPS):
        reasons.add(Reason.RUNTIME_ERROR)
    steady: set[State] = set()
    for part in parts:
        subjects, doubt = _examine_component(model, claim, part, on_visit)
        reasons.add(doubt)
        if model.spared[0] in subjects:
            steady |= part
    has_inputs = bool(list_inputs(model.protocol))
    seeds = {state for state in steady if not has_inputs or has_protected_quorum(model, claim, state)}
    reason, later_bounds = _explore_faults(model, claim, seeds, on_visit)
    return StaysOutcome(select_worst((*reasons, reason)), bounds | later_bounds, seeds != steady)


def _examine_component(
    model: Model, claim: Property, part: set[State], on_visit: VisitCallback
) -> tuple[set[Name], Reason | None]:
    """Return the processes to check from a timely bottom SCC, and the reason why that is not enough, if any."""
    import networkx as nx  # slow to import

    everyone = list(filter(None, list_subjects(model, claim)))

    def select_subjects(states: Collection[State]) -> set[Name]:
        return {name for name in everyone if all(is_true(model, claim, name, state) for state in states)}

    def is_mixed(states: Collection[State]) -> bool:
        return any(len({is_true(model, claim, name, state) for state in states}) > 1 for name in everyone)

    if not (subjects := select_subjects(part)):
        if is_mixed(part):
            return subjects, Reason.FLAPS_WITHOUT_FAULTS
        kinds = {item.step.kind for state in part for item in _iter_settling_steps(model, state)}
        is_idle = any(not state.links and lets_time_pass(model, [state]) for state in part)
        if StepKind.DELIVER in kinds and StepKind.TICK not in kinds and not is_idle:
            return subjects, Reason.TIMELOCK
    delayed, _ = explore_from(list(part), partial(_iter_own_steps, model), on_visit)
    if (kept := select_subjects(delayed)) != subjects:
        return (kept, Reason.FLAPS_WITHOUT_FAULTS) if has_rounded_durations(model) else (subjects, None)
    graph: nx.DiGraph[State] = nx.DiGraph()
    graph.add_edges_from((state, after) for state, following in delayed.items() for after in following)
    flaps = any(map(is_mixed, nx.strongly_connected_components(graph)))
    return subjects, Reason.FLAPS_WITHOUT_FAULTS if flaps else None


def _explore_faults(
    model: Model, claim: Property, seeds: set[State], on_visit: VisitCallback
) -> tuple[Reason, set[str]]:
    """Return the result of all runs without inputs from some steady states, and the bounds that blocked steps."""

    def list_steps(state: State) -> Iterator[Successor]:
        if not is_true(model, claim, model.spared[0], state):
            raise _ConditionFalseError
        return _drop_inputs(item for item in list_successors(model, state) if item.failure is None)

    try:
        states, cut = explore_from(list(seeds), list_steps, on_visit)
    except _ConditionFalseError:
        return Reason.BECOMES_FALSE, set()
    bounds = find_blocking_bounds(cut, list_steps)
    stalled = (state for state in cut if any(item.beyond and item.step.kind in OWN_STEPS for item in list_steps(state)))
    if not all(map(is_channel_bound, find_blocking_bounds(stalled, list_steps))):
        return Reason.STEADY_STATE_BEYOND_BOUNDS, bounds
    if _can_fail(model, states, [StepKind.INPUT]):
        return Reason.RUNTIME_ERROR, bounds
    return Reason.STAYS_TRUE if seeds else Reason.NO_STEADY_STATE, bounds


# Without a quorum ----------------------------------------------------------------------------------------------------


def iter_steady_steps(model: Model, state: State) -> Iterator[Successor]:
    """Yield the fault-free steps other than inputs.

    A step that a full link blocks is omitted rather than treated as a bound, because the link's messages arrive first.
    """
    for successor in iter_stable_steps(model, state, Phase.CALM):
        if successor.step.kind is not StepKind.INPUT and (
            successor.beyond is None or not is_channel_bound(successor.beyond)
        ):
            yield successor


def check_stays_without_quorum(
    model: Model, claim: Property, on_visit: VisitCallback = ignore_progress
) -> tuple[Reason, bool]:
    """Check a `stays` without a quorum, and also return whether a link fills up while no fault lasts."""
    subjects, list_steps = list_subjects(model, claim), partial(iter_stable_steps, model, phase=Phase.CALM)
    states, blocked = explore_from(list(find_reachable_states(model, on_visit)), list_steps, on_visit)
    healthy = (
        state
        for state in blocked
        if all(action_of(model, s.step).sort is not ActionKind.RETURN for s in list_steps(state))
    )
    fills_link = any(map(is_channel_bound, find_blocking_bounds(healthy, list_steps)))
    successors, cut = explore_from(list(states), lambda source: iter_steady_steps(model, source), on_visit)

    def is_true_of(subject: Name | None, state: State) -> bool:
        return bool(evaluate(claim.expression, build_property_scope(model, state, subject)))

    steps = ((state, after) for state, following in successors.items() for after in following)
    falls = (is_true_of(name, state) and not is_true_of(name, after) for state, after in steps for name in subjects)
    parts = list(iter_bottom_components(successors))
    reasons: set[Reason] = set()
    if model.protocol.clocks is None and any(_waits_forever(model, part) for part in parts) and any(falls):
        reasons.add(Reason.STEADY_STATE_BEYOND_BOUNDS)
    for part in parts:
        if part & cut or not lets_time_pass(model, part):
            reasons.add(Reason.STEADY_STATE_BEYOND_BOUNDS if part & cut else Reason.TIMELOCK)
            continue
        if _can_fail(model, part, EXTERNAL_STEPS):
            reasons.add(Reason.RUNTIME_ERROR)
        for subject in subjects:
            values = {is_true_of(subject, state) for state in part}
            if True in values:
                reasons.add(Reason.FLAPS if False in values else Reason.STABILIZES)
    worst_first = (
        Reason.FLAPS,
        Reason.STEADY_STATE_BEYOND_BOUNDS,
        Reason.TIMELOCK,
        Reason.RUNTIME_ERROR,
        Reason.STABILIZES,
    )
    return next((reason for reason in worst_first if reason in reasons), Reason.NO_STEADY_STATE), fills_link


def _waits_forever(model: Model, part: set[State]) -> bool:
    """Return whether a bottom SCC has a blocked action that it never takes."""
    steps = [(action_of(model, item.step), item.beyond) for state in part for item in _iter_own_steps(model, state)]
    return not {action for action, bound in steps if bound} <= {action for action, bound in steps if not bound}


def iter_bottom_components(successors: dict[State, list[State]]) -> Iterator[set[State]]:
    """Yield the bottom SCCs of a graph that is given as successor lists."""
    import networkx as nx  # slow to import, and native checks use only other parts of this module

    graph: nx.DiGraph[State] = nx.DiGraph()
    graph.add_nodes_from(successors)
    graph.add_edges_from((state, after) for state, following in successors.items() for after in following)
    yield from nx.attracting_components(graph)


def lets_time_pass(model: Model, part: Collection[State]) -> bool:
    """Return whether a tick stays within a set of states. This is always true of an untimed model."""
    clocks = model.protocol.clocks
    return clocks is None or any(advance_clocks(model, state, clocks) in part for state in part)
