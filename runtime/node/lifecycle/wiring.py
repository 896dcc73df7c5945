"""Connect the parts of a running node: its transport, replica, lease layer and the handling of lost state."""

from __future__ import annotations

import logging
import time
from collections.abc import Callable
from dataclasses import replace
from typing import Any, Protocol

from oneleader.runtime.base.clock import get_suspended_seconds
from oneleader.runtime.base.task_supervisor import TaskSupervisor
from oneleader.runtime.cluster.admission import Admission
from oneleader.runtime.cluster.config_consistency import ConsistencyChecker
from oneleader.runtime.cluster.membership import MembershipManager, lets_members_change
from oneleader.runtime.cluster.own_address import warn_of_loopback
from oneleader.runtime.cluster.rejoin.eligibility import can_rejoin, find_recovery
from oneleader.runtime.cluster.rejoin.peer_registry import PeerRegistry, StateReplacedError
from oneleader.runtime.cluster.rejoin.rejoiner import Rejoiner, Surroundings
from oneleader.runtime.cluster.rejoin.rollback_detection import Ages
from oneleader.runtime.cluster.removals import Removals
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
from oneleader.runtime.protocol.process import Everyone, Name, Process
from oneleader.runtime.replica.lease.layer import LeaseWorld
from oneleader.runtime.replica.lease.mode import ExclusiveMode
from oneleader.runtime.replica.replica import Replica, TakenStep, World
from oneleader.runtime.transport import MalformedPayloadError
from oneleader.runtime.transport.handshake import Refusal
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
        rejoin = self._rejoin if can_rejoin(settings, process) else None
        recovery = find_recovery(settings, process)
        self.ages: Ages = Ages(
            store,
            me,
            path,
            run,
            birth=lambda: self.registry.birth,
            tell=self._send_note,
            stop=self._stop,
            rejoin=rejoin,
            known_birth=lambda peer: self.registry.known.get(peer),
            recovery=recovery,
            get_open_write=lambda: store.open_write,
        )
        self.registry = PeerRegistry(
            self.ages, me, settings.peers, process, path, self._send_note, self._exclude, rejoin, recovery
        )
        if self.registry.birth is not None:
            record_location(path, settings.origin.file, str(me), is_empty=not self.registry.promises.is_stored)
        tuned = replace(process, timers=settings.timers)
        self.transport = self._create_transport(tuned, service)
        self.transport.writes = store
        self.tasks = self.transport.tasks if isinstance(self.transport, TcpTransport) else TaskSupervisor()
        self.mode: ExclusiveMode | None = None
        lease = None
        if settings.lease_terms is not None and process.confirmation is not None:
            terms, setting = settings.lease_terms, settings.config.exclusive
            self.mode = ExclusiveMode(me, terms, setting, self._find_unmet, store)
            lease = LeaseWorld(
                terms if self.mode.enabled else None,
                self.ages,
                self._send_lease_note,
                lambda: self.registry.birth or 0,
                self._send_lease_note_at_once,
            )
        world = World(
            host.clock,
            random,
            self.registry.promises,
            to_peers(settings, self.transport, self._receive_own),
            self._follow_leadership,
            fail,
            record and (lambda took: record(took if self.admission is None else self.admission.annotate(took))),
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
        self.admission: Admission | None = None
        self.rejoiner: Rejoiner | None = None
        self.removals: Removals | None = None
        self._refusals: HandoverRefusals | None = None
        if isinstance(self.transport, TcpTransport):
            if self._uses_hints():
                self._refusals = HandoverRefusals(self.replica, self.transport)
            if lets_members_change(process):
                dial = self.transport.allow_dialling
                self.removals = Removals(settings, self.replica, self.registry, self.ages, self._send_note, dial)
            surroundings = Surroundings(self.transport, world.loop, random, time.time_ns)
            self.admission = Admission(settings, self.replica, self.registry, self.ages, surroundings, self._withdraw)
            self.rejoiner = self.admission.rejoiner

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
        if self.admission is not None:
            self.admission.close()
        await self.transport.close()

    def _create_transport(
        self, tuned: Process[Any, Any], service: LockService | None
    ) -> TcpTransport | CoordinationTransport:
        settings, config = self._settings, self._settings.config
        if service is None and config.coordination is None:
            return create_tcp_transport(
                settings,
                self._process,
                self.registry.first(self._receive),
                self._handle_disconnect,
                self._handle_note,
                self._random,
                self.registry,
                self._list_greetings,
                self._find_strangers,
                self._handle_connection,
                self._handle_refusal,
                self._find_removed,
                self._host.create_transport,
            )
        where = config.coordination if config.coordination is not None else "its own lock service"
        name = f"{settings.me}.{config.cluster}"
        service = service or service_at(where, name, settings.lease, tls_files(settings), insecure=config.insecure)
        return CoordinationTransport(service, tuned, settings.lease, self._receive, where)

    def _receive(self, sender: Name, payload: bytes) -> None:
        if self.ages.is_older(sender):
            return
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

    def _handle_note(self, sender: Name, text: bytes) -> None:
        lease = self.replica.lease
        if lease is not None and self._is_trusted(sender) and lease.handle_note(sender.number, text):
            return
        if self.mode is not None and sender.kind == self._process.kind:
            self.mode.handle_note(sender, text)
        self.registry.handle_note(sender, text)
        self.ages.handle_note(sender, text)
        if self.admission is not None:
            self.admission.handle_note(sender, text)
            self._publish()
        self.consistency.handle_note(sender, text)
        self.node.announcer.leaders.handle_note(sender, text)
        self.node.health.handle_note(sender, text)
        self.node.withdrawal_announcer.handle_note(sender, text)
        if self._refusals is not None:
            self._refusals.handle_note(sender, text)
        for part in (self.removals, self.node.electorate, self.node.mover):
            if part is not None:
                part.handle_note(text)

    def _find_unmet(self) -> str:
        """Return what the proof of one leader at a time lacks for this cluster, counting its former members."""
        assert self._process.confirmation is not None
        electorate = self.node.electorate
        size = self._settings.sizes[self._process.kind] if electorate is None else electorate.count_nodes()
        return self._process.confirmation.find_unmet(size)

    def _is_trusted(self, peer: Name) -> bool:
        """Return whether `peer` may take part in the lease layer, which it may not if it has forgotten promises."""
        is_fellow = peer.kind == self._process.kind and peer in self._settings.addresses
        return is_fellow and self.registry.recognizes(peer) and not self.ages.is_older(peer)

    def _handle_connection(self, peer: Name) -> None:
        if self.replica.lease is not None:
            self.replica.lease.inquire()  # The peer may be a leader that has restarted.
        if self.admission is not None:
            self.admission.handle_connection(peer)

    def _handle_refusal(self, dialled: Name | None, refusal: Refusal) -> None:
        if self.removals is not None:
            self.removals.handle_refusal(refusal)
        if self.admission is not None:
            self.admission.handle_refusal(dialled, refusal)

    def _withdraw(self) -> None:
        """Report a failure while the node could form a second cluster, and end the report afterwards."""
        if self.admission is not None and (dispute := self.admission.dispute) is not None:
            self.node.withdrawal.begin(Cause.DISPUTE, dispute)
        else:
            self.node.withdrawal.end(Cause.DISPUTE)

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
        parts = (self.removals,) if electorate is None else (self.removals, electorate.book, electorate.prober)
        membership = [part.greeting() for part in parts if part is not None]
        if electorate is not None:
            membership.append(electorate.book.introduce_founders())
        mode = () if self.mode is None else (self.mode.greeting(),)
        others = (self.consistency.greeting, *mode, *membership, self.node.withdrawal_announcer.greeting())
        return (self.registry.greeting(), *self.ages.greetings(), *others)

    def _find_strangers(self) -> frozenset[Name]:
        return frozenset() if self.node.electorate is None else self.node.electorate.book.list_strangers()

    def _find_removed(self) -> dict[Name, int]:
        if self.removals is None or self.node.electorate is None:
            return {}
        refused = self.removals.list_refused()
        return {name: refused[name.number] for name in self.node.electorate.book.find_names(refused)}

    def _send_note(self, note: bytes) -> None:
        if isinstance(self.transport, TcpTransport):
            self.transport.note(note)

    def _rejoin(self, witness: Name, known_birth: int | None = None) -> None:
        if self.rejoiner is not None:
            self.rejoiner.begin(witness, known_birth)

    def _exclude(self, reason: Exception) -> None:
        if self.removals is not None and isinstance(reason, StateReplacedError):
            self.removals.exclude(reason)
        else:
            self._stop(reason)

    def _stop(self, reason: Exception) -> None:
        (self.admission or self.replica).stop(reason)
