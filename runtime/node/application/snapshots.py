"""Pass the latest snapshot of a node to readers in any thread or event loop, without ever waiting for them."""

import asyncio
import contextlib
import inspect
import threading
import time
from collections.abc import AsyncGenerator, Callable, Generator, Mapping
from dataclasses import dataclass
from typing import Any

from oneleader.runtime.node.application.errors import NodeFailedError


@dataclass(frozen=True)
class Snapshot[OutputsT]:
    """What a node had decided and stored at one moment. The node may have taken further steps since."""

    outputs: OutputsT
    """The variables that the spec marks with `output`."""
    token: int | None
    """The fencing token if this node was the leader."""
    leader: str | None
    """The name of the leader, if this node knew of one."""
    run_id: str
    """Changes whenever the node loses its volatile variables, and with them what inputs had put there."""
    unavailable: str | None = None
    """Why the node was not taking part in the election, or None if it was."""
    unrestored: tuple[str, ...] = ()
    """The variables whose values the node needs from `confirm_restored`, after it has lost its state."""


PlainSnapshot = Snapshot[Mapping[str, Any]]


class SnapshotFeed:
    """The latest snapshot of a node. One thread publishes, and any may read.

    A reader calls `before_wait` whenever it is about to sleep.
    """

    def __init__(self, before_wait: Callable[[], None] = lambda: None) -> None:
        self._before_wait = before_wait
        self.latest: PlainSnapshot | None = None
        """None while the node does not run in this process."""
        self._has_ended = False
        self._failure: str | None = None
        self._wakers: set[Callable[[], object]] = set()

    def publish(self, snapshot: PlainSnapshot | None) -> None:
        if snapshot != self.latest:
            self.latest = snapshot
            self._wake_readers()

    def end(self, failure: str | None = None) -> None:
        """End all iterations after the latest snapshot. If there is a `failure`, they raise `NodeFailedError`."""
        if not self._has_ended:
            self._failure = failure
            self._has_ended = True
            self._wake_readers()

    def watch(self, timeout: float | None = None) -> Generator[PlainSnapshot]:
        """Yield the latest snapshot whenever it has changed. Raise `TimeoutError` after `timeout` seconds in all."""
        changed = threading.Event()
        deadline = None if timeout is None else time.monotonic() + timeout
        with contextlib.closing(self._poll(changed.set)) as polls:
            for snapshot in polls:
                if snapshot is None:
                    changed.wait(None if deadline is None else deadline - time.monotonic())
                    changed.clear()
                else:
                    yield snapshot
                if deadline is not None and time.monotonic() >= deadline:
                    raise TimeoutError(f"no snapshot met the condition within {timeout:g} s; the last is {self.latest}")

    async def watch_async(self, interval: float | None = None) -> AsyncGenerator[PlainSnapshot]:
        """Yield the latest snapshot whenever it has changed, and again after `interval` seconds without a change."""
        loop, changed = asyncio.get_running_loop(), asyncio.Event()
        with contextlib.closing(self._poll(lambda: loop.call_soon_threadsafe(changed.set))) as polls:
            for snapshot in polls:
                if snapshot is None:
                    with contextlib.suppress(TimeoutError):
                        async with asyncio.timeout(interval):
                            await changed.wait()
                    if not changed.is_set() and self.latest is not None:
                        yield self.latest
                    changed.clear()
                else:
                    yield snapshot

    def _poll(self, wake: Callable[[], object]) -> Generator[PlainSnapshot | None]:
        """Yield each new snapshot, or None if the reader has to sleep until `wake` is called."""
        seen = None
        try:
            while True:
                self._wakers.add(wake)  # This comes before the reads, so that no change is missed.
                has_ended, latest = self._has_ended, self.latest
                if latest is not None and latest is not seen:
                    yield (seen := latest)
                elif not has_ended:
                    self._before_wait()
                    yield None
                elif self._failure is not None:
                    raise NodeFailedError(self._failure)
                else:
                    return
        finally:
            self._wakers.discard(wake)

    def _wake_readers(self) -> None:
        for wake in self._wakers.copy():
            self._wakers.discard(wake)  # A reader that is busy needs only one call.
            with contextlib.suppress(RuntimeError):  # The reader's loop has closed.
                wake()


def refuse_awaitable[Result](result: Result) -> Result:
    """Return the result of a condition. Raise `TypeError` for an awaitable, which would always count as true."""
    if inspect.isawaitable(result):
        if inspect.iscoroutine(result):
            result.close()
        raise TypeError("a condition must be a plain function, but this one has returned an awaitable")
    return result
