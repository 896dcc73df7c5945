"""Check that the disk under a node's state file still works.

Between elections a node writes almost nothing, so it would not notice that its disk hangs or fails. A leader would stay
leader while all work on its host that needs the disk is stuck, and a follower would fail when its vote is needed. Every
node therefore rewrites its state periodically, in a thread. These writes change nothing, so no message waits.
"""

from __future__ import annotations

import asyncio
import time
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Protocol

from oneleader.runtime.base.daemon_thread import run_in_daemon_thread
from oneleader.runtime.persistence.errors import StorageError

TEST_INTERVAL_SECONDS = 5.0
"""Seconds between two test writes."""
HANG_SECONDS = 5.0
"""Seconds after which an unfinished test write means that the disk hangs."""

_LAST_TESTED: dict[tuple[int, bool], float] = {}
"""When each device was last tested by a leader, and by a follower. Hundreds of nodes may keep their state on one."""


class Store(Protocol):
    """The part of `Storage` that a test write uses."""

    def store(self, changed: Mapping[str, bytes], *, again: bool = False) -> None: ...


async def watch_disk(
    store: Store,
    path: Path,
    leads: Callable[[], bool],
    hangs: Callable[[bool], None],
    every: float = TEST_INTERVAL_SECONDS,
    *,
    is_writing: Callable[[], bool] = lambda: False,
    record_write: Callable[[float], None] = lambda _: None,
) -> None:
    """Test the disk every `every` seconds. This never returns.

    A test is skipped if another node of this process has just tested the device in the same role, unless this node
    `is_writing`, which may mean that its own write hangs. `hangs(True)` is called repeatedly while the disk hangs, and
    `hangs(False)` once when it recovers. `record_write` receives the duration of each test.

    Raises:
        StorageError: A test write failed.
    """
    loop = asyncio.get_running_loop()
    disk = path.stat().st_dev
    while True:
        await asyncio.sleep(every)
        tested = disk, leads()
        if loop.time() - _LAST_TESTED.get(tested, float("-inf")) < every / 2 and not is_writing():
            continue
        _LAST_TESTED[tested] = loop.time()
        test_write = _start_test_write(store)
        is_late = False
        while not (await asyncio.wait({test_write}, timeout=every if is_late else min(HANG_SECONDS, every)))[0]:
            is_late = True
            hangs(True)
        if isinstance(outcome := test_write.result(), StorageError):
            raise outcome
        record_write(outcome)
        if is_late:
            hangs(False)


def _start_test_write(store: Store) -> asyncio.Future[StorageError | float]:
    """Start a test write in a thread, and return a future for its error or its duration in seconds."""

    def write() -> StorageError | float:
        started_at = time.monotonic()
        try:
            store.store({}, again=True)
        except StorageError as error:
            return error
        return time.monotonic() - started_at

    return run_in_daemon_thread(write, "oneleader disk test")
