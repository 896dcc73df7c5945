"""Search all real states of a model in two parts, between which a plan may try other methods.

The first part is a plain search, because that finds shortest counterexamples, and because most models finish before a
second build would. The second part uses the strongest reduction that keeps all witnesses.
"""

from dataclasses import replace
from functools import partial

from oneleader.modelcheck.analysis.abstraction import Abstraction, find_abstraction
from oneleader.modelcheck.analysis.reductions import ALL, steps_commute
from oneleader.modelcheck.base.run import STOP_ERRORS
from oneleader.modelcheck.compilation_check.requests import request_abstraction_check
from oneleader.modelcheck.evidence.outcome import Status
from oneleader.modelcheck.native.bindings.engine import SHORT_SEARCH_STATES
from oneleader.modelcheck.native.errors import BuildError
from oneleader.modelcheck.search.options import Options
from oneleader.modelcheck.search.safety.adaptive_abstraction import search_in_turns
from oneleader.modelcheck.search.safety.adaptive_por import ABANDONED_REMARK, search_reduced
from oneleader.modelcheck.search.safety.engines import EngineUnavailableError, find_native_option, prepare_native_engine
from oneleader.modelcheck.search.safety.searcher import Searcher, SearchResult, measure_growth
from oneleader.modelcheck.semantics.model import Model

SLOW_GROWTH = 1.25
"""The ratio of the last two levels below which a search is near its end."""
SECOND_CHANCE_FACTOR = 5
"""How many more states the first part then gets."""


def search_exactly(searcher: Searcher, options: Options) -> SearchResult:
    """Run both parts."""
    first, is_paused = start_search(searcher, options)
    return finish_search(searcher, first, options) if is_paused else first


def start_search(searcher: Searcher, options: Options, *, should_pause: bool = False) -> tuple[SearchResult, bool]:
    """Run the first part, and return also whether the second has to follow.

    If the second would only be the same search again, the first has no limit of its own, unless it `should_pause`.
    """
    model, plain, limits, after = searcher.model, searcher.engine.search, options.limits, options.choice.reduced_after
    is_reducible = searcher.engine.analysis is not None and options.choice.reductions == ALL
    if after is None or not is_reducible or limits.max_depth is not None or not limits.stop_at_violation:
        return searcher.run(plain, options), False
    if (
        not (should_pause and _may_restart(options))
        and not steps_commute(model)
        and not choose_abstraction(model, options)
    ):
        return searcher.run(plain, options), False
    result = searcher.run(plain, options, after)
    is_short = result.outcome.status is Status.DEPTH and SECOND_CHANCE_FACTOR * after <= SHORT_SEARCH_STATES
    if is_short and (measure_growth(result.outcome) or SLOW_GROWTH) < SLOW_GROWTH:
        # This resumes from a checkpoint of the same run, which is not worth reporting.
        result = searcher.run(plain, options, SECOND_CHANCE_FACTOR * after)._replace(
            resume_remarks=result.resume_remarks
        )
    return result, result.outcome.status is Status.DEPTH


def finish_search(searcher: Searcher, first: SearchResult, options: Options) -> SearchResult:
    """Run the second part. If it is stopped before it has a result of its own, return the `first` with that status."""
    try:
        if (abstraction := choose_abstraction(searcher.model, options)) is not None:
            return searcher.add_duration(_search_abstraction(searcher, abstraction, first, options))
        is_reduced = steps_commute(searcher.model)
        if is_reduced and (reduced := search_reduced(searcher, first, options)) is not None:
            return reduced
        result = searcher.run(searcher.compile_plain(options), options)
    except STOP_ERRORS as error:
        return first.with_status(Status.from_error(error))
    remarks = (ABANDONED_REMARK, *result.remarks) if is_reduced else result.remarks
    return searcher.add_duration(result._replace(remarks=remarks, resume_remarks=first.resume_remarks))


def choose_abstraction(model: Model, options: Options) -> Abstraction | None:
    """Return the abstraction that the second part uses instead of partial-order reduction, if any."""
    return find_abstraction(model) if _may_restart(options) else None


def _may_restart(options: Options) -> bool:
    return not options.limits.max_states and find_native_option(options) is None


def _search_abstraction(
    searcher: Searcher, abstraction: Abstraction, first: SearchResult, options: Options
) -> SearchResult:
    request_abstraction_check(searcher.model, abstraction, options.run)
    try:
        engine = prepare_native_engine(abstraction.model, options, is_long=True)
    except BuildError as problem:
        raise EngineUnavailableError(f"{problem}; try --without partial-order") from problem

    def search_abstract(max_states: int) -> SearchResult:
        abstract = Searcher(abstraction.model, engine, needs_run=False)
        limits = replace(searcher.get_limits(options), max_states=max_states)
        result = search_exactly(abstract, replace(options, limits=limits))
        searcher.seconds += abstract.seconds
        return result

    search_plain = partial(searcher.run, searcher.compile_plain(options), options)
    return search_in_turns(abstraction, first, search_plain, search_abstract)
