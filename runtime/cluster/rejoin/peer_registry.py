"""Record which state file each peer uses, so that a node whose disk was wiped is not mistaken for a new one.

A state file is identified by its *birth*, the time at which it was created. A node announces its birth when it
connects. A node queues the write of a peer's birth, and a note to all other nodes, before it handles that peer's first
protocol message, or when it connects to a peer that has already made a promise. A node that knows a peer by a different
birth ignores it, because the peer has forgotten its promises. The peer then rejoins under a new birth (see `rejoiner`)
or, if its spec does not allow that, stays out of elections.

A wiped node is indistinguishable from a new one while all nodes that ever heard of it are down, so
`runtime.cluster.admission` keeps a founder with an empty state from taking any step.
"""

import asyncio
import time
from collections import deque
from collections.abc import Callable, Iterable, Mapping
from contextlib import suppress
from typing import Any, Final, Protocol

import msgspec

from oneleader.runtime.base.time_format import format_timestamp
from oneleader.runtime.persistence.recovery_advice import Recovery, advise_on_lost_state, format_steps
from oneleader.runtime.persistence.storage import DurableStore, StorageError
from oneleader.runtime.protocol.notes import States
from oneleader.runtime.protocol.process import Name, Process
from oneleader.runtime.transport import MalformedPayloadError, Received

ROW: Final = "states met"
"""The name of the stored field. It cannot clash with a protocol field, because those contain no spaces."""
CONFIRMATION_ROW: Final = "births confirmed"
"""An empty field that is written along with `ROW` once a birth has been confirmed."""
UNRECORDED_BIRTH: Final = 0
"""The birth of state files that were created before births were recorded."""
PEER_WAIT_SECONDS = 1.0
"""Seconds that a node with an empty state waits for peers that neither answer nor refuse the connection."""
POLL_INTERVAL_SECONDS = 0.002
MAX_BUFFERED_MESSAGES = 1000
"""The maximum number of messages to buffer for a node that has not started yet."""


STATES = msgspec.msgpack.Decoder(States)


class StateReplacedError(Exception):
    """A peer knows this node by a different state."""


class PeerProber(Protocol):
    """A transport that reports whether it has tried to reach a peer."""

    def has_asked(self, peer: Name) -> bool: ...


def create_initial_fields() -> dict[str, bytes]:
    """Return the initial fields of a state file that is being created now."""
    return {ROW: msgspec.msgpack.encode(States(time.time_ns()))}


def is_promise(name: str) -> bool:
    """Return whether a stored field belongs to the protocol rather than to the runtime."""
    return " " not in name


class Promises:
    """A view of a store that shows only the protocol's fields. `is_stored` is true once any of them has been stored."""

    def __init__(self, store: DurableStore, *, is_stored: bool) -> None:
        self._store = store
        self.close = store.close
        self.is_stored = is_stored

    def load(self) -> dict[str, bytes]:
        return {name: value for name, value in self._store.load().items() if is_promise(name)}

    def store(self, changed: Mapping[str, bytes]) -> None:
        self._store.store(changed)
        self.is_stored = True


