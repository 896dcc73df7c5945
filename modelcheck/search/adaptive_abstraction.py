"""Run a plain search of a model, and try its abstraction if the state space turns out to be large.

The abstraction has every run of the model and more, so it can only show that nothing is violated. The witnesses,
coverage and reached bounds always come from the plain search, which goes on until it has found all that the abstraction
has. The result is then that of a complete plain search, apart from the statistics and any further bounds that only the
omitted messages reach.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace

from oneleader.modelcheck.analysis.abstraction import SLICED, UNTIMED, Abstraction
from oneleader.modelcheck.base.outcome import Limits, Outcome, Status, Watch
from oneleader.modelcheck.base.run import STOP_ERRORS
from oneleader.modelcheck.search.adaptive_por import Search, SearchSequence

GROWTH = 4
"""The factor by which each repetition of the plain search raises its limit on states."""
MAX_REPEATED_STATES = 4_000_000
"""The largest such limit. It bounds the work that is wasted if the abstraction reaches more than the model does."""
FIRST_TURN_STATES = 4_000_000
"""The limit from which a time abstraction takes turns with the plain search, because it can be the larger one."""


class AbstractingSearch(SearchSequence):
    """A search that tries an abstraction after `after` states. Use it as a context manager.

    `abstract` compiles the search of the abstraction.
    """

    def __init__(
        self,
        plain: Search,
        abstract: Callable[[Abstraction], Search],
        abstraction: Abstraction,
        after: int,
        limits: Limits,
        on_large: Callable[[], None] | None = None,
    ) -> None:
        super().__init__(limits, on_large)
        self._plain = plain
        self._abstract = abstract
        self._after = after
        self._abstraction = abstraction

    def run(self, watch: Watch | None = None) -> Outcome:
        outcome = self._announce_if_large(self._run_first_search(self._plain, watch, self._after))
        if outcome.status is Status.DEPTH:
            outcome = self._run_abstraction(outcome, watch)
        return replace(outcome, seconds=self._elapsed_seconds)

    def _run_abstraction(self, plain: Outcome, watch: Watch | None) -> Outcome:
        try:
            search = self._abstract(self._abstraction)
        except STOP_ERRORS as error:
            return replace(plain, status=Status.from_error(error))
        turn_states = FIRST_TURN_STATES if UNTIMED in self._abstraction.names else 0
        while (abstract := self._run_search(search, watch, turn_states)).status is Status.DEPTH:
            longer = self._run_search(self._plain, watch, turn_states)
            if longer.status is Status.DEPTH:
                plain, turn_states = longer, GROWTH * turn_states
            elif longer.status is Status.MEMORY:
                turn_states = 0  # Only the abstraction can still finish.
            else:
                return longer
        if abstract.status in (Status.CANCELLED, Status.TIME):
            return replace(plain, status=abstract.status)
        while plain.status is Status.DEPTH:
            if abstract.status is Status.EXHAUSTED and self._has_found_all(plain, abstract):
                return replace(
                    abstract,
                    hits=plain.hits,
                    covered=plain.covered,
                    reached=plain.reached,
                    reduced_after=plain.states,
                    abstractions=self._abstraction.names,
                )
            max_states = GROWTH * plain.states
            is_last = abstract.status is not Status.EXHAUSTED or max_states > MAX_REPEATED_STATES
            plain = self._run_search(self._plain, watch, 0 if is_last else max_states)
        return plain

    def _has_found_all(self, plain: Outcome, abstract: Outcome) -> bool:
        points = self._abstraction.model.protocol.points
        missing = (abstract.covered | self._abstraction.omitted_points) - plain.covered
        # The verdict says so if no bound is reached, and a slice cannot show that.
        may_claim_too_much = SLICED in self._abstraction.names and not plain.reached
        return (
            all(points[number].unreachable for number in missing)
            and not may_claim_too_much
            and abstract.reached <= plain.reached
            and {hit.checked.name for hit in abstract.hits} <= {hit.checked.name for hit in plain.hits}
        )
