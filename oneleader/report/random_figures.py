"""Decide which figures for a deployment another build may have drawn differently, and by how much."""

import re

from msgspec.structs import replace

from oneleader.report.model import EnvironmentSection, FigureRow, Text

TOLERANCE = 1.25
"""The factor by which two samples of a time may differ. Intervals have to come that close to each other."""
TIMER_TOLERANCE = 4.0
"""The same for a recommended timer. The choice is from a grid, in which the heartbeats differ by that factor."""
SECONDS = {"us": 1e-6, "ms": 1e-3, "s": 1.0, "min": 60.0, "h": 3600.0}
_NUMBER, _UNIT = r"([0-9]{1,9}(?:\.[0-9]{1,9})?)", f"({'|'.join(SECONDS)})"
TIMES = re.compile(rf"(?:{_NUMBER}(?: {_UNIT})? \.\. )?{_NUMBER} {_UNIT}\b")
"""A time, or an interval whose unit may appear only once."""
RATE = re.compile(r"(?<=interruptions of the leader: )[^)]*")
FAILOVER = re.compile(rf"(?<=the median failover takes ){TIMES.pattern}")
COUNT = re.compile(r"[0-9,]+(?= of [0-9,]+ (?:failovers|trials|simulated))")


def adopt_random_figures(computed: EnvironmentSection, stored: EnvironmentSection) -> EnvironmentSection:
    """Return `computed` with each stored figure that other random runs explain. Any other difference remains."""
    rows, timers, advice, remarks = computed.rows, computed.timers, computed.advice, computed.remarks
    if len(rows) == len(stored.rows):
        first = next((index for index, row in enumerate(rows) if row.evidence.startswith("simulated")), len(rows))
        rows = (*rows[:first], *map(_adopt_row, rows[first:], stored.rows[first:]))
    if _are_all_close(timers, stored.timers, TIMER_TOLERANCE):
        timers = stored.timers
    if _say_the_same(advice, stored.advice):
        advice = stored.advice
    if _say_the_same(remarks, stored.remarks):
        remarks = stored.remarks
    return replace(computed, rows=rows, timers=timers, advice=advice, remarks=remarks)


def _adopt_row(computed: FigureRow, stored: FigureRow) -> FigureRow:
    is_close = _are_all_close(computed.cells, stored.cells, TOLERANCE)
    return replace(computed, cells=stored.cells) if is_close else computed


def _say_the_same(computed: tuple[Text, ...], stored: tuple[Text, ...]) -> bool:
    """Return whether sentences differ only in rates and counts of rare events, and slightly in a failover time."""

    def split(sentences: tuple[Text, ...]) -> tuple[list[Text], tuple[str, ...]]:
        plain = " ".join(text for text in sentences if isinstance(text, str))
        return list(map(_remove_figures, sentences)), tuple(match[0] for match in FAILOVER.finditer(plain))

    (words, times), (stored_words, stored_times) = split(computed), split(stored)
    return words == stored_words and _are_all_close(times, stored_times, TOLERANCE)


def _remove_figures(text: Text) -> Text:
    return COUNT.sub("", FAILOVER.sub("", RATE.sub("", text))) if isinstance(text, str) else text


def _are_all_close(computed: tuple[str, ...], stored: tuple[str, ...], factor: float) -> bool:
    pairs = zip(computed, stored, strict=False)
    return len(computed) == len(stored) and all(_are_close(*pair, factor) for pair in pairs)


def _are_close(computed: str, stored: str, factor: float) -> bool:
    """Return whether two texts are equal apart from their first times, which may differ by `factor`."""
    one, other = TIMES.search(computed), TIMES.search(stored)
    if one is None or other is None or TIMES.sub("", computed, 1) != TIMES.sub("", stored, 1):
        return computed == stored
    (low, high), (other_low, other_high) = _read_interval(one), _read_interval(other)
    return low <= factor * other_high and other_low <= factor * high


def _read_interval(match: re.Match[str]) -> tuple[float, float]:
    low, low_unit, high, unit = match.groups()
    return float(low or high) * SECONDS[low_unit or unit], float(high) * SECONDS[unit]
