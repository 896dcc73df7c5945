"""Format the results of a sweep as a table and a written recommendation."""

import math
import re
import textwrap
from collections.abc import Sequence

from oneleader.given_values import describe_given_values
from oneleader.sizing.trials.distributions import format_seconds
from oneleader.sizing.trials.estimates import Estimate
from oneleader.sizing.trials.measurements import COUNTED, FORCED, NONE_SEEN, UNSTABLE, Measurement
from oneleader.sizing.trials.probe import ELECTION_LIMIT_TIMEOUTS, SweepParameters
from oneleader.sizing.trials.settings import Setting
from oneleader.sizing.trials.world import World
from oneleader.sizing.tune.sweep import is_acceptable
from oneleader.sizing.tune.validation import SLOWDOWN_FACTOR, Verdict

DAYS_PER_YEAR = 365.25
UNITS = (("days", 1.0), ("hours", 1 / 24), ("minutes", 1 / 1440), ("seconds", 1 / 86400))
"""Time units and their lengths in days."""
TITLES = (
    "timeout / heartbeat",
    "mean failover",
    "p99 failover",
    "2+ rounds",
    "spurious elections/day",
    "lapses/day",
    "msgs/s",
)
MAX_COLUMNS = 120


def describe_world(world: World) -> str:
    parts = [f"message latency {world.delay}", f"loss rate {world.loss:.3g}" if world.loss else "no message loss"]
    if world.duplication:
        parts.append(f"duplication rate {world.duplication:.3g}")
    parts.append(f"disk write latency {world.store}")
    pauses = world.pauses
    if pauses is None:
        parts.append("no process pauses")
    else:
        parts.append(f"process pauses of {pauses.lasting} about every {format_seconds(pauses.apart)}")
    if world.lease is not None:
        parts.append(f"one leader at a time, with {format_seconds(world.lease.cleanup)} for cleanup")
    if world.given:
        parts.append(f"constants {describe_given_values(world.given)}")
    return "; ".join(parts)


def describe_crash_detection(world: World) -> str:
    return f"peers detect a crash {'immediately' if world.seen else 'only by timeout, as when a host is lost'}"


def format_table(rows: Sequence[tuple[str, Measurement]]) -> str:
    """Format (marker, result) pairs as a table, with times in milliseconds and confidence intervals in brackets."""
    cells = [("", *TITLES)] + [(mark, *_format_row(result)) for mark, result in rows]
    widths = [max(len(row[column]) for row in cells) for column in range(len(cells[0]))]
    lines = []
    for row in cells:
        padded = [cell.ljust(width) for cell, width in zip(row, widths, strict=True)]
        lines.append("  ".join(padded).rstrip())
    return "".join(f"{line}\n" for line in lines)


def _format_row(result: Measurement) -> tuple[str, ...]:
    if result.is_unstable:
        return _format_setting(result.setting), "no stable leader", "-", "-", "-", "-", "-"
    return (
        _format_setting(result.setting),
        format_time_estimate(result.failover).replace(" ms", ""),
        format_time_estimate(result.slow).replace(" ms", ""),
        f"{result.split.value * 100:.1f} %",
        format_false_elections(result),
        format_number(result.lapses_per_day),
        f"{result.messages_per_second:,.0f}",
    )


def _format_setting(setting: Setting) -> str:
    election = f"{1000 * setting.start:g}" + (
        f"..{1000 * (setting.start + setting.spread):g}" if setting.spread else ""
    )
    return election if setting.heartbeat is None else f"{election} / {1000 * setting.heartbeat:g}"


def wrap_paragraph(text: str, width: int = MAX_COLUMNS) -> str:
    """Wrap a paragraph or a list item to `width`, without splitting an interval or a number from its unit."""
    indent = " " * (len(text) - len(text.lstrip(" -")) or 2)
    glued = re.sub(r"\[[^]]*\]|\d (?:ms|s|%)", lambda match: match[0].replace(" ", "\0"), text)
    return textwrap.fill(glued, width, subsequent_indent=indent, break_on_hyphens=False).replace("\0", " ")


def format_time_estimate(estimate: Estimate) -> str:
    return (
        f"{format_milliseconds(estimate.value)} [{format_milliseconds(estimate.low)}, "
        f"{format_milliseconds(estimate.high)}]"
    )


def format_milliseconds(seconds: float) -> str:
    if seconds == math.inf:
        return "?"
    return f"{seconds * 1000:,.0f} ms" if seconds >= 0.01 else f"{seconds * 1000:.1f} ms"


