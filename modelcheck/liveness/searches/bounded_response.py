"""Check a deadline by computing the worst-case time to reach the goal after faults stop.

Time is measured from every reachable state in which each process is up, running and connected, or is permanently down
if the property says so. Enabled steps then occur in any order, but time cannot advance while a timer is due or a
message has reached its maximum delay. This is a longest-path problem, measured in ticks, over the states in which the
goal is false. See `modelcheck/native/c/bounded_response.c`.

The deadline of a `leads_to` is the same problem in a model without faults, from the states that satisfy its left side.
It is solved for each process that the property is about.

Symmetry and the other reductions merge only bisimilar states and preserve ticks, so merged states have the same
worst-case time. A run that exceeds a bound counts up to that point. The time beyond the bound of a variable could be
longer, so it is unknown. A full link makes its messages arrive earlier than they must, which can shorten the worst case
too. Before faults stop, it also cuts a fault short, unless the network can lose a message to make room. The result then
has `full_link` or `early_full_link`, so that `growing_links` repeats the search.

The application may call any input at any rate, or never, unless a fairness assumption forces a call. The result names
each forced input that the deadline needs. A run that uses up the arguments within a bound counts as exceeding it.
"""

import ctypes
from collections import deque
from collections.abc import Callable, Iterable, Sequence
from contextlib import ExitStack
from ctypes import byref, c_uint32, c_uint64, c_void_p
from dataclasses import replace
from functools import cached_property, partial

import numpy as np
from numpy.typing import NDArray

from oneleader.modelcheck.analysis.reductions import ALL, SYMMETRY
from oneleader.modelcheck.evidence.outcome import Limits, Status
from oneleader.modelcheck.liveness.counterexamples.dead_ends import TraceBuilder
from oneleader.modelcheck.liveness.counterexamples.violations import describe_late_run
from oneleader.modelcheck.liveness.graphs.packed_graph import (
    CompiledModel,
    Graph,
    SearchStoppedError,
    open_graph,
)
from oneleader.modelcheck.liveness.models.bounded_response_model import (
    BOUND_INCREMENTS,
    NO_FAULTS,
    build_bounded_response_model,
    build_display_model,
    describe_omitted_runs,
    exclude_faults,
)
from oneleader.modelcheck.liveness.models.fair_actions import list_promised_inputs, withdraw_promises
from oneleader.modelcheck.liveness.models.model_preparation import get_initial_state, is_channel_bound, list_subjects
from oneleader.modelcheck.liveness.models.needs import Aids, Attempt, find_needs
from oneleader.modelcheck.liveness.models.phases import Phase
from oneleader.modelcheck.liveness.models.survivors import count_max_down, list_crash_groups
from oneleader.modelcheck.liveness.reference import bounded_response as reference
from oneleader.modelcheck.liveness.reference.recovers import (
    VisitCallback,
    iter_stable_steps,
)
from oneleader.modelcheck.liveness.results import BoundedResponseResult, Reason
from oneleader.modelcheck.liveness.searches.larger_arguments import count_untried_calls
from oneleader.modelcheck.liveness.searches.pipeline import LivenessTask, search_with_rising_bounds
from oneleader.modelcheck.native.bindings.trace_reconstruction import EngineMismatchError
from oneleader.modelcheck.native.source import declare_functions
from oneleader.modelcheck.semantics.model import Model, Name, State, Step, StepKind, Successor
from oneleader.modelcheck.semantics.reference import list_successors
from oneleader.modelcheck.traces.trace import Trace
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Property

TICK, TARGET = 1 << 31, (1 << 30) - 1
"""Masks for an encoded edge: the flag that marks a tick, and the index of the target state."""
NEVER = 2**32 - 1
MAX_CYCLE_ROUNDS = 50
"""The maximum number of times to repeat a cycle until its permutation of processes returns to the same state."""


class _Lateness(ctypes.Structure):
    _fields_ = [
        ("open", c_uint64),
        ("never", c_uint64),
        ("cut", c_uint64),
        ("held", c_uint64),
        ("asked", c_uint64),
        ("bounds", c_uint64),
        ("worst", c_uint32),
        ("ticks", c_uint32),
        ("first_cut", c_uint32),
    ]


