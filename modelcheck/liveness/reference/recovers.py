"""A simple, slow reference implementation of `recovers`, on the reference semantics."""

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import replace
from itertools import count
from typing import NamedTuple

from oneleader.modelcheck.liveness.errors import TooManyStatesError
from oneleader.modelcheck.liveness.models.model_preparation import get_initial_state, list_subjects
from oneleader.modelcheck.liveness.models.phases import FAULT_STEPS, Phase
from oneleader.modelcheck.liveness.models.survivors import is_least_quorum
from oneleader.modelcheck.semantics.evaluate import build_property_scope, evaluate
from oneleader.modelcheck.semantics.model import Model, Name, State, StepKind, Successor
from oneleader.modelcheck.semantics.reference import (
    crash_process,
    is_paused,
    list_successors,
    process_state,
)
from oneleader.spec.protocol import Expression, Property


def with_faulty_phase_bounds(model: Model) -> Model:
    """Return a prepared model with the bounds that apply before faults stop."""
    return replace(
        model, caps=model.faulty_caps, lower=None, channel=model.lower_channel or model.channel, lower_channel=0
    )


type VisitCallback = Callable[[], None]
"""A callback for each visited state. It raises an exception to stop the search."""


def ignore_progress() -> None:
    """Do nothing. This callback never stops a search."""


def limit_visits(limit: int, where: str = "from here", check_stop: VisitCallback = ignore_progress) -> VisitCallback:
    """Return a callback that rejects a counterexample if verifying it takes more than `limit` states."""
    visits = count(1)

    def count_visit() -> None:
        check_stop()
        if next(visits) > limit:
            raise TooManyStatesError(f"too many states to verify: more than {limit:,} are reachable {where}")

    return count_visit


def find_reachable_states(
    model: Model, on_visit: VisitCallback = ignore_progress, bounds: set[str] | None = None
) -> dict[State, State | None]:
    """Return the states of a prepared model that are reachable within the check's bounds, mapped to their parents.

    The bounds that block a step are added to `bounds`.
    """
    faulty = with_faulty_phase_bounds(model)
    start = get_initial_state(faulty)
    parents: dict[State, State | None] = {start: None}
    waiting = [start]
    for state in waiting:
        on_visit()
        for successor in list_successors(faulty, state):
            after = successor.state
            if bounds is not None and successor.beyond is not None:
                bounds.add(successor.beyond)
            if after is not None and successor.beyond is None and after not in parents:
                parents[after] = state
                waiting.append(after)
    return parents


def iter_stable_steps(model: Model, state: State, phase: Phase) -> Iterator[Successor]:
    """Yield the steps of a fault-free phase. Runtime errors are omitted, but steps that exceed a bound are not."""
    for successor in list_successors(model, state):
        if (after := follow_stable_step(model, state, successor, phase)) is not None and after != state:
            yield successor._replace(state=after)


def follow_stable_step(model: Model, state: State, successor: Successor, phase: Phase) -> State | None:
    """Return the state after a step from `state`, or None if the step fails or the phase excludes it."""
    step = successor.step
    if successor.state is None or step.kind in FAULT_STEPS:
        return None
    if step.kind is StepKind.INPUT and step.name in model.withheld:
        return None
    if step.kind is StepKind.RECOVER and phase is not Phase.CALM:
        return None
    if phase is Phase.CUT_OFF and step.packet is not None and not process_state(model, state, step.packet.sender).up:
        return None
    return drop_undeliverable(model, successor.state) if phase in (Phase.LEFT, Phase.CUT_OFF) else successor.state


def drop_undeliverable(model: Model, state: State) -> State:
    """Return the state without the links to processes that are permanently down."""
    return state._replace(
        links=frozenset(link for link in state.links if process_state(model, state, link.receiver).up)
    )


def crash_and_heal(model: Model, state: State, gone: Sequence[Name]) -> State:
    """Return the state in which the processes in `gone` have crashed and any partition has healed."""
    processes = tuple(
        tuple(
            crash_process(model, kind, process, disk=False, up=False) if name in gone else process
            for name, process in zip(names, of_kind, strict=True)
        )
        for kind, names, of_kind in zip(model.protocol.kinds, model.names, state.processes, strict=True)
    )
    return drop_undeliverable(model, state._replace(processes=processes, sides=()))


