"""Check that the disk under a leader's state file still works.

A leader writes almost nothing, so it would not notice that its disk hangs. It would stay leader while all work on its
host that needs the disk is stuck. A leader therefore rewrites its state periodically. This happens in a thread, because
a hanging disk blocks the writer.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Protocol

from oneleader.runtime.daemon_thread import run_in_daemon_thread
from oneleader.runtime.storage import StorageError

TEST_INTERVAL_SECONDS = 5.0
"""Seconds between two test writes."""
HANG_SECONDS = 5.0
"""Seconds after which an unfinished test write means that the disk hangs."""

_LAST_TESTED: dict[int, float] = {}
"""When each device was last tested by any node. Hundreds of nodes may keep their state on the same one."""


class Store(Protocol):
    """The part of `Storage` that a test write uses."""

    def store(self, changed: Mapping[str, bytes], *, again: bool = False) -> None: ...


async def watch_disk(
    store: Store,
    path: Path,
    leads: Callable[[], bool],
    hangs: Callable[[bool], None],
    every: float = TEST_INTERVAL_SECONDS,
) -> None:
    """Test the disk every `every` seconds while `leads()` is true. This never returns.

    `hangs(True)` is called repeatedly while the disk hangs, and `hangs(False)` once when it recovers.

    Raises:
        StorageError: A test write failed.
    """
    loop = asyncio.get_running_loop()
    disk = path.stat().st_dev
    while True:
        await asyncio.sleep(every)
        if not leads() or loop.time() - _LAST_TESTED.get(disk, float("-inf")) < every / 2:
            continue
        _LAST_TESTED[disk] = loop.time()
        test_write = _start_test_write(store)
        is_late = False
        while not (await asyncio.wait({test_write}, timeout=every if is_late else min(HANG_SECONDS, every)))[0]:
            is_late = True
            hangs(True)
        if is_late:
            hangs(False)
        if (error := test_write.result()) is not None:
            raise error


def _start_test_write(store: Store) -> asyncio.Future[StorageError | None]:
    """Start a test write in a thread, and return a future for its error, which is None on success."""

    def write() -> StorageError | None:
        try:
            store.store({}, again=True)
        except StorageError as error:
            return error
        return None

    return run_in_daemon_thread(write, "disk of a leader")
