"""Run independent jobs as Ray tasks. Ray schedules them, and retries them if a worker is lost."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import Future
from concurrent.futures.process import BrokenProcessPool
from contextlib import contextmanager
from itertools import islice
from typing import Any, TypeVar

from oneleader.modelcheck.base.ray_cluster import ClusterError, connect_to_cluster, summarize_exception

T = TypeVar("T")

MAX_PENDING_TASKS = 10_000
"""The number of tasks that are submitted before their results are requested."""

MapFunction = Callable[[Callable[[Any], Any], Iterable[Any]], Iterator[Any]]
"""A function like `Pool.imap`."""
Preparation = tuple[Callable[..., None], tuple[object, ...]]

_is_prepared = False
"""Whether this Ray worker has run the initializer. A worker serves only one connection."""


def _run(preparation: Preparation, function: Callable[[Any], Any], item: object) -> Any:
    global _is_prepared
    if not _is_prepared:
        preparation[0](*preparation[1])
        _is_prepared = True
    return function(item)


@contextmanager
def open_cluster_pool(
    address: str, jobs: int, begin: Callable[..., None], arguments: tuple[object, ...]
) -> Iterator[MapFunction]:
    """Provide a function like `Pool.imap` that runs on a cluster. Raises ClusterError.

    Each worker first calls `begin(*arguments)`. All cores of an existing cluster are used, or `jobs` cores of a local
    one.
    """
    with connect_to_cluster(address, jobs):
        import ray

        task = ray.remote(_run).options(num_cpus=1)
        preparation = ray.put((begin, arguments))

        def imap(function: Callable[[Any], Any], items: Iterable[Any]) -> Iterator[Any]:
            unsubmitted = (task.remote(preparation, function, item) for item in items)
            return results(deque(islice(unsubmitted, MAX_PENDING_TASKS)), unsubmitted)

        def results(pending: deque[Any], unsubmitted: Iterator[Any]) -> Iterator[Any]:
            try:
                while pending:
                    yield ray.get(pending.popleft())
                    pending.extend(islice(unsubmitted, 1))
            except ray.exceptions.RayTaskError as problem:
                raise problem.cause from None
            except (ray.exceptions.RayError, ConnectionError) as problem:
                raise ClusterError(f"the cluster has failed: {summarize_exception(problem)}") from problem

        yield imap


def submit_to_cluster(function: Callable[..., T], *arguments: object) -> Future[T]:
    """Submit a call to the connected cluster, like `ProcessPoolExecutor.submit`.

    If the task is lost repeatedly, its future raises BrokenProcessPool.
    """
    import ray

    future: Future[T] = Future()

    def on_done(run: Future[T]) -> None:
        try:
            future.set_result(run.result())
        except ray.exceptions.RayTaskError as problem:
            future.set_exception(problem.cause)
        except Exception as problem:  # The future must complete whatever the error is.
            future.set_exception(BrokenProcessPool(summarize_exception(problem)))

    ray.remote(_call).options(num_cpus=1).remote(function, *arguments).future().add_done_callback(on_done)
    return future


def _call(function: Callable[..., T], *arguments: object) -> T:
    return function(*arguments)
