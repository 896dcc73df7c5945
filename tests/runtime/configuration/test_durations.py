"""Which durations of timers do together, and what a node says of those it has."""

from dataclasses import replace
from typing import Any

import pytest

from oneleader.generated.lease.client import PROCESS
from oneleader.generated.lease.lock_service import PROCESS as LOCK_SERVICE
from oneleader.runtime.configuration.durations import (
    DurationError,
    check_leases,
    find_timer_warnings,
    format_timers,
    parse_duration,
    resolve_timers,
)
from oneleader.runtime.protocol.process import Process, Timer

KINDS: dict[str, Process[Any, Any]] = {"client": PROCESS, "lock_service": LOCK_SERVICE}
GOOD = {"lease": "10 s", "deadline": "7 s", "asked": "7 s", "pace": "1 s"}


def test_check_leases_accepts_valid_timers() -> None:
    check_leases(KINDS, resolve_timers({}, KINDS))
    check_leases(KINDS, resolve_timers(GOOD, KINDS))


@pytest.mark.parametrize(
    ("changed", "said"),
    [
        (
            {"deadline": "10 s"},
            "deadline (10 s) must be shorter than lease (10 s); otherwise a client can still consider",
        ),
        ({"lease": "5 s .. 20 s"}, "deadline (7 s) must be shorter than the shortest lease (5 s); otherwise a client"),
        ({"asked": "10 s"}, "asked (10 s) must be shorter than lease (10 s); otherwise a client can accept"),
        ({"pace": "7 s"}, "pace (7 s) must be shorter than deadline (7 s); otherwise a client gives up"),
        ({"pace": "6 s .. 8 s"}, "pace (8 s) must be shorter than deadline (7 s)"),
    ],
)
def test_check_leases_rejects_unsafe_timers(changed: dict[str, str], said: str) -> None:
    with pytest.raises(DurationError) as problem:
        check_leases(KINDS, resolve_timers({**GOOD, **changed}, KINDS))
    assert said in str(problem.value)


def test_deadline_measured_from_reply_gives_warning() -> None:
    timers = resolve_timers(GOOD, KINDS)["client"]
    assert list(find_timer_warnings(PROCESS, timers)) == []
    (warning,) = find_timer_warnings(replace(PROCESS, counts_from=()), timers)
    assert "deadline is measured from the reply" in warning


def test_timer_summary_marks_spec_defaults() -> None:
    timers = {"asked": Timer("asked", 5.0, 5.0), "pace": Timer("pace", 0.1, 0.15)}
    assert format_timers(timers, {"pace": "100 ms .. 150 ms"}) == "asked 5 s (spec default), pace 100 ms .. 150 ms"


@pytest.mark.parametrize(
    ("text", "seconds"),
    [
        ("2m", 120),
        ("2 min", 120),
        ("1m30s", 90),
        ("1d", 86400),
        ("1d12h", 129600),
        ("1 min 30 s", 90),
        ("16.1s", 16.1),
        (" 150 ms ", 0.15),
        ("1m5ms", 60.005),
        (".5h", 1800),
        ("420 us", 0.00042),
        ("420\N{MICRO SIGN}s", 0.00042),
        ("0s", 0),
    ],
)
def test_parse_duration(text, seconds):
    assert parse_duration(text) == seconds


@pytest.mark.parametrize("text", ["", "5", "s", "-1s", "1e3s", "1m30", "2 mins", "1,5s", "1s .. 2s", "9" * 400 + "s"])
def test_parse_duration_rejects_malformed_text(text):
    with pytest.raises(DurationError):
        parse_duration(text)
