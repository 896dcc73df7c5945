"""Search the abstraction of a model, after a plain search has shown that the model is large.

The abstraction has every run of the model and more, so it can only show that nothing is violated. The witnesses,
coverage and reached bounds always come from the plain search, which goes on until it has found all that the abstraction
has. The result is then that of a complete plain search, apart from the statistics and any further bounds that only the
omitted messages reach.
"""

from collections.abc import Callable
from dataclasses import replace

from oneleader.modelcheck.analysis.abstraction import SLICED, UNTIMED, Abstraction
from oneleader.modelcheck.evidence.outcome import Outcome, Status
from oneleader.modelcheck.search.safety.searcher import SearchResult

GROWTH = 4
"""The factor by which each repetition of the plain search raises its limit on states."""
MAX_REPEATED_STATES = 4_000_000
"""The largest such limit. It bounds the work that is wasted if the abstraction reaches more than the model does."""
FIRST_TURN_STATES = 4_000_000
"""The limit from which a time abstraction takes turns with the plain search, because it can be the larger one."""


type LimitedSearch = Callable[[int], SearchResult]
"""Searches up to about a number of states, or without a limit if that is 0."""


def search_in_turns(
    abstraction: Abstraction, first: SearchResult, search_plain: LimitedSearch, search_abstract: LimitedSearch
) -> SearchResult:
    """Continue the `first` search of a model with whichever of the model and its abstraction is smaller."""
    plain, turn_states = first, FIRST_TURN_STATES if UNTIMED in abstraction.names else 0
    while (abstract := search_abstract(turn_states).outcome).status is Status.DEPTH:
        longer = search_plain(turn_states)
        if longer.outcome.status is Status.DEPTH:
            plain, turn_states = longer, GROWTH * turn_states
        elif longer.outcome.status is Status.MEMORY:
            turn_states = 0  # Only the abstraction can still finish.
        else:
            return longer
    if abstract.status in (Status.CANCELLED, Status.TIME):
        return plain.with_status(abstract.status)
    while (real := plain.outcome).status is Status.DEPTH:
        if abstract.status is Status.EXHAUSTED and _has_found_all(abstraction, real, abstract):
            found = replace(abstract, hits=real.hits, covered=real.covered, reached=real.reached)
            return plain._replace(outcome=replace(found, reduced_after=real.states, abstractions=abstraction.names))
        max_states = GROWTH * real.states
        is_last = abstract.status is not Status.EXHAUSTED or max_states > MAX_REPEATED_STATES
        plain = search_plain(0 if is_last else max_states)
    return plain


def _has_found_all(abstraction: Abstraction, plain: Outcome, abstract: Outcome) -> bool:
    points = abstraction.model.protocol.points
    missing = (abstract.covered | abstraction.omitted_points) - plain.covered
    # The verdict says so if no bound is reached, and a slice cannot show that.
    may_claim_too_much = SLICED in abstraction.names and not plain.reached
    return (
        all(points[number].unreachable for number in missing)
        and not may_claim_too_much
        and abstract.reached <= plain.reached
        and {hit.checked.name for hit in abstract.hits} <= {hit.checked.name for hit in plain.hits}
    )
