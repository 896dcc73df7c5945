"""The durations that `Lock` and `Once` accept."""

from datetime import timedelta

from oneleader.runtime.configuration.durations import DurationError, parse_duration

Duration = float | str | timedelta
"""A number of seconds, a text such as `90 s` or `1h`, or a `timedelta`."""
MAX_DURATION_SECONDS = 10**9


def convert_to_seconds(duration: Duration, argument: str, minimum: float) -> float:
    """Return `duration` in seconds, or raise a `ValueError` that names `argument`."""
    if isinstance(duration, str):
        try:
            seconds = parse_duration(duration)
        except DurationError as error:
            raise ValueError(f"{argument}: {error}") from None
    else:
        seconds = duration.total_seconds() if isinstance(duration, timedelta) else duration
    if not minimum <= seconds <= MAX_DURATION_SECONDS:
        raise ValueError(f"{argument}: expected from {minimum:g} to {MAX_DURATION_SECONDS} seconds, got {duration!r}")
    return seconds
