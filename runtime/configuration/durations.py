"""Parse durations, and validate the timer settings of a node.

`parse_duration` defines the one duration grammar that all command-line options and configuration files use."""

import difflib
import re
from collections.abc import Iterator, Mapping
from fractions import Fraction
from typing import Any, Final

from oneleader.runtime.coordination import SERVICE
from oneleader.runtime.protocol.process import Process, Timer

LEASE: Final = "lease"
"""The name of the lock service's timer that sets the lease duration."""
SECONDS_PER_UNIT: Final = {
    "ns": Fraction(1, 10**9),
    "us": Fraction(1, 10**6),
    "\N{MICRO SIGN}s": Fraction(1, 10**6),
    "\N{GREEK SMALL LETTER MU}s": Fraction(1, 10**6),
    "ms": Fraction(1, 1000),
    "min": Fraction(60),  # before "m": the units are matched in this order
    "s": Fraction(1),
    "m": Fraction(60),
    "h": Fraction(3600),
    "d": Fraction(86400),
}
# The number of digits is limited so that arithmetic on a duration cannot overflow to infinity.
_NUMBER: Final = r"(?:[0-9]{1,12}(?:\.[0-9]{0,30})?|\.[0-9]{1,30})"
_UNIT: Final = "|".join(SECONDS_PER_UNIT)
DURATION_PATTERN: Final = rf"{_NUMBER}\s*(?:{_UNIT})(?:\s*{_NUMBER}\s*(?:{_UNIT}))*"
"""A regular expression, without capturing groups, for use in larger grammars."""

Timers = Mapping[str, Mapping[str, Timer]]
"""The timers of each process type, by name."""


class DurationError(Exception):
    """A duration is malformed, or is inconsistent with another timer."""


class TimerConflictError(DurationError):
    """The timer called `timer` is too long for another one. `problem` describes the conflict."""

    def __init__(self, timer: str, problem: str) -> None:
        super().__init__(f"timers: {problem}")
        self.timer, self.problem = timer, problem


def parse_duration(text: str) -> float:
    """Convert a duration such as `150 ms`, `16.1s`, `2 min` or `1m30s` to seconds.

    The grammar is that of Go's `time.ParseDuration` without a sign. It also allows spaces and the units `min` and `d`.

    Raises:
        DurationError: `text` is not a duration. The message shows valid examples.
    """
    if re.fullmatch(DURATION_PATTERN, text.strip()):
        parts = re.findall(rf"({_NUMBER})\s*({_UNIT})", text)
        return float(sum(Fraction(number) * SECONDS_PER_UNIT[unit] for number, unit in parts))
    if re.fullmatch(_NUMBER, number := text.strip()):
        raise DurationError(f"duration {number!r} has no unit (examples: '{number} ms', '{number} s')")
    raise DurationError(f"invalid duration {text!r} (examples: '150 ms', '1.5 s', '2m', '1m30s')")


def parse_duration_range(text: object, where: str) -> tuple[float, float]:
    """Parse a duration, or a range such as `150 ms .. 300 ms`, into its minimum and maximum in seconds.

    Raises:
        DurationError: `text` is malformed. The message starts with `where`, the name of the option or key.
    """
    if re.fullmatch(
        rf"(?:{DURATION_PATTERN}|{_NUMBER})\s*(?:[-\u2013~,]|to)\s*(?:{DURATION_PATTERN})", str(text).strip()
    ):
        raise DurationError(f"{where}: invalid range {text!r}; a range is written as '150 ms .. 300 ms'")
    try:
        seconds = [parse_duration(part.strip()) for part in str(text).split("..", 1)]
    except DurationError as problem:
        raise DurationError(f"{where}: {problem}") from None
    if seconds[0] > seconds[-1]:
        raise DurationError(f"{where}: invalid range {text!r}: the minimum is greater than the maximum")
    return seconds[0], seconds[-1]


def resolve_timers(wanted: Mapping[str, object], kinds: Mapping[str, Process[Any, Any]]) -> dict[str, dict[str, Timer]]:
    """Return the timers of each process type, with the overrides in `wanted` applied.

    All nodes may share one file, so `wanted` may name the timers of any process type.

    Raises:
        DurationError: A timer is unknown, or its duration is invalid.
    """
    known = dict.fromkeys(name for process in kinds.values() for name in process.timers)
    for name in wanted:
        if name not in known:
            matches = difflib.get_close_matches(name, known, 1)
            suggestion = f"Did you mean {matches[0]}? " if matches else ""
            raise DurationError(
                f"timers.{name}: unknown timer. {suggestion}The protocol has {', '.join(known) or 'none'}"
            )
    return {
        kind: {timer.name: _override_timer(timer, wanted.get(timer.name)) for timer in process.timers.values()}
        for kind, process in kinds.items()
    }


