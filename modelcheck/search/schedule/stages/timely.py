"""Look for a cluster that stalls or misses a deadline with realistic timing, and decide when a stall ends a request."""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from itertools import dropwhile, takewhile

from oneleader.modelcheck.base import budgets
from oneleader.modelcheck.base.budgets import SMALL_SIZE
from oneleader.modelcheck.base.run import OutOfTimeError, RunContext
from oneleader.modelcheck.liveness.check import has_deadline
from oneleader.modelcheck.liveness.results import TimelyResult
from oneleader.modelcheck.search.options import Options
from oneleader.modelcheck.search.random_runs.walk_plan import (
    WalkTarget,
    plan_timely_runs,
    plan_walks,
    spread_assignments,
)
from oneleader.modelcheck.search.safety.exploration import report_bad_initial_state
from oneleader.modelcheck.search.schedule.evidence import FinishedSearch
from oneleader.modelcheck.search.schedule.tasks import Agenda
from oneleader.modelcheck.semantics.model import Model

TIME_SHARE = 0.15
"""The most of the user's remaining time that each pass may take while a search is still open."""
UNFINISHED = "the test with realistic timing has spent its budget"


def run_small_clusters(agenda: Agenda, options: Options) -> Sequence[FinishedSearch]:
    return _run_pass(takewhile(_is_small, _plan(agenda, options)), agenda, options, is_small=True)


def run_large_clusters(agenda: Agenda, options: Options) -> Sequence[FinishedSearch]:
    return _run_pass(dropwhile(_is_small, _plan(agenda, options)), agenda, options, is_small=False)


def _run_pass(
    targets: Iterable[WalkTarget], agenda: Agenda, options: Options, *, is_small: bool
) -> Sequence[FinishedSearch]:
    """Run a pass, or repeat one that a time limit has cut short. Its earlier results remain only if they have a run."""
    walks = agenda.walks
    walks.timely[:] = (item for item in walks.timely if item.trace is not None or _is_small(item) != is_small)
    try:
        violated = _test_deadlines(agenda, options, is_small=is_small) or _run(targets, agenda, options)
        if not violated:
            _seek_runtime_error(agenda, options, is_small=is_small)
    except OutOfTimeError:
        if options.run.cpu_seconds_left <= 0:  # It would have ended here without a time limit too.
            walks.timely_passes.add(is_small)
            walks.failures.append(UNFINISHED)
        raise
    walks.timely_passes.add(is_small)
    if is_small:  # A repeated pass comes after that of the large clusters.
        walks.timely.sort(key=_is_small, reverse=True)
    return violated


def _is_small(item: WalkTarget | TimelyResult) -> bool:
    return max(item.model.sizes) <= SMALL_SIZE


def _plan(agenda: Agenda, options: Options) -> Iterator[WalkTarget]:
    request = agenda.request
    assert request.timely is not None
    return plan_timely_runs(request.protocol, request.timely.checks or request.checks, request.timely, options)


def _limit(agenda: Agenda, options: Options) -> RunContext:
    """Return the limits of a pass. A strict verdict is unknown unless it finishes, so it gets the whole CPU budget."""
    run = replace(options.run, pending=None)
    if not agenda.request.is_strict:
        run = run.take_share(TIME_SHARE)
    elif any(entry.is_open for entry in agenda.record.entries):
        run = run.within(TIME_SHARE * run.seconds_left)
    return run.within(options.limits.seconds or None)


def _test_deadlines(agenda: Agenda, options: Options, *, is_small: bool) -> list[FinishedSearch]:
    """Test each deadline in the largest of its small or large clusters, within their bounds, and return a violation."""
    groups: dict[str, list[Model]] = {}
    for entry in agenda.record.entries:
        if (max(entry.model.sizes) <= SMALL_SIZE) == is_small:
            for claim in filter(has_deadline, entry.claims):
                groups.setdefault(claim.name, []).append(entry.model)
    if not groups:
        return []
    from oneleader.modelcheck.search.random_runs.timely_runs import measure_deadline

    run = _limit(agenda, options)
    for name, group in groups.items():
        sizes = max((model.sizes for model in group), key=sum)
        models = spread_assignments([model for model in group if model.sizes == sizes])
        for model in (model for model in models if report_bad_initial_state(model) is None):
            claim = next(claim for claim in model.protocol.properties if claim.name == name)
            times, violated = measure_deadline(model, claim, budgets.DEADLINE_STEPS // len(models), run)
            if violated is not None:
                return [FinishedSearch(violated)]
            agenda.walks.timely.append(times)
    return []


def _run(targets: Iterable[WalkTarget], agenda: Agenda, options: Options) -> tuple[()]:
    """Note the results in `agenda.walks`. A dead end counts like a violation that the random walks have found."""
    from oneleader.modelcheck.search.random_runs.timely_runs import (
        iter_timely_results,  # A quick violation does not need it.
    )

    request, walks = agenda.request, agenda.walks
    run = _limit(agenda, options)
    for result, found in iter_timely_results(request.protocol, targets, options.with_run(run), walks.timely):
        if found is None or result.is_stall:
            walks.timely.append(result)
        if found is not None and result.is_stall:
            walks.stalls.append(found)
            request.on_stall(found)
            # Any other stall may be a violation, which the cheap searches should get a chance to show.
            walks.ends_at_stall |= result.has_untimely_escape and result.fails_strictly
        elif found is not None:
            agenda.note_violation(found)
        if request.is_strict and walks.ends_at_stall:
            break
    request.on_timely(walks.timely)
    return ()


def _seek_runtime_error(agenda: Agenda, options: Options, *, is_small: bool) -> None:
    """Look for the run of an error that the timely runs have met. They last longer than any walk within bounds."""
    request, walks = agenda.request, agenda.walks
    failed = [result for result in walks.timely if result.has_runtime_error and _is_small(result) == is_small]
    if not failed:
        return
    from oneleader.modelcheck.search.random_runs.late_errors import find_late_error

    run, models = _limit(agenda, options), [result.model for result in failed]
    targets = [target for target in _plan(agenda, options) if target.model in models]
    if any(has_deadline(result.claim) for result in failed):  # The model of that test has no raised bounds.
        assert request.timely is not None
        walked = plan_walks(request.protocol, request.timely.checks or request.checks, request.timely, options)
        targets += (target for target in walked if _is_small(target) == is_small)
    for target in targets:
        if walks.within is not None or walks.beyond is not None or walks.ends_at_stall:
            return
        if (found := find_late_error(request.protocol, target, run.check)) is not None:
            agenda.note_violation(found)


def accept_stall(agenda: Agenda, _: Options) -> tuple[()]:
    """Let a stall decide a strict request, although a longer search might show that it is a violation."""
    agenda.walks.ends_at_stall = True
    return ()
