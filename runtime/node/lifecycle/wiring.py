"""Connect the parts of a running node: its transport, replica, lease layer and the handling of lost state."""

import logging
import time
from collections.abc import Callable
from dataclasses import replace
from typing import Any, Protocol, assert_never

from oneleader.runtime.base.clock import get_suspended_seconds
from oneleader.runtime.base.task_supervisor import TaskSupervisor
from oneleader.runtime.cluster.config_consistency import ConsistencyChecker
from oneleader.runtime.cluster.membership import MembershipManager
from oneleader.runtime.cluster.own_address import warn_of_loopback
from oneleader.runtime.cluster.parts import ClusterParts
from oneleader.runtime.cluster.rejoin.rejoiner import Surroundings
from oneleader.runtime.configuration.settings import Settings
from oneleader.runtime.configuration.state_location import record_location
from oneleader.runtime.coordination.addresses import service_at
from oneleader.runtime.coordination.service import LockService
from oneleader.runtime.coordination.transport import CoordinationTransport
from oneleader.runtime.node.application.exchange import Exchange
from oneleader.runtime.node.leadership.healthy_peers import HealthPoll
from oneleader.runtime.node.leadership.leader_move import LeaderMover
from oneleader.runtime.node.leadership.refused_handover import HandoverRefusals
from oneleader.runtime.node.leadership.withdrawal import Cause, Withdrawal
from oneleader.runtime.node.leadership.withdrawal_notes import WithdrawalAnnouncer
from oneleader.runtime.node.lifecycle.connecting import create_tcp_transport, tls_files, to_peers
from oneleader.runtime.node.lifecycle.host import Host
from oneleader.runtime.node.observability.leader_announcer import LeaderAnnouncer
from oneleader.runtime.node.observability.stall_warning import StallWarning
from oneleader.runtime.persistence.write_queue import WriteQueue
from oneleader.runtime.protocol import notes
from oneleader.runtime.protocol.process import Everyone, Name, Process
from oneleader.runtime.replica.lease.layer import LeaseWorld
from oneleader.runtime.replica.lease.mode import ExclusiveMode
from oneleader.runtime.replica.replica import Replica, TakenStep, World
from oneleader.runtime.transport import MalformedPayloadError
from oneleader.runtime.transport.tcp import TcpTransport

log = logging.getLogger("oneleader")


class WiredNode(Protocol):
    """The part of `Node` that the callbacks of its parts use."""

    announcer: LeaderAnnouncer
    exchange: Exchange
    electorate: MembershipManager | None
    health: HealthPoll
    mover: LeaderMover | None
    stalls: StallWarning
    withdrawal: Withdrawal
    withdrawal_announcer: WithdrawalAnnouncer

    def check_leadership(self) -> None: ...


