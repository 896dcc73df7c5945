"""Claim one slot of a job, renew the claim while the job runs, and record the outcome."""

import logging
import time
from collections.abc import Awaitable, Callable
from contextlib import suppress
from dataclasses import dataclass
from datetime import datetime, timedelta, timezone
from typing import Protocol, runtime_checkable

from oneleader.locks.background import Keeper
from oneleader.locks.claims import JobClaims, SlotStatus, create_owner
from oneleader.locks.lease_client import compute_call_timeout
from oneleader.locks.schedules import EPOCH, MILLISECOND, ZoneSlack
from oneleader.locks.standing import Standing
from oneleader.runtime.coordination.common.client import Backoff, Calls
from oneleader.runtime.coordination.common.records import Record, Snapshot
from oneleader.runtime.coordination.service import RejectedError, UnavailableError, UnusableStoreError

log = logging.getLogger("oneleader")

MAX_CLOCK_LEAD_SECONDS = 60.0
"""How far in the store's future a slot may start."""
RENEWALS_PER_TTL = 5
MAX_POLL_INTERVAL_SECONDS = 1.0
MAY_BE_FORGOTTEN = (
    "the store started after this slot may have begun, and was not known to keep claims across a restart, so the job "
    "may have run already. Later slots are not affected. If the job may repeat, use the guarantee at-least-once. "
    "Otherwise, make the store durable before its next restart. This slot then stays refused"
)

type Change = Callable[[JobClaims, float], JobClaims | None]
"""Returns the new claims for the stored ones and the store's time, or None to leave them as they are."""


class ClockSkewError(Exception):
    """The slot has not nearly begun on the store's clock. Claiming it would run the job early and skip it later."""


class ClaimLostError(Exception):
    """The claim expired and was taken over or removed, so this run did not complete the slot."""


@runtime_checkable
class TransactionLog(Protocol):
    async def swap_while_locked(self, expected: Snapshot, text: str, witness: int) -> bool | None:
        """Do the same as `Record.swap` if a transaction holds the advisory lock `witness`. Otherwise return None."""
        ...

    async def has_committed(self, transaction: int) -> bool | None:
        """Return whether a transaction has committed, or None if it is still in progress."""
        ...


@dataclass(frozen=True)
class ClaimRequest:
    """A slot of a job, and how to claim it. Durations are in seconds."""

    job: str
    start: datetime
    final: bool
    """Whether the claim completes the slot, so that the job is never retried."""
    exclusive: bool
    """Whether to skip the slot while another one is running."""
    ttl: float
    timeout: float
    slack: ZoneSlack | None = None
    only_reads: bool = False
    """Whether to only look for a legacy claim. Without one, the result is `SlotStatus.FREE`."""
    classes: str = ""
    """The digest of the classes that `job` omits. If other classes have the slot, the result is `SlotStatus.FREE`."""

    @property
    def slot(self) -> int:
        return (self.start - EPOCH) // MILLISECOND

    def __str__(self) -> str:
        return f"the slot {self.start.isoformat()} of the job {self.job!r}"


