"""Validate a saved counterexample to a deadline, using only the reference semantics."""

from oneleader.modelcheck.liveness.counterexamples.violations import describe_late_run
from oneleader.modelcheck.liveness.errors import InvalidCounterexampleError, RefutedCounterexampleError
from oneleader.modelcheck.liveness.models.model_preparation import list_subjects
from oneleader.modelcheck.liveness.models.phases import FAULT_STEPS
from oneleader.modelcheck.liveness.models.survivors import list_crash_groups
from oneleader.modelcheck.liveness.reference.recovers import (
    are_survivors_running,
    drop_undeliverable,
    holds,
    is_covered_state,
)
from oneleader.modelcheck.semantics.evaluate import build_property_scope, evaluate
from oneleader.modelcheck.semantics.model import Model, Name, State, StepKind
from oneleader.modelcheck.semantics.reference import advance_clocks, process_state
from oneleader.modelcheck.traces.trace import Trace, Violation
from oneleader.spec.protocol import Property


def replay_bounded_response(trace: Trace, claim: Property) -> Violation:
    """Return the violation that a valid trace demonstrates, or raise `InvalidCounterexampleError` if it demonstrates
    none.
    """
    model, begin = trace.model, trace.calm
    clocks = model.protocol.clocks
    if begin is None or clocks is None:
        raise InvalidCounterexampleError("the trace does not record the step after which faults stop")
    gone = _find_down_processes(model, claim, trace.states[begin])
    for number, taken in enumerate(trace.steps[begin:], begin + 1):
        if taken.step.kind in FAULT_STEPS or taken.step.kind is StepKind.RECOVER:
            raise InvalidCounterexampleError(
                f"step {number} is a fault or a recovery, but the trace claims that faults stop after step {begin}"
            )
    if claim.then is not None and any(taken.step.kind in FAULT_STEPS for taken in trace.steps):
        raise InvalidCounterexampleError(f"the run has a fault, but the deadline of {claim.name} assumes none")
    (timed,) = model.protocol.properties
    end = find_goal(trace, timed)
    passed, latest = 0, 0
    for number in range(begin, len(trace) + 1):
        passed += number > begin and trace.steps[number - 1].step.kind is StepKind.TICK
        latest = passed * clocks.timing.tick
        if number == end:
            if number < len(trace) or trace.loop is not None:
                raise InvalidCounterexampleError(f"the goal is already true after step {number}")
            break
    else:
        if trace.loop is not None:
            return _validate_cycle(trace, claim, gone, trace.loop)
        if advance_clocks(model, trace.states[-1], clocks) == trace.states[-1]:
            return describe_late_run(trace.model, claim, None, gone, only_time_passes=True)
    assert claim.within is not None
    if latest <= claim.within:
        if end is None:
            raise InvalidCounterexampleError(f"the run ends after {latest} ms, within the limit of {claim.within} ms")
        raise RefutedCounterexampleError(
            f"the goal is reached after {latest} ms, within the limit of {claim.within} ms"
        )
    return describe_late_run(trace.model, claim, latest, gone)


def find_goal(trace: Trace, claim: Property) -> int | None:
    """Return the number of steps after which the time limit of a run has been met, or None if it still runs at the end.

    For a `leads_to`, each process that satisfies the left side when the limit starts has to reach the right one.
    Raises RefutedCounterexampleError if there is no such process.
    """
    assert trace.calm is not None
    model, states = trace.model, list(enumerate(trace.states))[trace.calm :]
    if claim.then is None:
        return next((number for number, state in states if holds(model, claim, claim.expression, state)), None)
    subjects = list_subjects(model, claim)
    waiting = [me for me in subjects if evaluate(claim.expression, build_property_scope(model, states[0][1], me))]
    if not waiting:
        raise RefutedCounterexampleError(f"the left side of {claim.name} is false when the time limit starts")
    for number, state in states:
        if not (waiting := [me for me in waiting if not evaluate(claim.then, build_property_scope(model, state, me))]):
            return number
    return None


def _find_down_processes(model: Model, claim: Property, state: State) -> tuple[Name, ...]:
    """Return the processes that are down when faults stop.

    Raises:
        InvalidCounterexampleError: The property does not cover that set, or a process is paused or partitioned.
    """
    gone = tuple(name for names in model.names for name in names if not process_state(model, state, name).up)
    if state.sides or not are_survivors_running(model, state, gone):
        raise InvalidCounterexampleError("a process is still paused or partitioned when faults are claimed to stop")
    is_listed = set(gone) in map(set, list_crash_groups(model, claim)[0])
    # The runs with realistic timing also test a goal with every process running.
    if gone and not (is_listed and is_covered_state(model, claim, state, gone)):
        raise InvalidCounterexampleError(
            f"the property does not cover runs with {' and '.join(map(str, gone))} permanently down"
        )
    return gone


def _validate_cycle(trace: Trace, claim: Property, gone: tuple[Name, ...], loop: int) -> Violation:
    ends = (trace.states[at]._replace(led=frozenset()) for at in (loop, -1))
    first, last = (drop_undeliverable(trace.model, state) for state in ends)
    if trace.calm is None or loop < trace.calm or first != last:
        raise InvalidCounterexampleError("the cycle does not return to the state in which it starts")
    if not any(taken.step.kind is StepKind.TICK for taken in trace.steps[loop:]):
        raise InvalidCounterexampleError("no time passes in the cycle")
    return describe_late_run(trace.model, claim, None, gone)
