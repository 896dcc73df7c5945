"""Run the generated client of the `lease` spec for a single grant.

The client needs no state file. Its only durable variable tells replies to an earlier incarnation from current ones, and
here every incarnation is a new client with its own identity and its own requests.

Switching threads costs more than a request to Redis. A thread that uses Redis often therefore asks for its first grant
itself, and trusts it for as long as the generated client would. That client takes over if the block lasts.
"""

import asyncio
import functools
import logging
import math
import time
from collections.abc import AsyncIterator, Callable
from dataclasses import replace
from random import Random
from typing import Any, Protocol, runtime_checkable

from oneleader.generated.lease.client import PROCESS
from oneleader.locks.background import Keeper
from oneleader.locks.standing import Standing
from oneleader.runtime.base.clock import get_suspended_seconds
from oneleader.runtime.base.portable_threads import PortableFuture, has_greenlets
from oneleader.runtime.coordination import SERVICE
from oneleader.runtime.coordination.common.records import RecordLock
from oneleader.runtime.coordination.redis import MAX_RENEWAL_INTERVAL_SECONDS, RedisLock
from oneleader.runtime.coordination.service import Grant, LockService, RejectedError
from oneleader.runtime.coordination.transport import CoordinationTransport
from oneleader.runtime.coordination.urls import LockUrl
from oneleader.runtime.persistence.storage import MemoryStorage
from oneleader.runtime.protocol.process import Name, Process, Timer
from oneleader.runtime.replica.replica import Replica, World

log = logging.getLogger("oneleader")

DEADLINE_FRACTION = 0.7
"""The part of a lease that the client relies on. The rest allows for clock drift and for stopping."""
PACE_FRACTION = 0.1
MANY_LOCKS, BUSY_PACE_FRACTION = 100, 0.25
"""A process with many locks renews further ones less often, so that its one thread keeps up."""
MAX_CHECK_INTERVAL_SECONDS = 1.0
"""Maximum seconds between two checks of the lease. The monotonic clock may miss a system suspend."""
RENEWAL_WAIT_SECONDS = 0.25
"""How long a release waits for a renewal in progress. Abandoning that is harmless, but costs a connection."""
MIN_CALL_SECONDS = 1.0
MIN_DIRECT_SECONDS = 1.0
"""The shortest TTL, and the shortest timeout other than 0, that leave time for a blocking request."""

_EVERYONE = {kind: frozenset({0}) for kind in PROCESS.kinds}
_RANDOM = Random()


class RejectedWithinTimeoutError(RejectedError, TimeoutError):
    """A `RejectedError` of a lock that has a timeout. Its caller may catch only `TimeoutError`."""


@runtime_checkable
class _ExpiredByWaiters(Protocol):
    """A service, such as Kubernetes, whose leases expire only for a client that has watched them."""

    def find_takeover_time(self) -> float: ...


def compute_call_timeout(ttl: float) -> float:
    """Return a time limit for requests that leaves time to renew on a new connection if one goes silent."""
    return min(max(0.3 * ttl, MIN_CALL_SECONDS), 10.0)


@functools.lru_cache(maxsize=64)
def _configure_process(ttl: float, pace: float) -> Process[Any, Any]:
    seconds = {"deadline": DEADLINE_FRACTION * ttl, "asked": DEADLINE_FRACTION * ttl, "pace": pace}
    return replace(PROCESS, timers={name: Timer(name, length, length) for name, length in seconds.items()})


class _FirstGrant:
    """A grant that was obtained directly, as a `LockService` that renews it and never grants another."""

    def __init__(self, service: LockService, token: int, deadline: float, suspended: float) -> None:
        self._service, self._token = service, token
        self._deadline = deadline + suspended

    def read_deadline(self) -> float:
        return self._deadline - get_suspended_seconds()

    def end(self) -> None:
        self._deadline = -math.inf

    async def acquire(self, time_to_live: float) -> Grant | None:
        seconds = await self.renew(self._token)
        return None if seconds is None else Grant(self._token, seconds)

    async def renew(self, token: int) -> float | None:
        if (seconds := await self._service.renew(token)) is None:
            self.end()
        return seconds

    async def release(self, token: int) -> None:
        await self._service.release(token)

    def freed(self) -> AsyncIterator[None]:
        return self._service.freed()

    async def close(self) -> None:
        await self._service.close()


