"""The process pool that the prover, mutation testing, the simulator and the tuner share."""

import os
import signal
from collections import deque
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import Future, ProcessPoolExecutor
from contextlib import AbstractContextManager, ExitStack, contextmanager, nullcontext, suppress
from functools import cache, partial
from itertools import islice
from multiprocessing import get_context, parent_process
from multiprocessing.process import BaseProcess
from threading import Thread
from typing import Any

from oneleader.modelcheck.base.ray_cluster import connect_to_cluster
from oneleader.modelcheck.base.ray_executor import map_on_cluster
from oneleader.modelcheck.base.run import DEFAULT_RUN, RunContext
from oneleader.modelcheck.base.signals import defer_interrupts, ignore_ctrl_c
from oneleader.modelcheck.base.spawned_workers import SpawnedWorkers
from oneleader.modelcheck.base.threads import allow_fork_beside_own_threads, is_fork_safe, mark_fork_safe

MAX_SCHEDULED_CALLS = 4096
"""How far `map` schedules ahead of its results. Scheduling a million calls at once would take a minute."""

type OpenWorker = Callable[[], AbstractContextManager[Callable[[Any], Any]]]
"""Prepares a worker, and provides the function that it applies to each item."""

_worker: list[tuple[Callable[[Any], Any], ExitStack]] = []
"""In a worker process, its function and the resources of that function. It is empty in any other process."""


class ProcessPool:
    """Runs functions in worker processes. If a worker dies, its results raise BrokenProcessPool."""

    def __init__(self, executor: ProcessPoolExecutor | SpawnedWorkers, run: RunContext) -> None:
        self._executor = executor
        self._run = run
        self._process_ids: set[int] = set()

    def submit[T](self, function: Callable[..., T], *arguments: object) -> Future[T]:
        """Schedule one call."""
        with defer_interrupts():  # The first call starts the executor, which cannot shut down if it is half started.
            if isinstance(self._executor, SpawnedWorkers):
                future = self._executor.submit(function, *arguments)
                process_ids = [process.pid for process in self._executor.processes]
            else:
                with nullcontext() if self._executor._processes else allow_fork_beside_own_threads():
                    future = self._executor.submit(function, *arguments)
                process_ids = list(self._executor._processes)
        self._process_ids.update(process_ids)
        for budget in self._run.cpu_limits:
            for process_id in process_ids:
                budget.add_worker(process_id)
        return future

    def stop_charging(self) -> None:
        """Remove the workers from the budgets of the run, once they have ended."""
        for budget in self._run.cpu_limits:
            for process_id in self._process_ids:
                budget.remove_worker(process_id)

    def send_signal(self, number: signal.Signals) -> None:
        """Signal the workers of a `process_pool`."""
        assert isinstance(self._executor, ProcessPoolExecutor)
        for worker in _list_live_workers(self._executor):
            assert worker.pid is not None
            with suppress(ProcessLookupError):
                os.kill(worker.pid, number)

    def map[T](self, function: Callable[..., T], *iterables: Iterable[Any]) -> Iterator[T]:
        """Start the calls, and return an iterator over their results in order, which raises like `run.wait`."""
        # `Executor.map` waits for a result without regard to the run's limits.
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
    open_worker: OpenWorker | None = None,
    *,
    run: RunContext = DEFAULT_RUN,
    stop_signal: signal.Signals = signal.SIGKILL,
) -> Iterator[ProcessPool]:
    """Provide a pool whose workers end with the block, or with this process if it is killed.

    Workers ignore Ctrl-C, so that only the caller decides what an interruption means. They are forked on every system,
    and so see everything that this process has computed before its first call. Code that the API can reach must test
    `is_fork_safe` first, or use `portable_pool`.

    Args:
        count: The number of workers.
        open_worker: Called in each worker when it starts, to provide the function behind `call_worker`.
        run: The run that owns the workers.
        stop_signal: The signal for calls that are still running at the end. Pass SIGINT for calls that must clean up;
            they have to install a handler for it.
    """
    executor = ProcessPoolExecutor(count, get_context("fork"), _start_worker, (open_worker,))
    pool = ProcessPool(executor, run)
    try:
        yield pool
    finally:
        pool.send_signal(stop_signal)
        _close_result_writer(executor)
        executor.shutdown(cancel_futures=stop_signal != signal.SIGKILL)
        pool.stop_charging()


@contextmanager
def portable_pool(count: int, run: RunContext) -> Iterator[ProcessPool]:
    """Provide a pool for calls that need nothing but their arguments. Its workers are forked only if that is safe."""
    if is_fork_safe():
        with process_pool(count, run=run) as pool:
            yield pool
        return
    workers = SpawnedWorkers(count)
    pool = ProcessPool(workers, run)
    try:
        yield pool
    finally:
        with defer_interrupts():
            workers.close()
        pool.stop_charging()


@contextmanager
def open_workers(
    open_worker: OpenWorker, run: RunContext, cluster: str | None = None
) -> Iterator[Callable[[Iterable[Any]], Iterator[Any]]]:
    """Provide a function that maps items to results in order, in `run.jobs` processes or on the Ray `cluster`.

    `open_worker` must be picklable. A single local job runs in this process. Raises ClusterError.
    """
    if cluster is not None:
        with connect_to_cluster(cluster, run.jobs):
            yield map_on_cluster(_call_remote_worker, open_worker)
    elif run.jobs == 1:
        with open_worker() as work:
            yield partial(map, work)
    else:
        with ExitStack() as cleanup:

            @cache  # A progress callback may start a thread before the first items arrive.
            def open_pool() -> Callable[[Iterable[Any]], Iterator[Any]]:
                if is_fork_safe():
                    return partial(cleanup.enter_context(process_pool(run.jobs, open_worker, run=run)).map, call_worker)
                pool = cleanup.enter_context(portable_pool(run.jobs, run))
                return partial(pool.map, partial(_call_remote_worker, open_worker))

            yield lambda items: open_pool()(items)


def _list_live_workers(executor: ProcessPoolExecutor) -> list[BaseProcess]:
    """Return the pool's own workers. Other children of this process may belong to the embedding program."""
    return [worker for worker in list(executor._processes.values()) if worker.is_alive()]


def _close_result_writer(executor: ProcessPoolExecutor) -> None:
    """Close this process's end of the pipe on which the workers send results.

    A worker may be killed in the middle of a result. The executor waits for the rest as long as any writer is open."""
    results: Any = executor._result_queue
    results._writer.close()


def _start_worker(open_worker: OpenWorker | None) -> None:
    ignore_ctrl_c()
    signal.signal(signal.SIGTERM, signal.SIG_DFL)  # An inherited handler would act for the parent.
    mark_fork_safe(Thread(target=_exit_with_parent, daemon=True)).start()
    if open_worker is not None:
        _open_worker(open_worker)


def _open_worker(open_worker: OpenWorker) -> None:
    resources = ExitStack()
    _worker[:] = [(resources.enter_context(open_worker()), resources)]


def call_worker(item: object) -> Any:
    """Apply the function of this worker process to an item."""
    return _worker[0][0](item)


def _call_remote_worker(open_worker: OpenWorker, item: object) -> Any:
    if not _worker:  # A spawned worker serves only one pool, and a worker of Ray only one connection.
        _open_worker(open_worker)
    return call_worker(item)


def _exit_with_parent() -> None:
    if (parent := parent_process()) is not None:
        parent.join()
        os._exit(1)
