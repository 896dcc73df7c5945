"""The messages of raft: Leader election of the Raft consensus algorithm (Ongaro and Ousterhout 2014, section
5.2).

Generated from raft.elect by Oneleader. Do not edit: change the spec and generate again.
"""

from typing import Literal, TypeAlias

import msgspec

PROTOCOL = "raft"
SPEC_SHA256 = "6ecc5e4ae0e3ead616948c1262271b2585dd58e22ad1bff5c2f0d0e34be23308"
"""The hash of the spec's text."""
SPEC_NAMES = (
    "1:e72ae2ecc40dbc767918743c4efcbe1982def1fe8cb68eaf4cf24b70685a65e7",
    "5c43c637c7828aa5a252a2b44286c3d9a398f1a4a33b3aae8bb64acb72c830c8",
    "6ecc5e4ae0e3ead616948c1262271b2585dd58e22ad1bff5c2f0d0e34be23308",
)
"""Identifiers of the spec's behavior. A node rejects peers whose spec has none of them."""
KINDS = ("node",)

Role: TypeAlias = Literal["follower", "candidate", "leader"]


class RequestVote(msgspec.Struct, frozen=True, tag="request_vote", array_like=True, forbid_unknown_fields=True):
    """raft.elect:20, from a node to a node.

    request_vote(term: nat)
    """

    term: int


class Vote(msgspec.Struct, frozen=True, tag="vote", array_like=True, forbid_unknown_fields=True):
    """raft.elect:21, from a node to a node.

    vote(term: nat)
    """

    term: int


class Heartbeat(msgspec.Struct, frozen=True, tag="heartbeat", array_like=True, forbid_unknown_fields=True):
    """raft.elect:22, from a node to a node.

    heartbeat(term: nat)
    """

    term: int


class HeartbeatAck(msgspec.Struct, frozen=True, tag="heartbeat_ack", array_like=True, forbid_unknown_fields=True):
    """raft.elect:23, from a node to a node.

    heartbeat_ack(term: nat)
    """

    term: int


Message: TypeAlias = RequestVote | Vote | Heartbeat | HeartbeatAck

MESSAGES: dict[str, type[msgspec.Struct]] = {
    "request_vote": RequestVote,
    "vote": Vote,
    "heartbeat": Heartbeat,
    "heartbeat_ack": HeartbeatAck,
}
