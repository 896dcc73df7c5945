"""Run a node in one of several processes that share its state file, while the others wait to take it over.

The lock on the state file decides which process runs the node. The operating system releases it when a process dies.
An application outlives its node, so a node whose disk fails releases the lock, and its process stands by too.
Its `Node` and its HTTP server report the failure until the node runs again, in this process or in another one.
"""

import asyncio
import contextlib
import errno
import logging
import os
import random
from collections.abc import AsyncIterator, Callable
from functools import partial
from pathlib import Path
from typing import Any

from oneleader.runtime.base.daemon_thread import run_in_daemon_thread
from oneleader.runtime.cluster.address_reload import read_members
from oneleader.runtime.configuration.errors import ConfigError
from oneleader.runtime.configuration.schema import TEST_CLUSTER_KEY
from oneleader.runtime.configuration.settings import Settings
from oneleader.runtime.hosting.running import run_node, serve_http
from oneleader.runtime.node.api import Node, NodeFailedError
from oneleader.runtime.node.application.snapshots import SnapshotFeed
from oneleader.runtime.node.term import Term
from oneleader.runtime.persistence.disk_watch import TEST_INTERVAL_SECONDS
from oneleader.runtime.persistence.errors import SYSTEM_CAUSES, StateLostError
from oneleader.runtime.persistence.files import mark_as_lost, state_exists
from oneleader.runtime.persistence.storage import TAKEN_SECONDS, ForeignStateError, StorageError, StorageInUseError
from oneleader.runtime.protocol.process import Process

log = logging.getLogger("oneleader")

RETRY_SECONDS = 0.1
"""The mean time between attempts to lock the state file. It varies, because simultaneous attempts can both fail."""
DISK_RETRY_SECONDS = 1.0
"""The time between attempts to open a state file whose disk has failed."""
WRITE_BACK_WAIT_SECONDS = 2 * TEST_INTERVAL_SECONDS
"""How long a standby waits for the process that runs the node to write a lost state file back."""

_pids_by_state_file: dict[str, int] = {}
"""The process that runs each node. A forked child inherits SQLite's record of the lock, and never releases it."""