class Wiring:
    """The parts of a node, and the callbacks through which they reach each other.

    Set `node` before the transport or the replica is started.
    """

    node: WiredNode

    def __init__(
        self,
        settings: Settings,
        process: Process[Any, Any],
        everyone: Everyone,
        store: WriteQueue,
        service: LockService | None,
        record: Callable[[TakenStep], None] | None,
        fail: Callable[[Exception], None],
        host: Host,
    ) -> None:
        self._settings, self._process, self._host = settings, process, host
        self._random = random = host.random
        me, path = settings.me, settings.config.state
        longest_lease = settings.longest_lease if settings.config.locks or settings.config.longest_lease else None
        self.consistency = ConsistencyChecker(
            me, settings.timers, longest_lease, random, lambda message: log.warning("%s", message)
        )
        run = random.getrandbits(62)
        self.cluster = cluster = ClusterParts(settings, process, store, run, self._send_note, lambda: store.open_write)
        if cluster.registry.birth is not None:
            record_location(path, settings.origin.file, str(me), is_empty=not cluster.registry.promises.is_stored)
        tuned = replace(process, timers=settings.timers)
        self.transport = self._create_transport(tuned, service)
        self.transport.writes = store
        self.tasks = self.transport.tasks if isinstance(self.transport, TcpTransport) else TaskSupervisor()
        self.mode: ExclusiveMode | None = None
        lease = None
        if settings.lease_terms is not None and process.confirmation is not None:
            terms, setting = settings.lease_terms, settings.config.exclusive
            self.mode = ExclusiveMode(me, terms, setting, self._find_unmet)
            lease = LeaseWorld(
                terms if self.mode.enabled else None,
                cluster.ages,
                self._send_lease_note,
                cluster.get_birth,
                self._send_lease_note_at_once,
                assures=settings.config.http is not None,
            )
        world = World(
            host.clock,
            random,
            cluster.registry.promises,
            to_peers(settings, self.transport, self._receive_own),
            self._follow_leadership,
            fail,
            record and (lambda took: record(cluster.annotate(took))),
            lambda timer: self.node.announcer.leaders.record_timeout(timer),
            get_suspended_seconds if host.can_suspend else lambda: 0.0,
            self._find_connected_peers,
            lease,
            lambda seconds: self.node.stalls.record_delay(seconds),
            settings.actions,
            store,
            self._publish,
        )
        self.replica = Replica(tuned, me.number, everyone, world)
        cluster.attach(self.replica)
        self._refusals: HandoverRefusals | None = None
        if isinstance(self.transport, TcpTransport):
            # An outside lock service needs none of this, because it takes each run for another client.
            if tuned.until is not None and not self.replica.is_exclusive:
                self.replica.assurances.keep_across_crashes(cluster.ages, tuned.timers[tuned.until].longest)
                if settings.config.http is not None:
                    self.replica.assurances.expect()
            if self._uses_hints():
                self._refusals = HandoverRefusals(self.replica, self.transport)
            surroundings = Surroundings(self.transport, world.loop, random, time.time_ns)
            cluster.meet_peers(settings, surroundings, self.transport.allow_dialling, self._withdraw)

    async def start(self) -> None:
        """Start the transport. May raise `OSError` or `InsecureAddressError`."""
        await self.transport.start()
        if isinstance(self.transport, TcpTransport):
            self.tasks.start("checks the node's address", lambda: warn_of_loopback(self._settings))
        else:
            for task in self.transport.running_tasks:
                self.tasks.adopt("talks to the lock service", task)

    async def close(self) -> None:
        """Stop the background tasks, and close the transport."""
        self.tasks.close()
        self.cluster.close()
        await self.transport.close()

    def _create_transport(
        self, tuned: Process[Any, Any], service: LockService | None
    ) -> TcpTransport | CoordinationTransport:
        settings, config = self._settings, self._settings.config
        if service is None and config.coordination is None:
            return create_tcp_transport(
                settings,
                self._process,
                self.cluster.screen(self._receive),
                self._handle_disconnect,
                self._receive_note,
                self._random,
                self.cluster.registry,
                self._list_greetings,
                self._find_strangers,
                self._handle_connection,
                self.cluster.handle_refusal,
                self._find_removed,
                self._host.create_transport,
            )
        where = config.coordination if config.coordination is not None else "its own lock service"
        name = f"{settings.me}.{config.cluster}"
        service = service or service_at(where, name, settings.lease, tls_files(settings), insecure=config.insecure)
        return CoordinationTransport(service, tuned, settings.lease, self._receive, where)

    def _receive(self, sender: Name, payload: bytes) -> None:
        self.node.announcer.leaders.record_message(sender)
        if not self.replica.received(sender, payload):
            raise MalformedPayloadError

    def _follow_leadership(self) -> None:
        if self._refusals is not None:
            self._refusals.follow_leadership()
        self.node.check_leadership()

    def _publish(self) -> None:
        if hasattr(self, "node"):  # A replica can be suspended while its node is still being built.
            self.node.exchange.publish()

    def _receive_own(self, sender: Name, payload: bytes) -> None:
        self.replica.received(sender, payload)

    def _receive_note(self, sender: Name, text: bytes) -> None:
        try:
            note = notes.decode_note(text)
        except ValueError:
            raise MalformedPayloadError from None
        self.handle_note(sender, note)

    def handle_note(self, sender: Name, note: notes.Note) -> None:
        """Pass a note to the parts that act on it. A node that lacks such a part ignores the note."""
        node = self.node
        match note:
            case notes.Ask() | notes.Grant() | notes.Release() | notes.Extension() | notes.Inquiry():
                if self.replica.lease is not None and self._is_trusted(sender):
                    self.replica.lease.handle_note(sender.number, note)
            case notes.ModeNote():
                if self.mode is not None and sender.kind == self._process.kind:
                    self.mode.handle_note(sender, note)
            case (
                notes.States()
                | notes.Age()
                | notes.RollbackNote()
                | notes.Query()
                | notes.Report()
                | notes.Question()
                | notes.Answer()
                | notes.Departures()
            ):
                self.cluster.handle_note(sender, note)
                self._publish()
            case (
                notes.ChangeRequest()
                | notes.ChangeConfirmation()
                | notes.Probe()
                | notes.AddressBook()
                | notes.FounderAddresses()
            ):
                if node.electorate is not None:
                    node.electorate.handle_note(note)
            case notes.ConfigNote():
                self.consistency.handle_note(sender, note)
            case notes.LeaderNote() | notes.FollowerNote():
                node.announcer.leaders.handle_note(sender, note)
            case notes.MoveRequest():
                if node.mover is not None:
                    node.mover.handle_note(note)
            case notes.HandoverNote() | notes.RefusalNote():
                if self._refusals is not None:
                    self._refusals.handle_note(sender, note)
            case notes.WithdrawalNote():
                node.withdrawal_announcer.handle_note(sender, note)
            case notes.HealthQuery() | notes.HealthReport():
                node.health.handle_note(sender, note)
            case _:
                assert_never(note)

    def _find_unmet(self) -> str:
        """Return what the proof of one leader at a time lacks for this cluster, counting its former members."""
        assert self._process.confirmation is not None
        electorate = self.node.electorate
        size = self._settings.sizes[self._process.kind] if electorate is None else electorate.count_nodes()
        return self._process.confirmation.find_unmet(size)

    def _is_trusted(self, peer: Name) -> bool:
        """Return whether `peer` may take part in the lease layer, which it may not if it has forgotten promises."""
        is_fellow = peer.kind == self._process.kind and peer in self._settings.addresses
        return is_fellow and self.cluster.trusts(peer)

    def _handle_connection(self, peer: Name) -> None:
        if self.replica.lease is not None:
            self.replica.lease.inquire()  # The peer may be a leader that has restarted.
        self.cluster.handle_connection(peer)

    def _withdraw(self) -> None:
        """Stay out of leadership while the node could form a second cluster, or lacks its application's values."""
        admission = self.cluster.admission
        assert admission is not None
        reasons = {Cause.DISPUTE: admission.dispute, Cause.LOST_VALUES: admission.explain_missing_values()}
        for cause, reason in reasons.items():
            if reason is None:
                self.node.withdrawal.end(cause)
            else:
                self.node.withdrawal.begin(cause, reason)

    def _send_lease_note(self, to: int, note: bytes, payload: bytes) -> None:
        peer = Name(self._process.kind, to)
        if isinstance(self.transport, TcpTransport) and peer in self._settings.addresses:
            if payload:
                self.transport.send(peer, payload, note)
            else:
                self.transport.send_note(peer, note)

    def _send_lease_note_at_once(self, to: int, note: bytes) -> None:
        if isinstance(self.transport, TcpTransport):
            self.transport.send_note_at_once(Name(self._process.kind, to), note)

    def _uses_hints(self) -> bool:
        return self._settings.config.hints and not self._process.timed

    def _handle_disconnect(self, peer: Name) -> None:
        if self._uses_hints():
            self.tasks.start(f"probes {peer}", lambda: self._probe_peer(peer))

    async def _probe_peer(self, peer: Name) -> None:
        if peer in self._settings.addresses and await self._host.is_dead(self._settings.addresses[peer]):
            self.node.announcer.leaders.record_death(peer)
            self.replica.died(peer)

    def _find_connected_peers(self) -> frozenset[int]:
        kind, peers = self._settings.me.kind, self._settings.peers
        return frozenset(peer.number for peer in peers if peer.kind == kind and self.transport.connected(peer))

    def _list_greetings(self) -> tuple[bytes, ...]:
        electorate = self.node.electorate
        parts = (
            (self.cluster.removals,)
            if electorate is None
            else (self.cluster.removals, electorate.book, electorate.prober)
        )
        membership = [part.greeting() for part in parts if part is not None]
        if electorate is not None:
            membership.append(electorate.book.introduce_founders())
        mode = () if self.mode is None else (self.mode.greeting(),)
        others = (self.consistency.greeting, *mode, *membership, self.node.withdrawal_announcer.greeting())
        return (*self.cluster.list_greetings(), *others)

    def _find_strangers(self) -> frozenset[Name]:
        return frozenset() if self.node.electorate is None else self.node.electorate.book.list_strangers()

    def _find_removed(self) -> dict[Name, int]:
        if self.cluster.removals is None or self.node.electorate is None:
            return {}
        refused = self.cluster.removals.list_refused()
        return {name: refused[name.number] for name in self.node.electorate.book.find_names(refused)}

    def _send_note(self, note: bytes) -> None:
        if isinstance(self.transport, TcpTransport):
            self.transport.note(note)
