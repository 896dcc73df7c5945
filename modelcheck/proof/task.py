"""Hold what the prover has found out about a spec."""

import math
from collections.abc import Callable
from dataclasses import dataclass, field, replace

from oneleader.modelcheck.base import budgets
from oneleader.modelcheck.base.cpu_budget import CpuAllowance, CpuBudget
from oneleader.modelcheck.proof.explain.clause_check import ClauseResult
from oneleader.modelcheck.proof.explain.counterexamples import (
    ProofFailure,
)
from oneleader.modelcheck.proof.explain.findings import Announcement, Findings
from oneleader.modelcheck.proof.handover import Handover
from oneleader.modelcheck.proof.purpose import Purpose
from oneleader.modelcheck.proof.search.attempts import (
    ProofOptions,
    count_proved_sizes,
    make_unattempted_proof,
)
from oneleader.modelcheck.proof.stored_attempt import StoredAttempt
from oneleader.modelcheck.proof.trusted.result import Proof
from oneleader.spec.protocol import Protocol

PREFLIGHT_TIME_SHARE = 0.25
"""The most of the search time that all searches for a counterexample together may take before the proof starts."""

type Conclusion = tuple[Proof, ProofFailure | None]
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
        purpose: What the command needs besides the safety proof.
        stored_proof: The proof from a stored invariant, while the spec's other checks still have to run.
        is_reused: Whether that invariant comes from an earlier run, and not from a built-in spec.
        stored: The attempt with the stored invariants, if the options allow one.
        handover: The examination of an unfinished proof, and the schedule on which it is shown.
        proof: The result of the proof by induction, to which the later strategies add.
        has_failed: Whether the proof by induction has ended without proving everything.
        failure: The reason why it has failed, if one is known.
        should_save: Whether it has found an invariant that later runs may reuse.
        was_thorough: Whether its search has gone at least as far as that of a comparison would.
        quick_failure: The CPU time within which a failed proof needs no examination.
        allowance: The CPU time after which little is left for optional work.
    """

    original: Protocol
    protocol: Protocol
    options: ProofOptions
    use_stored: bool
    announce: Callable[[Announcement], None] = lambda _: None
    show_interim: Callable[[], None] | None = None
    on_clause: Callable[[ClauseResult], None] | None = None
    purpose: Purpose = field(default_factory=Purpose)
    stored_proof: Proof | None = None
    is_reused: bool = False
    stored: StoredAttempt | None = None
    handover: Handover | None = None
    proof: Proof | None = None
    has_failed: bool = False
    failure: ProofFailure | None = None
    should_save: bool = False
    was_thorough: bool = False
    quick_failure: CpuBudget = field(default_factory=lambda: CpuBudget(budgets.QUICK_FAILURE_SECONDS))
    allowance: CpuBudget = field(default_factory=lambda: CpuBudget(budgets.OPTIONAL_WORK_SECONDS))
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
        return self.stored_proof is not None and not self.is_reused and not self.is_proved_ahead

    @property
    def is_proved_ahead(self) -> bool:
        """Whether the search beside the cheap search for a violation has succeeded."""
        return self.stored_proof is not None and self.options.has_searched_data

    @property
    def violation_sizes(self) -> tuple[int | None, ...]:
        return self.purpose.violation_sizes or self.options.sizes

    @property
    def blank(self) -> Proof:
        """An empty proof of the spec without the user's clauses, which carries the assumptions."""
        return make_unattempted_proof(self.original, self.options)

    @property
    def best_proof(self) -> Proof | None:
        return self.stored_proof or self.proof

    @property
    def has_proved_size(self) -> bool:
        """Whether the proof by induction has succeeded for some size. A stored proof needs no further step."""
        return self.proof is not None and count_proved_sizes(self.proof) > 0

    @property
    def needs_explanation(self) -> bool:
        return self.has_failed and self.purpose.is_standalone

    @property
    def preflight_deadline(self) -> float:
        """When the work that precedes the search for an invariant must have ended."""
        deadline = self.options.search_deadline
        return deadline if deadline == math.inf else deadline - (1 - PREFLIGHT_TIME_SHARE) * self.options.search_seconds

    @property
    def overtime_deadline(self) -> float:
        return self.options.search_deadline + self.options.overtime_seconds

    def summarize(self, violation: ProofFailure | None = None) -> Conclusion:
        """Return what is known so far, with any `violation` that a search has found. Call this at any time."""
        latest = self.findings.summarize()
        failure = violation or latest.failure
        if failure is not None and failure.is_real and not latest.proof.proved:
            return make_unattempted_proof(self.protocol, self.options), failure
        return latest.proof, failure
