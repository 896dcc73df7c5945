"""Withdraw a liveness verdict that may be given only because the search tried no larger arguments for an input."""

from collections.abc import Callable
from dataclasses import replace

from oneleader.modelcheck.liveness.models.untried_calls import (
    add_untried_calls,
    exceeds_any_bound,
    find_cutting_caps,
    has_fair_inputs,
    list_blocking_input_bounds,
)
from oneleader.modelcheck.liveness.results import BaseResult, LivenessResult, Reason, RecoversResult
from oneleader.modelcheck.semantics.model import Model

CUT_SHORT = (Reason.TIME_BEYOND_BOUNDS, Reason.BOUND_BEFORE_GOAL)


def count_untried_calls[ResultT: BaseResult](
    model: Model, result: ResultT, search: Callable[[Model], ResultT]
) -> ResultT:
    """Return a result about every run, or an unknown one if a run can use up its arguments before the goal.

    `search` repeats the search that gave the result, in another model.
    """
    if not result.holds or not (caps := find_cutting_caps(model, result.claim, result.raised_by)):
        return result
    repeated = search(add_untried_calls(model, caps))
    if repeated.reason not in CUT_SHORT:
        return result if repeated.stopped is None else repeated
    bounds = tuple(f"{name} <= {cap}" for (_, name), cap in caps.items())
    is_endless = exceeds_any_bound(model, result.claim, result.raised_by, caps)
    return replace(repeated, bounds=bounds, exceeds_any_bound=is_endless, trace=result.trace, blocked_run=None)


def allow_for_larger_arguments(model: Model, result: LivenessResult) -> LivenessResult:
    """Return the result, or an unknown one if it relies on the absence of steps that larger arguments may enable.

    A dead end is left as it is, because its search has confirmed it for all arguments.
    """
    relies_on_absence = result.reason is Reason.PREMISE_NEVER_TRUE or (
        result.reason is Reason.FAIR_COUNTEREXAMPLE and has_fair_inputs(model)
    )
    bounds = list_blocking_input_bounds(model, result.claim, result.raised_by)
    if bounds and relies_on_absence:
        return replace(result, reason=Reason.LARGER_ARGUMENTS, bounds=bounds)
    if bounds and isinstance(result, RecoversResult):
        # A larger argument for one input might replace another input or an old message.
        inputs = {bound.partition(".")[0] for bound in bounds}
        needs = (need if inputs <= need.aids else replace(need, is_certain=False) for need in result.needs)
        return replace(result, needs=tuple(needs))
    return result
