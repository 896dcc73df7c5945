"""Check that the disk under a node's state file still works.

Between elections a node may write nothing, so it would not notice that its disk hangs or fails. A leader would stay
leader while all work on its host that needs the disk is stuck, and a follower would fail when its vote is needed. Every
node therefore tests its disk periodically, in a thread. Most tests only sync the file, which does not wear the disk. A
file system may answer such a sync without the device, so some tests rewrite the state. No message waits for a test.
"""

import asyncio
from collections.abc import Callable, Mapping
from functools import partial
from pathlib import Path
from typing import Any, Protocol

from oneleader.runtime.base.daemon_thread import run_in_daemon_thread
from oneleader.runtime.persistence.errors import StorageError

TEST_INTERVAL_SECONDS = 5.0
"""Seconds between two tests."""
TESTS_PER_WRITE = 12
"""One in this many tests rewrites the state."""
HANG_SECONDS = 5.0
"""Seconds after which an unfinished test means that the disk hangs."""

_LAST_TESTED: dict[tuple[int, bool], float] = {}
"""When each device was last tested by a leader, and by a follower. Hundreds of nodes may keep their state on one."""


class Store(Protocol):
    """The part of `Storage` that a test uses."""

    def store(self, changed: Mapping[str, bytes], *, again: bool = False) -> None: ...

    def sync(self) -> None: ...

    def check_path(self) -> None: ...


def start_test_thread(test: Callable[[], Any]) -> asyncio.Future[Any]:
    return run_in_daemon_thread(test, "oneleader disk test")


async def watch_disk(
    store: Store,
    path: Path,
    leads: Callable[[], bool],
    hangs: Callable[[bool], None],
    every: float = TEST_INTERVAL_SECONDS,
    *,
    is_suspect: Callable[[], bool] = lambda: False,
    is_in_use: Callable[[], bool] = lambda: False,
    measure: Callable[[Callable[[], None]], None] = lambda operation: operation(),
    start: Callable[[Callable[[], Any]], asyncio.Future[Any]] = start_test_thread,
) -> None:
    """Test the disk every `every` seconds. This never returns.

    If another node of this process has just tested the device in the same role, only the file's path is checked. A disk
    that `is_suspect` is always tested with a write. `hangs(True)` is called repeatedly while the disk hangs, and
    `hangs(False)` once when it recovers. `measure` runs each sync or write, in the thread that `start` provides.

    A disk that `is_in_use` is tested by the node's own writes, which a further one would only delay.

    Raises:
        StorageError: A test failed, or the file is gone and cannot be written back.
    """
    loop = asyncio.get_running_loop()
    try:
        disk = path.stat().st_dev
    except OSError:  # The first test deals with that.
        disk = -1
    rounds_since_write = 0

    def test(operation: Callable[[], None] | None) -> StorageError | None:
        try:
            store.check_path()
            if operation is not None:
                measure(operation)
        except StorageError as error:
            return error
        return None

    while True:
        await asyncio.sleep(every)
        rounds_since_write += 1
        tested = disk, leads()
        operation: Callable[[], None] | None = None
        is_due = disk < 0 or loop.time() - _LAST_TESTED.get(tested, float("-inf")) >= every / 2
        if (is_due or is_suspect()) and not is_in_use():
            _LAST_TESTED[tested], operation = loop.time(), store.sync
            if is_suspect() or rounds_since_write >= TESTS_PER_WRITE:
                rounds_since_write, operation = 0, partial(store.store, {}, again=True)
        testing = start(partial(test, operation))
        is_late = False
        while not (await asyncio.wait({testing}, timeout=every if is_late else min(HANG_SECONDS, every)))[0]:
            is_late = True
            hangs(True)
        if (problem := testing.result()) is not None:
            raise problem
        if is_late:
            hangs(False)
