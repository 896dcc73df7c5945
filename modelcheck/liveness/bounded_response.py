"""Check `recovers ... within` by computing the worst-case time to reach the goal after faults stop.

Time is measured from every reachable state in which each process is up, running and connected, or is permanently down
if the property says so. Enabled steps then occur in any order, but time cannot advance while a timer is due or a
message has reached its maximum delay. This is a longest-path problem, measured in ticks, over the states in which the
goal is false. See `modelcheck/native/bounded_response.c`.

Symmetry and the other reductions merge only bisimilar states and preserve ticks, so merged states have the same
worst-case time. A run that exceeds a bound counts up to that point. The time beyond the bound of a variable could be
longer, so it is unknown. A full link delays nothing, because the messages on it are delivered first.
"""

from __future__ import annotations

import ctypes
import time
from collections import deque
from collections.abc import Callable, Iterator, Sequence
from ctypes import POINTER, byref, c_uint32, c_uint64, c_void_p
from dataclasses import replace
from functools import cached_property

import numpy as np
from numpy.typing import NDArray

from oneleader.modelcheck.analysis.reductions import ALL
from oneleader.modelcheck.base.outcome import Limits, Status
from oneleader.modelcheck.liveness import reference_bounded_response as reference
from oneleader.modelcheck.liveness.bounded_response_model import (
    BOUND_INCREMENTS,
    build_bounded_response_model,
    build_display_model,
)
from oneleader.modelcheck.liveness.bounded_response_outcome import BoundedResponseResult, describe_late_run
from oneleader.modelcheck.liveness.checkpoint import seconds_left
from oneleader.modelcheck.liveness.packed_graph import (
    CompiledModel,
    Graph,
    SearchStoppedError,
    compile_with_goals,
    compute_liveness_reductions,
    open_graph,
)
from oneleader.modelcheck.liveness.phases import Phase
from oneleader.modelcheck.liveness.recovers import build_process_mask, list_crash_groups, watch_of
from oneleader.modelcheck.liveness.reference_recovers import (
    crash_and_heal,
    is_asked,
    iter_stable_steps,
    with_faulty_phase_bounds,
)
from oneleader.modelcheck.native.build import CompilationError, CompilerNotFoundError
from oneleader.modelcheck.native.emit_context import goals_of
from oneleader.modelcheck.native.engine import Words
from oneleader.modelcheck.native.state_layout import UnsupportedModelError
from oneleader.modelcheck.native.trace_reconstruction import EngineMismatchError, follow_path
from oneleader.modelcheck.semantics.model import Model, Name, State, Step, StepKind, Successor
from oneleader.modelcheck.semantics.reference import list_successors, take_initial_step
from oneleader.modelcheck.traces.trace import Trace
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Property
from oneleader.spec.time_assumptions import describe_timing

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
        ("bounds", c_uint64),
        ("worst", c_uint32),
        ("ticks", c_uint32),
        ("first_cut", c_uint32),
    ]


def check_bounded_response(
    model: Model, claim: Property, limits: Limits, wanted: frozenset[str] = ALL, *, native: bool = True
) -> BoundedResponseResult:
    """Check a `recovers ... within` property, raising the bounds while they block relevant steps.

    The model must already have been explored within its bounds without a violation.

    Args:
        model: The checked model.
        claim: The property.
        limits: The time and memory limits.
        wanted: The reductions to use where they apply.
        native: Whether to try the compiled engine before the reference semantics.
    """
    start_time = time.monotonic()
    groups, _ = list_crash_groups(model, claim)
    whole = build_bounded_response_model(model, claim)
    best: BoundedResponseResult | None = None
    for more in BOUND_INCREMENTS if model.caps.declared else (0,):
        left = seconds_left(limits.seconds, time.monotonic() - start_time)
        whole = build_bounded_response_model(model, claim, more)
        result = _check_natively(model, whole, claim, groups, replace(limits, seconds=left), wanted) if native else None
        result = replace(
            result or _check_with_reference(whole, claim, groups, replace(limits, seconds=left)), more=more
        )
        if result.stopped is None or result.stopped is Status.CANCELLED or best is None:
            best = result
        else:
            best = replace(best, stopped_later=result.stopped)
        if result.stopped is not None or result.is_violated or not result.cut:
            break
    assert best is not None and whole.protocol.clocks is not None
    times = tuple(describe_timing(whole.protocol.clocks, drifts=whole.drifts))
    if whole.protocol.timing is not None and whole.protocol.timing.delay is None:
        times += ("      (the spec sets no `delay`, so add your message latency to this time)",)
    gone = max(map(len, groups), default=0)
    return replace(best, times=times, gone=gone, seconds=time.monotonic() - start_time)


