"""Repeat a violation that another command has found, so that it counts like one of the random walks."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import replace
from functools import partial

from oneleader.modelcheck.base.outcome import Hit, Outcome, SamplingInfo, Status
from oneleader.modelcheck.liveness.check import liveness_properties
from oneleader.modelcheck.liveness.timely.runs import SEED
from oneleader.modelcheck.liveness.timely.stalls import move_run
from oneleader.modelcheck.search.options import Options
from oneleader.modelcheck.search.questions import plan_models
from oneleader.modelcheck.search.random_runs.walk_plan import WalkTarget
from oneleader.modelcheck.search.random_runs.walks import WalkViolation, fit_violation, repeat_violation
from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.semantics.properties import CheckedProperty, list_checked_properties
from oneleader.modelcheck.semantics.reference import take_initial_step
from oneleader.modelcheck.traces.trace import Trace
from oneleader.spec.analysis.founders import find_founder_variables
from oneleader.spec.protocol import Bound, Check, Protocol, Row


def repeat_known_run(
    protocol: Protocol, trace: Trace, searched: Sequence[Model], options: Options
) -> WalkViolation | None:
    """Return a violation with a check that contains it, or None if the request does not ask about it."""
    violation, own, row = trace.violation, trace.model, _derive_row(protocol, trace.model)
    assert violation is not None
    steps = [item.step for item in trace.steps]
    for planned in plan_models(protocol, Check("", (row,)), options):
        model = replace(planned, given=own.given)
        checked = next((item for item in list_checked_properties(model) if item.name == violation.property), None)
        repeat: Callable[[Model], Trace | None]
        if checked is not None:
            repeat = partial(repeat_violation, steps, checked)
        elif violation.lasting is not None:
            repeat = partial(move_run, trace)
        elif any(claim.name == violation.property for claim in liveness_properties(model)):
            # A cycle or a missed deadline cannot move to other bounds, so a model that contains it finds its own.
            repeat = lambda _: None if any(_contains(other, own) for other in searched) else trace  # noqa: E731
        else:
            continue
        if (repeated := repeat(model)) is not None:
            return fit_violation(protocol, WalkTarget(model, row, row, 0), summarize_run(repeated, checked), repeat)
    return None


def summarize_run(trace: Trace, checked: CheckedProperty | None) -> Outcome:
    """Return the figures of a single run in the form of random walks. It ends in a violation of `checked`, if any."""
    hits = () if checked is None else (Hit(checked, len(trace), None, is_shortest=False),)
    covered = frozenset(point for item in (take_initial_step(trace.model), *trace.steps) for point in item.taken)
    status, count = Status.VIOLATION if hits else Status.WALKS, len(trace)
    sampled = SamplingInfo(SEED, 1, is_default=True)
    return Outcome(status, count, count, (1,) * count, hits, covered, frozenset(), 0.0, 0, sampled)


def _contains(outer: Model, inner: Model) -> bool:
    limits = outer.caps.stated
    has_room = all(limits.get(place, -1) >= limit for place, limit in inner.caps.stated.items())
    return (
        has_room and outer.channel >= inner.channel and replace(outer, caps=inner.caps, channel=inner.channel) == inner
    )


def _derive_row(protocol: Protocol, model: Model) -> Row:
    bounds = tuple(Bound(*place, limit) for place, limit in model.caps.stated.items())
    return Row(
        (model.sizes,),
        bounds,
        None if protocol.network.is_growing_set else model.channel,
        without=frozenset(fault.kind for fault in protocol.faults) - {fault.kind for fault in model.faults},
        founders=next((variable.initial for variable in find_founder_variables(model.protocol)), None),
    )
