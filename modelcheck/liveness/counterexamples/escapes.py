"""Find the calls with which the application can lead a cluster out of a dead end.

They show whether a condition is a remedy or wishful thinking, such as reporting a full disk as free. The searches have
a fixed budget, and decide no verdict.
"""

from collections import deque
from contextlib import suppress

from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.evidence.outcome import Limits, Status
from oneleader.modelcheck.liveness.graphs.packed_graph import CompiledModel, SearchStoppedError, open_graph
from oneleader.modelcheck.liveness.models.needs import Aids
from oneleader.modelcheck.liveness.models.phases import Phase
from oneleader.modelcheck.liveness.reference.recovers import holds, iter_stable_steps
from oneleader.modelcheck.semantics.model import Model, State, Step, StepKind
from oneleader.modelcheck.traces.step_text import describe_call

MAX_NATIVE_STATES, MAX_REFERENCE_STATES = 20_000, 3_000
MAX_CANDIDATES = 200
"""The number of states from which the native engine looks for a way to the goal that needs no further call."""


def find_escape(
    model: Model, start: State, phase: Phase, inputs: Aids, native: tuple[CompiledModel, RunContext] | None = None
) -> tuple[str, ...]:
    """Return the calls of `inputs` on a short way from a dead end of a prepared model to the goal, if one is found."""
    (claim,) = model.protocol.properties
    calls: dict[State, tuple[Step, ...]] = {start: ()}
    queue, candidates = deque([start] if inputs else []), 0
    while queue and len(calls) < MAX_REFERENCE_STATES:
        state = queue.popleft()
        for successor in iter_stable_steps(model, state, phase):
            step, after = successor.step, successor.state
            if after is None or successor.beyond is not None or after in calls:
                continue
            is_call = step.kind is StepKind.INPUT and step.name in inputs
            calls[after] = (*calls[state], step) if is_call else calls[state]
            candidates += is_call
            if holds(model, claim, claim.expression, after) or (
                is_call and native and candidates <= MAX_CANDIDATES and _recovers_alone(*native, after, phase, inputs)
            ):
                return _describe_calls(model, calls[after])
            queue.append(after)
    return ()


def _describe_calls(model: Model, steps: tuple[Step, ...]) -> tuple[str, ...]:
    if not any(step.given for step in steps):  # The names of the inputs say it all.
        return ()
    return tuple(dict.fromkeys(describe_call(model, step) for step in steps))


def _recovers_alone(compiled: CompiledModel, run: RunContext, state: State, phase: Phase, inputs: Aids) -> bool:
    with suppress(MemoryError), open_graph(compiled, Limits(max_graph_states=MAX_NATIVE_STATES, run=run)) as graph:
        try:
            graph.withhold(inputs | compiled.model.withheld)
            graph.add(compiled.explorer.encode(state))
            return graph.recover(phase, one_is_enough=True).recoverable > 0
        except SearchStoppedError as stop:
            if stop.status is Status.CANCELLED:
                raise
    return False
