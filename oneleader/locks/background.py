"""Keep a lease or a claim alive from a background thread, for the duration of a `with` or `async with` block."""

from __future__ import annotations

import asyncio
import atexit
import contextlib
import os
import sys
import threading
from collections.abc import Callable
from concurrent.futures import Future
from dataclasses import dataclass
from datetime import timedelta
from types import FrameType
from typing import Generic, TypeVar

from oneleader.runtime.durations import DurationError, parse_duration

Duration = float | str | timedelta
"""A number of seconds, a text such as `90 s` or `1h`, or a `timedelta`."""
MAX_DURATION_SECONDS = 10**9

ValueT = TypeVar("ValueT")


def convert_to_seconds(duration: Duration, argument: str, minimum: float) -> float:
    """Return `duration` in seconds, or raise a `ValueError` that names `argument`."""
    if isinstance(duration, str):
        try:
            seconds = parse_duration(duration)
        except DurationError as error:
            raise ValueError(f"{argument}: {error}") from None
    else:
        seconds = duration.total_seconds() if isinstance(duration, timedelta) else duration
    if not minimum <= seconds <= MAX_DURATION_SECONDS:
        raise ValueError(f"{argument}: expected from {minimum:g} to {MAX_DURATION_SECONDS} seconds, got {duration!r}")
    return seconds


class Keeper(Generic[ValueT]):
    """A thread with its own event loop that obtains something, keeps it until `stop`, and then gives it back.

    A subclass implements `_keep`, which resolves `obtained` and is cancelled by `stop`, and `_give_back`.
    """

    def __init__(self, name: str) -> None:
        self.obtained: Future[ValueT] = Future()
        self.finished: Future[None] = Future()
        for future in (self.obtained, self.finished):
            future.set_running_or_notify_cancel()  # so that a cancelled waiter does not cancel it
        self._pid = os.getpid()
        self._is_stopped = False
        self._stop_event = asyncio.Event()
        self._loop: asyncio.AbstractEventLoop | None = None
        self._thread = threading.Thread(target=self._run, name=f"oneleader {name}", daemon=True)

    @property
    def is_forked(self) -> bool:
        """Whether this is a copy in a child process, which has no thread and holds nothing."""
        return os.getpid() != self._pid

    def start(self) -> None:
        """Start the thread. It is stopped at the latest when the interpreter exits."""
        atexit.register(self.close)
        self._thread.start()

    def stop(self) -> None:
        """Ask the thread to give back what it holds."""
        self._is_stopped = True
        self.call_soon(self._stop_event.set)

    def close(self) -> None:
        """Stop the thread and wait for it."""
        self.stop()
        if not self.is_forked and self._thread.ident is not None:
            self.finished.result()

    async def aclose(self) -> None:
        """Stop the thread and wait for it. A cancellation takes effect only after that."""
        self.stop()
        cancellation = None
        while not self.is_forked and self._thread.ident is not None and not self.finished.done():
            try:
                await asyncio.wrap_future(self.finished)
            except asyncio.CancelledError as error:
                cancellation = error
        if cancellation is not None:
            raise cancellation

    def call_soon(self, callback: Callable[[], object]) -> None:
        """Call `callback` in the thread, if that is running. This is safe in a signal handler."""
        if self._loop is not None and not self.is_forked:
            with contextlib.suppress(RuntimeError):  # the loop has closed
                self._loop.call_soon_threadsafe(callback)

    async def _keep(self) -> None:
        raise NotImplementedError

    async def _give_back(self) -> None:
        raise NotImplementedError

    def _run(self) -> None:
        try:
            asyncio.run(self._keep_until_stopped())
        finally:
            atexit.unregister(self.close)
            if not self.obtained.done():
                self.obtained.set_exception(RuntimeError(f"the thread {self._thread.name!r} has stopped"))
            if not self.finished.done():
                self.finished.set_result(None)

    async def _keep_until_stopped(self) -> None:
        self._loop = asyncio.get_running_loop()
        if self._is_stopped:
            return
        keeping = asyncio.create_task(self._keep_or_report())
        await self._stop_event.wait()
        keeping.cancel()
        await asyncio.wait({keeping})
        await self._give_back()
        self.finished.set_result(None)  # before the loop closes, which waits for any DNS lookup

    async def _keep_or_report(self) -> None:
        try:
            await self._keep()
        except Exception as error:
            if self.obtained.done():
                raise
            self.obtained.set_exception(error)


@dataclass(eq=False)
class _OpenBlock(Generic[ValueT]):
    value: ValueT
    caller: object
    frame: FrameType
    """The frame of the `with` statement. That of a generator can continue in another thread or task."""


class OpenBlocks(Generic[ValueT]):
    """The open blocks of a context manager that several threads or tasks may share.

    Call `add` and `pop` directly from the context manager's methods. If `are_exclusive` is true, every block but the
    newest has lost what it held, so ending the oldest one is always safe.
    """

    def __init__(self, *, are_exclusive: bool = False) -> None:
        self._are_exclusive = are_exclusive
        self._blocks: list[_OpenBlock[ValueT]] = []

    def require_not_entered(self, description: str) -> None:
        """Raise `RuntimeError` if the calling thread or task is in a block, where it would wait for itself."""
        if _identify_caller() in [block.caller for block in self._blocks.copy()]:
            raise RuntimeError(f"{description} is not reentrant, and this thread or task has already entered it")

    def add(self, value: ValueT) -> None:
        self._blocks.append(_OpenBlock(value, _identify_caller(), sys._getframe(2)))

    def pop(self) -> ValueT:
        """Remove the block of the calling `with` statement, or else that of the calling thread or task.

        Some frameworks enter and exit in different threads. Raise `RuntimeError` if the block cannot be identified.
        """
        frame, caller, blocks = sys._getframe(2), _identify_caller(), self._blocks.copy()
        matches = [block for block in reversed(blocks) if block.frame is frame]
        matches = matches or [block for block in blocks if block.caller == caller]
        if not matches and len(blocks) > 1 and not self._are_exclusive:
            raise RuntimeError(
                "several blocks are open, and this thread or task entered none of them; use a `with` statement, or a "
                "separate object for each block"
            )
        block = (matches or blocks)[0]
        self._blocks.remove(block)
        return block.value


def _identify_caller() -> object:
    try:
        task = asyncio.current_task()
    except RuntimeError:
        task = None
    return os.getpid(), task or threading.current_thread()
