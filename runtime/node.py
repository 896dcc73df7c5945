"""Run one process of a generated protocol on a real network, disk and clock. This is the API for applications.

    async with open_node(settings, PROCESS) as node:
        async for term in node.leadership():
            async with term as token:
                ...  # We are the leader. Cancelled when leadership is lost.

The lease layer keeps two blocks from running at once, unless a process is paused or a block ends too late. A paused
leader only learns that it was deposed when it resumes, so send the fencing token with every write, and have the
receiver reject older tokens (see `runtime.fencing`).
"""

from __future__ import annotations

import asyncio
import contextlib
import logging
import time
import warnings
from collections.abc import AsyncIterator, Callable, Mapping
from typing import Any

from oneleader.runtime.application.errors import NodeFailedError as NodeFailedError
from oneleader.runtime.application.errors import NotParticipatingError as NotParticipatingError
from oneleader.runtime.application.exchange import Exchange
from oneleader.runtime.application.input_queue import InputQueue
from oneleader.runtime.application.snapshots import Snapshot as Snapshot
from oneleader.runtime.application.snapshots import SnapshotFeed
from oneleader.runtime.base.loop_calls import awaits_in_loop, require_loop, runs_in_loop
from oneleader.runtime.base.task_supervisor import TaskSupervisor
from oneleader.runtime.cluster.address_book import AddressKeeper, restore_addresses
from oneleader.runtime.cluster.address_reload import AddressReloader, read_members
from oneleader.runtime.cluster.admission import Admission
from oneleader.runtime.cluster.departed_nodes import watch_departed
from oneleader.runtime.cluster.membership import MembershipManager
from oneleader.runtime.configuration.errors import ConfigError
from oneleader.runtime.configuration.given import bind_given
from oneleader.runtime.configuration.settings import Settings
from oneleader.runtime.coordination.service import LockService
from oneleader.runtime.coordination.transport import CoordinationTransport
from oneleader.runtime.execution.counters import LeadershipTime
from oneleader.runtime.leadership.blocks import RunningBlocks, find_first_cleanup
from oneleader.runtime.leadership.change_notifier import Changed, ChangeNotifier
from oneleader.runtime.leadership.handover import Handover
from oneleader.runtime.leadership.leader_move import LeaderMover
from oneleader.runtime.leadership.open_terms import OpenTerms
from oneleader.runtime.leadership.withdrawal import Withdrawal
from oneleader.runtime.lease.confirmation import NEVER
from oneleader.runtime.lease.mode import ExclusiveMode, Exclusivity
from oneleader.runtime.lifecycle.connecting import tls_files as tls_files
from oneleader.runtime.lifecycle.disk_failure import handle_disk_hang, supervise_disk
from oneleader.runtime.lifecycle.host import Host
from oneleader.runtime.lifecycle.node_disk import NodeDisk
from oneleader.runtime.lifecycle.shutdown import leave_cluster
from oneleader.runtime.lifecycle.wiring import Wiring
from oneleader.runtime.observability.leader_announcer import LeaderAnnouncer
from oneleader.runtime.observability.readiness import Readiness, assess_readiness
from oneleader.runtime.observability.stall_warning import StallWarning
from oneleader.runtime.observability.state_display import display_state
from oneleader.runtime.observability.status import Status as Status
from oneleader.runtime.persistence.disk_watch import HANG_SECONDS
from oneleader.runtime.process import Name, Process
from oneleader.runtime.rejoin.peer_registry import StateReplacedError
from oneleader.runtime.rejoin.rejoiner import Rejoiner, RejoinStatus
from oneleader.runtime.replica import Replica, TakenStep
from oneleader.runtime.step_down import CannotStepDownError, can_choose_successor
from oneleader.runtime.term import Term as Term
from oneleader.runtime.transport.tcp import TcpTransport

log = logging.getLogger("oneleader")


MAX_CHECK_INTERVAL_SECONDS = 1.0
"""Maximum seconds between two leadership checks on a leader. The monotonic clock may miss a system suspend."""


