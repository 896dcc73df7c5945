"""What `check` tries, in what order, and why it stops.

`run_check` plans one model for each configuration of a `check` declaration, decides each with the first of the
`STRATEGIES` that has a result, and combines the results. `ends_check` says when the remaining models are skipped.
`series` orders the work of several checks.
"""

from __future__ import annotations

import math
import time
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import partial
from types import MappingProxyType
from typing import Any

from oneleader.modelcheck.base.budgets import PROOF_INVARIANT_SECONDS
from oneleader.modelcheck.base.earlier_runs import is_reuse_enabled
from oneleader.modelcheck.base.outcome import Status
from oneleader.modelcheck.base.run import OutOfTimeError, RunContext
from oneleader.modelcheck.base.scheduler import Reason, Strategy, run_strategies
from oneleader.modelcheck.compilation_check.requests import request_constants_check
from oneleader.modelcheck.liveness.check import SMALL_SIZE, liveness_properties
from oneleader.modelcheck.native.compilation.precompile import allow_precompilation
from oneleader.modelcheck.search import no_compiler
from oneleader.modelcheck.search.background import BackgroundExplorer
from oneleader.modelcheck.search.combine import build_verdict
from oneleader.modelcheck.search.exploration import (
    RemarkCallback,
    report_bad_initial_state,
    report_unstarted,
    report_unstarted_liveness,
    search_liveness,
    search_safety,
)
from oneleader.modelcheck.search.lookahead import LARGE_SEARCH_STATES
from oneleader.modelcheck.search.models import build_models, describe_sizes, split_proof_invariants
from oneleader.modelcheck.search.options import EngineKind
from oneleader.modelcheck.search.options import Options as Options
from oneleader.modelcheck.search.resume import ExplorationCheckpoint
from oneleader.modelcheck.search.reuse import REUSE_REMARK, EarlierRun, is_reusable
from oneleader.modelcheck.search.verdict import Answer, Exploration, PythonLimit, Verdict
from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.source_check.pending import call_after_checks, defer_checks, is_deferring, wait_for_checks
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.protocol import Check, Protocol

DEFERRED_REASON = "the check ended before its liveness properties"


@dataclass
class _ModelTask:
    """A model to decide.

    Attributes:
        cpu_seconds: The budget of the safety search.
        later_models: The models that may be compiled in the background meanwhile.
        may_defer: Whether to leave the liveness properties of a large model for later.
        safety: The result of the safety search, once it has found that the safety properties hold.
    """

    model: Model
    options: Options
    cpu_seconds: float
    on_remark: RemarkCallback
    later_models: Sequence[Model]
    checkpoint: ExplorationCheckpoint
    earlier_run: EarlierRun | None
    background: BackgroundExplorer | None
    may_defer: bool
    safety: Exploration | None


def _load_checkpoint(task: _ModelTask, _: RunContext) -> Exploration | Reason:
    return task.checkpoint.found or Reason.INCONCLUSIVE


def _reuse_earlier_run(task: _ModelTask, _: RunContext) -> Exploration | Reason:
    accepts_proof = task.options.race is not None and task.safety is None
    if task.earlier_run is None or (exploration := task.earlier_run.load(accepts_proof=accepts_proof)) is None:
        return Reason.INCONCLUSIVE
    if task.safety is not None and exploration.is_indirect:  # It may lack witnesses that have been found since.
        return Reason.INCONCLUSIVE
    task.on_remark(REUSE_REMARK)
    return exploration


def _take_from_background(task: _ModelTask, run: RunContext) -> Exploration | Reason:
    assert task.background is not None
    return task.background.take(task.model, run) or Reason.INCONCLUSIVE


def _check_safety(task: _ModelTask, run: RunContext) -> Exploration | Reason:
    """Search with the engine that `engines` chooses. A large search switches to `adaptive_por`.

    If safety holds, the model is still undecided until its liveness properties are checked.
    """
    limit = run.within_cpu if task.options.distribution is None else run.within  # Remote workers cannot be measured.
    options = task.options.with_run(limit(task.cpu_seconds))
    try:
        exploration = report_bad_initial_state(task.model) or search_safety(task.model, options, task.on_remark)
    except OutOfTimeError:
        run.check()
        return report_unstarted(task.model, Status.TIME, run)
    if task.background is not None and _is_large_success(exploration):
        task.background.start()
    if exploration.answer is not Answer.HOLDS or not liveness_properties(task.model):
        return exploration
    if task.may_defer and max(task.model.sizes) > SMALL_SIZE and _is_large_success(exploration):
        return replace(exploration, answer=Answer.UNKNOWN, reason=DEFERRED_REASON, is_deferred=True)
    task.safety = exploration
    if options.on_large_search is not None and exploration.outcome and exploration.outcome.reduced_after is not None:
        options.on_large_search(task.model)  # Its liveness checks may take long.
    return Reason.INCONCLUSIVE


