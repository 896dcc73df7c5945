"""The claims of one job, and the store's steps in `spec/protocols/job_claim.elect` as pure functions.

All claims of a job are one JSON record, which is changed by compare-and-swap. A slot is identified by its start, in
milliseconds since the Unix epoch. `now` and expiry times are Unix times on the store's clock.

A client rewrites the whole record, so one of the previous release drops any field that is added.
"""

import secrets
from enum import Enum, auto

import msgspec
from msgspec.structs import replace

MAX_CLAIMS = 100
"""The number of claims that a job keeps. Older ones are removed, unless they are still running."""
NEVER = 1e18
"""The expiry time of a claim that is bound to a transaction."""


class SlotClaim(msgspec.Struct, frozen=True, array_like=True):
    """The latest claim of one slot."""

    owner: str
    """The result of `create_owner`. If the claim is bound, a colon and the transaction's ID follow."""
    token: int
    expires_at: float
    """Until when the job counts as running. This can be in the future even if the claim has completed the slot."""
    completed: bool

    @property
    def calendar(self) -> str | None:
        """The digest of the claim's calendar. It is empty if there is none, and None in a legacy claim."""
        _, separator, calendar = self.owner.partition(":")[0].partition(".")
        return calendar if separator else None

    @property
    def classes(self) -> str:
        """The digest of the classes among the call's arguments. It is empty if there are none, or they are unknown."""
        return self.owner.partition(":")[0].partition(".")[0].partition("-")[2]


def create_owner(calendar: str, classes: str = "") -> str:
    """Return `ID.CALENDAR` or `ID-CLASSES.CALENDAR` for a call. Every release keeps it when it rewrites a record."""
    return f"{secrets.token_hex(8)}{'-' if classes else ''}{classes}.{calendar}"


class SlotStatus(Enum):
    """What a caller can do about a slot."""

    FREE = auto()
    OWNED = auto()
    """The caller has claimed it, although it may not have received the reply."""
    RUNNING = auto()
    BLOCKED = auto()
    """It is free, but another slot is running."""
    COMPLETED = auto()
    REMOVED = auto()
    """It is at or below the watermark, so whether it was completed is no longer known."""


class JobClaims(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """The record of a job. A method that changes it returns a new record."""

    last_token: int = 0
    watermark: int | None = None
    """The latest slot whose claim has been removed."""
    slots: dict[int, SlotClaim] = {}

    def get_status(self, slot: int, caller: str, now: float, *, exclusive: bool = False) -> SlotStatus:
        claim = self.slots.get(slot)
        if claim is None and self.watermark is not None and slot <= self.watermark:
            return SlotStatus.REMOVED
        is_blocked = exclusive and any(other.expires_at > now for key, other in self.slots.items() if key != slot)
        if claim is None or (not claim.completed and claim.expires_at <= now):
            return SlotStatus.BLOCKED if is_blocked else SlotStatus.FREE
        if claim.owner == caller:
            return SlotStatus.BLOCKED if is_blocked and claim.expires_at <= now else SlotStatus.OWNED
        return SlotStatus.COMPLETED if claim.completed else SlotStatus.RUNNING

    def find_shifted_slot(self, slot: int, calendar: str, max_shift: int) -> int:
        """Return the slot as a client with the same `calendar` but other time zone data claimed it, or else `slot`."""
        near = (key for key, claim in self.slots.items() if abs(key - slot) <= max_shift and claim.calendar == calendar)
        return slot if slot in self.slots else next(near, slot)

    def select_legacy_claims(self) -> JobClaims:
        """Return the record with only the legacy claims, which were stored without a calendar field."""
        return replace(self, slots={slot: claim for slot, claim in self.slots.items() if claim.calendar is None})

    def select_classes(self, classes: str) -> JobClaims:
        """Return the record without the claims of calls whose arguments are known to have other classes."""
        return replace(self, slots={slot: each for slot, each in self.slots.items() if each.classes in ("", classes)})

    def raise_tokens(self, minimum: int) -> JobClaims:
        return replace(self, last_token=max(self.last_token, minimum))

    def claim(
        self, slot: int, owner: str, now: float, ttl: float, *, final: bool, exclusive: bool = False
    ) -> JobClaims:
        """Claim a free slot, and remove old claims.

        A `final` claim also completes the slot, and then counts as running only if it is `exclusive`.
        """
        token = self.last_token + 1
        slots = {**self.slots, slot: SlotClaim(owner, token, 0.0 if final and not exclusive else now + ttl, final)}
        watermark = self.watermark
        for old in sorted(slots)[:-MAX_CLAIMS]:
            if old != slot and slots[old].expires_at <= now:
                del slots[old]
                watermark = old if watermark is None else max(watermark, old)
        return JobClaims(token, watermark, slots)

    def set_expiry(self, slot: int, token: int, expires_at: float) -> JobClaims | None:
        """Renew or abandon a claim. Return None if it has ended, or has been bound, superseded or removed."""
        claim = self.slots.get(slot)
        if claim is None or claim.token != token or claim.expires_at == NEVER:
            return None
        return None if claim.completed and not claim.expires_at else self._change(slot, expires_at=expires_at)

    def complete(self, slot: int, token: int) -> JobClaims | None:
        """Complete a slot, which can be repeated. Return None if the claim has been superseded or removed."""
        claim = self.slots.get(slot)
        return None if claim is None or claim.token != token else self.settle(slot, completed=True)

    def withdraw(self, slot: int, owner: str) -> JobClaims | None:
        """Free a slot whose job was never started. Return None if the claim is not `owner`'s."""
        claim = self.slots.get(slot)
        return None if claim is None or claim.owner != owner else self.settle(slot, completed=False)

    def bind(self, slot: int, token: int, transaction: int) -> JobClaims | None:
        """Keep a claim until `transaction` has ended. Return None if it has been superseded or removed."""
        claim = self.slots.get(slot)
        if claim is None or claim.token != token or claim.completed:
            return None
        return self._change(slot, owner=f"{claim.owner.partition(':')[0]}:{transaction}", expires_at=NEVER)

    def list_transactions(self) -> list[tuple[int, int]]:
        """Return the slots that are bound to a transaction, each with that transaction."""
        bound = {slot: claim for slot, claim in self.slots.items() if claim.expires_at == NEVER}
        return [(slot, int(claim.owner.partition(":")[2])) for slot, claim in bound.items()]

    def settle(self, slot: int, *, completed: bool) -> JobClaims:
        """End the claim of a slot, which is then either completed or free."""
        return self._change(slot, expires_at=0.0, completed=completed)

    def encode(self) -> str:
        return msgspec.json.encode(self).decode()

    def _change(self, slot: int, **fields: object) -> JobClaims:
        return replace(self, slots={**self.slots, slot: replace(self.slots[slot], **fields)})
