"""Run a real node's handshakes, peer registry, rejoining, admission and removals for a simulated process.

A handshake takes no time, and succeeds if both processes are running, the caller has the current address, and the link
works in both directions. Everything else crosses the simulated network, and counts only on the connection on which it
was sent. The gossip of addresses is not simulated.
"""

import struct
from collections.abc import Mapping
from contextlib import suppress
from random import Random
from typing import Any, Literal, Protocol

import msgspec

from oneleader.runtime.cluster import admission
from oneleader.runtime.cluster.parts import ClusterParts
from oneleader.runtime.cluster.rejoin import peer_registry
from oneleader.runtime.cluster.rejoin.peer_registry import is_promise
from oneleader.runtime.cluster.rejoin.rejoiner import Surroundings
from oneleader.runtime.configuration.schema import Config
from oneleader.runtime.configuration.settings import FOUNDERS, Settings
from oneleader.runtime.node.observability.state_display import display_state
from oneleader.runtime.protocol.notes import ClusterNote, States, decode_note
from oneleader.runtime.protocol.process import Everyone, Name, Process
from oneleader.runtime.replica.durable_variables import DurableVariables
from oneleader.runtime.replica.replica import Replica
from oneleader.runtime.simulation.loop import VirtualLoop
from oneleader.runtime.simulation.world import Disk, Network, ProcessLoop
from oneleader.runtime.transport import Received
from oneleader.runtime.transport.addresses import Address
from oneleader.runtime.transport.handshake import Handshake, Refusal, Terms, advance_handshake, opening
from oneleader.runtime.transport.stats import Reason

HEADER = struct.Struct("!III?")
"""The runs of the sender and the receiver, the packet's number, and whether it is a note of the guard."""
DIAL_INTERVAL_SECONDS = 0.05
FIRST_DIAL_SECONDS = 0.001
START_TIME = 1_800_000_000 * 10**9
"""The time of day at which a run starts, in nanoseconds since the Unix epoch."""
RESTORE_PROBABILITY = 0.2
"""The chance, in each dial interval, that the application of a waiting node has restored its data."""


class GuardedMember(Protocol):
    """The part of `Member` that a guard uses."""

    name: Name
    process: Process[Any, Any]
    disk: Disk
    loop: ProcessLoop
    starts: int
    address: int
    peer_addresses: dict[Name, int]
    has_returned: bool
    lost_fields: dict[str, bytes]
    clock_error: int
    guard: Guard | None


class GuardedCluster(Protocol):
    """The part of `Cluster` that a guard uses."""

    seed: int
    loop: VirtualLoop
    network: Network
    everyone: Everyone
    tokens_above: int | Literal["clock"]

    @property
    def members(self) -> Mapping[Name, GuardedMember]: ...


def has_state(disk: Disk) -> bool:
    """Return whether the process with this disk has stored a promise, or has founded the cluster."""
    return admission.ROW in disk.fields or any(map(is_promise, disk.fields))


