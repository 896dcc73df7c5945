"""A lock in etcd: a key that exists while the lock is held, and expires with its holder's lease.

**Requests** (etcd API v3 through its JSON gateway, 3.4 or newer):

- `/v3/kv/range` reads the key. The read is linearizable, so a quorum has confirmed it.
- `/v3/lease/grant` and `/v3/lease/keepalive` maintain a lease, which belongs to the client and outlives a grant.
- `/v3/kv/txn` acquires: if the key has no create revision (it does not exist), put it, bound to the lease, with a value
  that only this client knows. It also releases: if the create revision equals the token, delete the key.
- `/v3/watch` reports deletions of the key.
- `/v3/lease/revoke` is called when the client closes, and `/v3/auth/authenticate` if a user is configured.

**The fencing token is the key's create revision.** The revision is a store-wide counter that every writing transaction
increments, and a key's create revision is that of the transaction that created it. Every grant creates the key, after a
release or an expiry has deleted it, so every grant has a greater token. The *lease ID* would not work, because it is
unique but not monotonic. A store that is restored from an older backup resumes counting from there.

**A renewal** is a keepalive *and* a read of the key, because the lease may outlive a key that somebody has deleted.

**Failure modes:**

- etcd grants whole seconds, and at least 1.5 times its own election timeout. With the default (1 s), a request for 1 s
  is granted 2 s. Requests are rounded up. etcd checks for expired leases twice a second.
- When etcd elects a leader, all leases restart, so a dead holder keeps the lock for longer.
- A keepalive is answered by the leader alone, even by one that does not know yet that it is partitioned. The read of
  the key then finds no quorum. For the case in between, a new leader extends every lease by an election timeout.
- Releases before 3.4.31 and 3.5.13 can revoke live leases, based on the clock of a former leader that was paused
  (https://github.com/etcd-io/etcd/issues/15247). The lock is then lost early, and another client may take it while this
  one still considers itself the holder. Only the token tells them apart. The client refuses a cluster of several
  members if any endpoint that it can reach runs such a release.
- A learner rejects every request, so the next endpoint is tried. An authentication token expires with time, or when
  users or roles change, and a new one is then requested.
- The JSON gateway is on the members' client port, or on that of `--listen-client-http-urls` if that is set.
- When the lock is freed, all waiters are notified at once, and all but one fail to acquire it.
- Anyone who can write the key can steal the lock. Restrict its prefix to one role.
"""

import asyncio
import base64
import math
import re
import secrets
import ssl
import time
from collections.abc import AsyncGenerator, Callable, Mapping, Sequence
from contextlib import suppress

import msgspec

from oneleader.runtime.coordination.common.client import WATCH_RESTART_SECONDS, Calls, validate_time_to_live
from oneleader.runtime.coordination.common.http import Endpoints, Reply, is_busy, read_json, with_repeat
from oneleader.runtime.coordination.service import Grant, RejectedError, UnavailableError, UnusableStoreError
from oneleader.runtime.coordination.urls import suggest_leading_slash

INVALID, NOT_FOUND, PERMISSION_DENIED, UNAUTHENTICATED = 3, 5, 7, 16
"""gRPC status codes, which the gateway passes on."""
LEARNER = "etcdserver: rpc not supported for learner"
LOGIN_REQUIRED = "etcdserver: user name is empty"
NO_USERS = "etcdserver: authentication is not enabled"
ATTEMPTS = 3
RELEASE = re.compile(rb'"etcdserver": ?"3\.([45])\.(\d+)')
FIRST_FIXED_PATCH = {b"4": 31, b"5": 13}
VERSION_GRACE_SECONDS = 0.5
"""The longest time for which a silent endpoint delays the check of the releases."""
RELEASE_CHECK_INTERVAL_SECONDS = 60.0
"""The check is repeated, because a member may have been down, or may have been added or replaced since."""
REVOKES_EARLY = (
    "this release of etcd can take the lock from a client that renews it, after its cluster of {} members elects a new "
    "leader, which gives two holders. Upgrade to 3.4.31, 3.5.13 or later"
)
GATEWAY_DISABLED = (
    "etcd's JSON gateway is not enabled at this address (status 404 for /v3/). Set `enable-grpc-gateway: true` in "
    "etcd's configuration file, or pass --enable-grpc-gateway; with --config-file it can be off by default"
)
COMMON_NAME_REJECTED = (
    "etcd's JSON gateway rejects client certificates with a Common Name (CN) when authentication is enabled. Use a "
    "certificate whose subject has no CN, and log in with ?user=NAME&password-file=FILE"
)


