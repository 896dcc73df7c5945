"""Run calls that may hang, such as disk writes, in a daemon thread that blocks neither the loop nor process exit."""

import asyncio
import contextlib
import threading
from collections.abc import Callable
from concurrent.futures import Future
from functools import partial
from queue import SimpleQueue


def start_in_thread[Result](work: Callable[[], Result], name: str, *, may_run_inline: bool = False) -> Future[Result]:
    """Start `work` in a daemon thread called `name`, and return a future for its result or exception.

    No thread can be started if the interpreter is exiting, or if the process has too many. With `may_run_inline`,
    `work` then runs in the calling thread. Otherwise this raises `RuntimeError`.
    """
    future: Future[Result] = Future()
    future.set_running_or_notify_cancel()
    run = partial(_complete, future, work)
    try:
        threading.Thread(target=run, name=name, daemon=True).start()
    except RuntimeError:
        if not may_run_inline:
            raise
        run()
    return future


def _complete[Result](future: Future[Result], work: Callable[[], Result]) -> None:
    try:
        future.set_result(work())
    except Exception as error:
        future.set_exception(error)


class WorkerThread:
    """A daemon thread that runs calls in order, from the first call until `close`. Submit from one thread only."""

    def __init__(self, name: str) -> None:
        self._name = name
        self._calls: SimpleQueue[Callable[[], None] | None] = SimpleQueue()
        self._has_started = False

    def submit[Result](self, work: Callable[[], Result]) -> Future[Result]:
        """Queue `work`, or run it in the calling thread if no thread can be started."""
        future: Future[Result] = Future()
        future.set_running_or_notify_cancel()
        if not self._has_started:
            with contextlib.suppress(RuntimeError):
                start_in_thread(self._serve, self._name)
                self._has_started = True
        if self._has_started:
            self._calls.put(partial(_complete, future, work))
        else:
            _complete(future, work)
        return future

    def close(self) -> None:
        """Let the thread end after the queued calls, without waiting for it."""
        self._calls.put(None)

    def _serve(self) -> None:
        while (call := self._calls.get()) is not None:
            call()


def run_in_daemon_thread[Result](work: Callable[[], Result], name: str) -> asyncio.Future[Result]:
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
