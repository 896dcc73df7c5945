"""The plan of every command that needs a proof: what it tries, in what order, and why it stops.

It looks briefly for a counterexample, proves safety, explains a failed proof, proves recovery, saves the invariant, and
only then runs the spec's larger checks. The steps of the prover are in `proof.prove`, and know nothing of the searches
between them. The safety proof and the explanation have their own tables, in `proof.induction` and `explanations`.
"""

import math
import time
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import replace

from oneleader.modelcheck.base import budgets
from oneleader.modelcheck.base.run import OutOfTimeError, RunContext
from oneleader.modelcheck.base.scheduler import Reason, Strategy
from oneleader.modelcheck.decide import derived_checks, large_literals, refutation
from oneleader.modelcheck.decide.explanations import explain_failed_proof, search_beyond_checks
from oneleader.modelcheck.decide.inquiry import End, Inquiry, Plan, Step, open_inquiry
from oneleader.modelcheck.decide.known_runs import RunFilter, find_run
from oneleader.modelcheck.decide.request import Listener, Request
from oneleader.modelcheck.evidence.facts import Fact, Method, Open, Proved, Scope
from oneleader.modelcheck.evidence.ledger import Grades, Ledger
from oneleader.modelcheck.evidence.table import Answer, Mark, Table
from oneleader.modelcheck.liveness.results import TimelyResult
from oneleader.modelcheck.proof import prove
from oneleader.modelcheck.proof.explain.counterexamples import ProofFailure, describe_violation
from oneleader.modelcheck.proof.explain.facts import state_failure, state_recovery, state_safety
from oneleader.modelcheck.proof.explain.findings import list_proved_names
from oneleader.modelcheck.proof.search.attempts import ProofOptions, make_unattempted_proof
from oneleader.modelcheck.proof.task import Conclusion, ProofTask
from oneleader.modelcheck.proof.trusted.completeness import check_request
from oneleader.modelcheck.proof.trusted.recovery.schedule import CAN_ELECT, list_recovers
from oneleader.modelcheck.proof.trusted.result import Proof, RecoveryGap
from oneleader.modelcheck.proof.trusted.rewrite_checks import check_proof_against_text
from oneleader.modelcheck.proof.trusted.scope import expand_size
from oneleader.modelcheck.search.facts import state_verdicts
from oneleader.modelcheck.search.verdict import Verdict
from oneleader.modelcheck.traces.trace import is_liveness_violation
from oneleader.spec.protocol import LIVENESS_KINDS

WITHOUT_BOUNDS: Grades = {Method.INDUCTION: Mark.PROVED}
"""The grades of a command that requires a proof of every safety property for each of its sizes."""
VIOLATION = "looking for a violation"

# The searches around the proof


def _seek_violation(inquiry: Inquiry, run: RunContext) -> End | Reason:
    """Most wrong specs fail in the model checker's cheap search, which costs much less than a failed proof."""
    task = inquiry.task

    def keep(verdict: Verdict) -> None:
        inquiry.verdicts.append(verdict)
        inquiry.finished_checks = int(any(check.name == verdict.check for check in task.original.checks[:1]))

    inquiry.has_sought_violation = True
    listener = _listen(inquiry, keep) if task.purpose.is_standalone and task.options.search else None
    blank = make_unattempted_proof(task.protocol, task.options)
    violation = refutation.seek_violation(blank, task.violation_sizes, run, listener)
    clauses = {claim.name for claim in task.protocol.properties} - {claim.name for claim in task.original.properties}
    if violation is not None and clauses.intersection(violation.violated) and not inquiry.finished_checks:
        # A clause of the user's usually fails a few steps before the property that it supports, and would hide the bug.
        with suppress(OutOfTimeError):
            violation = refutation.seek_violation(task.blank, task.violation_sizes, run) or violation
    return _note_violation(violation, inquiry)