class PeerRegistry:
    """One node's registry of its peers' births.

    `path` is the node's state file. `tell` sends a note to all peers. `stop` takes the node out of elections
    permanently, and receives the reason. If the node can `rejoin`, that is called instead when its state is lost, with
    the peer that knows another state and the birth of that state.
    """

    def __init__(
        self,
        store: DurableStore,
        me: Name,
        peers: Iterable[Name],
        process: Process[Any, Any],
        path: str,
        tell: Callable[[bytes], None],
        stop: Callable[[Exception], None],
        rejoin: Callable[[Name, int | None], None] | None = None,
        recovery: Recovery | None = None,
    ) -> None:
        self._recovery = recovery or Recovery(members_change=process.founders is not None)
        self._has_changed_birth = False
        self.latest_own_birth = 0
        """The latest birth by which a peer has claimed to know this node."""
        self._rejoin = rejoin
        self._store, self._me, self._peers = store, me, frozenset(peers)
        self._path, self._tell, self._stop = path, tell, stop
        self._members_change = process.founders is not None
        fields = store.load()
        self.promises = Promises(store, is_stored=any(map(is_promise, fields)))
        stored = STATES.decode(fields[ROW]) if ROW in fields else States(UNRECORDED_BIRTH)
        self._stored_birth = stored.birth
        self.birth = stored.birth if process.durable and not process.loses_disks else None
        """The birth that this node announces."""
        self.known = {Name(kind, number): birth for kind, number, birth in stored.met}
        """The births of the nodes that this node or a peer has met. Updated in place."""
        self._confirmed = {Name(kind, number) for kind, number in stored.confirmed}
        self._is_blank = self.birth is not None and ROW in fields and not self.promises.is_stored
        self._announced_births: dict[Name, int | None] = {}
        self.on_begin: Callable[[], None] = lambda: None
        """Called once the node has started, before it handles any message."""
        self._buffered: deque[tuple[Name, bytes]] | None = (
            deque(maxlen=MAX_BUFFERED_MESSAGES) if self._is_blank else None
        )

    @property
    def is_empty(self) -> bool:
        """Whether the node has never stored a promise."""
        return not self.promises.is_stored

    @property
    def accepts_rejoining(self) -> bool:
        """Whether a peer with an unknown birth may connect, so that it can rejoin."""
        return self._rejoin is not None

    @property
    def is_restored(self) -> bool:
        """Whether the node's data is confirmed, so that peers which know it by another birth may let it connect."""
        return bool(self._recovery.restored) and (self._has_changed_birth or self._is_confirmed())

    # Rejoining

    def change_birth(self, birth: int) -> None:
        """Give this node's state a new birth, and announce it. May raise `StorageError`."""
        self.birth = self._stored_birth = birth
        self._has_changed_birth, self._is_blank = True, False
        self._confirmed.discard(self._me)
        self._persist()
        self._tell(self.greeting())

    def confirm_birth(self, node: Name, birth: int) -> None:
        """Know `node` by `birth` only, or record that all members know this node by it. May raise `StorageError`."""
        if node != self._me:
            self._announced_births[node] = birth
        if node not in self._confirmed or self.known.get(node, birth) != birth:
            if node != self._me:
                self.known[node] = birth
            self._confirmed.add(node)
            self._persist()

    def confirm_founders(self, births: Mapping[Name, int]) -> None:
        """Record the births with which all members founded the cluster. May raise `StorageError`."""
        for node, birth in births.items():
            has_rejoined_since = node in self._confirmed and self.known.get(node, birth) > birth
            if node != self._me and not has_rejoined_since:
                self.known[node] = birth
        self._confirmed.update(births)
        self._persist()

    def forget_peers(self) -> None:
        """Forget the births of all other nodes. May raise `StorageError`."""
        if self.known:
            self.known.clear()
            self._confirmed &= {self._me}
            self._persist()

    # Messages and notes from peers

    def screen(self, received: Received) -> Received:
        """Wrap `received` to drop messages from peers whose state changed, and to buffer messages until `begin`."""

        def take(sender: Name, payload: bytes) -> None:
            if self._buffered is not None:
                self._buffered.append((sender, payload))
            elif self._admit_sender(sender):
                received(sender, payload)

        self._take = take
        return take

    def _admit_sender(self, sender: Name) -> bool:
        """Return whether a message from `sender` may be handled, recording the sender's birth if it is new."""
        if sender in self.known:
            return self.recognizes(sender)
        birth = self._announced_births.get(sender, UNRECORDED_BIRTH)
        return birth is None or self._record_births({sender: birth})

    def recognizes(self, peer: Name) -> bool:
        """Return False if `peer` has announced another state than the one that this node knows it by."""
        birth = self._announced_births.get(peer)
        return birth is None or birth == self.known.get(peer, birth)

    def greeting(self) -> bytes:
        """Return the note to send first on a new connection.

        A node that has made a promise lists itself as met, so that even peers that never handled one of its messages
        record it.
        """
        states = self._build_states(self.birth)
        if self.birth is not None and self.promises.is_stored:
            states = States(self.birth, (*states.met, (*self._me, self.birth)))
        return msgspec.msgpack.encode(states)

    def handle_note(self, peer: Name, states: States) -> None:
        """Learn the births that `peer` knows."""
        self._announced_births[peer] = states.birth
        reported = {Name(kind, number): birth for kind, number, birth in states.met}
        if reported.get(self._me, self.birth) != self.birth:
            self.handle_known_birth(peer, reported[self._me])
        # If a node is known by two births, it was wiped in between, and the earlier one counts.
        new_births = {node: birth for node, birth in reported.items() if birth < self.known.get(node, birth + 1)}
        if new_births := {node: birth for node, birth in new_births.items() if self._should_record(node)}:
            self._record_births(new_births)

    def handle_known_birth(self, peer: Name, met: int | None) -> None:
        """Handle a report that `peer` knows this node by a different state, whose birth is `met` if it was given.

        If this node's state is the older one and contains promises, the peer has met an impostor, and this node carries
        on.
        """
        if self.birth is None:
            return
        self.latest_own_birth = max(self.latest_own_birth, met or 0)
        if self._rejoin is not None or self._recovery.restored:
            # Every member has accepted a confirmed birth, so one that reports an earlier birth is out of date itself.
            is_lost = self._is_blank if met is None else met > self.birth or not self._is_confirmed()
        else:
            is_lost = self._is_blank or (met is not None and met < self.birth)
        if is_lost and self._rejoin is not None:
            self._is_blank = False
            self._rejoin(peer, met)
        elif is_lost:
            message = format_steps(
                f"{peer} knows {self._me} by a different state file than {self._path} (created "
                f"{format_timestamp(self.birth / 1e9)}).\n{self._me} stays out of elections, because it does not know "
                "how it voted.",
                f"Check that the disk is mounted and that no other process uses the name {self._me}.",
                "Bring the old state back (the original file, never a backup) and restart the node.",
                advise_on_lost_state(self._me, self._recovery),
            )
            self._stop(StateReplacedError(message))

    def _is_confirmed(self) -> bool:
        return self._me in self._confirmed

    def _should_record(self, node: Name) -> bool:
        """Return whether to record the birth of `node`.

        With dynamic membership, that applies to any other node, because its birth must be known by the time its vote
        counts here.
        """
        if node in self._confirmed:
            return False
        return node in self._peers or (self._members_change and node != self._me)

    def _record_births(self, births: Mapping[Name, int]) -> bool:
        """Record `births` and announce them. Return whether the write was queued."""
        self.known.update(births)
        try:
            self._persist()
        except StorageError as error:
            self._stop(error)
            return False
        self._tell(self.greeting())
        return True

    def _persist(self) -> None:
        confirmed = tuple((node.kind, node.number) for node in sorted(self._confirmed))
        states = msgspec.structs.replace(self._build_states(self._stored_birth), confirmed=confirmed)
        # A backup that is older than a confirmation must be recognized, so confirmations count as promises.
        marker = {CONFIRMATION_ROW: b""} if confirmed else {}
        self._store.store({ROW: msgspec.msgpack.encode(states), **marker})

    def _build_states(self, birth: int | None) -> States:
        return States(birth, tuple((node.kind, node.number, when) for node, when in sorted(self.known.items())))

    # Startup

    async def wait_for_recognition(self, asked: PeerProber) -> None:
        """Wait until the peers have had a chance to recognize this node, which then rejoins or is stopped.

        Return at once if the state is not empty. Messages that arrive in the meantime are buffered for `begin`.
        """
        if self._buffered is None:
            return
        with suppress(TimeoutError):
            async with asyncio.timeout(PEER_WAIT_SECONDS):
                while not all(map(asked.has_asked, self._peers)):
                    await asyncio.sleep(POLL_INTERVAL_SECONDS)

    def begin(self) -> None:
        """Handle the buffered messages. Call this once the node has started."""
        self.on_begin()
        buffered, self._buffered = self._buffered or (), None
        for sender, payload in buffered:
            with suppress(MalformedPayloadError):
                self._take(sender, payload)
