"""Check a `stays` without a quorum: once faults stop, a condition that is true of a process eventually stays true.

An old message or a long-running clock may still falsify the condition just after faults stop. It is therefore checked
in the *steady states*: the bottom SCCs of the fault-free graph, where every step that is still possible recurs. If the
condition is both true and false within such an SCC, it flaps forever. If it is true throughout, it stays true.

A step that a full link blocks just waits, and the result then has `full_link`. If an action waits throughout an SCC,
the bound may be all that keeps that SCC steady. The result is then unknown, unless no step falsifies the condition. In
a timed model, such a wait is a timelock if it matters.

A run may be able to avoid the steady states forever. Such runs are a question for `leads_to`, whose fairness
assumptions constrain the choices.

Symmetry reduction is off, because a condition that moves from one process to another does not stay true of either. No
inputs occur in a steady state, except those that `fair_actions` turns into timers. A timed model uses the assumptions
of `recovers ... within` (see `modelcheck.liveness.models.bounded_response_model`), and an SCC in which no time can pass
is not a steady state.
"""

from dataclasses import replace
from itertools import pairwise
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from oneleader.modelcheck.analysis.reductions import ALL, ALWAYS_ARMED, DEAD_MESSAGES, SYMMETRY
from oneleader.modelcheck.evidence.outcome import Limits
from oneleader.modelcheck.liveness.counterexamples.dead_ends import replay_in_checked_model
from oneleader.modelcheck.liveness.counterexamples.lassos import Lasso, RunBuilder
from oneleader.modelcheck.liveness.counterexamples.violations import describe_flapping
from oneleader.modelcheck.liveness.graphs.arrays import (
    copy_edges,
    copy_edges_without_inputs,
    evaluate_goal,
    find_lasting_faults,
)
from oneleader.modelcheck.liveness.graphs.fair_scc import BEYOND, Edges, Flags, build_subgraph, compute_components
from oneleader.modelcheck.liveness.graphs.packed_graph import (
    CompiledModel,
    Graph,
    open_graph,
)
from oneleader.modelcheck.liveness.graphs.steady_states import open_continuation
from oneleader.modelcheck.liveness.models.bounded_response_model import (
    BOUND_INCREMENTS,
    build_bounded_response_model,
    build_display_model,
    describe_omitted_runs,
)
from oneleader.modelcheck.liveness.models.model_preparation import is_channel_bound, list_subjects, prepare_model
from oneleader.modelcheck.liveness.models.needs import list_inputs
from oneleader.modelcheck.liveness.models.phases import Phase
from oneleader.modelcheck.liveness.models.recovers_model import list_bound_increments
from oneleader.modelcheck.liveness.reference import stays as reference
from oneleader.modelcheck.liveness.reference.recovers import VisitCallback
from oneleader.modelcheck.liveness.results import Reason, StaysResult
from oneleader.modelcheck.liveness.searches.bounded_response import build_timed_trace
from oneleader.modelcheck.liveness.searches.pipeline import LivenessTask, search_with_rising_bounds
from oneleader.modelcheck.native.states.labels import TICK, Action, ActionKind
from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.traces.trace import Trace
from oneleader.spec.protocol import Property


def check_stabilization(
    model: Model,
    claim: Property,
    limits: Limits,
    reductions: frozenset[str] = ALL,
    *,
    native: bool = True,
    added_capacity: int = 0,
) -> StaysResult:
    """Check a `stays` without a quorum. See `LivenessTask` for the arguments."""
    task = LivenessTask(model, StaysResult(claim), limits, reductions & {ALWAYS_ARMED, DEAD_MESSAGES, SYMMETRY}, native)
    prepare = build_bounded_response_model if model.protocol.timed else prepare_model

    def search(raised_by: int) -> StaysResult:
        prepared = prepare(model, claim, raised_by, added_capacity=added_capacity)
        idle = tuple(sorted(list_inputs(prepared.protocol)))
        return task.search(prepared, _check_natively, _check_with_reference, raised_by=raised_by, idle_inputs=idle)

    increments = BOUND_INCREMENTS[:2] if model.protocol.timed and model.caps.declared else list_bound_increments(model)
    found = search_with_rising_bounds(increments, search, lambda last: last.reason is Reason.STEADY_STATE_BEYOND_BOUNDS)
    return task.finish(replace(found, timing=(*found.timing, *describe_omitted_runs(model.protocol))))


def _check_with_reference(task: LivenessTask[StaysResult], prepared: Model, on_visit: VisitCallback) -> StaysResult:
    (claim,) = prepared.protocol.properties
    reason, fills_link = reference.check_stays_without_quorum(prepared, claim, on_visit)
    return replace(task.blank, reason=reason, full_link=prepared.channel if fills_link else 0)


