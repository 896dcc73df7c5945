"""Look for a real run that follows a run of the abstraction. Only a real run shows that a property is false."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial
from itertools import islice
from typing import Any

from oneleader.modelcheck.proof.invariants.ic3.atoms import Slot
from oneleader.modelcheck.proof.invariants.ic3.frames import Path
from oneleader.modelcheck.proof.invariants.ic3.gates import TRUE
from oneleader.modelcheck.proof.invariants.ic3.intervals import Interval
from oneleader.modelcheck.proof.invariants.ic3.system import Event, System
from oneleader.modelcheck.proof.invariants.ic3.values import Symbolic
from oneleader.modelcheck.semantics.initial_states import Beginning, find_violated_assumption, iter_candidates
from oneleader.modelcheck.semantics.likely_arguments import combine_arguments, list_literals, list_nearby_numbers
from oneleader.modelcheck.semantics.model import Model, Name, State, Step, StepKind, Successor
from oneleader.modelcheck.semantics.properties import (
    FAILURE,
    CheckedProperty,
    is_hit_in_state,
    is_hit_in_step,
    list_checked_properties,
)
from oneleader.modelcheck.semantics.reference import iter_candidate_steps, take_initial_step
from oneleader.modelcheck.traces.explain import explain_violation
from oneleader.modelcheck.traces.shrink import shrink_trace
from oneleader.modelcheck.traces.trace import Trace
from oneleader.spec.protocol import GivenConstraint

MAX_STATES = 200
"""The number of states that are followed at once. They differ in arguments, and in how often an event happens."""
MAX_ASSIGNMENTS = 8

type Label = tuple[Event, Name, Name | None]
"""An event, the process at which it happens, and the sender if it is a delivery."""


def replay_path(system: System, path: Path, model: Model) -> Trace | None:
    """Return a run of the reference semantics that has the events of a path and violates a property."""
    start, precedes = set(path.model), system.algebra.precedes
    ranks = {
        name: sum(literal in start for pair, literal in precedes.items() if pair[1] == name) for _, name in precedes
    }
    names = {name: Name(name.kind, ranks.get(name, name.number)) for group in model.names for name in group}
    labels = list(_iter_labels(system, path, names))
    fixed = tuple(_iter_exact_constants(system, start, names))
    for given in dict.fromkeys(islice(iter_candidates(model.protocol, model.sizes, fixed), MAX_ASSIGNMENTS)):
        if _is_allowed(model, given) and (found := _follow(system, replace(model, given=given), labels)):
            return found
    return None


def label_step(step: Step) -> Label | None:
    """Return the label of a step, or None if the abstraction has no event for it."""
    if step.process is None:
        return None
    if step.packet is not None:
        return Event(step.process.kind, StepKind.DELIVER, step.packet.message), step.process, step.packet.sender
    return Event(step.process.kind, step.kind, step.name), step.process, None


def _decode(system: System, value: Symbolic, model: set[int]) -> Any:
    """Return the case of a value. Variables that the model lacks count as false."""

    def holds(literal: int) -> bool:
        if literal < 0:
            return not holds(-literal)
        operands = system.gates.operands.get(literal)
        return all(map(holds, operands)) if operands else literal == TRUE or literal in model

    return max(value.cases, key=lambda case: holds(value.cases[case]))


def _iter_labels(system: System, path: Path, names: Mapping[Name, Name]) -> Iterator[Label]:
    while path.rest is not None:
        path = path.rest
        model, sender = set(path.model), None
        if (event := _decode(system, system.event, model)) is not None:
            if event.step is StepKind.DELIVER:
                sender = names[_decode(system, system.senders[system.protocol.message(event.name).sender], model)]
            yield event, names[_decode(system, system.actors[event.kind], model)], sender


def _iter_exact_constants(
    system: System, model: set[int], names: Mapping[Name, Name]
) -> Iterator[tuple[tuple[str, str], tuple[Any, ...]]]:
    for kind in system.protocol.kinds:
        owners = sorted(system.domains.processes[kind.name], key=names.__getitem__)
        for name in (item.name for item in kind.variables if item.given):
            if not system.places[kind.name, name].pivot:
                cells = (_decode(system, system.before.slots[Slot(owner, name)], model) for owner in owners)
                yield (kind.name, name), tuple(int(cell.low) if isinstance(cell, Interval) else cell for cell in cells)


def _is_allowed(model: Model, given: Beginning) -> bool:
    repeating = (model.kinds[kind].variable(name) for (kind, name), values in given if len(set(values)) < len(values))
    are_distinct = all(variable.given is not GivenConstraint.DISTINCT for variable in repeating)
    return are_distinct and find_violated_assumption(model.protocol, model.sizes, given) is None


def _follow(system: System, model: Model, labels: Sequence[Label]) -> Trace | None:
    start = take_initial_step(model).state
    if start is None:
        return None
    claims = [item for item in list_checked_properties(model) if item.is_violation]
    literals = list_literals(model.protocol)
    runs: dict[State, tuple[Successor, ...]] = {start: ()}
    # The abstraction does not show how far a term is below the pivot, so a timeout may have to be skipped or repeated.
    for label in (item for item in labels for _ in range(1 if item[0].step is StepKind.DELIVER else 2)):
        longer = {}
        for state, steps in islice(runs.items(), MAX_STATES):
            system.gates.run.check()
            numbers = list_nearby_numbers(state, literals) if label[0].step is StepKind.INPUT else []
            offers = iter_candidate_steps(model, state, partial(combine_arguments, model, numbers))
            for step in (item.taken() for item in offers if label_step(item.step) == label):
                if violated := next((item for item in claims if _violates(model, item, state, step.state)), None):
                    trace = shrink_trace(Trace(model, start, (*steps, step)), violated)
                    return replace(trace, violation=explain_violation(trace, violated))
                if step.state is not None and step.state != state:
                    longer[step.state] = (*steps, step)
        runs = longer if longer and label[0].step is StepKind.DELIVER else longer | runs
    return None


def _violates(model: Model, claim: CheckedProperty, before: State, after: State | None) -> bool:
    if after is None:
        return claim.name == FAILURE
    return is_hit_in_step(model, claim, before, after) if claim.in_step else is_hit_in_state(model, claim, after)
