"""Run the search without templates beside the other searches, and decide when those should stop.

It starts on another core once the first search has failed or is taking long. Without one, it takes its turn in this
process.
"""

from __future__ import annotations

import math
import os
import threading
import time
from collections.abc import Callable
from contextlib import ExitStack, closing, suppress
from dataclasses import replace

from oneleader.modelcheck.base.budgets import PATIENCE_SECONDS, START_AFTER_SECONDS
from oneleader.modelcheck.base.earlier_runs import may_reuse
from oneleader.modelcheck.base.jobs import Job, start_on_free_core
from oneleader.modelcheck.base.run import OutOfTimeError, RunContext, is_only_thread
from oneleader.modelcheck.base.scheduler import Reason
from oneleader.modelcheck.base.threads import is_fork_safe
from oneleader.modelcheck.proof.explain.counterexamples import Refutation, describe_violation, make_refutation
from oneleader.modelcheck.proof.fixed_sizes import NAME, FixedSizeProver, News, find_relating_properties
from oneleader.modelcheck.proof.search.attempts import (
    Attempts,
    count_proved_sizes,
    rank_reduced_proof,
)
from oneleader.modelcheck.proof.search.ic3.system import find_unsupported
from oneleader.modelcheck.proof.search.searches import Search
from oneleader.modelcheck.proof.search.stored_proofs import save_proof
from oneleader.modelcheck.proof.trusted.result import Proof

RELATING_SHARE = 0.3
"""The fraction of `START_AFTER_SECONDS` that applies if a property relates several processes."""
POLL_SECONDS = 0.1


class SideSearch:
    """The schedule of the search without templates for one group of properties. `proof` is its best result."""

    def __init__(self, attempts: Attempts, run: RunContext) -> None:
        self._attempts = attempts
        self._run = attempts.options.limit_search(run)
        self._notify = attempts.options.observer.on_side_search
        self._owner = os.getpid(), threading.get_ident()
        self._began, self._next_poll = time.process_time(), -math.inf
        share = RELATING_SHARE if find_relating_properties(attempts.protocol) else 1.0
        self._start_after = share * START_AFTER_SECONDS
        self._worker: Job[News] | None = None
        self._cleanup = ExitStack()
        self._is_started = False
        self._refutation: Refutation | None = None
        self.proof: Proof | None = None

    @property
    def is_complete(self) -> bool:
        """Whether it has proved every fixed size, or refuted the spec."""
        return self._refutation is not None or _has_fixed_sizes(self.proof)

    @property
    def is_wanted(self) -> bool:
        """Whether it has started, or could add a size."""
        attempts, options = self._attempts, self._attempts.options
        is_allowed = options.learns_clauses and any(options.sizes) and not attempts.assumptions.without
        return self._is_started or (is_allowed and not self._is_needless and not self._run.is_expired)

    @property
    def _is_needless(self) -> bool:
        return any(map(_has_fixed_sizes, (self._attempts.best, self._attempts.unfinished, self._attempts.own)))

    def accompany(self, search: Search, attempts: Attempts, run: RunContext) -> Proof | Reason:
        """Run a search with templates for as long as it could add something."""

        def poll(may_block: bool) -> None:
            if run.on_poll is not None:
                run.on_poll(may_block)
            if (
                may_block
                and time.monotonic() >= self._next_poll
                and self._owner == (os.getpid(), threading.get_ident())
            ):
                self._poll()
                self._next_poll = time.monotonic() + POLL_SECONDS

        return search.attempt(attempts, replace(run, on_poll=poll))

    def finish(self, attempts: Attempts, run: RunContext) -> Proof | Reason:
        """Run the search or wait for it, and return its result if the templates have nothing better."""
        if unsupported := find_unsupported(attempts.protocol):
            run.report(f"{NAME} does not support {unsupported}")
        elif not self._is_started:
            self._run_here()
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
        self._notify(False)

    def _poll(self) -> None:
        attempts, spent = self._attempts, time.process_time() - self._began
        if self._is_needless:
            self.close()
        elif not self._is_started and self.is_wanted and not find_unsupported(attempts.protocol):
            self._start_if_due(spent)
        self._collect()
        may_improve = None in attempts.options.sizes and self._refutation is None
        if self.is_complete and not (may_improve and (spent < PATIENCE_SECONDS or self._is_needless)):
            raise OutOfTimeError

    def _start_if_due(self, spent: float) -> None:
        run, is_due = self._run, self._attempts.blamed is not None or spent > self._start_after
        if is_due and run.jobs > 1 and not run.cache.is_active and not run.is_on_cluster and is_fork_safe():
            self._notify(True)  # The examination of the unfinished proof then gives up its core.
            self._worker = self._cleanup.enter_context(start_on_free_core(self._search, run))
            self._is_started = self._worker is not None
        elif is_only_thread() and spent > PATIENCE_SECONDS:
            self._run_here()

    def _run_here(self) -> None:
        self._is_started = True
        self._notify(True)
        with suppress(OutOfTimeError), closing(self):
            self._search(self._receive, self._run)

    def _search(self, emit: Callable[[News], None], run: RunContext) -> None:
        FixedSizeProver(self._attempts, emit).run(run)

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


def _has_fixed_sizes(proof: Proof | None) -> bool:
    return proof is not None and all(size.proved for size in proof.sizes if size.size is not None)
