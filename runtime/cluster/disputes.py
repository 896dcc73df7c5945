"""Decide whether a failed handshake shows that this node might form a second cluster beside an existing one.

Nodes that refuse each other cannot tell each other who leads, and quorums of different member lists need not intersect.
One side therefore has to stay out of elections, and that is the younger one:

- A node with an empty state stays out if a listed member refuses it, because that member may hold the cluster's state.
- A node that has state stays out if a listed member that it has never met has other members and an older state.
  This happens if it founded a cluster while that member was unreachable.
- Any node stays out while it is dialled by a node that remembers another state at its address, or that is older and
  has never met it, if that node's other members can be a majority. A node with a much shorter list dials none of them.

A refusal that concerns the members is stored, and counts until that member is connected. The member would otherwise
only have to be down for a moment, as in a rolling restart, for the others to start again at token 1.
"""

from collections.abc import Callable
from typing import Final

import msgspec

from oneleader.runtime.cluster.rejoin.peer_registry import UNRECORDED_BIRTH, PeerRegistry
from oneleader.runtime.configuration.settings import Settings
from oneleader.runtime.persistence.storage import DurableStore
from oneleader.runtime.protocol.process import Name
from oneleader.runtime.transport.dialling import describe_refusal
from oneleader.runtime.transport.handshake import Refusal, Rival
from oneleader.runtime.transport.stats import Reason

ROW: Final = "refused by"
"""The name of the stored field. It cannot clash with a protocol field, because those contain no spaces."""
STORED = msgspec.msgpack.Decoder(tuple[tuple[Name, str], ...])
ABOUT_MEMBERS: Final = frozenset({Reason.CLUSTER, Reason.MEMBERS, Reason.STRANGER})
INCOMPATIBLE: Final = frozenset(
    {Reason.VERSION, Reason.PROTOCOL, Reason.SPEC, Reason.ADDRESSEE, Reason.CERTIFICATE, Reason.TLS, Reason.OTHER}
)
"""The other reasons which show that a node is running. A proxy in front of a stopped node causes none of them."""
CALLER_SECONDS = 5.0
"""How long a refused incoming connection counts. A running node dials again well within this time."""
FIX_MEMBERS: Final = (
    "Give all nodes the `cluster`, [members] and [given] with which the cluster was created, and move away any state "
    "file that was created with other ones. To change the number of nodes, follow "
    '"Change the number of nodes" in the manual'
)
FIX_FOUNDERS: Final = (
    "Give all nodes the `cluster` and `founders` with which the cluster was created, and add nodes with `members add`"
)


class Disputes:
    """The refusals that keep one node out of elections. Methods that record something may raise `StorageError`.

    `voters` are the peers that this node would found a cluster with. `get_refusal` returns how the last attempt to
    reach a peer ended, and `clock` returns the monotonic time.
    """

    def __init__(
        self,
        settings: Settings,
        voters: Callable[[], tuple[Name, ...]],
        registry: PeerRegistry,
        store: DurableStore,
        get_refusal: Callable[[Name], Refusal | None],
        clock: Callable[[], float],
    ) -> None:
        self._settings, self._voters, self._registry, self._store = settings, voters, registry, store
        self._get_refusal, self._clock = get_refusal, clock
        self._size = len(settings.founders) or sum(settings.sizes.values())
        fields = store.load()
        self._refusals = dict(STORED.decode(fields[ROW])) if ROW in fields else {}
        self._caller: tuple[float, str] | None = None
        """Until when a refused incoming connection counts, and the detail of its refusal."""

    @property
    def _is_empty(self) -> bool:
        return not self._registry.promises.is_stored

    def record_refusal(self, dialled: Name | None, refusal: Refusal) -> None:
        """Record a failed handshake with the peer that this node `dialled`, or with None, on an incoming connection."""
        if dialled is None:
            if not refusal.by_peer and refusal.rival is not None and self._has_replaced_member(refusal.rival):
                self._caller = self._clock() + CALLER_SECONDS, refusal.detail
        elif dialled in self._voters() and dialled not in self._refusals and self._must_yield(dialled, refusal):
            self._refusals[dialled] = describe_refusal(refusal)
            self._persist()

    def _must_yield(self, peer: Name, refusal: Refusal) -> bool:
        rival = refusal.rival
        # A node with equally many members knows every name but its own. An old DNS record has led this node to itself.
        is_itself = refusal.reason is Reason.STRANGER and rival is not None and rival.size == self._size
        if refusal.reason not in ABOUT_MEMBERS or is_itself:
            return False
        if self._is_empty:
            return True
        # A state cannot change its members, so a foreign node is answering at the address of a peer that is known.
        return rival is not None and peer not in self._registry.known and self._is_older(rival)

    def _is_older(self, rival: Rival) -> bool:
        return rival.birth is not None and rival.birth <= (self._registry.birth or UNRECORDED_BIRTH)

    def _has_replaced_member(self, caller: Rival) -> bool:
        can_elect_alone = 2 * self._size < caller.size if caller.size else not self._settings.peers
        has_precedence = self._is_older(caller) if caller.met is None else caller.met != self._registry.birth
        return can_elect_alone and has_precedence

    def record_connection(self, peer: Name) -> None:
        """Record that a handshake with `peer` has succeeded."""
        if self._refusals.pop(peer, None) is not None:
            self._persist()

    def _persist(self) -> None:
        self._store.store({ROW: msgspec.msgpack.encode(tuple(self._refusals.items()))})

    def explain(self) -> str | None:
        """Return why the node has to stay out and what to do, as a clause that follows "because", or None."""
        fix = FIX_FOUNDERS if self._settings.founders else FIX_MEMBERS
        for peer in self._voters():
            if peer in self._refusals:
                return (
                    f"it could form a second cluster until {peer} accepts it: {self._refusals[peer]}. {fix}. If "
                    f"{peer} was misconfigured, correct it and start it"
                )
            if not self._is_empty:
                continue
            if (refusal := self._get_refusal(peer)) is not None and refusal.reason in INCOMPATIBLE:
                return (
                    f"its state is empty, and {peer} may hold the cluster's state: {describe_refusal(refusal)}. "
                    f"Correct the configuration, the package or the certificates of the node that is wrong"
                )
        if self._caller is not None and self._clock() < self._caller[0]:
            return (
                "a node of a larger cluster is older, or remembers another state at this address "
                f"({self._caller[1]}). {fix}. If you have done so, stop the nodes that are no longer members"
            )
        return None
