"""Decide one liveness property of a model, or look for a dead end without a search."""

from contextlib import suppress
from dataclasses import replace
from functools import partial

from oneleader.modelcheck.analysis.reductions import PARTIAL_ORDER
from oneleader.modelcheck.base import budgets
from oneleader.modelcheck.base.budgets import SMALL_SIZE
from oneleader.modelcheck.evidence.outcome import Status, raise_if_interrupted
from oneleader.modelcheck.liveness.check import (
    CheckpointSettings,
    check_liveness,
    has_deadline,
    is_plain_recovers,
)
from oneleader.modelcheck.liveness.models.model_preparation import select_leads_to_reductions
from oneleader.modelcheck.liveness.results import LivenessResult, Reason, StaysResult
from oneleader.modelcheck.liveness.searches.larger_arguments import allow_for_larger_arguments
from oneleader.modelcheck.liveness.searches.recovers import RecoveryProver, reject_lost_messages, try_proof
from oneleader.modelcheck.native.compilation.build import UNOPTIMISED
from oneleader.modelcheck.native.errors import NATIVE_ERRORS
from oneleader.modelcheck.search.options import EngineKind, Options
from oneleader.modelcheck.search.random_runs.dead_end_shortening import shorten_dead_end
from oneleader.modelcheck.search.random_runs.walk_plan import WalkScope, plan_timely_runs
from oneleader.modelcheck.search.reuse import recall_or_prove
from oneleader.modelcheck.search.safety.searcher import limit_memory
from oneleader.modelcheck.search.schedule.evidence import LivenessCheck
from oneleader.modelcheck.search.schedule.tasks import Task
from oneleader.spec.protocol import Property, PropertyKind

OPTIONAL_TIME_SHARE = 0.5


def check_or_test(task: Task, claim: Property, options: Options) -> LivenessCheck:
    """Call `check_property`. If a test is enough, it replaces a search that exceeds its budget of states.

    It also replaces one that takes half of the remaining time, so that a time limit does not change the answer.
    """
    if task.is_required(claim) or not _has_cheaper_test(task, claim):
        return check_property(task, claim, options)
    run = options.run.within(OPTIONAL_TIME_SHARE * options.run.seconds_left)
    limited = options.with_run(run).with_limits(max_graph_states=options.recovery_budget)
    search = check_property(task, claim, limited)
    stopped = search.result.stopped
    if stopped not in (Status.DEPTH, Status.MEMORY, Status.TIME) or options.run.is_expired:
        return search
    if is_plain_recovers(claim):
        tested = _sample(task, claim, options, finds_needs=True)
    elif has_deadline(claim):
        tested = _test_deadline(task, claim, options)
    elif claim.kind is PropertyKind.LEADS_TO:
        tested = _test_first_states(task, claim, options)
    else:
        tested = _test_with_realistic_timing(task, claim, options)
    if tested is None or tested.stopped is not None:
        return check_property(task, claim, options)
    return LivenessCheck(task.model, replace(tested, stopped_later=None if stopped is Status.DEPTH else stopped))


def _has_cheaper_test(task: Task, claim: Property) -> bool:
    """Return whether a property has both a search and a test.

    Without clocks, a deadline has only the test. With them, that of a `leads_to` has only a search without faults.
    """
    if claim.kind is PropertyKind.LEADS_TO:
        return not has_deadline(claim) and task.request.options.choice.engine is not EngineKind.PYTHON
    return not has_deadline(claim) or task.model.protocol.timing is not None


def _test_first_states(task: Task, claim: Property, options: Options) -> LivenessResult | None:
    from oneleader.modelcheck.liveness.searches.leads_to import search_first_states  # NumPy is slow to import.

    limits = replace(limit_memory(options.limits), run=options.run.labelled(claim.name))
    result = search_first_states(task.model, claim, limits, select_leads_to_reductions(options.choice.reductions))
    if result is None:
        return None
    raise_if_interrupted(result.stopped)
    return allow_for_larger_arguments(task.model, result)


def _test_deadline(task: Task, claim: Property, options: Options) -> LivenessResult | None:
    from oneleader.modelcheck.liveness.timely.deadlines import find_missed_deadline  # It is slow to import.

    result, _ = find_missed_deadline(task.model, claim, budgets.DEADLINE_STEPS, options.run.check)
    return result if result.is_tested or result.is_violated else None


