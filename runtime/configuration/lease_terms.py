"""The durations of the lease layer, and the settings from which they follow."""

import re
from dataclasses import dataclass
from typing import Final

from oneleader.runtime.configuration.durations import DurationError, format_duration_range, parse_duration
from oneleader.runtime.configuration.errors import ConfigError

DEFAULT_CLEANUP_SECONDS: Final = 0.1
THREAD_CLEANUP_SECONDS: Final = 5.0
"""The default for a thread, which has to finish its current step. A command of `run` gets the same time."""
DEFAULT_CLOCK_DRIFT: Final = 0.01
MAX_PROMISE_SECONDS: Final = 86400.0
"""The longest promise that a node asks for or makes. A leader that dies is not replaced for this long."""


@dataclass(frozen=True)
class LeaseTerms:
    """The bounds under which a node acts as the leader.

    Attributes:
        lease: The seconds for which a grant lets the leader act, counted from when it asked.
        cleanup: The seconds that a leadership block may take to end after the lease has expired.
        drift: The fraction by which any node's clock may run fast or slow.
    """

    lease: float
    cleanup: float = DEFAULT_CLEANUP_SECONDS
    drift: float = DEFAULT_CLOCK_DRIFT

    @property
    def rate_ratio(self) -> float:
        """How many times as fast one clock may run as another."""
        return (1 + self.drift) / (1 - self.drift)

    @property
    def promise(self) -> float:
        """The seconds for which a grantor refuses other leaders. No shorter promise excludes them."""
        return self.rate_ratio * (self.lease + self.cleanup)

    def format_arithmetic(self) -> str:
        """Return the calculation of the promise, for logs and error messages."""
        drift = f"{self.drift * 100:g} %"
        lease, cleanup = format_duration_range(self.lease), format_duration_range(self.cleanup)
        formula = f"(lease {lease} + cleanup {cleanup}) x (1 + {drift}) / (1 - {drift})"
        return formula if self.drift >= 1 else f"{formula} = {format_duration_range(round(self.promise, 3))}"


def parse_lease_terms(lease: float, cleanup: object, drift: object) -> LeaseTerms:
    """Return the terms for the settings `cleanup` and `clock-drift`, either of which may be None.

    Raises:
        ConfigError: A setting is malformed, or no promise can cover the terms.
    """
    try:
        seconds = DEFAULT_CLEANUP_SECONDS if cleanup is None else parse_duration(str(cleanup))
    except DurationError as problem:
        raise ConfigError(f"cleanup: {problem}") from None
    terms = LeaseTerms(lease, seconds, DEFAULT_CLOCK_DRIFT if drift is None else _parse_drift(str(drift)))
    check_lease_terms(terms)
    return terms


def check_lease_terms(terms: LeaseTerms) -> None:
    """Raise `ConfigError` if no promise that a node can make is long enough for `terms`."""
    if terms.drift >= 1:
        raise ConfigError(
            f"clock-drift: a clock that can stop never ends a lease, so no grant is as long as "
            f"{terms.format_arithmetic()}. Set a drift below 100 %"
        )
    if terms.promise > MAX_PROMISE_SECONDS:
        raise ConfigError(
            f"one leader at a time needs a lease grant of {terms.format_arithmetic()}, but the limit is "
            f"{format_duration_range(MAX_PROMISE_SECONDS)}. Lower `cleanup`, `clock-drift` or the election timeout"
        )


def _parse_drift(text: str) -> float:
    match = re.fullmatch(r"\s*([0-9]{1,9}(?:\.[0-9]{1,9})?)\s*(%|ppm)\s*", text)
    if match is None:
        raise ConfigError(f"clock-drift: invalid drift {text!r} (examples: '1 %', '500 ppm')")
    return float(match[1]) / (100 if match[2] == "%" else 1e6)
