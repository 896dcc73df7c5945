"""The interface of a pool of search workers, and an implementation that uses threads of this process."""

from collections.abc import Callable, Sequence
from concurrent.futures import Future, ThreadPoolExecutor, wait
from typing import Any, Protocol, Self

from oneleader.modelcheck.base.run import wait_briefly
from oneleader.modelcheck.base.signals import defer_interrupts
from oneleader.modelcheck.sharded.worker import Worker
from oneleader.spec.immutable import immutable

POLL_INTERVAL_SECONDS = 0.1
"""The polling interval in seconds while waiting for results."""

Promise = Any
"""A future result of a worker. Passed as an argument to a call, it resolves without going through this process."""


class WorkerLostError(Exception):
    """A worker or one of its results was lost."""


@immutable
class WorkerPlacement:
    """The machine that a worker runs on, and its number of threads."""

    machine: str
    threads: int


class WorkerPool(Protocol):
    """A pool of workers, each of which executes its calls in order."""

    @property
    def places(self) -> Sequence[WorkerPlacement]: ...

    @property
    def where(self) -> str:
        """A description of where the workers run, or an empty string if they are in this process."""
        ...

    def call(self, worker: int, method: str, *arguments: object, results: int = 1) -> list[Promise]:
        """Call a method of `Worker` without waiting, and return one promise for each of its `results`."""
        ...

    def results(self, promises: Sequence[Promise], tick: Callable[[], None]) -> list[Any]:
        """Wait for results, calling `tick` periodically.

        Raises WorkerLostError, or whatever a worker or `tick` raises.
        """
        ...

    def replace_lost(self, tick: Callable[[], None]) -> set[int]:
        """Replace the workers that have failed, and return their indices."""
        ...

    def dismiss(self) -> None:
        """End the search: abandon pending calls and release all states."""
        ...


@immutable
class _LocalPromise:
    future: Future[Any]
    index: int | None

    def result(self) -> Any:
        return self.future.result() if self.index is None else self.future.result()[self.index]


class LocalPool:
    """A pool of workers in this process, to be used as a context manager. A disk-based search needs only one."""

    where = ""

    def __init__(self, threads: int, workers: int = 1) -> None:
        self.places = [WorkerPlacement("here", threads)] * workers
        self.workers = [Worker() for _ in range(workers)]
        self._executors = [ThreadPoolExecutor(1) for _ in range(workers)]

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        for executor in self._executors:
            executor.shutdown()

    def call(self, worker: int, method: str, *arguments: object, results: int = 1) -> list[Promise]:
        work = getattr(self.workers[worker], method)
        with defer_interrupts():
            future = self._executors[worker].submit(
                lambda: work(
                    *(argument.result() if isinstance(argument, _LocalPromise) else argument for argument in arguments)
                )
            )
        return [_LocalPromise(future, None if results == 1 else index) for index in range(results)]

    def results(self, promises: Sequence[Promise], tick: Callable[[], None]) -> list[Any]:
        tick()
        for promise in promises:
            while not wait_briefly([promise.future], POLL_INTERVAL_SECONDS):
                tick()
        with defer_interrupts():
            return [promise.result() for promise in promises]

    def replace_lost(self, tick: Callable[[], None]) -> set[int]:
        return set()

    def dismiss(self) -> None:
        for worker in self.workers:
            worker.cancel()
        pairs = zip(self._executors, self.workers, strict=True)
        with defer_interrupts():
            wait([executor.submit(worker.close) for executor, worker in pairs])
