"""Run a function whenever a lock is held, as `Lock.lead` does."""

import asyncio
import contextlib
import logging
import threading
from collections.abc import Awaitable, Callable, Hashable, Iterator
from functools import partial
from typing import Protocol

from oneleader.locks.reentry import record_hold
from oneleader.locks.termination import Block, CreateBlock
from oneleader.runtime.hosting.supervision.service import await_work, refuse_coroutine

log = logging.getLogger("oneleader")

PAUSE_SECONDS = 1.0
"""How long a holder whose work has ended leaves the lock to the others. Most stores have no queue of waiters."""


class HeldLease(Protocol):
    token: int

    def held(self) -> bool: ...


class _QuietBlock(Block):
    """A block that installs no signal handler."""

    def __enter__(self) -> Block:
        return self

    def __exit__(self, *_: object) -> None:
        pass

    def watch_from(self, loop: asyncio.AbstractEventLoop) -> None:
        pass


class LockLoop:
    """Takes the lock `name` again and again. The end of a `with` block interrupts a thread that holds or awaits it.

    `key` identifies the lock for the detection of reentry. Holding the lock raises `lost` after a loss.
    """

    def __init__(self, name: str, key: Hashable, lost: type[Exception]) -> None:
        self._name, self._key, self._lost = name, key, lost
        self._block: Block | None = None
        self._is_closed = False

    def __enter__(self) -> None:
        pass

    def __exit__(self, *_: object) -> None:
        self._is_closed = True
        if (block := self._block) is not None:
            block.interrupt()

    def serve[LeaseT: HeldLease](
        self,
        hold: Callable[[CreateBlock], contextlib.AbstractContextManager[LeaseT]],
        work: Callable[[LeaseT], object],
        stopping: threading.Event,
    ) -> None:
        while not stopping.is_set():
            result = None
            with contextlib.suppress(self._lost), hold(self._create_block) as lease, self._log_failure():
                if lease.held():
                    result = work(lease)
            refuse_coroutine(result)
            stopping.wait(PAUSE_SECONDS)

    async def serve_async[LeaseT: HeldLease](
        self,
        hold: Callable[[CreateBlock], contextlib.AbstractAsyncContextManager[LeaseT]],
        work: Callable[[int], Awaitable[object]],
        stopping: asyncio.Event,
    ) -> None:
        async def run(lease: LeaseT, token: int) -> None:
            with self._adopt_hold(lease):
                await work(token)

        while not stopping.is_set():
            with contextlib.suppress(self._lost):
                async with hold(self._create_block) as lease:
                    with self._log_failure():
                        await await_work(partial(run, lease), lease.token)
            if not stopping.is_set():
                await asyncio.sleep(PAUSE_SECONDS)

    def _create_block(self, interrupt: Callable[[], None], *, may_exit: bool) -> Block:
        self._block = block = _QuietBlock(interrupt, may_exit=False)
        if self._is_closed:
            interrupt()
        return block

    @contextlib.contextmanager
    def _adopt_hold(self, lease: HeldLease) -> Iterator[None]:
        """Count the work's own task as the holder, so that it gets an error instead of waiting for its lock."""
        with record_hold(self._key, lease.held):
            yield

    @contextlib.contextmanager
    def _log_failure(self) -> Iterator[None]:
        try:
            yield
        except Exception:
            log.exception("the work under the lock %r ended with an exception", self._name)