def check_bounded_response(
    model: Model,
    claim: Property,
    limits: Limits,
    reductions: frozenset[str] = ALL,
    *,
    native: bool = True,
    added_capacity: int = 0,
    grows_early: bool = False,
) -> BoundedResponseResult:
    """Check a deadline, raising the bounds while they block relevant steps. See `LivenessTask`.

    Links get the `added_capacity` once faults stop, or from the start with `grows_early`.
    """
    model = exclude_faults(model, claim)
    subjects = (None,) if claim.then is None else list_subjects(model, claim)
    reductions = reductions if subjects == (None,) else reductions - {SYMMETRY}
    task = LivenessTask(
        model, BoundedResponseResult(claim, max_down=count_max_down(model, claim)), limits, reductions, native
    )

    written = model.protocol.written or model.protocol

    def search_once(raised_by: int, assumed: Model) -> BoundedResponseResult:
        prepared = build_bounded_response_model(assumed, claim, raised_by, added_capacity=added_capacity)
        if grows_early:
            prepared = replace(prepared, lower_channel=assumed.channel + added_capacity)
        own = replace(task, model=assumed)
        searches = (
            (partial(_check_natively, subject), partial(_check_with_reference, subject)) for subject in subjects
        )
        return _select_worst(own.search(prepared, *engines, raised_by=raised_by) for engines in searches)

    def measure(assumed: Model) -> BoundedResponseResult:
        def search(raised_by: int) -> BoundedResponseResult:
            return count_untried_calls(assumed, search_once(raised_by, assumed), partial(search_once, raised_by))

        increments = BOUND_INCREMENTS if model.caps.declared else (0,)
        return search_with_rising_bounds(
            increments, search, lambda last: last.holds is None and last.blocked_states > 0
        )

    def try_without(inputs: Aids) -> Attempt:
        attempt = measure(replace(model, protocol=replace(model.protocol, written=withdraw_promises(written, inputs))))
        if attempt.stopped is Status.CANCELLED:
            raise SearchStoppedError(Status.CANCELLED)
        return Attempt(attempt.holds)

    result = measure(model)
    if result.holds:
        # Every run must meet the deadline, so only an input that a fairness assumption forces can help.
        try:
            result = replace(
                result, needs=find_needs(list_promised_inputs(written) - claim.without_inputs, try_without)
            )
        except SearchStoppedError as stop:
            result = replace(task.blank, stopped=stop.status)
    if model.protocol.timing is not None and model.protocol.timing.delay is None:
        advice = "      (the spec sets no `delay`, so add your message latency to this time)"
        result = replace(result, timing=(*result.timing, advice))
    assumed = () if claim.then is None else (NO_FAULTS,)
    return task.finish(replace(result, timing=(*assumed, *result.timing, *describe_omitted_runs(model.protocol))))


def _select_worst(results: Iterable[BoundedResponseResult]) -> BoundedResponseResult:
    """Combine the results of the processes. One whose left side is never true counts only if all are like that."""
    found = []
    for result in results:
        if result.stopped is not None or result.reason in (Reason.TOO_LATE, Reason.NEVER_REACHED):
            return result
        found.append(result)
    worst = max(found, key=lambda result: (result.start_states > 0, result.holds is None, result.latest or 0))
    links = {name: max(getattr(result, name) for result in found) for name in ("full_link", "early_full_link")}
    return replace(worst, bounds=tuple(sorted({bound for result in found for bound in result.bounds})), **links)


def _make_result(
    blank: BoundedResponseResult, prepared: Model, delay: reference.WorstCaseDelay
) -> BoundedResponseResult:
    assert prepared.protocol.clocks is not None
    latest = None if delay.ticks is None else delay.ticks * prepared.protocol.clocks.timing.tick
    if blank.claim.then is not None and not delay.start_states:
        reason = Reason.PREMISE_NEVER_TRUE
    elif latest is None:
        reason = Reason.NEVER_REACHED
    elif latest > blank.limit:
        reason = Reason.TOO_LATE
    elif delay.timelocked_states:
        reason = Reason.TIMELOCK
    else:
        reason = Reason.TIME_BEYOND_BOUNDS if delay.blocked_states else Reason.IN_TIME
    return replace(
        blank,
        reason=reason,
        latest=latest,
        states=delay.states,
        start_states=delay.start_states,
        waiting_states=delay.waiting_states,
        failing_states=delay.failing_states,
        blocked_states=delay.blocked_states,
        timelocked_states=delay.timelocked_states,
        bounds=tuple(sorted(bound for bound in delay.bounds if reason.holds or not is_channel_bound(bound))),
        full_link=prepared.channel if any(map(is_channel_bound, delay.bounds)) else 0,
        early_full_link=prepared.lower_channel if delay.fills_link_early and not prepared.network.loss else 0,
    )


def _check_with_reference(
    subject: Name | None, task: LivenessTask[BoundedResponseResult], prepared: Model, on_visit: VisitCallback
) -> BoundedResponseResult:
    (timed_claim,) = prepared.protocol.properties
    groups, _ = list_crash_groups(task.model, task.claim)
    return _make_result(
        task.blank, prepared, reference.compute_worst_case_delay(prepared, timed_claim, groups, on_visit, subject)
    )


