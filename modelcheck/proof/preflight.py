"""Model-check a spec before a proof, and postpone the part of a long check that a proof would make unnecessary."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass, field

from oneleader.modelcheck.checkpoint.result_cache import is_keeping
from oneleader.modelcheck.proof import counterexamples
from oneleader.modelcheck.proof.counterexamples import ProofFailure
from oneleader.modelcheck.proof.inference.deadline import DeadlineExceededError, deadline_after, enforce_deadline
from oneleader.modelcheck.proof.result import Proof
from oneleader.modelcheck.search.verdict import Result, Verdict
from oneleader.spec.protocol import LIVENESS_KINDS, Check, PropertyKind

BRIEF_CHECK_SECONDS = 0.3
"""The time limit of the first run of a check."""
PATIENCE_SECONDS = 10.0
"""The time after which a search that has not succeeded gives way to the postponed checks."""


@dataclass
class Preflight:
    """The checks of a spec under the assumptions of an `unattempted` proof.

    Attributes:
        search_seconds: The time limit for the searches for an invariant and a counterexample together.
        verdicts: The latest verdict of each check that was run.
        postponed: The checks whose remainder could only find a violation of a safety property.
    """

    unattempted: Proof
    search_seconds: float
    verdicts: dict[str, Verdict] = field(default_factory=dict)
    postponed: list[Check] = field(default_factory=list)

    def run(self, checks: Sequence[Check]) -> ProofFailure | None:
        """Run or postpone the checks, and return the first violation."""
        has_liveness = any(claim.kind in LIVENESS_KINDS for claim in self.unattempted.original.properties)
        if has_liveness or is_keeping():  # A resumed proof must repeat the steps of the interrupted one.
            return self._explore(checks, counterexamples.PREFLIGHT_CHECK_SECONDS)
        if violation := self._explore(checks, BRIEF_CHECK_SECONDS):
            return violation
        unfinished = [check for check in checks if not _is_complete(self.verdicts.get(check.name))]
        self.postponed += [check for check in unfinished if _leaves_only_safety(self.verdicts.get(check.name))]
        remaining = [check for check in unfinished if check not in self.postponed]
        return self._explore(remaining, counterexamples.PREFLIGHT_CHECK_SECONDS)

    def finish(self, proof: Proof | None = None) -> ProofFailure | None:
        """Run the postponed checks and return the first violation, unless `proof` covers every size."""
        checks, self.postponed = self.postponed, []
        if proof is not None and proof.proved and any(size.size is None for size in proof.sizes):
            return None
        return self._explore(checks, counterexamples.PREFLIGHT_CHECK_SECONDS)

    def _explore(self, checks: Sequence[Check], seconds: float) -> ProofFailure | None:
        def record(verdict: Verdict) -> None:
            self.verdicts[verdict.check] = verdict

        if checks:
            with suppress(DeadlineExceededError), enforce_deadline(deadline_after(self.search_seconds / 2)):
                return counterexamples.explore_checks(
                    self.unattempted, min(seconds, self.search_seconds), checks, record
                )
        return None


def _is_complete(verdict: Verdict | None) -> bool:
    return verdict is not None and verdict.coverage.complete


def _leaves_only_safety(verdict: Verdict | None) -> bool:
    """Return whether an unfinished check has already run all code and found a witness for every `reachable`."""
    if verdict is None or verdict.coverage.taken < verdict.coverage.total:
        return False
    results = [result for exploration in verdict.explorations for result in exploration.properties]
    witnessed = {result.name for result in results if result.result is Result.WITNESSED}
    return all(claim.name in witnessed for claim in verdict.protocol.properties if claim.kind is PropertyKind.REACHABLE)
