"""Keep a node that was removed from a cluster from ever founding or joining one under its name.

A founder with an empty disk cannot tell by itself that its cluster exists. If all founders have been replaced, they
would found a second one. Therefore:

- The members store and gossip the names that were removed, and tell a node with such a name in every handshake.
- They keep calling the last address of each removed founder, whose configuration may list no current member. A new
  founder puts off its first campaign until such a call would have arrived.
- A node that has been told stores that, and takes no further step.
"""

from __future__ import annotations

import contextlib
import logging
from collections.abc import Callable, Mapping
from typing import Final

import msgspec

from oneleader.runtime.configuration.settings import Settings
from oneleader.runtime.process import Name
from oneleader.runtime.rejoin.peer_registry import PeerRegistry, StateReplacedError
from oneleader.runtime.rejoin.rollback_detection import Ages
from oneleader.runtime.replica import Replica
from oneleader.runtime.storage import StorageError
from oneleader.runtime.transport.handshake import Refusal, is_from_namesake
from oneleader.runtime.transport.stats import Reason

log = logging.getLogger("oneleader")

ROW: Final = "departed members"
EXCLUSION_ROW: Final = "excluded because"
CALL_INTERVAL_SECONDS = 1.0
"""The time between two calls to a removed founder."""
FOUNDER_WAIT_SECONDS = 2 * CALL_INTERVAL_SECONDS


class Departures(msgspec.Struct, frozen=True, array_like=True, tag="departures"):
    """What the nodes store and gossip about those that leave, by number. The sets only grow."""

    requested: frozenset[int] = frozenset()
    """The nodes whose removal was requested while they were members."""
    removed: frozenset[int] = frozenset()
    """Those of them whose removal a quorum has acknowledged."""
    replacements: frozenset[tuple[int, int]] = frozenset()
    """The old and the new node of each replacement that was begun."""
    founder_addresses: frozenset[tuple[int, str]] = frozenset()
    """The last addresses of the founders that have left."""


class Exclusion(msgspec.Struct, frozen=True, array_like=True):
    """Why a state file must never be used in an election."""

    message: str
    is_removed: bool


DEPARTURES = msgspec.msgpack.Decoder(Departures)
EXCLUSION = msgspec.msgpack.Decoder(Exclusion)


class RemovedError(StateReplacedError):
    """This node was removed from its cluster."""


def find_exclusion(fields: Mapping[str, bytes]) -> StateReplacedError | None:
    """Return the error that keeps the node with these stored fields out of elections, if there is one."""
    if EXCLUSION_ROW not in fields:
        return None
    stored = EXCLUSION.decode(fields[EXCLUSION_ROW])
    return (RemovedError if stored.is_removed else StateReplacedError)(stored.message)


class Removals:
    """One node's knowledge of removals. `tell` sends a note to all peers, and `leave` stops calling them."""

    def __init__(
        self,
        settings: Settings,
        replica: Replica,
        registry: PeerRegistry,
        store: Ages,
        tell: Callable[[bytes], None],
        leave: Callable[[], None],
    ) -> None:
        self._settings, self._replica, self._registry, self._store = settings, replica, registry, store
        self._tell, self._leave = tell, leave
        fields = store.load()
        self.departures = DEPARTURES.decode(fields[ROW]) if ROW in fields else Departures()
        self._exclusion = find_exclusion(fields)

    @property
    def is_removed(self) -> bool:
        """Whether this node knows that it was removed."""
        return isinstance(self._exclusion, RemovedError)

    def begin(self) -> None:
        """Act on what an earlier run has stored. Call this before the node's first step."""
        if self._exclusion is not None:
            self._stop(self._exclusion)

    def greeting(self) -> bytes:
        """Return the note to send first on a new connection."""
        return msgspec.msgpack.encode(self.departures)

    def handle_note(self, text: bytes) -> None:
        """Handle a note from a peer, ignoring notes of other types."""
        try:
            news = DEPARTURES.decode(text)
        except (msgspec.MsgspecError, ValueError):
            return
        self.record(news)

    def record(self, news: Departures) -> None:
        """Merge `news` into the departures, store them, and pass them on."""
        pairs = zip(msgspec.structs.astuple(self.departures), msgspec.structs.astuple(news), strict=True)
        merged = Departures(*(old | new for old, new in pairs))
        if merged == self.departures:
            return
        self.departures = merged
        if self._settings.me.number in merged.removed:
            self._accept_removal()
        try:
            self._store.store({ROW: self.greeting()})
        except StorageError as problem:
            self._replica.stop(problem)
        self._tell(self.greeting())

    def handle_refusal(self, refusal: Refusal) -> None:
        """Handle a failed handshake, whichever side dialled."""
        me = self._settings.me
        if not refusal.by_peer or refusal.claimed is None or refusal.claimed.kind != me.kind:
            return
        # Releases before 0.5.0 only delete the address. A member calls a founder a stranger for no other reason.
        is_forgotten = refusal.reason is Reason.STRANGER and not is_from_namesake(refusal, me)
        if refusal.is_removed or (is_forgotten and me.number in self._settings.founders and self._registry.is_empty):
            self._accept_removal()

    def _accept_removal(self) -> None:
        me, config = self._settings.me, self._settings.config
        self.exclude(
            RemovedError(
                f"{me} was removed from the cluster {config.cluster}, and never takes part under this name again. Stop "
                "it. To use its host again, start a node with a new name and a new state file, and run `members add`."
            )
        )

    def exclude(self, reason: StateReplacedError) -> None:
        """Stop the node, also in all later runs, because the peers that know the reason may be gone by then."""
        if self.is_removed or type(reason) is type(self._exclusion):
            return
        self._exclusion = reason
        with contextlib.suppress(StorageError):  # The peers will report it again after a restart.
            self._store.store({EXCLUSION_ROW: msgspec.msgpack.encode(Exclusion(str(reason), self.is_removed))})
            self._store.set_outdated(Name(*self._settings.me))  # This keeps the node out after a rollback too.
        self._stop(reason)

    def _stop(self, reason: StateReplacedError) -> None:
        if self.is_removed:
            self._leave()
            if isinstance(self._replica.failure, StateReplacedError):  # Its advice to replace the node is outdated.
                log.critical("%s", reason)
                self._replica.failure = reason
        self._replica.stop(reason)
