"""Say whether the timers suit the round trips and the pauses, and which ones to configure if they do not."""

from oneleader.sizing.compare.as_table import wrap
from oneleader.sizing.compare.number_format import format_rough_time
from oneleader.sizing.compare.result import SCHEDULING_MARGIN, TimerAdvice
from oneleader.sizing.trials.distributions import format_seconds
from oneleader.sizing.trials.measurements import Measurement
from oneleader.sizing.tune.report import describe_frequency, format_configuration


def format_timer_advice(advice: TimerAdvice, width: int) -> list[str]:
    return [*wrap(describe_timer_advice(advice), width), *(f"    {line}" for line in list_new_timers(advice))]


def list_new_timers(advice: TimerAdvice) -> list[str]:
    """Return the lines to add to the configuration, if the timers have to change."""
    ground, recommended = advice.ground, advice.recommended
    if ground is None or recommended is None or recommended.setting.own:
        return []
    return format_configuration(ground, recommended.setting)


def describe_timer_advice(advice: TimerAdvice) -> str:
    current, recommended, pauses = advice.current, advice.recommended, advice.world.pauses
    cause = "round trips" if pauses is None else "pauses"
    if current is None or advice.ground is None:
        return f"The timers were not checked against the {cause}: {advice.problem}."
    subject = "The given timers" if advice.ground.timers else "The spec's timers"
    situation = f"{advice.cluster} with these round trips"
    if pauses is not None:
        situation = f"{advice.cluster} with pauses of {pauses.lasting} every {format_seconds(pauses.apart)}"
    if recommended is not None and recommended.setting.own:
        return f"{subject} suit {situation} ({_describe_interruptions(recommended)})."
    if goal := advice.own_failing_goal:
        return f"{subject} do not suit {situation}, because `{goal}` fails. Adapt its deadline or the timers."
    reason = _describe_interruptions(current)
    if advice.lacks_margin:
        reason = f"they leave less than {format_seconds(SCHEDULING_MARGIN)} for a busy machine"
    verdict = f"{subject} do not suit {situation} ({reason})."
    if recommended is None and advice.failing_goal:
        return (
            f"{verdict} With better ones, `{advice.failing_goal}` fails. Adapt its deadline or the spec's other timers."
        )
    if recommended is None:
        return f"{verdict} No better ones were found. Try longer ones with `oneleader tune --start`."
    failover = f"the median failover takes {format_rough_time(recommended.median.value)}"
    return f"{verdict} With the following timers, {failover} ({_describe_interruptions(recommended)}):"


def _describe_interruptions(result: Measurement) -> str:
    if result.is_unstable:
        return "no stable leader"
    if result.limited:
        return f"{result.limited:,} of {len(result.sample.elections):,} failovers elected no leader"
    return (
        f"interruptions of the leader: {describe_frequency(result.interruptions_per_day).replace('never', 'none seen')}"
    )
