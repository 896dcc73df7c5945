"""Try a proof in a job, and let it end the searches and the random walks that it makes unnecessary."""

from __future__ import annotations

import mmap
from collections.abc import Callable, Iterable, Sequence
from contextlib import ExitStack

from oneleader.modelcheck.base.jobs import Job, start_job, start_on_free_core
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.search.questions import Question
from oneleader.modelcheck.search.schedule.evidence import SafetyProof, answers, is_same_model
from oneleader.modelcheck.semantics.model import Model

type SafetyProver = Callable[[Sequence[Model], RunContext, bool], Iterable[SafetyProof]]
"""Tries to prove that some models are safe. The flag allows a search for an invariant if no stored one suffices."""


class BackgroundProof:
    """The latest such job of a request. Any process that is forked after its start may ask for its results."""

    def __init__(self) -> None:
        self._job: Job[SafetyProof] | None = None
        self._models: Sequence[Model] = ()
        self._flags: mmap.mmap | None = None
        self.has_searched = False

    @property
    def has_started(self) -> bool:
        return self._job is not None

    @property
    def is_running(self) -> bool:
        return self._job is not None and self._job.is_running

    @property
    def is_searching(self) -> bool:
        return self.has_searched and self.is_running

    def start(
        self, prover: SafetyProver, models: Sequence[Model], run: RunContext, cleanup: ExitStack, *, may_search: bool
    ) -> None:
        """Start a job for some models, if that is possible. A search reserves its core."""
        flags = cleanup.enter_context(mmap.mmap(-1, len(models)))

        def prove(emit: Callable[[SafetyProof], None], own: RunContext) -> None:
            for proof in prover(models, own, may_search):
                emit(proof)
                for position, model in enumerate(models):
                    flags[position] |= answers(proof, Question(model))

        job = cleanup.enter_context((start_on_free_core if may_search else start_job)(prove, run, unwinds=True))
        if job is not None:
            self._job = job
            self._models = models
            self._flags = flags
            self.has_searched = may_search

    def watch(self, models: Sequence[Model]) -> Callable[[], bool]:
        """Return a quick test of whether `take` has a proof for all of these models."""
        flags = self._flags
        positions = [
            next((index for index, own in enumerate(self._models) if is_same_model(own, model)), None)
            for model in models
        ]
        return lambda: flags is not None and all(index is not None and flags[index] for index in positions)

    def take(self) -> Iterable[SafetyProof]:
        return () if self._job is None else self._job.take()

    def wait(self, run: RunContext) -> Iterable[SafetyProof]:
        """Yield the remaining proofs. Raises like `run.check`."""
        return () if self._job is None else self._job.follow(run)