class ClaimClient(Keeper[int | SlotStatus]):
    """One call of a job. `obtained` receives the claim's token, or the status because of which the call is skipped."""

    def __init__(self, record: Record, request: ClaimRequest, min_token: int, standing: Standing) -> None:
        super().__init__()
        self.record, self.request = record, request
        self.slot = request.slot
        """The slot in the record. It differs from the request's if a client with other time zone data came first."""
        self._min_token, self._standing = min_token, standing
        self.may_complete: Callable[[], Awaitable[bool]] | None = None
        """Asked before each renewal. A claim whose job can no longer complete the slot is left to expire."""
        self.succeeded = False
        """Whether to complete the slot on `stop`. Otherwise it is left to another replica."""
        self.committed = False
        """Whether the job's own transaction has committed."""
        self.completion_error: Exception | None = None
        self._calls = Calls(compute_call_timeout(request.ttl))
        self._me = create_owner("" if request.slack is None else request.slack.calendar, request.classes)
        self._token: int | None = None
        """The token of the claim that was written last, whether or not the store has acknowledged it."""
        self._is_bound = False
        self._snapshot = Snapshot("", 0.0)
        """The latest read of the record."""

    @property
    def start_time(self) -> datetime:
        """The local start of the slot, with the offset that its first client assumed."""
        start = self.request.start
        if shift := (self.slot - self.request.slot) * MILLISECOND:
            return start.replace(tzinfo=timezone((start.utcoffset() or timedelta()) - shift))
        return start

    async def bind_to_transaction(self, transaction: int, witness: int) -> None:
        """Make the outcome of the slot that of a transaction which is about to commit, or raise `ClaimLostError`.

        The transaction must hold the advisory lock `witness`, which shows that it is still running. After a crash or a
        failover, its ID may belong to another transaction.
        """
        slot, token = self.slot, self._token
        assert token is not None
        self._is_bound = True
        if not await self._update_with_retries(
            lambda claims, _: claims.bind(slot, token, transaction), witness=witness
        ):
            raise ClaimLostError(f"lost the claim of {self.request}, so its transaction was rolled back")

    async def _keep(self) -> None:
        request = self.request
        while (status := await self._try_claim()) is SlotStatus.RUNNING and not request.final and not self.is_stopped:
            await self._sleep(min(request.ttl / RENEWALS_PER_TTL, MAX_POLL_INTERVAL_SECONDS))
        if (token := self._token) is None:
            self.obtained.set(status)
            return
        log.info("claimed %s", request)
        self.obtained.set(token)
        while request.exclusive or not request.final:
            await self._sleep(request.ttl / RENEWALS_PER_TTL)
            if self.is_stopped:
                return
            with suppress(UnavailableError):
                async with self._calls.turn():
                    if self.may_complete is not None and not await self.may_complete():
                        return
                if not await self._update(lambda claims, now: claims.set_expiry(self.slot, token, now + request.ttl)):
                    return

    async def _try_claim(self) -> SlotStatus:
        request, status, seconds_early = self.request, SlotStatus.FREE, 0.0

        def claim(claims: JobClaims, now: float) -> JobClaims | None:
            nonlocal status, seconds_early
            seconds_early = 0.0
            if (lead := request.slot / 1000 - now) > MAX_CLOCK_LEAD_SECONDS:
                raise ClockSkewError(f"{request} starts in {lead:.0f} s on the store's clock. Check both clocks")
            if request.only_reads:
                claims = claims.select_legacy_claims()
            if (slack := request.slack) is not None:
                self.slot = claims.find_shifted_slot(request.slot, slack.calendar, slack.max_shift_ms)
            relevant = claims.select_classes(request.classes) if request.classes else claims
            status = relevant.get_status(self.slot, self._me, now, exclusive=request.exclusive)
            self._token = None
            if self.slot in claims.slots and self.slot not in relevant.slots:
                return None
            if status is SlotStatus.OWNED:
                # A write that can be read may not have reached the disk or the standby. Only a reply shows that.
                self._token = claims.slots[self.slot].token
                return claims.set_expiry(self.slot, self._token, now + request.ttl) or claims
            if status is not SlotStatus.FREE or self.is_stopped or request.only_reads:
                return None
            if request.final and (restarted_at := self._snapshot.restarted_at) is not None:
                # No claim is made before its slot begins, so a restart can have lost only those of earlier slots.
                # With other time zone data, this slot may have been one of them.
                if (request.slot - (0 if slack is None else slack.max_shift_ms)) / 1000 < restarted_at:
                    raise UnusableStoreError(MAY_BE_FORGOTTEN)
                if (seconds_early := max(lead, 0.0)) > 0:
                    return None
            claimed = claims.raise_tokens(max(self._min_token - 1, self._snapshot.min_token)).claim(
                self.slot, self._me, now, request.ttl, final=request.final, exclusive=request.exclusive
            )
            self._token = claimed.last_token
            return claimed

        await self._update_with_retries(claim, until_stopped=True)
        while seconds_early > 0:
            await self._sleep(seconds_early)
            await self._update_with_retries(claim, until_stopped=True)
        return status

    async def _give_back(self) -> None:
        request, token = self.request, self._token
        try:
            if token is None or (self.committed and not self._is_bound):
                return
            if not self.is_used:
                await self._update(lambda claims, _: claims.withdraw(self.slot, self._me))
            elif self.committed or (self.succeeded and not request.final):
                await self._complete(token)
            elif request.exclusive or not request.final:
                await self._update(lambda claims, _: claims.set_expiry(self.slot, token, 0.0))
        except UnavailableError:
            log.debug("cannot give back %s, whose claim will expire", request, exc_info=True)
        finally:
            self.record.disconnect()

    async def _complete(self, token: int) -> None:
        error: Exception | None = None
        try:
            if not await self._update_with_retries(lambda claims, _: claims.complete(self.slot, token)):
                error = ClaimLostError(f"lost the claim of {self.request}")
        except UnavailableError as unavailable:
            error = unavailable
        self.completion_error = None if self.committed else error  # any client can look up a commit

    async def _update_with_retries(
        self, change: Change, *, until_stopped: bool = False, witness: int | None = None
    ) -> bool:
        deadline = time.monotonic() + self.request.timeout
        backoff, has_warned = Backoff(), False
        while True:
            try:
                is_changed = await self._update(change, witness)
            except UnavailableError as error:
                is_due = time.monotonic() >= deadline or (until_stopped and self.is_stopped)
                is_refused = isinstance(error, RejectedError)
                if self._standing.record_failure(error) or is_due:
                    kind = RejectedError if is_refused else UnavailableError
                    raise kind(f"cannot record {self.request}: {error}") from None
                level = logging.WARNING if is_refused and not has_warned else logging.DEBUG
                log.log(level, "retrying to record %s: %s", self.request, error)
                has_warned |= is_refused
            else:
                self._standing.record_reply()
                return is_changed
            await backoff.pause()

    async def _update(self, change: Change, witness: int | None = None) -> bool:
        """Apply `change` atomically. Return False if it returns None.

        Raises:
            UnavailableError: The store has not answered, or other writes came first for as long as a call may take.
        """
        deadline = time.monotonic() + self._calls.timeout
        while True:
            async with self._calls.turn():
                self._snapshot = snapshot = await self.record.read()
                stored = snapshot.decode(JobClaims)
                settled = await self._settle(stored)
                changed = change(settled, snapshot.now)
                if changed is None and settled is stored:
                    return False
                if await self._swap(snapshot, (changed or settled).encode(), witness):
                    return changed is not None
            if time.monotonic() >= deadline:
                raise UnavailableError(f"other clients kept changing the record for {self._calls.timeout:g} s")

    async def _swap(self, expected: Snapshot, text: str, witness: int | None) -> bool:
        if witness is None:
            return await self.record.swap(expected, text)
        assert isinstance(self.record, TransactionLog)
        if (was_swapped := await self.record.swap_while_locked(expected, text, witness)) is None:
            raise ClaimLostError(f"the database ended the transaction of {self.request} before its commit")
        return was_swapped

    async def _settle(self, claims: JobClaims) -> JobClaims:
        """Resolve the claims whose transactions have ended."""
        for slot, transaction in claims.list_transactions():
            assert isinstance(self.record, TransactionLog)
            if (has_committed := await self.record.has_committed(transaction)) is not None:
                claims = claims.settle(slot, completed=has_committed)
        return claims
