"""Look for a cluster that stalls with real timers, and decide when a strict request ends because of one."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import replace
from itertools import dropwhile, takewhile

from oneleader.modelcheck.base.budgets import SMALL_SIZE
from oneleader.modelcheck.search.options import Options
from oneleader.modelcheck.search.tasks import Agenda
from oneleader.modelcheck.search.walk_plan import WalkTarget, plan_timely_runs

TIME_SHARE = 0.15
"""The most of the user's remaining time that each pass may take from the searches."""


def run_small_clusters(agenda: Agenda, options: Options) -> tuple[()]:
    return _run(takewhile(_is_small, _plan(agenda, options)), agenda, options)


def run_large_clusters(agenda: Agenda, options: Options) -> tuple[()]:
    return _run(dropwhile(_is_small, _plan(agenda, options)), agenda, options)


def _is_small(target: WalkTarget) -> bool:
    return max(target.model.sizes) <= SMALL_SIZE


def _plan(agenda: Agenda, options: Options) -> Iterator[WalkTarget]:
    request = agenda.request
    assert request.timely is not None
    return plan_timely_runs(request.protocol, request.timely.checks or request.checks, request.timely, options)


def _run(targets: Iterable[WalkTarget], agenda: Agenda, options: Options) -> tuple[()]:
    """Note the results in `agenda.walks`. A dead end counts like a violation that the random walks have found."""
    from oneleader.modelcheck.search.timely_runs import iter_timely_results  # A quick violation does not need it.

    request, walks = agenda.request, agenda.walks
    run = replace(options.run, pending=None).take_share(TIME_SHARE).within(options.limits.seconds or None)
    stalled = [stall.property_name for stall in walks.stalls]
    for result, found in iter_timely_results(request.protocol, targets, options.with_run(run), stalled):
        if found is None or result.is_stall:
            walks.timely.append(result)
        if found is not None and result.is_stall:
            walks.stalls.append(found)
            request.on_stall(found)
            # Any other stall may be a violation, which the cheap searches should get a chance to show.
            walks.ends_at_stall |= result.has_untimely_escape
        elif found is not None:
            agenda.note_violation(found)
        if request.is_strict and walks.ends_at_stall:
            break
    walks.timely_passes += 1
    return ()


def accept_stall(agenda: Agenda, _: Options) -> tuple[()]:
    """Let a stall decide a strict request, although a longer search might show that it is a violation."""
    agenda.walks.ends_at_stall = True
    return ()
