"""Find the shortest safe LeaseDuration for each clock drift in spec/protocols/kubernetes_lease.elect.

    python -m bench.lease_ratio [--renew 10] [--retry 2] [--delay 0.5] [--tick 0.5] [--drift 20 ...] [--document]

For each drift r, the checker tries LeaseDurations one tick apart, until the shorter of two neighbours allows two
leaders and the longer does not. In dense time, the LeaseDuration must exceed `formula`: (retry + renew) (1 + r) / (1 -
r) + delay (1 + r). According to client-go's documentation, it must exceed `documented`: renew (1 + r) / (1 - r).

Discrete time rounds conservatively: the lease down, and each of the leader's two timers up. A duration that is found
safe is therefore safe, and exceeds the formula by at most four ticks. `rounded` applies the same rounding to the
formula, and the command fails unless the checker's result equals it. All options are in seconds.
"""

import argparse
import sys
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from fractions import Fraction
from pathlib import Path

from bench.support.tables import markdown_table, replace_block
from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.search.schedule.checks import Options, run_check
from oneleader.spec.protocol import Protocol
from oneleader.spec.typechecking.overrides import check_from, parse_timing
from oneleader.spec.typechecking.typecheck import load

ROOT = Path(__file__).parent.parent
SPEC = ROOT / "spec" / "protocols" / "kubernetes_lease.elect"
DOCUMENT = ROOT / "bench" / "results" / "lease_ratio.md"
COMMAND = "python -m bench.lease_ratio"
PROPERTY = "one_leads"
ROW = "2 clients, 1 api_server, version <= 2, channel <= 1, without pause"
DRIFTS = (0, 100, 50, 20, 10, 5, 4)


@dataclass(frozen=True)
class Timers:
    """Durations in milliseconds. Clocks drift by 1 in `drift`, or not at all if it is 0."""

    renew: int
    retry: int
    delay: int
    tick: int
    drift: int

    @property
    def rate(self) -> Fraction:
        return Fraction(1, self.drift) if self.drift else Fraction(0)

    @property
    def formula(self) -> Fraction:
        """The value that the LeaseDuration must exceed in dense time."""
        return ((self.retry + self.renew) / (1 - self.rate) + self.delay) * (1 + self.rate)

    @property
    def documented(self) -> Fraction:
        return self.renew * (1 + self.rate) / (1 - self.rate)

    @property
    def rounded(self) -> int:
        """The shortest LeaseDuration, in whole ticks, that is long enough when all limits are whole ticks."""
        longest = sum(_ceil_ticks(length / (1 - self.rate), self.tick) for length in (self.retry, self.renew))
        needed = (longest + _ceil_ticks(Fraction(self.delay), self.tick) + 1) * self.tick
        return _ceil_ticks(needed * (1 + self.rate), self.tick) * self.tick


@dataclass(frozen=True)
class ShortestLease:
    """The shortest safe LeaseDuration. One tick less is unsafe."""

    timers: Timers
    shortest: int
    states: int
    """The number of states in the search with that duration."""