def _listen(inquiry: Inquiry, on_verdict: Callable[[Verdict], None]) -> Listener:
    def keep_timely(results: Sequence[TimelyResult]) -> None:
        inquiry.timely = tuple(result for result in results if result.needs or result.trace is not None)

    return Listener(on_verdict=on_verdict, on_timely=keep_timely)


def _may_seek_violation(inquiry: Inquiry) -> bool:
    task = inquiry.task
    lacks_size = task.proof is not None and not task.proof.proved
    is_open = task.has_failed or lacks_size or (task.options.search and task.best_proof is None)
    return is_open and task.purpose.seeks_violation and not inquiry.has_sought_violation


def _replay_known_run(inquiry: Inquiry, run: RunContext) -> End | Reason:
    task = inquiry.task
    sizes = derived_checks.list_clusters(task.original, task.violation_sizes)
    trace = find_run(task.original, run, RunFilter(sizes, asks_liveness=task.purpose.is_standalone))
    if trace is None:
        return Reason.INCONCLUSIVE
    return _note_violation(replace(describe_violation(trace), is_liveness=is_liveness_violation(trace)), inquiry)


def _may_replay(inquiry: Inquiry) -> bool:
    return inquiry.task.use_stored and inquiry.task.has_own_assumptions and not inquiry.liveness_failure


def _search_with_large_arguments(inquiry: Inquiry, run: RunContext) -> End | Reason:
    return _conclude_from(large_literals.refute(inquiry.task.blank, inquiry.task.violation_sizes, run), inquiry)


def _may_need_large_arguments(inquiry: Inquiry) -> bool:
    task = inquiry.task
    return task.options.search and task.stored_proof is None and bool(large_literals.list_large_literals(task.original))


def _explain_failure(inquiry: Inquiry, run: RunContext) -> End | Reason:
    """Find out why the proof has failed. A violation ends the work, and any other reason is recorded."""
    task = inquiry.task
    assert task.proof is not None
    if task.handover is not None:
        task.handover.note_failure()
    return _end(prove.record_failure(task, explain_failed_proof(task.proof, task.options, run), run), inquiry)


def _search_for_deep_bug(inquiry: Inquiry, run: RunContext) -> End | Reason:
    task = inquiry.task
    assert task.proof is not None
    options = replace(task.options, sizes=task.violation_sizes)
    return _conclude_from(search_beyond_checks(task.proof, options, run), inquiry)


def _may_have_deep_bug(inquiry: Inquiry) -> bool:
    task = inquiry.task
    return task.has_failed and task.purpose.seeks_violation and not task.purpose.is_standalone


def _test_timers(inquiry: Inquiry, run: RunContext) -> End | Reason:
    """Take the timely runs without the other searches, because a recovery proof may fire any armed timer."""
    task, listener = inquiry.task, _listen(inquiry, inquiry.verdicts.append)
    violation = refutation.seek_violation(task.blank, task.violation_sizes, run, listener, tests_only_timers=True)
    assert task.proof is not None
    return Reason.INCONCLUSIVE if violation is None else _end((task.proof, violation), inquiry)


def _needs_timely_runs(inquiry: Inquiry) -> bool:
    task = inquiry.task
    has_claims = task.original.checks and any(claim.kind in LIVENESS_KINDS for claim in task.original.properties)
    return bool(has_claims) and task.purpose.is_standalone and not task.options.search and task.has_proved_size


def _finish_first_check(inquiry: Inquiry, run: RunContext) -> End | Reason:
    """Use the time in which another core adds recovery to its safety proof."""
    stored = inquiry.task.stored
    assert stored is not None
    stored.wait_for_safety(run)
    if stored.safety is None:
        return Reason.INCONCLUSIVE
    limited = _limit_optional_checks(inquiry.task.options, run.within_cpu(budgets.LATE_CHECKS_SECONDS))
    with suppress(OutOfTimeError):
        if _run_next_check(inquiry, stored.safety, limited) is End.DECIDED:
            return End.DECIDED
    inquiry.finished_checks = 1
    return Reason.INCONCLUSIVE


