"""Explain a failed proof with the first of the `EXPLANATIONS` that has a result.

A violation shows that the spec is wrong, so the searches for one come before the counterexample to induction.
"""

from dataclasses import replace

from oneleader.modelcheck.base import budgets
from oneleader.modelcheck.base.run import DEFAULT_RUN, RunContext
from oneleader.modelcheck.base.scheduler import Reason, Strategy, run_strategies
from oneleader.modelcheck.decide import refutation
from oneleader.modelcheck.decide.derived_checks import list_larger_checks, raise_every_bound
from oneleader.modelcheck.decide.inquiry import Inquiry
from oneleader.modelcheck.proof.explain import counterexamples
from oneleader.modelcheck.proof.explain.counterexamples import FailedProof, ProofFailure
from oneleader.modelcheck.proof.explain.disjoint_quorums import find_disjoint_size
from oneleader.modelcheck.proof.explain.findings import Diagnosis
from oneleader.modelcheck.proof.explain.lease_advice import is_unproved_lease
from oneleader.modelcheck.proof.invariants.counters.obstacles import find_obstacle
from oneleader.modelcheck.proof.prove import explain_stopped_search
from oneleader.modelcheck.proof.search.attempts import OVERTIME_SHARE, ProofOptions
from oneleader.modelcheck.proof.trusted.result import Proof
from oneleader.modelcheck.semantics.properties import drop_liveness
from oneleader.spec.protocol import PropertyKind


def _run_checks(failed: FailedProof, run: RunContext) -> ProofFailure | Reason:
    violation = refutation.explore_requested_sizes(failed.requested, failed.options.sizes, failed.check_seconds, run)
    return violation or Reason.INCONCLUSIVE


def _run_larger_checks(failed: FailedProof, run: RunContext) -> ProofFailure | Reason:
    """Run the first check with each bound raised by one, and then all checks with one more process.

    A stale reply, for example, needs a second round.
    """
    spec, sizes = failed.proof.original, failed.options.sizes
    checks = [*map(raise_every_bound, spec.checks[:1]), *list_larger_checks(spec, sizes)]
    checks = [check for check in checks if check not in spec.checks]
    seconds = failed.check_seconds / max(len(checks), 1)  # Together they take no longer than one original check.
    return refutation.explore_requested_sizes(failed.requested, sizes, seconds, run, checks) or Reason.INCONCLUSIVE


EXPLANATIONS: tuple[Strategy[FailedProof, ProofFailure], ...] = (
    Strategy(
        "the proof is incomplete; running the spec's checks to look for a violation",
        _run_checks,
        deadline=lambda failed: failed.deadline + failed.overtime_seconds,
        budget=lambda failed: failed.budget.seconds_left,
    ),
    Strategy(
        "running the spec's checks with larger bounds and one more process",
        _run_larger_checks,
        deadline=lambda failed: failed.deadline + failed.overtime_seconds,
        budget=lambda failed: failed.search_cpu_seconds,
    ),
    Strategy(
        f"searching for a violation within {counterexamples.BMC_DEPTH} steps, with unbounded numbers",
        FailedProof.run_bounded_search,
        applies=lambda failed: failed.open_fixed_size is not None,
        deadline=lambda failed: failed.deadline,
        budget=lambda failed: failed.budget.seconds_left,
    ),
    Strategy("looking for a counterexample to induction", FailedProof.find_cti, deadline=FailedProof.extend_deadline),
)


LEASE_EXPLANATIONS = (
    EXPLANATIONS[0],
    replace(EXPLANATIONS[1], budget=lambda _: budgets.BRIEF_SEARCH_SECONDS),
    replace(EXPLANATIONS[2], budget=lambda _: budgets.LEASE_SEARCH_SECONDS),
)
"""For a lease that has no invariant yet. Searches with clocks rarely finish, and the advice on its timers says more
than a counterexample to induction.
"""

CLAUSE_EXPLANATIONS = EXPLANATIONS[-1:]
"""For a proof without a search. Its clauses are usually just incomplete, and the user is waiting to add the next."""

VIOLATION_SEARCHES = EXPLANATIONS[1:3]
"""For a caller that runs the spec's checks itself. They look beyond the bounds of those checks."""


def search_beyond_checks(proof: Proof, options: ProofOptions, run: RunContext) -> ProofFailure | None:
    """Return a violation of a safety property that explains a failed proof, if one is found."""
    failed = FailedProof(replace(proof, original=drop_liveness(proof.original)), options)
    failure = run_strategies(VIOLATION_SEARCHES, failed, run.within_cpu(OVERTIME_SHARE * options.search_cpu_seconds))
    return None if isinstance(failure, Reason) else failure


def explain_failed_proof(proof: Proof, options: ProofOptions, run: RunContext = DEFAULT_RUN) -> ProofFailure | None:
    """Return the best explanation for a failed proof that is found within the time limit."""
    is_bare = all(claim.kind is not PropertyKind.INVARIANT for claim in proof.protocol.properties)
    explanations = EXPLANATIONS
    if not options.search:
        explanations = CLAUSE_EXPLANATIONS
    elif is_bare and is_unproved_lease(proof):
        explanations = LEASE_EXPLANATIONS
    elif find_obstacle(proof.original):
        # The remedy for an unsupported counter is to rewrite it, which a counterexample to induction does not show.
        explanations = EXPLANATIONS[:-1]
    quorums: Strategy[FailedProof, ProofFailure] = Strategy(
        "looking for quorums that do not intersect",
        lambda _, brief: find_disjoint_size(proof, brief),
        budget=lambda _: budgets.BRIEF_SEARCH_SECONDS,
    )
    # The first search is quick, and a run with two leaders says more.
    count = 1 if options.search else 0
    strategies = (*explanations[:count], quorums, *explanations[count:])
    failure = run_strategies(strategies, FailedProof(proof, options), run)
    return None if isinstance(failure, Reason) else failure


def explain_interruption(inquiry: Inquiry, run: RunContext) -> None:
    """Add a counterexample to induction to the findings of a search that Ctrl-C has ended without a failure."""
    task = inquiry.task
    proof, failure = task.summarize(inquiry.liveness_failure)
    if failure is None and (failure := explain_stopped_search(task, proof, run)) is not None:
        task.findings.diagnosis = Diagnosis(proof, failure)
