"""Run the generated client of the `lease` spec for a single grant.

The client needs no state file. Its only durable variable tells replies to an earlier incarnation from current ones, and
here every incarnation is a new client with its own identity and connections.
"""

from __future__ import annotations

import asyncio
import logging
import threading
import time
from collections.abc import Callable
from dataclasses import replace
from random import Random

from oneleader.generated.lease.client import PROCESS
from oneleader.locks.background import Keeper
from oneleader.runtime.clock import get_suspended_seconds
from oneleader.runtime.coordination.service import LockService
from oneleader.runtime.coordination.transport import CoordinationTransport
from oneleader.runtime.process import Name, Timer
from oneleader.runtime.replica import Replica, World
from oneleader.runtime.storage import MemoryStorage

log = logging.getLogger("oneleader")

TIMER_FRACTIONS = {"deadline": 0.7, "asked": 0.7, "pace": 0.1}
"""The client's timers as fractions of the lease. The rest after `deadline` allows for clock drift and for stopping."""
MAX_CHECK_INTERVAL_SECONDS = 1.0
"""Maximum seconds between two checks of the lease. The monotonic clock may miss a system suspend."""


def compute_call_timeout(ttl: float) -> float:
    """Return a time limit for requests that leaves time to renew on a new connection if one goes silent."""
    return max(0.3 * ttl, 1.0)


class LeaseClient(Keeper[int]):
    """Acquires a lock, and renews it until it is stopped or loses it. `obtained` receives the fencing token.

    A lost lease is not released before `stop`, because its holder may still be working.
    """

    def __init__(self, service: LockService, url: str, name: str, ttl: float, timeout: float | None) -> None:
        super().__init__(name)
        self.ended = threading.Event()
        """Set when the holder must stop working."""
        self.on_loss: Callable[[], None] = lambda: None
        """Called in the client's thread when the lease is lost."""
        self.is_lost = False
        self._service, self._url, self._name, self._ttl, self._timeout = service, url, name, ttl, timeout
        self._token: int | None = None
        self._replica: Replica | None = None
        self._transport: CoordinationTransport | None = None
        self._changed = asyncio.Event()

    def holds(self) -> bool:
        """Read the clock and return whether the lease is still valid. Once false, the result stays false."""
        replica = self._replica
        if replica is None or self._token is None or self.is_forked:
            return False
        if replica.leads_until() <= time.monotonic() or replica.token != self._token:
            self.is_lost = True
        return not self.is_lost

    async def _keep(self) -> None:
        timers = {name: Timer(name, part * self._ttl, part * self._ttl) for name, part in TIMER_FRACTIONS.items()}
        process = replace(PROCESS, timers=timers)
        self._transport = CoordinationTransport(self._service, process, self._ttl, self._receive, self._url)
        world = World(
            asyncio.get_running_loop(),
            Random(),
            MemoryStorage(),
            self._transport.send,
            self._changed.set,
            suspended=get_suspended_seconds,
        )
        self._replica = replica = Replica(process, 0, {kind: frozenset({0}) for kind in process.kinds}, world)
        try:
            await self._transport.start()
            replica.start()
            self._token = await self._acquire(replica)
            log.info("acquired the lock %r (token %d)", self._name, self._token)
            self.obtained.set_result(self._token)
            while self.holds():
                await self._wait_for_change(min(replica.leads_until() - time.monotonic(), MAX_CHECK_INTERVAL_SECONDS))
            log.warning("lost the lock %r (token %d)", self._name, self._token)
            self.on_loss()
        finally:
            replica.close()
            self.ended.set()

    async def _acquire(self, replica: Replica) -> int:
        """Wait for a grant. A timeout of 0 waits for the first reply."""
        seconds = compute_call_timeout(self._ttl) if self._timeout == 0 else self._timeout
        deadline = float("inf") if seconds is None else time.monotonic() + seconds
        while (token := replica.leading()) is None:
            was_refused = replica.counts.received["refused"] > 0
            if time.monotonic() >= deadline or (self._timeout == 0 and was_refused):
                reason = "another client holds it" if was_refused else "no usable reply from the lock service"
                raise TimeoutError(f"did not acquire the lock {self._name!r} within {self._timeout:g} s: {reason}")
            await self._wait_for_change(min(deadline - time.monotonic(), MAX_CHECK_INTERVAL_SECONDS))
        return token

    def _receive(self, sender: Name, payload: bytes) -> None:
        assert self._replica is not None
        self._replica.received(sender, payload)
        self._changed.set()

    async def _wait_for_change(self, seconds: float) -> None:
        timer = asyncio.get_running_loop().call_later(seconds, self._changed.set)
        try:
            await self._changed.wait()
        finally:
            timer.cancel()
            self._changed.clear()

    async def _give_back(self) -> None:
        await (self._transport or self._service).close()
