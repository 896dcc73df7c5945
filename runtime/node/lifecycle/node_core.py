"""Hold the parts of a running node, and keep its leadership and its application's blocks in step."""

import asyncio
import contextlib
import logging
import time
import warnings
from collections.abc import AsyncIterator, Callable, Mapping
from typing import Any

from oneleader.runtime.base.loop_calls import awaits_in_loop, runs_in_loop
from oneleader.runtime.base.task_supervisor import TaskSupervisor
from oneleader.runtime.cluster.address_reload import AddressReloader
from oneleader.runtime.cluster.admission import Admission
from oneleader.runtime.cluster.membership import MembershipManager
from oneleader.runtime.cluster.rejoin.rejoiner import Rejoiner
from oneleader.runtime.configuration.lease_terms import DEFAULT_CLEANUP_SECONDS
from oneleader.runtime.configuration.settings import Settings
from oneleader.runtime.coordination.transport import CoordinationTransport
from oneleader.runtime.node.application.exchange import Exchange
from oneleader.runtime.node.application.input_queue import InputQueue
from oneleader.runtime.node.application.register import Register
from oneleader.runtime.node.application.snapshots import SnapshotFeed
from oneleader.runtime.node.leadership.blocks import RunningBlocks
from oneleader.runtime.node.leadership.change_notifier import ChangeNotifier
from oneleader.runtime.node.leadership.handover import Handover
from oneleader.runtime.node.leadership.healthy_peers import HealthPoll
from oneleader.runtime.node.leadership.leader_move import LeaderMover
from oneleader.runtime.node.leadership.open_terms import OpenTerms
from oneleader.runtime.node.leadership.progress import ProgressWatchdog
from oneleader.runtime.node.leadership.rest import Rest
from oneleader.runtime.node.leadership.withdrawal import Withdrawal
from oneleader.runtime.node.leadership.withdrawal_notes import WithdrawalAnnouncer
from oneleader.runtime.node.lifecycle.disk_failure import handle_disk_hang
from oneleader.runtime.node.lifecycle.node_disk import NodeDisk
from oneleader.runtime.node.lifecycle.wiring import Wiring
from oneleader.runtime.node.observability.leader_announcer import LeaderAnnouncer
from oneleader.runtime.node.observability.stall_warning import StallWarning
from oneleader.runtime.node.term import Term
from oneleader.runtime.protocol.process import Name
from oneleader.runtime.protocol.register.layout import find_layout
from oneleader.runtime.replica.counters import LeadershipTime
from oneleader.runtime.replica.lease.confirmation import NEVER
from oneleader.runtime.replica.lease.mode import ExclusiveMode, Exclusivity
from oneleader.runtime.replica.replica import Replica
from oneleader.runtime.replica.step_down import CannotStepDownError, can_choose_successor
from oneleader.runtime.transport.tcp import TcpTransport

log = logging.getLogger("oneleader")

MAX_CHECK_INTERVAL_SECONDS = 1.0
"""Maximum seconds between two leadership checks on a leader. The monotonic clock may miss a system suspend."""


