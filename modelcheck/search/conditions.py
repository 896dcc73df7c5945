"""Collect the conditions under which a search has found that a property holds.

Reports of formats 8 and 9 are compared with these words and those of `Need.describe`, so do not reword them.
"""

from collections.abc import Sequence

from oneleader.modelcheck.base.words import count
from oneleader.modelcheck.liveness.check import is_plain_recovers
from oneleader.modelcheck.liveness.models.needs import describe_needs
from oneleader.modelcheck.search.verdict import (
    Exploration,
    collect_full_links,
    collect_needs,
    list_partial_stays,
    list_stalls,
)

NO_EARLIER_INPUT = "if the application has called no input, otherwise not determined"


FAILS_WITH_TIMERS = "fails in a simulation with realistic timing"


def collect_conditions(explorations: Sequence[Exploration]) -> dict[str | None, list[str]]:
    """Return the phrases that qualify each property. None stands for all safety properties."""
    conditions: dict[str | None, list[str]] = {}
    for name, needs in collect_needs(explorations).items():
        conditions[name] = [describe_needs(needs)]
    for name in list_partial_stays(explorations):
        conditions[name] = [NO_EARLIER_INPUT]
    for name, phrase in list_other_stalls(explorations).items():
        conditions[name] = [phrase]
    for subject, capacity in collect_full_links(explorations).items():
        conditions.setdefault(subject, []).append(describe_capacity(capacity))
    return conditions


def describe_capacity(capacity: int) -> str:
    return f"if no link holds more than {count(capacity, 'message')}"


def list_other_stalls(explorations: Sequence[Exploration]) -> dict[str, str]:
    """Return a phrase for each property with a stall that is not stated as the need of a `recovers`."""
    claims = (result.claim for result in list_stalls(explorations))
    return {claim.name: FAILS_WITH_TIMERS for claim in claims if not is_plain_recovers(claim)}
