"""Sample steps of a model as test vectors for a generated package, using the package's own names."""

from collections.abc import Sequence
from dataclasses import replace
from typing import Any

from oneleader.codegen.python.module import PythonNames, map_python_names
from oneleader.codegen.testing.files import Steps
from oneleader.modelcheck.search.models import build_models
from oneleader.modelcheck.search.options import Options
from oneleader.modelcheck.semantics.model import Model, ProcessState, StepKind
from oneleader.modelcheck.semantics.sampled_steps import Sample, sample_steps
from oneleader.modelcheck.semantics.timers import find_fired_timer, list_timers
from oneleader.spec.analysis.founders import assign_founders
from oneleader.spec.lowering.clocks import without_time
from oneleader.spec.protocol import Protocol
from oneleader.spec.types import Value

MOST, STATES = (700, 300), (1000, 300)
"""The maximum numbers of steps and of source states, each for the first and the second cluster size."""
EVENTS = {
    StepKind.DISK_LOSS: "begin",
    StepKind.RESTART: "restart",
    StepKind.CRASH: "crash",
    StepKind.TIMEOUT: "timeout",
    StepKind.INPUT: "input",
    StepKind.ACTION: "action",
    StepKind.DELIVER: "receive",
}
"""The event name of each kind of step, in the order in which steps are listed."""


def sample_reference_steps(models: Sequence[Model]) -> Steps:
    """Sample steps from models of the same protocol at different sizes."""
    protocol = models[0].protocol
    samplings = [sample_steps(model, most, states) for model, most, states in zip(models, MOST, STATES, strict=False)]
    names = map_python_names(protocol)
    kinds = [kind.name for kind in protocol.kinds]
    events = list(EVENTS)

    def sort_key(sample: Sample) -> tuple[int, int, str]:
        return kinds.index(sample.name.kind), events.index(sample.step.kind), _get_event_name(sample)

    lines = [
        {"size": number, **_step_to_json(model, names[sample.name.kind], sample)}
        for number, (model, sampling) in enumerate(zip(models, samplings, strict=True))
        for sample in sorted(sampling.samples, key=sort_key)
    ]
    taken = frozenset(point for sampling in samplings for point in sampling.covered_points)
    missing = (p.label for number, p in enumerate(protocol.points) if number not in taken and not p.unreachable)
    sizes = [dict(zip(kinds, model.sizes, strict=True)) for model in models]
    return Steps(
        lines,
        sizes,
        sum(sampling.states for sampling in samplings),
        all(sampling.whole for sampling in samplings),
        tuple(missing),
    )


def select_models(protocol: Protocol) -> list[Model]:
    """Return the smallest model in the first row of the spec's first check, and the next larger model of any check.

    The second size is needed because a majority of three is also half of three, rounded up. The models are untimed,
    because the effect of a step on a process does not depend on when it happens. All processes are initial members, as
    they are in the tests.

    Raises:
        SpecError: A `nat` variable has no bound.
    """
    protocol = without_time(protocol)
    first_row = replace(protocol.checks[0], rows=protocol.checks[0].rows[:1])
    first = min(build_models(protocol, first_row, Options()), key=_count_processes)
    all_models = [model for check in protocol.checks for model in build_models(protocol, check, Options())]
    larger = [model for model in all_models if _count_processes(model) > _count_processes(first)]
    chosen = [first, min(larger, key=_count_processes)] if larger else [first]
    return [replace(model, protocol=assign_founders(model.protocol, model.sizes)) for model in chosen]


def _count_processes(model: Model) -> int:
    return sum(model.sizes)


def _get_event_name(sample: Sample) -> str:
    """Return the name of the step's message, timer, input or action."""
    return sample.step.packet.message if sample.step.packet is not None else sample.step.name


def _step_to_json(model: Model, names: PythonNames, sample: Sample) -> dict[str, Any]:
    line: dict[str, Any] = {"kind": sample.name.kind, "me": sample.name.number, "event": EVENTS[sample.step.kind]}
    if sample.step.kind is StepKind.TIMEOUT:
        line["name"] = find_fired_timer(model, sample.step).node_name
    elif name := _get_event_name(sample):
        line["name"] = name
    if (packet := sample.step.packet) is not None:
        line["sender"] = packet.sender.number
        line["message"] = [packet.message, *map(_value_to_json, packet.arguments)]
    if sample.step.given:
        line["arguments"] = [_value_to_json(argument) for argument in sample.step.given]
    line["before"] = _state_to_json(model, names, sample, sample.before)
    if sample.failure is not None:
        line["impossible"] = sample.failure.reason
    if sample.after is not None:
        line["after"] = _state_to_json(model, names, sample, sample.after)
        line["sent"] = [
            [
                outgoing.receiver.kind,
                outgoing.receiver.number,
                [outgoing.message, *map(_value_to_json, outgoing.arguments)],
            ]
            for outgoing in sample.sent
        ]
        line["reset"], line["stopped"] = list(sample.reset), list(sample.stopped)
    line["leads"] = list(sample.tokens)
    return line


def _state_to_json(model: Model, names: PythonNames, sample: Sample, process: ProcessState) -> dict[str, Any]:
    """Convert a process's state to JSON, keyed by the field names of the generated package."""
    kind = model.kinds[sample.name.kind]
    field_names = {spec: field for field, spec in names["variables"].items()}
    state = {
        field_names[variable.name]: _value_to_json(value)
        for variable, value in zip(kind.variables, process.values, strict=True)
    }
    state["armed"] = [timer.node_name for timer in list_timers(model, kind.name) if timer.is_armed(process)]
    return state


def _value_to_json(value: Value) -> Any:
    """Convert a value to its JSON form."""
    match value:
        case frozenset():
            return sorted(value)
        case tuple():
            return [_value_to_json(entry) for entry in value]
        case _:
            return value
