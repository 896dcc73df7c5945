"""Slots that follow a calendar, across both changes of the clocks."""

from __future__ import annotations

import itertools
from datetime import UTC, datetime, timedelta
from zoneinfo import ZoneInfo

import pytest
from apscheduler.triggers.cron import CronTrigger

from oneleader import Once
from oneleader.locks.schedules import parse_schedule

CHANGES = [
    (zone, datetime.fromisoformat(day).replace(tzinfo=UTC))
    for zone, days in {
        "Europe/Berlin": ("2025-03-30", "2025-10-26"),
        "Europe/London": ("2025-03-30", "2025-10-26"),
        "America/New_York": ("2025-03-09", "2025-11-02"),
        "America/Havana": ("2025-03-09", "2025-11-02"),  # at midnight
        "America/Santiago": ("2025-04-06", "2025-09-07"),  # back into the previous day
        "Australia/Lord_Howe": ("2025-04-06", "2025-10-05"),  # by half an hour
    }.items()
    for day in days
]


def list_moments(change: datetime) -> list[datetime]:
    return [change + timedelta(minutes=minutes) for minutes in range(-36 * 60, 36 * 60, 15)]


@pytest.mark.parametrize(("zone", "change"), CHANGES)
@pytest.mark.parametrize("per", ["day", "30 0 * * *", "30 1 * * *", "15 2 * * *", "45 23 * * *"])
def test_daily_slot_starts_once_on_each_day(zone: str, change: datetime, per: str) -> None:
    schedule, moments = parse_schedule(per, zone), list_moments(change)
    starts = [schedule.find_slot(moment) for moment in moments]
    assert starts == sorted(starts) and all(start <= moment for start, moment in zip(starts, moments, strict=True))
    distinct = sorted(set(starts))
    assert {later.date() - earlier.date() for earlier, later in itertools.pairwise(distinct)} == {timedelta(days=1)}
    assert [schedule.find_slot(start) for start in distinct] == distinct


@pytest.mark.parametrize(("zone", "change"), CHANGES)
def test_wildcard_hour_has_a_slot_in_the_repeated_hour(zone: str, change: datetime) -> None:
    schedule, moments = parse_schedule("*/15 * * * *", zone), list_moments(change)
    assert [schedule.find_slot(moment + timedelta(minutes=14)) for moment in moments] == moments


@pytest.mark.parametrize(
    ("per", "moment", "start"),
    [
        ("30 2 * * *", "2025-03-30T03:30+02:00", "2025-03-30T03:00+02:00"),
        ("30 2 * * *", "2025-10-26T02:10+01:00", "2025-10-26T02:30+02:00"),
        ("1d", "2025-10-26T23:59+01:00", "2025-10-26T00:00+02:00"),
        ("week", "2025-10-26T23:59+01:00", "2025-10-20T00:00+02:00"),
        ("month", "2025-10-31T23:30+00:00", "2025-11-01T00:00+01:00"),
        ("0 9 * * MON-FRI", "2025-10-26T12:00+01:00", "2025-10-24T09:00+02:00"),
    ],
)
def test_slot_starts_at_the_latest_match(per: str, moment: str, start: str) -> None:
    found = parse_schedule(per, ZoneInfo("Europe/Berlin")).find_slot(datetime.fromisoformat(moment))
    assert found.isoformat(timespec="minutes") == start


@pytest.mark.parametrize("per", ["day", "30 2 * * *"])
def test_job_that_apscheduler_fires_twice_runs_once(file_url: str, per: str) -> None:
    trigger, fired, days = CronTrigger(hour=2, minute=30, timezone="Europe/Berlin"), None, []
    now = datetime(2025, 10, 25, tzinfo=UTC)
    while (fired := trigger.get_next_fire_time(fired, now)).day < 28:
        now = fired.astimezone(UTC) + timedelta(seconds=1)
        with Once(file_url, "a", per=per, timezone="Europe/Berlin", at=fired) as claim:
            days += [claim.slot.day] if claim else []
    assert days == [25, 26, 27]


@pytest.mark.parametrize(
    ("per", "zone", "named"),
    [
        ("61 * * * *", None, "per"),
        ("* * * * * *", None, "per"),
        ("0 0 30 2 *", None, "per"),
        ("daily", None, "per"),
        ("day", "Berlin", "timezone"),
        ("day", "../etc", "timezone"),
        ("1h", "Europe/Berlin", "timezone"),
    ],
)
def test_invalid_schedule_names_its_argument(per: str, zone: str | None, named: str) -> None:
    with pytest.raises(ValueError, match=f"^{named}: "):
        parse_schedule(per, zone)
