"""A lock in a single Redis server: a hash that records the holder, the fencing token and the expiry time.

**Requests** (Redis 5 or newer, or Valkey). Each operation is an atomic Lua script. A new connection also sends `INFO`,
`CONFIG GET` and `TIME`, and a subscription reports releases. A key that is not such a hash is never changed.

**The fencing token** is one more than the last, and at least the server's clock in microseconds. The clock covers a
server that has lost its data: tokens continue above the earlier ones, unless its clock was also set back.

**Persistence** determines when the server grants. With `appendonly yes`, `appendfsync always` and
`no-appendfsync-on-rewrite no`, each grant is on disk before any client hears of it. Otherwise a server that has just
started may have forgotten the holder. A client then waits until the server has been up for its own lease duration, and
for that of the holder that it last saw. Meanwhile a holder that the server still remembers can renew. A forgotten
holder loses the lock, and reserves it until it has stopped working or its lease ends. A durable server may also have
started without its files, so every grant is delayed until the holder has had time for that. So is the grant to a waiter
that sees the key disappear.

**Failure modes:**

- A forgotten holder that cannot reach the restarted server can overlap with a new client whose lease is shorter,
  or with any new client if a durable server has lost its files.
- If the key is deleted, a new client can overlap with the holder until the holder's next renewal.
- Redis has no quorum. A server that takes over (Sentinel, Cluster, a promoted replica) may have missed the last grants,
  and the old one may keep granting. Two clients may then consider themselves the holder for longer than a lease, and
  only the token tells them apart. Use a single server, and wait for it when it is down.
- Time is measured by the server's wall clock. Setting it forward ends a lease early.
- A server that may evict any key to free memory would forget the holder, so the client refuses to use it.
- Anyone who can write the key can steal the lock.
- When the lock is freed, all waiters are notified at once, and all but one fail to acquire it.
"""

import asyncio
import secrets
import ssl
from collections.abc import AsyncGenerator, Awaitable, Callable
from contextlib import suppress
from pathlib import Path

from oneleader.runtime.coordination.common.client import WATCH_RESTART_SECONDS, Calls, validate_time_to_live
from oneleader.runtime.coordination.common.sharing import wait_for_event
from oneleader.runtime.coordination.drivers.redis_server import MICROSECONDS_PER_SECOND, Endpoint, Server
from oneleader.runtime.coordination.drivers.redis_wire import Reply, run_blocking
from oneleader.runtime.coordination.service import Grant, UnavailableError, UnusableStoreError
from oneleader.runtime.transport.addresses import Address

MAX_RENEWAL_INTERVAL_SECONDS = 1.0
"""How often a holder should renew, so that it reserves a forgotten lock before `MIN_RESTART_WAIT_SECONDS` end."""
MIN_RESTART_WAIT_SECONDS = 2.0
POLL_INTERVAL_SECONDS = 1.0
"""Seconds between two reads of the lock by a waiter that has no subscription."""

# EXISTS may fail, because an ACL may not allow it.
STATE = """
local since, me = tonumber(ARGV[1]), ARGV[2]
local found = redis.pcall('HMGET', KEYS[1], 'holder', 'token', 'until')
if found.err then return string.find(found.err, 'WRONGTYPE') and 'foreign' or found end
local holder, token, stored_end = found[1], tonumber(found[2]), tonumber(found[3])
if not (holder and token and stored_end) then
  if holder or found[2] or found[3] or redis.pcall('EXISTS', KEYS[1]) == 1 then return 'foreign' end
  holder, token, stored_end = '', 0, 0
elseif holder ~= '' and not (#holder == 32 and string.find(holder, '^%x+$')) then
  return 'foreign'
end
local time = redis.call('TIME')
local now, ends = time[1] * 1000000 + time[2], stored_end
if ends <= now then holder, ends = '', 0 end
"""
"""The prologue of every script. Times are microseconds on the server's clock, and an expired lock has no holder."""

