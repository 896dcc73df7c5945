"""Prove a spec from its stored invariants, or by the search about its data, while its first check runs."""

import os
import threading
import time
from collections.abc import Callable, Iterable
from contextlib import ExitStack, suppress
from dataclasses import replace
from functools import partial
from typing import NamedTuple, assert_never

from oneleader.modelcheck.base import budgets
from oneleader.modelcheck.base.cpu_budget import CpuBudget
from oneleader.modelcheck.base.jobs import RESULT_POLL_SECONDS, Job, has_free_core, start_on_free_core
from oneleader.modelcheck.base.run import OutOfTimeError, RunContext
from oneleader.modelcheck.base.store.earlier_runs import may_reuse
from oneleader.modelcheck.proof.induction import prove_about_data, starts_with_data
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

POLL_SECONDS = 0.1


class _Result(NamedTuple):
    proof: Proof | None
    has_searched: bool


class _Safety(NamedTuple):
    """The result of the search, to which the other core goes on to add the recovery proofs."""

    proof: Proof


type _News = Proof | _Safety | _Result


class StoredAttempt:
    """The proof from a stored invariant and its recovery proof, which may run while the first check does.

    Attributes:
        has_searched: Whether the other core has gone on with the search for clauses about data.
        safety: The proof that this search has found, before any recovery proof.
    """

    def __init__(
        self,
        protocol: Protocol,
        options: ProofOptions,
        previous: tuple[ClauseDeclaration, ...],
        add_recovery: AddRecovery,
    ) -> None:
        self._add_recovery = add_recovery
        self.previous = previous
        self.has_searched = False
        self.safety: Proof | None = None
        self._protocol = protocol
        self._options = options
        self._job: Job[_News] | None = None
        self._result: _Result | None = None
        self._cleanup = ExitStack()

    def start(self, run: RunContext) -> RunContext:
        """Start both proofs on another core, if there is one and any invariant fits the spec.

        Return the context for the first check, which publishes the results of a search as they arrive.
        """
        if not has_free_core(run) or not (self.previous or any(list_stored_invariants(self._protocol))):
            return run
        may_search = starts_with_data(self._protocol, replace(self._options, reuses_invariant=may_reuse(run)))
        self._job = self._cleanup.enter_context(start_on_free_core(partial(self._prove_ahead, may_search), run))
        owner = os.getpid(), threading.get_ident()
        next_poll = time.monotonic()

        def poll(may_block: bool) -> None:
            nonlocal next_poll
            if run.on_poll is not None:
                run.on_poll(may_block)
            if may_block and owner == (os.getpid(), threading.get_ident()) and time.monotonic() >= next_poll:
                self._receive(() if self._job is None else self._job.take())
                next_poll = time.monotonic() + POLL_SECONDS

        return replace(run, on_poll=poll) if may_search else run

    def wait_for_safety(self, run: RunContext) -> None:
        """Wait until the other core has ended, or only has recovery left to prove. Raises like `run.check`."""
        while self._job is not None and not self._job.is_done and self.safety is None and self._result is None:
            run.check()
            time.sleep(RESULT_POLL_SECONDS)
            self._receive(self._job.take())

    def finish(self, run: RunContext) -> Proof | None:
        """Return a sufficient proof if there is one. The observer receives all results before that."""
        job = self._job
        self._job = None  # Polling would otherwise take its results out of order.
        if job is not None:
            self._receive(job.follow(run))
        if self._result is None:
            return self._prove(self._options, run)  # If the job has failed, this raises its error again.
        self.has_searched = self._result.has_searched
        return self._result.proof

    def close(self) -> None:
        self._job = None
        self._cleanup.close()

    def _receive(self, news: Iterable[_News]) -> None:
        for item in news:
            match item:
                case _Result():
                    self._result = item
                    return
                case _Safety(proof):
                    self.safety = proof
                case Proof():
                    self._options.observer.on_proof(item)
                case _:
                    assert_never(item)

    def _prove_ahead(self, may_search: bool, emit: Callable[[_News], None], run: RunContext) -> None:
        allowance = CpuBudget(budgets.PROOF_AHEAD_SECONDS)
        options = replace(self._options, observer=Observer(emit))
        if (proof := self._prove(options, run)) is not None or not may_search:
            emit(_Result(proof, has_searched=False))
            return
        with suppress(OutOfTimeError):
            limited = run.until((time.monotonic() + options.search_deadline) / 2)
            proof = prove_about_data(self._protocol, replace(options, reuses_invariant=may_reuse(run)), limited)
        if proof is not None:
            emit(_Safety(proof))
        options = options.limit_recovery(allowance)
        emit(_Result(proof and self._add_recovery(proof, options, run), has_searched=True))

    def _prove(self, options: ProofOptions, run: RunContext) -> Proof | None:
        require_solvers()
        notify = options.observer.on_proof
        proof = own_clauses.prove_from_stored(self._protocol, options, run, self.previous, notify)
        if proof is None:
            return None
        notify(proof)
        return self._add_recovery(proof, options, run)
