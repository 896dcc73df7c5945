"""Supervise a child process that runs only while the node is leader."""

import asyncio
import contextlib
import logging
import math
import signal
from collections.abc import AsyncIterator, Callable
from dataclasses import replace

import msgspec

from oneleader.runtime.base.watchdog import enforce_exit_deadline
from oneleader.runtime.configuration.lease_terms import check_lease_terms
from oneleader.runtime.configuration.settings import Settings
from oneleader.runtime.hosting.supervision.process_tree import (
    FORWARDED_SIGNALS,
    STOP_SIGNALS,
    Ending,
    ProcessTree,
    ignore_stray_stops,
    suspend_process,
)
from oneleader.runtime.hosting.supervision.process_tree import Command as Command
from oneleader.runtime.hosting.supervision.stop_requests import StopRequests
from oneleader.runtime.node.api import Node

log = logging.getLogger("oneleader")

START_DELAY_FACTOR = 1.25
"""Without the lease layer, a new leader waits this multiple of the grace period before it starts the command.

The margin allows for clock and scheduling delays while the previous leader's command exits.
"""
MIN_WATCHDOG_SECONDS = 0.5
"""The minimum seconds after the loss of leadership at which a watchdog thread kills the command.

The thread waits for the grace period if that is longer. It is needed because a blocked event loop, for example one that
waits for a disk, cannot stop the command.
"""


def allow_for_grace(settings: Settings, command: Command) -> Settings:
    """Return `settings` with the command's grace period added to the cleanup time. May raise `ConfigError`."""
    if settings.lease_terms is None or settings.config.exclusive is False:
        return settings
    terms = replace(settings.lease_terms, cleanup=settings.lease_terms.cleanup + command.grace)
    check_lease_terms(terms)
    return msgspec.structs.replace(settings, lease_terms=terms)


async def run_while_leading(node: Node, command: Command, reload: Callable[[], None]) -> int:
    """Run `command` whenever `node` is leader, and return its exit status as a shell would report it.

    Signals are forwarded to the command. SIGHUP also calls `reload`.

    Raises:
        NodeFailedError: The node has stopped permanently.
    """
    loop = asyncio.get_running_loop()
    supervisor = CommandSupervisor(node, command)
    for number in FORWARDED_SIGNALS:
        loop.add_signal_handler(number, supervisor.forward_signal, number)

    def on_sighup() -> None:
        reload()
        supervisor.forward_signal(signal.SIGHUP)

    loop.add_signal_handler(signal.SIGHUP, on_sighup)
    finished, failed = asyncio.ensure_future(supervisor.run_until_exit()), asyncio.ensure_future(node.failed())
    await asyncio.wait((finished, failed), return_when=asyncio.FIRST_COMPLETED)
    if not finished.done():
        supervisor.stop()
        await finished
        failed.result()
    failed.cancel()
    return finished.result()


