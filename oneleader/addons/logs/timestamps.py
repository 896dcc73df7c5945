"""Read the time of a log line. It can cast doubt on a rejection, but no run depends on it."""

import calendar
import re
from contextlib import suppress
from datetime import date
from typing import NamedTuple

MONTHS = ("Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec")
MONTH = "|".join(MONTHS)
TIMESTAMP = re.compile(
    rf"(?:(?P<year>\d{{4}})[-/](?P<month>\d\d)[-/](?P<day>\d\d)[T ]"
    rf"|(?P<day_first>\d\d) (?P<month_second>{MONTH}) (?P<year_last>\d{{4}}) "
    rf"|(?P<month_first>{MONTH}) +(?P<day_second>\d\d?) )?"
    r"(?<![\d:.])(?P<hour>\d\d):(?P<minute>\d\d):(?P<second>\d\d(?:[.,]\d+)?)(?![\d:])"
    r"(?:(?P<sign>[-+])(?P<zone_hours>\d\d):?(?P<zone_minutes>\d\d))?"
)
LEAP_YEAR = 2000
"""The year of a timestamp that has none."""


class Timestamp(NamedTuple):
    """A time in seconds, with the parts of the date that its line states."""

    seconds: float
    has_day: bool
    has_year: bool

    def measure_since(self, start: Timestamp) -> float | None:
        """Return the seconds since `start`, or None if only one of the two states its day or its year."""
        is_comparable = (self.has_day, self.has_year) == (start.has_day, start.has_year)
        return self.seconds - start.seconds if is_comparable else None


def parse_timestamp(text: str) -> Timestamp | None:
    """Return the first timestamp of a line."""
    if (match := TIMESTAMP.search(text)) is None:
        return None
    name = match["month_second"] or match["month_first"]
    year = int(match["year"] or match["year_last"] or LEAP_YEAR)
    month = MONTHS.index(name) + 1 if name else int(match["month"] or 1)
    day = int(match["day"] or match["day_first"] or match["day_second"] or 1)
    zone_minutes = 60 * int(match["zone_hours"] or 0) + int(match["zone_minutes"] or 0)
    minutes = 60 * int(match["hour"]) + int(match["minute"]) + (zone_minutes if match["sign"] == "-" else -zone_minutes)
    with suppress(ValueError):
        midnight = calendar.timegm(date(year, month, day).timetuple())
        seconds = midnight + 60 * minutes + float(match["second"].replace(",", "."))
        return Timestamp(seconds, bool(name or match["month"]), bool(match["year"] or match["year_last"]))
    return None