class Node:
    """A running node. Create it with `open_node`. Its application API works from any thread, except `leadership`."""

    disk: NodeDisk
    """The open state file, which `open_node` sets."""

    def __init__(
        self,
        settings: Settings,
        replica: Replica,
        transport: TcpTransport | CoordinationTransport,
        failed: asyncio.Future[None],
    ) -> None:
        self.settings = settings
        self.blocks = RunningBlocks(settings.me, replica)
        self.terms = OpenTerms(settings.me, self.blocks)
        self.stalls = StallWarning(settings.me, replica.process)
        self.mode: ExclusiveMode | None = None
        """Whether the node leads only with grants. None if it has no lease layer."""
        self.rejoiner: Rejoiner | None = None
        """None if the spec does not allow rejoining."""
        self.admission: Admission | None = None
        """None for the client of a lock service."""
        self.loop = asyncio.get_running_loop()
        self.tasks = TaskSupervisor()
        self.withdrawal = Withdrawal(
            settings.me, replica, self.blocks, lambda: self.loop.call_soon(self.check_leadership)
        )
        self._started_at = time.monotonic()
        self._led = LeadershipTime()
        self._check_handle: asyncio.TimerHandle | None = None
        self._leads_until = NEVER
        """The end of confirmed leadership at the last check."""
        self._kept_token: int | None = None
        """The token of the term in which the node stays leader even though no leadership block is running."""
        self._warned_immediate_return = False
        self.on_renewal: Callable[[int, float], None] = lambda _, __: None
        """Receives the token and the end of confirmed leadership, whenever that may have moved."""
        self.feeds = [SnapshotFeed()]
        """The receivers of the node's snapshots, beginning with its own."""
        self._attach(replica, transport, failed)
        self._notifier = ChangeNotifier(settings.me, lambda token: self.announcer.announce_change(token))
        self.electorate: MembershipManager | None = None
        """Manages membership changes. None if membership is fixed."""
        self.mover: LeaderMover | None = None
        self.reloader: AddressReloader | None = None
        """Both are None for the client of a lock service."""

    def _attach(
        self, replica: Replica, transport: TcpTransport | CoordinationTransport, failed: asyncio.Future[None]
    ) -> None:
        self.replica, self.transport, self._failed = replica, transport, failed
        self.handover = Handover(self.settings, replica, transport, lambda: self.list_successors())
        self.announcer = LeaderAnnouncer(
            self.settings, replica, transport, self.loop, self._describe_slow_writes, lambda: self.exchange.publish()
        )
        get_leader = self.announcer.leaders.get_leader_name
        queue = InputQueue(replica, self.loop, lambda: self.disk)
        self.exchange: Exchange = Exchange(
            self.settings.me, replica, queue, self.feeds, self._list_names, get_leader, self._list_unrestored
        )

    def _list_unrestored(self) -> tuple[str, ...]:
        return () if self.admission is None else self.admission.list_unrestored()

    def _list_names(self) -> tuple[Name, ...]:
        return (self.settings.me, *self.settings.addresses, *self.list_members())

    def _reopen(self, wiring: Wiring, disk: NodeDisk, failed: asyncio.Future[None]) -> None:
        """Go on with new parts. The callbacks, the counters and any blocks that are still running carry over."""
        self.replica.counts.elections.record_resignation()
        vars(wiring.replica.counts).update(vars(self.replica.counts))
        vars(wiring.transport.stats).update(vars(self.transport.stats))
        disk.monitor.durations, disk.monitor.slow_count = self.disk.monitor.durations, self.disk.monitor.slow_count
        if wiring.rejoiner is not None and self.rejoiner is not None:
            wiring.rejoiner.completed = self.rejoiner.completed
        self._attach(wiring.replica, wiring.transport, failed)
        self.blocks.attach(wiring.replica)
        self.withdrawal.attach(wiring.replica)

    # Application API

    def token(self) -> int | None:
        """Return the fencing token if this node's leadership is confirmed right now, otherwise None.

        Every call reads the clock, so a node that resumes after a long pause sees that it has lost leadership.
        """
        return self.replica.leading()

    async def leadership(self, ends_process_after: float | None = None) -> AsyncIterator[Term]:
        """Yield a `Term` each time this node becomes leader, for as long as the node is open.

        If an exception ends a leadership block or the calling task, the node logs it. The node then stays out of
        leadership until the application waits for the next term.

        Args:
            ends_process_after: If given, exit the process when a leadership block is still running this many seconds
                after leadership was lost.

        Raises:
            NodeFailedError: The node has stopped permanently.
        """
        require_loop(self.loop, "wait for leadership")
        self.withdrawal.watch_current_task(self.report_exception)
        while True:
            while self.token() is None:
                await self.changed()
            term = Term(self, ends_process_after)
            yield term
            # The term was kept, or other blocks use it. A lease that lapsed and was renewed needs a new block instead.
            while self.token() == term.token and not term.is_lost:
                await self.changed()

    def on_change(self, callback: Changed) -> None:
        """Register a callback for when this node gains leadership, loses it, or gets a new token.

        Args:
            callback: Called in the event loop with the new fencing token, or with None if leadership was lost.
        """
        self._notifier.callbacks.append(callback)

    @runs_in_loop
    def ask(self, name: str, *arguments: Any) -> bool:
        """Invoke one of the protocol's inputs or actions.

        If the step changes a durable variable, this blocks until the change is on disk, because the caller may rely on
        it. It returns sooner if a leadership block on this event loop has to end, or if the disk hangs. The write then
        goes on in the background.

        Args:
            name: Name of the input or action in the spec.
            *arguments: Its arguments.

        Returns:
            True if the step was enabled and was taken.

        Raises:
            ValueError: The protocol does not accept these arguments.
        """
        self.exchange.queue.flush()
        replica = self.replica
        store_count = replica.store_count
        if not replica.ask(name, *arguments):
            return False
        if replica.store_count != store_count:
            self.disk.block_until_written(min(find_first_cleanup(self.loop), self.loop.time() + HANG_SECONDS))
        return replica.failure is None

    @runs_in_loop
    def resign(self) -> bool:
        """Step down, and delay the next campaign so that another node can become leader.

        If the spec's `transfer` leaves the node the leader, this only begins the hand-over, which ends within the time
        of the setting `handover`. That requires an `output` in the spec or an explicit value of the setting.

        If the spec is timed, its timers must not be postponed, so only a lease client delays its campaign.

        Returns:
            True if this node was leader according to the protocol, whether or not that was confirmed.

        Raises:
            CannotStepDownError: The spec has no step with which a leader can step down.
        """
        self.exchange.queue.flush()
        return self.handover.resign()

    @awaits_in_loop
    async def transfer(self, to: str | None = None) -> bool:
        """Hand leadership to another node, retrying for up to one election timeout until the spec allows it.

        Args:
            to: Name of the successor. By default, peers are tried in the order of `list_successors()`.

        Returns:
            True if a peer was asked to take over.

        Raises:
            ValueError: `to` is not a peer of this node.
            CannotStepDownError: The spec has no `transfer(to: ...)` input.
        """
        self.exchange.queue.flush()
        return await self.handover.transfer(to)

    @runs_in_loop
    def confirm_restored(self, /, **values: object) -> bool:
        """Confirm that the data of a node that has lost its state is restored, and let the node rejoin.

        The node stores the values before it takes another step. If it stops before it has rejoined, confirm again.

        Args:
            **values: The value of each variable in `status().unrestored`, in the form that `status().state` has. They
                must include everything that the node had acknowledged before the loss.

        Returns:
            True if the node is now rejoining or has rejoined by itself, and False if it was not waiting for values.
            A register whose peers then contradict the values discards them, and lists them as `unrestored` again.

        Raises:
            ValueError: A variable is missing or unknown, or a value is invalid. Nothing was changed.
        """
        is_rejoining = self.admission is not None and self.admission.confirm_restored(values)
        self.exchange.publish()
        return is_rejoining

    def list_successors(self) -> list[Name]:
        """Return the possible successors, best first.

        Connected peers come first, in the order in which they would campaign if this node were found dead.
        """
        me = self.settings.me
        peers = sorted(self.settings.peers)
        ring_order = [peer for peer in peers if peer > me] + [peer for peer in peers if peer < me]
        return sorted(ring_order, key=self.transport.connected, reverse=True)

    def _describe_slow_writes(self) -> str | None:
        return self.disk.monitor.describe_slowness()

    def status(self) -> Status:
        """Return a snapshot of this node's state, connections and message counts."""
        process = self.replica.process
        return Status(
            process.protocol,
            process.spec_sha256,
            self.settings.config.cluster,
            str(self.settings.me),
            self.token(),
            display_state(process, self.replica.stored.latest.state, self._list_names()),
            {str(name): self.transport.connected(name) for name in self.settings.peers},
            dict(self.replica.counts.sent),
            dict(self.replica.counts.received),
            self.explain_failure(),
            time.monotonic() - self._started_at,
            process.spec[0],
            self.announcer.leader(),
            self.announcer.leaders.change,
            len(self.terms.overdue),
            self.transport.certificate,
            exclusive=self.describe_exclusivity(),
            rejoining=self.describe_rejoining(),
            readiness=self.assess_readiness(),
            unrestored=self._list_unrestored(),
        )

    def assess_readiness(self) -> Readiness:
        """Return whether this node can vote and grant and knows of a leader, and if not, why and for how long."""
        return assess_readiness(self, self.disk.monitor.explain_unfitness(self.disk.measure_current_write()))

    def describe_rejoining(self) -> RejoinStatus | None:
        """Return what this node needs in order to rejoin or to found the cluster, or None if it waits for neither."""
        if self.rejoiner is not None:
            return self.rejoiner.describe()
        return None if self.admission is None else self.admission.describe_wait()

    def explain_failure(self) -> str | None:
        """Return why this node cannot become the leader, or None if it can."""
        failure = self.replica.failure
        return (self.tasks.explain_failure() or self.withdrawal.reason) if failure is None else str(failure)

    def list_members(self) -> tuple[Name, ...]:
        """Return the current members of this node's process type, as far as it knows."""
        if self.electorate is not None:
            return self.electorate.members()
        return tuple(name for name in self.settings.addresses if name.kind == self.settings.me.kind)

    def describe_exclusivity(self) -> Exclusivity | None:
        """Return whether one leader at a time is guaranteed, or None if the node has no lease layer."""
        peers = (member for member in self.list_members() if member != self.settings.me)
        return None if self.mode is None else self.mode.describe(peers)

    @property
    def overdue_block_count(self) -> int:
        """The number of leadership blocks that kept running long after they were cancelled."""
        return self.terms.overdue_total

    def led_seconds(self) -> float:
        """Return the total time for which this node has had confirmed leadership, in seconds."""
        self._led.update(self.loop.time(), self.replica.leads_until())
        return self._led.seconds

    @runs_in_loop
    def reload(self) -> None:
        """Reload the TLS certificates.

        Raises:
            TlsFilesError: The new files are unusable. The old certificates stay in use.
            ValueError: The node does not use TLS.
        """
        self.transport.reload()

    @runs_in_loop
    def reload_addresses(self, members: Mapping[str, str] | None = None) -> None:
        """Dial the peers at new addresses, without a restart.

        Args:
            members: A table like `[members]`. By default, it is read from the node's configuration file.

        Raises:
            ConfigError: The table is invalid, has other fixed members, or moves this node. Nothing was changed.
        """
        if self.reloader is None:
            raise ConfigError("members: a client of a lock service has no members")
        self.reloader.reload(read_members(self.settings) if members is None else members)

    @awaits_in_loop
    async def failed(self) -> None:
        """Wait until the node fails, and then raise `NodeFailedError`."""
        await asyncio.shield(self._failed)

    def disk_hangs(self, hangs: bool) -> None:
        """Record that the state file's disk has stopped responding, or has recovered."""
        handle_disk_hang(self.settings, self.replica, self.handover, hangs=hangs)
        self.exchange.does_disk_hang = hangs
        self.exchange.publish()

    # Internal API used by `Term`

    async def changed(self) -> None:
        """Wait until leadership may have changed. Raise `NodeFailedError` if the node has failed.

        The caller is taken to be ready for the leader's work.
        """
        if self._failed.done():
            self._failed.result()
        waiting: asyncio.Future[Any] = asyncio.ensure_future(self._notifier.next_change.wait())
        futures: set[asyncio.Future[Any]] = {waiting, self._failed}
        try:
            with self.withdrawal.record_waiting():
                await asyncio.wait(futures, return_when=asyncio.FIRST_COMPLETED)
        finally:
            waiting.cancel()
        if self._failed.done():
            self._failed.result()

    def report_exception(self, error: BaseException) -> None:
        """Report an exception that ended a leadership block."""
        self.withdrawal.report_exception(error)

    def watch(self, term: Term) -> None:
        """Track `term`, so that its block is cancelled when leadership is lost."""
        self.terms.add(term)
        self.check_leadership()

    def unwatch(self, term: Term) -> None:
        """Stop tracking `term`, whose block has ended."""
        self._start_cleanup()  # A blocked loop may not have noticed the loss of leadership yet.
        self.terms.remove(term)

    def overdue(self, term: Term) -> None:
        """Report that the block of `term` is still running `OVERDUE_SECONDS` seconds after it was cancelled."""
        self.terms.report_overdue(term)

    def leads_with(self, token: int) -> bool:
        """Return whether this node has confirmed leadership with `token`. Safe to call from any thread."""
        return self.replica.token == token and self.loop.time() < self.replica.leads_until()

    async def left(self, term: Term) -> bool:
        """Give up leadership after the last block of a term has ended, unless the term is kept.

        If the spec allows a transfer, but not yet, wait for it. Return whether leadership was given up.
        """
        if term.kept:
            self._kept_token = term.token
        if self.terms.active or self._kept_token == term.token or self.replica.token != term.token:
            return False
        try:
            if can_choose_successor(self.replica.process):
                await self.transfer()
            if self.replica.token == term.token:
                await self.handover.drain()
        finally:  # also if the wait was cancelled
            if self.replica.token == term.token:
                self._try_resign()
        return self.replica.token != term.token

    def warn_immediate_return(self, keep_call: str, resign_call: str, stacklevel: int) -> None:
        """Warn, once per node, that a leadership block returned at once, and name the caller's API's alternatives."""
        if not self._warned_immediate_return:
            self._warned_immediate_return = True
            warnings.warn(
                f"the leadership block returned immediately, so {self.settings.me} gave up leadership. Call "
                f"{keep_call} in the block to remain leader after it returns. If stepping down is intended, "
                f"call {resign_call} at the end of the block.",
                RuntimeWarning,
                stacklevel=stacklevel + 1,
            )

    def _resign_if_withdrawn(self) -> None:
        if self.replica.withdrawn:
            with contextlib.suppress(CannotStepDownError):
                self.handover.step_down()

    def _try_resign(self) -> None:
        try:
            self.handover.step_down()
        except CannotStepDownError as error:
            log.warning("%s is still the leader although its leadership block has ended: %s", self.settings.me, error)

    def check_leadership(self) -> None:
        """Re-evaluate leadership, notify terms and callbacks of a change, and schedule the next check."""
        token = self.token()
        now = self.loop.time()
        self._start_cleanup()
        self._leads_until = self.replica.leads_until()
        self._led.update(now, self._leads_until)
        if token is not None:
            self.on_renewal(token, self._leads_until)
        if self.replica.withdrawn and self.replica.token is not None:
            self.loop.call_soon(self._resign_if_withdrawn)
        if self._check_handle is not None:
            self._check_handle.cancel()
            self._check_handle = None
        if token is not None and (until := self.replica.leads_until()) != float("inf"):
            self._check_handle = self.loop.call_at(
                min(until, self.loop.time() + MAX_CHECK_INTERVAL_SECONDS), self.check_leadership
            )
        self.handover.follow_leadership()
        self.exchange.publish()
        self.terms.cancel_lost(token)
        self._notifier.report(token)

    # Released programs may use these names.
    likely = list_successors
    look = check_leadership
    ignored = overdue_block_count

    def adopt_callbacks(self, previous: Node) -> None:
        """Take over the `on_change` callbacks of a node that this one replaces."""
        self._notifier.callbacks.extend(previous._notifier.callbacks)

    def _start_cleanup(self) -> None:
        self.blocks.start_cleanup(self.token(), min(self.loop.time(), self._leads_until))


