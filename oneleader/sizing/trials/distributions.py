"""Probability distributions for the durations of messages, disk writes and pauses. All times are in seconds.

Each distribution is sampled through its quantile function (inverse transform sampling). One uniform number yields one
time, so importance sampling can bias that number and compute the weight of the result.
"""

import math
import re
from collections.abc import Sequence
from dataclasses import field
from itertools import pairwise
from pathlib import Path
from random import Random
from statistics import NormalDist
from typing import assert_never

from oneleader.runtime.configuration.durations import DURATION_PATTERN, parse_duration
from oneleader.spec.immutable import immutable
from oneleader.spec.source import TextDecodeError, read_text

_STANDARD = NormalDist()
_NUMBER = r"([0-9]{1,12}(?:\.[0-9]+)?)"
"""The number of digits is limited, because longer numbers are implausible and could overflow to infinity."""
_TIME = f"({DURATION_PATTERN})"
SEQUENCE_NUMBERS = 2**16
_SEQUENCE_NUMBER = re.compile(r"(?:seq|icmp_req)[= ](\d{1,9})")
_SUMMARY = re.compile(r"(\d{1,9})(?: [^\d,=\n]+,|, [^\d,=\n]+ =) (\d{1,9})(?= received|[ ,][^%\n]*\n?[^%\n]*%)")
"""The numbers of sent and answered pings. In other languages than English, the lost percentage must follow."""
_REPLY = re.compile(r"[=<]([0-9]{1,12}(?:[.,][0-9]+)?)\s?(?:ms|мс)\b")
"""Matches a reply in the output of `ping` in any language: `time=0.042 ms`. Windows' `<1ms` counts as 1 ms."""
MAX_SIGMA = 10
"""The largest sigma. With it and a median of 1 ms, one sample in a thousand exceeds 800 years."""
FORMS = (
    "`1 ms` (constant), `0.5 ms .. 1 ms` (uniform), `exponential 2 ms` (with that mean; append `from 1 ms` "
    "to add a fixed minimum), or `lognormal 1 ms, sigma 0.5` (the median, and the standard deviation of the "
    "logarithm)"
)


class DistributionError(Exception):
    """A text or file does not describe a distribution. The message says what was expected."""


@immutable
class Constant:
    """A fixed duration."""

    seconds: float

    def quantile(self, part: float) -> float:
        return self.seconds

    def __str__(self) -> str:
        return format_seconds(self.seconds)


@immutable
class Uniform:
    """A uniform distribution between two durations."""

    shortest: float
    longest: float

    def quantile(self, part: float) -> float:
        return self.shortest + part * (self.longest - self.shortest)

    def __str__(self) -> str:
        return f"{format_seconds(self.shortest)} .. {format_seconds(self.longest)}"


@immutable
class Exponential:
    """The minimum `least` plus an exponentially distributed time with the given mean."""

    mean: float
    least: float = 0.0

    def quantile(self, part: float) -> float:
        return self.least - self.mean * math.log1p(-min(part, _BELOW_ONE))

    def __str__(self) -> str:
        return f"exponential {format_seconds(self.mean)}" + (
            f" from {format_seconds(self.least)}" if self.least else ""
        )


@immutable
class Lognormal:
    """A log-normal distribution. `sigma` is the standard deviation of the natural logarithm."""

    median: float
    sigma: float

    def quantile(self, part: float) -> float:
        part = min(max(part, 1.0 - _BELOW_ONE), _BELOW_ONE)
        return self.median * math.exp(self.sigma * _STANDARD.inv_cdf(part))

    def __str__(self) -> str:
        return f"lognormal {format_seconds(self.median)}, sigma {self.sigma:g}"


@immutable
class Empirical:
    """A uniform choice among measured times. No sample exceeds the longest measurement."""

    sorted_seconds: tuple[float, ...]
    source: str = "measured"
    loss: float = field(default=0.0, repr=False)
    """The one-way loss probability that the measurement shows."""

    def quantile(self, part: float) -> float:
        count = len(self.sorted_seconds)
        return self.sorted_seconds[min(int(part * count), count - 1)]

    def __str__(self) -> str:
        return f"{len(self.sorted_seconds):,} samples from {self.source}"


type Distribution = Constant | Uniform | Exponential | Lognormal | Empirical
_BELOW_ONE = 1.0 - 2.0**-53


def draw(distribution: Distribution, random: Random) -> float:
    """Sample a time, using exactly one uniform random number."""
    return distribution.quantile(random.random())


def scale_distribution(distribution: Distribution, factor: float) -> Distribution:
    """Return the distribution with all times multiplied by `factor`."""
    match distribution:
        case Constant(seconds):
            return Constant(seconds * factor)
        case Uniform(shortest, longest):
            return Uniform(shortest * factor, longest * factor)
        case Exponential(average, least):
            return Exponential(average * factor, least * factor)
        case Lognormal(median, sigma):
            return Lognormal(median * factor, sigma)
        case Empirical(times, source):
            return Empirical(tuple(time * factor for time in times), source)
        case _:
            assert_never(distribution)


def format_seconds(seconds: float) -> str:
    """Format a time with a suitable unit: `1.5 ms`, `2 s`."""
    if seconds == 0:
        return "0 ms"
    if seconds < 0.001:
        return f"{seconds * 1e6:.4g} us"
    if seconds < 1:
        return f"{seconds * 1000:.4g} ms"
    for unit, length in (("h", 3600), ("min", 60)):
        if seconds >= length and (seconds / length).is_integer():
            return f"{seconds / length:g} {unit}"
    return f"{seconds:.4g} s"


