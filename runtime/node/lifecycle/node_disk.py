"""Open, write, test and close a node's state file in threads, so that the event loop never waits for the disk."""

import asyncio
import contextlib
import time
from collections.abc import AsyncIterator, Callable, Mapping
from concurrent.futures import Future
from dataclasses import replace
from pathlib import Path
from typing import Any, Final

from oneleader.runtime.base.daemon_thread import WorkerThread, start_in_thread
from oneleader.runtime.configuration.settings import Settings
from oneleader.runtime.node.lifecycle.state_file import open_state
from oneleader.runtime.node.observability.slow_writes import ALWAYS_SLOW_SECONDS, NOT_RESPONDING, WriteMonitor
from oneleader.runtime.persistence.disk_watch import start_test_thread
from oneleader.runtime.persistence.storage import CLOSE_TIMEOUT_SECONDS, Storage, StorageError
from oneleader.runtime.persistence.write_queue import WriteQueue
from oneleader.runtime.protocol.process import Process

THREAD_NAME: Final = "oneleader disk"
RELEASE_TIMEOUT_SECONDS: Final = 2 * CLOSE_TIMEOUT_SECONDS
"""How long to wait for the file to be closed, which may first have to wait for a write."""


class NodeDisk:
    """The open state file of a running node. Use it only from the node's event loop."""

    def __init__(self, storage: Storage, fields: Mapping[str, bytes], monitor: WriteMonitor, *, merges: bool) -> None:
        self.storage, self.monitor = storage, monitor
        self._loop = asyncio.get_running_loop()
        self._has_advanced = asyncio.Event()
        self._preserving: Future[None] | None = None
        self._start_times: list[float] = []
        """When each write or test that is in progress began."""
        self._writer = WorkerThread(THREAD_NAME)
        self.writes = WriteQueue(fields, self._loop, self._start_write, merges=merges)

    @property
    def is_idle(self) -> bool:
        return not self.writes.is_writing and not self._start_times

    @property
    def has_open_write(self) -> bool:
        return self.writes.open_write is not None

    @property
    def write_seconds(self) -> float:
        return self.monitor.last_seconds

    def is_making_progress(self) -> bool:
        """Return whether the node is writing, and nothing suggests that the disk hangs."""
        return self.writes.is_writing and max(self.write_seconds, self.measure_current_write()) < ALWAYS_SLOW_SECONDS

    def measure_current_write(self) -> float:
        """Return the seconds for which the write that is in progress has lasted, or 0 if there is none."""
        now = time.monotonic()
        return now - min(self._start_times.copy(), default=now)

    def measure(self, operation: Callable[[], None]) -> None:
        """Run a test in the calling thread, which may be any, and record its duration."""
        self._call_in_loop(self.monitor.record_write, self._time(operation))

    def _time(self, operation: Callable[[], None]) -> float:
        self._start_times.append(started_at := time.monotonic())
        try:
            operation()
            return time.monotonic() - started_at
        finally:
            self._start_times.remove(started_at)

    def start_test[Result](self, test: Callable[[], Result]) -> asyncio.Future[Result]:
        return start_test_thread(test)

    def block_until_written(self, deadline: float) -> None:
        self.writes.block_until_written(deadline)

    async def flush(self) -> None:
        """Wait until the queued writes are on disk, but not for a disk that hangs."""
        self.writes.run_after_writes((written := asyncio.Event()).set)
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(CLOSE_TIMEOUT_SECONDS):
                while not written.is_set() and not self.writes.is_closed:
                    self._has_advanced.clear()
                    await self._has_advanced.wait()

    async def preserve(self, *, is_taken: bool = False) -> None:
        """Call `Storage.preserve`, or `Storage.disown` if the path `is_taken`. A hang raises `StorageError`."""
        if self._preserving is None or self._preserving.done():
            self._preserving = _start_disk_thread(self.storage.disown if is_taken else self.storage.preserve)
        try:
            async with asyncio.timeout(CLOSE_TIMEOUT_SECONDS):
                await asyncio.wrap_future(self._preserving)
        except TimeoutError:
            raise StorageError(NOT_RESPONDING) from None

    def close(self) -> None:
        """Discard the writes that have not started, and end the writing thread."""
        self.writes.close()
        self._writer.close()

    def _start_write(self, changed: Mapping[str, bytes]) -> Future[float]:
        writing = _start_disk_thread(lambda: self._time(lambda: self.storage.store(changed)), self._writer)
        writing.add_done_callback(lambda _: self._call_in_loop(self._end_write, writing))
        return writing

    def _end_write(self, writing: Future[float]) -> None:
        if writing.exception() is None:
            self.monitor.record_write(writing.result())
        self._has_advanced.set()
        self.writes.advance()

    def _call_in_loop(self, callback: Callable[..., object], *arguments: object) -> None:
        with contextlib.suppress(RuntimeError):  # The loop has closed, so nobody is waiting.
            self._loop.call_soon_threadsafe(callback, *arguments)


@contextlib.asynccontextmanager
async def open_disk(
    settings: Settings, process: Process[Any, Any], *, merges: bool, create: bool = True
) -> AsyncIterator[NodeDisk]:
    """Keep a node's state file open during an `async with` block. This raises the same exceptions as `open_state`.

    With `merges`, changes that wait for the disk share one write.
    """
    path = settings.config.state
    opened = contextlib.ExitStack()

    def open_file() -> tuple[Storage, dict[str, bytes]]:
        storage = opened.enter_context(open_state(settings, process, Path(path), create=create))
        return storage, storage.load()

    def close_file() -> None:
        opening.exception()  # The node may have been cancelled while the file was being opened.
        opened.close()

    opening = _start_disk_thread(open_file)
    try:
        monitor = WriteMonitor(settings.me, path, replace(process, timers=settings.timers))
        disk = NodeDisk(*await asyncio.wrap_future(opening), monitor, merges=merges)
        with contextlib.closing(disk):
            # A node that restarts on a slow disk must not be ready until its first periodic test.
            await asyncio.wrap_future(_start_disk_thread(lambda: disk.measure(disk.storage.sync)))
            yield disk
    finally:
        await _wait_for_close(_start_disk_thread(close_file))


async def _wait_for_close(closing: Future[None]) -> None:
    """Wait until the file can be opened again, even if the task is cancelled once. Give up if the disk hangs."""
    with contextlib.suppress(TimeoutError):
        async with asyncio.timeout(RELEASE_TIMEOUT_SECONDS) as deadline:
            try:
                await asyncio.wrap_future(closing)
            except asyncio.CancelledError:
                if not deadline.expired():
                    await asyncio.wait([asyncio.wrap_future(closing)], timeout=RELEASE_TIMEOUT_SECONDS)
                raise


def _start_disk_thread[Result](work: Callable[[], Result], worker: WorkerThread | None = None) -> Future[Result]:
    """Start `work` in a thread. A node that closes while the interpreter exits can start none, but must still write."""
    return start_in_thread(work, THREAD_NAME, may_run_inline=True) if worker is None else worker.submit(work)
