"""Keep leases and claims alive from one background thread per process, which runs only while it is needed."""

import asyncio
import atexit
import contextlib
import contextvars
import math
import os
import time
from collections.abc import Callable, Coroutine, Iterator
from typing import Any

from oneleader.locks.forks import ProcessLocal, will_fork_without_hooks
from oneleader.runtime.base.portable_threads import BackgroundLoop, PortableFuture, create_mutex, start_daemon_thread
from oneleader.runtime.coordination.common.sharing import Registry, share_resources

LINGER_SECONDS = 1.0
"""How long an unused connection stays open. PostgreSQL waits 5 s for a connection before `DROP DATABASE` fails."""
CLEANUP_SECONDS = 1.0
"""How long a caller waits for cleanup that it does not depend on. The cleanup then continues in the background."""
DEFER_SECONDS = 0.05
"""How long the background waits before it takes over what a caller has obtained by itself."""
EXITING = "the process is exiting"


class _Worker:
    """The background thread and its event loop."""

    def __init__(self) -> None:
        self.keepers: set[Keeper[Any]] = set()
        self.deferred: dict[Keeper[Any], Callable[[], None]] = {}
        """Keepers that have no task yet. Whoever removes one from here is responsible for it."""
        self._is_due = False
        self.loop: asyncio.AbstractEventLoop
        self._finished: PortableFuture[None] = PortableFuture()
        self._started = create_mutex()
        self._failure: Exception | None = None
        self._is_exiting = False
        self._woken = asyncio.Event()
        self._started.acquire()
        self._thread = start_daemon_thread(self._run, "oneleader")
        self._started.acquire()
        if self._failure is not None:
            raise self._failure

    def call_soon(self, callback: Callable[[], object]) -> None:
        with contextlib.suppress(RuntimeError):  # the loop has closed
            self.loop.call_soon_threadsafe(callback, context=contextvars.Context())

    def defer(self, keeper: Keeper[Any], begin: Callable[[], None]) -> None:
        """Call `begin` within `DEFER_SECONDS`, without waking the thread for every keeper."""
        self.deferred[keeper] = begin
        if not self._is_due:
            self._is_due = True
            self.call_soon(lambda: self.loop.call_later(DEFER_SECONDS, self._begin_deferred))

    def _begin_deferred(self) -> None:
        self._is_due = False
        with contextlib.suppress(KeyError):
            while True:
                self.deferred.popitem()[1]()

    def close(self) -> None:
        """Give everything back, and close the connections."""
        keepers = self.keepers.copy()
        for keeper in keepers:
            keeper.stop()
        for keeper in keepers:
            keeper.finished.wait()
        self.end_if_idle()

    def end_if_idle(self) -> None:
        """Close the connections and end the thread now, unless a keeper needs them."""
        if not self.keepers:
            self._is_exiting = True
            self.call_soon(self._woken.set)
            self._finished.wait(CLEANUP_SECONDS)
            if self._thread is not None and self._finished.is_done:
                self._thread.join(CLEANUP_SECONDS)

    def _run(self) -> None:
        try:
            self.loop = BackgroundLoop()
        except OSError as error:
            self._failure = error
            return
        finally:
            self._started.release()
        with contextlib.closing(self.loop), share_resources(self.loop) as registry:
            self.loop.run_until_complete(self._serve(registry))
        self._finished.set(None)

    async def _serve(self, registry: Registry) -> None:
        process = _process.get()
        while True:
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(LINGER_SECONDS):
                    await self._woken.wait()
            self._woken.clear()
            registry.close_unused(0 if self._is_exiting else LINGER_SECONDS)
            with process.mutex:
                if not self.keepers and (self._is_exiting or not registry.entries):
                    process.worker = None
                    break
        deadline = time.monotonic() + 10 * CLEANUP_SECONDS
        while (tasks := asyncio.all_tasks() - {asyncio.current_task()}) and time.monotonic() < deadline:
            await asyncio.wait(tasks, timeout=CLEANUP_SECONDS)  # such as the cancellation of a query


class _Process:
    """The worker of one process, if it has one."""

    def __init__(self) -> None:
        self.worker: _Worker | None = None
        self.mutex = create_mutex()


_process = ProcessLocal(_Process)
atexit.register(lambda: None if (worker := _process.get().worker) is None else worker.close())


