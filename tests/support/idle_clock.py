"""Run nodes on a clock that a busy machine cannot advance, for tests in which a short timer must not expire."""

import asyncio
import selectors
import time
from collections.abc import Callable, Coroutine
from concurrent.futures import Future
from typing import Any

import pytest


class IdleClockSelector(selectors.DefaultSelector):
    """A selector whose clock counts only the time spent waiting, and never more than the event loop asked for."""

    def __init__(self) -> None:
        super().__init__()
        self.now = time.monotonic()

    def select(self, timeout: float | None = None) -> list[tuple[selectors.SelectorKey, int]]:
        started_at = time.perf_counter()
        events = super().select(timeout)
        waited = time.perf_counter() - started_at
        self.now += waited if timeout is None else min(waited, timeout)
        return events


def run_at_once[T](work: Callable[[], T], worker: object = None) -> Future[T]:
    """Stand in for a disk thread, so that the event loop is not idle while it waits for the disk."""
    future: Future[T] = Future()
    try:
        future.set_result(work())
    except Exception as error:
        future.set_exception(error)
    return future


def run_on_idle_clock[T](main: Coroutine[Any, Any, T]) -> T:
    """Run `main` like `asyncio.run`, but with a `time.monotonic` that never passes the next timer.

    All nodes and services must run in this event loop, because other processes keep the real time.
    """
    selector = IdleClockSelector()
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(time, "monotonic", lambda: selector.now)
        # A node would take the time that this clock omits for a system suspend.
        patch.setattr("oneleader.runtime.node.lifecycle.wiring.get_suspended_seconds", lambda: 0.0)
        patch.setattr("oneleader.runtime.node.lifecycle.node_disk._start_disk_thread", run_at_once)
        with asyncio.Runner(loop_factory=lambda: asyncio.SelectorEventLoop(selector)) as runner:
            return runner.run(main)