def _ceil_ticks(length: Fraction, tick: int) -> int:
    """Convert a duration to ticks, rounding up."""
    return -int(-length // tick)


def find_shortest_lease(protocol: Protocol, timers: Timers) -> ShortestLease:
    """Find the shortest safe duration by stepping up or down from the formula's value."""
    lease = _ceil_ticks(timers.formula, timers.tick) * timers.tick
    states = count_states_if_safe(protocol, timers, lease)
    if states is None:
        while states is None:
            lease += timers.tick
            states = count_states_if_safe(protocol, timers, lease)
        return ShortestLease(timers, lease, states)
    while (fewer := count_states_if_safe(protocol, timers, lease - timers.tick)) is not None:
        lease, states = lease - timers.tick, fewer
    return ShortestLease(timers, lease, states)


def count_states_if_safe(protocol: Protocol, timers: Timers, lease: int) -> int | None:
    """Return the number of states with this LeaseDuration, or None if two clients can lead at once."""
    words = f"tick {timers.tick} ms, delay {timers.delay} ms, lease {lease} ms, deadline {timers.renew} ms"
    drift = f", drift 1 in {timers.drift}" if timers.drift else ""
    timing = parse_timing(f"{words}, between {timers.retry} ms{drift}", protocol, COMMAND)
    row = check_from(ROW if timers.drift else f"{ROW}, without drift", protocol, COMMAND)
    verdict = run_check(protocol, row, Options(only=frozenset({PROPERTY}), timing=timing))
    if verdict.answer is Answer.VIOLATED:
        return None
    if verdict.answer is not Answer.HOLDS:
        raise RuntimeError(f"{COMMAND}: {verdict.reason}")
    return sum(exploration.outcome.states for exploration in verdict.explorations if exploration.outcome is not None)


# Tables --------------------------------------------------------------------------------------------------------------


def format_table(results: Sequence[ShortestLease]) -> str:
    titles = ("drift", "documented: more than", "formula: more than", "shortest that holds", "ratio", "states")
    return markdown_table(titles, list(_format_rows(results)))


def _format_rows(results: Sequence[ShortestLease]) -> Iterator[tuple[str, ...]]:
    for result in results:
        timers = result.timers
        yield (
            f"1 in {timers.drift}" if timers.drift else "none",
            f"{float(timers.documented) / 1000:.2f} s",
            f"{float(timers.formula) / 1000:.2f} s",
            f"{result.shortest / 1000:.2f} s",
            f"{result.shortest / timers.renew:.2f}",
            f"{result.states:,}",
        )


def format_heading(timers: Timers) -> str:
    return (
        f"RenewDeadline {timers.renew / 1000:g} s, RetryPeriod {timers.retry / 1000:g} s, "
        f"delay {timers.delay / 1000:g} s; ticks of {timers.tick} ms:\n\n"
    )


def find_mismatches(results: Sequence[ShortestLease]) -> list[ShortestLease]:
    """Return the results that differ from the rounded formula."""
    return [result for result in results if result.shortest != result.timers.rounded]


def main(arguments: Sequence[str] | None = None) -> int:
    parser = argparse.ArgumentParser(prog=COMMAND, description=(__doc__ or "").split("\n", maxsplit=1)[0])
    parser.add_argument("--renew", type=_parse_milliseconds, default=10_000, metavar="SECONDS", help="RenewDeadline")
    parser.add_argument("--retry", type=_parse_milliseconds, default=2_000, metavar="SECONDS", help="RetryPeriod")
    parser.add_argument(
        "--delay", type=_parse_milliseconds, default=500, metavar="SECONDS", help="maximum message delay"
    )
    parser.add_argument(
        "--tick",
        type=_parse_milliseconds,
        default=500,
        metavar="SECONDS",
        help="time step; a smaller one gives more states",
    )
    parser.add_argument(
        "--drift",
        type=_parse_drift,
        nargs="+",
        default=DRIFTS,
        metavar="N",
        help="clock drift of 1 in N; 0 means no drift",
    )
    parser.add_argument("--document", action="store_true", help="write the table to bench/results/lease_ratio.md")
    options = parser.parse_args(arguments)
    protocol, _ = load(SPEC)
    every = [Timers(options.renew, options.retry, options.delay, options.tick, drift) for drift in options.drift]
    results = [find_shortest_lease(protocol, timers) for timers in every]
    written = format_heading(every[0]) + format_table(results)
    sys.stdout.write(written)
    if options.document:
        replace_block(DOCUMENT, COMMAND, written)
    for result in find_mismatches(results):
        sys.stderr.write(
            f"{COMMAND}: {result.timers}: found {result.shortest} ms, expected {result.timers.rounded} ms\n"
        )
    return 1 if find_mismatches(results) else 0


def _parse_milliseconds(text: str) -> int:
    try:
        length = Fraction(text) * 1000
    except ValueError, ZeroDivisionError:
        raise argparse.ArgumentTypeError(f"`{text}` is not a number of seconds") from None
    if length.denominator != 1 or length <= 0:
        raise argparse.ArgumentTypeError(f"`{text}` is not a positive whole number of milliseconds")
    return int(length)


def _parse_drift(text: str) -> int:
    if not text.isdigit() or text == "1":
        raise argparse.ArgumentTypeError(f"`{text}` is not a valid N for `1 in N`: expected 0, or at least 2")
    return int(text)


if __name__ == "__main__":
    sys.exit(main())
