"""Connections that the clients of one event loop share, so that their number does not grow with the number of locks."""

import asyncio
import contextlib
import time
from collections.abc import Awaitable, Callable, Hashable, Iterator
from dataclasses import dataclass
from typing import Any, Protocol

from oneleader.runtime.coordination.common.client import WATCH_RESTART_SECONDS, Backoff
from oneleader.runtime.coordination.service import UnavailableError

POOL_SIZE = 4
"""The maximum number of requests that are in progress on one store."""


class Closable(Protocol):
    def close(self) -> None: ...


@dataclass
class _Entry:
    resource: Any
    users: int = 0
    released_at: float = 0.0


class Registry:
    """The shared resources of one event loop, by key."""

    def __init__(self) -> None:
        self.entries: dict[Hashable, _Entry] = {}

    def close_unused(self, seconds: float) -> None:
        """Close the resources that have had no user for `seconds`."""
        for key, entry in tuple(self.entries.items()):
            if not entry.users and time.monotonic() - entry.released_at >= seconds:
                del self.entries[key]
                entry.resource.close()


_registries: dict[asyncio.AbstractEventLoop, Registry] = {}


@contextlib.contextmanager
def share_resources(loop: asyncio.AbstractEventLoop) -> Iterator[Registry]:
    """Make the clients in `loop` share their resources. The caller must close the unused ones."""
    _registries[loop] = Registry()
    try:
        yield _registries[loop]
    finally:
        del _registries[loop]


class Handle[ResourceT: Closable]:
    """One client's reference to a resource, which is private unless the event loop shares its resources."""

    def __init__(self, key: Hashable, create: Callable[[], ResourceT]) -> None:
        self._key, self._create = key, create
        self._entry: _Entry | None = None
        self._is_shared = False

    def get(self) -> ResourceT:
        if self._entry is None:
            registry = _registries.get(asyncio.get_running_loop())
            entries = {} if registry is None else registry.entries
            self._is_shared = registry is not None
            self._entry = entries.get(self._key) or entries.setdefault(self._key, _Entry(self._create()))
            self._entry.users += 1
        resource: ResourceT = self._entry.resource
        return resource

    def borrow(self, loop: asyncio.AbstractEventLoop) -> ResourceT | None:
        """Return the resource if `loop` has it, from any thread. It is kept as if it had just been released."""
        registry = _registries.get(loop)
        if registry is None or (entry := registry.entries.get(self._key)) is None:
            return None
        entry.released_at = time.monotonic()
        resource: ResourceT = entry.resource
        return resource

    def release(self) -> None:
        entry, self._entry = self._entry, None
        if entry is not None:
            entry.users -= 1
            entry.released_at = time.monotonic()
            if not self._is_shared:
                entry.resource.close()


class Pool[ResourceT: Closable]:
    """Up to `POOL_SIZE` connections to one server, each of which carries one request at a time."""

    def __init__(self) -> None:
        self._idle: list[ResourceT] = []
        self._slots = asyncio.Semaphore(POOL_SIZE)
        self._is_closed = False

    async def run[ResultT](
        self, connect: Callable[[], Awaitable[ResourceT]], request: Callable[[ResourceT], Awaitable[ResultT]]
    ) -> ResultT:
        """Make an idempotent request. Raise `UnavailableError` on failure."""
        async with self._slots:
            if self._idle:
                with contextlib.suppress(UnavailableError):  # a connection is found to be broken only when it is used
                    return await self._use(self._idle.pop(), request)
            return await self._use(await connect(), request)

    def close(self) -> None:
        self._is_closed = True
        self._close_idle()

    async def _use[ResultT](self, connection: ResourceT, request: Callable[[ResourceT], Awaitable[ResultT]]) -> ResultT:
        try:
            result = await request(connection)
        except BaseException:  # includes cancellation, since the reply would be mistaken for the next one
            connection.close()
            self._close_idle()  # they lead to the same server, which may have gone silent
            raise
        self._idle.append(connection)
        if self._is_closed:
            self._close_idle()
        return result

    def _close_idle(self) -> None:
        while self._idle:
            self._idle.pop().close()


class Subscriptions:
    """The channels on which waiters expect a release. One connection listens to all of them.

    `listen` connects and keeps the server's subscriptions equal to `channels`, for which it waits on `changed`. It
    calls `confirm` for each new subscription and `wake` for each notification, and may raise `UnavailableError`.
    """

    def __init__(self, listen: Callable[[Subscriptions], Awaitable[None]]) -> None:
        self.channels: dict[str, set[asyncio.Event]] = {}
        self.confirmed: set[str] = set()
        self.changed = asyncio.Event()
        self._listen = listen
        self._task: asyncio.Task[None] | None = None

    @contextlib.contextmanager
    def subscribe(self, channel: str) -> Iterator[asyncio.Event]:
        """Yield an event that is set on each notification, and whenever one may have been missed."""
        woken = asyncio.Event()
        self.channels.setdefault(channel, set()).add(woken)
        self.changed.set()
        if self._task is None or self._task.done():
            self._task = asyncio.create_task(self._keep_listening())
        try:
            yield woken
        finally:
            self.channels[channel].remove(woken)
            if not self.channels[channel]:
                del self.channels[channel]  # The next update unsubscribes from it on the server.

    def confirm(self, channel: str) -> None:
        self.confirmed.add(channel)
        self.wake(channel)

    def wake(self, channel: str) -> None:
        for woken in self.channels.get(channel, ()):
            woken.set()

    def close(self) -> None:
        if self._task is not None:
            self._task.cancel()

    async def _keep_listening(self) -> None:
        backoff = Backoff()
        while self.channels:
            with contextlib.suppress(UnavailableError, TimeoutError):
                async with asyncio.timeout(WATCH_RESTART_SECONDS):
                    await self._listen(self)
            if self.confirmed:
                backoff.reset()
            while self.confirmed:
                self.wake(self.confirmed.pop())
            await backoff.pause()


async def wait_for_event(event: asyncio.Event, seconds: float) -> bool:
    """Wait for at most `seconds`, clear `event`, and return whether it was set."""
    with contextlib.suppress(TimeoutError):
        async with asyncio.timeout(seconds):
            await event.wait()
    was_set = event.is_set()
    event.clear()
    return was_set
