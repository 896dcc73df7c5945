"""The reference semantics of trace inclusion: whether one protocol can match every observable run of another.

The observables are the steps (deliveries, timeouts, inputs and faults), the sent messages that can still have an
effect, the leaders with their tokens, and the variables listed in `seen`. The other protocol matches a run if it is
observably equal after taking each step. If it cannot take a step, because a timer is not armed, a guard is false or
it has no such action, it stutters. Each protocol keeps its own unobserved state.

When time passes, a due timer of the other protocol fires silently if that has no effect. If it would have an effect,
time cannot advance in that protocol, so it does not match the run.

This module is small and slow, and it defines what a difference is: every reported run is replayed here.
`oneleader.addons.diff.c_model` searches faster and is tested against it.
"""

from collections import Counter
from collections.abc import Iterator
from dataclasses import replace
from functools import cached_property
from typing import NamedTuple

from oneleader.addons.diff.dead_state import DeadStateAnalysis
from oneleader.modelcheck.semantics.handlers import on_timeout
from oneleader.modelcheck.semantics.model import Model, Name, Packet, State, Step, StepKind, Successor
from oneleader.modelcheck.semantics.properties import iter_leaders
from oneleader.modelcheck.semantics.reference import advance_clocks, is_paused, iter_candidate_steps, take_initial_step
from oneleader.spec.immutable import immutable
from oneleader.spec.lowering.clock_limits import NOT_ARMED

Variable = tuple[str, str]
"""A process type and the name of one of its variables."""


class StatePair(NamedTuple):
    """A pair of states, one from each protocol."""

    subject: State
    other: State


@immutable
class InclusionProblem:
    """A trace inclusion problem: whether `other` can match every run of `subject`.

    Both models have the same processes, network and faults. `leads` says whether leadership is observable, and
    `idle` holds the dead-state analysis of each model.
    """

    subject: Model
    other: Model
    seen: tuple[Variable, ...] = ()
    leads: bool = True
    idle: tuple[DeadStateAnalysis, DeadStateAnalysis] | None = None

    @property
    def reversed(self) -> InclusionProblem:
        """The inclusion problem in the opposite direction."""
        return replace(self, subject=self.other, other=self.subject, idle=self.idle and (self.idle[1], self.idle[0]))

    @cached_property
    def _observed_indices(self) -> tuple[tuple[int, int, int], ...]:
        """For each observed variable, the index of its process type and its index in each protocol."""
        kinds = self.subject.kind_index
        return tuple(
            (kinds[variable[0]], self.subject.variable_index[variable], self.other.variable_index[variable])
            for variable in self.seen
        )

    def is_indistinguishable(self, both: StatePair) -> bool:
        subject, other = both
        if subject.links != other.links or any(
            self.is_live(packet, both) for packet in subject.packets ^ other.packets
        ):
            return False
        if self.leads and list(iter_leaders(self.subject, subject)) != list(iter_leaders(self.other, other)):
            return False
        return all(
            my_process.values[my_index] == other_process.values[other_index]
            for kind, my_index, other_index in self._observed_indices
            for my_process, other_process in zip(subject.processes[kind], other.processes[kind], strict=True)
        )

    def is_live(self, packet: Packet, both: StatePair) -> bool:
        """Return whether a message can still have an effect in either protocol."""
        if self.idle is None:
            return True
        return not all(idle.is_dead(packet, state) for idle, state in zip(self.idle, both, strict=True))

    def remove_dead_state(self, both: StatePair) -> StatePair:
        """Normalize a pair of states by removing dead state. Both results get the messages of `subject`."""
        subject = both.subject
        packets = frozenset(packet for packet in subject.packets if self.is_live(packet, both))
        states = []
        for number, state in enumerate(both):
            processes = state.processes
            if self.idle is not None:
                processes = tuple(
                    tuple(self.idle[number].reset_dead_variables(kind.name, process) for process in of_kind)
                    for kind, of_kind in zip(self.subject.protocol.kinds, processes, strict=True)
                )
            states.append(state._replace(processes=processes, packets=packets, links=subject.links, led=frozenset()))
        return StatePair(*states)


class Event(NamedTuple):
    """A step of `subject` and the other protocol's response.

    `other` has an unchanged state if that protocol stutters, and is None if time cannot advance there. `both` is the
    resulting pair of states. It is None if the run ends because the protocols have diverged, one exceeds
    the bounds, or both fail.
    """

    subject: Successor
    other: Successor | None
    both: StatePair | None
    has_diverged: bool = False


