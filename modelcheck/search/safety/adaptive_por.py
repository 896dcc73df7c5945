"""Search a model with partial-order reduction (POR), after a plain search has shown that it is large."""

import math
from dataclasses import replace

from oneleader.modelcheck.base.budgets import BRIEF_SHRINKING_STEPS
from oneleader.modelcheck.base.run import STOP_ERRORS
from oneleader.modelcheck.evidence.outcome import Hit, Status
from oneleader.modelcheck.native.errors import BuildError
from oneleader.modelcheck.native.generation.partial_order import TOO_MUCH
from oneleader.modelcheck.native.states.state_layout import Layout
from oneleader.modelcheck.search.options import Options
from oneleader.modelcheck.search.safety.engines import EngineUnavailableError, SearchFactory, compile_search
from oneleader.modelcheck.search.safety.searcher import Searcher, SearchResult, measure_growth
from oneleader.modelcheck.search.safety.shortening import TracedOutcome, shorten_counterexample
from oneleader.modelcheck.semantics.properties import list_checked_properties

ABANDONED_REMARK = f"partial-order reduction was abandoned: {TOO_MUCH.name}"
FAST_GROWTH = 2.2
"""The ratio of the last two levels above which a search is far from its end."""


def search_reduced(
    searcher: Searcher, first: SearchResult, options: Options, max_states: int = 0
) -> SearchResult | None:
    """Continue the `first` search with POR, or return None if the reduction has to be abandoned.

    A `reachable` property often makes more steps visible than all other properties. So an abandoned search is
    retried without the properties for which it found witnesses.
    """
    plain, witnesses = first.outcome, first.outcome.witnesses
    is_long = not max_states and (measure_growth(plain) or 0) > FAST_GROWTH
    while True:
        try:
            search = _compile_reduced(searcher, witnesses, options, is_long=is_long)
        except STOP_ERRORS as error:
            return first.with_status(Status.from_error(error))
        result = searcher.run(search, options, max_states)
        outcome = result.outcome
        hits = tuple(hit for hit in outcome.hits if hit.checked != TOO_MUCH)
        if len(hits) == len(outcome.hits) or len(hits) > len(outcome.witnesses):
            covered = plain.covered | outcome.covered
            outcome = replace(outcome, hits=(*witnesses, *hits), covered=covered, reduced_after=plain.states)
            return searcher.add_duration(_shorten(searcher, first, result._replace(outcome=outcome), options))
        if not hits:
            return None
        witnesses += hits


def _compile_reduced(
    searcher: Searcher, witnesses: tuple[Hit, ...], options: Options, *, is_long: bool
) -> SearchFactory:
    names = frozenset(item.name for item in list_checked_properties(searcher.model))
    model = replace(searcher.model, only=names - {hit.checked.name for hit in witnesses})
    try:
        return compile_search(model, replace(searcher.analysis, partial_order=True), options, is_long=is_long)
    except BuildError as problem:
        raise EngineUnavailableError(f"{problem}; try --without partial-order") from problem


def _shorten(searcher: Searcher, first: SearchResult, reduced: SearchResult, options: Options) -> SearchResult:
    """Shorten the counterexample of the POR search, if it has one."""
    if reduced.trace is None:
        return reduced
    states = math.ceil(options.choice.shortening_words / Layout(searcher.model, searcher.analysis.armed).words)
    remarks = reduced.remarks

    def search() -> TracedOutcome:
        nonlocal remarks
        if 0 < states < first.outcome.states:
            return TracedOutcome(first.outcome, None)
        plain = searcher.compile_plain(options)
        outcome, trace, remarks, _ = searcher.run(plain, options, states, reduced.outcome.violations[0])
        return TracedOutcome(outcome, trace)

    outcome, trace = shorten_counterexample(reduced.outcome, reduced.trace, search, options.run, BRIEF_SHRINKING_STEPS)
    return SearchResult(outcome, trace, remarks, first.resume_remarks)
