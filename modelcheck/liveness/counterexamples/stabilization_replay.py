"""Validate a saved trace in which a `stays` condition flaps forever, using only the reference semantics."""

from dataclasses import replace

from oneleader.modelcheck.liveness.counterexamples.violations import describe_flapping
from oneleader.modelcheck.liveness.errors import InvalidCounterexampleError, RefutedCounterexampleError
from oneleader.modelcheck.liveness.models.model_preparation import list_subjects, reads_leader_history
from oneleader.modelcheck.liveness.models.phases import FAULT_STEPS
from oneleader.modelcheck.liveness.reference.recovers import VisitCallback, explore_from, limit_visits
from oneleader.modelcheck.liveness.reference.stays import iter_bottom_components, iter_steady_steps, lets_time_pass
from oneleader.modelcheck.semantics.evaluate import build_property_scope, evaluate
from oneleader.modelcheck.semantics.model import Name, State, StepKind
from oneleader.modelcheck.traces.trace import Trace, Violation
from oneleader.spec.protocol import Property

MAX_STATES = 50_000
"""The maximum number of states to explore after the start of the cycle."""


def replay_stabilization(trace: Trace, claim: Property, check_stop: VisitCallback) -> Violation:
    """Return the violation that a valid trace demonstrates, or raise `InvalidCounterexampleError` if it demonstrates
    none.
    """
    model, loop = trace.model, trace.loop
    if loop is None:
        raise InvalidCounterexampleError("the trace has no cycle")
    for number, taken in enumerate(trace.steps[loop:], loop + 1):
        if taken.step.kind in FAULT_STEPS or taken.step.kind is StepKind.INPUT:
            raise InvalidCounterexampleError(f"step {number} is a fault or an input, which the cycle must not contain")
    if not reads_leader_history(model.protocol, claim):
        model = replace(model, protocol=replace(model.protocol, leader=None))
    (asked,) = (item for item in model.protocol.properties if item.name == claim.name)
    states = [state._replace(led=frozenset()) for state in trace.states[loop:]]
    if states[0]._replace(packets=frozenset()) != states[-1]._replace(packets=frozenset()):
        raise InvalidCounterexampleError("the cycle does not return to the state in which it starts")

    def wavers(some: list[State] | set[State], subject: Name | None) -> bool:
        return (
            len({bool(evaluate(asked.expression, build_property_scope(model, state, subject))) for state in some}) > 1
        )

    subjects = list_subjects(model, asked)
    subject = next((item for item in subjects if wavers(states, item)), subjects[0])
    on_visit = limit_visits(MAX_STATES, check_stop=check_stop)
    successors, cut = explore_from([states[0]], lambda item: iter_steady_steps(model, item), on_visit)
    for part in iter_bottom_components(successors):
        if part & cut or not lets_time_pass(model, part) or not wavers(part, subject):
            raise InvalidCounterexampleError("the run has a continuation in which the condition stops flapping")
    if not wavers(states, subject):
        raise RefutedCounterexampleError("the condition does not flap in the cycle")
    return describe_flapping(trace.model, claim, subject, loop, len(trace))