def _override_timer(timer: Timer, text: object) -> Timer:
    if text is None:
        return timer
    seconds = parse_duration_range(text, f"timers.{timer.name}")
    if not seconds[0] > 0:
        raise DurationError(f"timers.{timer.name}: {text!r} must be greater than 0")
    return Timer(timer.name, *seconds)


def check_leases(kinds: Mapping[str, Process[Any, Any]], timers: Timers) -> None:
    """Check that lock service clients give up the lock before its lease expires, and try to renew it before that.

    Other processes are not checked.

    Raises:
        DurationError: The timers violate one of these conditions.
    """
    if (lease := timers.get(SERVICE.kind, {}).get(LEASE)) is None:
        return
    for process in kinds.values():
        if process.until is None:
            continue
        until = timers[process.kind][process.until]
        _require_shorter(until, lease, "a client can still consider itself the leader after another has taken over")
        for name in process.counts_from:
            _require_shorter(
                timers[process.kind][name], lease, "a client can accept a reply after its lease has expired"
            )
        renewal = find_fastest_renewal(process, timers[process.kind], process.until, *process.counts_from)
        if renewal is not None and process.counts_from:
            _require_shorter(renewal, until, "a client gives up the lock before it tries to renew it")


def find_fastest_renewal(process: Process[Any, Any], timers: Mapping[str, Timer], *measuring: str) -> Timer | None:
    """Return the shortest timer that renews the lease, which the timers in `measuring` do not."""
    renewing = (timer for name, timer in timers.items() if name not in (*measuring, *process.other_timers))
    return min(renewing, key=lambda timer: timer.longest, default=None)


def _require_shorter(timer: Timer, limit: Timer, otherwise: str) -> None:
    if timer.longest >= limit.shortest:
        limit_name = limit.name if limit.shortest == limit.longest else f"the shortest {limit.name}"
        raise TimerConflictError(
            timer.name,
            f"{timer.name} ({format_duration_range(timer.longest)}) must be shorter than {limit_name} "
            f"({format_duration_range(limit.shortest)}); otherwise {otherwise}",
        )


def find_timer_warnings(process: Process[Any, Any], timers: Mapping[str, Timer]) -> Iterator[str]:
    """Yield warnings about timers that are legal but unwise, for a lock service client or a node that holds elections.

    Raises:
        DurationError: No leader could stay in office with these timers.
    """
    if process.until is not None and not process.counts_from and SERVICE.kind in process.kinds:
        yield (
            f"{process.until} is measured from the reply instead of the request (use `reset {process.until} "
            "since ...`), so the client can outlast its lease by the latency of the reply"
        )
    if process.confirmation is None:
        return
    election = timers[process.confirmation.within]
    if (timer := find_fastest_renewal(process, timers, election.name)) is not None:
        _require_shorter(timer, election, "every leader is replaced before its heartbeat arrives")
        if timer.longest >= election.shortest / 2:
            yield (
                f"{timer.name} ({format_duration_range(timer.longest)}) is not below half of the "
                f"shortest {election.name} "
                f"({format_duration_range(election.shortest)}): a single lost message can cause an election"
            )
    if election.longest - election.shortest < election.shortest / 10:
        yield (
            f"the range of {election.name} is too narrow ({format_duration_range(election.shortest)} "
            f".. {format_duration_range(election.longest)}): "
            "nodes that time out together can split the vote repeatedly"
        )


def format_timers(timers: Mapping[str, Timer], wanted: Mapping[str, object]) -> str:
    """Format a node's timers for its log, marking those that use the spec's default."""
    notes = {name: "" if name in wanted else " (spec default)" for name in timers}
    return ", ".join(
        f"{timer.name} {format_duration_range(timer.shortest, timer.longest)}{notes[timer.name]}"
        for timer in timers.values()
    )


def format_duration_range(shortest: float, longest: float | None = None) -> str:
    """Format a duration or a range, given in seconds, as it is written in a configuration file."""
    text = f"{shortest:g} s" if shortest >= 1 else f"{shortest * 1000:g} ms"
    return text if longest is None or longest == shortest else f"{text} .. {format_duration_range(longest)}"
