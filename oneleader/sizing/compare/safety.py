"""Check the safety of one size with fewer states than a search of all of them needs."""

from collections.abc import Iterator
from dataclasses import replace
from itertools import count, takewhile

from oneleader.modelcheck.analysis.lower_bounds import lower_bounds
from oneleader.modelcheck.analysis.reductions import steps_commute
from oneleader.modelcheck.base import budgets
from oneleader.modelcheck.base.budgets import CHECK_THRESHOLD_STATES
from oneleader.modelcheck.base.store.earlier_runs import is_reuse_enabled
from oneleader.modelcheck.compilation_check.requests import request_constants_check
from oneleader.modelcheck.decide.inquiry import decide
from oneleader.modelcheck.decide.request import Request
from oneleader.modelcheck.decide.search_plans import CHEAP_SEARCH
from oneleader.modelcheck.decide.single_models import explore_in_row
from oneleader.modelcheck.evidence.outcome import Status, raise_if_interrupted
from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.proof.search.recovery.entry_point import ScheduleProver
from oneleader.modelcheck.search.models import describe_bounds, describe_sizes
from oneleader.modelcheck.search.options import EngineOptions, Options, build_default_options
from oneleader.modelcheck.search.questions import plan_models
from oneleader.modelcheck.search.random_runs.walk_plan import WalkScope
from oneleader.modelcheck.search.verdict import Exploration
from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.semantics.properties import drop_liveness
from oneleader.modelcheck.traces.trace import Trace
from oneleader.sizing.compare.check_results import (
    Facts,
    Figures,
    SafetyScope,
    build_size_models,
    find_figures,
    find_safety,
    state_safety,
    state_unknown,
    state_violation,
)
from oneleader.spec.configuration import format_restrictions
from oneleader.spec.protocol import Check, Protocol, Row


def add_safety(
    facts: Facts,
    protocol: Protocol,
    row: Row,
    sizes: tuple[int, ...],
    options: Options,
    widest: SafetyScope | None,
    *,
    floods: bool = False,
) -> Facts:
    """Return the facts with the widest scope in which a reduced search finishes, or with a violation that it finds.

    Nothing beyond the `widest` scope is tried. Without one, the lowest bounds suffice.

    Raises:
        KeyboardInterrupt: A search was interrupted.
    """
    row = replace(row, sizes=(sizes,))
    choice = EngineOptions(reduced_after=CHECK_THRESHOLD_STATES, over_approximates=floods)
    reducing = replace(options, choice=choice, checkpoint_directory=None)
    if widest is None or widest.steps is None:
        for lower in _list_rising_rows(protocol, row):
            searches = _search(protocol, lower, reducing, must_finish=True)
            if searches[-1].outcome is None and lower != row:
                continue  # The initial state exceeds these bounds.
            if searches[-1].answer is Answer.UNKNOWN:
                break
            if searches[-1].answer is Answer.VIOLATED:
                return _report_violation(facts, searches[-1])
            scope = SafetyScope("" if lower == row else _describe_lower_row(protocol, row, searches[0].model))
            facts += state_safety(protocol, sizes, scope)
            if widest in (None, scope):
                break
    if find_safety(facts) is not None:
        return facts
    return _check_short_runs(facts, protocol, row, reducing)


def add_lowest_safety(facts: Facts, protocol: Protocol, row: Row, sizes: tuple[int, ...], options: Options) -> Facts:
    """Call `add_safety` for only the first bounds in which a search finishes."""
    return add_safety(facts, protocol, row, sizes, options, None, floods=True)


def _check_short_runs(facts: Facts, protocol: Protocol, row: Row, options: Options) -> Facts:
    plain = replace(options, choice=EngineOptions(reduced_after=None))
    searches = _search(protocol, row, plain, must_finish=False)
    if searches[-1].answer is Answer.VIOLATED:
        return _report_violation(facts, searches[-1])
    steps = min((_count_checked_steps(search) for search in searches if search.answer is Answer.UNKNOWN), default=None)
    return facts if steps == 0 else facts + state_safety(protocol, row.sizes[0], SafetyScope(steps=steps))