# The server may remember a grant that is older than the latest one, or than the last one released.
ACQUIRE = f"""{STATE}
local lasts, given_up, seen = tonumber(ARGV[3]), tonumber(ARGV[4]), tonumber(ARGV[5])
local rival_lasts, has_paused, is_durable = tonumber(ARGV[6]), ARGV[7] == '1', ARGV[8] == '1'
local pause = {round(MIN_RESTART_WAIT_SECONDS * MICROSECONDS_PER_SECOND)}
local wait = is_durable and 0 or math.max(lasts, pause)
if token < seen or not is_durable and token == seen and stored_end > 0 then wait = math.max(wait, rival_lasts) end
if holder == me and (token <= given_up or token < seen) then holder, ends = '', 0 end
if holder == '' and wait > 0 and now < since + wait or holder ~= '' and holder ~= me then
  return {{0, token, ends - now}}
end
if holder == '' then
  if token < seen and rival_lasts > 0 and not has_paused then return {{2, pause}} end
  if since <= now and now < since + pause then return {{2, since + pause - now}} end
  token = math.max(token, seen, now - 1) + 1
end
ends = math.max(ends, now + lasts)
redis.call('HSET', KEYS[1], 'holder', me, 'token', token, 'until', ends)
return {{1, token, ends}}
"""
RENEW = f"""{STATE}
local mine, my_end = tonumber(ARGV[3]), tonumber(ARGV[5])
if holder == me and token == mine then
  ends = math.max(ends, now + tonumber(ARGV[4]))
  redis.call('HSET', KEYS[1], 'until', ends)
  return ends
end
if now < my_end and (token < mine or token == mine and stored_end > 0) then
  redis.call('HSET', KEYS[1], 'holder', me, 'token', mine, 'until', my_end)
end
return 0
"""
RELEASE = f"""{STATE}
if holder ~= me or token ~= tonumber(ARGV[3]) and ARGV[3] ~= 'any' then return 0 end
redis.call('HSET', KEYS[1], 'holder', '', 'until', 0)
redis.pcall('PUBLISH', KEYS[1], 'free')
return 1
"""
LEFT = f"{STATE} return math.max(0, ends - now)"


