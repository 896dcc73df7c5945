"""State files in memory, whose writes take a chosen time on a virtual clock."""

import asyncio
import contextlib
from collections.abc import AsyncIterator, Callable, Mapping
from concurrent.futures import Future
from dataclasses import replace
from typing import Any, cast

from oneleader.runtime.configuration.settings import Settings
from oneleader.runtime.node.lifecycle.node_disk import NodeDisk
from oneleader.runtime.node.lifecycle.state_file import create_initial_fields
from oneleader.runtime.node.observability.slow_writes import WriteMonitor
from oneleader.runtime.persistence.storage import DELETED, Storage
from oneleader.runtime.protocol.process import Process


class SimulatedStorage:
    """The part of `Storage` that a running node uses. It outlives the node's crashes."""

    def __init__(self) -> None:
        self.fields: dict[str, bytes] = {}
        self.sync_seconds = 0.0

    @contextlib.asynccontextmanager
    async def open(
        self, settings: Settings, process: Process[Any, Any], *, merges: bool, create: bool
    ) -> AsyncIterator[NodeDisk]:
        """Stand in for `open_disk`."""
        if create and not self.fields:
            self.fields = create_initial_fields()
        monitor = WriteMonitor(settings.me, settings.config.state, replace(process, timers=settings.timers))
        monitor.record_write(self.sync_seconds)
        with contextlib.closing(SimulatedDisk(self, monitor, merges=merges)) as disk:
            yield disk

    def store(self, changed: Mapping[str, bytes], *, again: bool = False) -> None:
        self.fields = {name: value for name, value in {**self.fields, **changed}.items() if value != DELETED}

    def sync(self) -> None:
        """Do nothing, because `SimulatedDisk` accounts for the time."""

    def check_path(self) -> None:
        """Do nothing, because a disk is lost only while its node is down."""


class SimulatedDisk(NodeDisk):
    """An open state file that needs no threads. A write that has not ended when it is closed is lost."""

    def __init__(self, storage: SimulatedStorage, monitor: WriteMonitor, *, merges: bool) -> None:
        super().__init__(cast("Storage", storage), storage.fields, monitor, merges=merges)
        self._simulated = storage
        self._operations: dict[Callable[[], None], float] = {}
        """The function that ends each write or test in progress, and when that began."""

    @property
    def write_seconds(self) -> float:
        return self._simulated.sync_seconds

    def measure_current_write(self) -> float:
        now = self._loop.time()
        return now - min(self._operations.copy().values(), default=now)

    def measure(self, operation: Callable[[], None]) -> None:
        operation()
        self.monitor.record_write(self.write_seconds)

    def start_test[Result](self, test: Callable[[], Result]) -> asyncio.Future[Result]:
        testing: asyncio.Future[Result] = self._loop.create_future()
        self._begin(lambda: testing.set_result(test()))
        return testing

    def block_until_written(self, deadline: float) -> None:
        """End the queued writes at once, because no time can pass while the loop is blocked."""
        self.writes.advance()
        while self._operations:
            self._end(next(iter(self._operations)))

    def reschedule(self) -> None:
        """Let the operations in progress end sooner if the disk has become faster."""
        for finish, started_at in self._operations.items():
            self._loop.call_at(started_at + self.write_seconds, self._end, finish)

    def close(self) -> None:
        self._operations.clear()
        super().close()

    def _start_write(self, changed: Mapping[str, bytes]) -> Future[float]:
        writing: Future[float] = Future()

        def finish() -> None:
            self.storage.store(changed)
            writing.set_result(self.write_seconds)
            self._end_write(writing)

        self._begin(finish)
        return writing

    def _begin(self, finish: Callable[[], None]) -> None:
        self._operations[finish] = self._loop.time()
        self._loop.call_later(self.write_seconds, self._end, finish)

    def _end(self, finish: Callable[[], None]) -> None:
        if self._operations.pop(finish, None) is not None:
            finish()
