"""Divide time into the slots of a job. A slot is identified by its start."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import UTC, datetime, timedelta, timezone, tzinfo
from zoneinfo import ZoneInfo, ZoneInfoNotFoundError

from oneleader.locks.durations import Duration, convert_to_seconds

EPOCH = datetime.fromtimestamp(0, UTC)
MILLISECOND, MINUTE, DAY = timedelta(milliseconds=1), timedelta(minutes=1), timedelta(days=1)
NAMED_SCHEDULES = {
    **dict.fromkeys(("day", "@daily", "@midnight"), "0 0 * * *"),
    **dict.fromkeys(("month", "@monthly"), "0 0 1 * *"),
    **dict.fromkeys(("@yearly", "@annually"), "0 0 1 1 *"),
    "week": "0 0 * * MON",
    "@weekly": "0 0 * * SUN",
    "@hourly": "0 * * * *",
}
CALENDAR_FORMS = "'day', 'week', 'month' or a cron expression such as '30 2 * * *'"


@dataclass(frozen=True)
class FixedSchedule:
    """Slots of equal length, counted from the Unix epoch."""

    length: timedelta

    def find_slot(self, moment: datetime) -> datetime:
        return EPOCH + (moment - EPOCH) // self.length * self.length


@dataclass(frozen=True)
class CalendarSchedule:
    """Slots that start at the local times that match a cron expression.

    As in Debian's cron, a time that the clocks skip starts its slot when they jump. A time that they repeat starts one
    slot, unless the minute or the hour is a wildcard.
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
        folds = (0, 1) if any(field.startswith("*") for field in self.expression.split()[:2]) else (0,)
        starts: list[datetime] = []
        for match in CronSim(self.expression, (wall + repeated).replace(microsecond=1), reverse=True):
            starts += [start for fold in folds if (start := self._convert(match, fold)) <= moment]
            if match <= wall:
                # Comparisons ignore `fold`, so a time in the zone itself would equal the start of another slot.
                return max(starts).astimezone(timezone(max(starts).astimezone(self.zone).utcoffset() or timedelta()))
        raise ValueError(f"the cron expression {self.expression!r} matches no date")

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


def _load_zone(zone: str | tzinfo | None, name: str) -> tzinfo:
    if zone is None:
        return UTC
    key = getattr(zone, "zone", zone)  # a zone of pytz gives wrong offsets when it is used as a `tzinfo`
    if isinstance(key, tzinfo):
        return key
    try:
        return ZoneInfo(key)
    except (ZoneInfoNotFoundError, ValueError, TypeError, OSError):
        raise ValueError(
            f"{name}: unknown time zone {zone!r}; expected a name such as 'Europe/Berlin'. If this host has no time "
            "zone database, run: pip install tzdata"
        ) from None
