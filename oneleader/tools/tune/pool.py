"""Run simulation tasks in parallel. The results depend only on the tasks, not on the number of workers."""

from __future__ import annotations

import sys
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager
from typing import Any, Protocol, TypeVar

from oneleader.codegen.python.in_memory import load_modules
from oneleader.modelcheck.base.executor import process_pool
from oneleader.modelcheck.base.ray_executor import open_cluster_pool
from oneleader.modelcheck.checkpoint.result_cache import NO_CACHE, ResultCache
from oneleader.spec.protocol import Protocol as Spec
from oneleader.spec.source import Source
from oneleader.spec.typecheck import check
from oneleader.tools.tune.trials import Processes, disable_logging

ResultT_co = TypeVar("ResultT_co", covariant=True)
ResultT = TypeVar("ResultT")


class Task(Protocol[ResultT_co]):
    """A self-contained unit of work that can be sent to another process."""

    def __call__(self, processes: Processes) -> ResultT_co: ...


Workers = Callable[[Sequence[Task[Any]]], Iterator[Any]]
"""A function that runs tasks and yields their results in task order."""


@contextmanager
def load_processes(spec: Spec, files: Mapping[str, str]) -> Iterator[Processes]:
    """Load the processes of a generated package, with logging disabled."""
    with disable_logging(), load_modules(spec, files) as modules:
        yield {kind: module.PROCESS for kind, module in modules.items()}


@contextmanager
def start_workers(
    spec: Spec, files: Mapping[str, str], jobs: int, on: str | None = None, cache: ResultCache = NO_CACHE
) -> Iterator[Workers]:
    """Start `jobs` workers for a generated package, locally or on the compute cluster `on`.

    A single local job runs in this process.

    Raises:
        ClusterError: The compute cluster is unavailable.
    """
    cache_key = cache.digest(("a trial", spec.source.text, files))
    with _start_workers(spec, files, jobs, on) as work:
        yield lambda tasks: cache.map(cache_key, tasks, work)


@contextmanager
def _start_workers(spec: Spec, files: Mapping[str, str], jobs: int, on: str | None) -> Iterator[Workers]:
    arguments = (spec.source.name, spec.source.text, dict(files))
    if on is not None:
        with open_cluster_pool(on, jobs, _init_worker, arguments) as mapped:
            yield lambda tasks: mapped(_run_task, tasks)
        return
    if jobs == 1:
        with load_processes(spec, files) as processes:
            yield lambda tasks: (task(processes) for task in tasks)
        return
    with process_pool(
        jobs, _init_worker, arguments, start_method="fork" if sys.platform == "linux" else "spawn"
    ) as pool:
        yield lambda tasks: pool.map(_run_task, tasks)


def run_tasks(work: Workers, tasks: Sequence[Task[ResultT]]) -> Iterable[ResultT]:
    """Run tasks that have the same result type, and return their results."""
    return work(tasks)


_worker_context: list[tuple[Processes, ExitStack]] = []
"""The context of this worker process."""


def _init_worker(name: str, text: str, files: Mapping[str, str]) -> None:
    spec, _ = check(Source(name, text))
    stack = ExitStack()
    _worker_context.append((stack.enter_context(load_processes(spec, files)), stack))


def _run_task(task: Task[Any]) -> Any:
    return task(_worker_context[0][0])