def format_percent_estimate(estimate: Estimate) -> str:
    return f"{estimate.value * 100:.1f} % [{estimate.low * 100:.1f}, {estimate.high * 100:.1f}]"


def format_false_elections(measurement: Measurement) -> str:
    spurious = measurement.false_elections
    if spurious.how == UNSTABLE:
        return "always"
    if spurious.how == NONE_SEEN:
        return (
            "none seen" if measurement.sample.nothing_rare else f"none seen [0, {format_number(spurious.per_day.high)}]"
        )
    interval = (
        f"{format_number(spurious.per_day.value)} [{format_number(spurious.per_day.low)}, "
        f"{format_number(spurious.per_day.high)}]"
    )
    return interval + (" (counted)" if spurious.how == COUNTED else "")


def format_number(value: float) -> str:
    if value == 0 or value == math.inf:
        return "0" if value == 0 else "?"
    if value < 1e-9:
        return "< 1e-9"
    return f"{value:.2g}" if value < 100 else f"{value:,.0f}"


def describe_rate(result: Measurement) -> str:
    """Return the rates of spurious elections and of lapses as a noun phrase."""
    spurious = result.false_elections
    lapses = f" and {format_number(result.lapses_per_day)} lease lapses per day" if result.lapses_per_day else ""
    if spurious.how != NONE_SEEN:
        return f"{format_false_elections(result)} spurious elections per day{lapses}"
    bound = "" if result.sample.nothing_rare else f" (at most {format_number(spurious.per_day.high)} per day)"
    return f"no observed spurious elections{bound}{lapses}"


def describe_frequency(per_day: float) -> str:
    """Describe a daily rate as the time between two events.

    The rates are good to a factor of two, so one digit remains. Causes that are not modelled outweigh the rarest ones.
    """
    if per_day <= 0:
        return "never"
    days = 1 / per_day
    if days > DAYS_PER_YEAR:
        return "less than one a year"
    for unit, size in UNITS:
        if days >= 2 * size:
            return f"about one every {float(f'{days / size:.1g}'):.0f} {unit}"
    return "more than one every two seconds"


def format_advice(
    ground: SweepParameters,
    verdict: Verdict,
    front: Sequence[Measurement],
    own: Measurement,
    allowed: float,
    count: int,
) -> list[str]:
    """Return the recommendation and its reasons, one paragraph per item."""
    if verdict.again is None or verdict.choice.taken is None:
        return _explain_no_recommendation(verdict, front, allowed, count)
    taken, again = verdict.choice.taken, verdict.again
    lines = [
        state_recommendation(taken.setting),
        *(f"    {line}" for line in format_configuration(ground, taken.setting)),
        "Reasons:",
    ]
    lines += [
        f"  - {reason}" for reason in (_explain_rate(again, allowed), *_explain_speed(verdict, front, allowed, count))
    ]
    lines += [
        f"  - {reason}"
        for reason in (
            _describe_validation(again),
            *_describe_sensitivity(verdict),
            *_describe_defaults(own, taken, allowed),
        )
    ]
    lines += [f"  - {reason}" for reason in _describe_rejected(verdict)]
    return lines


def state_recommendation(setting: Setting) -> str:
    advice = "keep the spec's timers, with " if setting.own else ""
    return f"Recommended: {advice}election timeout {setting}"


def format_configuration(ground: SweepParameters, setting: Setting) -> list[str]:
    """Return the `[timers]` section of a node's configuration for this setting."""
    lines = ["[timers]"]
    for name, (shortest, longest) in setting.timers(ground.roles).items():
        value = (
            format_seconds(shortest)
            if shortest == longest
            else f"{format_seconds(shortest)} .. {format_seconds(longest)}"
        )
        lines.append(f'{name} = "{value}"')
    return lines


def _explain_rate(again: Measurement, allowed: float) -> str:
    spurious = again.false_elections
    if spurious.how == NONE_SEEN and not again.lapses_per_day:
        return "No spurious election was observed, and this environment has no rare event that could cause one."
    return (
        f"It causes {describe_rate(again)} ({describe_frequency(again.interruptions_per_day)}). "
        f"The whole confidence interval is within the limit of {format_number(allowed)}."
    )


