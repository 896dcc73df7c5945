"""Look for a cluster that stalls with real timers, and decide when a strict request ends because of one."""

from __future__ import annotations

from dataclasses import replace

from oneleader.modelcheck.search.options import Options
from oneleader.modelcheck.search.tasks import Agenda

TIME_SHARE = 0.25
"""The most of the user's remaining time that the timely runs may take from the searches."""


def take_timely_runs(agenda: Agenda, options: Options) -> tuple[()]:
    """Note the results in `agenda.walks`. A dead end counts like a violation that the random walks have found."""
    from oneleader.modelcheck.search.timely_runs import iter_timely_results  # A safety violation does not need it.

    request, walks = agenda.request, agenda.walks
    assert request.timely is not None
    run = replace(options.run, pending=None).take_share(TIME_SHARE).within(options.limits.seconds or None)
    checks = request.timely.checks or request.checks
    for result, found in iter_timely_results(request.protocol, checks, request.timely, options.with_run(run)):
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
    walks.has_tested_timers = True
    return ()


def accept_stall(agenda: Agenda, _: Options) -> tuple[()]:
    """Let a stall decide a strict request, although a longer search might show that it is a violation."""
    agenda.walks.ends_at_stall = True
    return ()
