"""Detect a state file that was replaced by an older copy, and has therefore forgotten promises.

The *age* of a state is the number of times that the protocol or the lease layer has written to it. A node announces
each write before it sends any message that results from it, along with the age at which it opened its state. A peer
that saw a greater age in an earlier run drops the node's messages and tells it so. The node then records this in its
state, and rejoins or stays out of elections.

An old copy can reach any age without a peer, because inputs write to it. A state therefore also has a *history*, which
says which run made each write. A copy that attributes the last write that a peer saw to another run has diverged.
An old file has no history, so only the ages are compared then.

A node persists the ages of its peers with its next write and when it is closed, so elections need no extra disk write.
A rollback goes undetected if no running peer both heard of the missing writes and still remembers them.
"""

from collections.abc import Callable, Mapping
from contextlib import suppress
from typing import Final, assert_never

import msgspec

from oneleader.runtime.cluster.rejoin.peer_registry import CONFIRMATION_ROW, StateReplacedError, is_promise
from oneleader.runtime.persistence.recovery_advice import Recovery, advise_on_lost_state, format_steps
from oneleader.runtime.persistence.storage import DurableStore, StorageError
from oneleader.runtime.protocol.notes import Age, History, RollbackNote
from oneleader.runtime.protocol.process import Name
from oneleader.runtime.replica.lease import layer

ROW: Final = "ages of states"
"""The name of the stored field. It cannot clash with a protocol field, because those contain no spaces."""
MAX_HISTORY_RUNS: Final = 32


class StoredAges(msgspec.Struct, frozen=True, array_like=True):
    """The stored record of a node's own age, its peers' ages, and the peer that detected a rollback, if any."""

    age: int = 0
    heard: tuple[tuple[Name, Age], ...] = ()
    found_by: Name | None = None
    history: History = ()


KEPT = msgspec.msgpack.Decoder(StoredAges)