def parse_distribution(text: str, where: str) -> Distribution:
    """Parse a distribution, or raise `DistributionError` with `where` as the prefix of its message."""
    stripped = text.strip()
    if (match := re.fullmatch(_TIME, stripped)) is not None:
        return Constant(parse_duration(match[1]))
    if (match := re.fullmatch(rf"{_TIME}\s*\.\.\s*{_TIME}", stripped)) is not None:
        least, most = parse_duration(match[1]), parse_duration(match[2])
        if least > most:
            raise DistributionError(f"{where}: invalid range {text!r}: the minimum is greater than the maximum")
        return Uniform(least, most)
    if (match := re.fullmatch(rf"exponential\s+{_TIME}(?:\s+from\s+{_TIME})?", stripped)) is not None:
        least = parse_duration(match[2]) if match[2] is not None else 0.0
        return Exponential(parse_duration(match[1]), least)
    if (match := re.fullmatch(rf"lognormal\s+{_TIME}\s*,\s*sigma\s+{_NUMBER}", stripped)) is not None:
        median = parse_duration(match[1])
        if not median > 0:
            raise DistributionError(f"{where}: {text!r}: the median must be greater than 0")
        if (sigma := float(match[2])) > MAX_SIGMA:
            raise DistributionError(
                f"{where}: {text!r}: sigma must be at most {MAX_SIGMA} (it is below 1 for most networks)"
            )
        return Lognormal(median, sigma)
    raise DistributionError(f"{where}: invalid distribution {text!r}; expected {FORMS}")


def parse_round_trips(lines: Sequence[str], name: str, where: str) -> Empirical:
    """Parse measured round-trip times, and return the distribution of one-way times, which are half as long.

    Each line holds one time, in milliseconds or with a unit. Blank lines are ignored, and `#` starts a comment. The
    output of `ping` is also accepted.

    Raises:
        DistributionError: A line is invalid, or there are no times.
    """
    times: list[float] = []
    unparsed: list[tuple[int, str]] = []
    replies = 0
    lines = [line.partition("#")[0] for line in lines]
    for number, line in enumerate(lines, 1):
        if not (stripped := line.strip()):
            continue
        if (reply := _REPLY.search(stripped)) is not None:
            replies += 1
            times.append(float(reply[1].replace(",", ".")) / 1000 / 2)
        elif (match := re.fullmatch(rf"{_TIME}|{_NUMBER}", stripped)) is not None:
            seconds = float(match[2]) / 1000 if match[2] is not None else parse_duration(match[1])
            times.append(seconds / 2)
        else:
            unparsed.append((number, stripped))
    if unparsed and not replies:
        number, stripped = unparsed[0]
        raise DistributionError(
            f"{where}: {name}:{number}: invalid round-trip time {stripped[:40]!r}; expected milliseconds "
            "(`0.42`), a time with a unit (`420 us`, `0.42 ms`), or the output of `ping`"
        )
    if not times:
        raise DistributionError(f"{where}: {name}: the file has no round-trip times; expected one per line")
    return Empirical(tuple(sorted(times)), name, 1 - math.sqrt(_measure_reply_rate(lines)))


def _measure_reply_rate(lines: Sequence[str]) -> float:
    """Return the fraction of pings that got a reply, from the summary of each run or else its sequence numbers."""
    sent = received = 0
    for run in re.split(r"(?m)^\s*(?:PING|Pinging)", "\n".join(lines)):
        numbers = [(int(m[1]), m.string) for m in map(_SEQUENCE_NUMBER.search, run.split("\n")) if m]
        if summaries := _SUMMARY.findall(run):
            sent += sum(int(count) for count, _ in summaries)
            received += sum(int(count) for _, count in summaries)
        elif numbers:
            for part in _split_runs(numbers):
                sent += _count_sent({number for number, _ in part})
                received += len({number for number, line in part if _REPLY.search(line)})
        else:
            received += (replies := len(_REPLY.findall(run)))
            sent += replies + run.count("Request timed out")
    return min(1.0, received / sent) if sent and received else 1.0


def _split_runs(numbers: Sequence[tuple[int, str]]) -> list[Sequence[tuple[int, str]]]:
    """Split numbered lines where the replies of two runs were joined, unless they are only out of order."""
    falls = [i for i in range(1, len(numbers)) if numbers[i][0] < min(numbers[i - 1][0] // 2, 100)]
    parts = [numbers[start:end] for start, end in pairwise((0, *falls, len(numbers)))]
    # Runs start with the same few numbers, so a split is wrong if it leaves far more gaps than the lines have together.
    distinct = [{number for number, _ in part} for part in parts]
    everything = set[int]().union(*distinct)
    gaps, common_gaps = sum(_count_sent(own) - len(own) for own in distinct), _count_sent(everything) - len(everything)
    repeats = sum(map(len, distinct)) - len(everything)
    return parts if repeats and gaps <= common_gaps * len(parts) + repeats else [numbers]


def _count_sent(numbers: set[int]) -> int:
    """Return the length of the shortest range with all sequence numbers, which may wrap around."""
    ordered = sorted(numbers)
    wrapped = (SEQUENCE_NUMBERS - (high - low) for low, high in pairwise(ordered))
    return min([ordered[-1] - ordered[0], *(length for length in wrapped if length > 0)]) + 1


def read_round_trips(path: Path, where: str) -> Empirical:
    """Read a file for `parse_round_trips`. Raise `DistributionError` if it is unreadable or invalid."""
    try:
        text = read_text(path)
    except TextDecodeError as problem:
        raise DistributionError(f"{where}: {problem}") from None
    except OSError as problem:
        raise DistributionError(f"{where}: {path}: {problem.strerror or problem}") from None
    return parse_round_trips(text.split("\n"), path.name, where)