class Guard:
    """One run of a process that lists `size` members. Call `attach`, and then `start`."""

    def __init__(self, cluster: GuardedCluster, member: GuardedMember, size: int) -> None:
        self._cluster, self._member, self._run = cluster, member, member.starts
        me, nowhere = member.name, Address("simulated", 0)
        config = Config("simulated", str(me), "its simulated disk", bootstrap="all", tokens_above=cluster.tokens_above)
        addresses = {Name(me.kind, number): nowhere for number in range(size)}
        founders = cluster.everyone.get(FOUNDERS, frozenset())
        self._settings = Settings(config, me, addresses, nowhere, {me.kind: size}, {}, (), founders=founders)
        if peer_registry.ROW not in member.disk.fields:
            member.disk.fields = {peer_registry.ROW: msgspec.msgpack.encode(States(self._read_time()))}
            member.disk.fields |= admission.create_initial_fields()
        self.parts = ClusterParts(self._settings, member.process, member.disk, self._run, self._tell)
        self._outgoing: dict[Name, Guard] = {}
        self._incoming: dict[Name, tuple[int, int]] = {}
        """The run of each connected peer, and the number of its last note. TCP would deliver nothing older."""
        self._refusals: dict[Name, Refusal] = {}
        self._sent = 0
        self._has_begun = self._is_closed = False

    def attach(self, replica: Replica, deliver: Received) -> Received:
        """Guard `replica`, whose packets `deliver` handles. Return the function that receives from the network."""
        self._replica, self._take = replica, self.parts.screen(deliver)
        terms = None if replica.lease is None else replica.lease.terms
        settings = msgspec.structs.replace(self._settings, lease_terms=terms)
        self._random = random = Random(f"guard {self._cluster.seed} {self._member.name} {self._run}")
        surroundings = Surroundings(self, self._member.loop, random, self._read_time)
        self.parts.attach(replica)
        self.parts.meet_peers(settings, surroundings, lambda _: None, self._withdraw)
        return self._receive

    def _withdraw(self) -> None:
        assert self.parts.admission is not None
        self._replica.withdrawn = self.parts.admission.explain_missing_values() is not None

    def start(self) -> None:
        """Start the process, in the order of `open_node`."""
        if self.parts.removals is not None:
            self.parts.removals.begin()
        self.parts.ages.begin()
        if self._run == 1:  # A fault at time 0 can still delay the first start.
            self._member.loop.call_at(self._member.loop.time() + FIRST_DIAL_SECONDS, self._dial_peers)
        else:
            self._dial_peers()

    def close(self) -> None:
        self._is_closed = True
        self.parts.close()

    def _read_time(self) -> int:
        """Return a time of day that differs between two runs, even if they start at the same instant."""
        return START_TIME + round(self._cluster.loop.time() * 1e9) + self._member.clock_error + self._run

    # The transport

    def send(self, to: Name, payload: bytes, *, is_note: bool = False) -> None:
        """Send a packet, which is lost unless there is a connection."""
        if to == self._member.name:
            self._cluster.network.send(to, to, HEADER.pack(self._run, self._run, 0, False) + payload)
        elif (peer := self._outgoing.get(to)) is not None:
            self._sent += 1
            header = HEADER.pack(self._run, peer._run, self._sent, is_note)
            self._cluster.network.send(self._member.name, to, header + payload, self._member.disk.wait())

    def send_note(self, to: Name, text: bytes) -> None:
        self.send(to, text, is_note=True)

    def explain_silence(self, peer: Name) -> str | None:
        return None if peer in self._outgoing else "it is not connected"

    def get_refusal(self, peer: Name) -> Refusal | None:
        return self._refusals.get(peer)

    def _tell(self, note: bytes) -> None:
        for peer in self._outgoing:
            self.send_note(peer, note)

    def _receive(self, sender: Name, packet: bytes) -> None:
        run, own_run, number, is_note = HEADER.unpack_from(packet)
        body = packet[HEADER.size :]
        if own_run != self._run:
            return
        if sender == self._member.name:
            self._replica.received(sender, body)
            return
        connected_run, last_note = self._incoming.get(sender, (None, 0))
        if run != connected_run or number <= last_note:
            return
        if is_note:
            self._incoming[sender] = run, number
            self._handle_note(sender, body)
        else:
            self._take(sender, body)

    def _handle_note(self, sender: Name, text: bytes) -> None:
        note = decode_note(text)
        assert isinstance(note, ClusterNote), "the notes of the lease travel with their messages"
        self.parts.handle_note(sender, note)

    # Handshakes

    def _dial_peers(self) -> None:
        if self._is_closed:
            return
        self._member.loop.call_at(self._member.loop.time() + DIAL_INTERVAL_SECONDS, self._dial_peers)
        for name in filter(self._should_dial, self._settings.peers):
            if name not in self._outgoing or self._outgoing[name]._is_closed:
                self._outgoing.pop(name, None)
                self._refusals.pop(name, None)
                if (peer := self._reach(name)) is not None:
                    self._shake_hands(name, peer)
        if not self._has_begun:
            self._has_begun = True
            self.parts.start()
        self._restore_data()

    def _restore_data(self) -> None:
        """Act as an application that eventually restores exactly what the lost disk held."""
        admitting = self.parts.admission
        assert admitting is not None
        if (names := admitting.list_unrestored()) and self._random.random() < RESTORE_PROBABILITY:
            process = self._member.process
            state = DurableVariables(process).restore_state(self._replica.everyone, self._member.lost_fields)
            values = display_state(process, state)
            with suppress(ValueError):  # With a wrong member list, the values may name a node that is not listed.
                admitting.confirm_restored({name: values[name] for name in names})

    def _should_dial(self, name: Name) -> bool:
        """Return whether a real node would call `name`. One that has returned lists only the founders."""
        if self.parts.removals is None:
            return True
        is_listed = not self._member.has_returned and name not in self._find_removed()
        return not self.parts.removals.is_removed and (is_listed or name.number in self._settings.founders)

    def _find_removed(self) -> dict[Name, int]:
        refused = {} if self.parts.removals is None else self.parts.removals.list_refused()
        return {Name(self._member.name.kind, number): generation for number, generation in refused.items()}

    def _reach(self, name: Name) -> Guard | None:
        me, member = self._member.name, self._cluster.members.get(name)
        if member is None or member.guard is None or not member.guard._has_begun or member.loop.is_paused:
            return None
        if self._member.peer_addresses.get(name, 0) != member.address:
            return None
        return member.guard if self._cluster.network.cut.isdisjoint({(me, name), (name, me)}) else None

    def _begin_handshake(self, dialled: Name | None) -> Handshake:
        settings, registry = self._settings, self.parts.registry
        terms = Terms(
            settings.cluster,
            "simulated",
            ("simulated",),
            settings.me,
            frozenset(settings.peers),
            registry.birth,
            registry.known,
            accepts_rejoining=registry.accepts_rejoining,
            is_restored=registry.is_restored,
            sizes=() if settings.founders else tuple(settings.sizes.items()),
            removed=self._find_removed(),
            is_empty=not registry.promises.is_stored,
        )
        return Handshake(terms, dialled, None)

    def _shake_hands(self, name: Name, peer: Guard) -> None:
        me, own = self._member.name, self._begin_handshake(name)
        answer = advance_handshake(peer._begin_handshake(None), opening(own) or b"")
        turn = advance_handshake(own, answer.say or b"")
        last = advance_handshake(answer.then, turn.say or b"") if isinstance(answer.then, Handshake) else answer
        if isinstance(turn.then, Refusal):
            self._refusals[name] = turn.then
            self._handle_refusal(name, turn.then)
            if isinstance(refusal := last.then, Refusal):
                peer._member.loop.happens(lambda: peer._handle_refusal(None, refusal))
            return
        self._outgoing[name], peer._incoming[me] = peer, (self._run, self._sent)
        greetings = list(self.parts.list_greetings())
        if self.parts.removals is not None:
            greetings.append(self.parts.removals.greeting())

        def accept() -> None:
            peer._handle_connection(me, last.met)
            for greeting in greetings:
                peer._handle_note(me, greeting)

        peer._member.loop.happens(accept)
        self._handle_connection(name, turn.met)

    def _handle_refusal(self, dialled: Name | None, refusal: Refusal) -> None:
        self.parts.handle_refusal(dialled, refusal)
        if (peer := dialled or refusal.claimed) is not None and refusal.by_peer and refusal.reason is Reason.STATE:
            self.parts.registry.handle_known_birth(peer, refusal.met)

    def _handle_connection(self, peer: Name, met: int | None) -> None:
        if met not in (None, self.parts.registry.birth):
            self.parts.registry.handle_known_birth(peer, met)
        self.parts.handle_connection(peer)
