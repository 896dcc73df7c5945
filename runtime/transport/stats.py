"""The counters of a transport."""

from dataclasses import dataclass, field
from enum import StrEnum


class DropReason(StrEnum):
    """Why a payload was dropped."""

    QUEUE_FULL = "queue_full"
    """It was the oldest payload in a full queue."""
    STALE = "stale"
    """It waited too long for a peer."""
    TOO_LARGE = "too_large"
    """An outgoing payload exceeded the frame limit."""
    CLOSED = "closed"
    """It was sent after the transport was closed."""
    OVERSIZE = "oversize"
    """An incoming frame declared a length above the limit."""
    MALFORMED = "malformed"
    """An incoming payload is not a valid message."""
    UNKNOWN_NOTE = "unknown_note"
    """An incoming note is damaged, or of a type that only a later release has."""
    UNFINISHED = "unfinished"
    """An incoming frame was not completed in time."""


class Reason(StrEnum):
    """Why a handshake failed."""

    VERSION = "version"
    CLUSTER = "cluster"
    PROTOCOL = "protocol"
    SPEC = "spec"
    MEMBERS = "members"
    """The two sides list different numbers of members, so their quorums need not intersect."""
    STRANGER = "stranger"
    """The name that the other side claims is not one of this node's peers."""
    ADDRESSEE = "addressee"
    """The other side meant to reach a different node, or is not the node that was dialled."""
    CERTIFICATE = "certificate"
    """The other side's certificate was not issued for the name that it claims."""
    STATE = "state"
    """The other side is known by a different state file."""
    TLS = "tls"
    MALFORMED = "malformed"
    OVERSIZE = "oversize"
    TIMEOUT = "timeout"
    CROWDED = "crowded"
    """Too many other connections had not identified themselves yet."""
    GONE = "gone"
    """The other side closed the connection without giving a reason."""
    OTHER = "other"
    """The other side gave a reason that this node does not know."""


def _zeros(reasons: type[StrEnum]) -> dict[str, int]:
    return {reason.value: 0 for reason in reasons}


@dataclass
class Stats:
    """Monotonic counters. Those keyed by reason start with an entry for every reason."""

    sent: int = 0
    """Payloads handed to an established connection. They may still be lost."""
    received: int = 0
    """Payloads delivered to the node."""
    connects: int = 0
    """Outgoing connections that were established."""
    reconnects: int = 0
    """Outgoing connections that were not the first to their peer."""
    failed_dials: int = 0
    """Attempts to reach a peer that got no answer."""
    replaced: int = 0
    """Incoming connections that replaced an open one from the same peer."""
    dropped: dict[str, int] = field(default_factory=lambda: _zeros(DropReason))
    refused: dict[str, int] = field(default_factory=lambda: _zeros(Reason))
    """Handshakes that this node rejected or abandoned."""
    refused_by_peer: dict[str, int] = field(default_factory=lambda: _zeros(Reason))
    """Handshakes that the other side rejected, by the reason that it gave."""

    def counters(self) -> dict[str, int]:
        """Return all counters under flat names, such as `sent` and `dropped.queue_full`."""
        flat: dict[str, int] = {}
        for name, value in vars(self).items():
            flat.update(
                {f"{name}.{reason}": n for reason, n in value.items()} if isinstance(value, dict) else {name: value}
            )
        return flat
