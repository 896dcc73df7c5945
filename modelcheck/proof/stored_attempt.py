"""Prove a spec from its stored invariants, on another core while its first check runs."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import ExitStack
from dataclasses import replace

from oneleader.modelcheck.base.jobs import Job, has_free_core, start_on_free_core
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.proof.purpose import AddRecovery
from oneleader.modelcheck.proof.search import own_clauses
from oneleader.modelcheck.proof.search.attempts import (
    ProofOptions,
)
from oneleader.modelcheck.proof.search.observer import Observer
from oneleader.modelcheck.proof.search.stored_invariants import (
    list_stored_invariants,
)
from oneleader.modelcheck.proof.trusted.clauses import ClauseDeclaration
from oneleader.modelcheck.proof.trusted.result import Proof
from oneleader.modelcheck.proof.trusted.solvers import require_solvers
from oneleader.spec.protocol import Protocol

_News = tuple[Proof | None, bool]
"""A proof, and whether it is the final result."""


class StoredAttempt:
    """The proof from a stored invariant and its recovery proof, which may run while the first check does."""

    def __init__(
        self,
        protocol: Protocol,
        options: ProofOptions,
        previous: tuple[ClauseDeclaration, ...],
        add_recovery: AddRecovery,
    ) -> None:
        self._add_recovery = add_recovery
        self.previous = previous
        self._protocol = protocol
        self._options = options
        self._job: Job[_News] | None = None
        self._cleanup = ExitStack()

    def start(self, run: RunContext) -> None:
        """Start both proofs on another core, if there is one and any invariant fits the spec."""

        def prove_ahead(emit: Callable[[_News], None], ahead: RunContext) -> None:
            options = replace(self._options, observer=Observer(lambda proof: emit((proof, False))))
            emit((self._prove(options, ahead), True))

        if has_free_core(run) and (self.previous or any(list_stored_invariants(self._protocol))):
            self._job = self._cleanup.enter_context(start_on_free_core(prove_ahead, run))

    def finish(self, run: RunContext) -> Proof | None:
        """Return a sufficient proof if there is one. The observer receives all results before that."""
        if self._job is not None:
            for proof, is_final in self._job.follow(run):
                if is_final or proof is None:
                    return proof
                self._options.observer.on_proof(proof)
        return self._prove(self._options, run)  # If the job has failed, this raises its error again.

    def close(self) -> None:
        self._cleanup.close()

    def _prove(self, options: ProofOptions, run: RunContext) -> Proof | None:
        require_solvers()
        notify = options.observer.on_proof
        proof = own_clauses.prove_from_stored(self._protocol, options, run, self.previous, notify)
        if proof is None:
            return None
        notify(proof)
        return self._add_recovery(proof, options, run)
