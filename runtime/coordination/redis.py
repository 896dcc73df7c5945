"""A lock in a single Redis server: a hash that records the holder, the fencing token and the expiry time.

**Requests** (Redis 5 or newer, or Valkey). Each operation is an atomic Lua script. A new connection also sends `INFO`,
`CONFIG GET` and `TIME`, and a subscription reports releases.

**The fencing token** is one more than the last, and at least the server's clock in microseconds. The clock covers a
server that has lost its data: tokens continue above the earlier ones, unless its clock was also set back.

**Persistence** determines when the server grants. With `appendonly yes`, `appendfsync always` and
`no-appendfsync-on-rewrite no`, each grant is on disk before any client hears of it. Otherwise a server that has just
started may have forgotten the holder. The lock is then granted to nobody until the server has been up for one lease
duration, though a holder that it still remembers can renew. The client warns about this.

**Failure modes:**

- Redis has no quorum. A server that takes over (Sentinel, Cluster, a promoted replica) may have missed the last grants,
  and the old one may keep granting. Two clients may then consider themselves the holder for longer than a lease, and
  only the token tells them apart. Use a single server, and wait for it when it is down.
- Time is measured by the server's wall clock. Setting it forward ends a lease early.
- A server that may evict any key to free memory would forget the holder, so the client refuses to use it.
- Anyone who can write the key can steal the lock.
- When the lock is freed, all waiters are notified at once, and all but one fail to acquire it.
"""

from __future__ import annotations

import asyncio
import logging
import secrets
import ssl
from collections.abc import AsyncGenerator, Callable
from contextlib import suppress

from oneleader.runtime.coordination.client import WATCH_RESTART_SECONDS, Calls, validate_time_to_live
from oneleader.runtime.coordination.redis_wire import Connection, RedisReplyError, Reply, connect
from oneleader.runtime.coordination.service import Grant, UnavailableError
from oneleader.runtime.transport.addresses import Address

log = logging.getLogger("oneleader")

STATE = """
local me, since = ARGV[1], tonumber(ARGV[2])
local time = redis.call('TIME')
local now = time[1] * 1000000 + time[2]
local found = redis.call('HMGET', KEYS[1], 'holder', 'token', 'until')
local holder, token, ends = found[1], tonumber(found[2] or 0), tonumber(found[3] or 0)
if ends <= now then holder, ends = '', 0 end
"""
"""The prologue of every script. Times are microseconds on the server's clock, and an expired lock has no holder."""

# The server may remember a grant that is older than the latest one, or than the last one released.
ACQUIRE = """
local lasts, given_up, seen = tonumber(ARGV[3]), tonumber(ARGV[4]), tonumber(ARGV[5])
if holder == me and (token <= given_up or token < seen) then holder, ends = '', 0 end
if holder == '' and now < since + lasts or holder ~= '' and holder ~= me then return {0, token} end
if holder == '' then token = math.max(token, seen, now - 1) + 1 end
redis.call('HSET', KEYS[1], 'holder', me, 'token', token, 'until', math.max(ends, now + lasts))
return {1, token}
"""
RENEW = """
if holder ~= me or token ~= tonumber(ARGV[3]) then return 0 end
redis.call('HSET', KEYS[1], 'until', math.max(ends, now + tonumber(ARGV[4])))
return 1
"""
RELEASE = """
if holder ~= me or token ~= tonumber(ARGV[3]) and ARGV[3] ~= 'any' then return 0 end
redis.call('HSET', KEYS[1], 'holder', '', 'until', 0)
redis.call('PUBLISH', KEYS[1], 'free')
return 1
"""
LEFT = "return math.max(0, ends - now)"

MICROSECONDS_PER_SECOND = 1_000_000
REMEMBERS = {"appendonly": "yes", "appendfsync": "always", "no-appendfsync-on-rewrite": "no"}
EVICTS = (
    "this Redis server can evict the lock's key when memory is low; set `maxmemory-policy` to `noeviction` "
    "or a `volatile-*` policy"
)
FORGETS = (
    "Redis at %s may lose the lock when it restarts, so no lock is granted for one lease duration after a "
    "restart. To avoid this, set `appendonly yes`, `appendfsync always` and `no-appendfsync-on-rewrite no`, and let "
    "the client run `CONFIG GET`"
)


