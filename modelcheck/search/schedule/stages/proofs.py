"""Prove safety by induction, so that no model of a proved size needs a safety search or the random walks."""

from collections.abc import Callable, Iterable, Iterator
from dataclasses import replace
from functools import partial

from oneleader.modelcheck.base.budgets import SMALL_SIZE
from oneleader.modelcheck.base.jobs import has_free_core
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.search.options import Options
from oneleader.modelcheck.search.schedule.background_proof import ProverNews
from oneleader.modelcheck.search.schedule.evidence import Evidence, SafetyProof
from oneleader.modelcheck.search.schedule.tasks import Agenda, Task
from oneleader.modelcheck.semantics.model import Model


def is_provable(task: Task) -> bool:
    """Return whether the request accepts a proof instead of the safety search of this model."""
    is_worthwhile = not task.is_small_cluster or (max(task.model.sizes) == SMALL_SIZE and task.paused is not None)
    return task.request.prover is not None and is_worthwhile and not task.model.for_proofs


def list_unproved(agenda: Agenda) -> list[Model]:
    """Return the models whose safety is open, and that a proof may decide."""
    open_tasks = (task for task in agenda.tasks if not (task.entry.result or task.entry.is_proved))
    return [task.model for task in open_tasks if is_provable(task)]


def is_hard(agenda: Agenda) -> bool:
    """Return whether no exact search has decided a small cluster, so that a large one will need a proof."""
    results = (task.entry.result for task in agenda.tasks if task.is_small_cluster and task.paused is not None)
    return any(result is None or result.is_flooded for result in results)


def may_try_known_invariants(agenda: Agenda) -> bool:
    """Return whether a proof could save time, which it cannot if every search so far has been quick."""
    is_costly = any(task.is_costly for task in agenda.tasks)
    has_run = agenda.walks.within is not None or agenda.is_refuted_by_stall
    return is_costly and agenda.request.prover is not None and not has_run and bool(_list_subjects(agenda))


def _list_subjects(agenda: Agenda) -> list[Model]:
    walked = [] if agenda.walks.has_finished else agenda.list_unproved_walks()
    return [*list_unproved(agenda), *walked]


def start_known_invariants(agenda: Agenda, options: Options) -> tuple[()]:
    """Try the invariant of an earlier version of this spec, or that of a built-in spec, on another core."""
    _start(agenda, _list_subjects(agenda), options, may_search=False)
    return ()


def finish_known_invariants(agenda: Agenda, options: Options) -> Iterable[Evidence]:
    """Wait for that job. Without one, try the invariants now, when they delay no counterexample of the walks."""
    if agenda.proof.has_started:
        return agenda.interpret(agenda.proof.wait(options.run))
    return _prove(agenda, options, may_search=False)


def start_inference(agenda: Agenda, options: Options) -> tuple[()]:
    """Seek a new invariant on another core, beside the later stages."""
    _start(agenda, list_unproved(agenda), options, may_search=True)
    return ()


def may_infer(agenda: Agenda) -> bool:
    return not agenda.proof.has_searched and bool(list_unproved(agenda))


def infer(agenda: Agenda, options: Options) -> Iterable[Evidence]:
    return _prove(agenda, options, may_search=True)


def _start(agenda: Agenda, models: list[Model], options: Options, *, may_search: bool) -> None:
    if has_free_core(run := options.run.quiet()):
        attempt = partial(_ask_prover, agenda, models, may_search=may_search)
        agenda.proof.start(attempt, models, run, agenda.cleanup, may_search=may_search)


def _prove(agenda: Agenda, options: Options, *, may_search: bool) -> Iterable[Evidence]:
    options.run.report("proving safety")
    return agenda.interpret(_ask_prover(agenda, list_unproved(agenda), options.run.quiet(), may_search=may_search))


def _ask_prover(
    agenda: Agenda,
    models: list[Model],
    run: RunContext,
    on_solved: Callable[[], None] = lambda: None,
    *,
    may_search: bool,
) -> Iterator[ProverNews]:
    """Yield the proofs, and any violation that the request would also accept from an earlier command."""
    request, run = agenda.request, replace(run, pending=None)
    assert request.prover is not None
    for result in request.prover(models, run, may_search, on_solved):
        if isinstance(result, SafetyProof):
            yield result
        elif request.known_runs is not None:
            from oneleader.modelcheck.search.random_runs.known_runs import repeat_known_run  # Few requests need it.

            options = request.options.with_run(run.without_deadline())
            yield from filter(None, [repeat_known_run(request.protocol, request.protocol.checks, result, options)])