def _is_large_success(exploration: Exploration) -> bool:
    """Return whether an exploration suggests that the remaining models are needed, and are worth another process."""
    outcome = exploration.outcome
    if outcome is None or exploration.answer is not Answer.HOLDS or exploration.engine != "native":
        return False
    return exploration.is_proved or outcome.reduced_after is not None or outcome.states >= LARGE_SEARCH_STATES


def _check_liveness(task: _ModelTask, run: RunContext) -> Exploration | Reason:
    """Check each liveness property by a search. A `recovers` is also given to `Options.recovery_prover`."""
    assert task.safety is not None
    has_workers = task.background is not None and task.background.is_active  # They compile their own models.
    return search_liveness(task.safety, task.options.with_run(run), () if has_workers else task.later_models)


STRATEGIES: tuple[Strategy[_ModelTask, Exploration], ...] = (
    Strategy("reading the checkpoint", _load_checkpoint, applies=lambda task: task.checkpoint.found is not None),
    Strategy("looking for an earlier result", _reuse_earlier_run, applies=lambda task: task.earlier_run is not None),
    Strategy(
        "waiting for a worker",
        _take_from_background,
        applies=lambda task: task.background is not None and task.background.claim(task.model),
    ),
    Strategy("checking safety", _check_safety, applies=lambda task: task.safety is None),
    Strategy("checking liveness", _check_liveness),
)


def ends_check(exploration: Exploration, run: RunContext) -> bool:
    """Return whether the remaining models are skipped. After a limit of a single search, they are still checked."""
    return (
        exploration.answer is Answer.VIOLATED
        or exploration.is_interrupted
        or (exploration.answer is Answer.UNKNOWN and run.is_expired)
        or exploration.python_limit is PythonLimit.STATES
    )


def _ignore(_remark: str) -> None:
    pass


def run_check(
    protocol: Protocol,
    check: Check,
    options: Options,
    *,
    on_remark: RemarkCallback = _ignore,
    known: Mapping[int, Exploration] = MappingProxyType({}),
    reuse: bool = False,
    next_check: Check | None = None,
    background: BackgroundExplorer | None = None,
    decide: Callable[..., Exploration] | None = None,
    rank: Callable[[Model], tuple[int, ...]] = lambda _: (),
) -> Verdict:
    """Run a check. If it is interrupted, cancelled or out of time, return the verdict so far.

    Args:
        protocol: The spec to check.
        check: The configurations to explore.
        options: The limits and the run context, the engine, and overrides of the spec.
        on_remark: Called with each remark about the engine before a search starts.
        known: The results of an earlier run, by model index. These models are not explored again.
        reuse: Whether explorations that hold are stored in the cache directory, and taken from there.
        next_check: The check that the caller runs next, whose models may be compiled in the background.
        background: The workers that may have explored some of the models.
        decide: A replacement for `explore`.
        rank: The key by which to order the work. The verdict keeps the order of the declaration.

    Raises:
        SpecError: The check does not bound the spec, or is otherwise invalid for it.
        EngineUnavailableError: The requested engine cannot search a model.
        SourceMismatchError: A compiled model differs from the reference semantics.
    """
    models = plan_models(protocol, check, options)
    next_models: list[Model] = []
    if next_check is not None:
        with suppress(SpecError):  # The next check reports its own errors.
            next_models = plan_models(protocol, next_check, options)
    order = sorted(range(len(models)), key=lambda number: rank(models[number]))
    results: dict[int, Exploration] = {}
    start, threads = time.process_time(), options.limits.threads or options.run.jobs
    with defer_checks(options.run) as deferring, allow_precompilation(deferring) as run:
        for position, number in enumerate(order):
            python_states = options.python_states + no_compiler.count_python_states(results.values())
            unexplored = [models[later] for later in order[position + 1 :] if later not in known]
            results[number] = known.get(number) or (decide or explore)(
                models[number],
                replace(options.with_run(run), python_states=python_states),
                on_remark=on_remark,
                reuse=reuse,
                later_models=unexplored + next_models,
                background=background,
                proof_seconds=max(PROOF_INVARIANT_SECONDS * threads, 2 * (time.process_time() - start)),
            )
            if ends_check(results[number], run):
                break
        if any(result.is_safe for result in results.values()):
            request_constants_check(models, run, merges_orders=options.merges_orders)
        if results and not is_deferring(options.run) and _confirm(results[number], run) is not results[number]:
            results[number] = replace(results[number], stopped_after=Status.CANCELLED)  # It may have been announced.
    skipped = tuple(model for number, model in enumerate(models) if number not in results)
    return build_verdict(protocol, check.name, [results[number] for number in sorted(results)], skipped)


