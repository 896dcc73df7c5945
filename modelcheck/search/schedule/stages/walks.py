"""Take the default random walks, and turn their violation into a counterexample of a check."""

from collections.abc import Iterator
from dataclasses import replace

from oneleader.modelcheck.analysis.reductions import steps_commute
from oneleader.modelcheck.base.budgets import SMALL_SIZE, UNREDUCED_SHORTENING_FACTOR
from oneleader.modelcheck.base.run import OutOfTimeError
from oneleader.modelcheck.evidence.outcome import raise_if_interrupted
from oneleader.modelcheck.native.states.state_layout import Layout
from oneleader.modelcheck.search.options import Options
from oneleader.modelcheck.search.random_runs.dead_end_shortening import shorten_dead_end
from oneleader.modelcheck.search.random_runs.walks import WalkViolation, find_walk_violation
from oneleader.modelcheck.search.safety.exploration import search_safety
from oneleader.modelcheck.search.schedule.evidence import FinishedSearch
from oneleader.modelcheck.search.schedule.tasks import Agenda
from oneleader.modelcheck.search.verdict import Exploration
from oneleader.modelcheck.semantics.properties import FAILURE

LARGE_CLUSTER_DEPTH = 12
"""A brief search of a large cluster rarely gets deeper, so it would only delay a longer run."""
PROOF_HEAD_START_SECONDS = 1.0
"""By then, most proofs from a known invariant have either failed, or made the walks unnecessary."""
TIME_SHARE = 0.25
"""The most of the user's remaining time that the walks may take from the searches."""


def take_walks(agenda: Agenda, options: Options) -> tuple[()]:
    """Walk within and beyond the bounds, unless a proof covers that, and note the findings in `agenda.walks`."""
    request, walks = agenda.request, agenda.walks
    assert request.walks is not None
    agenda.proof.give_head_start(PROOF_HEAD_START_SECONDS, options.run)
    agenda.take_proofs()
    is_proved = agenda.proof.watch(agenda.list_unproved_walks())
    share = TIME_SHARE if any(entry.is_open for entry in agenda.record.entries) else 1.0
    run = replace(options.run, pending=None).take_share(share).within(options.limits.seconds or None)
    safe = [entry.model for entry in agenda.record.entries if entry.is_safe]
    safe += filter(agenda.record.is_proved, agenda.walk_models)
    scope = request.walks
    if agenda.is_refuted_by_stall:  # Each further model would keep the user waiting for the compiler.
        scope = replace(scope, sizes=(walks.stalls[-1].trace.model.sizes,))
    try:
        found = find_walk_violation(
            request.protocol,
            scope.checks or request.checks,
            scope,
            options.with_run(run.unless(is_proved)),
            safe,
            walks.failures.append,
            walks.tested.append,
        )
    except OutOfTimeError:
        if not is_proved():
            raise
        found = None
    walks.has_finished = True
    if found is not None:
        agenda.note_violation(found)
        raise_if_interrupted(found.outcome.status)
    return ()


def take_known_runs(agenda: Agenda, options: Options, *, is_last_resort: bool) -> tuple[()]:
    """Treat the first stored violation that the request allows like a finding of the walks or the timely runs.

    A run that cannot move to other bounds, such as a cycle, is the last resort, because a search may find its own.
    """
    from oneleader.modelcheck.search.random_runs import known_runs  # Few requests need it.

    request, walks = agenda.request, agenda.walks
    assert request.known_runs is not None
    take = known_runs.accept_known_run if is_last_resort else known_runs.repeat_known_run
    checks = request.protocol.checks or request.checks
    taken = (take(request.protocol, checks, trace, options) for trace in request.known_runs())
    if (found := next(filter(None, taken), None)) is None:
        return ()
    assert found.trace.violation is not None
    request.on_remark(f"the run that violates {found.property_name} comes from an earlier command")
    if not found.trace.violation.is_stall:
        agenda.note_violation(found)
    elif not any(stall.trace.violation and not stall.trace.violation.excuses for stall in walks.stalls):
        walks.stalls.append(found)
        walks.ends_at_stall = True
        request.on_stall(found)
    return ()


def describe_known_runs(agenda: Agenda) -> str:
    walks = agenda.walks
    return "violated" if walks.within or walks.beyond or walks.ends_at_stall else "nothing found"


def describe_findings(agenda: Agenda, *, is_timely: bool = False) -> str:
    """Return what the walks, or else the timely runs, have found so far, for the log."""
    walks = agenda.walks
    met = {FAILURE for result in walks.timely if result.has_runtime_error and is_timely}
    for found, result in ((walks.within, "violated"), (walks.beyond, "violated beyond the bounds")):
        if found is not None and is_timely == (not found.outcome.violations or found.property_name in met):
            return result
    return "stall" if is_timely and walks.stalls else "nothing found"


def shorten_run(agenda: Agenda, options: Options) -> Iterator[FinishedSearch]:
    """Yield the result of a brief breadth-first search if that finds a violation too, or else that of the walks."""
    found = agenda.walks.within
    assert found is not None
    if found.dead_end is not None:
        model, shortest = found.trace.model, found.dead_end
        if not _has_too_many_states(sum(model.sizes), agenda):
            shortest = shorten_dead_end(model, shortest, options, agenda.request.options.run)
        yield FinishedSearch(found.to_exploration(options, shortest))
        return
    if max(found.trace.model.sizes) <= SMALL_SIZE or len(found.trace) <= LARGE_CLUSTER_DEPTH:
        brief = _search_briefly(found, agenda, options)
        if brief.trace is not None:
            yield FinishedSearch(brief)
            return
        raise_if_interrupted(brief)
    yield FinishedSearch(found.to_exploration(options))


def _has_too_many_states(processes: int, agenda: Agenda) -> bool:
    """Return whether even the reduced safety search of no more processes has outgrown its brief attempt."""
    tasks = (task for task in agenda.tasks if sum(task.model.sizes) <= processes)
    return any(task.paused is not None and task.may_flood and task.entry.result is None for task in tasks)


def _search_briefly(found: WalkViolation, agenda: Agenda, options: Options) -> Exploration:
    model, choice = found.trace.model, replace(options.choice, reduced_after=None)
    words = choice.shortening_words * (1 if steps_commute(model) else UNREDUCED_SHORTENING_FACTOR)
    states = 1 + words // Layout(model, frozenset()).words
    plain = replace(options, choice=choice, checkpoint_directory=None, distribution=None)
    run = options.run.labelled(f"{found.property_name} (violated; looking for a shorter run)")
    return search_safety(model, plain.with_limits(max_states=states, run=run), agenda.request.on_remark)
