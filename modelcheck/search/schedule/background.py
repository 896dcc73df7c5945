"""Explore the last models of a command in other processes, while this one works through them from the first.

This is only an optimization. The results are still taken in order, and one that depends on a limit is discarded, so the
verdict is the same as without it.
"""

import mmap
import os
import signal
import time
from collections.abc import Callable, Sequence
from contextlib import AbstractContextManager, ExitStack, nullcontext, suppress
from dataclasses import replace
from typing import TYPE_CHECKING, Any, Self

from oneleader.modelcheck.base.memory import get_default_memory_limit
from oneleader.modelcheck.base.run import Lookahead, RunContext, StageRun, wait_briefly
from oneleader.modelcheck.base.store.serialization import read, serialize
from oneleader.modelcheck.evidence.outcome import Status
from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.liveness.check import can_use_second_process
from oneleader.modelcheck.liveness.results import RecoversResult
from oneleader.modelcheck.search.models import describe_sizes
from oneleader.modelcheck.search.options import Options
from oneleader.modelcheck.search.verdict import Exploration
from oneleader.modelcheck.semantics.model import Model

if TYPE_CHECKING:
    from concurrent.futures import Future

    from oneleader.modelcheck.base.executor import ProcessPool

MAX_WORKERS = 3
MEMORY_DIVISOR = 4
"""The workers share this part of the default memory limit, which is what that limit leaves free."""
NICENESS = 3
"""Halves the weight of a worker's threads, so that they leave a core to the serial work of the first process."""
COLLECTION_SECONDS = 1.0
"""How long a command whose time is up waits for the results of its workers."""
PROGRESS_BYTES = 256
FREE, CLAIMED = 0, 1


