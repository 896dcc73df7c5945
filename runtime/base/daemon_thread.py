"""Run calls that may hang, such as disk writes, in a daemon thread that blocks neither the loop nor process exit."""

from __future__ import annotations

import asyncio
import contextlib
import threading
from collections.abc import Callable
from concurrent.futures import Future
from typing import TypeVar

Result = TypeVar("Result")


def start_in_thread(work: Callable[[], Result], name: str, *, may_run_inline: bool = False) -> Future[Result]:
    """Start `work` in a daemon thread called `name`, and return a future for its result or exception.

    No thread can be started if the interpreter is exiting, or if the process has too many. With `may_run_inline`,
    `work` then runs in the calling thread. Otherwise this raises `RuntimeError`.
    """
    future: Future[Result] = Future()
    future.set_running_or_notify_cancel()

    def run() -> None:
        try:
            future.set_result(work())
        except Exception as error:
            future.set_exception(error)

    try:
        threading.Thread(target=run, name=name, daemon=True).start()
    except RuntimeError:
        if not may_run_inline:
            raise
        run()
    return future


def run_in_daemon_thread(work: Callable[[], Result], name: str) -> asyncio.Future[Result]:
    """Start `work` like `start_in_thread`, and return a future of the running event loop.

    Unlike with `asyncio.wrap_future`, nothing is logged if the work outlasts the loop.
    """
    loop = asyncio.get_running_loop()
    future: asyncio.Future[Result] = loop.create_future()

    def deliver(finished: Future[Result]) -> None:
        if future.done():  # the waiter may have been cancelled
            return
        if (error := finished.exception()) is not None:
            future.set_exception(error)
        else:
            future.set_result(finished.result())

    def wake_loop(finished: Future[Result]) -> None:
        with contextlib.suppress(RuntimeError):  # the loop has closed, so nobody is waiting
            loop.call_soon_threadsafe(deliver, finished)

    start_in_thread(work, name).add_done_callback(wake_loop)
    return future
