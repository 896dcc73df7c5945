"""The Kubernetes Lease object, as `runtime.coordination.kubernetes` reads and writes it."""

import math
from datetime import UTC, datetime, timedelta
from email.utils import parsedate_to_datetime
from typing import Any, NamedTuple

import msgspec


class Spec(msgspec.Struct, rename="camel", omit_defaults=True, frozen=True):
    """The `spec` of a Lease, which records its holder."""

    holder_identity: str | None = None
    """Missing or empty if nobody holds the Lease."""
    lease_duration_seconds: int | None = None
    acquire_time: str | None = None
    renew_time: str | None = None
    lease_transitions: int | None = None


class Lease(msgspec.Struct, rename="camel"):
    """A Lease object."""

    metadata: dict[str, Any]
    """Kept exactly as the server sent it, because an update replaces the whole object."""
    spec: Spec = msgspec.field(default_factory=Spec)
    api_version: str = "coordination.k8s.io/v1"
    kind: str = "Lease"

    def token(self) -> int:
        return (self.spec.lease_transitions or 0) + 1

    def seconds(self) -> float:
        return float(self.spec.lease_duration_seconds or 0)


class Event(msgspec.Struct):
    """An event from a watch."""

    type: str
    object: msgspec.Raw


class ObservedRecord(NamedTuple):
    """Another client's record, and the monotonic time since which it has been seen unchanged."""

    spec: Spec
    since: float
    has_changed: bool = False
    """Whether it has replaced another record while this client was watching."""

    def expires_at(self) -> float:
        """Return when the record expires. One without a duration is held until its holder releases it."""
        return self.since + (self.spec.lease_duration_seconds or math.inf)

    def looks_abandoned(self) -> bool:
        """Guess from the holder's clock whether it is gone. This decides only how long to wait, never who holds."""
        if self.has_changed or not (seconds := self.spec.lease_duration_seconds):
            return False
        try:
            return abs(datetime.now(UTC) - datetime.fromisoformat(self.spec.renew_time or "")).total_seconds() > seconds
        except ValueError, TypeError:  # another client wrote it
            return True


TRANSITIONS_EPOCH = datetime(2026, 1, 1, tzinfo=UTC)


def count_first_transitions(server_date: str | None) -> int:
    """Return the transition count of a new Lease, from the server's `Date` header or else from this host's clock."""
    try:
        elapsed = parsedate_to_datetime(server_date or "") - TRANSITIONS_EPOCH
    except ValueError, TypeError:
        elapsed = datetime.now(UTC) - TRANSITIONS_EPOCH
    return max(0, int(elapsed.total_seconds()))


FORM = "%Y-%m-%dT%H:%M:%S.%fZ"
"""The timestamp format of Kubernetes, which has microsecond precision."""


def now(before: str | None = None) -> str:
    """Return the current timestamp, on which exclusion does not depend.

    It is later than `before` whatever the clock says, because other clients detect a renewal by a change in the record.
    """
    moment = datetime.now(UTC).strftime(FORM)
    if before is None or moment > before:
        return moment
    try:
        return (datetime.strptime(before, FORM) + timedelta(microseconds=1)).strftime(FORM)
    except ValueError, OverflowError:  # another client wrote it
        return moment