class RedisLock:
    """A client of the lock stored under `key` in the database with the number `database`.

    `user` is a name and a password, or a function that returns the current ones. The default user's name is empty.
    """

    def __init__(
        self,
        server: Address,
        key: str,
        *,
        timeout: float = 5.0,
        tls: ssl.SSLContext | None = None,
        user: tuple[str, str] | Callable[[], tuple[str, str]] | None = None,
        database: int = 0,
    ) -> None:
        if not key:
            raise ValueError("the lock's key must not be empty")
        self._calls = Calls(timeout)
        self._server, self._key, self._tls, self._user = server, key, tls, user
        self._database = database
        self._me = secrets.token_hex(16)
        self._connection: Connection | None = None
        self._since = 0
        """The time, in microseconds on the server's clock, before which it may have lost data. 0 if it is durable."""
        self._warned = False
        self._ttl_us = 0
        self._highest_token = 0
        """The highest token seen, whichever client held it."""
        self._granted, self._released = -1, -1
        """The last token granted and the last one released. A released grant is never returned again."""

    async def acquire(self, time_to_live: float) -> Grant | None:
        duration = max(1, round(validate_time_to_live(time_to_live) * MICROSECONDS_PER_SECOND))
        async with self._calls.turn():
            self._ttl_us = duration
            match await self._run(ACQUIRE, duration, self._released, self._highest_token):
                case [0 | 1 as done, int(token)]:
                    self._highest_token = max(self._highest_token, token)
                case other:
                    raise UnavailableError(f"unexpected reply from Redis: {other}")
            if not done:
                return None
            self._granted = token
            return Grant(token, duration / MICROSECONDS_PER_SECOND)

    async def renew(self, token: int) -> float | None:
        async with self._calls.turn():
            if token != self._granted or token == self._released:
                return None
            return self._ttl_us / MICROSECONDS_PER_SECOND if await self._run(RENEW, token, self._ttl_us) == 1 else None

    async def release(self, token: int) -> None:
        if token == self._granted:
            self._released = token  # before waiting for a turn, which may never come, so it is not granted again
        async with self._calls.turn():
            if token == self._released:
                await self._run(RELEASE, token)

    async def freed(self) -> AsyncGenerator[None, None]:
        async for _ in self._calls.hints(self._watch):
            yield

    async def close(self) -> None:
        if self._calls.closed:
            return
        with suppress(UnavailableError):
            async with self._calls.turn():
                if self._ttl_us:
                    await self._run(RELEASE, "any")
        self._calls.end()
        self._disconnect()

    async def _watch(self, notify: Callable[[], None]) -> None:
        """Call `notify` when the lock is released or its lease expires.

        A lease that starts after one read of the lock is missed until the next read, one lease duration later.
        """
        subscriber = await self._connect()
        try:
            await subscriber.ask("SUBSCRIBE", self._key)
            async with asyncio.timeout(WATCH_RESTART_SECONDS):
                while True:
                    async with self._calls.turn():
                        remaining = await self._run(LEFT)
                    if not remaining:
                        notify()
                    pause = (
                        remaining
                        if isinstance(remaining, int) and remaining
                        else max(self._ttl_us, MICROSECONDS_PER_SECOND)
                    )
                    with suppress(TimeoutError):
                        async with asyncio.timeout(pause / MICROSECONDS_PER_SECOND):
                            await subscriber.wait_for_data()
                            notify()
        except TimeoutError:
            return
        finally:
            subscriber.close()

    # The server -----------------------------------------------------------------------------------------------------

    async def _run(self, script: str, *arguments: str | int) -> Reply:
        """Run a script and return its result. All scripts are idempotent, so a retry is safe."""
        if self._connection is not None:
            with suppress(UnavailableError):  # a connection is often found to be broken only when it is used
                return await self._evaluate(self._connection, script, arguments)
        self._connection = await self._connect_and_inspect()
        return await self._evaluate(self._connection, script, arguments)

    async def _evaluate(self, connection: Connection, script: str, arguments: tuple[str | int, ...]) -> Reply:
        try:
            return await connection.ask("EVAL", STATE + script, 1, self._key, self._me, self._since, *arguments)
        except BaseException:  # includes cancellation, since the reply would be mistaken for the next one
            self._disconnect()
            raise

    def _disconnect(self) -> None:
        if self._connection is not None:
            self._connection.close()
            self._connection = None

    async def _connect(self) -> Connection:
        return await connect_to_database(self._server, self._tls, self._user, self._database)

    async def _connect_and_inspect(self) -> Connection:
        """Connect, and check the server's eviction and persistence settings."""
        connection = await self._connect()
        try:
            info = await read_info(connection, self._server)
            self._since = 0 if await is_durable(connection) else await _estimate_start_time(connection, info)
        except BaseException:
            connection.close()
            raise
        if self._since and not self._warned:
            self._warned = True
            log.warning(FORGETS, self._server)
        return connection


async def connect_to_database(
    server: Address,
    tls: ssl.SSLContext | None,
    user: tuple[str, str] | Callable[[], tuple[str, str]] | None,
    database: int,
) -> Connection:
    """Connect, log in and select the database. Raise `UnavailableError` on failure."""
    connection = await connect(server, tls)
    try:
        if user is not None:
            name, password = user() if callable(user) else user
            await _log_in(connection, name, password)
        if database:
            await connection.ask("SELECT", database)
    except BaseException:
        connection.close()
        raise
    return connection


async def read_info(connection: Connection, server: Address) -> dict[str, str]:
    """Return the fields of `INFO`. Raise `UnavailableError` if the server may evict any key."""
    info = dict(line.partition(":")[::2] for line in str(await connection.ask("INFO")).splitlines())
    if info.get("maxmemory", "0") != "0" and info.get("maxmemory_policy", "").startswith("allkeys"):
        raise UnavailableError(f"{server}: {EVICTS}")
    return info


async def _log_in(connection: Connection, name: str, password: str) -> None:
    try:
        await connection.ask("AUTH", *([name] if name else []), password)
    except RedisReplyError as problem:
        if "unknown command" in str(problem):  # this reply quotes the password
            raise RedisReplyError("Redis: the server has no AUTH command; remove the password") from None
        raise


async def is_durable(connection: Connection) -> bool:
    """Return whether the server syncs every write before it replies. Return False if it does not reveal that."""
    try:
        settings = await connection.ask("CONFIG", "GET", "*append*")
    except RedisReplyError:
        return False
    words = settings if isinstance(settings, list) else []
    return dict(zip(words[::2], words[1::2], strict=True)).items() >= REMEMBERS.items()


async def _estimate_start_time(connection: Connection, info: dict[str, str]) -> int:
    """Return an upper bound on the server's start time, in microseconds on its own clock."""
    match await connection.ask("TIME"):
        case [str(seconds), str(rest)]:
            uptime = max(0, int(info.get("uptime_in_seconds", 0)) - 1)  # the first second may be partial
            return (int(seconds) - uptime) * MICROSECONDS_PER_SECOND + int(rest)
        case other:
            raise UnavailableError(f"unexpected reply to TIME from Redis: {other}")