def _check_natively(
    model: Model,
    prepared: Model,
    claim: Property,
    groups: Sequence[tuple[Name, ...]],
    limits: Limits,
    wanted: frozenset[str],
) -> BoundedResponseResult | None:
    """Check the property with the native engine, or return None if the model cannot be compiled."""
    (timed,) = prepared.protocol.properties
    assert prepared.protocol.clocks is not None
    try:
        of = compile_with_goals(prepared, goals_of(timed), compute_liveness_reductions(prepared, wanted, limits))
    except (CompilerNotFoundError, CompilationError, UnsupportedModelError):
        return None
    names = of.explorer.emitted.bounds.names
    harmless = sum(1 << number for number, name in enumerate(names) if reference.is_of_a_link(name))
    try:
        with open_graph(of, limits) as reached, open_graph(of, limits) as after:
            reached.add_reachable_states()
            after.seed(reached, [build_process_mask(prepared, group) for group in groups], Phase.LEFT)
            asked = len(after)
            handle = c_void_p(_declare_functions(of).late_new(after.handle))
            if handle.value is None:
                raise MemoryError
            try:
                out = _Lateness()
                after.run(lambda: of.core.late_find(handle, int(Phase.LEFT), harmless, byref(out)))
                latest = None if out.ticks == NEVER else out.ticks * prepared.protocol.clocks.timing.tick
                result = BoundedResponseResult(
                    claim,
                    latest,
                    asked,
                    out.open,
                    len(after),
                    out.never,
                    out.cut,
                    tuple(sorted(of.bounds(out.bounds))),
                    symmetric=of.explorer.reductions.symmetry,
                    held_up=out.held,
                )
                if not out.open:
                    return result
                run = _TraceBuilder(model, of, reached, after, claim, groups, _TimedEdges(of, after, handle, out.worst))
                return replace(result, trace=run.trace(latest))
            finally:
                of.core.late_free(handle)
    except SearchStoppedError as stop:
        return BoundedResponseResult(claim, 0, stopped=stop.status)
    except MemoryError:
        return BoundedResponseResult(claim, 0, stopped=Status.MEMORY)


def _declare_functions(of: CompiledModel) -> ctypes.CDLL:
    library = of.core
    library.late_new.argtypes, library.late_new.restype = [c_void_p], c_void_p
    library.late_free.argtypes, library.late_free.restype = [c_void_p], None
    library.late_find.argtypes = [c_void_p, ctypes.c_int, c_uint64, POINTER(_Lateness)]
    library.late_steps.argtypes, library.late_steps.restype = [c_void_p], c_uint64
    library.late_first.argtypes = [c_void_p]
    library.late_first.restype = POINTER(c_uint64)
    for name in ("to", "ticks", "part"):
        function = getattr(library, f"late_{name}")
        function.argtypes = [c_void_p]
        function.restype = POINTER(c_uint32)
    return library


# Reconstructing the longest run --------------------------------------------------------------------------------------


@immutable
class _TimedEdges:
    """A view of the fault-free edges and each state's worst-case ticks, valid until the native search is freed."""

    of: CompiledModel
    after: Graph
    handle: c_void_p
    begin: int

    @cached_property
    def first(self) -> NDArray[np.uint64]:
        return np.ctypeslib.as_array(self.of.core.late_first(self.handle), (len(self.after) + 1,))

    @cached_property
    def to(self) -> NDArray[np.uint32]:
        count = int(self.of.core.late_steps(self.handle))
        return np.ctypeslib.as_array(self.of.core.late_to(self.handle), (count,)) if count else np.zeros(0, np.uint32)

    @cached_property
    def ticks(self) -> NDArray[np.uint32]:
        return np.ctypeslib.as_array(self.of.core.late_ticks(self.handle), (len(self.after),))

    @cached_property
    def part(self) -> NDArray[np.uint32]:
        return np.ctypeslib.as_array(self.of.core.late_part(self.handle), (len(self.after),))

    def steps(self, state: int) -> list[tuple[int, bool]]:
        """Return the successors of a state, each with whether the step is a tick."""
        begin, end = int(self.first[state]), int(self.first[state + 1])
        return [(to & TARGET, bool(to & TICK)) for to in self.to[begin:end].tolist()]

    def find_longest_run(self) -> tuple[list[int], list[int]]:
        """Return the states of a longest run, without the first, as a prefix and a cycle.

        A finite run ends at the goal or at a bound, and its cycle is empty.
        """
        path = [self.begin]
        left = int(self.ticks[self.begin])
        if left == NEVER:
            path = self._find_path(
                path[-1], lambda state: self._find_cycle_tick(state) is not None, lambda to, _: self.ticks[to] == NEVER
            )
            start = path[-1]
            part = self.part[start]

            def within(to: int, _: bool) -> bool:
                return bool(self.part[to] == part)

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
            path[-1], lambda state: self.first[state] == self.first[state + 1], self._keeps_remaining_ticks(0)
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
        return next((to for to, tick in self.steps(state) if tick and self.part[to] == self.part[state]), None)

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