@contextlib.asynccontextmanager
async def open_node(
    settings: Settings,
    process: Process[Any, Any],
    recording: contextlib.AbstractContextManager[Callable[[TakenStep], None]] | None = None,
    service: LockService | None = None,
    *,
    has_services: bool = False,
    reopens: Node | None = None,
    creates_state: bool = True,
    host: Host | None = None,
    create_node: Callable[..., Node] = Node,
) -> AsyncIterator[Node]:
    """Run a node for the duration of an `async with` block.

    On exit, a leader hands over, and waits for its leadership blocks to end before it lets its successor act.

    Args:
        settings: The validated configuration.
        process: The generated process type to run.
        recording: A context manager that yields a callback for each step. It stays entered while the node runs.
        service: A lock service for a lease client to use instead of the one at the configured address.
        has_services: Whether the caller serves `http` and `locks`. If not, a warning says that they have no effect.
        reopens: A closed node with the same settings, which runs again instead of a new one.
        creates_state: False if the node has run before, so that a missing state file is an error.
        host: The simulated machine of a test cluster.
        create_node: The constructor of a subclass of `Node`.

    Yields:
        The running node.

    Raises:
        ForeignStateError: The state file does not belong to this node.
        StorageError: The state file cannot be read or written.
        OSError: The node cannot listen on its address or cannot record its trace.
        TlsFilesError: The certificate, key or CA file is unusable.
        InsecureAddressError: A non-local address is used without TLS, and `insecure` is not set.
    """
    loop, host = asyncio.get_running_loop(), host or Host()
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
            node._reopen(wiring, disk, failed)
        node.disk, node.tasks = disk, wiring.tasks
        stack.callback(node.exchange.abandon_inputs)
        disk.writes.on_failure = replica.stop
        node.mode, node.rejoiner, node.admission = wiring.mode, wiring.rejoiner, wiring.admission
        if isinstance(transport, TcpTransport):
            _add_administration(node, transport, wiring, everyone, stack)
        if wiring.mode is not None and not has_services:  # `run_node` logs this after the address
            wiring.mode.log_startup()
        wiring.ages.begin()
        await disk.flush()  # The time in which peers may recognize a lost or old state must not be spent on this write.
        await wiring.start()
        disk_watcher = node.tasks.start(
            "tests the disk", lambda: supervise_disk(settings, replica, disk, node.disk_hangs)
        )
        try:
            if isinstance(transport, TcpTransport):
                await wiring.registry.wait_for_recognition(transport)
            replica.start()
            if wiring.rejoiner is not None:
                wiring.rejoiner.start()
            wiring.registry.begin()
            node.exchange.publish()
            yield node
        finally:
            disk_watcher.cancel()
            async with contextlib.AsyncExitStack() as closing:  # These run even after an error or a cancellation.
                closing.push_async_callback(wiring.close)
                closing.push_async_callback(_store_last_changes, wiring, disk)
                node.exchange.queue.flush()
                await leave_cluster(
                    replica, node.handover, node.blocks, node.check_leadership, lambda: bool(node.announcer.leader())
                )


