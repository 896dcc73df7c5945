"""Validate a saved liveness counterexample, using only the reference semantics.

For `recovers` and `stays`, all fault-free successors are explored. `modelcheck.liveness.counterexamples.cycle_replay`
validates the cycle of a `leads_to`.
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import partial
from typing import NamedTuple, assert_never

from oneleader.modelcheck.analysis.shiftable_numbers import find_epochs
from oneleader.modelcheck.liveness.counterexamples.bounded_response_replay import replay_bounded_response
from oneleader.modelcheck.liveness.counterexamples.cycle_replay import MAX_CYCLE_STEPS, CycleChecker
from oneleader.modelcheck.liveness.counterexamples.dead_end_check import DeadEndCheck
from oneleader.modelcheck.liveness.counterexamples.dead_ends import is_same_state
from oneleader.modelcheck.liveness.counterexamples.stabilization_replay import replay_stabilization
from oneleader.modelcheck.liveness.counterexamples.violations import (
    describe_dead_end,
    describe_lasso,
    describe_lost_condition,
    measure_epoch_increases,
    read_epoch_counter,
)
from oneleader.modelcheck.liveness.errors import (
    InvalidCounterexampleError,
    LargerArgumentsError,
    RefutedCounterexampleError,
    UnverifiableCounterexampleError,
)
from oneleader.modelcheck.liveness.models.crashed_counters import (
    drop_links_to,
    find_always_down,
    find_unread_processes,
    normalize_crashed_counters,
)
from oneleader.modelcheck.liveness.models.model_preparation import get_initial_state, list_subjects, prepare_model
from oneleader.modelcheck.liveness.models.needs import may_lose_old_messages
from oneleader.modelcheck.liveness.models.phases import Phase
from oneleader.modelcheck.liveness.models.recovers_model import (
    MAX_EXTRA_CAPACITY,
    build_recovers_model,
    list_bound_increments,
)
from oneleader.modelcheck.liveness.models.stays_model import has_protected_quorum
from oneleader.modelcheck.liveness.models.survivors import list_crash_groups
from oneleader.modelcheck.liveness.models.untried_calls import has_fair_inputs, list_blocking_input_bounds
from oneleader.modelcheck.liveness.reference import recovers as reference
from oneleader.modelcheck.liveness.reference.recovers import VisitCallback, ignore_progress
from oneleader.modelcheck.liveness.reference.stays import is_steady, is_true, iter_timely_steps
from oneleader.modelcheck.liveness.results import NO_FAIRNESS
from oneleader.modelcheck.semantics.evaluate import build_property_scope, evaluate
from oneleader.modelcheck.semantics.model import Model, Name, State, StepKind, Successor
from oneleader.modelcheck.semantics.reference import list_successors
from oneleader.modelcheck.traces.trace import Trace, Violation, offer_own_arguments
from oneleader.spec.formatting.quote import quote
from oneleader.spec.protocol import Property, PropertyKind

MAX_STATES = 50_000
"""The maximum number of fault-free states to explore."""


def confirm_violation(
    trace: Trace, claim: Property, check_stop: VisitCallback = ignore_progress, *, for_all_arguments: bool = False
) -> Violation:
    """Return the violation that a valid trace demonstrates, or raise `InvalidCounterexampleError` if it demonstrates
    none.

    With `for_all_arguments`, a fair run does not count if an argument beyond the bounds may make it unfair. A dead end
    is always confirmed for all arguments. Each search calls `check_stop` for every state.
    """
    if trace.steps and trace.steps[-1].failure is not None:
        raise InvalidCounterexampleError("the last step is a runtime error, so the run cannot continue")
    trace = offer_own_arguments(trace)
    match claim.kind:
        case PropertyKind.RECOVERS:
            if claim.within is not None:
                return replay_bounded_response(trace, claim)
            return confirm_dead_end(trace, claim, MAX_STATES, check_stop=check_stop)
        case PropertyKind.LEADS_TO:
            if claim.within is not None:
                return replay_bounded_response(trace, claim)
            violation = _replay_leads_to(trace, claim)
            if for_all_arguments and has_fair_inputs(trace.model):
                _reject_argument_bounds(list_blocking_input_bounds(trace.model, claim, 0))
            return violation
        case PropertyKind.STAYS:
            replay = replay_stabilization if claim.quorum_of is None else _replay_stays
            return replay(trace, claim, check_stop)
        case PropertyKind.SAFETY | PropertyKind.INVARIANT | PropertyKind.STEP | PropertyKind.REACHABLE:
            raise InvalidCounterexampleError(f"`{claim.name}` is not a liveness property")
        case _:
            assert_never(claim.kind)


def _reject_argument_bounds(bounds: Sequence[str]) -> None:
    if bounds:
        raise LargerArgumentsError(f"the goal may be reachable beyond the bound {' or '.join(bounds)}")


def _follow_trace(prepared: Model, trace: Trace) -> list[State]:
    """Return the states of a trace in a prepared model."""
    states = [get_initial_state(prepared)]
    for number, successor in enumerate(trace.steps, 1):
        assert successor.state is not None
        fitting = (
            s.state for s in list_successors(prepared, states[-1]) if s.step == successor.step and s.beyond is None
        )
        state = next((after for after in fitting if after is not None and is_same_state(after, successor.state)), None)
        if state is None:
            raise UnverifiableCounterexampleError(f"step {number} exceeds a bound")
        states.append(state)
    return states


# recovers ------------------------------------------------------------------------------------------------------------


def confirm_dead_end(
    trace: Trace,
    claim: Property,
    max_states: int,
    groups: Sequence[tuple[Name, ...]] = (),
    check_stop: VisitCallback = ignore_progress,
) -> Violation:
    """Return the violation of a `recovers` in the last state, or raise `InvalidCounterexampleError`.

    `groups` selects some of the groups of processes that the property allows to be permanently down.
    """
    if trace.loop is not None:
        raise InvalidCounterexampleError(
            f"the trace has a cycle, but a counterexample to `{claim.name}` ends in a single state"
        )
    try:
        return _confirm_dead_end(trace, claim, max_states, groups, check_stop, loses_messages=False)
    except InvalidCounterexampleError:
        if not may_lose_old_messages(trace.model):
            raise
    # A monotonic set has no step that loses a message, so a trace cannot show that.
    return _confirm_dead_end(trace, claim, max_states, groups, check_stop, loses_messages=True)


def _confirm_dead_end(
    trace: Trace,
    claim: Property,
    max_states: int,
    groups: Sequence[tuple[Name, ...]],
    check_stop: VisitCallback,
    *,
    loses_messages: bool,
) -> Violation:
    model = trace.model
    all_groups, phase = list_crash_groups(model, claim)
    reasons: list[str] = []
    doubts: tuple[str, ...] = ()
    extra_capacities = () if model.network.is_growing_set else range(1, MAX_EXTRA_CAPACITY + 1)
    attempts = [(raised_by, 0) for raised_by in list_bound_increments(model)] + [
        (list_bound_increments(model)[-1], extra) for extra in extra_capacities
    ]
    for raised, extra_capacity in attempts:
        prepared = build_recovers_model(model, claim, raised, extra_capacity)
        last = _follow_trace(reference.with_faulty_phase_bounds(prepared), trace)[-1]
        last = last._replace(packets=frozenset()) if loses_messages else last
        reasons = reasons if extra_capacity else []
        too_large, is_blocked = None, False
        for gone in groups or all_groups:
            if (seed := reference.begin_stable_phase(prepared, claim, last, gone, phase)) is None:
                continue
            check = DeadEndCheck(prepared, phase, check_stop)
            on_visit = reference.limit_visits(max_states, check_stop=check_stop)
            try:
                reason, size, bounds = _explore_suffix(prepared, check, seed, gone, phase, on_visit)
            except InvalidCounterexampleError as error:
                too_large = error  # Another group of survivors may still be stuck.
                continue
            if not reason:
                if check.confirm(seed, gone):
                    return describe_dead_end(
                        trace.model, claim, gone, size, True, bounds, loses_messages=loses_messages
                    )
                doubts = check.argument_bounds
                continue
            if not extra_capacity and not is_blocked:
                reasons.append(reason)
            is_blocked = is_blocked or bool(bounds)
        if not is_blocked:
            _reject_argument_bounds(doubts)
        if too_large is not None:
            raise too_large
        if reasons and not is_blocked and not extra_capacity:  # Higher bounds only add paths to the goal.
            raise RefutedCounterexampleError(reasons[-1])
    _reject_argument_bounds(doubts)
    raise UnverifiableCounterexampleError(
        reasons[-1] if reasons else "a process is down, but the property has no `with a quorum` that covers this"
    )


def describe_recovery(model: Model, claim: Property, gone: Sequence[Name]) -> str:
    """Say that the last state of a run is no dead end while the processes in `gone` are down."""
    return f"`{quote(model.protocol, claim.expression)}` can still be reached from here{_describe_down(gone)}"


def _describe_down(gone: Sequence[Name]) -> str:
    return f" with {' and '.join(map(str, gone))} down" if gone else ""


class _GoalReachedError(Exception):
    """A search has met the goal, so its remaining states do not matter."""


class _SuffixResult(NamedTuple):
    """The outcome of exploring the fault-free states after a trace."""

    reason: str
    state_count: int
    blocking_bounds: tuple[str, ...]


def _explore_suffix(
    prepared: Model, check: DeadEndCheck, seed: State, gone: Sequence[Name], phase: Phase, on_visit: VisitCallback
) -> _SuffixResult:
    """Explore the fault-free states after `seed`.

    Returns:
        The reason why the goal may still be reached (empty if it cannot), the number of reachable states (0 if there
            are too many to count), and the bounds that blocked steps.
    """
    (claim,) = prepared.protocol.properties
    goal_text = quote(prepared.protocol, claim.expression)

    list_steps = partial(reference.iter_stable_steps, prepared, phase=phase)

    def list_steps_before_goal(state: State) -> Iterator[Successor]:
        if reference.holds(prepared, claim, claim.expression, state):
            raise _GoalReachedError
        return list_steps(state)

    try:
        successors, cut = reference.explore_from([seed], list_steps_before_goal, on_visit)
    except _GoalReachedError:
        return _SuffixResult(describe_recovery(prepared, claim, gone), 0, ())
    except InvalidCounterexampleError:
        if check.is_unreachable(seed, gone):
            return _SuffixResult("", 0, ())
        raise
    if cut:
        bounds = tuple(sorted(reference.find_blocking_bounds(cut, list_steps)))
        if check.is_unreachable(seed, gone):
            return _SuffixResult("", len(successors), bounds)
        return _SuffixResult(
            f"`{goal_text}` may be reachable beyond the bound {bounds[0]}{_describe_down(gone)}",
            len(successors),
            bounds,
        )
    return _SuffixResult("", len(successors), ())


# stays ---------------------------------------------------------------------------------------------------------------


def _replay_stays(trace: Trace, claim: Property, check_stop: VisitCallback) -> Violation:
    if trace.settled is None:
        raise InvalidCounterexampleError("the trace does not record where the steady state begins")
    model, subject = trace.model, trace.model.spared[0]

    for number, (state, taken) in enumerate(zip(trace.states, trace.steps[: trace.settled], strict=False), 1):
        if taken.step not in {successor.step for successor in iter_timely_steps(model, state)}:
            raise InvalidCounterexampleError(f"step {number} is a fault or a delay, but comes before the steady state")
    if any(taken.step.kind is StepKind.INPUT for taken in trace.steps[trace.settled :]):
        raise InvalidCounterexampleError("an input is called after the steady state")
    has_inputs = any(taken.step.kind is StepKind.INPUT for taken in trace.steps)
    if has_inputs and not has_protected_quorum(model, claim, trace.states[trace.settled]):
        raise InvalidCounterexampleError("the processes that the trace protects are not a quorum in the steady state")
    alone = replace(model, protocol=replace(model.protocol, leader=None))
    rest = trace.states[trace.settled]._replace(led=frozenset())
    if not is_steady(alone, claim, subject, rest, reference.limit_visits(MAX_STATES, "without faults", check_stop)):
        raise InvalidCounterexampleError(
            f"after step {trace.settled} the run is not in a steady state in which the condition holds for {subject}"
        )
    if is_true(model, claim, subject, trace.states[-1]):
        raise InvalidCounterexampleError(f"the condition still holds for {subject}")
    return describe_lost_condition(model, claim, trace.settled)


# leads_to ------------------------------------------------------------------------------------------------------------


def _replay_leads_to(trace: Trace, claim: Property) -> Violation:
    model = trace.model
    fairness = model.protocol.fairness or NO_FAIRNESS
    subject = _find_failing_subject(trace, claim)
    prepared = replace(prepare_model(model, claim, 0), lower=None)
    epochs = find_epochs(prepared)
    loop = len(trace) if trace.loop is None else trace.loop
    down, gone = (
        find_unread_processes(prepared, epochs, trace.states[loop:]),
        find_always_down(prepared, trace.states[loop:]),
    )
    first, last = (
        normalize_crashed_counters(prepared, drop_links_to(state, gone), epochs, down)
        for state in (trace.states[loop], trace.states[-1])
    )
    rises = [read_epoch_counter(model, last, epoch) - read_epoch_counter(model, first, epoch) for epoch in epochs]
    if any(increase < 0 for increase in rises):
        raise InvalidCounterexampleError("a number decreases in the cycle, so the cycle cannot repeat forever")
    repeated = CycleChecker(prepared, fairness, epochs, tuple(rises), down, gone)
    if trace.loop is None:
        repeated.check_can_stop(drop_links_to(_follow_trace(prepared, trace)[-1], gone))
    else:
        rounds = repeated.count_rounds(last, first)
        if rounds * (len(trace) - loop) > MAX_CYCLE_STEPS:
            raise UnverifiableCounterexampleError(
                f"too many iterations to verify: earlier messages become stale only after {rounds:,}"
            )
        raised = repeated.with_room(rounds)
        states = _follow_trace(raised.model, trace)
        raised.check_can_repeat(states[loop:], [successor.step for successor in trace.steps[loop:]], rounds)
    return describe_lasso(
        prepared, trace.steps, loop, measure_epoch_increases(prepared, epochs, trace.steps, loop), fairness, subject
    )


def _find_failing_subject(trace: Trace, claim: Property) -> int:
    """Return the index of a process for which the premise holds at some point and the goal is false from then on."""
    assert claim.then is not None
    subjects = list_subjects(trace.model, claim)
    loop = len(trace) if trace.loop is None else trace.loop
    for number, subject in enumerate(subjects):
        scopes = [build_property_scope(trace.model, state, subject) for state in trace.states]
        from_here = len(scopes)
        while from_here and not evaluate(claim.then, scopes[from_here - 1]):
            from_here -= 1
        if from_here <= loop and any(evaluate(claim.expression, scope) for scope in scopes[from_here:]):
            return number
    first, then = quote(trace.model.protocol, claim.expression), quote(trace.model.protocol, claim.then)
    where = "the final state" if trace.loop is None else "the cycle"
    raise RefutedCounterexampleError(
        f"`{then}` is true in {where}, or `{first}` is never true after `{then}` was last true"
    )
