"""Run the model checker's cheap search for a violation, under the assumptions of a proof and with its sizes."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import replace

from oneleader.modelcheck.base import budgets
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.base.store.earlier_runs import is_reuse_enabled
from oneleader.modelcheck.liveness.results import TimelyResult
from oneleader.modelcheck.proof.explain import counterexamples
from oneleader.modelcheck.proof.explain.counterexamples import ProofFailure
from oneleader.modelcheck.proof.trusted.result import Proof
from oneleader.modelcheck.search.random_runs.walk_plan import WalkScope
from oneleader.modelcheck.search.safety.engines import EngineUnavailableError
from oneleader.modelcheck.search.schedule.plan import REFUTATION, TIMELY_RUNS
from oneleader.modelcheck.search.schedule.runner import Runner
from oneleader.modelcheck.search.schedule.tasks import Plan, Request, ignore
from oneleader.modelcheck.search.verdict import Verdict
from oneleader.spec.builtin import is_correct_built_in
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Check


@immutable
class Listener:
    """The receivers of a command that asks about liveness too, and that gets the best run so far after Ctrl-C.

    Attributes:
        on_verdict: Receives a violated check, or else the spec's first check if that has been decided.
        on_timely: Receives the results of the runs with realistic timing.
    """

    on_verdict: Callable[[Verdict], None]
    on_timely: Callable[[Sequence[TimelyResult]], None]


def seek_violation(
    proof: Proof,
    requested: Sequence[int | None],
    run: RunContext,
    listener: Listener | None = None,
    *,
    tests_only_timers: bool = False,
) -> ProofFailure | None:
    """Return a violation with one of the requested sizes, in which None stands for any. Raises like `run.check`."""
    spec, clusters = proof.original, counterexamples.list_clusters(proof.original, requested)
    later = counterexamples.drop_larger_sizes(spec.checks[1:], requested)
    checks = [*spec.checks[:1], *later, *counterexamples.list_shallow_checks(spec, requested)]
    walks: WalkScope | None = WalkScope(clusters, checks=spec.checks)
    has_own_assumptions = (proof.network, proof.faults) == (spec.network, spec.faults)
    if spec.checks and has_own_assumptions and is_correct_built_in(spec.name, spec.source.text):
        checks, walks = checks[:1], None  # The tests confirm that the rest finds nothing.
    plan = TIMELY_RUNS if tests_only_timers else REFUTATION
    failure = _refute(proof, checks, walks, plan, run, listener)
    if failure is not None and clusters is not None and not failure.is_about(clusters):  # Most bugs affect many sizes.
        resized = [counterexamples.resize_check(check, clusters) for check in checks]
        return _refute(proof, resized, walks, plan, run, listener and replace(listener, on_verdict=ignore))
    return failure


def _refute(
    proof: Proof,
    checks: Sequence[Check],
    walks: WalkScope | None,
    plan: Plan,
    run: RunContext,
    listener: Listener | None,
) -> ProofFailure | None:
    verdicts: list[Verdict] = []

    def keep(verdict: Verdict) -> Verdict:
        verdicts.append(verdict)
        return verdict

    is_live = listener is not None and counterexamples.claims_liveness(proof, checks[0])
    checks = [check for check in checks if not is_live or counterexamples.claims_liveness(proof, check)]
    options, seconds = counterexamples.build_search_options(proof, run), budgets.PREFLIGHT_CHECK_SECONDS
    request = Request(proof.original, checks, options, is_reuse_enabled(), seconds, asks_liveness=is_live)
    request = replace(request, walks=walks if plan is REFUTATION else None, on_verdict=keep)
    if listener is not None and is_live:
        request = replace(request, timely=walks, on_timely=listener.on_timely)
    is_interrupted = False
    with suppress(EngineUnavailableError, SpecError):  # A larger check may be invalid, and the proof needs no engine.
        runner = Runner(request)
        runner.run(plan)
        is_interrupted = runner.is_interrupted
    violated = next(filter(counterexamples.find_failure, verdicts), None)
    if is_interrupted and (listener is None or violated is None):
        raise KeyboardInterrupt
    if violated is not None:
        if listener is not None:
            listener.on_verdict(violated)
        return counterexamples.find_failure(violated)
    run.check()
    if listener is None or not is_live or not verdicts or checks[0] not in proof.original.checks[:1]:
        return None
    verdict, failure = counterexamples.judge_finished_check(verdicts[0], checks[0], options)
    listener.on_verdict(verdict)
    return failure
