"""Repeat a violation that another command has found, so that it counts like one of the random walks."""

from collections.abc import Sequence
from dataclasses import replace
from functools import partial

from oneleader.modelcheck.evidence.outcome import Hit, Outcome, SamplingInfo, Status
from oneleader.modelcheck.liveness.timely.runs import SEED
from oneleader.modelcheck.liveness.timely.stalls import move_run
from oneleader.modelcheck.search.options import Options
from oneleader.modelcheck.search.questions import plan_models
from oneleader.modelcheck.search.random_runs.walk_plan import WalkTarget
from oneleader.modelcheck.search.random_runs.walks import WalkViolation, fit_violation, repeat_violation
from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.semantics.properties import CheckedProperty, list_checked_properties
from oneleader.modelcheck.semantics.reference import take_initial_step
from oneleader.modelcheck.traces.lower_arguments import lower_arguments
from oneleader.modelcheck.traces.trace import Trace
from oneleader.spec.analysis.founders import assign_founders, expand_founder_choices, find_founder_variables
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.protocol import Bound, Check, Protocol, Row


def repeat_known_run(
    protocol: Protocol, checks: Sequence[Check], trace: Trace, options: Options
) -> WalkViolation | None:
    """Return a safety violation, a dead end or a stall, if it repeats with the options and a check's exclusions."""
    violation, steps = trace.violation, [item.step for item in trace.steps]
    assert violation is not None
    for row in _list_rows(checks, trace.model):
        try:
            models = plan_models(protocol, Check("", (row,)), replace(options, given=trace.model.given))
        except SpecError:  # The prover can find a run whose bounds are too high for a search.
            continue
        for model in (replace(model, fixed=()) for model in models):
            checked = _find_safety_property(model, violation.property)
            if checked is None and violation.lasting is None:
                continue
            repeat = partial(move_run, trace) if checked is None else partial(repeat_violation, steps, checked)
            if (repeated := repeat(model)) is not None:
                if checked is not None:  # A solver passes any number that fails.
                    repeated = lower_arguments(repeated, checked)
                    repeat = partial(repeat_violation, [item.step for item in repeated.steps], checked)
                return fit_violation(protocol, WalkTarget(model, row, row, 0), summarize_run(repeated, checked), repeat)
    return None


def accept_known_run(
    protocol: Protocol, checks: Sequence[Check], trace: Trace, options: Options
) -> WalkViolation | None:
    """Return any violation in its own model, if the options select its property and a check has all of its faults."""
    model, row = trace.model, find_allowing_row(protocol, checks, trace.model)
    assert trace.violation is not None
    if row is None or (options.only is not None and trace.violation.property not in options.only):
        return None
    outcome = summarize_run(trace, _find_safety_property(model, trace.violation.property))
    return fit_violation(protocol, WalkTarget(model, row, row, 0), outcome, lambda _: trace)


def find_allowing_row(protocol: Protocol, checks: Sequence[Check], model: Model) -> Row | None:
    """Return a row with the size and the bounds of a model, if a check has its faults and its founders."""
    founders = _list_founders(model.protocol)
    for row in _list_rows(checks, model):
        has_network = bool(model.spared) or row.network_of(model.network) == model.network  # A `stays` has its own.
        has_faults = not any(fault.kind in row.without and fault.up_to != 0 for fault in model.faults)
        choices = expand_founder_choices(protocol, row, model.sizes)
        founded = (assign_founders(protocol, model.sizes, choice.founders) for choice in choices)
        if has_network and has_faults and founders in map(_list_founders, founded):
            return row
    return None


def _list_founders(protocol: Protocol) -> list[object]:
    return [variable.initial for variable in find_founder_variables(protocol)]


def summarize_run(trace: Trace, checked: CheckedProperty | None) -> Outcome:
    """Return the figures of a single run in the form of random walks. It ends in a violation of `checked`, if any."""
    hits = () if checked is None else (Hit(checked, len(trace), None, is_shortest=False),)
    covered = frozenset(point for item in (take_initial_step(trace.model), *trace.steps) for point in item.taken)
    status, count = Status.VIOLATION if hits else Status.WALKS, len(trace)
    sampled = SamplingInfo(SEED, 1, is_default=True)
    return Outcome(status, count, count, (1,) * count, hits, covered, frozenset(), 0.0, 0, sampled)


def _find_safety_property(model: Model, name: str) -> CheckedProperty | None:
    return next((item for item in list_checked_properties(model) if item.name == name), None)


def _list_rows(checks: Sequence[Check], model: Model) -> list[Row]:
    """Return the rows of the checks with the model's size and bounds. As in the walks, they keep their exclusions."""
    bounds = tuple(Bound(*place, limit) for place, limit in model.caps.stated.items())
    channel = None if model.network.is_growing_set else model.channel
    rows = (row for check in checks for row in check.rows)
    return list(dict.fromkeys(replace(row, sizes=(model.sizes,), bounds=bounds, channel=channel) for row in rows))
