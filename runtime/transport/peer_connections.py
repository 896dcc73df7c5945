"""Keep the current connection to and from each peer, and know which of them work."""

import math
from collections.abc import Callable

from oneleader.runtime.protocol.process import Name
from oneleader.runtime.transport.connection import Connection
from oneleader.runtime.transport.link_checks import encode_ping

NEWS_SECONDS = 2.0
"""The time within which the other nodes notice and report a peer's death, once this node has noticed it."""


class PeerConnections:
    """The established connections of one node."""

    def __init__(self, clock: Callable[[], float]) -> None:
        self._clock = clock
        self.incoming: dict[Name, Connection] = {}
        self.outgoing: dict[Name, Connection] = {}
        self._linked_at: dict[Name, float] = {}

    def add(self, peer: Name, connection: Connection) -> bool:
        """Use `connection` from now on, and return whether it has replaced another one."""
        table = self.outgoing if connection.dialled else self.incoming
        previous, table[peer] = table.get(peer), connection
        if previous is not None:
            previous.abort()
        if self._is_linked(peer):
            self._linked_at[peer] = self._clock()
        if connection.dialled:
            connection.check(encode_ping(self.list_linked()))
        return previous is not None

    def remove(self, peer: Name, connection: Connection) -> None:
        for table in (self.incoming, self.outgoing):
            if table.get(peer) is connection:
                del table[peer]

    def check(self) -> list[Name]:
        """Check every connection, and return the peers to which the connection has just become silent."""
        linked, reached = self.list_linked(), list(filter(self.reaches, self.outgoing))
        self._linked_at.update(dict.fromkeys(linked, self._clock()))
        ping = encode_ping(linked)
        for connection in (*self.incoming.values(), *self.outgoing.values()):
            connection.check(ping)
        return [peer for peer in reached if not self.reaches(peer)]

    def reaches(self, peer: Name) -> bool:
        return _works(self.outgoing.get(peer))

    def hears(self, peer: Name) -> bool:
        return _works(self.incoming.get(peer))

    def list_linked(self) -> frozenset[Name]:
        """Return the peers with working connections in both directions."""
        return frozenset(filter(self._is_linked, tuple(self.outgoing)))

    def was_just_linked(self, peer: Name) -> bool:
        """Return whether `peer` was linked so recently that it may have died without the others knowing."""
        return self._clock() - self._linked_at.get(peer, -math.inf) < NEWS_SECONDS

    def is_running(self, peer: Name, witness: Name) -> bool:
        """Return whether `witness` is linked with `peer` or, before its first ping, whether this node reaches it."""
        connection = self.incoming.get(witness)
        return self.reaches(peer) if connection is None or connection.linked is None else peer in connection.linked

    def is_superseded(self, peer: Name, caller: Connection) -> bool:
        """Return whether a process with another state than the caller's is answering at the address of `peer`."""
        if not self.reaches(peer):
            return False
        listed, calling = self.outgoing[peer].incarnation, caller.incarnation
        return calling.birth not in (None, listed.birth) and calling.run != listed.run

    def _is_linked(self, peer: Name) -> bool:
        return self.reaches(peer) and self.hears(peer)


def _works(connection: Connection | None) -> bool:
    return connection is not None and not connection.unusable.is_set()
