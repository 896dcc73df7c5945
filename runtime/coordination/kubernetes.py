"""A lock in Kubernetes: a `coordination.k8s.io/v1` Lease, which records its holder and duration.

Kubernetes never expires a Lease. A client that wants it watches whether its holder still renews it.

**Requests**, under `/apis/coordination.k8s.io/v1/namespaces/NAMESPACE/leases`:

- `GET` reads the Lease, and `POST` creates it. The service account needs `get`, `create`, `update` and `watch`.
- `PUT` carries the `resourceVersion` that was read, so the server rejects it (409) if the Lease has changed since.
- `GET` with `watch=1` watches this one Lease.

**Expiry** is detected as in client-go: another client's Lease has expired when *this process* has seen the same record
for `leaseDurationSeconds` on its own monotonic clock. Other hosts' clocks play no part, and `acquireTime` and
`renewTime` are only informational. A client that has just started therefore waits a full duration, however long the
holder has been gone. The holder wrote the record before it could be seen, and counts from before that write, so it
gives up first, provided that both clocks run at the same rate. A duration is never shortened during a grant, because
the holder might not learn of that.

**The fencing token is `leaseTransitions` + 1.** Every change of holder, and every acquisition after a release, is one
`PUT` that increments this number. Of several made from the same record, only one succeeds, and nobody decrements it.
The token therefore grows with every grant. A new Lease starts at the API server's clock, in seconds since 2026 because
the number has 32 bits. Tokens thus also rise after a deletion, unless there was more than one grant for each second.
If the Lease is deleted (also through an `ownerReference`), a client that has seen it waits until the last holder's time
is up. But a client that has just started takes it immediately. So grant nobody `delete` on the Lease.

client-go provides no fencing token: its leaders know only that they lead. Do not share a Lease with it, or with the
control plane's coordinated leader election, because this client preserves only the Lease's five original fields.

**A renewal** is a `PUT` of the client's own record with a new `renewTime`.

**Failure modes:**

- A holder that renews late, but has not been replaced, still succeeds and keeps its token.
- A duration is in whole seconds, at least 1, and requests are rounded up. The transition count ends at 2147483647.
- A `GET` without a version returns the latest state, but a watch may lag. The lock is then taken late, never early.
- The API server rejects requests when it is overloaded (429), and has other work to do. Do not use this lock for leases
  shorter than a few seconds.
"""

import asyncio
import math
import os
import secrets
import ssl
import time
from collections.abc import AsyncGenerator, Callable, Mapping
from contextlib import suppress
from pathlib import Path
from urllib.parse import quote

from oneleader.runtime.coordination.common.client import (
    LONGEST_PAUSE,
    WATCH_RESTART_SECONDS,
    Calls,
    validate_time_to_live,
)
from oneleader.runtime.coordination.common.http import Endpoints, read_json, with_repeat
from oneleader.runtime.coordination.common.tls import context_for
from oneleader.runtime.coordination.drivers.kubernetes_lease import (
    Event,
    Lease,
    ObservedRecord,
    Spec,
    count_first_transitions,
    now,
)
from oneleader.runtime.coordination.service import Grant, UnavailableError
from oneleader.runtime.transport.tls import TlsFiles

ACCOUNT = Path("/var/run/secrets/kubernetes.io/serviceaccount")
"""The directory in which a pod finds its service account."""
ATTEMPTS = 5


