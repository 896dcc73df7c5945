"""Attach an election, with its leadership blocks and callbacks in the application's event loop, to a simulated node."""

import asyncio
import contextlib
from collections.abc import AsyncIterator, Awaitable, Callable, Coroutine
from typing import Any

from oneleader.runtime.base.loop_calls import call_in_loop, is_current, runs_in_loop
from oneleader.runtime.hosting.supervision.standby import NodeRunner
from oneleader.runtime.node.api import Node
from oneleader.runtime.node.application.snapshots import SnapshotFeed
from oneleader.runtime.node.leadership.change_notifier import Changed
from oneleader.runtime.node.leadership.withdrawal import Cause
from oneleader.runtime.node.term import Term
from oneleader.runtime.testing.nodes import Machine
from oneleader.runtime.testing.operations import Operation, run_async, run_blocking

type Drive = Callable[[Callable[[], Coroutine[Any, Any, Any]]], Awaitable[Any]]
"""Runs a coroutine in the nodes' event loop, and lets time pass until it has ended."""
type Finish = Callable[["AttachableNode", Callable[[], Coroutine[Any, Any, Any]]], Operation[Any]]
"""Does the same for a read or a write of a node's register."""


class AttachableNode(Node):
    """A simulated node that passes leadership on to the event loop of its election."""

    def __init__(
        self,
        drive: Drive,
        finish: Finish,
        run_init: Callable[[], None],
        machine: Machine[AttachableNode],
        *arguments: Any,
    ) -> None:
        self.drive, self.machine, self.clock = drive, machine, machine.clock
        self._finish, self.run_init = finish, run_init
        self.attachment: Attachment | None = None
        self.cancelled: set[Term] = set()
        """The terms that have been lost, and whose blocks have not ended yet."""
        super().__init__(*arguments)
        super().on_change(lambda token: None if self.attachment is None else self.attachment.notify(token))

    async def leadership(self, ends_process_after: float | None = None) -> AsyncIterator[Term]:
        """Yield terms as `Node.leadership` does, but never end the process, which is that of the tests."""
        attachment = self._get_attachment()
        self.withdrawal.watch_current_task(self.report_exception)
        while True:
            while attachment.get_work_token() is None:
                await attachment.changed()
            yield (term := _RemoteTerm(attachment, None, attachment.get_work_token))
            while attachment.token() == term.token and not term.is_lost:
                await attachment.changed()

    @property
    def is_draining(self) -> bool:
        """Whether a hand-over is waiting for the application."""
        return self.handover.is_pending or self.terms.is_ending

    def on_change(self, callback: Changed) -> None:
        self._get_attachment().callbacks.append(callback)

    def prepare_input(self) -> None:
        self.run_init()

    async def transfer(self, to: str | None = None) -> bool:
        if is_current(self.loop):
            return await super().transfer(to)
        return bool(await self.drive(lambda: self.transfer(to)))

    async def await_call[Result](self, start: Callable[[], Coroutine[Any, Any, Result]]) -> Result:
        result: Result = await run_async(self._finish(self, start))
        return result

    def block_on_call[Result](self, start: Callable[[], Coroutine[Any, Any, Result]]) -> Result:
        result: Result = run_blocking(self._finish(self, start))
        return result

    @runs_in_loop
    def report_exception(self, error: BaseException) -> None:
        super().report_exception(error)

    @runs_in_loop
    def run(self, function: Callable[[], object]) -> None:
        function()

    def check_leadership(self) -> None:
        if not self.clock.is_paused or self.replica.token is None:
            super().check_leadership()

    def _wake_waiting_work(self) -> None:
        if (attachment := self.attachment) is not None:
            attachment.call_soon(attachment.wake)

    def _get_attachment(self) -> Attachment:
        if (attachment := self.attachment) is None:
            raise RuntimeError(f"the election of {self.settings.me} is not open")
        return attachment


