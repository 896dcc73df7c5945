"""Build and describe the runs to states from which the goal of a `recovers` was not reached."""

import time
from collections.abc import Collection, Sequence
from dataclasses import replace
from functools import partial

from oneleader.modelcheck.evidence.outcome import Limits
from oneleader.modelcheck.liveness.counterexamples.blocked_run import (
    describe_steps,
    find_path_to_bound,
    find_runaway,
    find_sufficient_bounds,
)
from oneleader.modelcheck.liveness.counterexamples.dead_end_check import DeadEndCheck
from oneleader.modelcheck.liveness.counterexamples.violations import describe_dead_end
from oneleader.modelcheck.liveness.graphs.packed_graph import (
    CompiledModel,
    Graph,
)
from oneleader.modelcheck.liveness.models.crashed_counters import find_always_down
from oneleader.modelcheck.liveness.models.model_preparation import get_initial_state
from oneleader.modelcheck.liveness.models.needs import NO_AIDS, OLD_MESSAGES, Aids
from oneleader.modelcheck.liveness.models.phases import Phase
from oneleader.modelcheck.liveness.models.unreachable_goals import UnreachabilityAnalysis
from oneleader.modelcheck.liveness.reference import recovers as reference
from oneleader.modelcheck.liveness.results import BlockedRun, Reason, RecoversResult
from oneleader.modelcheck.semantics.model import Model, Name, State, Successor
from oneleader.modelcheck.semantics.reference import list_successors
from oneleader.modelcheck.traces.step_text import describe_step
from oneleader.modelcheck.traces.trace import Trace
from oneleader.spec.immutable import immutable

MAX_DEAD_END_CANDIDATES = 6
"""The number of evenly spaced states for which the checker tries to show a dead end beyond the bounds."""
MAX_RANKED_CANDIDATES = 24
"""The same, for the states that are most likely to be dead ends."""


