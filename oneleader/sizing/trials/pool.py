"""Run simulation tasks in parallel. The results depend only on the tasks, not on the number of workers."""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from functools import partial
from typing import Any, Protocol

from oneleader.codegen.python.in_memory import load_modules
from oneleader.modelcheck.base.executor import open_workers
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.base.signals import defer_interrupts
from oneleader.sizing.trials.compiled_cluster import UnsupportedRunError, build_simulator, compile_processes
from oneleader.sizing.trials.trials import Processes, disable_logging
from oneleader.spec.protocol import Protocol as Spec
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check


class Task[ResultT](Protocol):
    """A self-contained unit of work that can be sent to another process."""

    def __call__(self, processes: Processes) -> ResultT: ...


type Workers = Callable[[Sequence[Task[Any]]], Iterator[Any]]
"""A function that runs tasks and yields their results in task order."""


@contextmanager
def load_processes(spec: Spec, files: Mapping[str, str]) -> Iterator[Processes]:
    """Load the processes of a generated package, with logging disabled."""
    with disable_logging(), load_modules(spec, files) as modules:
        yield {kind: module.PROCESS for kind, module in modules.items()}


@contextmanager
def start_workers(spec: Spec, files: Mapping[str, str], run: RunContext, on: str | None = None) -> Iterator[Workers]:
    """Start the workers of `run` for a generated package, locally or on the compute cluster `on`.

    Raises:
        ClusterError: The compute cluster is unavailable.
    """
    cache_key = run.cache.digest(("a trial", spec.source.text, files))
    open_worker = partial(_open_worker, spec.source.name, spec.source.text, dict(files))
    if on is None:
        build_simulator(run)  # Otherwise each worker would compile it.
    with open_workers(open_worker, run, on) as work:
        yield lambda tasks: run.cache.map(cache_key, tasks, work)


@contextmanager
def _open_worker(name: str, text: str, files: Mapping[str, str]) -> Iterator[Callable[[Task[Any]], Any]]:
    with load_processes(check(Source(name, text))[0], files) as processes:
        compiled = compile_processes(processes)

        def run_task[ResultT](task: Task[ResultT]) -> ResultT:
            if compiled is not None:
                # An interrupt would be lost if it arrived in a callback from C.
                with suppress(UnsupportedRunError), defer_interrupts():
                    return task(compiled)
            return task(processes)

        yield run_task


def run_tasks[ResultT](work: Workers, tasks: Sequence[Task[ResultT]]) -> Iterable[ResultT]:
    """Run tasks that have the same result type, and return their results."""
    return work(tasks)
