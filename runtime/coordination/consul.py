"""A lock in Consul: a key that is held by a session.

**Requests** (the HTTP API of a local agent or of a server):

- `PUT /v1/session/create` creates a session with a TTL, a lock delay, a behaviour, and no health checks.
- `PUT /v1/kv/KEY?acquire=SESSION` takes the key if no other session holds it.
- `GET /v1/kv/KEY?consistent` reads the holder, confirmed by a quorum. With `index` and `wait`, it waits for a change.
- `PUT /v1/session/renew/SESSION`, followed by a read of the key, renews.
- `PUT /v1/kv/KEY?release=SESSION` and `PUT /v1/session/destroy/SESSION` release.

With ACLs, the ACL token needs `session:write` for the agent's node and `key:write` for the key.

**The fencing token is the key's `ModifyIndex`** at the time of acquisition. Consul numbers writes by the index of its
Raft log, which only grows, even when keys are deleted. Every grant writes the key after all earlier grants did, so it
has a greater token. The other indexes are not monotonic. `LockIndex`, which Consul's own advice on fencing names,
counts the holders of one key. It restarts at 1 when the key is deleted (which the behaviour `delete` does
automatically), and at 0 when somebody writes the key without a session. `CreateIndex` is constant while the key exists.

The client remembers the token, because a write to the key changes its `ModifyIndex` without changing its holder. It
uses the session, `CreateIndex` and `LockIndex` to check that the grant still stands. A holder whose key is written by
somebody else therefore treats its grant as lost, and gets a greater token when it asks again. Restoring a snapshot, in
the same or a new cluster, takes the index back to that of the snapshot, so fencing checks must be reset too.

**A session's grant is released only once.** A release also destroys the session, so a delayed release request finds no
session and cannot release a later grant.

**Failure modes:**

- A TTL is between 10 s (or the servers' `session_ttl_min`) and 86400 s. Requests are clamped to this range, and the
  grant reports the result. The TTL is a lower bound. Consul ends a session up to two TTLs after its last renewal (its
  servers wait the full two), and later still if it elects a leader, because all sessions then restart. The lock delay
  comes on top of that. Under load, Consul may answer a renewal with a longer TTL than was requested.
- A renewal that arrives just as those two TTLs end can succeed although the session is being destroyed. A client that
  is this late may be replaced right after its renewal. The token tells the two apart.
- Sessions normally also end when the agent's node fails its health check (`serfHealth`), whatever is left of the TTL.
  The lock would then be lost before its granted time, so sessions are created without checks.
- A session still ends at once when its agent leaves the cluster, as a client agent does on SIGTERM. Only the *lock
  delay* then protects the holder: nobody can acquire the key for that long after its session has ended. By default, the
  delay therefore equals the TTL, and a TTL above the longest delay is refused. There is no delay after a release.
- Consul keeps lock delays only in memory, and loses them when it restarts from a snapshot. A release empties the key,
  whereas the end of a session leaves the holder's value, which names its delay. A client that finds such a value
  therefore waits for that delay itself, from when it first saw it.
- Locks are advisory. Anyone who can write the key can modify, delete or release it, whoever holds it.
- Newer releases reject keys with characters other than letters, digits and `,-_./`, and some suffixes such as `.json`.
- If the reply to a session's creation is lost, that session remains until its TTL expires. It holds nothing.
"""

import math
import re
import secrets
import ssl
import time
from collections.abc import AsyncGenerator, Callable, Mapping
from contextlib import suppress
from typing import Literal, NamedTuple
from urllib.parse import quote

import msgspec

from oneleader.runtime.coordination.common.client import (
    MIN_WATCH_SECONDS,
    WATCH_RESTART_SECONDS,
    Backoff,
    Calls,
    validate_time_to_live,
)
from oneleader.runtime.coordination.common.http import Endpoints, Reply, is_busy, with_repeat
from oneleader.runtime.coordination.service import Grant, RejectedError, UnavailableError, UnusableStoreError