def _check_natively(
    subject: Name | None, task: LivenessTask[BoundedResponseResult], compiled: CompiledModel, limits: Limits
) -> BoundedResponseResult:
    groups, _ = list_crash_groups(task.model, task.claim)
    with open_graph(compiled, limits) as reached, open_graph(compiled, limits) as stable, ExitStack() as cleanup:
        reached.add_reachable_states()
        stable.seed(reached, groups, Phase.LEFT)
        declare_functions(compiled.core, "bounded_response.c")
        handle = c_void_p(compiled.core.late_new(stable.handle))
        if handle.value is None:
            raise MemoryError
        cleanup.callback(compiled.core.late_free, handle)
        counts = _Lateness()
        number = -1 if task.claim.then is None else 0 if subject is None else subject.number
        stable.run(
            partial(compiled.core.late_find, handle, int(Phase.LEFT), compiled.channel_bounds, number, byref(counts))
        )
        delay = reference.WorstCaseDelay(
            ticks=None if counts.ticks == NEVER else counts.ticks,
            start_states=counts.asked,
            waiting_states=counts.open,
            states=len(stable),
            failing_states=counts.never,
            blocked_states=counts.cut,
            bounds=compiled.bounds(counts.bounds),
            timelocked_states=counts.held,
            fills_link_early=any(map(is_channel_bound, reached.bounds)),
        )
        result = _make_result(
            replace(task.blank, symmetric=compiled.explorer.reductions.symmetry), compiled.model, delay
        )
        if not counts.open:
            return result
        builder = TraceBuilder(task.model, compiled, reached, stable, Phase.LEFT, groups)
        return replace(result, trace=_build_trace(builder, _TimedEdges(compiled, stable, handle, counts.worst), result))


# Reconstructing the longest run --------------------------------------------------------------------------------------


@immutable
class _TimedEdges:
    """A view of the fault-free edges and each state's worst-case ticks, valid until the native search is freed."""

    compiled: CompiledModel
    stable: Graph
    handle: c_void_p
    start: int

    @cached_property
    def offsets(self) -> NDArray[np.uint64]:
        return np.ctypeslib.as_array(self.compiled.core.late_first(self.handle), (len(self.stable) + 1,))

    @cached_property
    def targets(self) -> NDArray[np.uint32]:
        count = int(self.compiled.core.late_steps(self.handle))
        return (
            np.ctypeslib.as_array(self.compiled.core.late_to(self.handle), (count,))
            if count
            else np.zeros(0, np.uint32)
        )

    @cached_property
    def ticks(self) -> NDArray[np.uint32]:
        return np.ctypeslib.as_array(self.compiled.core.late_ticks(self.handle), (len(self.stable),))

    @cached_property
    def components(self) -> NDArray[np.uint32]:
        return np.ctypeslib.as_array(self.compiled.core.late_part(self.handle), (len(self.stable),))

    def steps(self, state: int) -> list[tuple[int, bool]]:
        """Return the successors of a state, each with whether the step is a tick."""
        begin, end = int(self.offsets[state]), int(self.offsets[state + 1])
        return [(to & TARGET, bool(to & TICK)) for to in self.targets[begin:end].tolist()]

    def find_longest_run(self) -> tuple[list[int], list[int]]:
        """Return the states of a longest run, without the first, as a prefix and a cycle.

        A finite run ends at the goal or at a bound, and its cycle is empty.
        """
        path = [self.start]
        left = int(self.ticks[self.start])
        if left == NEVER:
            path = self._find_path(
                path[-1], lambda state: self._find_cycle_tick(state) is not None, lambda to, _: self.ticks[to] == NEVER
            )
            start = path[-1]
            part = self.components[start]

            def within(to: int, _: bool) -> bool:
                return bool(self.components[to] == part)

            turn = self._find_cycle_tick(start)
            assert turn is not None
            return path[1:], [turn, *self._find_path(turn, lambda state: state == start, within)[1:]]
        while left:
            path += self._find_path(path[-1], self._has_next_tick(left), self._keeps_remaining_ticks(left))[1:]
            following = self._find_next_tick(path[-1], left)
            assert following is not None
            path.append(following)
            left -= 1
        end = self._find_path(
            path[-1], lambda state: self.offsets[state] == self.offsets[state + 1], self._keeps_remaining_ticks(0)
        )
        return [*path[1:], *end[1:]], []

    def _keeps_remaining_ticks(self, ticks: int) -> Callable[[int, bool], bool]:
        return lambda to, tick: not tick and self.ticks[to] == ticks

    def _has_next_tick(self, ticks: int) -> Callable[[int], bool]:
        return lambda state: self._find_next_tick(state, ticks) is not None

    def _find_next_tick(self, state: int, ticks: int) -> int | None:
        """Return the target of a tick after which one tick fewer remains, if there is one."""
        return next((to for to, tick in self.steps(state) if tick and self.ticks[to] == ticks - 1), None)

    def _find_cycle_tick(self, state: int) -> int | None:
        """Return the target of a tick that stays in the state's SCC, if there is one."""
        return next(
            (to for to, tick in self.steps(state) if tick and self.components[to] == self.components[state]), None
        )

    def _find_path(self, start: int, wanted: Callable[[int], bool], allowed: Callable[[int, bool], bool]) -> list[int]:
        """Return a shortest path to a wanted state, or to the last state visited if a bound cuts off all such paths."""
        before = {start: start}
        waiting = deque([start])
        state = start
        while waiting:
            state = waiting.popleft()
            if wanted(state):
                break
            for to, tick in self.steps(state):
                if to not in before and allowed(to, tick):
                    before[to] = state
                    waiting.append(to)
        path = [state]
        while path[-1] != start:
            path.append(before[path[-1]])
        return path[::-1]


