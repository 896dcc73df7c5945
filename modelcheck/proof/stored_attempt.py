"""Prove a spec from its stored invariants, on another core while its first check runs."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import ExitStack, closing
from dataclasses import replace

from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.proof.search import own_clauses
from oneleader.modelcheck.proof.search.attempts import (
    ProofOptions,
)
from oneleader.modelcheck.proof.search.observer import Observer
from oneleader.modelcheck.proof.search.recovery.extend import try_recovery
from oneleader.modelcheck.proof.search.stored_invariants import (
    list_stored_invariants,
)
from oneleader.modelcheck.proof.trusted.clauses import ClauseDeclaration
from oneleader.modelcheck.proof.trusted.parallel import Mailbox, can_run_ahead, run_ahead
from oneleader.modelcheck.proof.trusted.result import Proof
from oneleader.modelcheck.proof.trusted.solvers import require_solvers
from oneleader.spec.protocol import Protocol


class StoredAttempt:
    """The proof from a stored invariant and its recovery proof, which may run while the first check does."""

    def __init__(self, protocol: Protocol, options: ProofOptions, previous: tuple[ClauseDeclaration, ...]) -> None:
        self.previous = previous
        self._protocol = protocol
        self._options = options
        self._proof: Proof | None = None
        self._worker = ExitStack()
        self.prove_safety: Callable[[RunContext], tuple[Proof | None, list[Proof]]] = self._prove_safety
        """Returns a sufficient proof if there is one, and the proofs that leave a size open."""
        self.prove_recovery: Callable[[RunContext], Proof | None] = self._prove_recovery

    def start(self, run: RunContext) -> None:
        """Start both proofs on another core, if there is one and any invariant fits the spec."""
        if can_run_ahead(run) and (self.previous or any(list_stored_invariants(self._protocol))):
            mailbox: Mailbox[Proof] = self._worker.enter_context(closing(Mailbox()))

            def prove_ahead(ahead: RunContext) -> tuple[Proof | None, list[Proof]]:
                self._options = replace(self._options, observer=Observer(mailbox.put))
                return self._prove_safety(replace(ahead, jobs=run.jobs - 1))  # The check needs a core for longer.

            wait, self.prove_recovery = self._worker.enter_context(run_ahead((prove_ahead, self._prove_recovery), run))
            self.prove_safety = lambda waiting: wait(self._forward_results(mailbox, waiting))

    def close(self) -> None:
        self._worker.close()

    def _forward_results(self, mailbox: Mailbox[Proof], run: RunContext) -> RunContext:
        """Return a context in which to wait for the other process, and which passes its results to the observer."""

        def poll(may_block: bool) -> None:
            for proof in mailbox.take():
                self._options.observer.on_proof(proof)
            if run.on_poll is not None:
                run.on_poll(may_block)

        return replace(run, on_poll=poll)

    def _prove_safety(self, run: RunContext) -> tuple[Proof | None, list[Proof]]:
        require_solvers()
        partial: list[Proof] = []
        self._proof = own_clauses.prove_from_stored(self._protocol, self._options, run, self.previous, partial.append)
        return self._proof, partial

    def _prove_recovery(self, run: RunContext) -> Proof | None:
        return self._proof and try_recovery(self._proof, self._options, run)
