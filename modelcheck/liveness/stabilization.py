"""Check a `stays` without a quorum: once faults stop, a condition that is true of a process eventually stays true.

An old message or a long-running clock may still falsify the condition just after faults stop. It is therefore checked
in the *steady states*: the bottom SCCs of the fault-free graph, where every step that is still possible recurs. If the
condition is both true and false within such an SCC, it flaps forever. If it is true throughout, it stays true.

A run may be able to avoid the steady states forever. Such runs are a question for `leads_to`, whose fairness
assumptions constrain the choices.

Symmetry reduction is off, because a condition that moves from one process to another does not stay true of either. No
inputs occur in a steady state, except those that `fair_actions` turns into timers. A timed model uses the assumptions
of `recovers ... within` (see `modelcheck.liveness.bounded_response_model`), and an SCC in which no time can pass is not
a steady state.
"""

from __future__ import annotations

import time
from dataclasses import replace
from itertools import pairwise
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from oneleader.modelcheck.analysis.reductions import ALL, ALWAYS_ARMED, DEAD_MESSAGES, SYMMETRY
from oneleader.modelcheck.base.outcome import Limits, Status
from oneleader.modelcheck.liveness import reference_stays as reference
from oneleader.modelcheck.liveness.arrays import copy_edges, evaluate_goal
from oneleader.modelcheck.liveness.bounded_response import build_timed_trace
from oneleader.modelcheck.liveness.bounded_response_model import (
    BOUND_INCREMENTS,
    build_bounded_response_model,
    build_display_model,
)
from oneleader.modelcheck.liveness.checkpoint import seconds_left
from oneleader.modelcheck.liveness.dead_ends import replay_in_checked_model
from oneleader.modelcheck.liveness.fair_scc import BEYOND, Edges, Flags, build_subgraph, compute_components
from oneleader.modelcheck.liveness.lassos import Lasso, RunBuilder
from oneleader.modelcheck.liveness.leads_to_outcome import HELD_UP
from oneleader.modelcheck.liveness.model_preparation import prepare_model
from oneleader.modelcheck.liveness.packed_graph import (
    CompiledModel,
    SearchStoppedError,
    compile_with_goals,
    compute_liveness_reductions,
    open_graph,
)
from oneleader.modelcheck.liveness.phases import Phase
from oneleader.modelcheck.liveness.recovers import list_bound_increments, watch_of
from oneleader.modelcheck.liveness.reference_bounded_response import is_of_a_link
from oneleader.modelcheck.liveness.stays_outcome import (
    BEHIND,
    RESTLESS,
    SETTLES,
    WAVERS,
    StaysResult,
    describe_flapping,
)
from oneleader.modelcheck.native.build import CompilationError, CompilerNotFoundError
from oneleader.modelcheck.native.emit_context import goals_of
from oneleader.modelcheck.native.labels import TICK, Action, ActionKind, list_actions
from oneleader.modelcheck.native.state_layout import UnsupportedModelError
from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.traces.trace import Trace
from oneleader.spec.protocol import OnInput, Property
from oneleader.spec.time_assumptions import describe_timing


def check_stabilization(
    model: Model, claim: Property, limits: Limits, wanted: frozenset[str] = ALL, *, native: bool = True
) -> StaysResult:
    """Check a `stays` without a quorum, in a model that was explored within its bounds without a violation."""
    start_time = time.monotonic()
    best: StaysResult | None = None
    for more in BOUND_INCREMENTS[:2] if model.protocol.timed and model.caps.declared else list_bound_increments(model):
        left = seconds_left(limits.seconds, time.monotonic() - start_time)
        whole = (
            build_bounded_response_model(model, claim, more)
            if model.protocol.timed
            else prepare_model(model, claim, more)
        )
        within = replace(limits, seconds=left)
        result = _check_natively(model, whole, claim, within, wanted) if native else None
        result = result or _check_with_reference(whole, claim, within)
        if best is None or result.stopped is None or result.stopped is Status.CANCELLED:
            clocks = whole.protocol.clocks
            best = replace(result, times=() if clocks is None else tuple(describe_timing(clocks, drifts=whole.drifts)))
        else:
            best = replace(best, stopped_later=result.stopped)
        if result.stopped is not None or result.reason != BEHIND:
            break
    assert best is not None
    return replace(best, seconds=time.monotonic() - start_time)


def _check_natively(
    model: Model, prepared: Model, claim: Property, limits: Limits, wanted: frozenset[str]
) -> StaysResult | None:
    """Check the property with the native engine, or return None if the model cannot be compiled."""
    (asked,) = prepared.protocol.properties
    kept = wanted & {ALWAYS_ARMED, DEAD_MESSAGES, SYMMETRY}
    try:
        of = compile_with_goals(prepared, goals_of(asked), compute_liveness_reductions(prepared, kept, limits))
    except (CompilerNotFoundError, CompilationError, UnsupportedModelError):
        return None
    try:
        with (
            open_graph(of, limits, rebasing=False) as reached,
            open_graph(of, limits, symmetric=False, rebasing=False) as states,
        ):
            reached.add_reachable_states()
            states.seed(reached)
            seeds = len(states)
            states.explore(Phase.CALM)
            edges = _remove_inputs(of, copy_edges(states), states.bounds)
            bounds = tuple(sorted(states.bounds))
            component, resting, behind, moves = _classify_components(of, edges)
            somewhere = np.zeros(len(states), np.bool_)
            for subject in range(1 if claim.about is None else prepared.size(claim.about)):
                true = evaluate_goal(states, 0, subject)
                at = resting & moves & _find_flapping_states(component, resting, true)
                if at.any():
                    start = int(np.flatnonzero(at & true)[0])
                    walk = _find_flapping_cycle(edges, component == component[start], true, start)
                    way = RunBuilder(model, of, reached, states, seeds)
                    trace = _build_trace(way, claim, Lasso((start,), tuple(walk)), subject)
                    return StaysResult(claim, False, WAVERS, states=len(states), bounds=bounds, trace=trace)
                somewhere |= true & resting
            holds, reason = (True, SETTLES) if somewhere.any() else (None, RESTLESS)
            if behind.any() or (resting & ~moves).any():
                holds = None
                reason = BEHIND if behind.any() else HELD_UP
            return StaysResult(claim, holds, reason, resting=int(resting.sum()), states=len(states), bounds=bounds)
    except SearchStoppedError as stop:
        return StaysResult(claim, None, "", stopped=stop.status)
    except MemoryError:
        return StaysResult(claim, None, "", stopped=Status.MEMORY)


