"""Format the figures of a comparison for display."""

import math
from collections.abc import Callable

from oneleader.modelcheck.fault_tolerance.scenarios import ScenarioResult, describe_group
from oneleader.modelcheck.proof.trusted.scope import find_singleton_kinds
from oneleader.modelcheck.semantics.model import Name
from oneleader.sizing.compare.result import SizeResult
from oneleader.sizing.compare.tolerance import Availability
from oneleader.sizing.trials.distributions import format_seconds
from oneleader.sizing.trials.estimates import Estimate
from oneleader.spec.protocol import Protocol

NEVER = "never"
UNKNOWN = "unknown"
SECONDS_PER_YEAR = 365.25 * 86_400
DOWNTIME_UNITS = (("days", 86_400), ("h", 3600), ("min", 60))


def format_count(count: int, noun: str) -> str:
    """Format a count with a noun that is given in the singular: `1 node`, `2 nodes`."""
    if count == 1:
        return f"{count} {noun}"
    return f"{count} {noun}{'es' if noun.endswith('sh') else 's'}"


def format_size(protocol: Protocol, of: SizeResult) -> str:
    """Return a label such as `3 nodes`, omitting process types that always have a single instance."""
    single = find_singleton_kinds(protocol)
    counted = zip(protocol.kinds, of.sizes, strict=True)
    return ", ".join(format_count(size, kind.name) for kind, size in counted if kind.name not in single)


def format_percent(part: float, significant: int = 3) -> str:
    """Format a fraction close to 1 with `significant` digits of its distance from 1: `99.9702 %`."""
    missing = 1 - part
    digits = 2 if missing <= 0 else min(max(math.floor(-math.log10(missing)) + significant - 2, 2), 12)
    return f"{100 * part:.{digits}f} %"


def format_rate(part: float) -> str:
    """Format a fraction as a percentage with one decimal: `3.1 %`."""
    return f"{100 * part:.1f} %"


def format_time(time: float, significant: int = 4) -> str:
    return NEVER if math.isinf(time) else format_seconds(float(f"{time:.{significant}g}"))


def format_number(value: float) -> str:
    value = 0.0 if abs(value) < 0.05 else value  # never -0.0
    return f"{value:,.1f}" if value < 1000 else f"{value:,.0f}"


def format_confidence_interval(estimate: Estimate, form: str) -> str:
    """Format a confidence interval: `2.15 .. 2.17 ms`, or `over 2.15 ms` if it has no upper bound.

    `form` is `time`, `rough time`, `rate` or `number`.
    """
    formats: dict[str, Callable[[float], str]] = {
        "time": format_time,
        "rough time": format_rough_time,
        "rate": format_rate,
        "number": format_number,
    }
    low, high = map(formats[form], (estimate.low, estimate.high))
    if math.isinf(estimate.high):
        return NEVER if math.isinf(estimate.low) else f"over {low}"
    figure, _, unit = low.partition(" ")
    return f"{figure if high.endswith(f' {unit}') else low} .. {high}"


def format_availability(availability: Availability, significant: int = 3) -> str:
    if availability.is_unknown:
        return UNKNOWN
    least, most = format_percent(availability.least, significant), format_percent(availability.most, significant)
    return least if availability.most - availability.least < 1e-15 else f"{least} .. {most}"


def format_rough_time(time: float) -> str:
    """Format a simulated time for the summary."""
    return format_time(time, significant=3)


def format_rough_availability(availability: Availability) -> str:
    """Format an availability for the summary. It follows from an assumed uptime, so more digits would mislead."""
    return format_availability(availability, significant=2)


def format_downtime(availability: Availability) -> str:
    """Format the time without a leader in a year, or its range if the availability is only bounded."""
    if availability.is_unknown:
        return UNKNOWN

    def format_part(part: float) -> str:
        seconds = max(part, 0.0) * SECONDS_PER_YEAR
        unit, length = next((pair for pair in DOWNTIME_UNITS if seconds >= 2 * pair[1]), ("s", 1))
        rounded = min(float(f"{seconds / length:.2g}"), SECONDS_PER_YEAR // length)
        return f"{rounded:g} {unit}" if seconds >= 1 else "< 1 s"

    return " .. ".join(dict.fromkeys(map(format_part, (1 - availability.most, 1 - availability.least))))


def format_crashes(largest: int | None, is_exact: bool) -> str:
    """Format the number of tolerated crashes: `1`, `at least 1`, `no leader` or `unknown`."""
    if largest is None:
        return "no leader" if is_exact else UNKNOWN
    return str(largest) if is_exact else f"at least {largest}"


def partition(protocol: Protocol, one: ScenarioResult) -> str:
    """Format the sides of a partition, with brackets around those that can elect a leader: `[2] | 1`."""
    sides = [
        f"[{_format_side(protocol, side)}]" if index in one.winners else _format_side(protocol, side)
        for index, side in enumerate(one.scenario.sides)
    ]
    return " | ".join(sides)


def _format_side(protocol: Protocol, side: frozenset[Name]) -> str:
    is_plain = len(protocol.kinds) == 1 and not protocol.kinds[0].ordered
    return str(len(side)) if is_plain else describe_group(protocol, side)


def join_words(parts: list[str]) -> str:
    """Join the parts as in `a, b and c`."""
    return parts[0] if len(parts) == 1 else f"{', '.join(parts[:-1])} and {parts[-1]}"
