"""Format times and durations for logs and responses."""

from datetime import UTC, datetime


def format_duration(seconds: float) -> str:
    """Format a duration, such as `412 ms` or `1.5 s`."""
    return f"{seconds * 1000:.0f} ms" if seconds < 1 else f"{seconds:.1f} s"


def format_timestamp(seconds: float) -> str:
    """Format a Unix time in ISO 8601, such as `2026-12-22T13:46:51.412Z`."""
    return datetime.fromtimestamp(seconds, UTC).isoformat(timespec="milliseconds").replace("+00:00", "Z")
