"""The process pool that the prover, mutation testing, the simulator and the tuner share."""

from __future__ import annotations

import os
import signal
from collections import deque
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import Future, ProcessPoolExecutor
from contextlib import contextmanager, suppress
from itertools import islice
from multiprocessing import get_context, parent_process
from multiprocessing.process import BaseProcess
from threading import Thread
from typing import Any, Literal, TypeVar

from oneleader.modelcheck.base.run import DEFAULT_RUN, RunContext
from oneleader.modelcheck.base.signals import defer_interrupts

T = TypeVar("T")

MAX_SCHEDULED_CALLS = 4096
"""How far `map` schedules ahead of its results. Scheduling a million calls at once would take a minute."""


class ProcessPool:
    """Runs functions in worker processes. If a worker dies, its results raise BrokenProcessPool."""

    def __init__(self, executor: ProcessPoolExecutor, run: RunContext) -> None:
        self._executor = executor
        self._run = run

    def submit(self, function: Callable[..., T], *arguments: object) -> Future[T]:
        """Schedule one call."""
        with defer_interrupts():  # The first call starts the executor, which cannot shut down if it is half started.
            return self._executor.submit(function, *arguments)

    def map(self, function: Callable[..., T], *iterables: Iterable[Any]) -> Iterator[T]:
        """Start the calls, and return an iterator over their results in order, which raises like `run.wait`."""
        # `Executor.map` cancels its futures when it is abandoned, and Python 3.11 fails on those once a worker is
        # killed.
        unscheduled = (self.submit(function, *arguments) for arguments in zip(*iterables, strict=False))
        scheduled = deque(islice(unscheduled, MAX_SCHEDULED_CALLS))

        def iterate_results() -> Iterator[T]:
            while scheduled:
                scheduled.extend(islice(unscheduled, 1))
                yield self._run.wait(scheduled.popleft())

        return iterate_results()


@contextmanager
def process_pool(
    count: int,
    initializer: Callable[..., None] | None = None,
    arguments: tuple[object, ...] = (),
    *,
    run: RunContext = DEFAULT_RUN,
    start_method: Literal["fork", "spawn"] = "fork",
    stop_signal: signal.Signals = signal.SIGKILL,
) -> Iterator[ProcessPool]:
    """Provide a pool whose workers end with the block, or with this process if it is killed.

    Workers ignore Ctrl-C, so that only the caller decides what an interruption means.

    Args:
        count: The number of workers.
        initializer: Called with `arguments` in each worker when it starts.
        arguments: The arguments of `initializer`.
        run: The run that owns the workers.
        start_method: With `fork`, workers see everything that this process has computed before its first call.
        stop_signal: The signal for calls that are still running at the end. Pass SIGINT for calls that must clean up;
            they have to install a handler for it.
    """
    executor = ProcessPoolExecutor(count, get_context(start_method), _start_worker, (initializer, arguments))
    try:
        yield ProcessPool(executor, run)
    finally:
        for worker in _list_live_workers(executor):
            assert worker.pid is not None
            with suppress(ProcessLookupError):
                os.kill(worker.pid, stop_signal)
        _close_result_writer(executor)
        executor.shutdown(cancel_futures=stop_signal != signal.SIGKILL)


def _list_live_workers(executor: ProcessPoolExecutor) -> list[BaseProcess]:
    """Return the pool's own workers. Other children of this process may belong to the embedding program."""
    return [worker for worker in list(executor._processes.values()) if worker.is_alive()]


def _close_result_writer(executor: ProcessPoolExecutor) -> None:
    """Close this process's end of the pipe on which the workers send results.

    A worker may be killed in the middle of a result. The executor waits for the rest as long as any writer is open."""
    results: Any = executor._result_queue
    results._writer.close()


def _start_worker(initializer: Callable[..., None] | None, arguments: tuple[object, ...]) -> None:
    signal.signal(signal.SIGINT, signal.SIG_IGN)
    signal.signal(signal.SIGTERM, signal.SIG_DFL)  # An inherited handler would act for the parent.
    Thread(target=_exit_with_parent, daemon=True).start()
    if initializer is not None:
        initializer(*arguments)


def _exit_with_parent() -> None:
    if (parent := parent_process()) is not None:
        parent.join()
        os._exit(1)
