"""Examine a proof that takes long and show its state, so that the user can take over while the search continues.

The plans in `induction` and `prove` decide when the examination starts. Polling only collects and shows its results.
"""

import os
import threading
import time
from collections.abc import Callable
from contextlib import ExitStack
from dataclasses import replace

from oneleader.modelcheck.base.jobs import Job, start_on_free_core
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.base.store.result_cache import NO_CACHE
from oneleader.modelcheck.proof.explain.findings import Finding, Findings
from oneleader.modelcheck.proof.search.attempts import count_proved_sizes, has_only_fixed_sizes

SHOW_AFTER_SECONDS = 50.0
"""When the state of an unfinished proof is shown. Most proofs have ended before."""
SHOW_AFTER_FAILURE_SECONDS = 10.0
"""The same after a proof has failed, when only the searches for a violation remain."""
INLINE_TIME_SHARE = 0.2
"""The fraction of the search time for which the search may wait for the examination."""
POLL_SECONDS = 0.1

type Examine = Callable[[Callable[[Finding], None], RunContext], None]
"""Examines the unfinished proof, and passes each result to a function."""


class Handover:
    """The examination of an unfinished proof, and the schedule on which `show` is called.

    Attributes:
        is_started: Whether the examination has started. It runs at most once.
    """

    def __init__(
        self, findings: Findings, examine: Examine, show: Callable[[], None], search_seconds: float, run: RunContext
    ) -> None:
        self._findings = findings
        self._examine = examine
        self._show = show
        self._inline_seconds = INLINE_TIME_SHARE * search_seconds
        self._run = replace(run.quiet(), cache=NO_CACHE, is_on_cluster=False)
        self._report = run.report
        self._owner = os.getpid(), threading.get_ident()
        self._next_poll = now = time.monotonic()
        self._show_at = now + SHOW_AFTER_SECONDS
        self._worker: Job[Finding] | None = None
        self._cleanup = ExitStack()
        self.is_started = self._is_explained = self._is_shown = self._is_closed = False

    def watch(self, run: RunContext) -> RunContext:
        """Return the context for the work that may take long."""
        return replace(run, on_poll=self._poll)

    def examine(self, run: RunContext) -> None:
        """Start the examination on another core. If none is free, do it now, for as long as `run` allows."""

        def work(emit: Callable[[Finding], None], own: RunContext) -> None:
            self._examine(emit, replace(own, jobs=own.jobs - 1))

        self.is_started = True
        self._worker = self._cleanup.enter_context(start_on_free_core(work, self._run))
        if self._worker is None:
            inline = replace(run.quiet(), cache=NO_CACHE, is_on_cluster=False)
            self._examine(self._findings.add, inline.within(self._inline_seconds))
            self.stop_examining()

    def note_failure(self) -> None:
        """Bring the schedule forward, because no search for an invariant is left to wait for."""
        self._show_at = min(self._show_at, time.monotonic() + SHOW_AFTER_FAILURE_SECONDS)

    def stop_examining(self) -> None:
        """End the examination, or keep it from starting."""
        self.is_started = True
        self._worker = None
        self._cleanup.close()

    def close(self) -> None:
        """Abandon the examination, and show nothing from now on."""
        self._is_closed = True
        self.stop_examining()

    def _poll(self, _may_block: bool) -> None:
        now = time.monotonic()
        if now < self._next_poll or self._is_closed or self._owner != (os.getpid(), threading.get_ident()):
            return
        self._next_poll = now + POLL_SECONDS
        self._collect()
        proof = self._findings.proof
        if proof.proved or has_only_fixed_sizes(proof):
            self.close()
        elif self.is_started or not count_proved_sizes(proof):  # Otherwise it announces one size after another.
            self._show_if_due()

    def _collect(self) -> None:
        if (job := self._worker) is None:
            return
        for finding in job.take():
            self._findings.add(finding)
        if job.is_done:
            if job.error is not None:  # The proof does not depend on it, and may yet succeed.
                self._report(f"the examination of the unfinished proof has failed: {job.error!r}")
            self.stop_examining()

    def _show_if_due(self) -> None:
        """Show the state once. Repeat that only for the first counterexample to induction."""
        latest = self._findings.diagnosis
        is_news = not self._is_explained and latest is not None and latest.failure is not None
        if not self._is_closed and time.monotonic() >= self._show_at and (is_news or not self._is_shown):
            self._is_shown, self._is_explained = True, is_news
            self._show()
