"""Threads and waiting that also work when gevent or eventlet has replaced threads with greenlets.

The background loop needs a real thread. As a greenlet, it would stop renewing while other code computes, and every
greenlet would see it as its own running event loop.
"""

import _socket
import _thread
import asyncio
import contextlib
import encodings.idna  # noqa: F401  # Lookups need it, and under gevent, threads that import at once can hang.
import math
import socket
import sys
import threading
import time
from collections.abc import Callable
from typing import Any, cast

MIN_POLL_SECONDS, MAX_POLL_SECONDS = 0.001, 0.05
SIGNAL_CHECK_SECONDS = 0.5
"""How often a waiting main thread wakes. A signal that another thread has received does not interrupt its wait."""


def _find_unpatched(name: str) -> Any:
    """Return the original of a function in `_thread`, or None if the process is not monkey-patched."""
    if (gevent := sys.modules.get("gevent.monkey")) and any(map(gevent.is_module_patched, ("threading", "time"))):
        return gevent.get_original("_thread", name)
    if (eventlet := sys.modules.get("eventlet.patcher")) and any(map(eventlet.is_monkey_patched, ("thread", "time"))):
        return getattr(eventlet.original("_thread"), name)
    return None


def has_greenlets() -> bool:
    return _find_unpatched("allocate_lock") is not None


def create_mutex() -> _thread.LockType:
    """Return a lock of the operating system. A greenlet must not wait for anything while it holds one."""
    return cast("_thread.LockType", (_find_unpatched("allocate_lock") or _thread.allocate_lock)())


def start_daemon_thread(function: Callable[[], None], name: str) -> threading.Thread | None:
    """Start a thread of the operating system. Return it, unless the process is monkey-patched."""
    if start := _find_unpatched("start_new_thread"):
        start(function, ())
        return None
    thread = threading.Thread(target=function, name=name, daemon=True)
    thread.start()
    return thread


class BackgroundLoop(asyncio.SelectorEventLoop):
    """An event loop that resolves names in daemon threads. Those of an executor delay the exit, or are greenlets."""

    async def getaddrinfo(
        self, host: Any, port: Any, *, family: int = 0, type: int = 0, proto: int = 0, flags: int = 0
    ) -> Any:
        resolve = _socket.getaddrinfo if has_greenlets() else socket.getaddrinfo
        future: PortableFuture[Any] = PortableFuture()

        def run() -> None:
            try:
                future.set(resolve(host, port, family, type, proto, flags))
            except Exception as error:
                future.set(error)

        start_daemon_thread(run, "oneleader lookup")
        return await future.get_async()


class PortableFuture[ValueT]:
    """A result that one thread sets once, and that threads, greenlets and tasks can wait for."""

    def __init__(self) -> None:
        self.is_done = False
        self._result: ValueT | BaseException
        self._callbacks: list[Callable[[], object]] = []

    def set(self, result: ValueT | BaseException) -> None:
        """Store a value or an exception, unless there already is one."""
        if not self.is_done:
            self._result, self.is_done = result, True
            for callback in self._callbacks.copy():
                callback()

    def get(self) -> ValueT:
        """Wait for the result, and return or raise it."""
        if not self.is_done:
            self.wait()
        if isinstance(self._result, BaseException):
            raise self._result
        return self._result

    async def get_async(self) -> ValueT:
        await self.wait_async()
        return self.get()

    def wait(self, seconds: float = math.inf) -> None:
        if has_greenlets():
            self._poll(seconds)
            return
        gate = _thread.allocate_lock()
        gate.acquire()
        self._callbacks.append(gate.release)
        is_main = threading.current_thread() is threading.main_thread()
        deadline, longest = time.monotonic() + seconds, SIGNAL_CHECK_SECONDS if is_main else threading.TIMEOUT_MAX
        try:
            while not self.is_done and (remaining := deadline - time.monotonic()) > 0:
                gate.acquire(timeout=min(remaining, longest))
        finally:
            self._callbacks.remove(gate.release)

    async def wait_async(self, seconds: float | None = None) -> None:
        loop = asyncio.get_running_loop()
        done = asyncio.Event()

        def wake() -> None:
            with contextlib.suppress(RuntimeError):  # the loop has closed
                loop.call_soon_threadsafe(done.set)

        self._callbacks.append(wake)
        try:
            if not self.is_done:
                with contextlib.suppress(TimeoutError):
                    async with asyncio.timeout(seconds):
                        await done.wait()
        finally:
            self._callbacks.remove(wake)

    def _poll(self, seconds: float) -> None:
        """Wait in a greenlet, which another thread has no portable way to wake."""
        deadline, pause = time.monotonic() + seconds, MIN_POLL_SECONDS
        while not self.is_done and (remaining := deadline - time.monotonic()) > 0:
            time.sleep(min(pause, remaining))
            pause = min(1.5 * pause, MAX_POLL_SECONDS)