class BackgroundExplorer:
    """The workers that explore `models` with `explore`. Leaving its `with` block stops them."""

    def __init__(self, models: Sequence[Model], options: Options, explore: Callable[[Model, Options], Exploration]):
        # The time limit of a model that supports a proof depends on the earlier models.
        self._models = [model for i, model in enumerate(models) if not model.for_proofs and model not in models[:i]]
        self._options = options
        self._explore = explore
        self._cleanup = ExitStack()
        # Forked processes share these. If two of them claim a model at once, they only duplicate the work.
        self._claims = mmap.mmap(-1, len(self._models) + 1)
        self._progress = mmap.mmap(-1, (len(self._models) + 1) * PROGRESS_BYTES)
        self._futures: dict[int, Future[Any]] = {}
        self._analyses: list[tuple[object, Any]] = []
        """What a worker has prepared for one model, and needs again for other values of its constants."""
        self._is_started = False
        self._pool: ProcessPool | None = None

    @property
    def is_active(self) -> bool:
        return self._pool is not None

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self._claims[:] = bytes([CLAIMED]) * len(self._claims)
        with self._claims, self._progress:
            self._cleanup.close()

    def start(self) -> None:
        """Start the workers, unless that was tried before, no model is left, or the options do not allow it."""
        was_started, self._is_started = self._is_started, True
        unclaimed = [index for index in range(len(self._models)) if self._claims[index] == FREE]
        if was_started or not unclaimed or not _allows_workers(self._options):
            return
        # These modules are imported late because most checks start no process.
        from multiprocessing import current_process

        from oneleader.modelcheck.base.executor import call_worker, process_pool

        if current_process().daemon:  # A worker of `multiprocessing.Pool` may not have children.
            return
        count = min(self._options.limits.threads - 1, len(unclaimed), MAX_WORKERS)
        memory_bytes = get_default_memory_limit() // MEMORY_DIVISOR // count
        with suppress(OSError, NotImplementedError):  # The system refuses to fork, or has no semaphores.
            pool = self._cleanup.enter_context(process_pool(count, self._open_worker, stop_signal=signal.SIGINT))
            self._futures = {index: pool.submit(call_worker, (index, memory_bytes)) for index in reversed(unclaimed)}
            self._pool = pool

    def claim(self, model: Model) -> bool:
        """Keep the workers from starting on a model, and return whether one of them has already done so."""
        if model not in self._models:
            return False
        index = self._models.index(model)
        was_claimed, self._claims[index] = self._claims[index] == CLAIMED, CLAIMED
        return was_claimed and index in self._futures

    def take(self, model: Model, run: RunContext) -> Exploration | None:
        """Wait for a worker's result. Return None if the caller must explore the model. Raises like `run.check`."""
        index = self._models.index(model)
        future = self._futures[index]
        shown = ""
        while not wait_briefly([future]):
            run.check()
            if (line := self._read_progress(index)) != shown:
                shown = line
                run.report(line.removeprefix(f"{describe_sizes(model)}: "))
        # After an error, the caller repeats the exploration, and reports the error if it recurs.
        result = self._read_result(index, run.on_stage)
        del self._futures[index]
        return result if result is not None and _is_final(result) else None

    def interrupt(self) -> Exploration | None:
        """Pass Ctrl-C on to the workers, and return a violation that nobody has taken, with its best run so far."""
        self._claims[:] = bytes([CLAIMED]) * len(self._claims)
        if self._pool is not None:
            self._pool.send_signal(signal.SIGINT)
        with suppress(KeyboardInterrupt):  # A second Ctrl-C ends the wait.
            for future in self._futures.values():
                while not wait_briefly([future]):
                    pass
        results = filter(None, map(self._read_result, sorted(self._futures)))
        return next((result for result in results if result.answer is Answer.VIOLATED), None)

    def collect(self) -> list[Exploration]:
        """Return what the workers have decided by the deadline, at which they stop too."""
        self._claims[:] = bytes([CLAIMED]) * len(self._claims)
        end = time.monotonic() + COLLECTION_SECONDS
        for future in self._futures.values():
            wait_briefly([future], max(end - time.monotonic(), 0))
        results = filter(None, map(self._read_result, sorted(self._futures)))
        return [result for result in results if result.is_safe or result.answer is Answer.VIOLATED]

    def _read_result(self, index: int, on_stage: Callable[[StageRun], None] | None = None) -> Exploration | None:
        future = self._futures[index]
        if not future.done() or future.cancelled() or future.exception() or future.result() is None:
            return None
        content, stages = future.result()
        if on_stage is not None:
            for stage in stages:
                on_stage(stage)
        result: Exploration | None = None if content is None else read(content, _list_shared(self._models[index]))
        return result

    def _read_progress(self, index: int) -> str:
        line = self._progress[index * PROGRESS_BYTES : (index + 1) * PROGRESS_BYTES]
        return line.rstrip(b"\0").decode(errors="ignore")

    def _open_worker(self) -> AbstractContextManager[Callable[[Any], object]]:
        with suppress(OSError):
            os.nice(NICENESS)
        return nullcontext(self._work)

    def _work(self, task: tuple[int, int]) -> object:
        """Explore a model in a worker, and return its serialized result if that is useful, and its stages."""
        index, memory_bytes = task

        def report(line: str) -> None:
            padded = line.encode()[:PROGRESS_BYTES].ljust(PROGRESS_BYTES, b"\0")
            self._progress[index * PROGRESS_BYTES : (index + 1) * PROGRESS_BYTES] = padded

        signal.signal(signal.SIGINT, signal.default_int_handler)  # Unwinding stops the compilers.
        try:
            if self._claims[index] == CLAIMED:
                return None
            self._claims[index] = CLAIMED
            stages: list[StageRun] = []
            run = replace(self._options.run, report=report, on_stage=stages.append)
            model = self._models[index]
            with ExitStack() as cleanup:
                run = replace(run, lookahead=Lookahead(cleanup, results=self._analyses))
                exploration = self._explore(model, self._options.with_limits(run=run, memory_bytes=memory_bytes))
            signal.signal(signal.SIGINT, signal.SIG_IGN)
            is_useful = _is_final(exploration) or exploration.is_safe or exploration.answer is Answer.VIOLATED
            return serialize(exploration, _list_shared(model)) if is_useful else None, stages
        finally:
            signal.signal(signal.SIGINT, signal.SIG_IGN)


def _allows_workers(options: Options) -> bool:
    """Return whether a check is an exhaustive search in memory, with no limit that the workers would have to share."""
    is_in_memory = options.checkpoint_directory is None and options.distribution is None and options.sampling is None
    return is_in_memory and not options.limits.memory_bytes and can_use_second_process(options.limits)


def _list_shared(model: Model) -> tuple[object, ...]:
    return (model, model.protocol, *model.protocol.properties)


def _is_final(exploration: Exploration) -> bool:
    """Return whether more memory would not change an exploration."""
    outcome = exploration.outcome
    violated = [result for result in exploration.liveness if result.is_violated and result.trace is not None]
    if violated and (not exploration.is_safe or (isinstance(violated[0], RecoversResult) and violated[0].is_sampled)):
        return True  # It was found before the long searches, and within a budget of states.
    if outcome is None or not (exploration.is_proved or outcome.status in (Status.EXHAUSTED, Status.VIOLATION)):
        return False
    has_all_liveness = not any(result.reached_limit for result in exploration.liveness)
    return has_all_liveness and (exploration.answer is not Answer.VIOLATED or exploration.has_final_run)
