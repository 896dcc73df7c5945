"""Where the states of a check go when memory is too small for them: `--disk`."""

from __future__ import annotations

import tempfile
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path

from oneleader.commands.console import fail
from oneleader.commands.options.checking import CheckOptions
from oneleader.modelcheck.parts.search import Spread
from oneleader.modelcheck.parts.team import Here
from oneleader.modelcheck.search.engines import Wanted
from oneleader.modelcheck.search.memory import is_in_memory


@contextmanager
def spread_of(request: CheckOptions, threads: int, remarked: Callable[[str], None]) -> Iterator[Spread | None]:
    """Who searches, if not one table in this process. Ends the run where that cannot be had."""
    if request.disk is None:
        yield None
        return
    if request.sample or request.engine == Wanted.PYTHON.value:
        fail("--disk is for searches of the native engine: leave out --sample and --engine")
    _try_folder(request.disk, remarked)
    with Here(threads) as team:
        yield Spread(team, request.disk)


def _try_folder(folder: Path, remarked: Callable[[str], None]) -> None:
    try:
        tempfile.TemporaryFile(dir=folder).close()
    except OSError as problem:
        fail(f"--disk: no file can be made in {folder} ({problem.strerror}): name a folder that is there")
    if is_in_memory(folder):
        remarked(f"--disk: what is written to {folder} stays in memory, beyond --memory; name a folder on a disk")
