"""The in-memory table of the locks that a group's leader has granted. It does no I/O and reads no clock.

This implements the host of spec/protocols/hosted_lock.elect, for any number of locks. A host knows nothing about the
leases of earlier hosts, so it waits until the longest possible one has expired before it grants any. A fencing token
combines the host's term with the number of the grant within that term.
"""

from dataclasses import dataclass, field
from typing import Final

GRANTS_PER_TERM: Final = 1 << 32
"""The limit on grants per term. A token is the term times this, plus the number of the grant."""
MAX_TERM: Final = (1 << 31) - 1


@dataclass(frozen=True)
class HeldLock:
    """A held lock: its client, token and expiry time. Times are in seconds on the host's clock."""

    client: str
    token: int
    until: float


@dataclass
class Table:
    """The locks of a host in one term. No lock is granted before `grants_from`.

    `count` includes every grant of that term, even those from before the host lost and regained its quorum.
    """

    term: int
    grants_from: float
    held: dict[str, HeldLock] = field(default_factory=dict)
    count: int = 0
    _size_after_sweep: int = 0

    def acquire(self, lock: str, client: str, time_to_live: float, now: float) -> HeldLock | None:
        """Grant `lock` to `client`. Return None if another client holds it or an earlier host's lease may be live."""
        if now < self.grants_from:
            return None
        held = self.get_lease(lock, now)
        if held is not None and held.client != client:
            return None
        if held is None and (self.term > MAX_TERM or self.count + 1 >= GRANTS_PER_TERM):
            return None
        if held is None:
            self.count += 1
            self._sweep(now)
        token = held.token if held is not None else self.term * GRANTS_PER_TERM + self.count
        return self._record_lease(lock, client, token, now + time_to_live)

    def _sweep(self, now: float) -> None:
        """Drop the expired leases whenever the table has doubled, because nobody may ask for their locks again."""
        if len(self.held) > 2 * self._size_after_sweep:
            self.held = {lock: held for lock, held in self.held.items() if held.until > now}
            self._size_after_sweep = len(self.held)

    def renew(self, lock: str, client: str, token: int, time_to_live: float, now: float) -> bool:
        """Restart the lease if `client` still holds `lock` with `token`, and return whether it does."""
        held = self.get_lease(lock, now)
        if held is None or (held.client, held.token) != (client, token):
            return False
        self._record_lease(lock, client, token, now + time_to_live)
        return True

    def _record_lease(self, lock: str, client: str, token: int, until: float) -> HeldLock:
        """Record a lease without ever shortening it, since a client that misses the reply relies on the earlier one."""
        held = self.held.get(lock)
        expiry = max(until, held.until) if held is not None and held.token == token else until
        self.held[lock] = HeldLock(client, token, expiry)
        return self.held[lock]

    def release(self, lock: str, client: str, token: int, now: float) -> bool:
        """Release `lock`, and return whether `client` held it with `token`."""
        held = self.get_lease(lock, now)
        if held is None or (held.client, held.token) != (client, token):
            return False
        del self.held[lock]
        return True

    def get_lease(self, lock: str, now: float) -> HeldLock | None:
        """Return the lease on `lock`, or None if it is free or has expired."""
        held = self.held.get(lock)
        if held is not None and held.until <= now:
            del self.held[lock]
            return None
        return held

    def free_at(self, lock: str, now: float) -> float:
        """Return when `lock` becomes available, unless it is acquired or renewed before then."""
        held = self.get_lease(lock, now)
        return max(self.grants_from, now if held is None else held.until)