class _Key(msgspec.Struct):
    value: str = ""
    create_revision: int = 0
    lease: int = 0


class _Range(msgspec.Struct):
    kvs: list[_Key] = []


class _Response(msgspec.Struct):
    response_range: _Range | None = None


class _Txn(msgspec.Struct):
    succeeded: bool = False
    responses: list[_Response] = []


class _Lease(msgspec.Struct):
    id: int = msgspec.field(name="ID", default=0)
    time_to_live: int = msgspec.field(name="TTL", default=0)


class _KeptAlive(msgspec.Struct):
    result: _Lease


class _Event(msgspec.Struct):
    type: str = "PUT"


class _WatchResult(msgspec.Struct):
    created: bool = False
    canceled: bool = False
    events: list[_Event] = []


class _WatchResponse(msgspec.Struct):
    result: _WatchResult | None = None


class _Error(msgspec.Struct):
    code: int = 0
    grpc_code: int = 0
    message: str = ""
    error: msgspec.Raw = msgspec.Raw(b'""')
    """The error as text or, in a streaming response, a nested error object."""


class _Members(msgspec.Struct):
    members: list[msgspec.Raw] = []


class _AuthResponse(msgspec.Struct):
    token: str


class EtcdLock:
    """A `LockService` backed by an etcd key.

    Args:
        endpoints: The servers' URLs, such as `https://etcd1:2379`. They are tried in turn.
        key: The key that represents the lock.
        timeout: The time limit of each call, in seconds.
        tls: The context for https, with a client certificate if the servers require one.
        user: If authentication is enabled, a name and a password, or a function that returns the current ones.
    """

    def __init__(
        self,
        endpoints: Sequence[str],
        key: str,
        *,
        timeout: float = 5.0,
        tls: ssl.SSLContext | None = None,
        user: tuple[str, str] | Callable[[], tuple[str, str]] | None = None,
    ) -> None:
        if not key:
            raise ValueError("the lock's key must not be empty")
        self._calls = Calls(timeout)
        self._servers = Endpoints(
            endpoints, "etcd", timeout, tls, self._headers, _should_try_next, _explain_gateway_error
        )
        self._name, self._key = key, _base64(key)
        self._me = _base64(secrets.token_hex(16))
        self._user = user
        self._session_token: str | None = None
        self._lease: int | None = None
        self._lease_ttl = 0
        self._next_release_check = -math.inf
        self._granted, self._released = -1, -1
        """The last token granted and the last one released. A released grant is never returned again."""

    async def acquire(self, time_to_live: float) -> Grant | None:
        seconds = max(1, math.ceil(validate_time_to_live(time_to_live)))
        async with self._calls.turn():
            held = await self._read_key()
            await self._reject_early_revocation()
            if held is not None and held.value != self._me:
                return None
            if held is not None and held.create_revision == self._released:
                await self._delete(held.create_revision)

            async def take() -> tuple[Grant | None] | None:
                lease, granted = await self._ensure_lease(seconds, may_be_longer=held is not None)
                return await self._create_key(lease, granted)

            (grant,) = await with_repeat(take, ATTEMPTS, "acquiring the lock")
            self._granted = self._granted if grant is None else grant.token
            return grant

    async def renew(self, token: int) -> float | None:
        async with self._calls.turn():
            if self._lease is None or token != self._granted or token == self._released:
                return None
            granted = await self._keep_alive(self._lease)
            if granted is None:
                return None
            held = await self._read_key()
            ours = held is not None and (held.create_revision, held.value, held.lease) == (token, self._me, self._lease)
            return granted if ours else None

    async def release(self, token: int) -> None:
        if token == self._granted:
            self._released = token  # before waiting for a turn, which may never come, so it is not granted again
        async with self._calls.turn():
            if token == self._released:
                await self._delete(token)

    async def freed(self) -> AsyncGenerator[None]:
        async for _ in self._calls.hints(self._watch):
            yield

    async def close(self) -> None:
        if self._calls.closed:
            return
        with suppress(UnavailableError):
            async with self._calls.turn():
                if self._lease is not None:
                    await self._ask("/v3/lease/revoke", {"ID": str(self._lease)})
        self._calls.end()
        await self._servers.close()

    async def _read_key(self) -> _Key | None:
        """Read the key, or return None if it does not exist."""
        keys = (await self._ask("/v3/kv/range", {"key": self._key})).read(_Range).kvs
        return keys[0] if keys else None

    async def _ensure_lease(self, seconds: int, *, may_be_longer: bool) -> tuple[int, float]:
        """Refresh or create a lease, and return its ID and duration.

        A lease that was created with a different duration is left to expire. A longer one that holds the lock is
        reused, because if the reply is lost, the client still relies on its earlier grant.
        """
        if self._lease is not None and (self._lease_ttl == seconds or (may_be_longer and self._lease_ttl > seconds)):
            granted = await self._keep_alive(self._lease)
            if granted is not None:
                return self._lease, granted
        new_lease = (await self._ask("/v3/lease/grant", {"TTL": str(seconds)})).read(_Lease)
        self._lease, self._lease_ttl = new_lease.id, seconds
        return new_lease.id, float(new_lease.time_to_live)

    async def _keep_alive(self, lease: int) -> float | None:
        reply = await self._ask("/v3/lease/keepalive", {"ID": str(lease)})
        granted = reply.read(_KeptAlive).result.time_to_live
        if granted <= 0:
            self._lease = None
            return None
        return float(granted)

    async def _create_key(self, lease: int, granted: float) -> tuple[Grant | None] | None:
        """Create the key, or find out who owns it. Return a 1-tuple with the outcome, or None to retry."""
        put = {"request_put": {"key": self._key, "value": self._me, "lease": str(lease)}}
        get = {"request_range": {"key": self._key}}
        taken = await self._transaction(0, [put, get], [get])
        if taken is None:
            self._lease = None
            return None
        held = _find_key(taken)
        if held is None or held.value != self._me:
            return (None,)
        if held.lease != lease:  # an earlier request, whose reply was lost, bound it to an earlier lease
            bound = await self._transaction(held.create_revision, [put], [])
            if bound is None or not bound.succeeded:
                return None
        return (Grant(held.create_revision, granted),)

    async def _delete(self, revision: int) -> None:
        await self._transaction(revision, [{"request_delete_range": {"key": self._key}}], [])

    async def _transaction(self, revision: int, then: list[object], otherwise: list[object]) -> _Txn | None:
        """Run `then` if the key has create revision `revision` (0 if it is absent), and `otherwise` if not.

        Return None if the lease does not exist.
        """
        condition = {"key": self._key, "target": "CREATE", "result": "EQUAL", "create_revision": str(revision)}
        body = {"compare": [condition], "success": then, "failure": otherwise}
        reply = await self._ask("/v3/kv/txn", body, but=NOT_FOUND)
        return reply.read(_Txn) if reply.status == 200 else None

    async def _watch(self, notify: Callable[[], None]) -> None:
        await self._authenticate()
        request = {"create_request": {"key": self._key, "filters": ["NOPUT"]}}
        try:
            async with (
                asyncio.timeout(WATCH_RESTART_SECONDS),
                self._servers.stream("POST", "/v3/watch", request) as lines,
            ):
                async for line in lines:
                    update = read_json(line, _WatchResponse).result
                    if update is None or update.canceled:
                        self._session_token = None  # it may have expired
                        raise UnavailableError(f"etcd rejected the watch: {line.decode('utf-8', 'replace')}")
                    if update.created and await self._read_key() is None:
                        notify()
                    if any(event.type == "DELETE" for event in update.events):
                        notify()
        except TimeoutError:
            return
        raise UnavailableError("the watch ended unexpectedly")

    async def _reject_early_revocation(self) -> None:
        """Raise `UnusableStoreError` if a former etcd leader can revoke live leases, which takes several members."""
        if time.monotonic() < self._next_release_check:
            return
        replies = await self._servers.ask_each("/version", min(self._calls.timeout / 4, VERSION_GRACE_SECONDS))
        versions = [reply.body for reply in replies if reply is not None and reply.status == 200]
        if any(map(_revokes_early, versions)):
            members = (await self._ask("/v3/cluster/member/list", {})).read(_Members).members
            if len(members) > 1:
                raise UnusableStoreError(REVOKES_EARLY.format(len(members)))
        self._next_release_check = time.monotonic() + RELEASE_CHECK_INTERVAL_SECONDS

    async def _ask(self, path: str, body: Mapping[str, object], *, but: int | None = None) -> Reply:
        """Send an authenticated request. Raise `UnavailableError` for an error reply, unless its code is `but`."""
        await self._authenticate()
        reply = await self._servers.ask("POST", path, body)
        if reply.status != 200 and self._user is not None and _parse_error(reply).code in (INVALID, UNAUTHENTICATED):
            # The token has expired, users or roles have changed, or authentication has just been enabled.
            self._session_token = None
            await self._authenticate()
            reply = await self._servers.ask("POST", path, body)
        if reply.status != 200 and _parse_error(reply).code != but:
            if _parse_error(reply).code == PERMISSION_DENIED:
                raise RejectedError(self._explain_permission_denied())
            error = reply.make_unexpected_error(path)
            raise RejectedError(str(error)) if _parse_error(reply).message == LOGIN_REQUIRED else error
        return reply

    def _explain_permission_denied(self) -> str:
        problem = f"etcd: permission denied for the key {self._name!r}: the user needs a role with readwrite on it"
        if self._name.startswith("/"):
            return problem
        return f"{problem}. If the key should start with a slash, {suggest_leading_slash(self._name)}"

    async def _authenticate(self) -> None:
        if self._user is None or self._session_token is not None:
            return
        name, password = self._user() if callable(self._user) else self._user
        reply = await self._servers.ask("POST", "/v3/auth/authenticate", {"name": name, "password": password})
        if reply.status == 200:
            self._session_token = reply.read(_AuthResponse).token
        elif _parse_error(reply).message == NO_USERS:
            self._session_token = ""
        else:
            error = reply.make_unexpected_error("/v3/auth/authenticate")
            raise RejectedError(str(error)) if _parse_error(reply).code == INVALID else error

    def _headers(self) -> Mapping[str, str]:
        return {"Authorization": self._session_token} if self._session_token else {}


