"""Open the parts of a node in order, and close them again."""

import asyncio
import contextlib
import logging
from collections.abc import AsyncIterator, Callable
from typing import Any

from oneleader.runtime.cluster.address_book import AddressKeeper, restore_addresses
from oneleader.runtime.cluster.address_reload import AddressReloader
from oneleader.runtime.cluster.departed_nodes import watch_departed
from oneleader.runtime.cluster.membership import MembershipManager
from oneleader.runtime.cluster.rejoin.peer_registry import StateReplacedError
from oneleader.runtime.configuration.given import bind_given
from oneleader.runtime.configuration.settings import Settings
from oneleader.runtime.coordination.service import LockService
from oneleader.runtime.node.application.errors import NodeFailedError
from oneleader.runtime.node.leadership.leader_move import LeaderMover
from oneleader.runtime.node.lifecycle.disk_failure import supervise_disk
from oneleader.runtime.node.lifecycle.host import Host
from oneleader.runtime.node.lifecycle.node_core import NodeCore
from oneleader.runtime.node.lifecycle.node_disk import NodeDisk
from oneleader.runtime.node.lifecycle.shutdown import leave_cluster
from oneleader.runtime.node.lifecycle.wiring import Wiring
from oneleader.runtime.protocol.process import Process
from oneleader.runtime.protocol.register.layout import find_layout
from oneleader.runtime.replica.replica import TakenStep
from oneleader.runtime.replica.step_down import CannotStepDownError
from oneleader.runtime.transport.tcp import TcpTransport

log = logging.getLogger("oneleader")


@contextlib.asynccontextmanager
async def assemble_node[NodeT: NodeCore](
    settings: Settings,
    process: Process[Any, Any],
    recording: contextlib.AbstractContextManager[Callable[[TakenStep], None]] | None,
    service: LockService | None,
    host: Host,
    create_node: Callable[..., NodeT],
    reopens: NodeT | None,
    *,
    has_services: bool,
    creates_state: bool,
) -> AsyncIterator[NodeT]:
    """Implement `open_node`, which describes the arguments."""
    loop = asyncio.get_running_loop()
    process = bind_given(process, settings.given, settings.me)
    failed: asyncio.Future[None] = loop.create_future()

    def fail(error: Exception) -> None:
        if not failed.done() and not isinstance(error, StateReplacedError):  # stay up to report how to recover
            failed.set_exception(NodeFailedError(f"{settings.me} has stopped: {error}"))
            failed.exception()  # mark it as retrieved, since awaiting it is optional

    async with contextlib.AsyncExitStack() as stack:
        # A crash may cost a trace only one step, so each step of a traced node needs its own write.
        disk = await stack.enter_async_context(
            host.open_disk(settings, process, merges=recording is None, create=creates_state)
        )
        store = disk.writes
        for warning in (*settings.warnings, *_find_unused_settings(settings, recording is not None, has_services)):
            log.warning("%s", warning)
        record = stack.enter_context(recording) if recording is not None else None
        if settings.founders:
            restore_addresses(store.load(), settings.addresses, settings.me)
        everyone = settings.everyone
        wiring = Wiring(settings, process, everyone, store, service, record, fail, host)
        replica, transport = wiring.replica, wiring.transport
        stack.callback(replica.close)  # A node that cannot listen must not look healthy.
        wiring.node = node = reopens or create_node(settings, replica, transport, failed)
        if reopens is not None:
            node.reopen(wiring, disk, failed)
        node.disk, node.tasks = disk, wiring.tasks
        node.peers_longest_leases = wiring.consistency.longest_leases
        stack.callback(node.exchange.abandon_inputs)
        disk.writes.on_failure = replica.stop
        node.mode, node.rejoiner, node.admission = wiring.mode, wiring.cluster.rejoiner, wiring.cluster.admission
        if isinstance(transport, TcpTransport):
            _add_administration(node, transport, wiring, everyone, stack)
        if wiring.mode is not None and not has_services:  # `run_node` logs this after the address
            wiring.mode.log_startup()
        wiring.cluster.ages.begin()
        await disk.flush()  # The time in which peers may recognize a lost or old state must not be spent on this write.
        await wiring.start()
        disk_watcher = node.tasks.start(
            "tests the disk", lambda: supervise_disk(settings, replica, disk, node.disk_hangs)
        )
        try:
            if isinstance(transport, TcpTransport):
                await wiring.cluster.registry.wait_for_recognition(transport)
            wiring.cluster.start()
            node.exchange.publish()
            yield node
        finally:
            disk_watcher.cancel()
            async with contextlib.AsyncExitStack() as closing:  # These run even after an error or a cancellation.
                closing.push_async_callback(wiring.close)
                closing.push_async_callback(_store_last_changes, wiring, disk)
                node.exchange.queue.flush()
                await leave_cluster(
                    replica,
                    node.handover,
                    node.blocks,
                    node.pause_work(),
                    node.check_leadership,
                    lambda: bool(node.announcer.leader()),
                )


async def _store_last_changes(wiring: Wiring, disk: NodeDisk) -> None:
    """Finish the queued writes. One of them may keep the next run from releasing a block that is still running."""
    if not wiring.replica.away:
        wiring.cluster.ages.remember()
        await disk.flush()


def _add_administration(
    node: NodeCore,
    transport: TcpTransport,
    wiring: Wiring,
    everyone: dict[str, frozenset[int]],
    stack: contextlib.AsyncExitStack,
) -> None:
    """Give a node the parts that change its members, their addresses and its leader, until `stack` is closed."""
    settings, replica = node.settings, node.replica
    if (removals := wiring.cluster.removals) is not None:
        book = AddressKeeper(settings, replica, transport, node.disk.writes, removals, everyone)
        node.electorate = MembershipManager(settings, replica, transport, book, removals, lambda: _hand_over(node))
        removals.begin()
        watcher = node.tasks.start("calls removed nodes", lambda: watch_departed(settings, transport, book, removals))
        stack.callback(watcher.cancel)
    node.mover = LeaderMover(replica, transport, node.handover, node.list_members, node.announcer.leader)
    if find_layout(replica.process) is not None:
        node.mover.pause_work, node.mover.pause_seconds = node.pause_work, settings.config.parse_handover()
    node.reloader = AddressReloader(settings, transport, node.electorate)
    stack.callback(node.reloader.close)


def _find_unused_settings(settings: Settings, records: bool, has_services: bool) -> list[str]:
    """Return a warning for each setting that `open_node` does not act on by itself."""
    handled = {"http": has_services, "locks": has_services, "trace": records}
    return [
        f"`open_node` ignores the setting `{key}`; use `AsyncElection` or `run_node`, which apply it"
        for key, is_handled in handled.items()
        if getattr(settings.config, key) and not is_handled
    ]


def _hand_over(node: NodeCore) -> None:
    """Step down in favour of another member, if the spec allows it."""
    with contextlib.suppress(CannotStepDownError):
        node.resign()