async def _store_last_changes(wiring: Wiring, disk: NodeDisk) -> None:
    """Finish the queued writes. One of them may keep the next run from releasing a block that is still running."""
    if not wiring.replica.away:
        wiring.ages.remember()
        await disk.flush()


def _add_administration(
    node: Node,
    transport: TcpTransport,
    wiring: Wiring,
    everyone: dict[str, frozenset[int]],
    stack: contextlib.AsyncExitStack,
) -> None:
    """Give a node the parts that change its members, their addresses and its leader, until `stack` is closed."""
    settings, replica = node.settings, node.replica
    if (removals := wiring.removals) is not None:
        book = AddressKeeper(settings, replica, transport, node.disk.writes, removals, everyone)
        node.electorate = MembershipManager(settings, replica, transport, book, removals, lambda: _hand_over(node))
        removals.begin()
        watcher = node.tasks.start("calls removed nodes", lambda: watch_departed(settings, transport, book, removals))
        stack.callback(watcher.cancel)
    node.mover = LeaderMover(replica, transport, node.handover, node.list_members, node.announcer.leader)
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


def _hand_over(node: Node) -> None:
    """Step down in favour of another member, if the spec allows it."""
    with contextlib.suppress(CannotStepDownError):
        node.resign()


# This name is from version 0.1.0.
NodeFailed = NodeFailedError
