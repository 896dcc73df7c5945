"""Elect a leader at once, as after a death, if the spec does not let a chosen successor lead.

The old leader cannot try the next peer, because its hand-over has ended its leadership. The successor, such as a
witness, sees that its spec ignored the last message of a leader that stepped down, and tells its peers.
"""

from __future__ import annotations

import msgspec

from oneleader.runtime.observability.leaders import LeaderNote
from oneleader.runtime.process import Name
from oneleader.runtime.replica import Replica
from oneleader.runtime.transport.tcp import TcpTransport


class RefusalNote(msgspec.Struct, frozen=True, array_like=True, tag="hand-over refused"):
    """The sender has not taken over from `leader`, so no election is under way."""

    leader: int


NOTES = msgspec.msgpack.Decoder(LeaderNote | RefusalNote)


class HandoverRefusals:
    """Notices the refusals of one replica, and acts on those of its peers. It needs a spec that is not timed."""

    def __init__(self, replica: Replica, transport: TcpTransport) -> None:
        self._replica, self._transport = replica, transport
        self._stepped_down: Name | None = None
        """The peer that has announced the end of its leadership, and has sent no message since."""

    def handle_note(self, sender: Name, text: bytes) -> None:
        """Handle a note from `sender`, ignoring notes of other types."""
        try:
            note = NOTES.decode(text)
        except (msgspec.MsgspecError, ValueError):
            return
        if isinstance(note, RefusalNote):
            self._replica.died(Name(sender.kind, note.leader))
        elif note.token is None and not self._refuse_if_ignored(sender):
            self._stepped_down = sender
        else:
            self._stepped_down = None

    def follow_message(self, sender: Name) -> None:
        """Call this after each message, because a leader that withdraws announces that before it hands over."""
        if sender == self._stepped_down:
            self._stepped_down = None
            self._refuse_if_ignored(sender)

    def _refuse_if_ignored(self, leader: Name) -> bool:
        if self._replica.ignored_sender != leader:
            return False
        self._replica.died(leader, goes_first=True)  # It has to give up on the leader before a pre-vote arrives.
        self._transport.note(msgspec.msgpack.encode(RefusalNote(leader.number)))
        return True
