"""The claims of one job, and the store's steps in `spec/protocols/job_claim.elect` as pure functions.

All claims of a job are one JSON record, which is changed by compare-and-swap. A slot is identified by its start, in
milliseconds since the Unix epoch. `now` and expiry times are Unix times on the store's clock.
"""

from __future__ import annotations

from enum import Enum, auto

import msgspec
from msgspec.structs import replace

MAX_CLAIMS = 100
"""The number of claims that a job keeps. Older ones are removed, unless they are still running."""


class SlotClaim(msgspec.Struct, frozen=True, array_like=True):
    """The latest claim of one slot."""

    owner: str
    """The unique ID of the call that made the claim."""
    token: int
    expires_at: float
    completed: bool


class SlotStatus(Enum):
    """What a caller can do about a slot."""

    FREE = auto()
    OWNED = auto()
    """The caller has claimed it, although it may not have received the reply."""
    RUNNING = auto()
    COMPLETED = auto()
    REMOVED = auto()
    """It is at or below the watermark, so whether it was completed is no longer known."""


class JobClaims(msgspec.Struct, frozen=True):
    """The record of a job. A method that changes it returns a new record."""

    last_token: int = 0
    watermark: int | None = None
    """The latest slot whose claim has been removed."""
    slots: dict[int, SlotClaim] = {}

    def get_status(self, slot: int, caller: str, now: float) -> SlotStatus:
        claim = self.slots.get(slot)
        if claim is None:
            return SlotStatus.REMOVED if self.watermark is not None and slot <= self.watermark else SlotStatus.FREE
        if claim.completed:
            return SlotStatus.OWNED if claim.owner == caller else SlotStatus.COMPLETED
        if claim.expires_at <= now:
            return SlotStatus.FREE
        return SlotStatus.OWNED if claim.owner == caller else SlotStatus.RUNNING

    def claim(self, slot: int, owner: str, now: float, ttl: float, *, final: bool) -> JobClaims:
        """Claim a free slot, and remove old claims. A `final` claim also completes the slot."""
        token = self.last_token + 1
        slots = {**self.slots, slot: SlotClaim(owner, token, 0.0 if final else now + ttl, final)}
        watermark = self.watermark
        for old in sorted(slots)[:-MAX_CLAIMS]:
            if old != slot and slots[old].expires_at <= now:
                del slots[old]
                watermark = old if watermark is None else max(watermark, old)
        return JobClaims(token, watermark, slots)

    def set_expiry(self, slot: int, token: int, expires_at: float) -> JobClaims | None:
        """Renew or abandon a claim. Return None if it has been completed, superseded or removed."""
        claim = self.slots.get(slot)
        if claim is None or claim.token != token or claim.completed:
            return None
        return replace(self, slots={**self.slots, slot: replace(claim, expires_at=expires_at)})

    def complete(self, slot: int, token: int) -> JobClaims | None:
        """Complete a slot, which can be repeated. Return None if the claim has been superseded or removed."""
        claim = self.slots.get(slot)
        if claim is None or claim.token != token:
            return None
        return replace(self, slots={**self.slots, slot: replace(claim, expires_at=0.0, completed=True)})

    def encode(self) -> str:
        return msgspec.json.encode(self).decode()