class NodeCore:
    """The base class of `Node`, with everything that the node's own parts and its `Term` objects use."""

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
        self.progress = ProgressWatchdog(settings.me, lambda: self.replica, lambda: self.health.follow_stall())
        self.blocks = RunningBlocks(settings.me, replica, self.progress)
        self.stalls = StallWarning(settings.me, replica.process)
        self.mode: ExclusiveMode | None = None
        """Whether the node leads only with grants. None if it has no lease layer."""
        self.rejoiner: Rejoiner | None = None
        """None if the spec does not allow rejoining."""
        self.admission: Admission | None = None
        """None for the client of a lock service."""
        self.peers_longest_leases: Mapping[Name, float] = {}
        """The setting `longest-lease` of each peer that has announced it."""
        self.loop = asyncio.get_running_loop()
        self.tasks = TaskSupervisor()
        self.withdrawal = Withdrawal(settings.me, replica, self.blocks, self._follow_withdrawal)
        self._rest = Rest(lambda: self.replica, self.withdrawal, self._is_led_by_peer)
        cleanup = DEFAULT_CLEANUP_SECONDS if settings.lease_terms is None else settings.lease_terms.cleanup
        self.terms = OpenTerms(settings.me, self.blocks, self.withdrawal, cleanup)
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
        self.register = Register(self)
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
        election_seconds = self.handover.find_longest_timeout()
        self.health = HealthPoll(
            self.settings, replica, transport, self.terms, self.progress, self.withdrawal, get_leader, election_seconds
        )
        self.withdrawal_announcer = WithdrawalAnnouncer(replica, transport)
        queue = InputQueue(replica, self.loop, lambda: self.disk)
        self.exchange: Exchange = Exchange(
            self.settings.me, replica, queue, self.feeds, self._list_names, get_leader, self._list_unrestored
        )

    def _follow_withdrawal(self) -> None:
        self.withdrawal_announcer.announce(self.replica.withdrawn)
        self.loop.call_soon(self.check_leadership)
        self.loop.call_soon(self._report_withdrawal)

    def _report_withdrawal(self) -> None:
        self._resign_if_withdrawn()  # This comes first, because the spec's input might step down without a successor.
        self.replica.report_withdrawal()

    def _is_led_by_peer(self) -> bool:
        return self.announcer.leaders.get_leader_name() not in (None, str(self.settings.me))

    @runs_in_loop
    def give_way(self, seconds: float) -> None:
        """Stay out of leadership for at most `seconds`, and only as long as another node leads."""
        self._rest.begin(seconds)

    def _list_unrestored(self) -> tuple[str, ...]:
        return () if self.admission is None else self.admission.list_unrestored()

    def _list_names(self) -> tuple[Name, ...]:
        return (self.settings.me, *self.settings.addresses, *self.list_members())

    def reopen(self, wiring: Wiring, disk: NodeDisk, failed: asyncio.Future[None]) -> None:
        """Go on with new parts. The callbacks, the counters and any blocks that are still running carry over."""
        self.replica.counts.elections.record_resignation()
        vars(wiring.replica.counts).update(vars(self.replica.counts))
        vars(wiring.transport.stats).update(vars(self.transport.stats))
        disk.monitor.durations, disk.monitor.slow_count = self.disk.monitor.durations, self.disk.monitor.slow_count
        if wiring.cluster.rejoiner is not None and self.rejoiner is not None:
            wiring.cluster.rejoiner.completed = self.rejoiner.completed
        self._attach(wiring.replica, wiring.transport, failed)
        self.blocks.attach(wiring.replica)
        self.withdrawal.attach(wiring.replica)
        self.health.begin()

    def token(self) -> int | None:
        """Return the fencing token if this node's leadership is confirmed right now, otherwise None.

        Every call reads the clock, so a node that resumes after a long pause sees that it has lost leadership.
        """
        return self.replica.leading()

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

    def list_successors(self) -> list[Name]:
        """Return the possible successors, best first.

        Connected peers come first, in the order in which they would campaign if this node were found dead. Those
        that have withdrawn come after the others.
        """
        me = self.settings.me
        peers = sorted(self.settings.peers)
        ring_order = [peer for peer in peers if peer > me] + [peer for peer in peers if peer < me]
        withdrawn = self.replica.withdrawn_peers
        return sorted(ring_order, key=lambda peer: (not self.transport.connected(peer), peer in withdrawn))

    def _describe_slow_writes(self) -> str | None:
        return self.disk.monitor.describe_slowness()

    def list_members(self) -> tuple[Name, ...]:
        """Return the current members of this node's process type, as far as it knows."""
        if self.electorate is not None:
            return self.electorate.members()
        return tuple(name for name in self.settings.addresses if name.kind == self.settings.me.kind)

    def describe_exclusivity(self) -> Exclusivity | None:
        """Return whether one leader at a time is guaranteed, or None if the node has no lease layer."""
        peers = (member for member in self.list_members() if member != self.settings.me)
        return None if self.mode is None else self.mode.describe(peers)

    def disk_hangs(self, hangs: bool) -> None:
        """Record that the state file's disk has stopped responding, or has recovered."""
        handle_disk_hang(self.settings, self.replica, self.handover, hangs=hangs)
        self.exchange.does_disk_hang = hangs
        self.exchange.publish()

    def prepare_input(self) -> None:
        """Do nothing. A test cluster overrides this, which is called in the application's thread before each input."""

    @contextlib.asynccontextmanager
    async def pause_work(self) -> AsyncIterator[None]:
        """End the blocks while they can still write the register, and start none during an `async with` block.

        A block that drains by the spec's own hand-over is left to that.
        """
        self.terms.pause_count += 1
        try:
            has_register = find_layout(self.replica.process) is not None
            terms = [term for term in self.terms.active if has_register or term.ends_first]
            if terms and self.token() is not None and self.blocks.waits_on_close and not self.handover.may_be_gradual():
                await self.terms.end_early(terms, self.settings.config.parse_handover())
            yield
        finally:
            self.terms.pause_count -= 1
            self._wake_waiting_work()

    def _wake_waiting_work(self) -> None:
        self._notifier.wake()

    # Internal API used by `Term`

    def get_work_token(self) -> int | None:
        """Return the token with which a new block may start now, if any."""
        return None if self.terms.pause_count else self.token()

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
        self.health.begin()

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
        if term.is_repeated and term.returned_immediately:
            self.withdrawal.report_return()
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
        self.progress.follow_leadership(token)
        self.exchange.publish()
        self.terms.cancel_lost(token)
        self._notifier.report(token)

    def _start_cleanup(self) -> None:
        self.blocks.start_cleanup(self.token(), min(self.loop.time(), self._leads_until))
