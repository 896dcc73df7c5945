"""Hold what the prover has found out about a spec, and share it with later commands."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field, replace

from oneleader.modelcheck.base import budgets
from oneleader.modelcheck.base.cpu_budget import CpuAllowance, CpuBudget
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.liveness.results import TimelyResult
from oneleader.modelcheck.proof import established
from oneleader.modelcheck.proof.explain.clause_check import ClauseResult
from oneleader.modelcheck.proof.explain.counterexamples import (
    ProofFailure,
)
from oneleader.modelcheck.proof.explain.findings import Announcement, Findings
from oneleader.modelcheck.proof.explain.saved_violations import save_violation
from oneleader.modelcheck.proof.handover import Handover
from oneleader.modelcheck.proof.purpose import Purpose
from oneleader.modelcheck.proof.search.attempts import (
    ProofOptions,
    make_unattempted_proof,
)
from oneleader.modelcheck.proof.stored_attempt import StoredAttempt
from oneleader.modelcheck.proof.trusted.recovery.schedule import ELECTION_GOALS
from oneleader.modelcheck.proof.trusted.result import Proof, RecoveryGap
from oneleader.modelcheck.search.verdict import Verdict
from oneleader.spec.protocol import Protocol

Conclusion = tuple[Proof, ProofFailure | None]
"""A proof, which may be incomplete, and a counterexample or other reason why it is."""


@dataclass
class ProofTask:
    """A spec to prove or refute, and what the strategies have found so far.

    Attributes:
        original: The spec as the user wrote it.
        protocol: The spec with the user's additional clauses.
        use_stored: Whether to try stored invariants. One that is found is stored in any case.
        announce: Receives each result as soon as it is proved.
        show_interim: Called if the proof takes long, when `summarize` has something to show. If it is None, an
            unfinished proof is not examined.
        on_clause: Receives the result for each of the user's clauses before the proof. If None, they are not checked.
        show_proof: Receives the finished proof and the context of the spec's remaining checks, and returns a context
            that shows it if they take long.
        purpose: What the command needs besides the safety proof.
        verdicts: The verdicts of the spec's checks.
        timely: The results of the runs with realistic timing that have a condition.
        liveness_failure: A violation of a liveness property, after which only safety is still proved.
        finished_checks: How many of the spec's checks have run.
        stored_proof: The proof from a stored invariant, while the spec's other checks still have to run.
        is_reused: Whether that invariant comes from an earlier run, and not from a built-in spec.
        stored: The attempt with the stored invariants, if the options allow one.
        handover: The examination of an unfinished proof, and the schedule on which it is shown.
        proof: The result of the proof by induction, to which the later strategies add.
        has_failed: Whether the proof by induction has ended without proving everything.
        failure: The reason why it has failed, if one is known.
        should_save: Whether it has found an invariant that later runs may reuse.
        was_thorough: Whether its search has gone at least as far as that of a comparison would.
        has_sought_violation: Whether the model checker's cheap search for a violation has had its turn.
        quick_failure: The CPU time within which a failed proof needs no examination.
    """

    original: Protocol
    protocol: Protocol
    options: ProofOptions
    use_stored: bool
    announce: Callable[[Announcement], None] = lambda _: None
    show_interim: Callable[[], None] | None = None
    on_clause: Callable[[ClauseResult], None] | None = None
    purpose: Purpose = field(default_factory=Purpose)
    show_proof: Callable[[Proof, RunContext], RunContext] = lambda _, run: run
    verdicts: list[Verdict] = field(default_factory=list)
    timely: tuple[TimelyResult, ...] = ()
    liveness_failure: ProofFailure | None = None
    finished_checks: int = 0
    stored_proof: Proof | None = None
    is_reused: bool = False
    stored: StoredAttempt | None = None
    handover: Handover | None = None
    proof: Proof | None = None
    has_failed: bool = False
    failure: ProofFailure | None = None
    should_save: bool = False
    was_thorough: bool = False
    has_sought_violation: bool = False
    quick_failure: CpuBudget = field(default_factory=lambda: CpuBudget(budgets.QUICK_FAILURE_SECONDS))
    explanation_time: CpuAllowance = field(default_factory=lambda: CpuAllowance(budgets.EXPLANATION_SECONDS))
    findings: Findings = field(init=False)

    def __post_init__(self) -> None:
        self.findings = Findings(self.protocol, self.options, self.announce)
        self.options = replace(self.options, observer=self.findings.observer)

    @property
    def has_own_assumptions(self) -> bool:
        """Whether the network and the faults are those of the spec."""
        return self.options.network is None and self.options.faults is None

    @property
    def is_built_in(self) -> bool:
        """Whether the invariant of a built-in spec has proved the spec."""
        return self.stored_proof is not None and not self.is_reused

    @property
    def violation_sizes(self) -> tuple[int | None, ...]:
        return self.purpose.violation_sizes or self.options.sizes

    def keep_timely(self, results: Sequence[TimelyResult]) -> None:
        self.timely = tuple(result for result in results if result.needs or result.trace is not None)

    def summarize(self) -> Conclusion:
        """Return what is known so far. This may be called at any time."""
        latest = self.findings.summarize()
        failure = self.liveness_failure or latest.failure
        if failure is not None and failure.is_real and not latest.proof.proved:
            return make_unattempted_proof(self.protocol, self.options), failure
        return latest.proof, failure


def share_violation(task: ProofTask, failure: ProofFailure | None, run: RunContext) -> None:
    """Store a violation of the spec under its own network and faults."""
    if failure is None or failure.trace is None or not failure.is_real:
        return
    if task.has_own_assumptions:
        save_violation(task.original, failure.trace, run)


def share_proof(task: ProofTask, proof: Proof, run: RunContext) -> None:
    """Store the results that a comparison could not improve on. The proof must have passed the checks of a verdict."""
    options = task.options
    if not task.has_own_assumptions or options.seconds < ProofOptions().seconds:
        return
    is_failure_final = task.was_thorough and options.search and task.use_stored and task.protocol is task.original
    is_recovery_final = options.search and proof.recovery_gap not in (None, RecoveryGap.OUT_OF_TIME)

    def is_final(record: established.SizeRecord) -> bool:
        if record.obstacle:
            return is_failure_final or task.stored_proof is not None
        return is_recovery_final or any(found.goal in ELECTION_GOALS for found in record.recovery)

    records = established.summarize_sizes(proof, is_built_in=task.is_built_in)
    established.save_records(task.original, {size: item for size, item in records.items() if is_final(item)}, run)
