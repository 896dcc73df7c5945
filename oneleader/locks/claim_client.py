"""Claim one slot of a job, renew the claim while the job runs, and record the outcome."""

from __future__ import annotations

import asyncio
import logging
import secrets
import time
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta

from oneleader.locks.background import Keeper
from oneleader.locks.claims import JobClaims, SlotStatus
from oneleader.locks.lease_client import compute_call_timeout
from oneleader.runtime.coordination.client import Backoff, Calls
from oneleader.runtime.coordination.records import Record
from oneleader.runtime.coordination.service import UnavailableError

log = logging.getLogger("oneleader")

EPOCH = datetime.fromtimestamp(0, UTC)
MAX_CLOCK_LEAD_SECONDS = 60.0
"""How far in the store's future a slot may start."""
RENEWALS_PER_TTL = 5
MAX_POLL_INTERVAL_SECONDS = 1.0


class ClockSkewError(Exception):
    """The slot has not nearly begun on the store's clock. Claiming it would run the job early and skip it later."""


class ClaimLostError(Exception):
    """The claim expired and was taken over or removed, so this run did not complete the slot."""


@dataclass(frozen=True)
class ClaimRequest:
    """A slot of a job, and how to claim it. Durations are in seconds."""

    job: str
    slot: int
    final: bool
    """Whether the claim completes the slot, so that the job is never retried."""
    ttl: float
    timeout: float

    @property
    def start(self) -> datetime:
        return EPOCH + timedelta(milliseconds=self.slot)

    def __str__(self) -> str:
        return f"the slot {self.start.isoformat()} of the job {self.job!r}"


class ClaimClient(Keeper[int | None]):
    """One call of a job. `obtained` receives the claim's token, or None if the call must skip the job."""

    def __init__(self, record: Record, request: ClaimRequest) -> None:
        super().__init__(request.job)
        self.request = request
        self.succeeded = False
        """Whether to complete the slot on `stop`. Otherwise it is left to another replica."""
        self.committed = False
        """Whether the job's own transaction has completed the slot."""
        self.completion_error: Exception | None = None
        self._record = record
        self._calls = Calls(compute_call_timeout(request.ttl))
        self._me = secrets.token_hex(8)
        self._token: int | None = None
        self._interval = min(request.ttl / RENEWALS_PER_TTL, MAX_POLL_INTERVAL_SECONDS)

    async def _keep(self) -> None:
        request = self.request
        while (status := await self._try_claim()) is SlotStatus.RUNNING and not request.final:
            await asyncio.sleep(self._interval)
        if status is SlotStatus.REMOVED:
            log.warning("skipped %s, which is older than the claims that are kept. Check this host's clock", request)
        else:
            log.info("claimed %s" if self._token is not None else "skipped %s, which another call has claimed", request)
        self.obtained.set_result(token := self._token)
        if token is None or request.final:
            self._record.disconnect()
            return
        while True:
            await asyncio.sleep(request.ttl / RENEWALS_PER_TTL)
            with suppress(UnavailableError):
                if not await self._update(
                    lambda claims, now: claims.set_expiry(request.slot, token, now + request.ttl)
                ):
                    return

    async def _try_claim(self) -> SlotStatus:
        request, status, token = self.request, SlotStatus.FREE, None

        def claim(claims: JobClaims, now: float) -> JobClaims | None:
            nonlocal status, token
            if (lead := request.slot / 1000 - now) > MAX_CLOCK_LEAD_SECONDS:
                raise ClockSkewError(f"{request} starts in {lead:.0f} s on the store's clock. Check both clocks")
            status, token = claims.get_status(request.slot, self._me, now), None
            if status is SlotStatus.OWNED:
                token = claims.slots[request.slot].token
            if status is not SlotStatus.FREE:
                return None
            claimed = claims.claim(request.slot, self._me, now, request.ttl, final=request.final)
            token = claimed.last_token
            return claimed

        await self._update_with_retries(claim)
        self._token = token
        return status

    async def _give_back(self) -> None:
        request, token = self.request, self._token
        try:
            if token is None or request.final or self.committed:
                return
            if not self.succeeded:
                with suppress(UnavailableError):  # the claim then expires
                    await self._update(lambda claims, _: claims.set_expiry(request.slot, token, 0.0))
            elif not await self._update_with_retries(lambda claims, _: claims.complete(request.slot, token)):
                self.completion_error = ClaimLostError(f"lost the claim of {request}")
        except UnavailableError as error:
            self.completion_error = error
        finally:
            self._record.disconnect()

    async def _update_with_retries(self, change: Callable[[JobClaims, float], JobClaims | None]) -> bool:
        deadline, backoff = time.monotonic() + self.request.timeout, Backoff()
        while True:
            try:
                return await self._update(change)
            except UnavailableError as error:
                if time.monotonic() >= deadline:
                    raise UnavailableError(f"cannot record {self.request}: {error}") from None
                log.debug("retrying to record %s: %s", self.request, error)
            await backoff.pause()

    async def _update(self, change: Callable[[JobClaims, float], JobClaims | None]) -> bool:
        """Apply `change` atomically. Return False if it returns None, in which case nothing is written."""
        while True:
            async with self._calls.turn():
                snapshot = await self._record.read()
                if (claims := change(snapshot.decode(JobClaims), snapshot.now)) is None:
                    return False
                if await self._record.swap(snapshot, claims.encode()):
                    return True
