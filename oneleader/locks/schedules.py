"""Divide time into the slots of a job. A slot is identified by its start."""

import hashlib
import itertools
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta, timezone, tzinfo
from typing import NamedTuple
from zoneinfo import ZoneInfo, ZoneInfoNotFoundError

from oneleader.locks.durations import Duration, convert_to_seconds

EPOCH = datetime.fromtimestamp(0, UTC)
MILLISECOND, SECOND = timedelta(milliseconds=1), timedelta(seconds=1)
MINUTE, DAY = timedelta(minutes=1), timedelta(days=1)
NAMED_SCHEDULES = {
    **dict.fromkeys(("day", "@daily", "@midnight"), "0 0 * * *"),
    **dict.fromkeys(("month", "@monthly"), "0 0 1 * *"),
    **dict.fromkeys(("@yearly", "@annually"), "0 0 1 1 *"),
    "week": "0 0 * * MON",
    "@weekly": "0 0 * * SUN",
    "@hourly": "0 * * * *",
}
CALENDAR_FORMS = "'day', 'week', 'month' or a cron expression such as '30 2 * * *'"
DEFAULT_TOLERANCE_SECONDS, TOLERANCE_FRACTION = 5.0, 0.1
"""By default, a call may be this early for a slot, but by no more than this part of a slot."""
MAX_ZONE_SHIFT = timedelta(hours=2)
"""How far the offsets of one zone may differ between the time zone data of two replicas."""
CLOCK_CHANGE = timedelta(hours=1)


class ZoneSlack(NamedTuple):
    """How far other time zone data can move a slot of one calendar."""

    calendar: str
    """A digest of the cron expression and the name of the zone."""
    max_shift_ms: int


@dataclass(frozen=True)
class FixedSchedule:
    """Slots of equal length, counted from the Unix epoch."""

    length: timedelta

    def find_slot(self, moment: datetime) -> datetime:
        return EPOCH + (moment - EPOCH) // self.length * self.length

    def compute_min_length(self) -> timedelta:
        return self.length

    def compute_zone_slack(self, start: datetime) -> ZoneSlack | None:
        return None