class Ages:
    """A `DurableStore` wrapper that counts writes and detects rollbacks.

    `path` is the node's state file. `birth` returns the birth of the state, or None if losing the state is harmless.
    `tell` sends a note to all peers. `stop` takes the node out of elections permanently, and receives the reason. If
    the node can `rejoin`, that is called instead, with the peer that detected the rollback. `known_birth` returns the
    birth by which the node knows a peer. `get_open_write` returns the store's `WriteQueue.open_write`.
    """

    def __init__(
        self,
        store: DurableStore,
        me: Name,
        path: str,
        run: int,
        birth: Callable[[], int | None],
        tell: Callable[[bytes], None],
        stop: Callable[[Exception], None],
        rejoin: Callable[[Name], None] | None = None,
        known_birth: Callable[[Name], int | None] = lambda _: None,
        recovery: Recovery = Recovery(),
        get_open_write: Callable[[], object | None] = lambda: None,
    ) -> None:
        self._get_open_write = get_open_write
        self._counted: tuple[object, int | None] | None = None
        """The last write that raised the age, and the birth with which it was announced."""
        self._recovery = recovery
        self._rejoin, self._known_birth = rejoin, known_birth
        self._store, self._me, self._path, self._run = store, me, path, run
        self._birth, self._tell, self._stop = birth, tell, stop
        self.load, self.close = store.load, store.close
        fields = store.load()
        self._record = KEPT.decode(fields[ROW]) if ROW in fields else StoredAges()
        self._age_at_open = self._record.age
        self._peer_ages = dict(self._record.heard)
        self._rolled_back: dict[Name, RollbackNote] = {}

    def store(self, changed: Mapping[str, bytes]) -> None:
        """Implement `DurableStore.store`. A write of a promise increments the age and announces it."""
        is_counted = (write := self._get_open_write()) is not None and self._counted == (write, self._birth())
        if (
            is_counted
            or self._birth() is None
            or not any(is_promise(name) or name in (layer.ROW, CONFIRMATION_ROW) for name in changed)
        ):
            self._store.store(changed)
            return
        self._persist(changed, self._record.age + 1, self._record.found_by)
        self._counted = self._get_open_write(), self._birth()
        for note in self.greetings():
            self._tell(note)

    @property
    def found_by(self) -> Name | None:
        """The node that found the state to be out of date, which may be this one, or None if it is up to date."""
        return self._record.found_by

    def set_outdated(self, found_by: Name | None) -> None:
        """Record that the state is out of date, or with None, that it no longer is. May raise `StorageError`."""
        if found_by != self._record.found_by:
            self._persist({}, self._record.age, found_by)

    def remember(self) -> None:
        """Persist the peers' ages if they changed since the last write, ignoring disk failures."""
        if tuple(self._peer_ages.items()) != self._record.heard:
            with suppress(StorageError):
                self._persist({}, self._record.age, self._record.found_by)

    def _persist(self, changed: Mapping[str, bytes], age: int, found_by: Name | None) -> None:
        history = self._record.history
        if age > self._record.age == self._age_at_open:
            history = (*history, (self._run, self._age_at_open))[-MAX_HISTORY_RUNS:]
        record = StoredAges(age, tuple(self._peer_ages.items()), found_by, history)
        self._store.store({**changed, ROW: msgspec.msgpack.encode(record)})
        self._record = record

    def greetings(self) -> tuple[bytes, ...]:
        """Return the notes to send to a peer before any message."""
        birth = self._birth()
        own = (
            () if birth is None else (Age(birth, self._run, self._age_at_open, self._record.age, self._record.history),)
        )
        return tuple(map(msgspec.msgpack.encode, (*own, *self._rolled_back.values())))

    def is_older(self, peer: Name) -> bool:
        """Return whether `peer` is running with an older copy of its state."""
        return peer in self._rolled_back

    def handle_note(self, peer: Name, note: Age | RollbackNote) -> None:
        """Compare the age of a state with what was known of it."""
        match note:
            case Age():
                self._check_peer_age(peer, note)
            case RollbackNote(of, birth):
                # A removed node marks its own state, but must still learn that it cannot return with it.
                is_news = self.found_by is None or (self.found_by == self._me and self._rejoin is None)
                is_old = note.applies_to(self._age_at_open, self._record.history)
                if (of, birth) == (self._me, self._birth()) and is_old and is_news:
                    with suppress(StorageError):  # the peer will report it again after a restart
                        self._persist({}, self._record.age, peer)
                    self._rejoin_or_stop(peer)
            case _:
                assert_never(note)

    def _check_peer_age(self, peer: Name, age: Age) -> None:
        previous = self._peer_ages.get(peer, age)
        report = RollbackNote(peer, age.birth, previous.now, previous.find_last_writer())
        if previous.birth == age.birth and previous.run != age.run and report.applies_to(age.opened, age.history):
            if peer not in self._rolled_back:
                self._rolled_back[peer] = report
                self._tell(msgspec.msgpack.encode(report))
            return
        self._rolled_back.pop(peer, None)
        # Of two births, the earlier one counts, unless the peer has rejoined.
        known = self._known_birth(peer)
        if age.now and (age.birth <= previous.birth if known is None else age.birth == known):
            self._peer_ages[peer] = msgspec.structs.replace(age, history=age.history[-1:])

    def begin(self) -> None:
        """Act on a rollback that was detected in an earlier run. Call this before the node's first step."""
        if self._record.found_by is not None:
            self._rejoin_or_stop(self._record.found_by)

    def _rejoin_or_stop(self, found_by: Name) -> None:
        if self._rejoin is not None:
            self._rejoin(found_by)
        else:
            self._stop(_describe_outdated(found_by, self._me, self._path, self._recovery))


def measure_age(fields: Mapping[str, bytes]) -> int:
    """Return the age of the state with these stored fields."""
    return KEPT.decode(fields[ROW]).age if ROW in fields else 0


def is_outdated(fields: Mapping[str, bytes]) -> bool:
    """Return whether these stored fields are known to have replaced a later state."""
    return ROW in fields and KEPT.decode(fields[ROW]).found_by is not None


def mark_outdated(me: Name) -> dict[str, bytes]:
    """Return the fields that make a new state file rejoin, even if no peer remembers the node."""
    return {ROW: msgspec.msgpack.encode(StoredAges(found_by=me))}


def find_outdated(fields: Mapping[str, bytes], me: Name, path: str, recovery: Recovery) -> StateReplacedError | None:
    """Return the error that keeps a node out if a peer has identified its state as an older copy."""
    found_by = KEPT.decode(fields[ROW]).found_by if ROW in fields else None
    return None if found_by is None else _describe_outdated(found_by, me, path, recovery)


def _describe_outdated(found_by: Name, me: Name, path: str, recovery: Recovery) -> StateReplacedError:
    if found_by == me and recovery.restored:
        problem = f"{me} was stopped before it had rejoined, and stays out of elections until you confirm again."
        return StateReplacedError(f"{problem}\n{advise_on_lost_state(me, recovery)}")
    return StateReplacedError(
        format_steps(
            f"{found_by} has seen a newer state of {me} than {path}: this is an older copy, or the disk lost "
            f"writes.\n{me} stays out of elections, because it does not know how it voted.",
            "If the file that the node last wrote still exists, put it back and restart the node.",
            advise_on_lost_state(me, recovery),
        )
    )
