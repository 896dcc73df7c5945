"""The interface that a lease client needs from a lock service.

A lock service does not say who is leader. It grants a lock for a limited time, with a fencing token greater than those
of all earlier grants, and reports whether a renewal succeeded. What follows from that, and until when, is up to the
client. The client counts the time to live from before its call, because the service started counting at some point
between the call and the reply.
"""

from collections.abc import AsyncIterator
from dataclasses import dataclass
from typing import Protocol

MAX_TOKEN = 2**63 - 1


@dataclass(frozen=True)
class Grant:
    """A granted lock."""

    token: int
    """The fencing token, from 0 to `MAX_TOKEN`. It exceeds that of every earlier grant of this lock to any client."""
    time_to_live: float
    """The minimum number of seconds for which the service really grants the lock.

    This may be more or less than was requested, because services round and have limits. If it is too short, do not use
    the grant.
    """


class UnavailableError(Exception):
    """There was no reply, or none that tells whether the request took effect. The message says what went wrong.

    Treat the request as lost: it may have taken effect, may still do so, or may never.
    """


class RejectedError(UnavailableError):
    """The service cannot be used as it is configured, for example with a wrong password. Waiting will not help."""


class AmbiguousRejectionError(RejectedError):
    """A refusal that the service gives for a wrong configuration, but also during an outage."""


class UnusableStoreError(RejectedError):
    """The store's data or settings rule its use out. Unlike a refused login, this never passes by itself."""


class LockService(Protocol):
    """One client of one lock. Its requests are handled one at a time.

    Every call ends within the `timeout` given to the constructor, by raising `UnavailableError` if necessary. That
    includes time spent waiting for the client's other calls. A cancelled call, like a lost one, may have taken effect.
    After `close`, calls raise `RuntimeError`. Use a client from only one event loop.
    """

    async def acquire(self, time_to_live: float) -> Grant | None:
        """Take the lock for `time_to_live` seconds. Return None if another client holds it.

        If this client already holds it, the same grant is returned and its time restarts. The exception is a grant that
        this client has tried to release, which is never returned again, whatever became of that request.

        Raises:
            UnavailableError: The outcome is unknown.
        """
        ...

    async def renew(self, token: int) -> float | None:
        """Restart the time of a grant, and return its duration in seconds. Return None if `token` no longer holds it.

        Raises:
            UnavailableError: The outcome is unknown.
        """
        ...

    async def release(self, token: int) -> None:
        """Release the lock. This does nothing if `token` no longer holds it, however late the request arrives.

        Raises:
            UnavailableError: The outcome is unknown. The lock is free at the latest when it expires.
        """
        ...

    def freed(self) -> AsyncIterator[None]:
        """Yield whenever the lock may have become free, until `close`.

        These are only hints. One may be wrong, several may be merged, and one may be missed while the connection is
        down, so poll as well. Service errors are not raised: the client keeps reconnecting.
        """
        ...

    async def close(self) -> None:
        """Close the client. A held lock is released if the service replies within the timeout, and otherwise expires.

        Calling this again does nothing.
        """
        ...
