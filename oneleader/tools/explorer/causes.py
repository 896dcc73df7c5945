"""Find the faults of a run that cause its violation, by replaying the run without each of them."""

from collections import deque
from collections.abc import Sequence
from functools import partial

from oneleader.modelcheck.semantics.model import Model, Packet, State, StepKind, Successor
from oneleader.modelcheck.semantics.properties import (
    FAILURE,
    CheckedProperty,
    is_hit_in_state,
    is_hit_in_step,
    list_checked_properties,
)
from oneleader.modelcheck.semantics.reference import list_successors
from oneleader.modelcheck.traces.trace import Trace

MAX_CANDIDATES = 6
"""Each candidate costs a replay, and a random walk may have hundreds of faults."""


def select_causes(trace: Trace, candidates: Sequence[int]) -> list[int]:
    """Return the numbers of those steps without which the others do not violate the run's safety property.

    Only the last candidates are tried. A run that violates a liveness property has no such steps.
    """
    name = None if trace.violation is None else trace.violation.property
    item = next(
        (item for item in list_checked_properties(trace.model) if item.name == name and item.is_violation), None
    )
    states = trace.states
    if item is None or not trace.steps or not _violates(trace.model, item, states[len(trace) - 1], trace.steps[-1]):
        return []
    return [number for number in candidates[-MAX_CANDIDATES:] if _is_needed(trace, item, number)]


def _is_needed(trace: Trace, item: CheckedProperty, number: int) -> bool:
    """Return whether the violation needs a fault. A message that is not lost may stay in flight, or arrive."""
    replay = partial(_replay_violates, trace.model, item, trace.states[number - 1], trace.steps[number:])
    fault = trace.steps[number - 1].step
    return not (replay(None) or (fault.kind is StepKind.LOSE and replay(fault.packet)))


def _replay_violates(
    model: Model, item: CheckedProperty, start: State, steps: Sequence[Successor], pending: Packet | None
) -> bool:
    """Return whether the steps violate a property. Those that are not enabled, such as a recovery, are skipped.

    The message `pending` is delivered in between, as soon as that is possible.
    """
    if item.name != FAILURE and not item.in_step and is_hit_in_state(model, item, start):
        return True
    states = {start}  # A step with a choice has several successors.
    remaining = deque(successor.step for successor in steps)
    while remaining:
        enabled = [(state, successor) for state in states for successor in list_successors(model, state)]
        taken = [
            (state, successor)
            for state, successor in enabled
            if successor.step.kind is StepKind.DELIVER and successor.step.packet == pending
        ]
        if taken:
            pending = None
        else:
            wanted = remaining.popleft()
            taken = [(state, successor) for state, successor in enabled if successor.step == wanted]
        if any(_violates(model, item, state, successor) for state, successor in taken):
            return True
        states = {successor.state for _, successor in taken if successor.state is not None} or states
    return False


def _violates(model: Model, item: CheckedProperty, before: State, successor: Successor) -> bool:
    if item.name == FAILURE or successor.state is None:
        return item.name == FAILURE and successor.failure is not None
    if item.in_step:
        return is_hit_in_step(model, item, before, successor.state)
    return is_hit_in_state(model, item, successor.state)