class NodeRunner:
    """Runs a node as soon as its state file is free. Use it once, and from one event loop.

    If `stands_by` is false, a state file that is in use is an error, and a disk failure is permanent.
    """

    def __init__(self, settings: Settings, process: Process[Any, Any], *, stands_by: bool) -> None:
        self.node: Node | None = None
        """The node, even while its disk has failed, or None while another process runs it."""
        self.snapshots = SnapshotFeed()
        self._handle: Node | None = None
        """The one `Node` of this runner, once it has run."""
        self._http: contextlib.AsyncExitStack | None = None
        self._settings = settings
        self._process = process
        self._stands_by = stands_by
        self._attempted, self._changed, self._stop = asyncio.Event(), asyncio.Event(), asyncio.Event()
        self._is_running = self._has_ended = False
        self._error: Exception | None = None
        """The disk error that the runner is waiting out, or the error that has ended it."""
        self._lost_at: float | None = None
        """Since when the state file has been missing or empty."""

    @contextlib.asynccontextmanager
    async def open(self) -> AsyncIterator[None]:
        """Run the node or stand by during an `async with` block. This raises the same exceptions as `run_node`."""
        self.loop = asyncio.get_running_loop()
        task = asyncio.create_task(self._run())
        try:
            await self._attempted.wait()
            if task.done():
                task.result()
            yield
        finally:
            self._stop.set()
            await task

    async def leadership(
        self, ends_process_after: float | None = None, *, raise_on_disk_error: bool = False
    ) -> AsyncIterator[Term]:
        """Wait until this process runs the node, and then yield the terms of `Node.leadership`."""
        while True:
            changed = self._changed
            if self._is_running and (node := self.node) is not None:
                try:
                    async for term in node.leadership(ends_process_after):
                        yield term
                except NodeFailedError:
                    is_waiting = changed.is_set() or self._should_reopen(node)
                    if raise_on_disk_error or not is_waiting:
                        raise
            elif self._has_ended or (raise_on_disk_error and self._error is not None):
                event = "could not be taken over" if self.node is None else "has stopped"
                reason = "is not running" if self._error is None else f"{event}: {self._error}"
                raise NodeFailedError(f"{self._settings.me} {reason}") from self._error
            await changed.wait()

    def _report(self, error: Exception | None = None, *, is_running: bool = False) -> None:
        """Record the runner's condition, and wake everything that waits for it."""
        self._error, self._is_running = error, is_running
        if self.node is None:
            self.snapshots.publish(None)
        if self._has_ended:
            self._end_snapshots(error)
        self._attempted.set()
        self._changed.set()
        self._changed = asyncio.Event()

    def _end_snapshots(self, error: Exception | None) -> None:
        has_failed = error is not None and not self._stop.is_set()
        self.snapshots.end(f"{self._settings.me} has stopped: {error}" if has_failed else None)

    def _should_reopen(self, node: Node) -> bool:
        return self._stands_by and isinstance(node.replica.failure, StorageError) and not self._stop.is_set()

    async def _run(self) -> None:
        try:
            path = os.path.realpath(self._settings.config.state)
            if (pid := _pids_by_state_file.get(path, os.getpid())) != os.getpid():
                raise RuntimeError(
                    f"process {pid} opened {path} before a fork, so this process can never take its node over. Start "
                    "elections only after the fork"
                )
            async with contextlib.AsyncExitStack() as lasting, contextlib.AsyncExitStack() as stack:
                lasting.push_async_callback(self._close_http)
                node = await self._start(stack)
                while node is not None:
                    _pids_by_state_file[path] = os.getpid()
                    stack.callback(_pids_by_state_file.pop, path)
                    stack.callback(
                        node.tasks.start("opens the HTTP port", partial(self._open_http_when_free, node)).cancel
                    )
                    self._report(is_running=True)
                    await self._wait_for_failure(node)
                    if not self._should_reopen(node):
                        if node.replica.failure is not None:
                            self._end_snapshots(node.replica.failure)
                        break
                    self._report(node.replica.failure)
                    await stack.aclose()
                    log.warning("process %d has released %s, and reopens it once its disk works", os.getpid(), path)
                    await self._pause(DISK_RETRY_SECONDS)
                    node = await self._take_over(stack)
                await self._stop.wait()
                await self._close_http()  # The next process needs the port as soon as the file is free.
                if node is None:
                    await self._preserve_before_exit()
        finally:
            self.node, self._has_ended = None, True
            self._report(self._error)

    async def _start(self, stack: contextlib.AsyncExitStack) -> Node | None:
        try:
            node = await self._open_node(stack, creates_state=True)
        except StorageInUseError:
            if not self._stands_by:
                raise
            self._report()
            log.info("process %d is standing by, because %s is in use", os.getpid(), self._settings.config.state)
            return await self._take_over(stack)
        await self._open_http(node)
        return node

    async def _open_node(self, stack: contextlib.AsyncExitStack, *, creates_state: bool) -> Node:
        running = run_node(
            self._settings, self._process, reopens=self._handle, creates_state=creates_state, serves_http=False
        )
        self.node = self._handle = await stack.enter_async_context(running)
        self.node.feeds[1:] = [self.snapshots]
        self.snapshots.publish(self.node.feeds[0].latest)
        return self.node

    async def _open_http(self, node: Node) -> None:
        if self._http is None:
            await serve_http(node, stack := contextlib.AsyncExitStack())
            self._http = stack

    async def _open_http_when_free(self, node: Node) -> None:
        """Wait for the port, which a process whose disk has failed keeps until it sees that this one runs the node."""
        has_warned = False
        while self._http is None and not self._stop.is_set():
            try:
                await self._open_http(node)
            except OSError as error:
                if not has_warned:
                    log.warning("%s; process %d keeps trying", error, os.getpid())
                    has_warned = True
                await self._pause(RETRY_SECONDS)

    async def _close_http(self) -> None:
        if (stack := self._http) is not None:
            self._http = None
            await stack.aclose()

    async def _preserve_before_exit(self) -> None:
        if self.node is not None:
            try:
                await self.node.disk.preserve()
            except StateLostError as error:
                log.critical("the state of %s is lost: %s", self._settings.me, error.__cause__)
            except StorageError:  # The file is still there.
                pass

    async def _wait_for_failure(self, node: Node) -> None:
        """Wait until the node has failed or the runner is stopped."""
        waits = asyncio.create_task(node.failed()), asyncio.create_task(self._stop.wait())
        try:
            await asyncio.wait(waits, return_when=asyncio.FIRST_COMPLETED)
        finally:
            for task in waits:
                task.cancel()
            await asyncio.gather(*waits, return_exceptions=True)

    async def _pause(self, seconds: float) -> None:
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(seconds):
                await self._stop.wait()

    async def _find_state(self) -> bool:
        """Return whether there is a state file to open. A new one would forget the node's votes and tokens.

        Raises:
            FileNotFoundError: No process has written the file back in time.
            StorageError: This process has the state, but cannot write it back.
        """
        if self.node is not None:
            await self.node.disk.preserve()
        state, now = Path(self._settings.config.state), asyncio.get_running_loop().time()
        with contextlib.suppress(ForeignStateError):
            if state_exists(state, may_be_lost=True):
                self._lost_at = None
                return True
        if self._lost_at is None:
            self._lost_at = now
        elif now - self._lost_at > WRITE_BACK_WAIT_SECONDS:
            with contextlib.suppress(StorageError):  # The directory may be gone too.
                await run_in_daemon_thread(partial(mark_as_lost, state), "oneleader disk")
            raise FileNotFoundError(f"the state file {state} was deleted or emptied while a process was using it")
        return False

    async def _stand_by(self) -> None:
        """Leave the node, its state and its HTTP port to the process that has taken them over."""
        await self._close_http()
        with contextlib.suppress(StorageError):  # The next attempt tries again to save the state.
            if self.node is not None:
                await self.node.disk.preserve(is_taken=True)
            self.node = None
            self._report()

    async def _take_over(self, stack: contextlib.AsyncExitStack) -> Node | None:
        """Open the node on `stack` once its state file is free and writable.

        Return None if the runner is stopped first, or if waiting cannot help.
        """
        me, loop = self._settings.me, asyncio.get_running_loop()
        free_at = loop.time()
        has_warned = False
        while True:
            await self._pause(RETRY_SECONDS * random.SystemRandom().uniform(0.5, 1.5))
            if self._stop.is_set():
                return None
            try:
                if not await self._find_state():
                    continue
                node = await self._open_node(stack, creates_state=False)
            except StorageInUseError:
                if self._error is not None and loop.time() - free_at > TAKEN_SECONDS:
                    await self._stand_by()
                    free_at = loop.time()
            except Exception as error:
                # The previous process may still be exiting, or its children may have its socket.
                is_port_taken = isinstance(error, OSError) and error.errno == errno.EADDRINUSE
                is_disk_error = isinstance(error, StorageError) or getattr(error, "errno", None) in SYSTEM_CAUSES
                if not is_port_taken and not is_disk_error:
                    log.critical("process %d cannot take over %s: %s", os.getpid(), me, error)
                    self._has_ended = True
                    self._report(error)
                    return None
                if not has_warned:
                    log.warning("process %d cannot take over %s yet: %s", os.getpid(), me, error)
                    has_warned = True
                if is_disk_error:
                    self._report(error)
                    await self._pause(DISK_RETRY_SECONDS)
                free_at = loop.time()
            else:
                log.info("process %d has taken over %s", os.getpid(), me)
                with contextlib.suppress(OSError):  # `_open_http_when_free` reports this.
                    await self._open_http(node)
                _refresh_addresses(node)
                return node


class SimulatedConfig(dict[str, Any]):
    """The configuration of a node in a test cluster, which provides the node's runner.

    The extra key makes a plain copy invalid, which would otherwise open a real node.
    """

    def __init__(self, document: dict[str, Any], create_runner: Callable[[Settings], NodeRunner]) -> None:
        super().__init__(document | {TEST_CLUSTER_KEY: True})
        self.document, self.create_runner = document, create_runner


def _refresh_addresses(node: Node) -> None:
    """Apply the addresses that were changed in the configuration file while this process stood by."""
    try:
        if node.settings.origin.file is not None and read_members(node.settings) != node.settings.config.members:
            node.reload_addresses()
    except ConfigError as problem:
        log.warning("cannot reload the addresses, so the previous ones stay in use: %s", problem)
