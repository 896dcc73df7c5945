"""Look for a violation with the model checker, under the assumptions of a proof and with its sizes."""

from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import replace
from typing import TYPE_CHECKING

from oneleader.modelcheck.base import budgets
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.decide import derived_checks
from oneleader.modelcheck.decide.inquiry import decide
from oneleader.modelcheck.decide.known_proofs import recall_proofs
from oneleader.modelcheck.decide.request import Listener, Request
from oneleader.modelcheck.evidence.facts import Proved
from oneleader.modelcheck.evidence.outcome import Limits, raise_if_interrupted
from oneleader.modelcheck.evidence.table import NO_DEAD_CODE, Answer
from oneleader.modelcheck.proof.explain.counterexamples import (
    ProofFailure,
    build_search_options,
    claims_liveness,
    find_failure,
)
from oneleader.modelcheck.proof.search.attempts import ProofOptions
from oneleader.modelcheck.proof.trusted.result import Proof
from oneleader.modelcheck.search.advice.vacuity import describe_unreached
from oneleader.modelcheck.search.known_specs import is_known_to_pass
from oneleader.modelcheck.search.options import Options, has_own_assumptions
from oneleader.modelcheck.search.verdict import Verdict
from oneleader.modelcheck.semantics.properties import drop_liveness
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.protocol import Check, Protocol

if TYPE_CHECKING:  # Importing the search engines takes half a second, and not every proof needs them.
    from oneleader.modelcheck.search.random_runs.walk_plan import WalkScope


def seek_violation(
    proof: Proof,
    requested: Sequence[int | None],
    run: RunContext,
    listener: Listener | None = None,
    *,
    tests_only_timers: bool = False,
) -> ProofFailure | None:
    """Run the cheap search, and return a violation with one of the requested sizes, in which None stands for any.

    A command with a `listener` asks about liveness too, and gets the best run so far after Ctrl-C. Its `on_verdict`
    receives a violated check, or else the spec's first check if that has been decided. Raises like `run.check`.
    """
    from oneleader.modelcheck.search.random_runs.walk_plan import WalkScope

    spec, clusters = proof.original, derived_checks.list_clusters(proof.original, requested)
    later = derived_checks.drop_larger_sizes(spec.checks[1:], requested)
    checks = [*spec.checks[:1], *later, *derived_checks.list_shallow_checks(spec, requested)]
    walks: WalkScope | None = WalkScope(clusters, checks=spec.checks)
    if spec.checks and is_known_to_pass(spec, replace(spec, network=proof.network, faults=proof.faults)):
        checks, walks = checks[:1], None
    failure = _refute(proof, checks, walks, run, listener, tests_only_timers=tests_only_timers)
    if failure is not None and clusters is not None and not failure.is_about(clusters):  # Most bugs affect many sizes.
        resized = [derived_checks.resize_check(check, clusters) for check in checks]
        quiet = listener and Listener(on_timely=listener.on_timely)
        return _refute(proof, resized, walks, run, quiet, tests_only_timers=tests_only_timers)
    return failure


def _refute(
    proof: Proof,
    checks: Sequence[Check],
    walks: WalkScope | None,
    run: RunContext,
    listener: Listener | None,
    *,
    tests_only_timers: bool,
) -> ProofFailure | None:
    from oneleader.modelcheck.decide.search_plans import CHEAP_SEARCH, TIMELY_RUNS
    from oneleader.modelcheck.search.safety.engines import EngineUnavailableError

    verdicts: list[Verdict] = []
    is_live = listener is not None and claims_liveness(proof, checks[0])
    checks = [check for check in checks if not is_live or claims_liveness(proof, check)]
    options = build_search_options(proof, run)
    request = Request(
        proof.original,
        checks,
        options,
        walks=None if tests_only_timers else walks,
        timely=walks if is_live else None,
        asks_liveness=is_live,
        model_seconds=budgets.PREFLIGHT_CHECK_SECONDS,
        proofs=recall_proofs(proof.original, run),
        listener=replace(listener or Listener(), on_verdict=verdicts.append),
    )
    is_interrupted = False
    with suppress(EngineUnavailableError, SpecError):  # A larger check may be invalid, and the proof needs no engine.
        is_interrupted = decide(request, TIMELY_RUNS if tests_only_timers else CHEAP_SEARCH, options.run).is_interrupted
    violated = next(filter(find_failure, verdicts), None)
    if is_interrupted and (listener is None or violated is None):
        raise KeyboardInterrupt
    if violated is not None:
        if listener is not None:
            listener.on_verdict(violated)
        return find_failure(violated)
    run.check()
    if listener is None or not is_live or not verdicts or checks[0] not in proof.original.checks[:1]:
        return None
    verdict, failure = judge_finished_check(verdicts[0], checks[0], options)
    listener.on_verdict(verdict)
    return failure


