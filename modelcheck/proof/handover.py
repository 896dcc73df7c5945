"""Show the state of a proof that takes long, so that the user can take over while the search continues.

The search cannot be suspended, so all of this happens whenever its run polls. The examination runs on another core if
there is one. Otherwise the search waits for it.
"""

from __future__ import annotations

import os
import threading
import time
from collections.abc import Callable
from contextlib import ExitStack
from dataclasses import replace

from oneleader.modelcheck.base.budgets import EXAMINATION_SECONDS
from oneleader.modelcheck.base.cpu_budget import CpuBudget
from oneleader.modelcheck.base.jobs import Job, start_on_free_core
from oneleader.modelcheck.base.run import RunContext, is_only_thread
from oneleader.modelcheck.checkpoint.result_cache import NO_CACHE
from oneleader.modelcheck.proof.explain.findings import Diagnosis, Finding, Findings
from oneleader.modelcheck.proof.search.attempts import count_proved_sizes, has_only_fixed_sizes

EXAMINE_AFTER_SECONDS, SHOW_AFTER_SECONDS = 20.0, 50.0
"""When an unfinished proof is examined, and when its state is shown. Most proofs have ended before."""
INLINE_DELAY_FACTOR = 1.75
"""How much later the examination starts if it has no core of its own, and therefore holds up the search."""
EXAMINE_AFTER_FAILURE_SECONDS, SHOW_AFTER_FAILURE_SECONDS = 3.0, 10.0
"""The same after a proof has failed, when only the searches for a violation remain."""
INLINE_TIME_SHARE = 0.2
"""The fraction of the search time for which the search may wait for the examination."""
POLL_SECONDS = 0.1

Examine = Callable[[Callable[[Finding], None], RunContext], None]
"""Examines the unfinished proof, and passes each result to a function."""


class Handover:
    """The schedule on which an unfinished proof is examined, and on which `show` is called."""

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
        delay = EXAMINE_AFTER_SECONDS * (1.0 if run.jobs > 1 else INLINE_DELAY_FACTOR)
        self._examine_at = now + delay
        self._patience = CpuBudget(delay / 2)  # Other processes do a part of the work.
        self._show_at = now + SHOW_AFTER_SECONDS
        self._worker: Job[Finding] | None = None
        self._cleanup = ExitStack()
        self._is_started = self._is_finished = self._is_shown = self._is_closed = False
        self._shown: Diagnosis | None = None
        self.awaits_stored_attempt = False
        """Whether a stored invariant is still being tried. An examination would repeat that work."""

    def watch(self, run: RunContext) -> RunContext:
        """Return the context for the work that may take long."""
        return replace(run, on_poll=self._poll)

    def note_failure(self) -> None:
        """Bring the schedule forward, because no search for an invariant is left to wait for."""
        now = time.monotonic()
        self._patience = CpuBudget(0.0)
        self._examine_at = min(self._examine_at, now + EXAMINE_AFTER_FAILURE_SECONDS)
        self._show_at = min(self._show_at, now + SHOW_AFTER_FAILURE_SECONDS)

    def stop_examining(self) -> None:
        """End the examination, or keep it from starting."""
        self._is_started = self._is_finished = True
        self._worker = None
        self._cleanup.close()

    def close(self) -> None:
        """Abandon the examination, and show nothing from now on."""
        self._is_closed = True
        self.stop_examining()

    def _poll(self, may_block: bool) -> None:
        now = time.monotonic()
        if now < self._next_poll or self._is_closed or self._owner != (os.getpid(), threading.get_ident()):
            return
        self._next_poll = now + POLL_SECONDS
        self._collect()
        if self._findings.proof.proved or has_only_fixed_sizes(self._findings.proof):
            self.close()
        elif self._findings.is_side_search_running:
            self._postpone_examination()
            if count_proved_sizes(self._findings.proof):
                return  # It announces one size after another, and needs no help.
        elif not self._is_started and self._is_due(now) and self._can_examine():
            self._start(may_block)
        self._show_if_due()

    def _is_due(self, now: float) -> bool:
        """Return whether the proof has had its time. On a busy machine, it may be about to succeed."""
        return now >= self._examine_at and (self._patience.seconds_left <= 0 or now >= self._show_at)

    def _postpone_examination(self) -> None:
        if self._worker is not None:
            self.stop_examining()
            self._is_started = self._is_finished = False

    def _can_examine(self) -> bool:
        """Return whether no solver thread is running, and no candidate invariant is on its way to a proof."""
        sizes = [size for part in self._findings.proof.parts for size in part.sizes]
        has_failed = any(size.answers and not size.proved for size in sizes)
        is_promising = any(size.proved for size in sizes) and not has_failed and time.monotonic() < self._show_at
        return is_only_thread() and not is_promising and not self.awaits_stored_attempt

    def _start(self, may_block: bool) -> None:
        def examine(emit: Callable[[Finding], None], run: RunContext) -> None:
            self._examine(emit, replace(run, jobs=run.jobs - 1).within_cpu(EXAMINATION_SECONDS))

        self._worker = self._cleanup.enter_context(start_on_free_core(examine, self._run))
        if self._worker is not None:
            self._is_started = True
        elif may_block:
            self._is_started = True
            run = replace(self._run, on_poll=self._poll).within(self._inline_seconds).within_cpu(EXAMINATION_SECONDS)
            self._examine(self._findings.add, run)
            self.stop_examining()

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
        """Show the state once. Repeat that for the first counterexample to induction, and for the final one."""
        latest = self._findings.diagnosis
        latest = latest if latest is not None and latest.failure is not None else None
        is_news = latest is not self._shown and (self._shown is None or self._is_finished)
        if not self._is_closed and time.monotonic() >= self._show_at and (is_news or not self._is_shown):
            self._is_shown, self._shown = True, latest
            self._show()