def _build_trace(builder: TraceBuilder, edges: _TimedEdges, result: BoundedResponseResult) -> Trace:
    """Return a longest run as a trace of the reference semantics."""
    faulty_steps, state, gone = builder.follow_to_seed(edges.start)
    stem, cycle = edges.find_longest_run()
    stable_steps, state = _follow_path(builder.stable, state, stem)
    only_time_passes = result.latest is None and cycle == [stem[-1] if stem else edges.start]
    cycle_length = 0
    if cycle and not only_time_passes:
        rounds, cycle_length = _unroll_cycle(builder.stable, state, cycle)
        stable_steps += rounds
    model = build_display_model(builder.model, result.claim, gone, builder.compiled.model.channel)
    before = [successor.step for successor in faulty_steps]
    if faulty_steps and (last := faulty_steps[-1].state) is not None and last.sides:
        before.append(Step(StepKind.HEAL))  # The search heals a partition without a step.
    trace = build_timed_trace(model, before, gone, stable_steps)
    return replace(
        extend_with_ticks(trace) if only_time_passes else trace,
        violation=describe_late_run(model, result.claim, result.latest, gone, only_time_passes=only_time_passes),
        calm=len(trace) - len(stable_steps),
        loop=len(trace) - cycle_length if cycle_length else None,
    )


def _follow_path(graph: Graph, state: State, path: Sequence[int]) -> tuple[list[Step], State]:
    """Return the fault-free steps from `state` through the packed states of `path`, and the last state."""
    steps = []
    for number in path:
        is_next = graph.matcher(graph.words(number))
        for successor in iter_stable_steps(graph.compiled.model, state, Phase.LEFT):
            if successor.state is not None and successor.beyond is None and is_next(successor.state):
                steps.append(successor.step)
                state = successor.state
                break
        else:
            raise EngineMismatchError("the reference semantics has no such step after faults stop")
    return steps, state


def _unroll_cycle(graph: Graph, state: State, cycle: Sequence[int]) -> tuple[list[Step], int]:
    """Repeat a cycle until a concrete state recurs, and not only its symmetry orbit.

    Return all the steps, and the number of them since that state first occurred.
    """
    positions = {state: 0}
    steps: list[Step] = []
    for _ in range(MAX_CYCLE_ROUNDS):
        one_round, state = _follow_path(graph, state, cycle)
        steps += one_round
        if state in positions:
            return steps, len(steps) - positions[state]
        positions[state] = len(steps)
    raise EngineMismatchError("an infinite run does not return to the start of its cycle")


def build_timed_trace(model: Model, before: Sequence[Step], gone: Sequence[Name], calm: Sequence[Step]) -> Trace:
    """Build the trace that takes the steps `before`, crashes the processes in `gone`, and takes the steps `calm`."""
    start = state = get_initial_state(model)
    taken: list[Successor] = []
    for step in (*before, *(Step(StepKind.CRASH, name) for name in gone), *calm):
        successor = next((s for s in list_successors(model, state) if s.step == step and s.state is not None), None)
        if successor is None or successor.state is None:
            if step.kind is StepKind.CRASH:
                continue  # it was down already
            raise EngineMismatchError(f"the reference semantics has no such step {len(taken) + 1}")
        taken.append(successor)
        state = successor.state
    return Trace(model, start, tuple(taken))


def extend_with_ticks(trace: Trace) -> Trace:
    """Extend a trace with ticks until they change nothing. Clocks that no longer matter may still be counting."""
    taken = list(trace.steps)
    state = trace.states[-1]
    while (
        tick := next((s for s in list_successors(trace.model, state) if s.step.kind is StepKind.TICK), None)
    ) is not None:
        assert tick.state is not None
        taken.append(tick)
        state = tick.state
    return replace(trace, steps=tuple(taken))