MAX_TTL_SECONDS = 86400
"""The longest TTL that Consul accepts, in seconds."""
TOO_SHORT = re.compile(rb"Invalid Session TTL .*must be between \[([^=]+)=")
"""The error, sent with status 500, for a TTL below the servers' minimum."""
MAX_LOCK_DELAY_SECONDS = 60.0
FREE_LOCK_POLL_SECONDS = 1.0
"""Seconds between two hints while the key is free, because Consul does not announce the end of a lock delay."""
BAD_REQUEST = (301, 302, 303, 307, 308, 400)
"""The statuses of an invalid key, but also those of a wrong scheme or of a proxy that wants a login."""
SAFE_KEY = re.compile(r"[\w,-]+(/[\w,-]+)*", re.ASCII)
"""Consul redirects a path such as `a//b` to its clean form, and newer releases reject some characters and suffixes."""
HOLDER_VALUE = re.compile(rb"(oneleader [0-9a-f]+)(?: ([0-9]{1,5})ms)?")
"""The holder and its lock delay, which earlier releases omit."""
ATTEMPTS = 3
UNITS = {"ns": 1e-9, "us": 1e-6, "µs": 1e-6, "ms": 1e-3, "s": 1.0, "m": 60.0, "h": 3600.0}
PART = re.compile(rf"(\d+\.?\d*)({'|'.join(UNITS)})")
DURATION = re.compile(rf"(?:{PART.pattern})+")


class _Session(msgspec.Struct):
    id: str = msgspec.field(name="ID")
    time_to_live: str = msgspec.field(name="TTL", default="")


class _Key(msgspec.Struct, rename="pascal"):
    create_index: int
    modify_index: int
    lock_index: int
    session: str = ""
    value: bytes | None = None


class _HeldGrant(NamedTuple):
    """A grant, with the values that show whether it still stands."""

    token: int
    session: str
    create_index: int
    lock_index: int

    def is_valid(self, key: _Key | None) -> bool:
        return key is not None and (key.session, key.create_index, key.lock_index) == self[1:]


