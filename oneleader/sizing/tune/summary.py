"""The default output of `tune`: the recommendation, its figures and the simulated environment."""

from collections.abc import Iterator

from oneleader.modelcheck.base.words import format_section
from oneleader.sizing.trials.measurements import Measurement
from oneleader.sizing.trials.probe import SweepParameters
from oneleader.sizing.tune.report import (
    describe_crash_detection,
    describe_rate,
    describe_world,
    format_configuration,
    format_number,
    format_time_estimate,
    state_recommendation,
)
from oneleader.sizing.tune.validation import SLOWDOWN_FACTOR, Verdict


def summarize_recommendation(
    ground: SweepParameters, verdict: Verdict, own: Measurement, allowed: float, width: int
) -> Iterator[str]:
    """Yield the lines for a verdict that recommends a setting. `own` is the measurement of the spec's timers."""
    taken, again = verdict.choice.taken, verdict.again
    assert taken is not None
    assert again is not None
    remark = f"the limit is {format_number(allowed)}, and brackets are 95 % intervals"
    yield from format_section("Measured", [f"{_describe_figures(again)}; {remark}"], width)
    if not taken.setting.own:
        yield from format_section("Before", [f"{own.setting}: {_describe_figures(own)}"], width)
    yield from format_section("Under stress", _describe_stress(verdict), width)
    yield from summarize_assumptions(ground, width)
    yield from format_section("Next step", ["Pass --verbose for the reasons and the other settings."], width)
    yield state_recommendation(taken.setting)
    if not taken.setting.own:
        yield from (f"    {line}" for line in format_configuration(ground, taken.setting))


def summarize_assumptions(ground: SweepParameters, width: int) -> Iterator[str]:
    """Yield the simulated environment, and what the simulation does not cover."""
    roles = f"`{ground.roles.election}` is the election timer"
    roles += "" if ground.roles.heartbeat is None else f", and `{ground.roles.heartbeat}` the heartbeat"
    assumptions = "; ".join((describe_world(ground.world), describe_crash_detection(ground.world), roles))
    yield from format_section("Assumptions", [assumptions], width)
    yield from format_section(
        "Not covered", ["other sizes and environments; the time that sockets, TLS and Python take"], width
    )


def _describe_figures(result: Measurement) -> str:
    if result.is_unstable:
        return "no stable leader"
    failover = f"mean failover {format_time_estimate(result.failover)}, p99 {format_time_estimate(result.slow)}"
    return f"{failover}; {describe_rate(result)}"


def _describe_stress(verdict: Verdict) -> Iterator[str]:
    if (slower := verdict.slower) is not None:
        effect = "no stable leader" if slower.is_unstable else describe_rate(slower)
        yield f"with {SLOWDOWN_FACTOR:g} times the latencies and pauses: {effect}"
    if (another := verdict.another_down) is not None:
        effect = "no stable leader" if another.is_unstable else f"p99 {format_time_estimate(another.slow)}"
        yield f"with one more node down: {effect}"
