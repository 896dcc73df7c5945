"""Slots that follow a calendar, across both changes of the clocks."""

import asyncio
import itertools
from datetime import UTC, datetime, timedelta, tzinfo
from types import SimpleNamespace
from zoneinfo import ZoneInfo

import pytest
from apscheduler.triggers.cron import CronTrigger
from cronsim import CronSim

from oneleader import Claim, Once
from oneleader.locks.claims import JobClaims, create_owner
from oneleader.locks.schedules import parse_schedule
from tests.support.commands import run_cli

pytestmark = pytest.mark.slow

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


@pytest.mark.parametrize(("zone", "change"), CHANGES)
def test_slots_start_when_the_cron_library_fires(zone: str, change: datetime) -> None:
    minutes, hours = ("30", "10,40", "0-59/20", "*/20"), ("*", "*/2", "0", "1", "2", "23", "1-3")
    for per in (f"{minute} {hour} * * *" for minute in minutes for hour in hours):
        schedule = parse_schedule(per, zone)
        fired = (
            tick.astimezone(UTC) for tick in CronSim(per, (change - timedelta(hours=48)).astimezone(ZoneInfo(zone)))
        )
        ticks = sorted(set(itertools.takewhile(lambda tick: tick < change + timedelta(hours=48), fired)))
        for tick, following in itertools.pairwise(ticks):
            if tick < change + timedelta(hours=10) and following > change - timedelta(hours=26):
                assert schedule.find_slot(tick) == tick, per
                # With a wildcard, the library steps by whole hours, and so misses matches after half an hour's change.
                if zone != "Australia/Lord_Howe" or "*" not in per.removesuffix("* * *"):
                    assert schedule.find_slot(following - timedelta(seconds=1)) == tick, per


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
        with Once(file_url, "a", per=per, timezone="Europe/Berlin", at=fired).claim_or_none() as claim:
            days += [claim.slot.day] if claim else []
    assert days == [25, 26, 27]


class ZoneVersion(tzinfo):
    """The rules of a zone in one version of the time zone data."""

    key = "America/Asuncion"

    def __init__(self, hours: int) -> None:
        self._offset = timedelta(hours=hours)

    def utcoffset(self, moment: datetime | None) -> timedelta:
        return self._offset

    def dst(self, moment: datetime | None) -> timedelta:
        return timedelta()


def claim_slot(url: str, per: str, offset: int | None, at: str, **options: object) -> str | None:
    zone = None if offset is None else ZoneVersion(offset)
    with Once(
        url, "a", per=per, timezone=zone, at=datetime.fromisoformat(f"2025-06-{at}Z"), **options
    ).claim_or_none() as claim:
        return claim and claim.slot.isoformat(timespec="hours")


@pytest.mark.parametrize("per", ["day", "0 0,12 * * *"])
@pytest.mark.parametrize(("first", "second"), [(-3, -4), (-4, -3)])
def test_day_runs_once_with_two_versions_of_a_zone(file_url: str, per: str, first: int, second: int) -> None:
    for day, (runner, rival) in enumerate([(first, second), (second, first), (first, second)], 10):
        assert claim_slot(file_url, per, runner, f"{day}T12:00") == f"2025-06-{day}T00{runner:03}:00"
        assert claim_slot(file_url, per, rival, f"{day}T12:00") is None


def test_retry_with_another_version_of_a_zone_gets_the_same_slot(file_url: str) -> None:
    at = datetime(2025, 6, 10, 12, tzinfo=UTC)
    with (
        pytest.raises(KeyError),
        Once(file_url, "a", per="day", timezone=ZoneVersion(-3), at=at, guarantee="at-least-once"),
    ):
        raise KeyError
    slots = [claim_slot(file_url, "day", offset, "10T12:00", guarantee="at-least-once") for offset in (-4, -3)]
    assert slots == ["2025-06-10T00-03:00", None]


def test_claims_of_a_denser_schedule_are_not_taken_for_the_day(file_url: str) -> None:
    assert all(claim_slot(file_url, "1h", None, f"10T0{hour}:00") for hour in (1, 2))
    assert claim_slot(file_url, "day", -4, "10T04:00") is not None