def _should_try_next(reply: Reply) -> bool:
    return is_busy(reply) or _parse_error(reply).message == LEARNER or _explain_gateway_error(reply) is not None


def _explain_gateway_error(reply: Reply) -> str | None:
    """Return the cause and the fix if a request never got through the JSON gateway."""
    if reply.status == 404 and not _parse_error(reply).code:
        return GATEWAY_DISABLED
    if reply.status == 400 and reply.body.startswith(b"CommonName of client"):
        return COMMON_NAME_REJECTED
    return None


def _revokes_early(version: bytes) -> bool:
    release = RELEASE.search(version)
    return release is not None and int(release[2]) < FIRST_FIXED_PATCH[release[1]]


def _parse_error(reply: Reply) -> _Error:
    """Return the error in `reply`, or an empty one if it succeeded or did not come from etcd."""
    if reply.status == 200:
        return _Error()
    with suppress(msgspec.MsgspecError, UnicodeDecodeError):
        error = msgspec.json.decode(reply.body, type=_Error)
        if bytes(error.error).startswith(b"{"):
            error = msgspec.json.decode(error.error, type=_Error)
        return _Error(error.code or error.grpc_code, message=error.message)
    return _Error()


def _find_key(txn: _Txn) -> _Key | None:
    for response in txn.responses:
        if response.response_range is not None and response.response_range.kvs:
            return response.response_range.kvs[0]
    return None


def _base64(text: str) -> str:
    return base64.b64encode(text.encode()).decode()
