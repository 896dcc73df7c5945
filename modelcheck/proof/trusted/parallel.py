"""Run work in forked processes or on a cluster."""

from __future__ import annotations

import os
import pickle
import tempfile
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import Future
from contextlib import contextmanager, nullcontext, suppress
from dataclasses import replace
from functools import partial
from typing import IO, Any, Generic, TypeVar

from oneleader.modelcheck.base.executor import call_worker, process_pool
from oneleader.modelcheck.base.ray_executor import submit_to_cluster
from oneleader.modelcheck.base.run import RunContext, is_only_thread
from oneleader.modelcheck.checkpoint.result_cache import NO_CACHE, always

ItemT = TypeVar("ItemT")
ResultT = TypeVar("ResultT")

LENGTH_BYTES = 8


def map_forked(
    work: Callable[[ItemT], ResultT],
    items: Sequence[ItemT],
    run: RunContext,
    key: object = None,
    is_final: Callable[[ResultT], bool] = always,
) -> list[ResultT]:
    """Apply `work` to each item in up to `run.jobs` forked processes, and return the results in order.

    `work` is inherited in the fork, so it need not be picklable. If `key` is given, the results that satisfy
    `is_final` are cached under that key and the item.
    """
    cache = NO_CACHE if key is None else run.cache
    with process_pool(max(min(run.jobs, len(items)), 1), lambda: nullcontext(work), run=run) as pool:
        return list(cache.map(key, items, partial(pool.map, call_worker), is_final))


def map_distributed(
    work: Callable[[ItemT], ResultT], items: Sequence[ItemT], run: RunContext, key: object
) -> list[ResultT]:
    """Call `map_forked`, or its equivalent on the cluster if the run has one.

    A task that is lost repeatedly raises BrokenProcessPool.

    The work must not contain formulas: they are compared by identity, and their variables are numbered by a counter
    that is local to the process that created them.
    """
    if not run.is_on_cluster:
        return map_forked(work, items, run, key)

    def map_remotely(remaining: Sequence[ItemT]) -> Iterator[ResultT]:
        return map(run.wait, [submit_to_cluster(work, item) for item in remaining])

    return list(run.cache.map(key, items, map_remotely))


class Mailbox(Generic[ItemT]):
    """Passes intermediate results from a forked process to its parent, through a file, so that neither has to wait.

    If the file cannot be written, the results are lost.
    """

    def __init__(self) -> None:
        self._file: IO[bytes] | None = None
        self._offset = 0
        with suppress(OSError):
            self._file = tempfile.TemporaryFile()  # noqa: SIM115

    def put(self, item: ItemT) -> None:
        if self._file is not None:
            content = pickle.dumps(item)
            try:
                self._file.write(len(content).to_bytes(LENGTH_BYTES) + content)
                self._file.flush()
            except OSError:
                self._file = None

    def take(self) -> Iterator[ItemT]:
        """Yield the results that have arrived in full since the last call."""
        while self._file is not None:
            header = os.pread(self._file.fileno(), LENGTH_BYTES, self._offset)
            length = int.from_bytes(header)
            content = os.pread(self._file.fileno(), length, self._offset + LENGTH_BYTES)
            if len(header) < LENGTH_BYTES or len(content) < length:
                return
            self._offset += LENGTH_BYTES + length
            yield pickle.loads(content)

    def close(self) -> None:
        if self._file is not None:
            self._file.close()
            self._file = None


Step = Callable[[RunContext], Any]


def can_run_ahead(run: RunContext) -> bool:
    """Return whether a second core may be used, and no other thread could hold one of Z3's locks during a fork."""
    return run.jobs > 1 and is_only_thread() and not run.cache.is_active and not run.is_on_cluster


@contextmanager
def run_ahead(steps: Sequence[Step], run: RunContext) -> Iterator[list[Step]]:
    """Start the steps in one forked process, in order, and provide for each a function that waits for its result.

    That function also repeats the step's progress lines. Leaving the block abandons the unfinished steps.
    """

    def work(index: int) -> tuple[object, list[str]]:
        lines: list[str] = []
        return steps[index](replace(run, report=lines.append)), lines

    def wait(future: Future[tuple[object, list[str]]], waiting: RunContext) -> object:
        result, lines = waiting.wait(future)
        for line in lines:
            waiting.report(line)
        return result

    with process_pool(1, lambda: nullcontext(work), run=run) as pool:
        yield [partial(wait, pool.submit(call_worker, index)) for index in range(len(steps))]