class Attachment:
    """A node as the `Term` objects in the application's event loop see it."""

    def __init__(self, node: AttachableNode) -> None:
        self.node, self.loop = node, asyncio.get_running_loop()
        self.callbacks: list[Changed] = []
        self._next_change = asyncio.Event()

    def call_soon(self, callback: Callable[..., object], *arguments: object) -> None:
        with contextlib.suppress(RuntimeError):  # The application's loop has closed.
            self.loop.call_soon_threadsafe(callback, *arguments)

    def notify(self, token: int | None) -> None:
        self.call_soon(self.wake)
        for callback in tuple(self.callbacks):
            self.call_soon(callback, token)

    def wake(self) -> None:
        self._next_change.set()
        self._next_change = asyncio.Event()

    def token(self) -> int | None:
        return self.node.token() if self.node.attachment is self else None

    def get_work_token(self) -> int | None:
        return None if self.node.terms.pause_count else self.token()

    async def changed(self) -> None:
        waiting = contextlib.ExitStack()
        self.node.run(lambda: waiting.enter_context(self.node.withdrawal.record_waiting()))
        try:
            await self._next_change.wait()
        finally:
            self.node.run(waiting.close)

    def watch(self, term: Term) -> None:
        self.node.run(lambda: self.node.watch(term) if term.still(self.token()) else None)

    def unwatch(self, term: Term) -> None:
        self.node.run(lambda: self.node.unwatch(term))
        self.node.cancelled.discard(term)

    async def left(self, term: Term) -> bool:
        if self.node.clock.is_paused and not term.kept and not self.node.terms.active:
            return call_in_loop(self.node.loop, self.node.handover.step_down)  # No hand-over could end.
        return self.node.replica.token == term.token and bool(await self.node.drive(lambda: self.node.left(term)))

    def warn_immediate_return(self, keep_call: str, resign_call: str, stacklevel: int) -> None:
        self.node.warn_immediate_return(keep_call, resign_call, stacklevel + 1)

    def overdue(self, term: Term) -> None:
        self.node.run(lambda: self.node.overdue(term))

    def leads_with(self, token: int) -> bool:
        return self.token() == token

    def report_exception(self, error: BaseException) -> None:
        self.node.report_exception(error)


class _RemoteTerm(Term):
    _node: Attachment

    def still(self, token: int | None) -> bool:
        if token != self.token:
            self._node.node.cancelled.add(self)
            self._node.call_soon(self._cancel_for_loss)
        return token == self.token

    def interrupt(self) -> None:
        self._node.call_soon(self._interrupt_if_open)

    def _interrupt_if_open(self) -> None:
        if self in self._node.node.terms.active:
            super().interrupt()

    def _cancel_for_loss(self) -> None:
        if self in self._node.node.cancelled:  # The block may have ended by itself in the meantime.
            super().still(None)


class AttachedRunner(NodeRunner):
    """Gives an election a simulated node instead of opening one."""

    def __init__(self, node: AttachableNode) -> None:
        super().__init__(node.settings, node.replica.process, stands_by=False)
        self._simulated, self.snapshots = node, SnapshotFeed(node.run_init)

    @contextlib.asynccontextmanager
    async def open(self) -> AsyncIterator[None]:
        node, self.loop = self._simulated, asyncio.get_running_loop()
        attachment = Attachment(node)
        call_in_loop(node.loop, lambda: self._attach(attachment))
        self.node = node
        self._report(is_running=True)
        try:
            if node.machine.is_starting:
                await node.drive(lambda: asyncio.sleep(0))  # Every wait lasts until the nodes have started.
            yield
        finally:
            try:
                if node.machine.is_running:
                    await node.drive(node.machine.shut_down)
            finally:
                self.node, self._has_ended, node.attachment = None, True, None
                del node.feeds[1:]
                self._report()

    def _attach(self, attachment: Attachment) -> None:
        node = self._simulated
        if node.attachment is not None:
            raise RuntimeError(f"{node.settings.me} has an open election already, and a test cluster has no standbys")
        node.attachment, node.blocks.waits_on_close = attachment, True
        node.machine.start()
        node.withdrawal.end(Cause.EXCEPTION)
        node.withdrawal.end(Cause.RETURN)
        node.feeds.append(self.snapshots)
        self.snapshots.publish(node.feeds[0].latest)
