"""Apply the rules of the lease layer to a running process, with its clock, disk and network.

The layer's messages are transport notes.
"""

from collections import Counter
from collections.abc import Callable, Iterable
from dataclasses import dataclass
from functools import partial
from random import Random
from typing import Final, assert_never

import msgspec
from msgspec.structs import replace

from oneleader.runtime.base.clock import Call, Clock
from oneleader.runtime.configuration.lease_terms import MAX_PROMISE_SECONDS, LeaseTerms
from oneleader.runtime.persistence.storage import DurableStore, StorageError
from oneleader.runtime.persistence.write_queue import NO_PENDING_WRITES, WriteBarrier
from oneleader.runtime.protocol.notes import Ask, Extension, Grant, Inquiry, LeaseNote, Release, SessionId
from oneleader.runtime.replica.lease import machine
from oneleader.runtime.replica.lease.confirmation import NEVER
from oneleader.runtime.replica.lease.machine import Grantor, Session

ROW: Final = "lease promise"
"""The name of the stored field. It cannot clash with a protocol field, because those contain no spaces."""
MAX_EXTENSION_SECONDS: Final = 5.0
"""For how long after its session a block keeps the successor waiting. A block that hangs must not stop the cluster."""
EXTENSIONS_PER_LEASE: Final = 4


class StoredPromise(msgspec.Struct, frozen=True, array_like=True):
    """What a node stores of its promise. `holder` and `seconds_left` are set only while the node is closed."""

    longest: float = 0.0
    holder: SessionId | None = None
    seconds_left: float | None = None
    abandoned: tuple[SessionId, ...] = ()
    """The sessions whose blocks outlived the node. A later run cannot see them end, so it never releases them."""
    assures: bool = False
    """Whether a program may have received an assurance since the node was last closed."""


STORED = msgspec.msgpack.Decoder(StoredPromise)
_encode = msgspec.msgpack.Encoder().encode


@dataclass(frozen=True)
class LeaseWorld:
    """The environment of the lease layer.

    Attributes:
        terms: The terms under which the node acts. None if it grants to others, but acts without grants.
        store: Where the promise is stored.
        send: Sends a note to the node with a number, followed by a protocol message unless that is empty.
        birth: Returns the birth of the node's state file.
        send_at_once: Sends a note without waiting for pending writes. By default, `send` is used.
        assures: Whether any run may give assurances without a call to `expect_assurances`.
    """

    terms: LeaseTerms | None
    store: DurableStore
    send: Callable[[int, bytes, bytes], None]
    birth: Callable[[], int] = int
    send_at_once: Callable[[int, bytes], None] | None = None
    assures: bool = False


@dataclass(frozen=True)
class LeaseOwner:
    """The process that a lease layer belongs to.

    Attributes:
        read_clock: Returns the time on which leases are measured, which includes system suspend. Promises are measured
            on the loop's clock, where a suspend only makes them longer.
        list_nodes: Returns the numbers of all nodes.
        is_quorum: Returns whether some nodes are a quorum at present.
        renewed: Called when a grant has lengthened the lease.
        stop: Stops the process permanently after a failed write.
        writes: The writes that are not on disk yet.
    """

    me: int
    loop: Clock
    random: Random
    read_clock: Callable[[], float]
    list_nodes: Callable[[], Iterable[int]]
    is_quorum: Callable[[frozenset[int]], bool]
    renewed: Callable[[], None]
    stop: Callable[[Exception], None]
    writes: WriteBarrier = NO_PENDING_WRITES