def sample_evenly[T](states: Sequence[T], count: int = MAX_DEAD_END_CANDIDATES) -> Sequence[T]:
    """Return at most `count` evenly spaced elements, including the first."""
    return states[:: -(-len(states) // count)] if states else states


@immutable
class TraceBuilder:
    """Converts packed states to runs of the reference semantics."""

    model: Model
    compiled: CompiledModel
    reached: Graph
    stable: Graph
    phase: Phase
    groups: Sequence[tuple[Name, ...]]
    withheld: Aids = NO_AIDS
    has_runs: bool = True
    """Whether `reached` has a path to each of its states. Without paths, only `find_proved_dead_end` works."""

    def explain_bound(self, number: int, bounds: Sequence[str]) -> BlockedRun:
        """Return a run through a seed from which the goal was not found."""
        return explain_blocked_run(self.compiled.model, *self.follow_to_seed(number), self.phase, bounds)

    def describe_run(self, number: int) -> tuple[str, ...]:
        """Return the steps to a seed, followed by the aids that are withheld from then on."""
        taken, _, gone = self.follow_to_seed(number)
        return describe_unaided_run(self.compiled.model, taken, gone, self.withheld)

    def find_proved_dead_end(
        self, goal: DeadEndCheck | UnreachabilityAnalysis, asked: int, limits: Limits
    ) -> int | None:
        """Return a seed from which the goal is provably unreachable beyond the bounds too, or None if none is found."""
        from oneleader.modelcheck.liveness.graphs.arrays import (  # NumPy is slow to import
            rank_dead_end_candidates,
            read_recovery_flags,
        )

        until = time.monotonic() + limits.seconds
        sample = sample_evenly(
            [i for i, flags in enumerate(read_recovery_flags(self.stable)[:asked].tolist()) if not flags & 1]
        )
        ranked = rank_dead_end_candidates(self.stable, asked)
        likely = (*ranked[:MAX_RANKED_CANDIDATES], *sample_evenly(ranked[MAX_RANKED_CANDIDATES:]))
        for number in sorted({*sample, *likely}):  # shorter counterexamples first
            if limits.seconds and time.monotonic() > until:
                return None
            if goal.is_unreachable(*self.read_seed(number)):
                return number
        return None

    def read_seed(self, number: int) -> tuple[State, Collection[Name]]:
        """Return a seed and the processes that are permanently down in it."""
        if self.has_runs:
            return self.follow_to_seed(number)[1:]
        seed = self.compiled.explorer.decode(self.stable.words(number))
        return seed, () if self.phase is Phase.CALM else find_always_down(self.compiled.model, [seed])

    def trace(self, number: int, *, is_dead_end: bool, bounds: Sequence[str]) -> Trace:
        """Return a trace to a state from which the goal is unreachable, or was not reached within the bounds."""
        taken, _, gone = self.follow_to_seed(number)
        state_count = self.stable.count_reachable(number, self.phase)
        (claim,) = self.compiled.model.protocol.properties
        return replace(
            replay_in_checked_model(self.model, taken),
            violation=describe_dead_end(self.model, claim, gone, state_count, is_dead_end, bounds),
        )

    def follow_to_seed(self, number: int) -> tuple[Sequence[Successor], State, tuple[Name, ...]]:
        """Return the steps to a seed, the state in which faults stop, and the processes that are permanently down."""
        origin = self.stable.parent(number)
        assert origin is not None
        taken, last = self.reached.reconstruct_run(origin)
        if OLD_MESSAGES in self.withheld:
            last = last._replace(packets=frozenset())
        is_seed = self.stable.matcher(self.stable.words(number))
        prepared = self.compiled.model
        (claim,) = prepared.protocol.properties
        for gone in self.groups:
            seed = reference.begin_stable_phase(prepared, claim, last, gone, self.phase)
            if seed is not None and is_seed(seed):
                return taken, seed, gone
        raise AssertionError("a seed state has no reachable predecessor")


def doubt_dead_end(result: RecoversResult, gone: Sequence[Name], bounds: tuple[str, ...]) -> RecoversResult:
    """Return an unknown result with the run to a dead end that an argument beyond `bounds` may escape."""
    trace = result.trace
    assert trace is not None
    run = BlockedRun(tuple(describe_steps(trace.model, trace.start, trace.steps)), "", bounds, tuple(gone), len(trace))
    trace = replace(trace, violation=describe_dead_end(trace.model, result.claim, gone, 0, False, bounds))
    return replace(result, reason=Reason.LARGER_ARGUMENTS, bounds=bounds, trace=trace, blocked_run=run)


def trace_lost_messages(
    model: Model, prepared: Model, taken: Sequence[Successor], seed: State, gone: Sequence[Name], phase: Phase
) -> Trace | None:
    """Return the run to a seed that is stuck without its messages, unless an argument beyond the bounds may free it."""
    if not DeadEndCheck(prepared, phase).confirm(seed, gone):
        return None
    (claim,) = prepared.protocol.properties
    violation = describe_dead_end(model, claim, gone, 0, True, (), loses_messages=True)
    return replace(replay_in_checked_model(model, taken), violation=violation)


def describe_unaided_run(
    model: Model, taken: Sequence[Successor], gone: Sequence[Name], withheld: Aids
) -> tuple[str, ...]:
    """Return the steps of a run, followed by the permanent crashes and the aids that are withheld from then on."""
    steps = [*describe_steps(model, get_initial_state(model), taken), *(f"{name} crashes permanently" for name in gone)]
    if OLD_MESSAGES in withheld:
        steps.append("every message sent so far is lost")
    steps += [f"from now on, nobody calls `{name}`" for name in sorted(withheld - {OLD_MESSAGES})]
    return tuple(steps)


def explain_blocked_run(
    prepared: Model, taken: Sequence[Successor], seed: State, gone: Sequence[Name], phase: Phase, bounds: Sequence[str]
) -> BlockedRun:
    """Extend a run to a state from which the goal was not found up to a bound, and look beyond that bound."""
    (claim,) = prepared.protocol.properties
    is_goal = partial(reference.holds, prepared, claim, claim.expression)
    start = get_initial_state(prepared)
    path = find_path_to_bound(prepared, seed, phase)
    steps = (*describe_steps(prepared, start, taken), *describe_steps(prepared, seed, path[:-1]))
    sufficient, insufficient = find_sufficient_bounds(prepared, seed, phase, is_goal)
    run = BlockedRun(steps, "", tuple(bounds), tuple(gone), len(taken))
    run = replace(run, sufficient=tuple(sorted(sufficient.items())), insufficient=insufficient)
    if not path:
        return run
    last = path[-2].state if len(path) > 1 else seed
    blocked = path[-1]
    assert last is not None and blocked.beyond is not None
    runaway = find_runaway(prepared, last, blocked.step, phase, is_goal)
    return replace(run, blocked=describe_step(prepared, blocked.step), bounds=(blocked.beyond,), runaway=runaway)


def replay_in_checked_model(model: Model, taken: Sequence[Successor]) -> Trace:
    """Replay steps in the checked model. A prepared model has different states, as it omits the leader history."""
    start = state = get_initial_state(model)
    replayed = []
    for original in taken:
        assert original.state is not None
        fitting = (s for s in list_successors(model, state) if s.step == original.step)
        matching = next(s for s in fitting if s.state is not None and is_same_state(s.state, original.state))
        replayed.append(matching)
        assert matching.state is not None
        state = matching.state
    return Trace(model, start, tuple(replayed))


def is_same_state(one: State, other: State) -> bool:
    """Return whether two states are equal apart from the leader history and the fault counters."""
    return one._replace(led=frozenset(), spent=()) == other._replace(led=frozenset(), spent=())