def _explain_speed(verdict: Verdict, front: Sequence[Measurement], allowed: float, count: int) -> list[str]:
    chosen = verdict.choice
    taken = chosen.taken
    assert taken is not None
    others = len(chosen.acceptable) - 1
    lines = []
    if others:
        lines.append(
            f"{others + 1} of {count} settings are within the limit, and none of them is significantly "
            f"faster. Its p99 failover time is {format_time_estimate(taken.slow)}."
        )
    else:
        lines.append(f"It is the only one of {count} settings that is within the limit.")
    alike = [result for result in chosen.alike if result.setting != taken.setting]
    if alike:
        most = max(result.messages_per_second for result in alike)
        lines.append(
            f"{len(alike)} other {'setting is' if len(alike) == 1 else 'settings are'} equally fast within "
            f"the margin of error, with up to {most:,.0f} messages per second. This one sends "
            f"{taken.messages_per_second:,.0f}."
        )
    quicker = [result for result in front if result.slow.high < taken.slow.low]
    if quicker:
        nearest = min(quicker, key=lambda result: result.interruptions_per_day)
        lines.append(
            f"Faster settings interrupt the leader more often. For example, {nearest.setting} has a p99 "
            f"failover time of {format_time_estimate(nearest.slow)} and {describe_rate(nearest)}."
        )
    return lines


def _describe_validation(again: Measurement) -> str:
    return (
        f"In {len(again.sample.elections):,} further failovers with new seeds, the mean was "
        f"{format_time_estimate(again.failover)} and the p99 was {format_time_estimate(again.slow)}. "
        f"{format_percent_estimate(again.split)} needed more than "
        f"one round, and the mean was {again.rounds.value:.3f} rounds."
    )


def _describe_sensitivity(verdict: Verdict) -> list[str]:
    lines = []
    if (slower := verdict.slower) is not None:
        if slower.is_unstable:
            lines.append(
                f"Warning: if latencies and pauses were {SLOWDOWN_FACTOR:g} times as long, there "
                "would be no stable leader."
            )
        else:
            lines.append(
                f"If latencies and pauses were {SLOWDOWN_FACTOR:g} times as long, the mean failover time would be "
                f"{format_time_estimate(slower.failover)}, with {describe_rate(slower)}."
            )
    if (another := verdict.another_down) is not None and not another.is_unstable:
        lines.append(
            f"With one more node down, the mean failover time is {format_time_estimate(another.failover)}, the p99 is "
            f"{format_time_estimate(another.slow)}, and {format_percent_estimate(another.split)} of "
            "failovers need more than one round."
        )
    return lines


def _describe_defaults(own: Measurement, taken: Measurement, allowed: float) -> list[str]:
    if taken.setting.own or own.is_unstable:
        return (
            ["The spec's default timers never produce a stable leader in this environment."] if own.is_unstable else []
        )
    failovers = (
        f"a mean failover time of {format_time_estimate(own.failover)}, a p99 of {format_time_estimate(own.slow)}"
    )
    false = describe_rate(own)
    if is_acceptable(own, allowed):
        verdict = "They are within the limit too."
    else:
        is_certain = max(own.false_elections.per_day.low, own.lapses_per_day) > allowed
        verdict = "They exceed the limit." if is_certain else "They may exceed the limit."
    return [f"The spec's default timers ({own.setting}) give {failovers}, and {false}. {verdict}"]


def _describe_rejected(verdict: Verdict) -> list[str]:
    return [
        f"{result.setting} looked better at first, but a second measurement shows that it may exceed the limit, "
        f"with {describe_rate(result)}."
        for result in verdict.dropped
    ]


def _explain_no_recommendation(verdict: Verdict, front: Sequence[Measurement], allowed: float, count: int) -> list[str]:
    lines = [
        (
            f"No recommendation: none of the {count} settings both completes its failovers and stays within "
            f"{format_number(allowed)} interruptions of the leader per day with 95 % confidence."
        )
    ]
    if front:
        best = front[-1]
        lines.append(
            f"  - The most stable setting is {best.setting}, with {describe_rate(best)} and a mean failover time "
            f"of {format_time_estimate(best.failover)}."
        )
        if best.limited:
            lines.append(
                f"  - {best.limited:,} of its {len(best.sample.elections):,} failovers had not finished after "
                f"{ELECTION_LIMIT_TIMEOUTS} times the longest timeout, because the vote split repeatedly. Try a larger "
                "--spread."
            )
        elif best.false_elections.how == FORCED and best.interruptions_per_day <= allowed:
            lines.append("  - Its estimate is within the limit, but its confidence interval is not.")
    lines.append(
        "  - Try longer timeouts (--start), more frequent heartbeats (--heartbeat), or a higher limit "
        "(--false-elections)."
    )
    lines += [f"  - {reason}" for reason in _describe_rejected(verdict)]
    return lines
