"""Find the faults of a run that cause its violation, by replaying the run without each of them."""

from collections.abc import Sequence

from oneleader.modelcheck.semantics.model import Model, State, Successor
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
    return [
        number
        for number in candidates[-MAX_CANDIDATES:]
        if not _replay_violates(trace.model, item, states[number - 1], trace.steps[number:])
    ]


def _replay_violates(model: Model, item: CheckedProperty, start: State, steps: Sequence[Successor]) -> bool:
    """Return whether the steps violate a property. Those that are not enabled, such as a recovery, are skipped."""
    if item.name != FAILURE and not item.in_step and is_hit_in_state(model, item, start):
        return True
    states = {start}  # A step with a choice has several successors.
    for wanted in steps:
        taken = [
            (state, successor)
            for state in states
            for successor in list_successors(model, state)
            if successor.step == wanted.step
        ]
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