class RedisLock:
    """A client of the lock stored under `key` in the database with the number `database`.

    `user` is a name and a password, or a function that returns the current ones. The default user's name is empty.
    An `Endpoint` as `server` replaces `tls`, `user` and `database`.
    """

    def __init__(
        self,
        server: Address | Path | Endpoint,
        key: str,
        *,
        timeout: float = 5.0,
        tls: ssl.SSLContext | None = None,
        user: tuple[str, str] | Callable[[], tuple[str, str]] | None = None,
        database: int = 0,
    ) -> None:
        if not key:
            raise ValueError("the lock's key must not be empty")
        if not isinstance(server, Endpoint):
            server = Endpoint(server, tls, (lambda: user) if isinstance(user, tuple) else user, database, user)
        self._calls = Calls(timeout)
        self._server, self._key = Server.share(server), key
        self._me = secrets.token_hex(16)
        self._ttl_us = 0
        self._ends_us = 0
        """When this client's last grant expires, on the server's clock."""
        self._highest_token = 0
        """The highest token seen, whichever client held it."""
        self._rival_ttl_us = 0
        """The longest time that was seen to be left of another client's grant with that token."""
        self._granted, self._released = -1, -1
        """The last token granted and the last one released or lost. Such a grant is never returned again."""

    async def acquire(self, time_to_live: float) -> Grant | None:
        validate_time_to_live(time_to_live)
        has_paused = False
        while True:
            async with self._calls.turn():
                outcome = await self._acquire(time_to_live, self._run, has_paused=has_paused)
            if not isinstance(outcome, float):
                return outcome
            await asyncio.sleep(outcome)  # a refusal would tell a client that tries once that the lock is held
            has_paused = True

    def acquire_blocking(self, time_to_live: float, loop: asyncio.AbstractEventLoop) -> Grant | None:
        """Acquire in the calling thread, before the client is used in `loop`. Return None if that fails in any way."""
        if (server := self._server.borrow(loop)) is not None:
            with suppress(UnavailableError):
                outcome = run_blocking(
                    self._acquire(
                        time_to_live, lambda script, *rest: server.evaluate_blocking(script, self._key, self._me, *rest)
                    )
                )
                return None if isinstance(outcome, float) else outcome
        return None

    def release_blocking(self, loop: asyncio.AbstractEventLoop) -> bool:
        """Release the grant of `acquire_blocking`. Return False if that fails, in which case `close` is needed."""
        if (server := self._server.borrow(loop)) is not None:
            with suppress(UnavailableError):
                run_blocking(server.evaluate_blocking(RELEASE, self._key, self._me, self._granted))
                return True
        return False

    async def renew(self, token: int) -> float | None:
        async with self._calls.turn():
            if token != self._granted or token == self._released:
                return None
            ends = await self._run(RENEW, token, self._ttl_us, self._ends_us)
            if not isinstance(ends, int) or not ends:
                self._released = token
                return None
            self._ends_us = ends
            return self._ttl_us / MICROSECONDS_PER_SECOND

    async def release(self, token: int) -> None:
        if token == self._granted:
            self._released = token  # before waiting for a turn, which may never come, so it is not granted again
        async with self._calls.turn():
            if token == self._released:
                await self._run(RELEASE, token)

    async def freed(self) -> AsyncGenerator[None]:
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
        self._server.release()

    async def _acquire(
        self, time_to_live: float, run: Callable[..., Awaitable[Reply]], *, has_paused: bool = False
    ) -> Grant | float | None:
        """Ask once. A number is the seconds to leave to a forgotten holder before asking again."""
        self._ttl_us = max(1, round(time_to_live * MICROSECONDS_PER_SECOND))
        match await run(
            ACQUIRE, self._ttl_us, self._released, self._highest_token, self._rival_ttl_us, int(has_paused)
        ):
            case [1, int(token), int(ends)]:
                self._granted = self._highest_token = token
                self._ends_us, self._rival_ttl_us = ends, 0
                return Grant(token, self._ttl_us / MICROSECONDS_PER_SECOND)
            case [0, int(token), int(left)]:
                seen = max((self._highest_token, self._rival_ttl_us), (token, max(0, left)))
                self._highest_token, self._rival_ttl_us = seen
                return None
            case [2, int(pause)]:
                return pause / MICROSECONDS_PER_SECOND
            case other:
                raise UnavailableError(f"unexpected reply from Redis: {other}")

    async def _watch(self, notify: Callable[[], None]) -> None:
        """Call `notify` when the lock is released or its lease expires.

        A lease that starts after one read of the lock is missed until the next read, one lease duration later.
        """
        subscriptions = self._server.get().subscriptions
        with subscriptions.subscribe(self._key) as woken:
            if self._key not in subscriptions.confirmed:
                await wait_for_event(woken, POLL_INTERVAL_SECONDS)
            while True:
                async with self._calls.turn():
                    left = await self._run(LEFT)
                if not isinstance(left, int) or not left:
                    notify()
                    left = max(self._ttl_us, MICROSECONDS_PER_SECOND)
                limit = WATCH_RESTART_SECONDS if self._key in subscriptions.confirmed else POLL_INTERVAL_SECONDS
                if await wait_for_event(woken, min(left / MICROSECONDS_PER_SECOND, limit)):
                    notify()
                    await wait_for_event(woken, 0.001)  # the request that the hint causes goes before the next read

    async def _run(self, script: str, *arguments: str | int) -> Reply:
        reply = await self._server.get().evaluate(script, self._key, self._me, *arguments)
        if reply == "foreign":
            raise UnusableStoreError(
                f"the Redis key {self._key!r} holds other data, which was left unchanged; choose another name for the "
                "lock, or add ?prefix=locks: to the URL on every client"
            )
        return reply
