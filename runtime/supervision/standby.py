"""Run a node in one of several processes that share its state file, while the others wait to take it over.

The lock on the state file decides which process runs the node. The operating system releases it when a process dies.
An application outlives its node, so a node whose disk fails releases the lock, and its process stands by too.
"""

from __future__ import annotations

import asyncio
import contextlib
import errno
import logging
import os
import random
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

from oneleader.runtime.at_work import run_node
from oneleader.runtime.cluster.address_reload import read_members
from oneleader.runtime.configuration.errors import ConfigError
from oneleader.runtime.configuration.settings import Settings
from oneleader.runtime.lifecycle.state_file import can_rejoin
from oneleader.runtime.node import Node, NodeFailedError
from oneleader.runtime.persistence.errors import SYSTEM_CAUSES
from oneleader.runtime.process import Process
from oneleader.runtime.storage import StorageError, StorageInUseError, mark_as_lost
from oneleader.runtime.term import Term

log = logging.getLogger("oneleader")

RETRY_SECONDS = 0.1
"""The mean time between attempts to lock the state file. It varies, because simultaneous attempts can both fail."""
DISK_RETRY_SECONDS = 1.0
"""The time between attempts to open a state file whose disk has failed."""

_pids_by_state_file: dict[str, int] = {}
"""The process that runs each node. A forked child inherits SQLite's record of the lock, and never releases it."""


class NodeRunner:
    """Runs a node as soon as its state file is free. Use it once, and from one event loop.

    If `stands_by` is false, a state file that is in use is an error, and a disk failure is permanent.
    """

    def __init__(self, settings: Settings, process: Process[Any, Any], *, stands_by: bool) -> None:
        self.node: Node | None = None
        """The running node, or None while another process runs it."""
        self._settings = settings
        self._process = process
        self._stands_by = stands_by
        self._attempted, self._settled, self._stop = asyncio.Event(), asyncio.Event(), asyncio.Event()
        self._error: Exception | None = None

    @contextlib.asynccontextmanager
    async def open(self) -> AsyncIterator[None]:
        """Run the node or stand by during an `async with` block. This raises the same exceptions as `run_node`."""
        task = asyncio.create_task(self._run())
        try:
            await self._attempted.wait()
            if task.done():
                task.result()
            yield
        finally:
            self._stop.set()
            await task

    async def leadership(self, ends_process_after: float | None = None) -> AsyncIterator[Term]:
        """Wait until this process runs the node, and then yield the terms of `Node.leadership`."""
        while True:
            await self._settled.wait()
            if (node := self.node) is None:
                reason = "is not running" if self._error is None else f"could not be taken over: {self._error}"
                raise NodeFailedError(f"{self._settings.me} {reason}") from self._error
            try:
                async for term in node.leadership(ends_process_after):
                    yield term
            except NodeFailedError:
                if not self._should_reopen(node):
                    raise
                if self.node is node:
                    self._settled.clear()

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
            async with contextlib.AsyncExitStack() as stack:
                try:
                    self.node = await stack.enter_async_context(run_node(self._settings, self._process))
                except StorageInUseError:
                    if not self._stands_by:
                        raise
                    self._attempted.set()
                    log.info(
                        "process %d is standing by, because %s is in use", os.getpid(), self._settings.config.state
                    )
                    self.node = await self._take_over(stack)
                while (node := self.node) is not None:
                    _pids_by_state_file[path] = os.getpid()
                    stack.callback(_pids_by_state_file.pop, path)
                    self._attempted.set()
                    self._settled.set()
                    await self._wait_for_failure(node)
                    if not self._should_reopen(node):
                        break
                    self._settled.clear()
                    self.node = None
                    await stack.aclose()
                    log.warning("process %d has released %s, and will open it again", os.getpid(), path)
                    await self._pause(DISK_RETRY_SECONDS)
                    self.node = await self._take_over(stack, node)
                self._settled.set()
                await self._stop.wait()
        finally:
            self.node = None
            self._attempted.set()
            self._settled.set()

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

    async def _take_over(self, stack: contextlib.AsyncExitStack, failed: Node | None = None) -> Node | None:
        """Open the node on `stack` once its state file is free and writable, in place of the one that has `failed`.

        Return None if the runner is stopped first, or if waiting cannot help.
        """
        me = self._settings.me
        state = Path(self._settings.config.state)
        may_be_lost = failed is not None and can_rejoin(self._settings, self._process)
        has_warned = False
        while True:
            await self._pause(RETRY_SECONDS * random.SystemRandom().uniform(0.5, 1.5))
            if self._stop.is_set():
                return None
            try:
                if not state.exists():  # A new file would forget the node's votes and tokens.
                    if not may_be_lost:
                        raise FileNotFoundError(f"the state file {state} was deleted while a process was using it")
                    await asyncio.to_thread(mark_as_lost, state)
                node = await stack.enter_async_context(run_node(self._settings, self._process))
            except StorageInUseError:
                may_be_lost = False
            except Exception as error:
                # The previous process may still be exiting, or its children may have its socket.
                is_port_taken = isinstance(error, OSError) and error.errno == errno.EADDRINUSE
                is_disk_error = isinstance(error, StorageError) or getattr(error, "errno", None) in SYSTEM_CAUSES
                if not is_port_taken and not is_disk_error:
                    log.critical("process %d cannot take over %s: %s", os.getpid(), me, error)
                    self._error = error
                    return None
                if not has_warned:
                    log.warning("process %d cannot take over %s yet: %s", os.getpid(), me, error)
                    has_warned = True
                if is_disk_error:
                    await self._pause(DISK_RETRY_SECONDS)
            else:
                log.info("process %d has taken over %s", os.getpid(), me)
                if failed is not None:
                    node.adopt_callbacks(failed)
                _refresh_addresses(node)
                return node


def _refresh_addresses(node: Node) -> None:
    """Apply the addresses that were changed in the configuration file while this process stood by."""
    try:
        if node.settings.origin.file is not None and read_members(node.settings) != node.settings.config.members:
            node.reload_addresses()
    except ConfigError as problem:
        log.warning("cannot reload the addresses, so the previous ones stay in use: %s", problem)
