"""Run a function whenever this process leads, and stop in the right order. The methods `lead` return these services."""

import asyncio
import contextlib
import inspect
import logging
import queue
import threading
import time
from collections.abc import Awaitable, Callable, Coroutine
from typing import Any, Self

from oneleader.runtime.base.watchdog import enforce_exit_deadline
from oneleader.runtime.hosting.supervision.signals import catch_stop_signals
from oneleader.runtime.node.term import OVERDUE_SECONDS

log = logging.getLogger("oneleader")

BEAT_SECONDS = 0.25
"""How often the event loop shows that it still runs. It then also notices a signal that went to another thread."""
STOPPED = "this process will not lead again"
STILL_RUNNING = "the leader's work is still running %g s after it was asked to stop"


def is_async(work: Callable[..., object]) -> bool:
    """Return whether `work` is an `async def` function, or an object whose call is one."""
    if not callable(work):
        raise TypeError(f"expected a function, got {work!r}; pass the function without calling it")
    return inspect.iscoroutinefunction(work) or inspect.iscoroutinefunction(type(work).__call__)


def refuse_coroutine(result: object) -> None:
    """Raise `TypeError` if a plain function has returned a coroutine, which nothing would ever run."""
    if inspect.iscoroutine(result):
        result.close()
        raise TypeError(
            "the work returned a coroutine; pass an `async def` function, or a `functools.partial` of one, to "
            "`AsyncElection.lead` or `Lock.lead`"
        )


async def await_work(work: Callable[[int], Awaitable[object]], token: int) -> None:
    """Await the leader's work. A cancellation of something that it awaits counts as a failure.

    The work gets its own task, so that a cancellation request that it leaves pending does not affect the caller.
    """
    try:
        await asyncio.ensure_future(work(token))
    except asyncio.CancelledError as stray:
        if (task := asyncio.current_task()) is not None and task.cancelling():
            raise
        raise RuntimeError("the leader's work awaited something that was cancelled") from stray


class AsyncService:
    """Leads in a background task during an `async with` block, or in the foreground with `run`.

    Args:
        serve: Runs the work at each leadership, until it is cancelled or its argument is set.
        election: Is open while the work runs. Closing it must end the work.
    """

    def __init__(
        self,
        serve: Callable[[asyncio.Event], Coroutine[Any, Any, None]],
        election: contextlib.AbstractAsyncContextManager[object] | None = None,
    ) -> None:
        self._serve, self._election = serve, election or contextlib.nullcontext()
        self._task: asyncio.Task[None] | None = None
        self._stopping = asyncio.Event()
        self._beat_at = 0.0

    async def __aenter__(self) -> Self:
        if self._task is not None:
            raise RuntimeError("a service can be started only once; call `lead` again")
        await self._election.__aenter__()
        self._task = asyncio.create_task(self._serve(self._stopping))
        self._task.add_done_callback(self._report_end)
        return self

    async def __aexit__(self, *_: object) -> None:
        assert self._task is not None
        self._stopping.set()
        try:
            await self._election.__aexit__(None, None, None)  # The work may be needed to complete a hand-over.
        finally:
            if not self._task.cancelling():  # A second cancellation would interrupt its cleanup.
                self._task.cancel()
            if not (await asyncio.wait([self._task], timeout=OVERDUE_SECONDS))[0]:
                log.warning(STILL_RUNNING, OVERDUE_SECONDS)
                self._task.cancel()

    async def wait(self) -> None:
        """Wait until the service has stopped, and raise the error that has stopped it, if any."""
        if self._task is None:
            raise RuntimeError("this service is not running; use it inside `async with service:`")
        await asyncio.wait([self._task])
        if not self._task.cancelled() and not self._stopping.is_set():
            self._task.result()

    def run(self, *, handle_signals: bool = False) -> None:
        """Lead in a new event loop until a permanent error. With `handle_signals`, return after SIGTERM or SIGINT.

        If work then blocks the loop, or keeps it from closing, the process exits after `OVERDUE_SECONDS`.
        """
        runner, ended = asyncio.Runner(), asyncio.Event()
        loop = runner.get_loop()

        def stop() -> None:
            if not loop.is_closed():
                loop.call_soon_threadsafe(ended.set)

        def is_healthy() -> bool:
            return not is_signalled() or time.monotonic() - self._beat_at < 2 * BEAT_SECONDS

        with contextlib.ExitStack() as stack:
            if handle_signals:
                is_signalled = stack.enter_context(catch_stop_signals(stop))
                stack.enter_context(enforce_exit_deadline(OVERDUE_SECONDS, is_healthy))
            stack.enter_context(runner).run(self._run(ended))

    async def _run(self, ended: asyncio.Event) -> None:
        beating = asyncio.create_task(self._beat())
        try:
            async with self:
                assert self._task is not None
                self._task.add_done_callback(lambda _: ended.set())
                await ended.wait()
                if self._task.done():
                    await self.wait()
        finally:
            beating.cancel()

    async def _beat(self) -> None:
        while True:
            self._beat_at = time.monotonic()
            await asyncio.sleep(BEAT_SECONDS)

    def _report_end(self, task: asyncio.Task[None]) -> None:
        if not task.cancelled() and (error := task.exception()) is not None and not self._stopping.is_set():
            log.error("%s: %s", STOPPED, error)


class Service:
    """Leads in a background thread during a `with` block, or until the end of `run`.

    Args:
        serve: Runs the work at each leadership, until its argument is set.
        election: Is open while the work runs. Closing it must ask the work to end, and end any wait for leadership.
        abandon: Gives up the leadership of work that does not end, unless closing `election` has done so.
    """

    def __init__(
        self,
        serve: Callable[[threading.Event], None],
        election: contextlib.AbstractContextManager[object],
        abandon: Callable[[], None] = lambda: None,
    ) -> None:
        self._serve, self._election, self._abandon = serve, election, abandon
        self._thread = threading.Thread(target=self._work, name="oneleader work", daemon=True)
        self._stopping = threading.Event()
        self._error: BaseException | None = None
        self._ends: queue.SimpleQueue[None] = queue.SimpleQueue()
        """Unlike an event, this is safe to use in a signal handler."""

    def __enter__(self) -> Self:
        if self._thread.ident is not None:
            raise RuntimeError("a service can be started only once; call `lead` again")
        self._election.__enter__()
        self._thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self._stopping.set()
        try:
            self._election.__exit__(None, None, None)
        finally:
            self._thread.join(OVERDUE_SECONDS)
            if self._thread.is_alive():
                log.warning(STILL_RUNNING, OVERDUE_SECONDS)
                self._abandon()

    def wait(self) -> None:
        """Wait until the service has stopped, and raise the error that has stopped it, if any."""
        if self._thread.ident is None:
            raise RuntimeError("this service is not running; use it inside `with service:`")
        self._thread.join()
        if self._error is not None:
            raise self._error

    def run(self, *, handle_signals: bool = False) -> None:
        """Lead until a permanent error. With `handle_signals`, return after SIGTERM or SIGINT."""
        with catch_stop_signals(lambda: self._ends.put(None)) if handle_signals else contextlib.nullcontext(), self:
            self._ends.get()
        if self._error is not None:
            raise self._error

    def _work(self) -> None:
        try:
            self._serve(self._stopping)
        except BaseException as error:
            if not self._stopping.is_set():
                self._error = error
                log.error("%s: %s", STOPPED, error)
        finally:
            self._ends.put(None)
