"""Repeat the search of a timed liveness property with longer links, for as long as one fills up.

A step that a full link blocks waits for a delivery, and time waits for that step if it is due. Messages then arrive
earlier than `delay` allows, which can hide a violation. A result in which no link fills up is true of unbounded links.

An action or a `free` timer can fill a link of any capacity. A positive result then keeps `full_link` as its condition.
"""

from collections.abc import Callable
from dataclasses import replace

from oneleader.modelcheck.base import budgets
from oneleader.modelcheck.evidence.outcome import Limits, Status
from oneleader.modelcheck.liveness.graphs.checkpoint import seconds_left
from oneleader.modelcheck.liveness.results import LivenessResult
from oneleader.modelcheck.semantics.model import Model

ADDED_CAPACITIES = (2, 6, 14)
"""The places that each further search adds to the links of the first one."""
MESSAGES_PER_TICK = 2
"""A link usually carries at most a request and a reply in each tick."""


def search_with_growing_links(
    model: Model, limits: Limits, search: Callable[[Limits, int], LivenessResult]
) -> LivenessResult:
    """Return the result for the longest links that decide the property within a budget of states.

    `search` takes the limits and the added capacity.
    """
    result = latest = search(limits, 0)
    timing, seconds = model.protocol.timing, result.seconds
    if timing is None:  # Without time, a message may be late on a link of any length.
        return result
    usual_capacity = MESSAGES_PER_TICK * (1 + (timing.delay or 0) // timing.tick)
    for added in ADDED_CAPACITIES:
        if not latest.full_link or latest.is_violated:
            break
        if added > ADDED_CAPACITIES[0] and latest.holds and latest.full_link >= usual_capacity:
            break
        latest = search(_limit_search(limits, latest, seconds), added)
        seconds += latest.seconds
        if _is_decisive(latest):
            result = latest
    return replace(result, seconds=seconds)


def grow_links_during_faults(
    result: LivenessResult, limits: Limits, search: Callable[[Limits, int], LivenessResult]
) -> LivenessResult:
    """Repeat a positive search whose links filled up before faults stop, with a `search` that lengthens those too.

    This comes last, because it has far more states, and would use up the budget of `search_with_growing_links`.
    """
    latest, seconds = result, result.seconds
    for added in ADDED_CAPACITIES:
        if not (latest.holds and latest.early_full_link):
            break
        latest = search(_limit_search(limits, latest, seconds), added)
        seconds += latest.seconds
        if _is_decisive(latest):
            result = latest
    capacity = min(filter(None, (result.full_link, result.early_full_link)), default=0)
    return replace(result, seconds=seconds, full_link=capacity)


def _limit_search(limits: Limits, latest: LivenessResult, spent: float) -> Limits:
    budget = budgets.LONGER_LINKS_STATES if latest.engine == "native" else budgets.REFERENCE_LONGER_LINKS_STATES
    return replace(limits, seconds=seconds_left(limits, spent), max_graph_states=budget)


def _is_decisive(result: LivenessResult) -> bool:
    """Return whether a result replaces that for shorter links.

    A search that time has ended does, or the verdict would depend on the speed of the machine.
    """
    return result.holds is not None or result.stopped in (Status.TIME, Status.CANCELLED)
