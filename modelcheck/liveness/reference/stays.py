"""A simple, slow reference implementation of `stays`, on the reference semantics.

A state is *steady* if it lies in a bottom SCC of the fault-free graph, so that every step that is still possible
recurs. With a quorum, the condition is checked from the steady states that a fault-free run reaches if messages arrive
before a timer fires or time passes. That run may call inputs, but none is called in a steady state or after it.

Without a quorum, it is checked in all steady states that any run can reach after faults stop.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator
from functools import partial
from typing import NamedTuple

from oneleader.modelcheck.liveness.models.model_preparation import get_initial_state, is_channel_bound, list_subjects
from oneleader.modelcheck.liveness.models.needs import list_inputs
from oneleader.modelcheck.liveness.models.phases import Phase
from oneleader.modelcheck.liveness.models.stays_model import has_protected_quorum
from oneleader.modelcheck.liveness.reference.recovers import (
    VisitCallback,
    explore_from,
    find_ancestors,
    find_blocking_bounds,
    find_reachable_states,
    ignore_progress,
    iter_stable_steps,
)
from oneleader.modelcheck.liveness.results import Reason
from oneleader.modelcheck.semantics.evaluate import build_property_scope, evaluate
from oneleader.modelcheck.semantics.model import Model, Name, State, StepKind, Successor
from oneleader.modelcheck.semantics.reference import advance_clocks, list_successors
from oneleader.spec.protocol import Property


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


def is_steady(
    model: Model, claim: Property, subject: Name, state: State, on_visit: VisitCallback = ignore_progress
) -> tuple[bool, set[str]]:
    """Return whether a state is steady with the condition true throughout, and the bounds that leave this unknown."""

    def list_steps(item: State) -> Iterator[Successor]:
        if not is_true(model, claim, subject, item):
            raise _ConditionFalseError
        return _iter_own_steps(model, item)

    try:
        successors, cut = explore_from([state], list_steps, on_visit)
    except _ConditionFalseError:
        return False, set()
    bounds = find_blocking_bounds(cut, list_steps)
    return not cut and len(find_ancestors(successors, {state})) == len(successors), bounds


def find_steady_states(
    model: Model, claim: Property, subject: Name, on_visit: VisitCallback = ignore_progress
) -> tuple[set[State], set[str]]:
    """Return the steady states in which the condition holds for a process, and the bounds that blocked steps."""
    start = get_initial_state(model)
    reached, cut = explore_from([start], lambda item: iter_timely_steps(model, item), on_visit)
    bounds = find_blocking_bounds(cut, partial(iter_timely_steps, model))
    steady: set[State] = set()
    for state in reached:
        if state in steady:
            continue
        rests, beyond = is_steady(model, claim, subject, state, on_visit)
        bounds |= beyond
        if rests:
            steady |= explore_from([state], partial(_iter_own_steps, model), on_visit)[0].keys()
    return steady, bounds


def has_flapping_steady_state(model: Model, claim: Property, on_visit: VisitCallback = ignore_progress) -> bool:
    """Return whether timely steps lead to a steady state in which the condition keeps changing for some process."""
    starts, _ = explore_from([get_initial_state(model)], partial(iter_timely_steps, model), on_visit)
    reached, cut = explore_from(list(starts), lambda item: _drop_inputs(iter_timely_steps(model, item)), on_visit)
    for part in iter_bottom_components(reached):
        if part & cut:
            continue
        state = next(iter(part))
        following, blocked = explore_from([state], partial(_iter_own_steps, model), on_visit)
        if not blocked and len(find_ancestors(following, {state})) == len(following):
            for subject in filter(None, list_subjects(model, claim)):
                if len({is_true(model, claim, subject, item) for item in following}) > 1:
                    return True
    return False


class StaysOutcome(NamedTuple):
    """The outcome of checking a `stays` property with a quorum."""

    is_established: bool
    can_end: bool
    blocking_bounds: set[str]
    can_flap: bool
    has_other_quorums: bool


def check_stays_with_quorum(model: Model, claim: Property, on_visit: VisitCallback = ignore_progress) -> StaysOutcome:
    """Check a `stays` with a quorum for the first spared process.

    Returns:
        Whether the condition holds in some steady state, whether faults of the other processes can then make it false,
            the bounds that blocked steps, whether it would hold except that it flaps in another steady state, and
            whether a steady state was left out because the spared processes are no quorum in it.
    """
    subject = model.spared[0]
    steady, bounds = find_steady_states(model, claim, subject, on_visit)
    has_inputs = bool(list_inputs(model.protocol))
    seeds = {state for state in steady if not has_inputs or has_protected_quorum(model, claim, state)}

    def list_steps(state: State) -> Iterator[Successor]:
        return _drop_inputs(item for item in list_successors(model, state) if item.failure is None)

    successors, cut = explore_from(list(seeds), list_steps, on_visit)
    bounds |= find_blocking_bounds(cut, list_steps)
    can_end = any(not is_true(model, claim, subject, item) for item in successors)
    can_flap = bool(seeds) and not can_end and has_flapping_steady_state(model, claim, on_visit)
    return StaysOutcome(bool(seeds), can_end, bounds, can_flap, seeds != steady)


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


def check_stays_without_quorum(model: Model, claim: Property, on_visit: VisitCallback = ignore_progress) -> Reason:
    """Check a `stays` without a quorum."""
    subjects = list_subjects(model, claim)
    states, _ = explore_from(
        list(find_reachable_states(model, on_visit)),
        lambda source: iter_stable_steps(model, source, Phase.CALM),
        on_visit,
    )
    successors, cut = explore_from(list(states), lambda source: iter_steady_steps(model, source), on_visit)
    reasons: set[Reason] = set()
    for part in iter_bottom_components(successors):
        if part & cut or not lets_time_pass(model, part):
            reasons.add(Reason.STEADY_STATE_BEYOND_BOUNDS if part & cut else Reason.TIMELOCK)
            continue
        for subject in subjects:
            values = {bool(evaluate(claim.expression, build_property_scope(model, state, subject))) for state in part}
            if True in values:
                reasons.add(Reason.FLAPS if False in values else Reason.STABILIZES)
    worst_first = (Reason.FLAPS, Reason.STEADY_STATE_BEYOND_BOUNDS, Reason.TIMELOCK, Reason.STABILIZES)
    return next((reason for reason in worst_first if reason in reasons), Reason.NO_STEADY_STATE)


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
