"""Validate a liveness counterexample after an edit of the spec, which may have moved the point at which it fails."""

from collections.abc import Iterable, Iterator
from contextlib import suppress
from dataclasses import replace

from oneleader.modelcheck.liveness.counterexamples.bounded_response_replay import find_goal
from oneleader.modelcheck.liveness.counterexamples.replay import confirm_violation
from oneleader.modelcheck.liveness.errors import InvalidCounterexampleError, RefutedCounterexampleError, UnfairRunError
from oneleader.modelcheck.liveness.models.stays_model import iter_protected_quorums
from oneleader.modelcheck.liveness.reference.recovers import VisitCallback, ignore_progress
from oneleader.modelcheck.liveness.reference.stays import is_true
from oneleader.modelcheck.semantics.model import Step
from oneleader.modelcheck.semantics.reference import attempt_step
from oneleader.modelcheck.traces.trace import Trace
from oneleader.spec.protocol import Property, PropertyKind

MAX_ITERATIONS = 8
"""The number of iterations within which a new variable must settle or repeat for a cycle to be recognized."""
MAX_ADDED_STEPS = 50
"""The number of steps that may be added to make a run fair again."""


def confirm_changed_run(trace: Trace, name: str, check_stop: VisitCallback = ignore_progress) -> Trace:
    """Return the run, or a variant of it, with its violation of a property. Raises InvalidCounterexampleError."""
    claim = next(claim for claim in trace.model.protocol.properties if claim.name == name)
    for _ in range(MAX_ADDED_STEPS):
        try:
            return _confirm_unrolled(trace, claim, check_stop)
        except UnfairRunError as error:
            if error.step is None or (longer := _add_step(trace, error.step)) is None:
                raise
            trace = longer
    return _confirm_unrolled(trace, claim, check_stop)


def _add_step(trace: Trace, step: Step) -> Trace | None:
    """Take a step at the end of a run, or as early as possible in its cycle, which then goes on if it still can."""
    start = len(trace) if trace.loop is None else trace.loop
    for position in range(start, len(trace) + 1):
        if (longer := _extend(replace(trace, steps=trace.steps[:position], loop=None), [step])) is None:
            continue
        cycle = [taken.step for taken in (*trace.steps[position:], *trace.steps[start:position])]
        if cycle and (resumed := _extend(longer, cycle)) is not None:
            return replace(resumed, loop=position if resumed.states[-1] == trace.states[position] else len(longer))
        repeated = (number for number in reversed(range(len(longer))) if longer.states[number] == longer.states[-1])
        return replace(longer, loop=next(repeated, None))
    return None


def _extend(trace: Trace, steps: Iterable[Step]) -> Trace | None:
    """Return a run with more steps, or None unless each of them changes the state and stays within the bounds."""
    taken, state = list(trace.steps), trace.states[-1]
    for step in steps:
        successor = next(iter(attempt_step(trace.model, state, step)), None)
        if successor is None or successor.state is None or successor.state == state or successor.beyond:
            return None
        taken.append(successor)
        state = successor.state
    return replace(trace, steps=tuple(taken))


def _confirm_unrolled(trace: Trace, claim: Property, check_stop: VisitCallback) -> Trace:
    check_stop()
    trace = _stop_at_outcome(trace, claim)
    try:
        return replace(trace, violation=confirm_violation(trace, claim, check_stop, for_all_arguments=True))
    except InvalidCounterexampleError:
        for variant in _iter_unrolled(trace):
            check_stop()
            with suppress(InvalidCounterexampleError):
                return replace(variant, violation=confirm_violation(variant, claim, check_stop, for_all_arguments=True))
        raise


def _stop_at_outcome(trace: Trace, claim: Property) -> Trace:
    """End a run where it first reaches a goal with a deadline, or first loses a condition that must stay."""
    model, states = trace.model, list(enumerate(trace.states))
    ends = []
    if trace.calm is not None and claim.kind is not PropertyKind.STAYS:
        ends = [] if (end := find_goal(trace, claim)) is None else [end]
    elif trace.settled is not None:
        ends = [
            number for number, state in states[trace.settled :] if not is_true(model, claim, model.spared[0], state)
        ]
        if not ends:
            raise RefutedCounterexampleError(f"the condition of {claim.name} stays true for {model.spared[0]}")
        if model.spared not in iter_protected_quorums(model, claim):
            raise InvalidCounterexampleError("the processes that the trace protects are not a minimal quorum")
    return replace(trace, steps=trace.steps[: ends[0]], loop=None) if ends else trace


def _iter_unrolled(trace: Trace) -> Iterator[Trace]:
    """Yield the lassos that repeat the steps of the cycle several times, and begin to loop at any repetition."""
    if trace.loop is None:
        return
    start, cycle = trace.loop, [taken.step for taken in trace.steps[trace.loop :]]
    for _ in range(MAX_ITERATIONS if trace.states[-1] != trace.states[start] else 0):
        if (longer := _extend(trace, cycle)) is None:
            return
        trace = longer
        yield from (replace(trace, loop=at) for at in range(start, len(trace), len(cycle)))