def search_briefly(protocol: Protocol, row: Row, sizes: tuple[int, ...], options: Options) -> Facts:
    """Search the first states of the models of `check_size`, which can then reuse their compilation.

    The result is only about safety. Raises like `add_safety`.
    """
    models = build_size_models(protocol, row, sizes, options)
    options = replace(options, choice=replace(options.choice, reduced_after=None), checkpoint_directory=None)
    options = options.with_limits(
        max_states=max(budgets.BRIEF_COMPARISON_STATES // len(models), budgets.MIN_COMPARISON_STATES)
    )
    searches = []
    for model in models:
        searches.append(last := explore_in_row(protocol, model, row, options, asks_liveness=False))
        raise_if_interrupted(last)
        if last.answer is Answer.VIOLATED:
            return (state_violation(last, Figures(engine=last.engine)),)
    steps = min((_count_checked_steps(search) for search in searches if not search.is_safe), default=None)
    if steps is None:
        request_constants_check(models, options.run)
    result = state_unknown(protocol, sizes, Figures(is_whole=steps is None, engine=searches[0].engine))
    return (result,) if steps == 0 else (result, *state_safety(protocol, sizes, SafetyScope(steps=steps)))


def refute(protocol: Protocol, row: Row, options: Options) -> tuple[Trace | None, bool]:
    """Run the cheap search for the one size of a row. Return a run that violates safety, and whether the row has none.

    Raises KeyboardInterrupt.
    """
    default = build_default_options(ScheduleProver(), options.limits.threads)
    request = Request(
        protocol,
        (Check("compare", (row,)),),
        replace(default, network=protocol.network).with_limits(memory_bytes=options.limits.memory_bytes),
        walks=WalkScope(row.sizes, checks=protocol.checks),
        asks_liveness=False,
        model_seconds=budgets.COMPARISON_REFUTATION_SECONDS,
    )
    inquiry = decide(request, CHEAP_SEARCH, options.run.quiet())
    raise_if_interrupted(inquiry)
    trace = next((fact.run for fact in inquiry.ledger.violations if fact.run is not None), None)
    return trace, trace is None and not protocol.timed and inquiry.has_searched_safety


def try_other_founders(facts: Facts, protocol: Protocol, row: Row, sizes: tuple[int, ...], options: Options) -> Facts:
    """Look briefly for a violation with each other number of founders in the checks. Raises like `add_safety`."""
    others = {own.founders: own for check in reversed(protocol.checks) for own in reversed(check.rows)}
    for own in (own for founders, own in others.items() if founders != row.founders):
        plain = replace(options, checkpoint_directory=None)
        last = _search(protocol, replace(own, sizes=(sizes,)), plain, must_finish=False)[-1]
        if last.answer is Answer.VIOLATED:
            return _report_violation(facts, replace(last, reason=f"{last.reason}, with {describe_sizes(last.model)}"))
    return facts


def find_searched_row(protocol: Protocol, row: Row, scope: SafetyScope) -> Row:
    """Return the bounds within which `add_safety` has reached a scope. The `row` must have one size."""
    for lower in _list_rising_rows(protocol, row) if scope.lower_bounds else ():
        models = plan_models(drop_liveness(protocol), Check("compare", (lower,)), Options())
        if any(_describe_lower_row(protocol, row, model) == scope.lower_bounds for model in models):
            return lower
    return row


def _describe_lower_row(protocol: Protocol, row: Row, model: Model) -> str:
    return ", ".join((describe_bounds(model), *format_restrictions(protocol, replace(row, bounds=(), channel=None))))


def _list_rising_rows(protocol: Protocol, row: Row) -> Iterator[Row]:
    """Yield the row with its numbers capped at 1, 2 and so on."""
    lowered = (lower_bounds(protocol, row, limit) for limit in count(1))
    yield from takewhile(lambda lower: lower != row, lowered)
    yield row


def _search(protocol: Protocol, row: Row, options: Options, *, must_finish: bool) -> list[Exploration]:
    """Search a row for safety, up to the first violation or, if its models `must_finish`, the first that does not."""
    planned = plan_models(drop_liveness(protocol), Check("compare", (row,)), options)
    models = [model for model in planned if not model.for_proofs]
    states = budgets.COMPARISON_STATES * (
        budgets.UNREDUCED_COMPARISON_FACTOR if must_finish and not steps_commute(models[0]) else 1
    )
    options = options.with_limits(max_states=max(states // len(models), budgets.MIN_COMPARISON_STATES))
    # The limit on states already bounds the search for the shortest run.
    options = replace(options, choice=replace(options.choice, shortening_words=0))
    searches = []
    for model in models:
        searches.append(explore_in_row(protocol, model, row, options, reuse=is_reuse_enabled()))
        raise_if_interrupted(searches[-1])
        if searches[-1].answer is Answer.VIOLATED or (must_finish and searches[-1].answer is Answer.UNKNOWN):
            break
    else:
        request_constants_check(models, options.run)
    return searches


def _count_checked_steps(search: Exploration) -> int:
    """Return the length up to which an unfinished breadth-first search has checked every run."""
    outcome = search.outcome
    return outcome.depth if outcome is not None and outcome.status is Status.DEPTH else 0


def _report_violation(facts: Facts, search: Exploration) -> Facts:
    """Return only the violation of safety, which keeps the figures of the earlier search."""
    return (state_violation(search, find_figures(facts)),)
