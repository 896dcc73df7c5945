"""Map a function over items in forked processes or on a cluster."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from typing import Any, TypeVar

from oneleader.modelcheck.base.executor import process_pool
from oneleader.modelcheck.base.ray_executor import submit_to_cluster
from oneleader.modelcheck.checkpoint.result_cache import always, map_cached

WORKER_PROCESSES = 2

_worker_function: Callable[[Any], Any]
"""The function that this worker process maps. It is inherited in the fork, so it need not be picklable."""
_is_on_a_cluster = False

Given = TypeVar("Given")
Found = TypeVar("Found")


def map_forked(
    work: Callable[[Given], Found],
    of: Sequence[Given],
    about: object = None,
    is_final: Callable[[Found], bool] = always,
) -> list[Found]:
    """Apply `work` to each item of `of` in forked processes, and return the results in order.

    If `about` is given, the results that satisfy `is_final` are cached under that key and the item.
    """
    with process_pool(WORKER_PROCESSES, _set_worker_function, (work,)) as pool:
        if about is None:
            return list(pool.map(_call_worker_function, of))
        return list(map_cached(about, of, lambda remaining: pool.map(_call_worker_function, remaining), is_final))


def _set_worker_function(work: Callable[[Any], Any]) -> None:
    global _worker_function
    _worker_function = work


def _call_worker_function(item: Any) -> Any:
    return _worker_function(item)


@contextmanager
def use_cluster() -> Iterator[None]:
    """Send distributable work to the connected cluster within this context.

    A task that is lost repeatedly raises BrokenProcessPool.
    """
    global _is_on_a_cluster
    _is_on_a_cluster = True
    try:
        yield
    finally:
        _is_on_a_cluster = False


def is_on_a_cluster() -> bool:
    return _is_on_a_cluster


def map_distributed(work: Callable[[Given], Found], of: Sequence[Given], about: object = None) -> list[Found]:
    """Apply `work` to each item on the cluster if one is in use, and otherwise in forked processes.

    The work must not contain formulas: they are compared by identity, and their variables are numbered by a counter
    that is local to the process that created them.
    """
    if not _is_on_a_cluster:
        return map_forked(work, of, about)

    def map_remotely(remaining: Sequence[Given]) -> Iterator[Found]:
        futures = [submit_to_cluster(work, item) for item in remaining]
        return (item.result() for item in futures)

    return list(map_remotely(of) if about is None else map_cached(about, of, map_remotely))