def _lacks_first_check(inquiry: Inquiry) -> bool:
    task = inquiry.task
    is_open = bool(task.original.checks) and not inquiry.finished_checks and _is_live(inquiry)
    return is_open and task.stored is not None and task.purpose.is_standalone


def _run_other_checks(inquiry: Inquiry, run: RunContext) -> End | Reason:
    task, proof = inquiry.task, inquiry.task.best_proof
    assert proof is not None
    run = inquiry.request.listener.on_proof(proof, run)
    if task.options.is_met_by(proof):
        run = _limit_optional_checks(task.options, run)
    with suppress(OutOfTimeError):
        while _has_other_checks(inquiry) and inquiry.liveness_failure is None:
            if _run_next_check(inquiry, proof, run) is End.DECIDED:
                return End.DECIDED
    return _end((proof, inquiry.liveness_failure or task.failure), inquiry)


def _run_next_check(inquiry: Inquiry, proof: Proof, run: RunContext) -> End | Reason:
    """Clauses about messages disable reductions, so these larger checks run without the user's clauses."""
    task = inquiry.task
    facts = state_safety(proof.attribute_to(task.original)) if task.has_own_assumptions else []
    proofs = [fact for fact in facts if isinstance(fact, Proved)]
    checks = [task.original.checks[inquiry.finished_checks]]
    if inquiry.finished_checks:
        checks = derived_checks.drop_larger_sizes(checks, task.options.sizes)
    violation = refutation.explore_requested_sizes(
        task.blank, task.violation_sizes, budgets.PREFLIGHT_CHECK_SECONDS, run, checks, inquiry.verdicts.append, proofs
    )
    inquiry.finished_checks += 1
    return _note_violation(violation, inquiry)


def _has_other_checks(inquiry: Inquiry) -> bool:
    """Return whether a later check could reveal a violation. Without a proved size, all have run to explain that."""
    task = inquiry.task
    proof = task.stored_proof or (task.proof if task.has_proved_size else None)
    if proof is None or not (task.options.search and task.purpose.is_standalone):
        return False
    claims = [claim for claim in proof.original.properties if claim.kind in LIVENESS_KINDS]
    goals = list_recovers(proof.original) if task.is_built_in else claims
    is_open = not proof.proved or any(claim.name in proof.not_decided for claim in goals)
    return inquiry.finished_checks < len(task.original.checks) and (is_open or not inquiry.finished_checks)


def _limit_optional_checks(options: ProofOptions, run: RunContext) -> RunContext:
    """Treat the checks as optional work once the required sizes are proved, but always seek a quick violation."""
    return run.until(max(options.optional_deadline, time.monotonic() + budgets.MIN_LATE_CHECKS_SECONDS))


def _prove_only_safety(inquiry: Inquiry, run: RunContext) -> End | Reason:
    proof, violation = prove.prove_only_safety(inquiry.task, run)
    inquiry.ledger.add(*state_failure(inquiry.task.original, violation))
    return _end((proof, inquiry.liveness_failure), inquiry)


# The results of the steps


def _note_violation(violation: ProofFailure | None, inquiry: Inquiry) -> End | Reason:
    """End the work at a safety violation. After a liveness violation, safety may still be proved."""
    if violation is None or not violation.is_liveness:
        return _conclude_from(violation, inquiry)
    inquiry.liveness_failure = violation
    inquiry.ledger.add(*state_failure(inquiry.task.original, violation))
    return Reason.INCONCLUSIVE


def _conclude_from(violation: ProofFailure | None, inquiry: Inquiry) -> End | Reason:
    task = inquiry.task
    # Disjoint quorums have no run. The proof refuses such a size with that reason, and may still cover the others.
    if violation is None or (violation.trace is None and not task.purpose.is_standalone):
        return Reason.INCONCLUSIVE
    return _end((make_unattempted_proof(task.protocol, task.options), violation), inquiry)


