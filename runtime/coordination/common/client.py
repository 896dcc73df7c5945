"""Helpers shared by all lock service clients: serialized calls with a deadline, watches, and optional imports."""

import asyncio
import contextlib
import importlib
import math
from collections.abc import AsyncGenerator, AsyncIterator, Awaitable, Callable
from random import Random
from types import ModuleType

from oneleader.runtime.coordination.service import UnavailableError
from oneleader.runtime.transport.backoff import delay

WATCH_RESTART_SECONDS = 60.0
"""Seconds after which a watch is restarted and the lock is read again. A half-open connection stays silent forever."""
SHORTEST_PAUSE, LONGEST_PAUSE = 0.05, 2.0
"""The range of the delay, in seconds, before a failed watch is retried."""
MIN_WATCH_SECONDS = 0.25
"""A watch that ends sooner than this is followed by a pause, even if it did not fail."""


class Backoff:
    """Exponentially growing pauses between unsuccessful attempts."""

    def __init__(self) -> None:
        self._attempts = 0
        self._random = Random()

    def reset(self) -> None:
        self._attempts = 0

    async def pause(self) -> None:
        self._attempts += 1
        await asyncio.sleep(delay(self._attempts - 1, SHORTEST_PAUSE, LONGEST_PAUSE, self._random))


class Calls:
    """Serializes the calls of one client, and manages its watches."""

    def __init__(self, timeout: float) -> None:
        if not 0 < timeout < math.inf:
            raise ValueError(f"the timeout must be a positive number of seconds, got {timeout}")
        self.timeout = timeout
        self.closed = False
        self.why = ""
        """The known reason, if any, why the service is not responding."""
        self._lock = asyncio.Lock()
        self._watches: set[asyncio.Task[None]] = set()

    @contextlib.asynccontextmanager
    async def turn(self) -> AsyncGenerator[None]:
        """Run one call once the earlier ones have finished. Raise `UnavailableError` when the timeout expires."""
        if self.closed:
            raise RuntimeError("this lock client is closed")
        try:
            async with asyncio.timeout(self.timeout), self._lock:
                yield
        except TimeoutError as error:
            detail = f": {self.why}" if self.why else ""
            raise UnavailableError(f"no response within {self.timeout:g} s{detail}") from error

    async def hints(self, watch: Callable[[Callable[[], None]], Awaitable[None]]) -> AsyncIterator[None]:
        """Implement `LockService.freed` by running `watch` repeatedly.

        `watch` observes the lock, and calls its argument whenever the lock may be free. It returns periodically, or
        raises `UnavailableError` if the service is unreachable.
        """
        if self.closed:
            return
        hinted = asyncio.Event()
        watching = asyncio.create_task(_repeat_watch(watch, hinted.set))
        self._watches.add(watching)
        try:
            while True:
                waiting = asyncio.create_task(hinted.wait())
                try:
                    await asyncio.wait({waiting, watching}, return_when=asyncio.FIRST_COMPLETED)
                finally:
                    waiting.cancel()
                if watching.done():
                    if not watching.cancelled():
                        watching.result()
                    return
                hinted.clear()
                yield
        finally:
            self._watches.discard(watching)
            watching.cancel()

    def end(self) -> bool:
        """Reject further calls and stop all watches. Return False if that was already done."""
        if self.closed:
            return False
        self.closed = True
        for watching in self._watches:
            watching.cancel()
        return True


async def _repeat_watch(watch: Callable[[Callable[[], None]], Awaitable[None]], notify: Callable[[], None]) -> None:
    """Restart `watch` whenever it ends, with backoff if it failed or ended immediately."""
    loop = asyncio.get_running_loop()
    backoff = Backoff()
    while True:
        start = loop.time()
        try:
            await watch(notify)
        except UnavailableError:
            if loop.time() - start > LONGEST_PAUSE:
                backoff.reset()
            await backoff.pause()
        else:
            if loop.time() - start < MIN_WATCH_SECONDS:
                await backoff.pause()
            else:
                backoff.reset()


def validate_time_to_live(time_to_live: float) -> float:
    """Return `time_to_live`, or raise `ValueError` if it is not positive and finite."""
    if not 0 < time_to_live < math.inf:
        raise ValueError(f"the time to live must be a positive number of seconds, got {time_to_live}")
    return time_to_live


def import_optional(name: str, extra: str) -> ModuleType:
    """Import an optional library. If it is missing, raise a `ModuleNotFoundError` that says how to install it."""
    try:
        return importlib.import_module(name)
    except ModuleNotFoundError as missing:
        if missing.name != name:
            raise
        raise ModuleNotFoundError(
            f"{extra} locks need the {name} library: pip install {name} (or install this package with its "
            f"`{extra}` extra)",
            name=name,
        ) from None
