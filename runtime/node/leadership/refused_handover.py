"""Elect a leader at once, as after a death, if the spec does not let a chosen successor lead.

The old leader cannot try the next peer, because its hand-over has ended its leadership. It follows its request with a
note instead. A successor whose spec has ignored the request, such as a witness, then tells its peers.
"""

import msgspec

from oneleader.runtime.protocol.notes import HandoverNote, RefusalNote
from oneleader.runtime.protocol.process import Name
from oneleader.runtime.replica.replica import Replica
from oneleader.runtime.transport.tcp import TcpTransport


class HandoverRefusals:
    """Sends and reads the notes for one replica, whose spec must not be timed."""

    def __init__(self, replica: Replica, transport: TcpTransport) -> None:
        self._replica, self._transport = replica, transport

    def follow_leadership(self) -> None:
        """Call this after each change of the replica's leadership."""
        successor, self._replica.successor = self._replica.successor, None
        if successor is not None:
            note = msgspec.msgpack.encode(HandoverNote())
            self._replica.assurances.send(lambda: self._transport.send_note(successor, note))

    def handle_note(self, sender: Name, note: HandoverNote | RefusalNote) -> None:
        """Follow a hand-over, so that nobody waits for a successor that has refused it."""
        if isinstance(note, RefusalNote):
            self._replica.died(Name(sender.kind, note.leader))
        elif self._replica.ignored_sender == sender:
            self._replica.died(sender, goes_first=True)  # It has to give up on the leader before a pre-vote arrives.
            self._transport.note(msgspec.msgpack.encode(RefusalNote(sender.number)))