@pytest.mark.parametrize(
    "schedules",
    [
        [("day", "Europe/Berlin"), ("day", "Europe/London")],
        [("0 9 * * *", "Europe/Berlin"), ("30 10 * * *", "Europe/Berlin")],
        [("day", None), ("day", "Europe/Berlin")],
    ],
)
def test_two_schedules_of_one_job_both_run(file_url: str, schedules: list[tuple[str, str | None]]) -> None:
    for day, (per, zone) in itertools.product((1, 2, 3), schedules):
        with Once(
            file_url, "a", per=per, timezone=zone, at=datetime(2025, 12, day, 12, tzinfo=UTC)
        ).claim_or_none() as claim:
            assert claim is not None


def test_repeated_time_is_not_taken_for_a_shifted_slot(file_url: str) -> None:
    for hour in (4, 5):
        at = datetime(2025, 11, 2, hour, tzinfo=UTC)
        with Once(file_url, "a", per="0 */12 * * *", timezone="America/Havana", at=at).claim_or_none() as claim:
            assert claim is not None and claim.slot == at


def test_claim_keeps_its_calendar_when_it_is_bound_to_a_transaction() -> None:
    claims = JobClaims().claim(0, create_owner("berlin"), now=0, ttl=10, final=False).bind(0, 1, 42)
    assert claims.list_transactions() == [(0, 42)]
    assert [claims.find_shifted_slot(5, calendar, 5) for calendar in ("berlin", "london")] == [0, 5]


class Clock:
    """A clock for `Once` that advances only while a call waits."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        self.time = datetime.now(UTC)
        monkeypatch.setattr("oneleader.locks.jobs.datetime", self)
        monkeypatch.setattr("oneleader.locks.jobs.time", self)
        monkeypatch.setattr("oneleader.locks.jobs.asyncio", SimpleNamespace(sleep=self.sleep_async))

    def now(self, _: tzinfo) -> datetime:
        return self.time

    def sleep(self, seconds: float) -> None:
        self.time += timedelta(seconds=seconds)

    async def sleep_async(self, seconds: float) -> None:
        self.sleep(seconds)


@pytest.mark.parametrize("is_async", [False, True])
@pytest.mark.parametrize(
    ("per", "tolerance", "bound"), [("4s", None, 0.4), ("1m", None, 5), ("* * * * *", None, 5), ("1m", "30s", 30)]
)
def test_each_tick_runs_once_and_not_before_its_slot(
    file_url: str, monkeypatch: pytest.MonkeyPatch, per: str, tolerance: str | None, bound: float, is_async: bool
) -> None:
    clock, runs = Clock(monkeypatch), []
    once = Once(file_url, "a", per=per, tolerance=tolerance)

    def record(claim: Claim) -> None:
        runs.append((claim.slot, clock.time >= claim.slot))

    async def record_async(claim: Claim) -> None:
        record(claim)

    ticks = [datetime(2025, 1, 1, 0, minute, tzinfo=UTC) for minute in range(3)]
    for tick, errors in zip(ticks, [(0, bound - 0.001), (-bound, -0.001), (-bound, 0.02)], strict=True):
        for error in errors:
            clock.time = tick + timedelta(seconds=error)
            asyncio.run(once(record_async)()) if is_async else once(record)()
    assert runs == [(tick, True) for tick in ticks]


def test_run_counts_an_early_tick_for_the_next_slot(file_url: str, monkeypatch: pytest.MonkeyPatch) -> None:
    Clock(monkeypatch).time = datetime(2025, 1, 1, 0, 59, 55, tzinfo=UTC)
    ended = run_cli("run", file_url, "--name", "a", "--once-per", "1h", "--", "printenv", "ONELEADER_SLOT")
    assert ended.stdout == "2025-01-01T01:00:00+00:00\n"


@pytest.mark.parametrize("tolerance", ["0", "0s"])
def test_run_without_tolerance_keeps_a_late_tick_in_its_slot(
    file_url: str, monkeypatch: pytest.MonkeyPatch, tolerance: str
) -> None:
    Clock(monkeypatch).time = datetime(2025, 1, 1, 23, 59, 59, tzinfo=UTC)
    ended = run_cli(
        "run",
        file_url,
        "--name",
        "a",
        "--once-per",
        "day",
        "--tolerance",
        tolerance,
        "--",
        "printenv",
        "ONELEADER_SLOT",
    )
    assert ended.stdout == "2025-01-01T00:00:00+00:00\n"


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
