"""The size limits and timeouts of a transport."""

from dataclasses import dataclass

from oneleader.runtime.transport.frames import MAX_FRAME_BYTES


@dataclass(frozen=True)
class Limits:
    """Transport settings, with times in seconds. The constructor raises `ValueError` for invalid values."""

    frame_bytes: int = 64 * 1024
    """The maximum length of a payload."""
    waiting: int = 64
    """The maximum number of payloads queued for each peer."""
    waiting_seconds: float = 3.0
    """How long a payload waits for a peer to reconnect. Old payloads would only delay new ones."""
    unauthenticated: int = 16
    """The maximum number of incoming connections that have not identified themselves.

    Beyond it, the oldest is closed: a real peer needs only one round trip, so the connections that linger are not
    peers.
    """
    handshake_seconds: float = 2.0
    """The time limit from dialling or accepting to the end of the handshake."""
    frame_seconds: float = 5.0
    """The time limit from the start of a frame to its end."""
    dead_link_seconds: float = 3.0
    """A connection is broken after the remote kernel has not acknowledged data, or keepalive probes, for this long."""
    closing_seconds: float = 0.5
    """How long `close` waits for the last payloads to be sent."""
    shortest_delay: float = 0.01
    """The delay before redialling a peer whose connection broke."""
    longest_delay: float = 1.0
    """The delay between attempts after many have failed."""
    settled_seconds: float = 0.1
    """A connection that lasted this long is redialled after the shortest delay.

    An occasional link failure therefore costs little. After shorter connections, the delay grows.
    """

    check_seconds: float = 0.5
    """The time between two checks of a connection (see `link_checks`)."""

    def __post_init__(self) -> None:
        if not 0 < self.frame_bytes <= MAX_FRAME_BYTES:
            raise ValueError(f"frame_bytes must be in 1..{MAX_FRAME_BYTES}, got {self.frame_bytes}")
        for name in (
            *("waiting", "waiting_seconds", "unauthenticated", "handshake_seconds", "frame_seconds"),
            "dead_link_seconds",
            "check_seconds",
        ):
            if getattr(self, name) <= 0:
                raise ValueError(f"{name} must be greater than 0, got {getattr(self, name)}")
        if not 0 < self.shortest_delay <= self.longest_delay:
            raise ValueError("shortest_delay must be greater than 0 and at most longest_delay")
