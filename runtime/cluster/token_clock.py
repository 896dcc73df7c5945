"""Derive a term from the members' times of day, so that no single wrong clock decides it.

All times are in microseconds since the Unix epoch.
"""

from collections.abc import Iterable, Mapping
from typing import Final, NamedTuple

from oneleader.runtime.base.time_format import format_duration, format_timestamp
from oneleader.runtime.protocol.process import Name

SECOND: Final = 10**6
EARLIEST_TIME: Final = 1_767_225_600 * SECOND
"""The start of 2026. A clock that shows an earlier time has not been set."""
TOLERANCE: Final = 10 * SECOND
"""By how much two clocks may differ and still agree. It includes the age of a reading."""


class TermScale(NamedTuple):
    """How times map to terms. A cluster whose term is below `lowest_term` did not take it from the clock."""

    origin: int
    unit: int
    lowest_term: int

    def convert(self, time: int) -> int:
        return max(0, time - self.origin) // self.unit

    def is_ahead(self, term: int, time: int) -> bool:
        """Return whether a cluster that started at `time` would get lower tokens than `term`, by a clear margin."""
        return term > self.convert(time + TOLERANCE)


MICROSECONDS: Final = TermScale(0, 1, 10**15)
SECONDS: Final = TermScale(1_735_689_600 * SECOND, SECOND, 365 * 86_400)
"""Seconds since 2025. The token of a hosted lock has 31 bits for the term, which last until 2093."""


def choose_scale(*, grants_locks: bool) -> TermScale:
    return SECONDS if grants_locks else MICROSECONDS


def choose_time(times: Iterable[int]) -> int:
    """Return the latest time that two clocks have reached, or the only time."""
    return sorted(times)[-2:][0]


def explain_wrong_clocks(times: Mapping[Name, int]) -> str | None:
    """Return which clocks are wrong, or None if all are set and agree."""
    if unset := sorted(name for name, time in times.items() if time < EARLIEST_TIME):
        return "; ".join(f"the clock of {name} shows {format_timestamp(times[name] / SECOND)}" for name in unset)
    ordered = sorted(times, key=times.__getitem__)
    if times[ordered[-1]] - times[ordered[0]] <= TOLERANCE:
        return None
    middle = ordered[(len(ordered) - 1) // 2]
    offsets = {name: time - times[middle] for name, time in sorted(times.items())}
    return "; ".join(
        f"the clock of {name} is {format_duration(abs(offset) / SECOND)} {'ahead of' if offset > 0 else 'behind'} "
        f"that of {middle}"
        for name, offset in offsets.items()
        if 2 * abs(offset) > TOLERANCE
    )