def _remove_inputs(of: CompiledModel, edges: Edges, bounds: frozenset[str]) -> Edges:
    """Return the edges other than inputs. A step that a full link blocks just waits, so it is dropped too."""
    inputs = {
        (kind, event.name)
        for kind, events in of.model.spontaneous.items()
        for event in events
        if isinstance(event, OnInput)
    }
    asked = [
        number
        for number, action in enumerate(list_actions(of.explorer.emitted.layout))
        if action.sort is ActionKind.REQUEST
        and action.process is not None
        and (action.process.kind, action.name) in inputs
    ]
    keep = ~np.isin(edges.action, np.array(asked, np.uint32))
    if all(map(is_of_a_link, bounds)):
        keep &= edges.target != BEYOND
    return Edges(edges.count, edges.origin[keep], edges.target[keep], edges.action[keep], edges.shifts[keep])


class _ComponentClasses(NamedTuple):
    """The SCC of each state, and the properties of that SCC."""

    component: NDArray[np.int32]
    is_terminal: Flags
    is_left_only_by_bound: Flags
    time_passes: Flags


def _classify_components(of: CompiledModel, edges: Edges) -> _ComponentClasses:
    """Classify the states by their SCC.

    Returns:
        For each state: its SCC, whether no step leaves that SCC, whether only steps that exceed a bound leave it, and
            whether time passes in it (always true if the model is untimed).
    """
    number, component, within = compute_components(edges, np.ones(edges.count, np.bool_))
    left = np.zeros(number, np.bool_)
    cut = np.zeros(number, np.bool_)
    moves = np.ones(number, np.bool_)
    left[component[edges.origin[~within & (edges.target != BEYOND)]]] = True
    cut[component[edges.origin[edges.target == BEYOND]]] = True
    if of.model.protocol.clocks is not None:
        tick = list_actions(of.explorer.emitted.layout).index(Action(ActionKind.FAULT, TICK))
        moves[:] = False
        moves[component[edges.origin[within & (edges.action == tick)]]] = True
    return _ComponentClasses(component, ~(left | cut)[component], (cut & ~left)[component], moves[component])


def _find_flapping_states(component: NDArray[np.int32], resting: Flags, true: Flags) -> Flags:
    """Return the states whose bottom SCC contains both a state in `true` and a state outside it."""
    number = int(component.max(initial=-1)) + 1
    trues = np.bincount(component[true & resting], minlength=number) > 0
    falses = np.bincount(component[~true & resting], minlength=number) > 0
    is_mixed: Flags = (trues & falses)[component]
    return is_mixed


def _find_flapping_cycle(edges: Edges, members: Flags, true: Flags, start: int) -> list[tuple[int, int]]:
    """Return a cycle from `start` through a state outside `true`, as pairs of action and target state."""
    ways = build_subgraph(edges, members)
    back = np.zeros(edges.count, np.bool_)
    back[start] = True
    there = ways.find_shortest_path(start, members & ~true)
    assert there is not None
    home = ways.find_shortest_path(there[-1], back)
    assert home is not None
    path = [*there, *home[1:]]
    return [
        (next(action for action, after, _ in ways.steps(source) if after == target), target)
        for source, target in pairwise(path)
    ]


def _build_trace(way: RunBuilder, claim: Property, lasso: Lasso, subject: int) -> Trace:
    run = way.run(lasso)
    calm = None
    if way.model.protocol.timed:
        taken = [successor.step for successor in run.taken]
        calm = run.begun
        trace = build_timed_trace(build_display_model(way.model, claim, ()), taken[:calm], (), taken[calm:])
    else:
        trace = replay_in_checked_model(run.model, run.taken)
    whom = None if claim.about is None else run.whole.names[run.whole.kind_index[claim.about]][subject]
    loop = len(trace) - len(lasso.walk)
    return replace(trace, violation=describe_flapping(claim, whom, loop, len(trace)), loop=loop, calm=calm)


# The reference engine ------------------------------------------------------------------------------------------------


def _check_with_reference(prepared: Model, claim: Property, limits: Limits) -> StaysResult:
    """Check the property with the reference semantics. The result has no trace."""
    (asked,) = prepared.protocol.properties
    try:
        result = reference.check_stays_without_quorum(prepared, asked, watch_of(limits))
    except SearchStoppedError as stop:
        return StaysResult(claim, None, "", engine="python", stopped=stop.status)
    return StaysResult(claim, *result, engine="python")
