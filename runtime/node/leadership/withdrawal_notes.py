"""Tell the peers whether this node has withdrawn, and pass on what they say to `replica.withdrawn_peers`."""

from typing import Final

import msgspec

from oneleader.runtime.base.clock import Call
from oneleader.runtime.coordination.transport import CoordinationTransport
from oneleader.runtime.protocol.notes import WithdrawalNote
from oneleader.runtime.protocol.process import Name
from oneleader.runtime.replica.replica import Replica
from oneleader.runtime.transport.tcp import TcpTransport

REPEAT_SECONDS: Final = 0.5
VALID_SECONDS: Final = 4 * REPEAT_SECONDS
"""How long a peer counts as withdrawn after it last said so. The note that ends a withdrawal can be lost."""


class WithdrawalAnnouncer:
    """Sends and reads the notes for one replica. Use it only from the node's event loop."""

    def __init__(self, replica: Replica, transport: TcpTransport | CoordinationTransport) -> None:
        self._replica, self._transport = replica, transport
        self._is_withdrawn = False
        self._repetition: Call | None = None

    def greeting(self) -> bytes:
        return msgspec.msgpack.encode(WithdrawalNote(self._is_withdrawn))

    def announce(self, is_withdrawn: bool) -> None:
        """Tell the peers of a change, and repeat that for as long as the node has withdrawn."""
        if is_withdrawn != self._is_withdrawn:
            self._is_withdrawn = is_withdrawn
            self._send()

    def _send(self) -> None:
        replica = self._replica
        if self._repetition is not None:
            self._repetition.cancel()
        if isinstance(self._transport, TcpTransport) and (replica.failure is None or replica.is_excluded):
            self._transport.note(self.greeting())
            if self._is_withdrawn:
                self._repetition = replica.clock.call_at(replica.clock.time() + REPEAT_SECONDS, self._send)

    def handle_note(self, sender: Name, note: WithdrawalNote) -> None:
        """Record whether `sender` has withdrawn."""
        self._replica.withdrawn_peers.record_withdrawal(sender, VALID_SECONDS if note.is_withdrawn else 0.0)
