"""The `async with` block in which an application does its work as leader."""

import asyncio
import contextlib
import time
from collections.abc import Callable
from types import TracebackType
from typing import Any, Protocol

from oneleader.runtime.base.current_block import CURRENT_BLOCK
from oneleader.runtime.base.loop_calls import require_loop
from oneleader.runtime.base.watchdog import enforce_exit_deadline

OVERDUE_SECONDS = 5.0
"""Seconds that a leadership block has to finish after cancellation before it is reported as overdue."""
IMMEDIATE_RETURN_SECONDS = 0.25
"""A leadership block that returns sooner than this probably did not mean to give up leadership."""


class LeaderNode(Protocol):
    """The part of `Node` that a `Term` uses."""

    loop: asyncio.AbstractEventLoop

    def token(self) -> int | None: ...

    async def changed(self) -> None: ...

    def watch(self, term: Term) -> None: ...

    def unwatch(self, term: Term) -> None: ...

    async def left(self, term: Term) -> bool: ...

    def warn_immediate_return(self, keep_call: str, resign_call: str, stacklevel: int) -> None: ...

    def overdue(self, term: Term) -> None: ...

    def leads_with(self, token: int) -> bool: ...

    def report_exception(self, error: BaseException) -> None: ...


class Term:
    """One period of leadership, used as an async context manager.

    Entering waits until the node is leader and returns the fencing token. If leadership is lost, the block is cancelled
    and the `async with` statement ends without an exception. If the block ends first, the node steps down, unless
    `keep()` was called.
    """

    def __init__(
        self,
        node: LeaderNode,
        ends_process_after: float | None = None,
        get_token: Callable[[], int | None] | None = None,
    ) -> None:
        self._node = node
        self._get_token = get_token or node.token
        """Returns the token with which the block may start."""
        self._ends_process_after = ends_process_after
        self._cleanups = contextlib.ExitStack()
        """Cleanups to run when the block ends."""
        self._task: asyncio.Task[Any] | None = None
        self.is_lost = False
        """Whether the block was cancelled because leadership was lost, or is about to be handed over."""
        self._has_seen_loss = False
        self._cancellations = self._earlier_cancellations = 0
        self.on_interrupt: Callable[[], object] = lambda: self._cancel("leadership is being handed over")
        """Asks the block to end while the node still leads."""
        self.on_loss: list[Callable[[], object]] = []
        """Called in the block's event loop when the block is cancelled because leadership was lost."""
        self.cleanup_seconds = 0.0
        """The time that the block then has to end, which the node sets."""
        self._entered_at = 0.0
        self.kept = False
        self.token = 0
        self.is_repeated = False
        """Whether a service starts the block again at every leadership, and so pauses after an immediate return."""
        self.returned_immediately = False
        self.resigned_immediately = False
        """Whether the block returned at once, and thereby made the node give up leadership."""
        self.ends_first = False
        """Whether a shutdown ends the block before it hands over, even if the spec has no register."""
        self.warns = True
        """False if the caller issues the warning about an immediate return itself."""

    def keep(self) -> None:
        """Remain leader after the block ends, until the node loses leadership or resigns."""
        self.kept = True

    async def __aenter__(self) -> int:
        require_loop(self._node.loop, "run a leadership block")
        while (token := self._get_token()) is None:
            await self._node.changed()
        self.token = token
        self._task = asyncio.current_task()
        self._earlier_cancellations = 0 if self._task is None else self._task.cancelling()
        if self._ends_process_after is not None:
            self._cleanups.enter_context(
                enforce_exit_deadline(self._ends_process_after, lambda: self._node.leads_with(token))
            )
        self._node.watch(self)
        CURRENT_BLOCK.set(self)
        self._entered_at = time.monotonic()
        return token

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> bool:
        self._cleanups.close()
        self._node.unwatch(self)
        if isinstance(error, Exception):
            self._node.report_exception(error)
        if not self.is_lost or self._task is None:
            self.returned_immediately = kind is None and time.monotonic() - self._entered_at < IMMEDIATE_RETURN_SECONDS
            self.resigned_immediately = await self._node.left(self) and self.returned_immediately
            if self.resigned_immediately and self.warns:  # last, because a filter can turn the warning into an error
                self._node.warn_immediate_return("term.keep()", "node.resign()", stacklevel=2)
            return False
        if kind is None:  # the block's last action lost leadership, so its cancellation is still pending
            try:
                await asyncio.sleep(0)
            except asyncio.CancelledError:
                if self._uncancel(self._task) > 0:
                    raise
                return False
        if self._uncancel(self._task) <= 0:
            return kind is not None and issubclass(kind, asyncio.CancelledError)
        return False

    def still(self, token: int | None) -> bool:
        """Return whether the term continues under the node's current `token`. If not, cancel its block."""
        if token == self.token:
            return True
        if self._task is not None and not self._has_seen_loss:
            self.is_lost = self._has_seen_loss = True
            self._cancel("leadership was lost")
            overdue = self._node.loop.call_later(OVERDUE_SECONDS, self._node.overdue, self)
            self._cleanups.callback(overdue.cancel)
            for callback in tuple(self.on_loss):
                callback()
        return False

    def interrupt(self) -> None:
        """End the block before a planned hand-over. If it outlasts the leadership, it is cancelled again."""
        if not self.is_lost:
            self.is_lost = True
            self.on_interrupt()

    def _cancel(self, reason: str) -> None:
        if self._task is not None and self._task.cancel(reason):
            self._cancellations += 1

    def _uncancel(self, task: asyncio.Task[Any]) -> int:
        """Take back this term's cancellations, and return the number of others since the block began."""
        for _ in range(self._cancellations):
            task.uncancel()
        self._cancellations = 0
        return task.cancelling() - self._earlier_cancellations
