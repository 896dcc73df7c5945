"""Shorten a counterexample that did not come from a breadth-first search, within a budget of states.

A brief breadth-first search may find the shortest one. Otherwise, the known run is edited.
"""

from collections.abc import Callable
from dataclasses import replace
from typing import NamedTuple

from oneleader.modelcheck.base.run import STOP_ERRORS, RunContext
from oneleader.modelcheck.evidence.outcome import Hit, Outcome, Status, Watch
from oneleader.modelcheck.traces.shrink import Shrinker
from oneleader.modelcheck.traces.trace import Trace


class TracedOutcome(NamedTuple):
    """An outcome, and the run of its first violation if that is known."""

    outcome: Outcome
    trace: Trace | None


def shorten_counterexample(
    outcome: Outcome, trace: Trace, search: Callable[[], TracedOutcome], run: RunContext, steps: int = 0
) -> TracedOutcome:
    """Return the result of the breadth-first `search` if it finds a violation, or else `outcome` with an edited run.

    `steps` is the budget of the edits, or 0 for the default.
    If Ctrl-C or one of the user's limits ends the work, the result has that status and the best run so far.
    """
    hit, status = outcome.violations[0], outcome.status
    shrinker = Shrinker(trace, hit.checked, steps)
    min_length = 0
    try:
        if status is Status.VIOLATION:
            plain, shortest = search()
            if shortest is not None:
                return TracedOutcome(plain, shortest)
            if plain.status is Status.DEPTH:
                min_length = plain.depth + 1
            elif plain.status is not Status.EXHAUSTED:  # Hash compaction can miss the violation.
                status = plain.status
        shrinker.shrink(run.check)
    except STOP_ERRORS as error:
        status = status if status is Status.CANCELLED else Status.from_error(error)
    trace = shrinker.get_trace()
    hit = replace(hit, length=len(trace), is_shortest=len(trace) == min_length)
    return TracedOutcome(replace(outcome, status=status, hits=(*outcome.witnesses, hit)), trace)


def announce_violation(watch: Watch | None, hit: Hit) -> Watch | None:
    """Return a callback whose progress says that a violation is already known."""
    about = f"{hit.checked.name} (violated; looking for a shorter run)"
    return None if watch is None else lambda progress: watch(replace(progress, about=about))


def recover_trace(outcome: Outcome, reconstruct: Callable[[Hit], Trace | None]) -> TracedOutcome:
    """Reconstruct the run of the first violation, if there is one. Ctrl-C loses at most that run."""
    try:
        return TracedOutcome(outcome, reconstruct(outcome.violations[0]) if outcome.violations else None)
    except KeyboardInterrupt:
        return TracedOutcome(replace(outcome, status=Status.CANCELLED), None)