class CommandSupervisor:
    """The supervisor of a command. Use it only from the node's event loop."""

    def __init__(self, node: Node, command: Command) -> None:
        self._node = node
        self._command = command
        self._tree: ProcessTree | None = None
        self._requests: StopRequests | None = None
        self._is_stopping = False
        self._stop_status: int | None = None
        self._is_handing_over = False
        self._has_ended = asyncio.Event()
        self._woken = asyncio.Event()
        node.on_change(lambda _: self._woken.set())
        if node.mover is not None and node.mover.pause_work is not None:
            node.mover.pause_work, node.mover.pause_seconds = self._pause_for_handover, 2 * command.grace

    def forward_signal(self, by: int) -> None:
        """Forward a signal to the command. If it is not running, a stopping signal ends `run_until_exit`."""
        if self._requests is not None:
            self._requests.forward(by, is_late=self._is_stopping)
        elif by in STOP_SIGNALS and by not in self._command.ignored_signals:
            log.info("%s is stopping on %s", self._node.settings.me, signal.Signals(by).name)
            self.stop(by)
        elif by == signal.SIGTSTP and by not in self._command.ignored_signals:
            suspend_process()

    def stop(self, by: int = 0) -> None:
        """Make `run_until_exit` return once the command, if it is running, has exited.

        The command of a failed node does exit, because that node is no longer leader.
        """
        self._stop_status = 128 + by
        self._woken.set()

    async def run_until_exit(self) -> int:
        """Run the command each time the node becomes leader, until it exits by itself.

        Return its exit status as a shell would report it.
        """
        me, name = self._node.settings.me, self._command.line[0]
        log.info("%s will run %s whenever it is the leader", me, name)
        while self._stop_status is None:
            token = self._node.token()
            if token is None or self._is_handing_over:
                await self._wait_for_change()
                continue
            exclusivity = self._node.describe_exclusivity()
            delay = 0.0 if exclusivity and exclusivity.in_force else START_DELAY_FACTOR * self._command.grace
            if delay:
                self._node.progress.restart(delay)
                reason = "so that a previous leader's command can exit first (see --grace)"
                log.info("%s is waiting %g s before it starts %s, %s", me, delay, name, reason)
            if await self._stays_leader(token, delay):
                with self._node.blocks.track(token), ignore_stray_stops():
                    status = await self._run(token)
                if status is not None:
                    return status
        return self._stop_status

    @contextlib.asynccontextmanager
    async def _pause_for_handover(self) -> AsyncIterator[None]:
        """Let the command finish while it can still write, and keep it from starting during an `async with` block."""
        self._is_handing_over = True
        try:
            if (tree := self._tree) is not None and not self._is_stopping:
                log.info("%s is stopping %s before it hands over", self._node.settings.me, self._command.line[0])
                self._is_stopping = True
                tree.forward(signal.SIGTERM)
                # A shell may be waiting for a child, which must get its own signal and its own time before the kill.
                deadline = self._node.loop.call_later(self._command.grace, tree.stop)
                await self._has_ended.wait()
                deadline.cancel()
            yield
        finally:
            self._is_handing_over = False
            self._woken.set()

    async def _wait_for_change(self, seconds: float | None = None) -> None:
        """Wait until something changes, for at most `seconds`."""
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(seconds):
                await self._woken.wait()
        self._woken.clear()

    async def _stays_leader(self, token: int, seconds: float) -> bool:
        """Wait `seconds` for the previous leader's command to exit. Return whether the node kept `token` throughout."""
        loop = asyncio.get_running_loop()
        until = loop.time() + seconds
        while self._stop_status is None and self._node.token() == token and not self._is_handing_over:
            if loop.time() >= until:
                return True
            await self._wait_for_change(until - loop.time())
        return False

    async def _run(self, token: int) -> int | None:
        """Run the command once, and return when none of its descendants is left.

        Return its exit status, or None if it was stopped only because leadership was lost or is being handed over.
        """
        me, name = self._node.settings.me, self._command.line[0]
        deadline = self._node.replica.leads_until() if self._node.replica.is_exclusive else math.inf
        variables = {"ONELEADER_TOKEN": str(token), "ONELEADER_NODE": str(me)}
        self._tree = tree = ProcessTree(self._command, variables, deadline)
        self._requests = requests = StopRequests(self._command, tree)
        self._has_ended.clear()
        if deadline != math.inf:  # The command is then stopped on time even if this process is paused.
            self._node.on_renewal = lambda current, until: tree.extend(until) if current == token else None
        try:
            with enforce_exit_deadline(
                max(MIN_WATCHDOG_SECONDS, self._command.grace),
                lambda: self._node.leads_with(token),
                lambda _: tree.kill(),
            ):
                log.info("%s started %s with token %d", me, name, token)
                if (ending := await self._wait_for_end(tree, lambda: self._node.token() == token)) is None:
                    self._is_stopping = True
                    tree.stop()
                    log.warning("%s lost leadership and is stopping %s", me, name)
                    ending = await self._wait_for_end(tree, lambda: True)
                elif ending.was_stopped:
                    log.warning("%s stopped %s, because its helper did not hear of a renewed lease in time", me, name)
            if ending is None:
                return None
            was_stopped = ending.was_stopped or (self._is_handing_over and self._is_stopping)
            if (status := requests.find_status(ending) if was_stopped else ending.status) is not None:
                log.info("%s exited with status %d", name, ending.returncode)
            return status
        finally:
            self._tree, self._requests, self._is_stopping = None, None, False
            self._has_ended.set()
            self._node.on_renewal = lambda _, __: None
            with contextlib.closing(tree):
                tree.kill()
                await self._wait_for_end(tree, lambda: True)

    async def _wait_for_end(self, tree: ProcessTree, may_wait: Callable[[], bool]) -> Ending | None:
        """Wait until no process of `tree` is left. Return None as soon as `may_wait` is false."""
        loop = asyncio.get_running_loop()
        loop.add_reader(tree, self._woken.set)
        try:
            while (ending := tree.poll()) is None and may_wait():
                await self._wait_for_change()
            return ending
        finally:
            loop.remove_reader(tree)
