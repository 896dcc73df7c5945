"""The `--disk` and `--on` options, for work that exceeds this machine's memory or cores."""

import tempfile
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import TYPE_CHECKING

from oneleader.cli.options.checking import CheckOptions
from oneleader.cli.output.console import fail
from oneleader.modelcheck.base.memory import is_in_memory
from oneleader.modelcheck.base.ray_cluster import LOCAL, ClusterError, connect_to_cluster, is_address, list_machines
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.search.options import EngineKind

if TYPE_CHECKING:
    from oneleader.modelcheck.sharded.search import Distribution

LOCAL_WORKERS = 2
MAX_WORKERS = 1000


@contextmanager
def exit_on_cluster_error(address: str | None) -> Iterator[None]:
    """Exit with status 2 if the `--on` address is invalid, or if the block finds the cluster unavailable."""
    if address is not None and not is_address(address):
        fail(f"--on: invalid cluster address `{address}`; expected ray://HOST:PORT, auto or local")
    try:
        yield
    except ClusterError as error:
        fail(f"--on: {error}")


@contextmanager
def count_cluster_cores(address: str | None, jobs: int | None) -> Iterator[int]:
    """Connect to the `--on` cluster and yield its number of cores, or 0 if `address` is None."""
    if address is None:
        yield 0
        return
    with exit_on_cluster_error(address), connect_to_cluster(address, jobs):
        yield sum(machine.cores for machine in list_machines())


@contextmanager
def open_distribution(
    request: CheckOptions, threads: int, run: RunContext, on_remark: Callable[[str], None]
) -> Iterator[Distribution | None]:
    """Yield the workers and the spill directory of a search, or None for an in-memory search in this process.

    Exit with status 2 if the options are invalid, or if the directory or the cluster is unavailable.
    """
    if request.workers is not None and request.on is None:
        fail("--workers requires --on")
    if request.workers is not None and not 1 <= request.workers <= MAX_WORKERS:
        fail(f"--workers: expected 1 to {MAX_WORKERS}")
    if request.disk is None and request.on is None:
        yield None
        return
    # These modules are slow to import, and most searches run in memory.
    from oneleader.modelcheck.sharded.ray_pool import RayPool
    from oneleader.modelcheck.sharded.search import Distribution
    from oneleader.modelcheck.sharded.worker_pool import LocalPool

    if request.sample or request.engine == EngineKind.PYTHON.value:
        option = "--disk" if request.on is None else "--on"
        fail(
            f"{option} needs an exhaustive search by the native engine; remove "
            f"{'--sample' if request.sample else '--engine'}"
        )
    directory = None if request.disk is None else request.disk.absolute()
    if request.disk is not None and request.on in (None, LOCAL):
        _validate_spill_directory(request.disk, on_remark)
    if request.on is None:
        with LocalPool(threads) as local_pool:
            yield Distribution(local_pool, directory)
        return
    run.report("starting Ray" if request.on == LOCAL else "connecting to Ray")
    workers = request.workers or (LOCAL_WORKERS if request.on == LOCAL else None)
    with exit_on_cluster_error(request.on), connect_to_cluster(request.on), RayPool(workers, request.jobs) as pool:
        yield Distribution(pool, directory)


def _validate_spill_directory(directory: Path, remark: Callable[[str], None]) -> None:
    try:
        tempfile.TemporaryFile(dir=directory).close()
    except OSError as error:
        fail(f"--disk: cannot create a file in {directory} ({error.strerror}); use an existing, writable directory")
    if is_in_memory(directory):
        remark(f"--disk: {directory} is held in RAM, which --memory does not count; use a directory on a disk")