class LeaseClient(Keeper[int]):
    """Acquires a lock, and renews it until it is stopped or loses it. `obtained` receives the fencing token.

    A lost lease is not released before `stop`, because its holder may still be working.
    """

    def __init__(
        self, service: LockService, url: LockUrl, name: str, ttl: float, timeout: float | None, standing: Standing
    ) -> None:
        super().__init__()
        self.ended: PortableFuture[None] = PortableFuture()
        """Set when the holder must stop working."""
        self.on_loss: Callable[[], None] = lambda: None
        """Called in the background thread when the lease is lost."""
        self._name, self._ttl, self._timeout = name, ttl, timeout
        self._service, self._url, self._standing = service, url, standing
        self._transport: CoordinationTransport
        self._first_grant: _FirstGrant | None = None
        self._is_lost = self._is_abandoned = False
        self._token: int | None = None
        self._replica: Replica | None = None
        self._failure: Exception | None = None
        """The error of the latest request, if it failed."""
        self._is_failure_permanent = False

    def holds(self) -> bool:
        """Read the clock and return whether the lease is still valid. Once false, the result stays false."""
        return self.read_deadline() > -math.inf

    def abandon(self) -> None:
        """Stop renewing the lease, so that it expires. Its holder is still working, and may rely on the time left."""
        self._is_abandoned = True
        if self._worker is not None and not self.is_forked:
            self._worker.call_soon(self._wake)

    def read_deadline(self) -> float:
        """Return the monotonic time at which the lease ends unless it is renewed, or -inf if it has ended."""
        if self._token is None or self.is_forked:
            return -math.inf
        deadline = -math.inf if self._first_grant is None else self._first_grant.read_deadline()
        if (replica := self._replica) is not None:
            renewed = replica.leads_until()
            deadline = max(deadline, renewed) if replica.token == self._token else deadline
        if deadline <= time.monotonic():
            self._is_lost = True
        return -math.inf if self._is_lost else deadline

    def _obtain_directly(self, loop: asyncio.AbstractEventLoop) -> bool:
        is_hurried = min(self._ttl, self._timeout or math.inf) < MIN_DIRECT_SECONDS
        if not isinstance(self._service, RedisLock) or is_hurried or has_greenlets():
            return False
        asked_at = time.monotonic()
        suspended = get_suspended_seconds()
        grant = self._service.acquire_blocking(self._ttl, loop)
        if grant is None or time.monotonic() - asked_at > DEADLINE_FRACTION * self._ttl / 2:
            return False  # the generated client asks again, and gets the same grant
        self._first_grant = _FirstGrant(self._service, grant.token, asked_at + DEADLINE_FRACTION * self._ttl, suspended)
        self._announce(grant.token)
        return True

    def _give_back_directly(self, loop: asyncio.AbstractEventLoop) -> bool:
        self._is_lost = True
        self.ended.set(None)
        return isinstance(self._service, RedisLock) and self._service.release_blocking(loop)

    def _announce(self, token: int) -> None:
        self._token = token
        self._standing.record_reply()
        log.info("acquired the lock %r (token %d)", self._name, token)
        self.obtained.set(token)

    async def _keep(self) -> None:
        max_pace = MAX_RENEWAL_INTERVAL_SECONDS if isinstance(self._service, RedisLock) else math.inf
        assert self._worker is not None
        fraction = BUSY_PACE_FRACTION if len(self._worker.keepers) > MANY_LOCKS else PACE_FRACTION
        pace = min(fraction * self._ttl, max_pace)
        process = _configure_process(self._ttl, pace)
        if isinstance(self._service, RecordLock) and self._timeout is not None:
            self._service.gives_up_at = time.monotonic() + (self._timeout or MIN_CALL_SECONDS)
        service = self._first_grant or self._service
        self._transport = transport = CoordinationTransport(
            service, process, self._ttl, self._receive, self._url.format()
        )
        transport.on_failure = self._handle_failure
        loop = asyncio.get_running_loop()
        world = World(loop, _RANDOM, MemoryStorage(), transport.send, self._wake, suspended=get_suspended_seconds)
        self._replica = replica = Replica(process, 0, _EVERYONE, world)
        try:
            await transport.start(watch=False)
            replica.start()
            if self._token is None and (token := await self._acquire(replica)) is not None:
                transport.stop_watching()
                self._announce(token)
            while not (self.is_stopped or self._is_abandoned):
                if (remaining := self.read_deadline() - time.monotonic()) <= 0:
                    break
                await self._sleep(min(remaining, MAX_CHECK_INTERVAL_SECONDS))
        finally:
            self._is_lost = True
            replica.close()
            self.ended.set(None)
        if not self.is_stopped:
            self.on_loss()
            log.warning("lost the lock %r (token %d)", self._name, self._token)

    async def _acquire(self, replica: Replica) -> int | None:
        """Wait for a grant, or return None if the client is stopped. A timeout of 0 waits for the first reply."""
        seconds = compute_call_timeout(self._ttl) if self._timeout == 0 else self._timeout
        deadline = math.inf if seconds is None else time.monotonic() + seconds
        while (token := replica.leading()) is None and not self.is_stopped:
            was_refused = replica.counts.received["refused"] > 0
            is_due = time.monotonic() >= deadline or (self._timeout == 0 and was_refused)
            gives_up = is_due and not self._is_taking_over()
            kind = RejectedError if self._timeout is None else RejectedWithinTimeoutError
            if (granted := self._transport.short_grant_seconds) is not None:
                raise kind(
                    f"cannot use the lock {self._name!r}: the service grants only {granted:g} s of the ttl of "
                    f"{self._ttl:g} s; lower the ttl, or raise the service's limit"
                )
            if isinstance(self._failure, RejectedError) and (self._is_failure_permanent or gives_up):
                raise kind(f"cannot use the lock {self._name!r}: {self._failure}")
            if gives_up:
                reason = "another client holds it" if was_refused else "no usable reply from the lock service"
                raise TimeoutError(
                    f"did not acquire the lock {self._name!r} within {self._timeout:g} s: {self._failure or reason}"
                ) from self._failure
            if was_refused or self._failure is not None:
                self._transport.start_watching()
            await self._sleep(min(math.inf if is_due else deadline - time.monotonic(), MAX_CHECK_INTERVAL_SECONDS))
        return token

    def _is_taking_over(self) -> bool:
        """Return whether to wait beyond the timeout, for the lock of a crashed holder that only a waiter can expire."""
        if not isinstance(self._service, _ExpiredByWaiters):
            return False
        request_seconds = PACE_FRACTION * self._ttl + 2 * compute_call_timeout(self._ttl)
        return time.monotonic() < self._service.find_takeover_time() + request_seconds

    def _receive(self, sender: Name, payload: bytes) -> None:
        assert self._replica is not None
        self._replica.received(sender, payload)
        if self._transport.connected(SERVICE):
            self._standing.record_reply()
        if self._token is None or not self.holds():
            self._failure = None
            self._wake()

    def _handle_failure(self, error: Exception) -> bool:
        if self._token is not None:
            return False
        self._failure = error
        self._is_failure_permanent = self._standing.record_failure(error)
        self._wake()
        return self._is_failure_permanent and self._timeout is None  # a caught TimeoutError may go unnoticed

    async def _give_back(self) -> None:
        await self._transport.finish_request(None if self._token is None else RENEWAL_WAIT_SECONDS)
        await self._transport.close()
