"""A lock in PostgreSQL: one row that records the holder, the fencing token and the expiry time.

**Requests.** Each operation is one statement, so a paused client never holds a row lock. A release notifies
the waiters. Behind a pooler such as PgBouncer, they poll instead.

**The fencing token** is one more than the last, and at least the server's clock in microseconds. The clock covers a
server that has missed the last grants, such as a promoted standby or a restored backup, unless it is behind the clock
that gave them.

**Failure modes:**

- An asynchronous replica that is promoted may have missed the last grants, and then grants a lock that is still
  held. Only the token tells the two holders apart.
- Time is measured by the server's wall clock. Setting it forward ends a lease early.
- Anyone who can write the row can steal the lock.
"""

import hashlib
import secrets
from collections.abc import AsyncGenerator, Callable
from contextlib import suppress

from oneleader.runtime.coordination.common.client import WATCH_RESTART_SECONDS, Calls, validate_time_to_live
from oneleader.runtime.coordination.common.sharing import wait_for_event
from oneleader.runtime.coordination.drivers.postgresql_connection import Row
from oneleader.runtime.coordination.drivers.postgresql_session import COMMIT_DURABLY, NOW_MICROSECONDS, Session, Table
from oneleader.runtime.coordination.service import Grant, UnavailableError

POLL_INTERVAL_SECONDS = 0.25
"""Seconds between two reads of the lock by a waiter that cannot receive notifications."""
FREE_LOCK_POLL_SECONDS = 1.0
"""Seconds until a waiter that does receive them reads a free lock again, to learn when the next lease expires."""

TABLE = Table(
    "oneleader_locks", "name text PRIMARY KEY, holder text, token bigint NOT NULL, expires_at timestamptz NOT NULL"
)
# The NOT EXISTS clause only spares a refused request the row lock and the transaction ID.
ACQUIRE = f"""
INSERT INTO oneleader_locks AS held (name, holder, token, expires_at)
SELECT %(name)s, %(me)s, greatest(%(granted)s::bigint + 1, {NOW_MICROSECONDS}),
    now() + make_interval(secs => %(seconds)s)
WHERE NOT EXISTS (SELECT FROM oneleader_locks WHERE name = %(name)s AND holder <> %(me)s AND expires_at > now())
ON CONFLICT (name) DO UPDATE SET
    holder = excluded.holder,
    token = CASE
        WHEN held.expires_at > now() AND held.token > %(released)s AND held.token >= %(granted)s THEN held.token
        ELSE greatest(held.token + 1, excluded.token)
    END,
    expires_at = greatest(held.expires_at, excluded.expires_at)
WHERE held.holder = excluded.holder OR held.expires_at <= now()
RETURNING token, {COMMIT_DURABLY}"""
RENEW = f"""
UPDATE oneleader_locks SET expires_at = greatest(expires_at, now() + make_interval(secs => %(seconds)s))
WHERE name = %(name)s AND holder = %(me)s AND token = %(token)s AND expires_at > now()
RETURNING {COMMIT_DURABLY}"""
RELEASE = """
UPDATE oneleader_locks SET holder = NULL, expires_at = 'epoch'
WHERE name = %(name)s AND holder = %(me)s AND token = coalesce(%(token)s::bigint, token)
RETURNING pg_notify(%(channel)s, '')"""
SECONDS_LEFT = "SELECT extract(epoch FROM expires_at - now())::float8 FROM oneleader_locks WHERE name = %(name)s"


class PostgresLock:
    """A client of the lock called `name` in the database at the libpq URL `url`."""

    def __init__(self, url: str, name: str, *, timeout: float = 5.0) -> None:
        if not name:
            raise ValueError("the lock's name must not be empty")
        self._calls = Calls(timeout)
        self._session = Session(url, TABLE, name, timeout)
        self._channel = f"oneleader_{hashlib.sha256(name.encode()).hexdigest()[:32]}"
        self._me = secrets.token_hex(16)
        self._time_to_live = 0.0
        self._granted, self._released = -1, -1
        """The last token granted and the last one released. A released grant is never returned again."""

    async def acquire(self, time_to_live: float) -> Grant | None:
        validate_time_to_live(time_to_live)
        async with self._calls.turn():
            self._time_to_live = time_to_live
            if (row := await self._run(ACQUIRE, granted=self._granted, released=self._released)) is None:
                return None
            self._granted = row[0]
            return Grant(self._granted, time_to_live)

    async def renew(self, token: int) -> float | None:
        async with self._calls.turn():
            if token != self._granted or token == self._released:
                return None
            return None if await self._run(RENEW, token=token) is None else self._time_to_live

    async def release(self, token: int) -> None:
        if token == self._granted:
            self._released = token  # before waiting for a turn, which may never come, so it is not granted again
        async with self._calls.turn():
            if token == self._released:
                await self._run(RELEASE, token=token)

    async def freed(self) -> AsyncGenerator[None]:
        async for _ in self._calls.hints(self._watch):
            yield

    async def close(self) -> None:
        if self._calls.closed:
            return
        with suppress(UnavailableError):
            async with self._calls.turn():
                if self._time_to_live:
                    await self._run(RELEASE, token=None)
        self._calls.end()
        self._session.database.release()

    async def _watch(self, notify: Callable[[], None]) -> None:
        """Call `notify` when the lock is released or its lease expires."""
        subscriptions = self._session.database.get().subscriptions
        with subscriptions.subscribe(self._channel) as woken:
            while True:
                async with self._calls.turn():
                    row = await self._run(SECONDS_LEFT)
                seconds_left = 0.0 if row is None else max(0.0, row[0])
                if not seconds_left:
                    notify()
                limit = WATCH_RESTART_SECONDS if self._channel in subscriptions.confirmed else POLL_INTERVAL_SECONDS
                await wait_for_event(woken, min(seconds_left or FREE_LOCK_POLL_SECONDS, limit))

    async def _run(self, statement: str, **parameters: int | None) -> Row | None:
        common = {"me": self._me, "channel": self._channel, "seconds": self._time_to_live}
        return await self._session.fetch(statement, {**common, **parameters})
