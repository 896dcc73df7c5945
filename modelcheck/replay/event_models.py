"""Build the models in which the events of a saved trace are replayed after the spec has changed.

The sizes and the assumptions are those of the trace. The spec supplies what the trace cannot know: the bounds of new
numbers, and the values of new constants.
"""

from collections.abc import Iterator
from dataclasses import replace
from itertools import chain, product

import msgspec

from oneleader.modelcheck.analysis.number_bounds import compute_caps
from oneleader.modelcheck.replay.trace_file import build_trace_model, list_constants, read_start_values
from oneleader.modelcheck.replay.trace_format import File
from oneleader.modelcheck.replay.trace_writer import TraceError
from oneleader.modelcheck.semantics.initial_states import (
    Beginning,
    find_violated_assumption,
    list_values,
    pick_given_values,
)
from oneleader.modelcheck.semantics.model import Model, State
from oneleader.modelcheck.traces.trace import Trace, fit_input_bounds
from oneleader.spec.analysis.founders import assign_founders
from oneleader.spec.analysis.input_flow import find_nat_parameters
from oneleader.spec.protocol import LIVENESS_KINDS, Bound, GivenConstraint, Protocol
from oneleader.spec.types import is_nat

DEFAULT_BOUND = 3
"""The bound of a new `nat` that no check of the spec bounds."""


def build_event_model(file: File, protocol: Protocol) -> Model:
    """Return the model of a trace, without values for its constants. Raises TraceError."""
    liveness = {claim.name for claim in protocol.properties if claim.kind in LIVENESS_KINDS}
    if file.shows is None or file.shows.property not in liveness:  # The saved fairness may name a deleted step.
        file = msgspec.structs.replace(file, fairness=str(protocol.fairness or "") or None)
    initial = {f"{kind}.{name}": value for (kind, name), value in list_initial_numbers(protocol).items()}
    declared = (bound for check in reversed(protocol.checks) for row in reversed(check.rows) for bound in row.bounds)
    known = {f"{bound.kind}.{bound.variable}": bound.limit for bound in declared} | file.bounds

    def with_bounds(limits: dict[str, int]) -> File:
        bounds = {name: max(limit, initial[name]) for name, limit in limits.items() if name in initial}
        return msgspec.structs.replace(file, bounds=bounds)

    try:
        model = build_trace_model(bounded := with_bounds(known), protocol)
    except TraceError:
        model = build_trace_model(bounded := with_bounds(dict.fromkeys(initial, DEFAULT_BOUND) | known), protocol)
    if set(file.start.processes) != {str(name) for name in chain(*model.names)}:
        raise TraceError("the processes of `start` do not match `sizes`")
    for kind in protocol.kinds:
        for variable in (variable for variable in kind.variables if variable.founders):
            if not (founders := read_start_values(file, model, kind.name, variable)):
                raise TraceError(f"the trace does not record the initial members in `{variable.name}`")
            return build_trace_model(bounded, assign_founders(protocol, model.sizes, founders[0]))
    return model


def list_initial_numbers(protocol: Protocol) -> dict[tuple[str, str], int]:
    """Return the lowest possible bound of each `nat` variable and parameter of an input."""
    initial = dict.fromkeys(find_nat_parameters(protocol), 0)
    for kind in protocol.kinds:
        initial |= {(kind.name, item.name): item.initial or 0 for item in kind.variables if is_nat(item.type)}
    return initial


def require_initial_start(file: File, model: Model, start: State) -> None:
    """Raise TraceError if a trace evidently begins in the middle of a run, as a counterexample to induction does."""
    has_history = bool(file.start.cut_off) or (bool(file.start.led) and not start.led)
    has_history |= bool(file.start.messages or file.start.links) and not (start.packets or start.links)
    for kind, processes in zip(model.protocol.kinds, start.processes, strict=True):
        for position, variable in enumerate(kind.variables):
            if not model.given and len({process.values[position] for process in processes}) == 1:
                has_history |= len(set(read_start_values(file, model, kind.name, variable))) > 1
    if has_history:
        raise TraceError("the run does not begin in an initial state of this spec")


def iter_assignments(model: Model, fixed: Beginning) -> Iterator[Beginning]:
    """Yield all values of the constants that are not `fixed`. Events name processes, so there is no symmetry."""
    guess = dict(pick_given_values(model.protocol, model.sizes)) | dict(fixed)
    yield tuple(guess.items())
    free = {place: item for place, item in list_constants(model).items() if place not in dict(fixed)}
    domains = (
        list_values(variable, model.caps.variables.get(place, 0))
        for place, variable in free.items()
        for _ in range(model.size(place[0]))
    )
    for values in map(iter, product(*domains)):
        assignment = guess | {place: tuple(next(values) for _ in guess[place]) for place in free}
        if assignment != guess:
            yield tuple(assignment.items())


def is_allowed(model: Model, given: Beginning) -> bool:
    constants = list_constants(model)
    distinct = (values for place, values in given if constants[place].given is GivenConstraint.DISTINCT)
    return (
        all(len(set(values)) == len(values) for values in distinct)
        and find_violated_assumption(model.protocol, model.sizes, given) is None
    )


def fit_bounds(trace: Trace, protocol: Protocol) -> Trace:
    """Raise the bounds of a run's model until they contain the run. Exceeding a bound does not fix a bug."""
    model, limits = trace.model, dict(trace.model.caps.declared)
    for place in limits.keys() & model.variable_index.keys():
        for process in (process for state in trace.states for process in state.processes[model.kind_index[place[0]]]):
            value = process.values[model.variable_index[place]]
            limits[place] = max([limits[place], *filter(None, value if isinstance(value, tuple) else (value,))])
    for bound in fit_input_bounds(trace):
        if bound.limit > model.caps.inputs.get((bound.kind, bound.variable), 0):
            limits[bound.kind, bound.variable] = bound.limit
    if limits != model.caps.declared:
        bounds = tuple(Bound(*place, limit) for place, limit in limits.items())
        model = replace(model, caps=compute_caps(protocol, model.sizes, bounds))
    channel = max([model.channel, *(len(link.queue) for state in trace.states for link in state.links)])
    steps = tuple(step._replace(beyond=None) for step in trace.steps)
    return replace(trace, model=replace(model, channel=channel), steps=steps)