@dataclass(frozen=True)
class CalendarSchedule:
    """Slots that start at the local times that match a cron expression.

    As in Debian's cron, a time that the clocks skip starts its slot when they jump, and a time that they repeat starts
    one slot. If the minute or the hour begins with `*`, a skipped time starts no slot, and a repeated one starts two.
    """

    expression: str
    zone: tzinfo

    def find_slot(self, moment: datetime) -> datetime:
        """Return the start of the slot that contains `moment`, with the zone's offset at that start."""
        from cronsim import CronSim

        moment = moment.astimezone(UTC)
        local = moment.astimezone(self.zone)
        wall = local.replace(tzinfo=None)
        repeated = self._convert(wall, fold=1) - self._convert(wall, fold=0)  # later local times may have passed
        starts: list[datetime] = []
        for match in CronSim(self.expression, (wall + repeated).replace(microsecond=0) + SECOND, reverse=True):
            starts += [start for start in self._list_starts(match) if start <= moment]
            if starts and match <= wall:
                # Comparisons ignore `fold`, so a time in the zone itself would equal the start of another slot.
                return max(starts).astimezone(timezone(max(starts).astimezone(self.zone).utcoffset() or timedelta()))
        raise ValueError(f"the cron expression {self.expression!r} matches no date")

    def compute_min_length(self) -> timedelta:
        """Return the shortest distance between two times of day that match."""
        from cronsim import CronSim

        fields = CronSim(self.expression, EPOCH)
        times = sorted(timedelta(hours=hour, minutes=minute) for hour in fields.hours for minute in fields.minutes)
        return min(later - earlier for earlier, later in itertools.pairwise([*times, times[0] + DAY]))

    def compute_zone_slack(self, start: datetime) -> ZoneSlack | None:
        """Return None if the zone has no name, or if the slot at `start` could be mistaken for a shifted neighbour."""
        zone_name = getattr(self.zone, "key", None)
        if zone_name is None or start.astimezone(self.zone).fold:  # a repeated time can start a second slot
            return None
        shift = min(MAX_ZONE_SHIFT, (self.compute_min_length() - CLOCK_CHANGE) / 2 - MINUTE)
        if shift < CLOCK_CHANGE:
            return None
        calendar = " ".join([*self.expression.upper().split(), str(zone_name)])
        return ZoneSlack(hashlib.sha256(calendar.encode()).hexdigest()[:12], shift // MILLISECOND)

    def _list_starts(self, match: datetime) -> list[datetime]:
        """Return the instants at which a matching local time starts a slot."""
        if not any(field.startswith("*") for field in self.expression.split()[:2]):
            return [self._convert(match, fold=0)]
        instants = (self._convert(match, fold) for fold in (0, 1))
        return [instant for instant in instants if instant.astimezone(self.zone).replace(tzinfo=None) == match]

    def _convert(self, wall: datetime, fold: int) -> datetime:
        """Return the instant of a local time, or the end of the gap that contains it."""
        while True:
            instant = wall.replace(tzinfo=self.zone, fold=fold).astimezone(UTC)
            if instant.astimezone(self.zone).replace(tzinfo=None) == wall:
                return instant
            wall += MINUTE


def parse_schedule(
    per: Duration, zone: str | tzinfo | None, names: tuple[str, str] = ("per", "timezone")
) -> FixedSchedule | CalendarSchedule:
    """Return the slots for the arguments of `Once`, or raise a `ValueError` that starts with one of their `names`."""
    expression = NAMED_SCHEDULES.get(per, per) if isinstance(per, str) else ""
    if len(expression.split()) < 5 and "*" not in expression:
        try:
            length = round(1000 * convert_to_seconds(per, names[0], 0.001)) * MILLISECOND
        except ValueError as error:
            raise ValueError(f"{error}; for a calendar, use {CALENDAR_FORMS}") from None
        if zone is None:
            return FixedSchedule(length)
        if length != DAY:
            raise ValueError(f"{names[1]}: a duration does not follow a time zone; set {names[0]} to {CALENDAR_FORMS}")
        expression = NAMED_SCHEDULES["day"]
    from cronsim import CronSimError

    schedule = CalendarSchedule(expression, _load_zone(zone, names[1]))
    try:
        if len(expression.split()) != 5:
            raise CronSimError("expected five fields: minute, hour, day of the month, month and day of the week")
        schedule.find_slot(datetime.now(UTC))
    except (CronSimError, ValueError) as error:
        raise ValueError(f"{names[0]}: invalid cron expression {expression!r}: {error}") from None
    return schedule


def choose_tolerance(
    schedule: FixedSchedule | CalendarSchedule, tolerance: Duration | None, name: str = "tolerance"
) -> timedelta:
    """Return how early a call may be for a slot, or raise `ValueError` if `tolerance` is too long for the schedule."""
    length = schedule.compute_min_length().total_seconds()
    if tolerance is None:
        return timedelta(seconds=min(DEFAULT_TOLERANCE_SECONDS, TOLERANCE_FRACTION * length))
    if (seconds := convert_to_seconds(tolerance, name, 0)) > length / 2:
        raise ValueError(f"{name}: expected at most half of a slot, which is {length / 2:g} s, got {tolerance!r}")
    return timedelta(seconds=seconds)


def _load_zone(zone: str | tzinfo | None, name: str) -> tzinfo:
    if zone is None:
        return UTC
    key = getattr(zone, "zone", zone)  # a zone of pytz gives wrong offsets when it is used as a `tzinfo`
    if isinstance(key, tzinfo):
        return key
    try:
        return ZoneInfo(key)
    except ZoneInfoNotFoundError, ValueError, TypeError, OSError:
        raise ValueError(
            f"{name}: unknown time zone {zone!r}; expected a name such as 'Europe/Berlin'. If this host has no time "
            "zone database, run: pip install tzdata"
        ) from None