def build_initial_event(problem: InclusionProblem) -> Event:
    """Return the initialization event. Each model must have an initial state within the bounds."""
    subject, other = take_initial_step(problem.subject), take_initial_step(problem.other)
    assert subject.state is not None and other.state is not None
    both = StatePair(*(state._replace(led=frozenset()) for state in (subject.state, other.state)))
    alike = problem.is_indistinguishable(both)
    return Event(subject, other, both if alike else None, not alike)


def iter_events(problem: InclusionProblem, before: StatePair) -> Iterator[Event]:
    """Yield each step of `subject` that changes live state, paired with the other protocol's response."""
    subject, other = _index_successors(problem.subject, before.subject), _index_successors(problem.other, before.other)
    now = problem.remove_dead_state(before)
    for key, successor in subject.items():
        if successor.beyond is not None:
            yield Event(successor, None, None)
            continue
        if successor.state is not None and _is_same_pair(
            problem.remove_dead_state(before._replace(subject=successor.state)), now
        ):
            continue  # The step changes nothing, or only dead state.
        step = successor.step
        response = _advance_time(problem, before.other) if step.kind is StepKind.TICK else other.get(key)
        if response is None and step.kind is not StepKind.TICK:
            response = Successor(step, before.other, None, None, frozenset(), ())
        yield _pair_steps(problem, successor, response)


def _index_successors(model: Model, state: State) -> dict[tuple[Step, int], Successor]:
    """Return the successors by step and occurrence number, because any copy of a queued message can be lost."""
    successors: dict[tuple[Step, int], Successor] = {}
    occurrences: Counter[Step] = Counter()
    for offer in iter_candidate_steps(model, state):
        successors[offer.step, occurrences[offer.step]] = offer.taken()
        occurrences[offer.step] += 1
    return successors


def _pair_steps(problem: InclusionProblem, subject: Successor, other: Successor | None) -> Event:
    if subject.state is None and other is not None and other.state is None:
        return Event(subject, other, None)
    if subject.state is None or other is None or other.state is None:
        return Event(subject, other, None, has_diverged=True)
    both = StatePair(subject.state, other.state)
    if not problem.is_indistinguishable(both):
        return Event(subject, other, None, has_diverged=True)
    if other.beyond is not None:
        return Event(subject, other, None)
    # A fault counts against both protocols' budgets even if it has no effect on the other.
    return Event(
        subject, other, StatePair(*(state._replace(spent=subject.state.spent, led=frozenset()) for state in both))
    )


def _is_same_pair(first: StatePair, other: StatePair) -> bool:
    """Compare two pairs of states, ignoring fault counters."""
    return all(a._replace(spent=()) == b._replace(spent=()) for a, b in zip(first, other, strict=True))


# Time ----------------------------------------------------------------------------------------------------------------


def _advance_time(problem: InclusionProblem, state: State) -> Successor | None:
    """Advance the other protocol by one tick. Return None if a timer with a real effect must fire first."""
    model = problem.other
    idle = problem.idle[1] if problem.idle is not None else DeadStateAnalysis(problem.other)
    clocks = model.protocol.clocks
    assert clocks is not None
    for clock in clocks.timers:
        index, variable_index = model.kind_index[clock.kind], model.variable_index[clock.kind, clock.variable]
        for number, process in enumerate(state.processes[index]):
            name = Name(clock.kind, number)
            if process.values[variable_index] < clock.longest or is_paused(model, state, name):
                continue
            fired = on_timeout(model, name, process, clock.timer)
            position = model.timer_index[clock.kind, clock.timer]
            disarmed = process._replace(
                values=(*process.values[:variable_index], NOT_ARMED, *process.values[variable_index + 1 :]),
                armed=(*process.armed[:position], False, *process.armed[position + 1 :]),
            )
            if fired is None or fired.process is None or fired.sent:
                return None
            if idle.reset_dead_variables(clock.kind, fired.process) != idle.reset_dead_variables(clock.kind, disarmed):
                return None
            of_kind = (*state.processes[index][:number], disarmed, *state.processes[index][number + 1 :])
            state = state._replace(processes=(*state.processes[:index], of_kind, *state.processes[index + 1 :]))
    later = advance_clocks(model, state, clocks)
    return None if later is None else Successor(Step(StepKind.TICK), later, None, None, frozenset(), ())
