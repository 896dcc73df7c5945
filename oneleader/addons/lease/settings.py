"""The timing settings of an elector, and how they are parsed and printed."""

import re
from math import gcd, isclose

from oneleader.runtime.configuration.durations import DurationError, parse_duration
from oneleader.spec.immutable import immutable

SECOND = 1000
"""In milliseconds, the unit of every duration in this package."""
_MAX_MILLISECONDS = 10 * 24 * 3600 * SECOND  # a duration in a spec has at most nine digits


class SettingsError(Exception):
    """The settings are invalid, or the elector would reject them."""


@immutable
class Settings:
    """Timing settings, in milliseconds.

    Attributes:
        duration: The lease duration, TTL or session timeout.
        renew: client-go's RenewDeadline; 0 for other electors.
        retry: client-go's RetryPeriod; 0 for other electors.
        drain: The time that the work takes to stop after leadership is lost.
        delay: The longest one-way delay of a request or reply.
        drift: The largest clock drift as a fraction (numerator, denominator).
        release_on_cancel: client-go's ReleaseOnCancel.
    """

    duration: int
    renew: int
    retry: int
    drain: int
    delay: int
    drift: tuple[int, int] | None = None
    release_on_cancel: bool = False

    @property
    def tick(self) -> int:
        """The largest unit that divides every duration and one second."""
        return gcd(self.duration, self.renew, self.retry, self.drain, self.delay, SECOND)


def parse_milliseconds(text: str, allow_zero: bool = False) -> int:
    """Parse a duration such as `15s` or `1m30s`.

    Raises:
        SettingsError: `text` is not a duration, is not a whole number of milliseconds, or is zero without
            `allow_zero`.
    """
    try:
        length = parse_duration(text) * SECOND
    except DurationError as error:
        raise SettingsError(str(error)) from None
    if length < 0 or (length == 0 and not allow_zero):
        raise SettingsError(f"invalid duration {text!r}: it must be greater than zero (example: '100ms')")
    if length >= _MAX_MILLISECONDS:
        raise SettingsError(f"invalid duration {text!r}: it must be less than 10 days")
    if not isclose(length, round(length), rel_tol=1e-12):
        raise SettingsError(f"invalid duration {text!r}: it must be a whole number of milliseconds")
    return round(length)


def parse_drift(text: str) -> tuple[int, int] | None:
    """Parse a drift rate such as `1 in 2000`, or `none`. Raise SettingsError if it is invalid."""
    if text.strip() == "none":
        return None
    match = re.fullmatch(r"\s*([0-9]{1,9})\s+in\s+([0-9]{1,9})\s*", text)
    if match is None or not 0 < int(match[1]) < int(match[2]):
        raise SettingsError(f"--drift: invalid rate {text!r} (examples: '1 in 2000', 'none')")
    return int(match[1]), int(match[2])


def format_duration(length: int) -> str:
    """Format milliseconds for reading: `500 ms`, `1.5 s`, `2 min`."""
    if length >= 60 * SECOND and length % (60 * SECOND) == 0:
        return f"{length // (60 * SECOND)} min"
    return f"{length / SECOND:.12g} s" if length >= SECOND else f"{length} ms"


def format_argument(length: int) -> str:
    """Format milliseconds as a command-line value that Go programs also accept: `1.5s`, `120s`."""
    return f"{length / SECOND:.12g}s"
