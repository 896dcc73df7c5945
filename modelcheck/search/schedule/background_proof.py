"""Try a proof in a job, and let it end the searches and the random walks that it makes unnecessary."""

import mmap
import time
from collections.abc import Callable, Iterable, Sequence
from contextlib import ExitStack
from enum import IntEnum

from oneleader.modelcheck.base.jobs import RESULT_POLL_SECONDS, Job, start_job, start_on_free_core
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.search.questions import Question
from oneleader.modelcheck.search.random_runs.walks import WalkViolation
from oneleader.modelcheck.search.schedule.evidence import SafetyProof, answers, is_same_model
from oneleader.modelcheck.semantics.model import Model

type ProverNews = SafetyProof | WalkViolation


class _Flag(IntEnum):
    """The positions of the flags that follow those of the models."""

    IS_SOLVED = -3
    IS_REFUTED = -2
    HAS_ENDED = -1


class BackgroundProof:
    """The latest such job of a request. Any process that is forked after its start may ask for its results."""

    def __init__(self) -> None:
        self._job: Job[ProverNews] | None = None
        self._models: Sequence[Model] = ()
        self._flags: mmap.mmap | bytes = bytes(len(_Flag))
        self.has_searched = False

    @property
    def has_started(self) -> bool:
        return self._job is not None

    @property
    def is_running(self) -> bool:
        return self._job is not None and self._job.is_running

    @property
    def needs_core(self) -> bool:
        """Whether the job still has work. Its process outlives its last result for a moment."""
        is_answered = self._flags[_Flag.HAS_ENDED] or all(self._flags[: len(self._models)])
        return self.is_running and not is_answered

    @property
    def is_searching(self) -> bool:
        return self.has_searched and self.is_running

    def start(
        self,
        attempt: Callable[[RunContext, Callable[[], None]], Iterable[ProverNews]],
        models: Sequence[Model],
        run: RunContext,
        cleanup: ExitStack,
        *,
        may_search: bool,
    ) -> None:
        """Start a job for some models, if that is possible. A search reserves its core."""
        flags = cleanup.enter_context(mmap.mmap(-1, len(models) + len(_Flag)))

        def note_solution() -> None:
            flags[_Flag.IS_SOLVED] = True

        def prove(emit: Callable[[ProverNews], None], own: RunContext) -> None:
            try:
                for news in attempt(own, note_solution):
                    emit(news)
                    flags[_Flag.IS_REFUTED] |= isinstance(news, WalkViolation)
                    for position, model in enumerate(models):
                        flags[position] |= isinstance(news, SafetyProof) and answers(news, Question(model))
            finally:
                flags[_Flag.HAS_ENDED] = True

        job = cleanup.enter_context((start_on_free_core if may_search else start_job)(prove, run, unwinds=True))
        if job is not None:
            self._job = job
            self._models = models
            self._flags = flags
            self.has_searched = may_search

    def is_refuted(self) -> bool:
        """Return whether `take` has a violation."""
        return bool(self._flags[_Flag.IS_REFUTED])

    def watch(self, models: Sequence[Model]) -> Callable[[], bool]:
        """Return a quick test of whether `take` has a proof for all of these models, or a violation."""
        flags = self._flags
        positions = [
            next((index for index, own in enumerate(self._models) if is_same_model(own, model)), None)
            for model in models
        ]
        return lambda: self.is_refuted() or all(index is not None and flags[index] for index in positions)

    def watch_failure(self, model: Model) -> Callable[[], bool]:
        """Return a quick test of whether the job has ended without an answer for a model."""
        is_answered = self.watch([model])
        return lambda: bool(self._flags[_Flag.HAS_ENDED]) and not is_answered()

    def give_head_start(self, seconds: float, run: RunContext) -> None:
        """Wait a little for the end of the job, in any process. Raises like `run.check`.

        The wait continues if the solver has succeeded, because only a bug in Oneleader can then stop the proof.
        """
        deadline = time.monotonic() + seconds
        while self.has_started and not self._flags[_Flag.HAS_ENDED]:
            if time.monotonic() >= deadline and not self._flags[_Flag.IS_SOLVED]:
                return
            run.check()
            time.sleep(RESULT_POLL_SECONDS)

    def take(self) -> Iterable[ProverNews]:
        return () if self._job is None else self._job.take()

    def wait(self, run: RunContext) -> Iterable[ProverNews]:
        """Yield the remaining results. Raises like `run.check`."""
        return () if self._job is None else self._job.follow(run)
