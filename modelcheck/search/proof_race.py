"""Try to prove safety beside the long searches of large clusters, and take whichever ends first.

The job has to be forked before the workers of `background` start a thread, so it sleeps until a search wakes it.
"""

from __future__ import annotations

import mmap
import time
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import replace

from oneleader.modelcheck.base.budgets import SEARCH_SECONDS_BEFORE_PROOF
from oneleader.modelcheck.base.jobs import can_fork, start_job
from oneleader.modelcheck.base.outcome import Progress, Watch
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.liveness.check import SMALL_SIZE
from oneleader.modelcheck.semantics.model import Model

SafetyProver = Callable[[Sequence[Model], RunContext], Iterable[Model]]
"""Returns those of the models in which no run violates a safety property."""

MAX_COUNTED_CORES = 3
"""A search with more threads spends its budget no faster, so one that is quick keeps its state counts."""
WAKE_POLL_SECONDS = 0.1


class ProofRace:
    """The flags that the searches, in any process, share with the proof: one for each model, and one to start it."""

    def __init__(self, models: Sequence[Model], flags: mmap.mmap) -> None:
        self._models, self._flags = models, flags
        self._spent = 0.0

    def is_proved(self, model: Model) -> bool:
        return model in self._models and bool(self._flags[self._models.index(model)])

    def count_assignments(self, model: Model) -> int:
        """Return for how many values of the constants the size of a model is checked."""
        return len({other.given for other in (model, *self._models) if other.sizes == model.sizes})

    def enter(self, model: Model, run: RunContext, watch: Watch) -> tuple[RunContext, Watch]:
        """Return a context that expires once a model is proved, and a callback that counts the work of its search."""
        if model not in self._models:
            return run, watch
        index, before, cpu_start, start = self._models.index(model), self._spent, time.process_time(), time.monotonic()
        # The searches with other values of the constants will take about as long.
        alike_count = self.count_assignments(model)

        def count(progress: Progress) -> None:
            own = min(time.process_time() - cpu_start, MAX_COUNTED_CORES * (time.monotonic() - start))
            self._spent = before + own
            if before + own * alike_count >= SEARCH_SECONDS_BEFORE_PROOF:
                self._flags[-1] = True
            watch(progress)

        return replace(run, is_superseded=lambda: bool(self._flags[index])), count


@contextmanager
def open_race(models: Sequence[Model], prover: SafetyProver | None, run: RunContext) -> Iterator[ProofRace | None]:
    """Provide a race for the large models, or None if there is none. If the proof fails, only the searches count."""
    large = [model for model in models if max(model.sizes) > SMALL_SIZE and not model.for_proofs]
    if prover is None or not large or not can_fork(run):
        yield None
        return

    def prove(_: Callable[[None], None], own: RunContext) -> None:
        while not flags[-1]:
            time.sleep(WAKE_POLL_SECONDS)
        for model in prover(large, own):
            flags[large.index(model)] = True

    with mmap.mmap(-1, len(large) + 1) as flags, start_job(prove, run.quiet(), unwinds=True):
        yield ProofRace(large, flags)
