"""Say whether the timers suit the round trips and the pauses, and which ones to configure if they do not."""

from __future__ import annotations

from oneleader.sizing.compare.as_table import wrap
from oneleader.sizing.compare.number_format import format_rough_time
from oneleader.sizing.compare.result import TimerAdvice
from oneleader.sizing.trials.distributions import format_seconds
from oneleader.sizing.trials.measurements import Measurement
from oneleader.sizing.tune.report import describe_frequency, format_configuration


def format_timer_advice(advice: TimerAdvice, width: int) -> list[str]:
    current, recommended, pauses = advice.current, advice.recommended, advice.world.pauses
    cause = "round trips" if pauses is None else "pauses"
    if current is None or advice.ground is None:
        return list(wrap(f"The timers were not checked against the {cause}: {advice.problem}.", width))
    subject = "The given timers" if advice.ground.timers else "The spec's timers"
    situation = f"{advice.cluster} with these round trips"
    if pauses is not None:
        situation = f"{advice.cluster} with pauses of {pauses.lasting} every {format_seconds(pauses.apart)}"
    if recommended is not None and recommended.setting.own:
        return list(wrap(f"{subject} suit {situation} ({_describe_interruptions(recommended)}).", width))
    verdict = f"{subject} do not suit {situation} ({_describe_interruptions(current)})."
    if recommended is None:
        return list(wrap(f"{verdict} No better ones were found. Try longer ones with `oneleader tune --start`.", width))
    failover = f"the median failover takes {format_rough_time(recommended.median.value)}"
    table = format_configuration(advice.ground, recommended.setting)
    sentence = f"{verdict} With the following timers, {failover} ({_describe_interruptions(recommended)}):"
    return [*wrap(sentence, width), *(f"    {line}" for line in table)]


def _describe_interruptions(result: Measurement) -> str:
    if result.is_unstable:
        return "no stable leader"
    if result.limited:
        return f"{result.limited:,} of {len(result.sample.elections):,} failovers elected no leader"
    return (
        f"interruptions of the leader: {describe_frequency(result.interruptions_per_day).replace('never', 'none seen')}"
    )