class LeaseLayer:
    """One node's part in the lease layer, both as a grantor and as a leader."""

    def __init__(self, world: LeaseWorld, owner: LeaseOwner) -> None:
        self.terms = world.terms
        self.until = NEVER
        """When the lease of the current session ends, on the clock of `LeaseOwner.read_clock`."""
        self._world, self._owner = world, owner
        fields = world.store.load()
        self._stored = stored = STORED.decode(fields[ROW]) if ROW in fields else StoredPromise()
        if stored.seconds_left is None:
            self._grantor = machine.restart(stored.longest, owner.loop.time())
        else:
            self._grantor = machine.resume(stored.longest, stored.holder, stored.seconds_left, owner.loop.time())
        self._assured_until = owner.loop.time() + self._bound_earlier_assurances()
        self._session: Session | None = None
        self._running_blocks: Counter[SessionId] = Counter()
        self._asks: dict[int, Ask] = {}
        """The latest ask of each node."""
        self._wake_call: Call | None = None
        self._is_closed = self._has_disk_failed = False
        self._has_granted = False
        """Whether the running promise was made since the node last started or lost its state."""

    def _bound_earlier_assurances(self) -> float:
        """Return the seconds for which an assurance of an earlier run can last. That run may have had longer timers."""
        if not (self._world.assures or self._stored.assures) or self.terms is None:
            return 0.0
        return self.terms.lease if self._stored.longest == self.terms.promise else self._stored.longest

    def expect_assurances(self) -> bool:
        """Make a run after a crash wait out this run's assurances. Return whether that needs a write."""
        if self._world.assures or self._stored.assures or self.terms is None or self._is_closed:
            return False
        return self._store(replace(self._stored, assures=True))

    def start(self) -> None:
        """Update the stored promise now, so that the first grant does not wait for the disk."""
        own = 0.0 if self.terms is None else self.terms.promise
        self._commit(machine.configure(self._grantor, own, self._owner.loop.time()))

    def close(self, *, saves_promise: bool = False) -> None:
        """Stop permanently. With `saves_promise`, the node need not wait for a whole promise when it starts again."""
        if self._is_closed:
            return
        self._is_closed = True
        if self._wake_call is not None:
            self._wake_call.cancel()
        grantor = self._grantor
        if saves_promise and grantor.longest:
            seconds_left = max(0.0, grantor.until - self._owner.loop.time())
            abandoned = tuple(+self._running_blocks) or self._stored.abandoned
            self._store(StoredPromise(grantor.longest, grantor.holder, seconds_left, abandoned))

    def forget_promise(self, longest: float, since: float) -> None:
        """Grant nothing until `longest` seconds after `since`, when the node found that it had lost its state."""
        self._asks.clear()
        self._has_granted = False
        unknown = machine.restart(max(longest, self._grantor.longest), since)
        self._commit(replace(unknown, until=max(unknown.until, self._grantor.until)))

    def handle_note(self, sender: int, note: LeaseNote) -> None:
        """Handle a note from the node `sender`, which may be this one."""
        match note:
            case Ask():
                if 0 < note.duration <= MAX_PROMISE_SECONDS:
                    self._asks[sender] = note
            case Grant():
                self._count(sender, note)
            case Release(session):
                self._grantor = machine.release(self._grantor, session, self._owner.loop.time())
                self._grant_waiting()
            case Extension(session):
                self._grantor = machine.extend(self._grantor, session, self._owner.loop.time())
            case Inquiry() if self._owner.loop.time() < self._assured_until:
                self._owner.loop.call_at(self._assured_until + 1e-6, self.handle_note, sender, note)
            case Inquiry(session):
                is_own = (session.owner, session.birth) == (self._owner.me, self._world.birth())
                has_ended = machine.may_release(session, self._session, self._running_blocks)
                if is_own and has_ended and session not in self._stored.abandoned:
                    self._send(sender, Release(session))
            case _:
                assert_never(note)

    def _send(self, to: int, note: LeaseNote) -> None:
        if self._is_closed:
            return
        # Only a grant relies on the disk. The other notes report on blocks, which end no sooner if the disk is slow.
        is_grant = isinstance(note, Grant)
        if to == self._owner.me and is_grant:
            self._owner.writes.run_after_writes(partial(self.handle_note, to, note), may_be_lost=True)
        elif to == self._owner.me:
            self.handle_note(to, note)
        elif not is_grant and self._world.send_at_once is not None:
            self._world.send_at_once(to, _encode(note))
        else:
            self._world.send(to, _encode(note), b"")

    def _broadcast(self, note: LeaseNote) -> None:
        for node in sorted({self._owner.me, *self._owner.list_nodes()}):
            self._send(node, note)

    # The leader

    def begin_session(self, token: int) -> None:
        """Begin a session, because the spec has made the node the leader or has given it a new token."""
        self.end_session()
        if self.terms is not None:
            session_id = SessionId(self._owner.me, self._world.birth(), self._owner.random.getrandbits(62))
            self._session = Session(session_id, token, self.terms)

    def end_session(self) -> None:
        """End the current session, if there is one, and release it as soon as none of its blocks is running."""
        session, self._session, self.until = self._session, None, NEVER
        if session is None:
            return
        if machine.may_release(session.id, None, self._running_blocks):
            self._broadcast(Release(session.id))
        else:
            self._extend_while_running(session, self._owner.loop.time() + MAX_EXTENSION_SECONDS)

    def _extend_while_running(self, session: Session, deadline: float) -> None:
        now = self._owner.loop.time()
        if self._running_blocks[session.id] and now < deadline and not self._is_closed:
            self._broadcast(Extension(session.id))
            interval = session.terms.lease / EXTENSIONS_PER_LEASE
            self._owner.loop.call_at(now + interval, self._extend_while_running, session, deadline)

    def begin_block(self) -> Callable[[], None]:
        """Record that a leadership block of the current session starts, and return the function to call at its end."""
        if self._session is None:
            return lambda: None
        session_id = self._session.id
        self._running_blocks[session_id] += 1

        def end_block() -> None:
            self._running_blocks -= Counter((session_id,))
            if machine.may_release(session_id, self._session, self._running_blocks):
                self._broadcast(Release(session_id))

        return end_block

    def ask_self(self) -> None:
        """Ask for the leader's own grant."""
        if self._session is not None:
            self._grantor = machine.acknowledge(self._grantor, machine.ask(self._session, self._owner.read_clock()))
            self._grant_waiting()

    def send_with_ask(self, to: int, letter: int, payload: bytes) -> bool:
        """Send a leader's message together with an ask. Return False, and send nothing, if there is no session."""
        if self._session is None:
            return False
        ask = replace(machine.ask(self._session, self._owner.read_clock()), letter=letter)
        self._world.send(to, _encode(ask), payload)
        return True

    def recount(self) -> None:
        """Compute the lease again, because the leader's quorums may have changed."""
        if self._session is not None:
            self.until = machine.find_lease_end(self._session, self._owner.is_quorum)

    def is_leased_by(self, is_quorum: Callable[[frozenset[int]], bool]) -> bool:
        """Return whether the current session holds a lease from a quorum in the sense of `is_quorum`."""
        return self._session is not None and self._owner.read_clock() < machine.find_lease_end(self._session, is_quorum)

    def _count(self, grantor: int, answer: Grant) -> None:
        if self._session is not None:
            self._session, before = machine.count(self._session, grantor, answer), self.until
            self.recount()
            if self.until > before:
                self._owner.renewed()

    # The grantor

    def send_with_grant(self, to: int, letter: int, payload: bytes, lowest_token: int = 0) -> bool:
        """Send the acknowledgement of a leader's message together with a grant.

        Return False, and send nothing, if the message came without an ask or the grant has to wait. The reply to a
        token below `lowest_token` is a refusal, and gets no grant either.
        """
        ask = self._asks.get(to)
        if ask is None or ask.letter != letter or ask.token < lowest_token:
            return False
        self._grantor = machine.acknowledge(self._grantor, ask)
        if self._grantor.waiting is not ask or (answer := self._take_grant()) is None:
            self._grant_waiting()
            return False
        self._world.send(to, _encode(answer), payload)
        return True

    def measure_grant_delay(self) -> float:
        """Return the seconds for which a promise that the current leader may not hold keeps the node from granting."""
        if self._has_granted and self._grantor.waiting is None:
            return 0.0
        return max(0.0, self._grantor.until - self._owner.loop.time())

    def inquire(self) -> None:
        """Ask the holder of a running promise whether its session has ended."""
        holder = self._grantor.holder
        if holder is not None and self._owner.loop.time() < self._grantor.until:
            self._send(holder.owner, Inquiry(holder))

    def _grant_waiting(self) -> None:
        """Grant the waiting ask now, or arrange to do so when the running promise ends."""
        if self._wake_call is not None:
            self._wake_call.cancel()
            self._wake_call = None
        if (answer := self._take_grant()) is not None:
            self._send(answer.session.owner, answer)
        elif self._grantor.waiting is not None and self._may_grant():
            self._wake_call = self._owner.loop.call_at(self._grantor.until + 1e-6, self._grant_waiting)
            self.inquire()

    def _may_grant(self) -> bool:
        return not self._is_closed and not self._has_disk_failed

    def _take_grant(self) -> Grant | None:
        """Make the promise that the waiting ask needs, if possible, and return the grant to send."""
        if not self._may_grant():
            return None
        now = self._owner.loop.time()
        grantor, answer = machine.grant(self._grantor, now)
        if answer is None:
            return None
        self._has_granted = True
        needed = max(answer.duration, 0.0 if self.terms is None else self.terms.promise)
        return answer if self._commit(machine.configure(grantor, needed, now)) else None

    def _commit(self, grantor: Grantor) -> bool:
        """Store the bound of a state, and adopt the state. Return False if the disk has failed."""
        if not self._store(replace(self._stored, longest=grantor.longest, holder=None, seconds_left=None)):
            return False
        self._grantor = grantor
        return True

    def _store(self, promise: StoredPromise) -> bool:
        if promise != self._stored:
            try:
                self._world.store.store({ROW: _encode(promise)})
            except StorageError as error:
                self._has_disk_failed = True
                self._owner.stop(error)
                return False
            self._stored = promise
        return True
