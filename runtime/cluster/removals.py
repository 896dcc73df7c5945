"""Keep a node that was removed from a cluster from founding or joining one, until it is added again.

A founder with an empty disk cannot tell by itself that its cluster exists. If all founders have been replaced, they
would found a second one. Therefore:

- The members store and gossip the names that were removed, and tell a node with such a name in every handshake.
- They keep calling the last address of each removed founder, whose configuration may list no current member. A new
  founder puts off its first campaign until such a call would have arrived.
- A node that has been told stores that, and takes no further step.

A removed node that has kept its state has forgotten no promise, so it may return. Its *generation* orders the news
about it: it is 0 until the first return, odd after each return, and even after each later removal.
"""

import contextlib
import logging
from collections.abc import Callable, Mapping
from typing import Final

import msgspec

from oneleader.runtime.cluster.rejoin.peer_registry import PeerRegistry, StateReplacedError
from oneleader.runtime.cluster.rejoin.rollback_detection import Ages
from oneleader.runtime.configuration.settings import Settings
from oneleader.runtime.persistence.storage import DELETED, StorageError
from oneleader.runtime.protocol.notes import Departures
from oneleader.runtime.protocol.process import Name
from oneleader.runtime.replica.replica import Replica
from oneleader.runtime.transport.handshake import Refusal, is_from_namesake
from oneleader.runtime.transport.stats import Reason

log = logging.getLogger("oneleader")

ROW: Final = "departed members"
EXCLUSION_ROW: Final = "excluded because"
CALL_INTERVAL_SECONDS = 1.0
"""The time between two calls to a removed founder."""
FOUNDER_WAIT_SECONDS = 2 * CALL_INTERVAL_SECONDS


class Exclusion(msgspec.Struct, frozen=True, array_like=True):
    """Why a state file must not be used in an election."""

    message: str
    is_removed: bool


DEPARTURES = msgspec.msgpack.Decoder(Departures)
EXCLUSION = msgspec.msgpack.Decoder(Exclusion)


class RemovedError(StateReplacedError):
    """This node was removed from its cluster."""


def find_exclusion(fields: Mapping[str, bytes]) -> StateReplacedError | None:
    """Return the error that keeps the node with these stored fields out of elections, if there is one."""
    if fields.get(EXCLUSION_ROW, DELETED) == DELETED:
        return None
    stored = EXCLUSION.decode(fields[EXCLUSION_ROW])
    return (RemovedError if stored.is_removed else StateReplacedError)(stored.message)


class Removals:
    """One node's knowledge of removals. `tell` sends a note to all peers, and `dial` starts or stops calling them."""

    def __init__(
        self,
        settings: Settings,
        replica: Replica,
        registry: PeerRegistry,
        store: Ages,
        tell: Callable[[bytes], None],
        dial: Callable[[bool], None],
    ) -> None:
        self._settings, self._replica, self._registry, self._store = settings, replica, registry, store
        self._tell, self._dial = tell, dial
        fields = store.load()
        self.departures = DEPARTURES.decode(fields[ROW]) if ROW in fields else Departures()
        self._exclusion = find_exclusion(fields)

    @property
    def is_removed(self) -> bool:
        """Whether this node knows that it was removed."""
        return isinstance(self._exclusion, RemovedError)

    def list_refused(self) -> dict[int, int]:
        """Return the generation of each node to tell of its removal. A removed node's own knowledge is out of date."""
        numbers = () if self.is_removed else self.departures.removed
        return {number: self.departures.find_generation(number) for number in numbers}

    def knows_state_of(self, node: Name) -> bool:
        """Return whether a handshake can tell the state file that `node` had from any other."""
        return node in self._registry.known

    def is_rolled_back(self, node: Name) -> bool:
        """Return whether `node` is running with an older copy of its state."""
        return self._store.is_older(node)

    def advance_generation(self, number: int, *, returns: bool) -> None:
        """Record the return of a removed node, or the removal of one that had returned. Ignore any other node."""
        generation = self.departures.find_generation(number)
        if number in self.departures.removed if returns else generation % 2:
            self.record(Departures(generations=frozenset({(number, generation + 1)})))

    def begin(self) -> None:
        """Act on what an earlier run has stored. Call this before the node's first step."""
        if self._exclusion is not None:
            self._stop(self._exclusion)

    def greeting(self) -> bytes:
        """Return the note to send first on a new connection."""
        return msgspec.msgpack.encode(self.departures)

    def record(self, news: Departures) -> None:
        """Merge `news` into the departures, store them, and pass them on."""
        before, number = self.departures, self._settings.me.number
        self.departures = merged = before.merge(news)
        if merged == before:
            return
        try:
            if number in merged.removed:
                self._accept_removal()
            elif merged.find_generation(number) > before.find_generation(number):
                self._accept_return()
            self._store.store({ROW: self.greeting()})
        except StorageError as problem:
            self._replica.stop(problem)
        self._tell(self.greeting())

    def handle_refusal(self, refusal: Refusal) -> None:
        """Handle a failed handshake, whichever side dialled."""
        me = self._settings.me
        if not refusal.by_peer or refusal.claimed is None or refusal.claimed.kind != me.kind:
            return
        if refusal.generation < self.departures.find_generation(me.number):  # The peer has missed a return.
            return
        # A state file may record a removal only by lacking the address. Nothing else makes a founder a stranger.
        is_forgotten = refusal.reason is Reason.STRANGER and not is_from_namesake(refusal, me)
        if refusal.is_removed or (is_forgotten and me.number in self._settings.founders and self._registry.is_empty):
            self._accept_removal()

    def _accept_removal(self) -> None:
        me, config = self._settings.me, self._settings.config
        self.exclude(
            RemovedError(
                f"{me} was removed from the cluster {config.cluster}. Stop it, or run `members add` on a member's "
                "host. Without the state file that it had as a member, it can join only under a new name."
            )
        )

    def _accept_return(self) -> None:
        """Take part again, unless a peer has found the state to be an older copy. May raise `StorageError`."""
        if self._replica.is_excluded and self._store.found_by in (None, self._settings.me):
            log.warning("%s is being added to the cluster again", self._settings.me)
            self._store.set_outdated(None)
            self._store.store({EXCLUSION_ROW: DELETED})
            self._exclusion = None
            self._dial(True)
            self._replica.readmit()

    def exclude(self, reason: StateReplacedError) -> None:
        """Stop the node, also in all later runs, because the peers that know the reason may be gone by then."""
        if self.is_removed or type(reason) is type(self._exclusion):
            return
        self._exclusion = reason
        with contextlib.suppress(StorageError):  # The peers will report it again after a restart.
            self._store.store({EXCLUSION_ROW: msgspec.msgpack.encode(Exclusion(str(reason), self.is_removed))})
            # This keeps the node out after a rollback too.
            self._store.set_outdated(self._store.found_by or Name(*self._settings.me))
        self._stop(reason)

    def _stop(self, reason: StateReplacedError) -> None:
        if self.is_removed:
            self._dial(False)
            if isinstance(self._replica.failure, StateReplacedError):  # Its advice to replace the node is outdated.
                log.critical("%s", reason)
                self._replica.failure = reason
            self._replica.exclude(reason)
        else:
            self._replica.stop(reason)
