"""Check connections from end to end, because a proxy acknowledges data and keepalive probes that it never forwards.

The side that dialled sends a ping at every check, and the other side answers on the same connection. Neither waits for
the disk. Silence is counted in checks, so a node whose own event loop was blocked does not blame its peers.
"""

import contextlib
from typing import Final

import msgspec

from oneleader.runtime.protocol.process import Name
from oneleader.runtime.transport import NOTE

SILENT_CHECKS: Final = 4
"""A connection is silent once it has received nothing for this many checks."""

PING: Final = NOTE + NOTE
"""The prefix of a ping. The rest lists the peers with which the sender has working connections in both directions."""
PONG: Final = b"pong"
SUPERSEDED: Final = b"superseded"
"""The answer to a caller whose name belongs to another running process."""

_NAMES = msgspec.msgpack.Decoder(frozenset[Name])


def encode_ping(linked: frozenset[Name]) -> bytes:
    return PING + msgspec.msgpack.encode([(peer.kind, peer.number) for peer in linked])


def decode_ping(body: bytes) -> frozenset[Name]:
    with contextlib.suppress(msgspec.MsgspecError, ValueError):
        return _NAMES.decode(body.removeprefix(PING))
    return frozenset()