def _test_with_realistic_timing(task: Task, claim: Property, options: Options) -> LivenessResult | None:
    """Return a tested result if the timely runs of this size find nothing. Only a search can classify a finding."""
    from oneleader.modelcheck.search.random_runs.timely_runs import iter_timely_results  # It is slow to import.

    request, selected = task.request, replace(options, only=frozenset({claim.name}))
    targets = plan_timely_runs(request.protocol, request.checks, WalkScope((task.model.sizes,)), selected)
    results = [result for result, _ in iter_timely_results(request.protocol, targets, selected)]
    has_passed = results and all(result.trace is None and not result.has_runtime_error for result in results)
    return StaysResult(claim, Reason.TESTED_WITH_TIMING, engine="python") if has_passed else None


def check_property(task: Task, claim: Property, options: Options) -> LivenessCheck:
    """Search the state graph of a property. A `recovers` may be proved instead, or tested if its graph is too large."""
    model, directory = task.model, options.checkpoint_directory
    remarks: list[str] = []
    (result,) = check_liveness(
        model,
        limit_memory(options.limits),
        options.choice.reductions,
        native=options.choice.engine is not EngineKind.PYTHON,
        checkpoints=None if directory is None else CheckpointSettings(directory, remarks.append),
        claims=[claim],
        prover=_choose_prover(options),
        is_large=task.has_many_states,
        may_reduce=_may_reduce(task, options),
        # A test can miss a rare dead end, so a small cluster is searched in full.
        recovery_budget=options.recovery_budget if max(model.sizes) > SMALL_SIZE else 0,
        may_abstract=_may_abstract(task, options),
    )
    if task.request.checks and result.reason in (Reason.PREMISE_NEVER_TRUE, Reason.PREMISE_BEYOND_BOUNDS):
        # Another size or another value of a constant may make it true, so the coverage of the whole check decides.
        result = replace(result, reason=Reason.PREMISE_LEFT_TO_CHECK)
    return LivenessCheck(model, result, tuple(remarks))


def prove_recovery(task: Task, claim: Property, options: Options) -> LivenessCheck | None:
    """Try the proof of a `recovers`, which needs no compiler."""
    prover = _choose_prover(options)
    result = None if prover is None else try_proof(task.model, claim, prover)
    return None if result is None else LivenessCheck(task.model, result)


def sample_recovery(task: Task, claim: Property, options: Options) -> LivenessCheck | None:
    """Look for a dead end among random states. Finding none is no evidence for a question that a search can decide."""
    result = _sample(task, claim, options, finds_needs=False)
    return LivenessCheck(task.model, result) if result is not None and result.is_violated else None


def _sample(task: Task, claim: Property, options: Options, *, finds_needs: bool) -> LivenessResult | None:
    from oneleader.modelcheck.liveness.searches.sampled_recovers import sample_recovers  # NumPy is slow to import.

    run = options.run.labelled(claim.name).limit_optimization(UNOPTIMISED)  # Optimizing takes longer than the test.
    with suppress(*NATIVE_ERRORS):
        if (result := sample_recovers(task.model, claim, run, finds_needs=finds_needs)) is not None:
            if (result := reject_lost_messages(result)).is_violated:
                return shorten_dead_end(task.model, result, options, task.request.options.run)
            raise_if_interrupted(result.stopped)
            return result
    return None


def _may_abstract(task: Task, options: Options) -> bool:
    """Return whether a `stays` is first tried with fewer clocks. A report has the exact counts of a small cluster."""
    is_exact = options.choice.is_repeatable and sum(task.model.sizes) <= SMALL_SIZE and not task.model.given
    return options.choice.over_approximates and not is_exact


def _may_reduce(task: Task, options: Options) -> bool:
    """Return whether a `recovers` is first tried on the local states that partial-order reduction finds."""
    safety, choice = task.entry.result, options.choice
    if safety is not None and (PARTIAL_ORDER in safety.reductions or safety.is_proved):
        return True
    # A plain safety search may just finish, although the graph of the recovery is far larger.
    return (
        task.has_many_states
        and choice.over_approximates
        and not choice.is_repeatable
        and options.limits.max_depth is None
    )


def _choose_prover(options: Options) -> RecoveryProver | None:
    # A proof assumes the safety properties, which hash compaction verifies only with high probability.
    if options.recovery_prover is None or options.choice.fingerprints is not None:
        return None
    return partial(recall_or_prove, options.recovery_prover, options.run.quiet())