def _confirm(last: Exploration, run: RunContext) -> Exploration:
    """Wait for the compilation checks of the searches so far, unless the last one has made them unnecessary."""
    # A checkpoint of a liveness violation also says that safety holds, and a resumed run would not check that again.
    is_needed = last.answer is not Answer.VIOLATED or (last.is_safe and run.cache.is_active)
    try:
        if is_needed and not last.is_interrupted:
            wait_for_checks(run)
    except KeyboardInterrupt:
        return report_unstarted(last.model, Status.CANCELLED, run)
    return last


def recall_check(protocol: Protocol, check: Check, options: Options) -> tuple[Exploration, ...] | None:
    """Return the explorations of a check if all of them held in an earlier run, without searching. Raises SpecError."""
    if not is_reuse_enabled() or not is_reusable(options):
        return None
    models = plan_models(protocol, check, options)
    found = tuple(EarlierRun(model, options).load() for model in models)
    if None in found:
        return None
    request_constants_check(models, options.run, merges_orders=options.merges_orders)  # Each was stored on its own.
    return tuple(filter(None, found))


def rank_by_size(model: Model) -> tuple[bool, int]:
    """Return a key that sorts large clusters last. Small ones keep their order, which chooses the counterexample."""
    return model.for_proofs, max(*model.sizes, SMALL_SIZE)


def plan_models(protocol: Protocol, check: Check, options: Options) -> list[Model]:
    """Return the models of a check in the order in which they are explored. Raises SpecError."""
    models = build_models(protocol, check, options, merges_orders=options.merges_orders)
    if options.only is None:
        models = split_proof_invariants(models)
    if options.choice.engine is EngineKind.AUTO and not no_compiler.has_compiler():
        models = no_compiler.sort_by_size(models)
    return models


def explore(
    model: Model,
    options: Options,
    *,
    on_remark: RemarkCallback = _ignore,
    reuse: bool = False,
    later_models: Sequence[Model] = (),
    background: BackgroundExplorer | None = None,
    proof_seconds: float = math.inf,
    may_defer: bool = False,
    safety: Exploration | None = None,
) -> Exploration:
    """Decide one model, and save a final result. `proof_seconds` limits a model that only supports a proof.

    With `may_defer`, the result may lack the liveness checks. To add them, pass it as `safety` to another call.
    """
    task = _ModelTask(
        model=model,
        options=options,
        cpu_seconds=proof_seconds if model.for_proofs else math.inf,
        on_remark=on_remark,
        later_models=later_models,
        checkpoint=ExplorationCheckpoint(model, options),
        earlier_run=EarlierRun(model, options) if reuse and is_reusable(options) else None,
        background=background,
        may_defer=may_defer,
        safety=safety,
    )
    with defer_checks(options.run.labelled(describe_sizes(model))) as deferring, allow_precompilation(deferring) as run:
        try:
            result = run_strategies(STRATEGIES, task, run)
        except KeyboardInterrupt:
            return _report_stop(task, Status.CANCELLED, run)
        is_final = not run.is_expired
        if isinstance(result, Reason):  # The last strategy always has a result, so the time has run out before it.
            result, is_final = _report_stop(task, Status.TIME, run), False
        if run.cache.is_active or not is_deferring(options.run):
            result = _confirm(result, run)
        if is_final and not result.is_deferred:
            task.checkpoint.save(result)
            if task.earlier_run is not None:
                call_after_checks(partial(task.earlier_run.save, result), run)
    return result


def explore_within_cpu(seconds: float, model: Model, options: Options, **arguments: Any) -> Exploration:
    """Call `explore` with a CPU budget. Unlike a time limit, it is not part of the key of a stored result."""
    return explore(model, options.with_run(options.run.within_cpu(seconds)), **arguments)


def _report_stop(task: _ModelTask, status: Status, run: RunContext) -> Exploration:
    if task.safety is None:
        return report_unstarted(task.model, status, run)
    return report_unstarted_liveness(task.safety, status, run)