def _end(result: Conclusion | Reason, inquiry: Inquiry) -> End | Reason:
    if isinstance(result, Reason):
        return result
    inquiry.conclusion = result
    return End.DECIDED


def _ask_prover(strategy: prove.ProverStep, condition: Callable[[Inquiry], bool] = lambda _: True) -> Step:
    """Return a step of the prover as one of a plan, which may have a further condition for it."""
    return Strategy(
        strategy.name,
        lambda inquiry, run: _end(strategy.attempt(inquiry.task, run), inquiry),
        lambda inquiry: condition(inquiry) and strategy.applies(inquiry.task),
        lambda inquiry: strategy.deadline(inquiry.task),
        lambda inquiry: strategy.budget(inquiry.task),
        strategy.goal,
    )


def _is_live(inquiry: Inquiry) -> bool:
    return inquiry.liveness_failure is None


def _prepare(inquiry: Inquiry, run: RunContext) -> RunContext:
    return inquiry.cleanup.enter_context(prove.open_task(inquiry.task, run))


def _conclude(inquiry: Inquiry, end: End | Reason) -> None:
    task = inquiry.task
    if inquiry.conclusion is not None:
        inquiry.ledger.add(*state_failure(task.original, inquiry.conclusion[1]))
    elif end is not Reason.OUT_OF_TIME and task.best_proof is not None:
        inquiry.conclusion = task.best_proof, inquiry.liveness_failure or task.failure


# The plans

SEEK_VIOLATION: Step = Strategy(
    VIOLATION, _seek_violation, _may_seek_violation, lambda inquiry: inquiry.task.preflight_deadline, goal=VIOLATION
)
"""This runs once: first for `prove`, after the stored invariants for other commands, and last with `--no-search`."""

FIRST_STEPS: tuple[Step, ...] = (
    _ask_prover(prove.INHERIT_CLAUSES),
    _ask_prover(prove.CHECK_EACH_CLAUSE),
    replace(
        SEEK_VIOLATION, applies=lambda inquiry: inquiry.task.purpose.is_standalone and _may_seek_violation(inquiry)
    ),
    Strategy(
        "looking for a violation that an earlier command has found", _replay_known_run, _may_replay, goal=VIOLATION
    ),
    Strategy("finishing the spec's first check", _finish_first_check, _lacks_first_check, goal=prove.SAFETY),
    _ask_prover(prove.TRY_STORED_INVARIANTS, _is_live),
)

LATER_STEPS: tuple[Step, ...] = (
    Strategy(
        "a liveness property is violated; proving the safety properties anyway",
        _prove_only_safety,
        lambda inquiry: not _is_live(inquiry),
        goal="proving safety, although a liveness property is violated",
    ),
    SEEK_VIOLATION,
    Strategy(
        "looking for a bug that needs a large argument",
        _search_with_large_arguments,
        _may_need_large_arguments,
        deadline=lambda inquiry: inquiry.task.preflight_deadline,
        budget=lambda _: budgets.COUNTEREXAMPLE_SEARCH_SECONDS,
        goal=VIOLATION,
    ),
    _ask_prover(prove.PROVE_SAFETY),
    replace(SEEK_VIOLATION, deadline=lambda inquiry: inquiry.task.overtime_deadline),
    _ask_prover(prove.EXAMINE_FAILURE, _is_live),
    Strategy(prove.DIAGNOSIS, _explain_failure, lambda inquiry: inquiry.task.needs_explanation, goal=prove.DIAGNOSIS),
    _ask_prover(prove.PROVE_OTHER_PROPERTIES),
    Strategy(
        "looking for a bug beyond the bounds of the checks", _search_for_deep_bug, _may_have_deep_bug, goal=VIOLATION
    ),
    Strategy("testing liveness with realistic timing", _test_timers, _needs_timely_runs, goal=VIOLATION),
    _ask_prover(prove.PROVE_RECOVERY),
    _ask_prover(prove.SAVE_INVARIANT),
    _ask_prover(prove.DROP_SINGLETONS),
    Strategy(
        "running the spec's other checks",
        _run_other_checks,
        _has_other_checks,
        deadline=lambda inquiry: time.monotonic() + inquiry.task.options.search_seconds / 2,
        budget=lambda inquiry: budgets.LATE_CHECKS_SECONDS if inquiry.task.is_proved_ahead else math.inf,
    ),
)

