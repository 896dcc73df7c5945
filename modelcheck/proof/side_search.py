"""Collect the results of the searches that prove one size at a time, on another core or in this process.

These are the search for clauses about data, and the search without templates. The plan in `induction` starts them.
"""

import math
import os
import threading
import time
from collections.abc import Callable
from contextlib import ExitStack, suppress
from dataclasses import replace

from oneleader.modelcheck.base import budgets
from oneleader.modelcheck.base.jobs import Job, start_on_free_core
from oneleader.modelcheck.base.run import OutOfTimeError, RunContext
from oneleader.modelcheck.base.scheduler import Reason
from oneleader.modelcheck.base.store.earlier_runs import may_reuse
from oneleader.modelcheck.proof.explain.counterexamples import Refutation, describe_violation, make_refutation
from oneleader.modelcheck.proof.fixed_sizes import NAME, FixedSizeProver, News
from oneleader.modelcheck.proof.invariants.ic3.system import find_unsupported
from oneleader.modelcheck.proof.search.attempts import (
    Attempts,
    count_proved_sizes,
    has_fixed_sizes,
    make_blank_proof,
    rank_reduced_proof,
)
from oneleader.modelcheck.proof.search.stored_proofs import save_proof
from oneleader.modelcheck.proof.trusted.result import Proof

POLL_SECONDS = 0.1


