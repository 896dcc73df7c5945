"""Run independent jobs as Ray tasks. Ray schedules them, and retries them if a worker is lost."""

from collections import deque
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import Future
from concurrent.futures.process import BrokenProcessPool
from itertools import islice
from typing import Any

from oneleader.modelcheck.base.ray_cluster import ClusterError, describe_loss

MAX_PENDING_TASKS = 10_000
"""The number of tasks that are submitted before their results are requested."""


def map_on_cluster[T](function: Callable[[Any, Any], T], shared: object) -> Callable[[Iterable[Any]], Iterator[T]]:
    """Return a function that starts `function(shared, item)` for each item, and iterates over the results in order.

    The `shared` value is sent to the connected cluster only once. The iterator raises ClusterError.
    """
    import ray

    task = ray.remote(_call).options(num_cpus=1)
    reference = ray.put(shared)

    def start(items: Iterable[Any]) -> Iterator[T]:
        unsubmitted = (task.remote(function, reference, item) for item in items)
        return iterate_results(deque(islice(unsubmitted, MAX_PENDING_TASKS)), unsubmitted)

    def iterate_results(pending: deque[Any], unsubmitted: Iterator[Any]) -> Iterator[T]:
        try:
            while pending:
                yield ray.get(pending.popleft())
                pending.extend(islice(unsubmitted, 1))
        except ray.exceptions.RayTaskError as problem:
            raise problem.cause from None
        except (ray.exceptions.RayError, ConnectionError) as problem:
            raise ClusterError(f"the cluster has failed: {describe_loss(problem)}") from problem

    return start


def submit_to_cluster[T](function: Callable[..., T], *arguments: object) -> Future[T]:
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
            future.set_exception(BrokenProcessPool(describe_loss(problem)))

    ray.remote(_call).options(num_cpus=1).remote(function, *arguments).future().add_done_callback(on_done)
    return future


def _call[T](function: Callable[..., T], *arguments: object) -> T:
    return function(*arguments)