class ConsulLock:
    """A `LockService` backed by a Consul key.

    Args:
        agent: The agent's URL, usually `http://127.0.0.1:8500`.
        key: The key that represents the lock.
        timeout: The time limit of each call, in seconds.
        lock_delay: Consul's lock delay, in seconds, up to 60. By default, it equals the TTL.
        behavior: What happens to the key when its holder's session expires. An explicit release always keeps the key.
        tls: The context for https.
        token: An ACL token, or a function that returns the current one.
    """

    def __init__(
        self,
        agent: str,
        key: str,
        *,
        timeout: float = 5.0,
        lock_delay: float | None = None,
        behavior: Literal["release", "delete"] = "release",
        tls: ssl.SSLContext | None = None,
        token: str | Callable[[], str] | None = None,
    ) -> None:
        if not key or key.startswith("/"):
            raise ValueError(f"the lock's key must not be empty or start with a slash, got {key!r}")
        if lock_delay is not None and not 0 <= lock_delay <= MAX_LOCK_DELAY_SECONDS:
            raise ValueError(f"the lock delay must be from 0 to {MAX_LOCK_DELAY_SECONDS:g} s, got {lock_delay}")
        if behavior not in ("release", "delete"):
            raise ValueError(f"the behavior must be release or delete, got {behavior!r}")
        self._calls = Calls(timeout)
        self._token = token
        self._agent = Endpoints([agent], "consul", timeout, tls, self._headers, _should_retry)
        self._path = f"/v1/kv/{quote(key)}"
        self._name = f"lock {key}"
        self._is_key_safe = SAFE_KEY.fullmatch(key) is not None
        self._value = f"oneleader {secrets.token_hex(8)}".encode()
        self._lock_delay, self._behavior = lock_delay, behavior
        self._session: _Session | None = None
        self._requested_ttl = 0
        self._session_delay_ms = 0
        self._abandoned_key: _Key | None = None
        """The key as another client's ended session has left it."""
        self._takeover_time = -math.inf
        self._held: _HeldGrant | None = None
        self._releasing: str | None = None
        """The session of a grant whose release is pending."""

    async def acquire(self, time_to_live: float) -> Grant | None:
        seconds = min(math.ceil(validate_time_to_live(time_to_live)), MAX_TTL_SECONDS)
        if self._lock_delay is None and seconds > MAX_LOCK_DELAY_SECONDS:
            raise UnusableStoreError(
                f"Consul protects a holder whose agent stops for at most {MAX_LOCK_DELAY_SECONDS:g} s, which does not "
                f"cover a lease of {time_to_live:g} s; shorten the lease, or add "
                f"?lock-delay={MAX_LOCK_DELAY_SECONDS:g} to the URL to accept two holders for the rest of it"
            )

        async def attempt() -> tuple[Grant | None] | None:
            held = await self._read_key()
            if self._is_delayed(held, seconds):
                return (None,)
            if held is not None and held.session and (self._session is None or held.session != self._session.id):
                return (None,)
            session, granted = await self._ensure_session(seconds, keep=held is not None and bool(held.session))
            if held is None or held.session != session:
                if not await self._acquire_key(session):
                    return (None,)
                held = await self._read_key()
            if held is None or held.session != session:
                return None  # the session has ended in the meantime, or the key was deleted
            if self._held is None or not self._held.is_valid(held):
                self._held = _HeldGrant(held.modify_index, session, held.create_index, held.lock_index)
            return (Grant(self._held.token, granted),)

        async with self._calls.turn():
            await self._flush_release()
            (grant,) = await with_repeat(attempt, ATTEMPTS, "acquiring the lock")
            return grant

    async def renew(self, token: int) -> float | None:
        async with self._calls.turn():
            held = self._held
            if held is None or held.token != token or held.session == self._releasing:
                return None
            granted = await self._renew(held.session)
            return granted if granted is not None and held.is_valid(await self._read_key()) else None

    async def release(self, token: int) -> None:
        if self._held is not None and self._held.token == token:
            self._releasing = self._held.session  # before waiting for a turn, so that it is never granted again
        async with self._calls.turn():
            await self._flush_release()

    async def freed(self) -> AsyncGenerator[None]:
        async for _ in self._calls.hints(self._watch):
            yield

    async def close(self) -> None:
        if self._calls.closed:
            return
        with suppress(UnavailableError):
            async with self._calls.turn():
                await self._flush_release()
                if self._session is not None:
                    self._releasing = self._session.id
                    await self._flush_release()
        self._calls.end()
        await self._agent.close()

    def find_takeover_time(self) -> float:
        """Return the monotonic time at which the key of an ended session can be taken, or else -inf.

        A caller that gives up earlier would leave it forever, because the next one starts counting again.
        """
        return self._takeover_time

    def _is_delayed(self, key: _Key | None, ttl: float) -> bool:
        """Return whether another client whose session has ended may still rely on its lock delay."""
        holder = None if key is None or key.session else HOLDER_VALUE.fullmatch(key.value or b"")
        if holder is None or holder[1] == self._value:
            self._abandoned_key = None
            self._takeover_time = -math.inf
        elif key != self._abandoned_key:
            delay = self._choose_delay(ttl) if holder[2] is None else int(holder[2]) / 1000
            self._abandoned_key = key
            self._takeover_time = time.monotonic() + delay
        return time.monotonic() < self._takeover_time

    def _choose_delay(self, ttl: float) -> float:
        return min(ttl, MAX_LOCK_DELAY_SECONDS) if self._lock_delay is None else self._lock_delay

    # Sessions -------------------------------------------------------------------------------------------------------

    async def _ensure_session(self, seconds: int, *, keep: bool) -> tuple[str, float]:
        """Renew or create a session, and return its ID and TTL.

        A session that was created with a different TTL is left to expire, unless `keep` is set because it holds the
        key.
        """
        if self._session is not None and (self._requested_ttl == seconds or keep):
            granted = await self._renew(self._session.id)
            if granted is not None:
                return self._session.id, granted
        granted = float(seconds)
        reply = await self._create_session(granted)
        if (minimum := TOO_SHORT.search(reply.body)) is not None:
            granted = _seconds(minimum[1].decode())
            reply = await self._create_session(granted)
        if reply.status != 200:
            raise reply.make_unexpected_error("creating a session")
        self._session, self._requested_ttl, self._held = reply.read(_Session), seconds, None
        self._session_delay_ms = round(self._choose_delay(granted) * 1000)
        return self._session.id, granted

    async def _create_session(self, seconds: float) -> Reply:
        request = {
            "Name": self._name,
            "TTL": f"{seconds:g}s",
            "LockDelay": f"{round(self._choose_delay(seconds) * 1000)}ms",
            "Behavior": self._behavior,
            "Checks": [],  # the name of NodeChecks in older releases
            "NodeChecks": [],
        }
        return await self._agent.ask("PUT", "/v1/session/create", request)

    async def _renew(self, session: str) -> float | None:
        reply = await self._agent.ask("PUT", f"/v1/session/renew/{session}")
        if reply.status == 404:
            if self._session is not None and self._session.id == session:
                self._session = self._held = None
            return None
        if reply.status != 200:
            raise reply.make_unexpected_error("renewing a session")
        renewed = reply.read(list[_Session])
        if len(renewed) != 1:
            raise reply.make_unexpected_error("renewing a session")
        return _seconds(renewed[0].time_to_live)

    async def _flush_release(self) -> None:
        """Complete a pending release.

        The key is released first, to avoid the lock delay. Destroying the session then disarms delayed requests.
        """
        if self._releasing is None:
            return
        for path, params in (
            (self._path, {"release": self._releasing}),
            (f"/v1/session/destroy/{self._releasing}", None),
        ):
            reply = await self._agent.ask("PUT", path, params=params)
            if reply.status not in (200, 404):
                raise reply.make_unexpected_error("releasing the lock")
        if self._held is not None and self._held.session == self._releasing:
            self._held = None
        if self._session is not None and self._session.id == self._releasing:
            self._session = None
        self._releasing = None

    # The key --------------------------------------------------------------------------------------------------------

    async def _read_key(self) -> _Key | None:
        reply = await self._agent.ask("GET", self._path, params={"consistent": ""})
        if reply.status == 404:
            return None
        if reply.status in BAD_REQUEST:
            advice = "Check that the URL has the scheme and the port of Consul's HTTP API"
            if not self._is_key_safe:
                advice += ", and name the lock with letters, digits and `,-_./`, without empty, `.` or `..` parts"
            raise RejectedError(f"{reply.make_unexpected_error('reading the key')}. {advice}")
        if reply.status != 200:
            raise reply.make_unexpected_error("reading the key")
        keys = reply.read(list[_Key])
        if len(keys) != 1:
            raise reply.make_unexpected_error("reading the key")
        return keys[0]

    async def _acquire_key(self, session: str) -> bool:
        value = b"%s %dms" % (self._value, self._session_delay_ms)
        reply = await self._agent.ask("PUT", self._path, content=value, params={"acquire": session})
        if reply.status != 200:
            raise reply.make_unexpected_error("acquiring the lock")
        return reply.body.strip() == b"true"

    async def _watch(self, notify: Callable[[], None]) -> None:
        """Follow the key with blocking queries. Consul adds up to a sixteenth to the requested wait."""
        index, wait = 0, WATCH_RESTART_SECONDS
        backoff = Backoff()
        previous_keys: list[_Key] | None = None
        while True:
            start = time.monotonic()
            params = {
                "consistent": "",
                **({} if index == 0 else {"index": str(index), "wait": f"{wait:g}s"}),
            }
            reply = await self._agent.ask(
                "GET", self._path, params=params, share=WATCH_RESTART_SECONDS * 17 / 16 + self._calls.timeout
            )
            if reply.status not in (200, 404):
                raise reply.make_unexpected_error("watching the key")
            keys = reply.read(list[_Key]) if reply.status == 200 else []
            if is_free := not keys or not keys[0].session:
                notify()
            wait = FREE_LOCK_POLL_SECONDS if is_free else WATCH_RESTART_SECONDS
            try:
                new_index = int(reply.headers.get("X-Consul-Index", "0"))
            except ValueError as error:
                raise UnavailableError("the response has an invalid X-Consul-Index") from error
            if new_index <= 0:
                raise UnavailableError("the response has no X-Consul-Index")
            index = 0 if new_index < index else new_index  # the index may go back when the servers are restored
            # A query can return early without a change: for a missing key, writes to other keys also wake it.
            if keys == previous_keys and time.monotonic() - start < MIN_WATCH_SECONDS:
                await backoff.pause()
            else:
                backoff.reset()
            previous_keys = keys

    def _headers(self) -> Mapping[str, str]:
        token = self._token() if callable(self._token) else self._token
        return {} if token is None else {"X-Consul-Token": token}


def _should_retry(reply: Reply) -> bool:
    return is_busy(reply) and TOO_SHORT.search(reply.body) is None


def _seconds(duration: str) -> float:
    """Parse a Go duration such as `1m30s` into seconds. May raise `UnavailableError`."""
    if not DURATION.fullmatch(duration):
        raise UnavailableError(f"the response has an invalid TTL: {duration!r}")
    return sum(float(number) * UNITS[unit] for number, unit in PART.findall(duration))
