"""Check larger clusters beside the search for an invariant, so that a correct spec does not wait for them."""

from __future__ import annotations

import mmap
import os
from collections.abc import Callable
from contextlib import ExitStack
from dataclasses import replace

from oneleader.modelcheck.base.jobs import Job, can_fork, start_job
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.proof.explain.counterexamples import ProofFailure
from oneleader.modelcheck.proof.induction import Refuter
from oneleader.modelcheck.source_check.result import SourceMismatchError

NICENESS = 10
"""The checks take little more than the cores that the proof leaves idle."""


class LargerChecks:
    """The jobs that look for a violation during a proof."""

    def __init__(self) -> None:
        self._jobs: list[Job[ProofFailure]] = []
        self._cleanup = ExitStack()
        self._has_violation = mmap.mmap(-1, 1)  # Forked processes share it.

    def start(self, refute: Refuter, run: RunContext) -> ProofFailure | None:
        """Start a search in a job. If there can be none, search at once and return the result."""

        def work(emit: Callable[[ProofFailure], None], own: RunContext) -> None:
            os.nice(NICENESS)
            if (failure := refute(own)) is not None:
                emit(failure)
                self._has_violation[0] = True

        may_fork = can_fork(run) and not run.cache.is_active and not run.is_on_cluster
        if may_fork and (job := self._cleanup.enter_context(start_job(work, run.quiet(), unwinds=True))):
            self._jobs.append(job)
            return None
        return refute(run)

    def watch(self, run: RunContext) -> RunContext:
        """Return a context that also expires once a job has found a violation."""
        outer = run.is_superseded
        return replace(run, is_superseded=lambda: bool(self._has_violation[0]) or (outer is not None and outer()))

    def wait(self, run: RunContext) -> ProofFailure | None:
        """Return the violation of the earliest job that finds one. Raises like `run.check`."""
        for job in self._jobs:
            for failure in job.follow(run):
                return failure
            if isinstance(job.error, SourceMismatchError):
                raise job.error
        return None

    def close(self) -> None:
        self._jobs.clear()
        self._cleanup.close()