class SideSearch:
    """Those searches for one group of properties. `proof` is their best result."""

    def __init__(self, attempts: Attempts, run: RunContext) -> None:
        self._attempts = attempts
        self._run = attempts.options.limit_search(run)
        self._owner = os.getpid(), threading.get_ident()
        self._next_poll = -math.inf
        self._worker: Job[News] | None = None
        self._cleanup = ExitStack()
        self._is_started = False
        self._refutation: Refutation | None = None
        self.proof: Proof | None = None

    @property
    def is_complete(self) -> bool:
        """Whether it has proved every fixed size, or refuted the spec."""
        return self._refutation is not None or has_fixed_sizes(self.proof)

    @property
    def is_decisive(self) -> bool:
        """Whether no other search could add to its result."""
        return self._refutation is not None or (self.proof is not None and self.proof.proved)

    @property
    def is_wanted(self) -> bool:
        """Whether it has started, or could add a size."""
        attempts, options = self._attempts, self._attempts.options
        is_allowed = options.learns_clauses and any(options.sizes) and not attempts.assumptions.without
        has_begun = self._is_started or self.proof is not None
        return has_begun or (is_allowed and not self._is_needless and not self._run.is_expired)

    @property
    def can_start(self) -> bool:
        """Whether the search without templates should still start."""
        return self.is_open and not self._is_started and not find_unsupported(self._attempts.protocol)

    @property
    def is_open(self) -> bool:
        """Whether a fixed size remains to be proved."""
        return self.is_wanted and not self.is_complete and not self._is_needless

    @property
    def lacks_only_optional_size(self) -> bool:
        return self._attempts.options.is_any_optional and (self.is_complete or self._is_needless)

    @property
    def _is_needless(self) -> bool:
        return any(map(has_fixed_sizes, (self._attempts.best, self._attempts.unfinished, self._attempts.own)))

    def start_job(self) -> None:
        """Start the search on another core, if one is free."""
        self._worker = self._cleanup.enter_context(start_on_free_core(self._search, self._run))
        self._is_started = self._worker is not None

    def search_data_clauses(self, run: RunContext) -> None:
        """Run the search for clauses about data. If it proves every fixed size, that ends the other search."""
        # It imports the native engine, which most proofs do not need.
        from oneleader.modelcheck.proof.data_proofs import prove_data_properties

        def prove_election(emit: Callable[[News], None], own: RunContext) -> None:
            brief = own if attempts.options.requires_any else own.within_cpu(budgets.ELECTION_PROOF_SECONDS)
            with suppress(OutOfTimeError):
                if (reduced := prover.prove_election(brief, may_search=False)) is not None:
                    emit(replace(make_blank_proof(attempts), reduced=reduced))
            own.check()

        attempts = self._attempts
        prover = FixedSizeProver(attempts, self._receive)
        is_beside = False
        if attempts.options.proves_parts and attempts.reduced is None and self._worker is None:
            self._worker = self._cleanup.enter_context(start_on_free_core(prove_election, run))
            if not (is_beside := self._worker is not None):
                prove_election(self._receive, run)
        try:
            prove_data_properties(attempts, self._receive, self.watch(run))
        except OutOfTimeError:
            if not self.is_decisive:  # `watch` also stops a search that has nothing left to prove.
                raise
        while is_beside and self._collect():
            run.check()
            time.sleep(POLL_SECONDS)
        if self.proof is None or not self.is_complete:
            return
        self.close()
        self.proof = replace(self.proof, reduced=attempts.reduced)
        if attempts.options.proves_parts and not self.is_decisive and attempts.reduced is None:
            limited = run if attempts.options.requires_any else run.within_cpu(budgets.OPTIONAL_SIZE_SECONDS)
            with suppress(OutOfTimeError):
                limited = limited.until(attempts.options.optional_deadline)
                if (reduced := prover.prove_election(limited, may_search=True)) is not None:
                    self._receive(replace(self.proof, reduced=reduced))
            run.check()

    def run_here(self, run: RunContext) -> None:
        """Search in this process. If `run` stops that, the search may be started again."""
        with suppress(OutOfTimeError):
            self._search(self._receive, run)
            self._is_started = True

    def watch(self, run: RunContext) -> RunContext:
        """Return a context whose work collects the results of the job, and stops if they decide the proof."""

        def poll(may_block: bool) -> None:
            if run.on_poll is not None:
                run.on_poll(may_block)
            is_owner = self._owner == (os.getpid(), threading.get_ident())
            if may_block and is_owner and time.monotonic() >= self._next_poll:
                if self._is_needless:
                    self.close()
                self._collect()
                if self.is_decisive:
                    raise OutOfTimeError
                self._next_poll = time.monotonic() + POLL_SECONDS

        return replace(run, on_poll=poll)

    def finish(self, run: RunContext) -> Proof | Reason:
        """Wait for the job, and return the result of the search if the templates have nothing better."""
        attempts = self._attempts
        if not self.is_complete and (unsupported := find_unsupported(attempts.protocol)):
            run.report(f"{NAME} does not support {unsupported}")
        with suppress(OutOfTimeError):
            while self._collect():
                self._run.check()
                time.sleep(POLL_SECONDS)
        self.close()
        if self._refutation is not None:
            return self._refutation
        rivals = map(count_proved_sizes, filter(None, (attempts.best, attempts.unfinished)))
        if self.proof is None or count_proved_sizes(self.proof) <= max(rivals, default=0):
            return Reason.INCONCLUSIVE
        if self.is_complete and may_reuse(run) and not self._run.is_expired:
            save_proof(attempts, self.proof)
        return replace(self.proof, was_out_of_time=self._run.is_expired and not self.is_complete)

    def close(self) -> None:
        self._worker = None
        self._cleanup.close()

    def _search(self, emit: Callable[[News], None], run: RunContext) -> None:
        FixedSizeProver(self._attempts, emit).run(run.labelled(NAME))

    def _collect(self) -> bool:
        """Take the results of the other process, and return whether it is still running."""
        if (job := self._worker) is None:
            return False
        for item in job.take():
            self._receive(item)
        if job.is_done:
            error = job.error
            if isinstance(error, KeyboardInterrupt):
                raise error
            if error is not None and not isinstance(error, OutOfTimeError):  # The templates may yet succeed.
                self._receive(f"{NAME} has failed: {error!r}")
            self.close()
        return not job.is_done

    def _receive(self, news: News) -> None:
        attempts = self._attempts
        if isinstance(news, str):
            attempts.report_limit(news, self._run)
        elif isinstance(news, Proof):
            self.proof = max(news, self.proof or news, key=count_proved_sizes)
            attempts.reduced = max(news.reduced, attempts.reduced, key=rank_reduced_proof)
            attempts.options.observer.on_proof(news)
        else:
            self._refutation = make_refutation(attempts.protocol, attempts.options, describe_violation(news))