class Keeper[ValueT]:
    """A background task that obtains something, keeps it until `stop`, and then gives it back.

    A subclass implements `_keep`, which sets `obtained` and returns soon after `stop`, and `_give_back`. Neither is
    cancelled, because a request that is abandoned can take effect after the one that is meant to undo it.
    """

    def __init__(self) -> None:
        self.obtained: PortableFuture[ValueT] = PortableFuture()
        self.finished: PortableFuture[None] = PortableFuture()
        self.is_used = False
        """Whether the caller has taken what was obtained."""
        self.is_stopped = False
        self._pid = os.getpid()
        self._worker: _Worker | None = None
        self._tasks: list[asyncio.Task[None]] = []
        self._sleeper: asyncio.Future[None] | None = None

    @property
    def is_forked(self) -> bool:
        """Whether this is a copy in a child process, which holds nothing."""
        return os.getpid() != self._pid

    def start(self, *, may_block: bool = False) -> asyncio.AbstractEventLoop:
        """Start the task, and return its loop. It is stopped at the latest when the interpreter exits."""
        process = _process.get()
        with process.mutex:
            worker = process.worker = process.worker or _Worker()
            self._worker = worker  # first, so that `stop` works if a signal interrupts the next line
            worker.keepers.add(self)
        if may_block and self._obtain_directly(worker.loop):
            worker.defer(self, self._begin)
        else:
            worker.call_soon(self._begin)
        return worker.loop

    def take(self) -> ValueT:
        """Wait for what is obtained, and start using it."""
        value = self.obtained.get()
        self.is_used = True
        if self.is_stopped:  # it may already have been given back as unused
            raise RuntimeError(EXITING)
        return value

    async def take_async(self) -> ValueT:
        await self.obtained.wait_async()
        return self.take()

    def stop(self) -> None:
        """Ask the task to give back what it holds."""
        self.is_stopped = True
        if (worker := self._worker) is None or self.is_forked:
            return
        try:
            if worker.deferred.pop(self, None) and self._give_back_directly(worker.loop):
                worker.keepers.discard(self)
                self.finished.set(None)
        finally:
            if not self.finished.is_done:
                worker.call_soon(self._begin)

    def close(self) -> None:
        """Stop the task and wait for it."""
        self.stop()
        if self._worker is not None and not self.is_forked and not self.finished.is_done:
            self.finished.wait(math.inf if self.is_used else CLEANUP_SECONDS)
        self._prepare_for_fork()

    async def aclose(self) -> None:
        """Stop the task and wait for it. A cancellation takes effect only after that."""
        self.stop()
        cancellation = None
        while self._worker is not None and not self.is_forked:
            try:
                await self.finished.wait_async(None if self.is_used else CLEANUP_SECONDS)
                break
            except asyncio.CancelledError as error:
                cancellation = error
        self._prepare_for_fork()
        if cancellation is not None:
            raise cancellation

    def submit[ResultT](self, function: Callable[[], Coroutine[Any, Any, ResultT]]) -> PortableFuture[ResultT]:
        """Run `function` in the background, before `_give_back`."""
        assert self._worker is not None
        future: PortableFuture[ResultT] = PortableFuture()

        async def run() -> None:
            try:
                future.set(await function())
            except Exception as error:
                future.set(error)

        self._worker.call_soon(lambda: self._tasks.append(asyncio.create_task(run())))
        return future

    @contextlib.contextmanager
    def run_meanwhile(self, function: Callable[[], Coroutine[Any, Any, None]]) -> Iterator[None]:
        """Run `function` in the background, and cancel it at the end of a `with` block."""
        worker, tasks = self._worker, []
        assert worker is not None
        worker.call_soon(lambda: tasks.append(asyncio.create_task(function())))
        try:
            yield
        finally:
            worker.call_soon(lambda: tasks.pop().cancel())

    def _prepare_for_fork(self) -> None:
        """End an idle thread that could hold the GIL during a fork, after which nothing would release it."""
        if self._worker is not None and not self.is_forked and will_fork_without_hooks():
            self._worker.end_if_idle()

    def _obtain_directly(self, loop: asyncio.AbstractEventLoop) -> bool:
        """Try to set `obtained` in the calling thread. A short block then never has to wait for the background."""
        return False

    def _give_back_directly(self, loop: asyncio.AbstractEventLoop) -> bool:
        return False

    async def _keep(self) -> None:
        raise NotImplementedError

    async def _give_back(self) -> None:
        raise NotImplementedError

    async def _sleep(self, seconds: float) -> None:
        """Wait for `_wake` or `stop`, for at most `seconds`."""
        if not self.is_stopped:
            loop = asyncio.get_running_loop()
            self._sleeper, timer = loop.create_future(), loop.call_later(seconds, self._wake)
            await self._sleeper
            timer.cancel()

    def _wake(self) -> None:
        if self._sleeper is not None and not self._sleeper.done():
            self._sleeper.set_result(None)

    def _begin(self) -> None:
        """Create the task, or wake it. `stop` may come first, if a signal interrupted `start`."""
        if not self._tasks:
            self._tasks.append(asyncio.create_task(self._run()))
        self._wake()

    async def _run(self) -> None:
        assert self._worker is not None
        try:
            try:
                await self._keep()
            except Exception as error:
                if self.obtained.is_done:
                    asyncio.get_running_loop().call_exception_handler({"message": "oneleader", "exception": error})
                self.obtained.set(error)
            while not self.is_stopped:
                await self._sleep(3600)
            if self._tasks[1:]:
                await asyncio.wait(self._tasks[1:])
            await self._give_back()
        finally:
            if not self.obtained.is_done:
                self.obtained.set(RuntimeError(EXITING))
            self._worker.keepers.discard(self)
            self.finished.set(None)