class KubernetesLock:
    """A `LockService` backed by a Kubernetes Lease. In a pod, `in_cluster` finds the connection settings.

    Args:
        server: The API server's URL.
        namespace: The namespace of the Lease.
        name: The name of the Lease.
        identity: The holder name that others see. A random suffix is added, so a restarted client is a new holder.
        timeout: The time limit of each call, in seconds.
        tls: The context for https. It may have a client certificate, to use instead of `token`.
        token: A bearer token, or a function that returns the current one.
    """

    def __init__(
        self,
        server: str,
        namespace: str,
        name: str,
        *,
        identity: str = "oneleader",
        timeout: float = 5.0,
        tls: ssl.SSLContext | None = None,
        token: str | Callable[[], str] | None = None,
    ) -> None:
        self._calls = Calls(timeout)
        self._bearer = token
        self._server = Endpoints([server], "kubernetes", timeout, tls, self._headers)
        self._collection_path = f"/apis/coordination.k8s.io/v1/namespaces/{quote(namespace, safe='')}/leases"
        self._lease_path = f"{self._collection_path}/{quote(name, safe='')}"
        self._namespace, self._name = namespace, name
        self._me = f"{identity}_{secrets.token_hex(16)}"
        self._observed: ObservedRecord | None = None
        self._takeover_time = -math.inf
        self._highest_token = 0
        """The highest token seen, whichever client held it. This is also the transition count of the next grant."""
        self._held: Lease | None = None
        """This client's Lease as it was last written."""
        self._tried = False
        self._granted, self._released = -1, -1
        """The last token granted and the last one released. A released grant is never returned again."""

    async def acquire(self, time_to_live: float) -> Grant | None:
        seconds = max(1, math.ceil(validate_time_to_live(time_to_live)))

        async def attempt() -> tuple[Grant | None] | None:
            current = await self._read_lease()
            if current is None:
                if self._observed is not None and time.monotonic() < self._observed.expires_at() < math.inf:
                    return (None,)
                fresh = Lease({"name": self._name, "namespace": self._namespace}, self._new_record(seconds))
                return self._grant(await self._write("POST", self._collection_path, fresh, "creating the Lease"))
            if self._is_mine(current):
                return self._grant(await self._put(current, self._build_renewed_record(current.spec, seconds)))
            if not self._may_take(current):
                return (None,)
            return self._grant(await self._put(current, self._new_record(seconds)))

        async with self._calls.turn():
            self._tried = True
            (grant,) = await with_repeat(attempt, ATTEMPTS, "acquiring the Lease")
            return grant

    async def renew(self, token: int) -> float | None:
        async def attempt() -> tuple[float | None] | None:
            held = self._held or await self._read_lease()
            self._held = None
            if held is None or not self._is_mine(held) or held.token() != token:
                return (None,)
            self._held = await self._put(held, self._build_renewed_record(held.spec, 1))
            return None if self._held is None else (self._held.seconds(),)

        async with self._calls.turn():
            if token != self._granted or token == self._released:
                return None
            (granted,) = await with_repeat(attempt, ATTEMPTS, "renewing the Lease")
            return granted

    async def release(self, token: int) -> None:
        is_current = token == self._granted
        if is_current:
            self._released = token  # before waiting for a turn, which may never come, so it is not granted again
        async with self._calls.turn():
            if is_current:
                self._held = None
                await self._release()

    async def freed(self) -> AsyncGenerator[None]:
        async for _ in self._calls.hints(self._watch):
            yield

    async def close(self) -> None:
        if self._calls.closed:
            return
        with suppress(UnavailableError):
            async with self._calls.turn():
                if self._tried:
                    await self._release()
        self._calls.end()
        await self._server.close()

    async def _release(self) -> None:
        """Release the Lease if this client holds it, even through a grant whose reply was lost."""

        async def attempt() -> bool | None:
            current = await self._read_lease()
            if current is None or current.spec.holder_identity != self._me:
                return True
            free = Spec("", 1, now(), now(), current.spec.lease_transitions)
            return None if await self._put(current, free) is None else True

        await with_repeat(attempt, ATTEMPTS, "releasing the Lease")

    # Holder and expiry -----------------------------------------------------------------------------------------------

    def find_takeover_time(self) -> float:
        """Return the monotonic time at which a Lease that looks abandoned can be taken, or else -inf.

        A caller that gives up earlier would leave the Lease held forever, because the next one starts counting again.
        """
        return self._takeover_time

    def _is_mine(self, lease: Lease) -> bool:
        """Return whether `lease` is a grant to this client that it has not released."""
        return lease.spec.holder_identity == self._me and lease.token() != self._released

    def _may_take(self, lease: Lease) -> bool:
        if not lease.spec.holder_identity or lease.spec.holder_identity == self._me:
            return True
        return time.monotonic() >= self._observe(lease.spec).expires_at()

    def _observe(self, spec: Spec) -> ObservedRecord:
        """Record when `spec` was first seen. Call this after it has arrived, so that it was written before then."""
        if self._observed is None or self._observed.spec != spec:
            self._observed = ObservedRecord(spec, time.monotonic(), has_changed=self._observed is not None)
        self._takeover_time = self._observed.expires_at() if self._observed.looks_abandoned() else -math.inf
        return self._observed

    def _new_record(self, seconds: int) -> Spec:
        return Spec(self._me, seconds, now(), now(), self._highest_token)

    def _build_renewed_record(self, previous: Spec, seconds: int) -> Spec:
        """Return the renewed record. It never shortens the duration, on which we still rely if the reply is lost."""
        duration = max(seconds, previous.lease_duration_seconds or 0)
        return Spec(self._me, duration, previous.acquire_time, now(previous.renew_time), previous.lease_transitions)

    def _grant(self, written: Lease | None) -> tuple[Grant | None] | None:
        if written is None:
            return None
        self._held, self._granted = written, written.token()
        return (Grant(written.token(), written.seconds()),)

    # The server -----------------------------------------------------------------------------------------------------

    async def _read_lease(self) -> Lease | None:
        reply = await self._server.ask("GET", self._lease_path)
        if reply.status == 404:
            self._highest_token = max(self._highest_token, count_first_transitions(reply.headers.get("Date")))
            return None
        if reply.status != 200:
            raise reply.make_unexpected_error("reading the Lease")
        return self._track(reply.read(Lease))

    async def _put(self, current: Lease, record: Spec) -> Lease | None:
        """Replace the spec of `current` with `record`, unless the Lease has changed since it was read."""
        return await self._write("PUT", self._lease_path, Lease(current.metadata, record), "writing the Lease")

    async def _write(self, method: str, path: str, lease: Lease, what: str) -> Lease | None:
        """Write `lease`. Return None if another client wrote first, or if the Lease no longer exists."""
        reply = await self._server.ask(method, path, lease)
        if reply.status == 409 or (reply.status == 404 and method == "PUT"):
            return None
        if reply.status not in (200, 201):
            raise reply.make_unexpected_error(what)
        return self._track(reply.read(Lease))

    def _track(self, lease: Lease) -> Lease:
        self._highest_token = max(self._highest_token, lease.token())
        if lease.spec.holder_identity in (None, "", self._me):
            self._observed = None
        return lease

    async def _watch(self, notify: Callable[[], None]) -> None:
        """Call `notify` when the Lease is released, deleted, or has not been renewed for its duration."""
        current = await self._read_lease()
        version = None if current is None else current.metadata.get("resourceVersion")
        # No resourceVersion is sent: that of an idle Lease soon drops out of the server's watch cache, and every watch
        # from it then fails with 410 Gone. Without one, the first event is the current state.
        params = {
            "watch": "1",
            "fieldSelector": f"metadata.name={self._name}",
            "timeoutSeconds": f"{WATCH_RESTART_SECONDS:g}",
        }
        expires_at = self._find_expiry(current, notify)
        started_at = time.monotonic()
        async with self._server.stream("GET", self._collection_path, params=params) as lines:
            while time.monotonic() - started_at < WATCH_RESTART_SECONDS:
                until = min(expires_at, started_at + WATCH_RESTART_SECONDS)
                line = asyncio.ensure_future(anext(lines, None))
                try:
                    while not (await asyncio.wait({line}, timeout=max(0.0, until - time.monotonic())))[0]:
                        if time.monotonic() >= expires_at:
                            notify()
                            expires_at = math.inf
                        until = started_at + WATCH_RESTART_SECONDS
                        if time.monotonic() >= until:
                            return
                finally:
                    line.cancel()
                    await asyncio.wait({line})
                payload = line.result()
                if payload is None:
                    if time.monotonic() - started_at < LONGEST_PAUSE:
                        raise UnavailableError("the API server closed the watch")
                    return
                event = read_json(payload, Event)
                if event.type == "ERROR":
                    raise UnavailableError("the API server ended the watch with an error")
                if event.type in ("ADDED", "MODIFIED", "DELETED"):
                    changed = None if event.type == "DELETED" else self._track(read_json(bytes(event.object), Lease))
                    if changed is None or changed.metadata.get("resourceVersion") != version:
                        expires_at = self._find_expiry(changed, notify)

    def _find_expiry(self, lease: Lease | None, notify: Callable[[], None]) -> float:
        """Return when `lease` expires unless it is renewed. If it is free, call `notify` at once."""
        if lease is None or not lease.spec.holder_identity:
            notify()
            return math.inf if lease is not None or self._observed is None else self._observed.expires_at()
        if lease.spec.holder_identity == self._me:
            return math.inf
        return self._observe(lease.spec).expires_at()

    def _headers(self) -> Mapping[str, str]:
        token = self._bearer() if callable(self._bearer) else self._bearer
        return {"Accept": "application/json", **({} if token is None else {"Authorization": f"Bearer {token}"})}


def in_cluster(
    name: str, *, namespace: str | None = None, identity: str = "oneleader", timeout: float = 5.0
) -> KubernetesLock:
    """Create a client that uses the pod's service account.

    The token is reread for each request, because it is rotated.

    Args:
        name: The name of the Lease.
        namespace: The namespace of the Lease. Defaults to the pod's.
        identity: The holder name that others see.
        timeout: The time limit of each call, in seconds.

    Raises:
        OSError: The process is not running in a pod.
    """
    host, port = os.environ.get("KUBERNETES_SERVICE_HOST"), os.environ.get("KUBERNETES_SERVICE_PORT_HTTPS", "443")
    if not host:
        raise OSError("not running in a Kubernetes pod: KUBERNETES_SERVICE_HOST is not set")
    return KubernetesLock(
        f"https://{f'[{host}]' if ':' in host else host}:{port}",
        namespace or (ACCOUNT / "namespace").read_text().strip(),
        name,
        identity=identity,
        timeout=timeout,
        tls=context_for(TlsFiles(None, None, ACCOUNT / "ca.crt")),
        token=lambda: (ACCOUNT / "token").read_text().strip(),
    )