def explore_requested_sizes(
    proof: Proof,
    requested: Sequence[int | None],
    seconds: float,
    run: RunContext,
    checks: Sequence[Check] | None = None,
    on_verdict: Callable[[Verdict], None] | None = None,
    proofs: Sequence[Proved] = (),
) -> ProofFailure | None:
    """Run `checks` (by default the spec's own), and return the first violation with one of the requested sizes.

    Each model has `seconds` of CPU time, and needs no safety search if the `proofs` cover it. A check that fails with
    another size runs again with the requested ones, because most bugs affect many sizes. Raises like `run.check`.
    """
    clusters = derived_checks.list_clusters(proof.original, requested)
    for check in proof.original.checks if checks is None else checks:
        violation = _explore(proof, check, seconds, run, on_verdict, proofs)
        if violation is not None and clusters is not None and not violation.is_about(clusters):
            violation = _explore(proof, derived_checks.resize_check(check, clusters), seconds, run)
        if violation is not None:
            return violation
    return None


def _explore(
    proof: Proof,
    check: Check,
    seconds: float,
    run: RunContext,
    on_verdict: Callable[[Verdict], None] | None = None,
    proofs: Sequence[Proved] = (),
) -> ProofFailure | None:
    from oneleader.modelcheck.decide.search_plans import FULL_SEARCH
    from oneleader.modelcheck.search.safety.engines import EngineUnavailableError

    protocol = proof.original if claims_liveness(proof, check) else drop_liveness(proof.original)
    options = build_search_options(proof, run)
    request = Request(protocol, (check,), options, model_seconds=seconds, proofs=proofs)
    try:
        (verdict,) = decide(request, FULL_SEARCH, options.run).verdicts
        failure = find_failure(verdict)
        if on_verdict is not None:
            verdict, failure = judge_finished_check(verdict, check, options)
            on_verdict(verdict)
    except EngineUnavailableError, SpecError:
        return None
    raise_if_interrupted(verdict)
    if failure is None:
        run.check()
    return failure


def judge_premises(
    protocol: Protocol, options: ProofOptions, run: RunContext
) -> tuple[ProofFailure | None, tuple[str, ...]]:
    """Return a premise that none of the spec's checks meets, or else warnings about those that some do not meet."""
    from oneleader.modelcheck.search.advice.premises import find_unmet_premises
    from oneleader.modelcheck.search.questions import plan_models

    search = Options(Limits(threads=run.jobs, run=run), network=options.network, faults=options.faults)
    try:
        checks = derived_checks.drop_larger_sizes(protocol.checks, options.sizes)
        models = [model for check in checks for model in plan_models(protocol, check, search)]
    except SpecError:
        return None, ()
    unmet = find_unmet_premises(models, search, budgets.PREMISE_SECONDS)
    is_whole = tuple(checks) == protocol.checks and has_own_assumptions(protocol, search)
    if is_whole and (item := next((item for item in unmet if item.is_certain), None)):
        reason = f"vacuous: {item.describe()}"
        return ProofFailure(None, reason, True, (item.premise.name,), sizes=models[-1].sizes, is_vacuity=True), ()
    return None, tuple(f"the proof may be vacuous, because {item.describe()}" for item in unmet if item.clusters)


def judge_finished_check(verdict: Verdict, check: Check, options: Options) -> tuple[Verdict, ProofFailure | None]:
    """Complete the coverage of one of the spec's checks as `check` does, and return the failure if it is vacuous."""
    from oneleader.modelcheck.search.advice.coverage_gaps import judge_coverage
    from oneleader.modelcheck.search.random_runs.witnesses import complete_coverage

    brief = options.with_run(options.run.within_cpu(budgets.PREFLIGHT_CHECK_SECONDS))
    verdict = judge_coverage(verdict.protocol, check, complete_coverage(verdict, check, brief), options)
    if verdict.answer is not Answer.VIOLATED or find_failure(verdict) is not None:
        return verdict, find_failure(verdict)
    names = (*verdict.coverage.unwitnessed, *([NO_DEAD_CODE] if verdict.coverage.missing else []))
    sizes = verdict.explorations[0].model.sizes
    return verdict, ProofFailure(
        None, f"vacuous: {describe_unreached(verdict)}", True, names, sizes=sizes, is_vacuity=True
    )
