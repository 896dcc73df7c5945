"""Tell a refusal that will pass from one that will last.

A server that is starting may refuse valid credentials, as Kubernetes does until it has loaded its roles. Its reply is
the same as for wrong ones, so only the client's history tells them apart.
"""

import functools
import time
from collections.abc import Hashable

from oneleader.runtime.coordination.service import AmbiguousRejectionError, RejectedError, UnusableStoreError

PATIENCE_SECONDS = 30.0
"""How long a service that has accepted a client must keep refusing it before the refusal counts as permanent."""
MAX_REMEMBERED_CLIENTS = 1024


class Standing:
    """How a service has treated the clients of one lock or job in this process."""

    def __init__(self) -> None:
        self._was_accepted = False
        self._refused_since: float | None = None
        self._refused_at = 0.0

    def record_reply(self) -> None:
        self._was_accepted, self._refused_since = True, None

    def record_failure(self, error: Exception) -> bool:
        """Record a failed request, and return whether waiting cannot help."""
        if not isinstance(error, RejectedError):
            self._refused_since = None
            return False
        if isinstance(error, UnusableStoreError):
            return True
        now = time.monotonic()
        if self._refused_since is None or now - self._refused_at > PATIENCE_SECONDS:
            self._refused_since = now
        self._refused_at = now
        if now - self._refused_since >= PATIENCE_SECONDS:
            self._was_accepted = False
            return True
        return not self._was_accepted and not isinstance(error, AmbiguousRejectionError)


@functools.lru_cache(maxsize=MAX_REMEMBERED_CLIENTS)
def get_standing(*settings: Hashable) -> Standing:
    """Return the standing of the clients with these settings. A program may create a new `Lock` for each attempt."""
    return Standing()
