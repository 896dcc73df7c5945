"""Build and describe the runs to states from which the goal of a `recovers` was not reached."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from functools import partial
from typing import TypeVar

from oneleader.modelcheck.base.outcome import Limits
from oneleader.modelcheck.liveness import reference_recovers as reference
from oneleader.modelcheck.liveness.blocked_run import (
    BlockedRun,
    describe_steps,
    find_path_to_bound,
    find_runaway,
    find_sufficient_bounds,
)
from oneleader.modelcheck.liveness.packed_graph import (
    CompiledModel,
    Graph,
)
from oneleader.modelcheck.liveness.phases import Phase
from oneleader.modelcheck.liveness.unreachable_goals import UnreachabilityAnalysis
from oneleader.modelcheck.native.trace_reconstruction import follow_path
from oneleader.modelcheck.semantics.model import Model, Name, State, Successor
from oneleader.modelcheck.semantics.reference import list_successors, take_initial_step
from oneleader.modelcheck.traces.step_text import describe_step
from oneleader.modelcheck.traces.trace import Trace, Violation
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Property
from oneleader.spec.show import show

T = TypeVar("T")
MAX_DEAD_END_CANDIDATES = 6
"""The number of evenly spaced states for which the checker tries to show a dead end beyond the bounds."""
MAX_RANKED_CANDIDATES = 24
"""The same, for the states that are most likely to be dead ends."""


def sample_evenly(states: Sequence[T]) -> Sequence[T]:
    """Return at most `MAX_DEAD_END_CANDIDATES` evenly spaced elements, including the first."""
    return states[:: -(-len(states) // MAX_DEAD_END_CANDIDATES)] if states else states


@immutable
class TraceBuilder:
    """Converts packed states to runs of the reference semantics."""

    model: Model
    of: CompiledModel
    reached: Graph
    after: Graph
    phase: Phase
    groups: Sequence[tuple[Name, ...]]
    loses_messages: bool = False

    def explain_bound(self, number: int, bounds: Sequence[str]) -> BlockedRun:
        """Return a run through a seed from which the goal was not found."""
        return explain_blocked_run(self.of.model, *self._follow_to_seed(number), self.phase, bounds)

    def describe_loss(self, number: int) -> tuple[str, ...]:
        """Return the steps to a seed whose messages are lost."""
        taken, _, gone = self._follow_to_seed(number)
        start = take_initial_step(self.of.model).state
        assert start is not None
        crashes = (f"{name} crashes permanently" for name in gone)
        return (*describe_steps(self.of.model, start, taken), *crashes, "every message sent so far is lost")

    def find_proved_dead_end(self, asked: int, limits: Limits) -> int | None:
        """Return a seed from which the goal is provably unreachable beyond the bounds too, or None if none is found."""
        from oneleader.modelcheck.liveness.arrays import (  # NumPy is slow to import
            rank_dead_end_candidates,
            read_recovery_flags,
        )

        until = time.monotonic() + limits.seconds
        (claim,) = self.of.model.protocol.properties
        goal = UnreachabilityAnalysis(self.of.model, claim)
        sample = sample_evenly(
            [i for i, flags in enumerate(read_recovery_flags(self.after)[:asked].tolist()) if not flags & 1]
        )
        ranked = rank_dead_end_candidates(self.after, asked)
        likely = (*ranked[:MAX_RANKED_CANDIDATES], *sample_evenly(ranked[MAX_RANKED_CANDIDATES:]))
        for number in sorted({*sample, *likely}):  # shorter counterexamples first
            if limits.seconds and time.monotonic() > until:
                return None
            _, seed, gone = self._follow_to_seed(number)
            if goal.is_shown(seed, gone):
                return number
        return None

    def trace(self, number: int, *, lost: bool, bounds: Sequence[str]) -> Trace:
        """Return a trace to a state from which the goal is unreachable, or was not reached within the bounds."""
        taken, _, gone = self._follow_to_seed(number)
        future = self.after.count_reachable(number, self.phase)
        (claim,) = self.of.model.protocol.properties
        return replace(
            replay_in_checked_model(self.model, taken),
            violation=describe_dead_end(self.model, claim, gone, future, lost, bounds),
        )

    def _follow_to_seed(self, number: int) -> tuple[Sequence[Successor], State, tuple[Name, ...]]:
        """Return the steps to a seed, the state in which faults stop, and the processes that are permanently down."""
        origin = self.after.parent(number)
        assert origin is not None
        path = [self.reached.words(index) for index in self.reached.path(origin)]
        explorer, whole = self.of.explorer, self.of.model

        def through(words: tuple[int, ...]) -> Callable[[State], bool]:
            return lambda state: explorer.canonicalise(explorer.encode(state)) == words

        taken, last = follow_path(reference.with_faulty_phase_bounds(whole), [through(words) for words in path])
        if self.loses_messages:
            last = last._replace(packets=frozenset())
        target = self.after.words(number)
        (claim,) = whole.protocol.properties
        for gone in self.groups:
            seed = reference.begin_stable_phase(whole, claim, last, gone, self.phase)
            if seed is not None and explorer.canonicalise(explorer.encode(seed)) == target:
                return taken, seed, gone
        raise AssertionError("a seed state has no reachable predecessor")


def explain_blocked_run(
    prepared: Model, taken: Sequence[Successor], seed: State, gone: Sequence[Name], phase: Phase, bounds: Sequence[str]
) -> BlockedRun:
    """Extend a run to a state from which the goal was not found up to a bound, and look beyond that bound."""
    (claim,) = prepared.protocol.properties
    is_goal = partial(reference.holds, prepared, claim, claim.expression)
    start = take_initial_step(prepared).state
    assert start is not None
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
    start = state = take_initial_step(model).state
    assert start is not None and state is not None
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


def describe_dead_end(
    model: Model, claim: Property, gone: Sequence[Name], future: int, lost: bool, bounds: Sequence[str]
) -> Violation:
    """Describe why the goal was not reached from the last state of a trace."""
    return Violation(claim.name, show(claim.expression), tuple(_describe_dead_end(gone, future, lost, bounds)))


def _describe_dead_end(gone: Sequence[Name], future: int, lost: bool, bounds: Sequence[str]) -> Iterator[str]:
    who = " and ".join(map(str, gone))
    without = f" and with {who} permanently down and disconnected" if gone else ""
    if not future:
        yield f"with no further faults{without}, the goal is false in every state that can follow, so it is unreachable"
        return
    states = "1 state can" if future == 1 else f"{future:,} states can"
    yield f"with no further faults{without}, {states} be reached from here (including this one)"
    if lost and bounds:
        behind = f"beyond {', '.join(bounds)}"
        yield f"the goal is false in all of them, and in every state {behind}, so it is unreachable"
    elif lost:
        yield "the goal is false in all of them, and no bound was reached, so it is unreachable"
    else:
        yield f"the goal is false in all of them, but states beyond {', '.join(bounds)} were not explored"
