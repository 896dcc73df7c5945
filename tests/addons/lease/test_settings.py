"""Parsing and formatting of durations and drift rates."""

import pytest

from oneleader.addons.lease.settings import (
    SettingsError,
    format_argument,
    format_duration,
    parse_drift,
    parse_milliseconds,
)


@pytest.mark.parametrize(
    ("text", "length"),
    [("15s", 15_000), ("1m30s", 90_000), ("500 ms", 500), ("1.5s", 1500), ("2 min", 120_000), ("16.1s", 16_100)],
)
def test_parse_milliseconds_accepts_go_and_spec_syntax(text: str, length: int) -> None:
    assert parse_milliseconds(text) == length


@pytest.mark.parametrize("text", ["", "15", "15 parsecs", "s", "0.5ms", "0s", "-1s", "9" * 400 + "s"])
def test_parse_milliseconds_rejects_invalid_duration(text: str) -> None:
    with pytest.raises(SettingsError):
        parse_milliseconds(text)


def test_parse_drift() -> None:
    assert parse_drift("1 in 2000") == (1, 2000)
    assert parse_drift("none") is None
    with pytest.raises(SettingsError):
        parse_drift("2 in 1")


def test_format_duration() -> None:
    lengths = (500, 1500, 120_000, 137_000, 7_200_001)
    assert [format_duration(length) for length in lengths] == ["500 ms", "1.5 s", "2 min", "137 s", "7200.001 s"]


def test_format_argument_uses_go_units() -> None:
    assert format_argument(120_000) == "120s"