PROVE = Plan((*FIRST_STEPS, *LATER_STEPS), _prepare, _conclude)
"""It leaves `Inquiry.conclusion` None if it has none in time, and raises like `proof.induction.prove`."""
KNOWN_INVARIANTS = replace(PROVE, steps=FIRST_STEPS)
NEW_INVARIANT = replace(PROVE, steps=LATER_STEPS)
"""The two halves of `PROVE`, for a command that has other work between them."""


def open_proof(task: ProofTask, run: RunContext, listener: Listener = Listener()) -> Inquiry:
    return open_inquiry(Request(task.original, task=task, listener=listener), run)


def prove_or_refute(inquiry: Inquiry, run: RunContext) -> Conclusion:
    """Follow `PROVE`, and return its conclusion. Raises OutOfTimeError if it has none."""
    inquiry.follow(PROVE, run)
    if inquiry.conclusion is None:
        raise OutOfTimeError
    return inquiry.conclusion


def tabulate_proof(
    proof: Proof, failure: ProofFailure | None, verdicts: Sequence[Verdict] = (), timely: Sequence[TimelyResult] = ()
) -> Table:
    """Return the table of a proof at any stage. The checks around it fill further cells of its sizes."""
    protocol = proof.original
    is_refuted = failure is not None and failure.is_real
    sizes = {expand_size(protocol, item.size) for item in proof.sizes}
    # A violation that concerns these sizes is the `failure`.
    checked = state_verdicts([verdict for verdict in verdicts if verdict.answer is not Answer.VIOLATED])
    facts = (
        *(() if is_refuted and not proof.is_sufficient else state_safety(proof)),
        *state_recovery(protocol, proof.recovery, timely),
        *(fact for fact in checked if fact.scope.sizes in sizes),
        *state_failure(protocol, failure),
    )
    return Ledger(protocol, facts).tabulate(WITHOUT_BOUNDS)


def enter_proof(inquiry: Inquiry, proof: Proof, *, is_finished: bool = True) -> None:
    """Put a proof through the checks of a verdict, and enter its facts in the ledger.

    If the work `is_finished`, those of its failures that a comparison could not improve on are final.
    """
    task, options = inquiry.task, inquiry.task.options
    proof = replace(proof.attribute_to(task.original), is_any_optional=options.is_any_optional)
    check_proof_against_text(proof)
    check_request(proof, options.sizes, options.network, options.faults)
    may_be_final = is_finished and options.search and options.seconds >= ProofOptions().seconds
    has_searched = task.was_thorough and task.use_stored and task.protocol is task.original
    is_final = may_be_final and (has_searched or task.stored_proof is not None)
    facts: list[Fact] = []
    if task.best_proof is not None or any(list_proved_names(proof).values()):
        facts += state_safety(proof, is_built_in=task.is_built_in, is_final=is_final)
    facts += state_recovery(task.original, proof.recovery)
    if may_be_final and proof.recovery_gap not in (None, RecoveryGap.OUT_OF_TIME):
        for size in (item.size for item in proof.sizes if item.proved):
            scope = Scope.of_spec(task.original, expand_size(task.original, size))
            facts.append(Open(CAN_ELECT, scope, Method.ELECTION_PROOF, "no further goal has a proof", is_final=True))
    inquiry.ledger.add(*facts)
