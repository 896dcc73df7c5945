"""Search for the safety properties of one model. All other searches continue the small one."""

from dataclasses import replace

from oneleader.modelcheck.analysis.flooding import can_flood
from oneleader.modelcheck.analysis.reductions import steps_commute
from oneleader.modelcheck.base import budgets
from oneleader.modelcheck.base.run import OutOfTimeError
from oneleader.modelcheck.base.store.result_cache import NO_CACHE, CacheEntry
from oneleader.modelcheck.evidence.outcome import Status
from oneleader.modelcheck.liveness.check import liveness_properties
from oneleader.modelcheck.search.options import Options
from oneleader.modelcheck.search.safety.adaptive_por import search_reduced
from oneleader.modelcheck.search.safety.engines import find_native_option
from oneleader.modelcheck.search.safety.exact_search import choose_abstraction, finish_search, start_search
from oneleader.modelcheck.search.safety.exploration import (
    choose_engine,
    describe_search,
    report_bad_initial_state,
    search_witnesses,
)
from oneleader.modelcheck.search.safety.flooded_search import FloodedSearch, allows_flooding
from oneleader.modelcheck.search.safety.searcher import Searcher, SearchResult, watch_search
from oneleader.modelcheck.search.schedule.evidence import FinishedSearch, PartialSearch
from oneleader.modelcheck.search.schedule.tasks import Task
from oneleader.modelcheck.source_check.pending import wait_for_checks

BRIEF_WITNESS_DIVISOR = 20


def search_small(task: Task, options: Options) -> FinishedSearch | PartialSearch:
    """Search up to the number of states at which a reduced search would take over."""
    model, request = task.model, task.request
    if (unstarted := report_bad_initial_state(model)) is not None:
        return FinishedSearch(unstarted)
    searcher = Searcher(model, choose_engine(model, options))
    for remark in searcher.engine.remarks:
        request.on_remark(remark)
    if saved := _open_checkpoint(task, options).found:
        return FinishedSearch(describe_search(searcher, saved[0], options))
    should_pause = request.walks is not None or request.prover is not None
    result, is_paused = start_search(searcher, options, should_pause=should_pause)
    if not is_paused:
        return _conclude(task, searcher, result, options)
    task.paused, task.may_flood = (searcher, result), _may_flood(searcher, options)
    return PartialSearch(describe_search(searcher, result, options))


def reduce_briefly(task: Task, options: Options) -> FinishedSearch | None:
    """Try a short search with partial-order reduction, which unlike flooding has all witnesses."""
    assert task.paused is not None
    searcher, first = task.paused
    result = search_reduced(searcher, first, options, budgets.STATES_BEFORE_FLOODING)
    return (
        None if result is None or result.outcome.status is Status.DEPTH else _conclude(task, searcher, result, options)
    )


def flood_briefly(task: Task, options: Options) -> FinishedSearch | None:
    """Call `flood` with a budget of states that takes less time than a proof."""
    return flood(task, options, budgets.BRIEF_FLOODED_STATES)


def flood(task: Task, options: Options, max_states: int = 0) -> FinishedSearch | None:
    """Try to show on a flooded network that safety holds."""
    assert task.paused is not None
    searcher, first = task.paused
    limits = replace(searcher.get_limits(options), max_states=options.limits.max_states or max_states)
    search = FloodedSearch(task.model, limits, task.agenda.flooding, is_repeatable=options.choice.is_repeatable)
    try:
        outcome, real = search.run(watch_search(options.run)), first.outcome
    except OutOfTimeError:  # The user's limit for this model may have passed, and would start again in the next stage.
        return _conclude(task, searcher, first.with_status(Status.TIME), options)
    searcher.seconds += search.seconds
    task.may_flood = search.is_too_large
    if search.is_too_large and options.limits.max_states:  # The exact search would pass the caller's limit too.
        return _conclude(task, searcher, searcher.add_duration(first), options)
    if outcome is None:
        return None
    outcome = replace(outcome, hits=real.witnesses, covered=real.covered, reduced_after=real.states)
    return _conclude(task, searcher, searcher.add_duration(first._replace(outcome=outcome)), options)


def screen_flooding(task: Task, options: Options) -> None:
    """Drop the flooded types that would spoil a long search."""
    FloodedSearch(task.model, options.limits, task.agenda.flooding, is_repeatable=options.choice.is_repeatable).screen()


def search_exactly(task: Task, options: Options) -> FinishedSearch:
    """Search all real states."""
    assert task.paused is not None
    searcher, first = task.paused
    return _conclude(task, searcher, finish_search(searcher, first, options), options)


def find_witnesses(task: Task, options: Options) -> FinishedSearch:
    """Search a model whose safety is proved only for its witnesses and its coverage."""
    assert task.entry.is_proved
    unstarted = report_bad_initial_state(task.model)
    # A small cluster usually has all witnesses. If it lacks one, the coverage repeats this search in full.
    has_smaller = task.request.prover is not None and not task.is_small_cluster and task.agenda.tasks[0].entry.is_safe
    parts = task.count_assignments() * (BRIEF_WITNESS_DIVISOR if has_smaller else 1)
    return FinishedSearch(unstarted or search_witnesses(task.model, options, task.request.on_remark, parts))


def _may_flood(searcher: Searcher, options: Options) -> bool:
    model = searcher.model
    is_allowed = (
        options.choice.over_approximates
        and not find_native_option(options)
        and allows_flooding(searcher.get_limits(options))
    )
    return is_allowed and steps_commute(model) and can_flood(model) and choose_abstraction(model, options) is None


def _conclude(task: Task, searcher: Searcher, result: SearchResult, options: Options) -> FinishedSearch:
    if _needs_checkpoint(task, options) and result.outcome.status is Status.EXHAUSTED:
        wait_for_checks(options.run)
        _open_checkpoint(task, options).save(result._replace(resume_remarks=()))
    return FinishedSearch(describe_search(searcher, result, options))


def _needs_checkpoint(task: Task, options: Options) -> bool:
    """Return whether liveness checks follow, by when the checkpoint of the search itself is gone."""
    return options.checkpoint_directory is not None and bool(liveness_properties(task.model))


def _open_checkpoint(task: Task, options: Options) -> CacheEntry[SearchResult]:
    key = "safety search", task.model, options.choice, options.limits.max_depth
    return CacheEntry[SearchResult](options.run.cache if _needs_checkpoint(task, options) else NO_CACHE, key)
