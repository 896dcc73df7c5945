"""Decode the messages that a process receives, and number, encode and send those of its steps."""

from functools import partial
from typing import Any

from oneleader.runtime.protocol.process import Name, Process
from oneleader.runtime.protocol.steps import Reset, Send, Stop
from oneleader.runtime.protocol.wire import Letter, MessageDecodeError, codec_of, name_in
from oneleader.runtime.replica.assurances import Assurances
from oneleader.runtime.replica.counters import Counts
from oneleader.runtime.replica.environment import World
from oneleader.runtime.replica.lease.layer import LeaseLayer


def get_message_name(letter: Letter) -> str:
    """Return the name that the spec gives to the message in `letter`."""
    name: str = type(letter.message).__struct_config__.tag
    return name


class Mailbox:
    """The incoming and outgoing messages of one process, which it adds to `counts`."""

    def __init__(
        self, process: Process[Any, Any], me: int, world: World, counts: Counts, assurances: Assurances
    ) -> None:
        self._process, self._me, self._world, self._counts = process, me, world, counts
        self._assurances = assurances
        self._codec = codec_of(process)
        self.next_number = world.random.getrandbits(62)
        """The number of the next message. It starts at random, so that no reply to an earlier run matches it."""
        self.acknowledged_at = float("-inf")

    def decode(self, sender: Name, payload: bytes) -> Letter | None:
        """Return the letter in `payload`, or None if only the predecessor spec has its message.

        Raises:
            MessageDecodeError: The payload is not a message that the protocol lets `sender` send.
        """
        try:
            letter = self._codec.decode(payload)
        except MessageDecodeError:
            if self._is_from_predecessor(payload):
                return None
            self._counts.unreadable += 1
            raise
        name = get_message_name(letter)
        if self._process.receives[name] != sender.kind:
            self._counts.unreadable += 1
            raise MessageDecodeError(f"a {sender.kind} does not send {name}")
        self._counts.received[name] += 1
        return letter

    def encode(self, effects: tuple[Send[Any] | Reset | Stop, ...], answers: int) -> list[tuple[Name, Letter, bytes]]:
        """Return the receiver, envelope and bytes of each message of a step, in order.

        May raise `NumberTooLargeError`.
        """
        encoded: list[tuple[Name, Letter, bytes]] = []
        for effect in effects:
            if isinstance(effect, Send):
                letter = Letter(self.next_number + len(encoded), answers, effect.message)
                encoded.append((Name(effect.kind, effect.to), letter, self._codec.encode(letter)))
        return encoded

    def drop(self) -> None:
        """Lose the next encoded message, which still uses up its number."""
        self.next_number += 1

    def send(
        self,
        to: Name,
        letter: Letter,
        payload: bytes,
        lease: LeaseLayer | None,
        state: Any,
        *,
        is_leader: bool,
        is_reply: bool,
    ) -> None:
        """Send the next encoded message. An acknowledgement carries a grant, and a leader's message an ask."""
        self.next_number += 1
        name = get_message_name(letter)
        self._counts.sent[name] += 1
        confirmation = self._process.confirmation
        if confirmation is not None and name == confirmation.message:
            self.acknowledged_at = self._world.loop.time()
        self._assurances.send(partial(self._transmit, to, letter, payload, lease, state, is_leader, is_reply))

    def _transmit(
        self,
        to: Name,
        letter: Letter,
        payload: bytes,
        lease: LeaseLayer | None,
        state: Any,
        is_leader: bool,
        is_reply: bool,
    ) -> None:
        confirmation = self._process.confirmation
        if lease is not None and confirmation is not None and to.kind == self._process.kind and to.number != self._me:
            if is_reply and get_message_name(letter) == confirmation.message:
                if lease.send_with_grant(to.number, letter.answers, payload, confirmation.read_lowest_token(state)):
                    return
            elif is_leader and lease.send_with_ask(to.number, letter.number, payload):
                return
        self._world.send(to, payload)

    def _is_from_predecessor(self, payload: bytes) -> bool:
        predecessor = self._process.predecessor
        if predecessor is None:
            return False
        return name_in(payload) in set(predecessor.messages) - self._process.message_types.keys()
