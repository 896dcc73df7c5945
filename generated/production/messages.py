"""The messages of production: Raft leader election with PreVote, CheckQuorum and leadership transfer.

Generated from production.elect by Oneleader. Do not edit: change the spec and generate again.
"""

from typing import Literal, TypeAlias

import msgspec

PROTOCOL = "production"
SPEC_SHA256 = "33aeffc737c3aa01dcca168848621cea7aab41880acd2ed8ba33a7db1d8b5648"
"""The hash of the spec's text."""
SPEC_NAMES = (
    "1:d184dbaf90e4a98177f0c72556ae69168479f885129977fed4246776df53c9c5",
    "33aeffc737c3aa01dcca168848621cea7aab41880acd2ed8ba33a7db1d8b5648",
)
"""Identifiers of the spec's behavior. A node rejects peers whose spec has none of them."""
KINDS = ("node",)

Role: TypeAlias = Literal["follower", "asking", "candidate", "leader"]


class Ask(msgspec.Struct, frozen=True, tag="ask", array_like=True, forbid_unknown_fields=True):
    """production.elect:31, from a node to a node.

    ask(next_term: nat)
    """

    next_term: int


class Yes(msgspec.Struct, frozen=True, tag="yes", array_like=True, forbid_unknown_fields=True):
    """production.elect:32, from a node to a node.

    yes(next_term: nat)
    """

    next_term: int


class RequestVote(msgspec.Struct, frozen=True, tag="request_vote", array_like=True, forbid_unknown_fields=True):
    """production.elect:33, from a node to a node.

    request_vote(term: nat)
    """

    term: int


class Vote(msgspec.Struct, frozen=True, tag="vote", array_like=True, forbid_unknown_fields=True):
    """production.elect:34, from a node to a node.

    vote(term: nat)
    """

    term: int


class Heartbeat(msgspec.Struct, frozen=True, tag="heartbeat", array_like=True, forbid_unknown_fields=True):
    """production.elect:35, from a node to a node.

    heartbeat(term: nat)
    """

    term: int


class HeartbeatAck(msgspec.Struct, frozen=True, tag="heartbeat_ack", array_like=True, forbid_unknown_fields=True):
    """production.elect:36, from a node to a node.

    heartbeat_ack(term: nat)
    """

    term: int


class Newer(msgspec.Struct, frozen=True, tag="newer", array_like=True, forbid_unknown_fields=True):
    """production.elect:37, from a node to a node.

    newer(term: nat)
    """

    term: int


class TakeOver(msgspec.Struct, frozen=True, tag="take_over", array_like=True, forbid_unknown_fields=True):
    """production.elect:38, from a node to a node.

    take_over(term: nat)
    """

    term: int


Message: TypeAlias = Ask | Yes | RequestVote | Vote | Heartbeat | HeartbeatAck | Newer | TakeOver

MESSAGES: dict[str, type[msgspec.Struct]] = {
    "ask": Ask,
    "yes": Yes,
    "request_vote": RequestVote,
    "vote": Vote,
    "heartbeat": Heartbeat,
    "heartbeat_ack": HeartbeatAck,
    "newer": Newer,
    "take_over": TakeOver,
}