@immutable
class _TraceBuilder:
    """Converts a path of packed states to a trace of the reference semantics."""

    model: Model
    of: CompiledModel
    reached: Graph
    after: Graph
    claim: Property
    groups: Sequence[tuple[Name, ...]]
    ways: _TimedEdges

    def trace(self, latest: int | None) -> Trace:
        taken, state, gone = self._build_prefix()
        begun = len(taken)
        way, round_ = self.ways.find_longest_run()
        for number in way:
            step, state = self._find_step(state, self.after.words(number))
            taken.append(step)
        loop, waits = None, latest is None and round_ == [way[-1] if way else self.ways.begin]
        if round_ and not waits:
            loop, more = self._unroll_cycle(state, round_)
            loop, taken = len(taken) + loop, [*taken, *more]
        shown = build_display_model(self.model, self.claim, gone)
        trace = build_timed_trace(shown, taken[:begun], gone, taken[begun:])
        added = len(trace) - len(taken)
        trace = extend_with_ticks(trace) if waits else trace
        return replace(
            trace,
            violation=describe_late_run(self.claim, latest, gone, stands=waits),
            calm=begun + added,
            loop=None if loop is None else loop + added,
        )

    def _build_prefix(self) -> tuple[list[Step], State, tuple[Name, ...]]:
        """Return the steps up to the start of the measurement, the state there, and the permanently down processes."""
        origin = self.after.parent(self.ways.begin)
        assert origin is not None
        explorer, whole = self.of.explorer, self.of.model
        path = [self.reached.words(item) for item in self.reached.path(origin)]
        taken, last = follow_path(with_faulty_phase_bounds(whole), [self._make_matcher(words) for words in path])
        wanted = self.after.words(self.ways.begin)
        for gone in self.groups:
            if is_asked(whole, self.claim, last, gone):
                seed = crash_and_heal(whole, last, gone)
                if explorer.canonicalise(explorer.encode(seed)) == wanted:
                    return [item.step for item in taken], seed, gone
        raise AssertionError("a seed state has no reachable predecessor")

    def _make_matcher(self, words: Words) -> Callable[[State], bool]:
        explorer = self.of.explorer
        return lambda state: explorer.canonicalise(explorer.encode(state)) == words

    def _find_step(self, state: State, words: Words) -> tuple[Step, State]:
        fits = self._make_matcher(words)
        for successor in iter_stable_steps(self.of.model, state, Phase.LEFT):
            if successor.state is not None and successor.beyond is None and fits(successor.state):
                return successor.step, successor.state
        raise EngineMismatchError("the reference semantics has no such step after faults stop")

    def _unroll_cycle(self, state: State, round_: Sequence[int]) -> tuple[int, list[Step]]:
        """Repeat a cycle until a concrete state recurs, and not only its symmetry orbit.

        Return the number of steps before that state first occurs, and all the steps.
        """
        seen = {state: 0}
        taken = list[Step]()
        for _ in range(MAX_CYCLE_ROUNDS):
            for number in round_:
                step, state = self._find_step(state, self.after.words(number))
                taken.append(step)
            if state in seen:
                return seen[state], taken
            seen[state] = len(taken)
        raise EngineMismatchError("an infinite run does not return to the start of its cycle")


def build_timed_trace(model: Model, before: Sequence[Step], gone: Sequence[Name], calm: Sequence[Step]) -> Trace:
    """Build the trace that takes the steps `before`, crashes the processes in `gone`, and takes the steps `calm`."""
    start = state = take_initial_step(model).state
    assert start is not None and state is not None
    taken: list[Successor] = []
    for step in (*before, *_make_crash_steps(gone), *calm):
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


def _make_crash_steps(gone: Sequence[Name]) -> Iterator[Step]:
    yield from (Step(StepKind.CRASH, name) for name in gone)


# The reference engine ------------------------------------------------------------------------------------------------


def _check_with_reference(
    prepared: Model, claim: Property, groups: Sequence[tuple[Name, ...]], limits: Limits
) -> BoundedResponseResult:
    """Check the property with the reference semantics. The result has no trace."""
    (timed,) = prepared.protocol.properties
    assert prepared.protocol.clocks is not None
    try:
        result = reference.compute_worst_case_delay(prepared, timed, groups, watch_of(limits))
    except SearchStoppedError as stop:
        return BoundedResponseResult(claim, 0, stopped=stop.status, engine="python")
    latest = None if result.ticks is None else result.ticks * prepared.protocol.clocks.timing.tick
    bounds = tuple(sorted(result.bounds))
    return BoundedResponseResult(
        claim,
        latest,
        result.asked,
        result.waiting,
        result.states,
        result.never,
        result.cut,
        bounds,
        engine="python",
        held_up=result.held_up,
    )