def begin_stable_phase(model: Model, claim: Property, state: State, gone: Sequence[Name], phase: Phase) -> State | None:
    """Return the start state of the fault-free phase, or None if the property does not apply to `state`."""
    if phase is Phase.CALM:
        return state
    return crash_and_heal(model, state, gone) if is_covered_state(model, claim, state, gone) else None


def is_covered_state(model: Model, claim: Property, state: State, gone: Sequence[Name]) -> bool:
    """Return whether the property applies to a state when the processes in `gone` are permanently down.

    It does not apply if another process is down or paused too. That process comes back in a later state, which is
    checked instead.
    """
    return are_survivors_running(model, state, gone) and is_least_quorum(model, claim, state, gone)


def are_survivors_running(model: Model, state: State, gone: Sequence[Name] = ()) -> bool:
    """Return whether every process outside `gone` is up and not paused."""
    return all(
        (process.up and not is_paused(model, state, name)) or name in gone
        for names, of_kind in zip(model.names, state.processes, strict=True)
        for name, process in zip(names, of_kind, strict=True)
    )


def holds(model: Model, claim: Property, goal: Expression, state: State) -> bool:
    """Return whether a goal holds in a state, for all processes that the property is about."""
    subjects = list_subjects(model, claim)
    return all(bool(evaluate(goal, build_property_scope(model, state, me))) for me in subjects)


def explore_from(
    seeds: Sequence[State], step: Callable[[State], Iterator[Successor]], on_visit: VisitCallback = ignore_progress
) -> tuple[dict[State, list[State]], set[State]]:
    """Return the successors of every state reachable from `seeds`, and the states with a step that exceeds a bound."""
    successors: dict[State, list[State]] = {}
    cut = set()
    waiting = list(seeds)
    while waiting:
        state = waiting.pop()
        if state in successors:
            continue
        successors[state] = []
        on_visit()
        for successor in step(state):
            if successor.beyond is not None:
                cut.add(state)
            elif successor.state is not None:
                successors[state].append(successor.state)
                waiting.append(successor.state)
    return successors, cut


def find_blocking_bounds(states: Iterable[State], step: Callable[[State], Iterator[Successor]]) -> set[str]:
    """Return the bounds that the steps of the states exceed."""
    return {successor.beyond for state in states for successor in step(state) if successor.beyond is not None}


def find_ancestors(successors: dict[State, list[State]], targets: set[State]) -> set[State]:
    """Return the states from which one of the targets is reachable."""
    before: dict[State, list[State]] = {state: [] for state in successors}
    for state, after in successors.items():
        for target in after:
            before[target].append(state)
    reaching = set(targets)
    waiting = list(targets)
    while waiting:
        for state in before[waiting.pop()]:
            if state not in reaching:
                reaching.add(state)
                waiting.append(state)
    return reaching


class RecoveryClasses(NamedTuple):
    """The reachable states, classified by whether the goal is reachable from them."""

    recoverable: set[State]
    dead_ends: set[State]
    undecided: set[State]


def classify_recovery(
    model: Model,
    claim: Property,
    phase: Phase = Phase.CALM,
    gone: Sequence[Sequence[Name]] = ((),),
    on_visit: VisitCallback = ignore_progress,
) -> RecoveryClasses:
    """Classify the reachable states of a prepared model by whether the goal is reachable from them.

    Each group in `gone` is permanently down in turn, with all other processes up.

    Returns:
        The states from which the goal is reachable, those from which it is not, and those from which it was not found
            but some path exceeds a bound.
    """
    seeds = [
        seed
        for state in find_reachable_states(model, on_visit)
        for group in gone
        if (seed := begin_stable_phase(model, claim, state, group, phase)) is not None
    ]
    successors, cut = explore_from(seeds, lambda state: iter_stable_steps(model, state, phase), on_visit)
    goals = {state for state in successors if holds(model, claim, claim.expression, state)}
    good = find_ancestors(successors, goals)
    lost = find_ancestors(successors, cut)
    asked = set(seeds)
    return RecoveryClasses(asked & good, asked - good - lost, (asked & lost) - good)