def _check_natively(task: LivenessTask[StaysResult], compiled: CompiledModel, limits: Limits) -> StaysResult:
    with (
        open_graph(compiled, limits, rebasing=False) as reached,
        open_graph(compiled, limits, symmetric=False, rebasing=False) as states,
    ):
        reached.add_reachable_states()
        states.seed(reached)
        builder = RunBuilder(task.model, compiled, reached, states, seeds=len(states))
        states.explore(Phase.CALM)
        result = replace(task.blank, states=len(states), bounds=tuple(sorted(states.bounds)))
        result = replace(result, full_link=compiled.model.channel if _fills_link(states) else 0)
        with_waits = copy_edges_without_inputs(states)
        edges = _remove_waiting_steps(with_waits, states.bounds)
        component, is_steady, is_blocked, time_passes = _classify_components(compiled, edges)
        is_stalled = compiled.model.protocol.clocks is None and _waits_forever(with_waits, component, is_steady)
        reason = Reason.NO_STEADY_STATE
        for subject in range(len(list_subjects(compiled.model, task.claim))):
            is_true = evaluate_goal(states, 0, subject)
            flaps = is_steady & time_passes & _find_flapping_states(component, is_steady, is_true)
            if flaps.any():
                start = int(np.flatnonzero(flaps & is_true)[0])
                cycle = _find_flapping_cycle(edges, component == component[start], is_true, start)
                trace = _build_trace(builder, task.claim, Lasso((start,), tuple(cycle)), subject)
                return replace(result, reason=Reason.FLAPS, trace=trace)
            if (is_true & is_steady).any():
                reason = Reason.STABILIZES
            if is_stalled and (is_true[edges.origin] & ~is_true[edges.target]).any():
                is_blocked |= is_steady
        if is_blocked.any():
            reason = Reason.STEADY_STATE_BEYOND_BOUNDS
        elif (is_steady & ~time_passes).any():
            reason = Reason.TIMELOCK
        elif states.has_failed and _can_fail(states, is_steady, limits):
            reason = Reason.RUNTIME_ERROR
        return replace(result, reason=reason, steady_states=int(is_steady.sum()))


def _fills_link(states: Graph) -> bool:
    """Return whether a full link may have blocked a step while every process was up, running and connected."""
    if not any(map(is_channel_bound, states.bounds)):
        return False
    edges = copy_edges(states)
    return bool((~find_lasting_faults(states, edges))[edges.origin[edges.target == BEYOND]].any())


def _waits_forever(edges: Edges, component: NDArray[np.int32], is_steady: Flags) -> bool:
    """Return whether a bottom SCC has a blocked action that it never takes."""
    steady = edges.select(is_steady[edges.origin])
    pairs = component[steady.origin].astype(np.int64) << 32 | steady.action
    is_blocked = steady.target == BEYOND
    return not np.isin(pairs[is_blocked], pairs[~is_blocked]).all()


def _can_fail(states: Graph, is_steady: Flags, limits: Limits) -> bool:
    """Return whether a state seems steady only because a step with a runtime error has no edge."""
    starts = tuple(word for number in np.flatnonzero(is_steady).tolist() for word in states.words(number))
    with open_continuation(states.compiled, limits, starts) as steady:
        steady.explore(Phase.CALM)
        return steady.has_failed


def _remove_waiting_steps(edges: Edges, bounds: frozenset[str]) -> Edges:
    """Return the edges without the steps that a full link blocks, because those just wait."""
    if not all(map(is_channel_bound, bounds)):
        return edges
    keep = edges.target != BEYOND
    return edges.select(keep)


class _ComponentClasses(NamedTuple):
    """The SCC of each state, and the properties of that SCC."""

    component: NDArray[np.int32]
    is_terminal: Flags
    is_left_only_by_bound: Flags
    time_passes: Flags


def _classify_components(compiled: CompiledModel, edges: Edges) -> _ComponentClasses:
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
    if compiled.model.protocol.clocks is not None:
        tick = compiled.actions.index(Action(ActionKind.FAULT, TICK))
        moves[:] = False
        moves[component[edges.origin[within & (edges.action == tick)]]] = True
    return _ComponentClasses(component, ~(left | cut)[component], (cut & ~left)[component], moves[component])


def _find_flapping_states(component: NDArray[np.int32], is_steady: Flags, true: Flags) -> Flags:
    """Return the states whose bottom SCC contains both a state in `true` and a state outside it."""
    number = int(component.max(initial=-1)) + 1
    trues = np.bincount(component[true & is_steady], minlength=number) > 0
    falses = np.bincount(component[~true & is_steady], minlength=number) > 0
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


def _build_trace(builder: RunBuilder, claim: Property, lasso: Lasso, subject: int) -> Trace:
    run, calm = builder.run(lasso), None
    if builder.model.protocol.timed:
        taken, calm = [successor.step for successor in run.steps], run.stabilizes_after
        shown = build_display_model(builder.model, claim, (), run.prepared.channel)
        trace = build_timed_trace(shown, taken[:calm], (), taken[calm:])
    else:
        trace = replay_in_checked_model(run.model, run.steps)
    process = list_subjects(run.prepared, claim)[subject]
    loop = len(trace) - len(lasso.cycle)
    return replace(
        trace, violation=describe_flapping(trace.model, claim, process, loop, len(trace)), loop=loop, calm=calm
    )
