"""The report on a sweep of timer settings."""

from oneleader.sizing.trials.distributions import Constant, Exponential
from oneleader.sizing.trials.measurements import Measurement, Sample
from oneleader.sizing.trials.probe import SweepParameters
from oneleader.sizing.trials.settings import Setting
from oneleader.sizing.trials.timer_roles import Roles
from oneleader.sizing.trials.trials import Election, Idle
from oneleader.sizing.trials.world import Pauses, World
from oneleader.sizing.tune.recommendation import SettingSelection
from oneleader.sizing.tune.report import (
    describe_world,
    format_advice,
    format_configuration,
    format_false_elections,
    format_number,
    format_table,
    wrap_paragraph,
)
from oneleader.sizing.tune.validation import Verdict

GROUND = SweepParameters({"node": 3}, World(), Roles("election", "heartbeat", "as you say"), True, 1)
SETTING = Setting(0.3, 0.2, 0.1)


def make_measurement(seconds: float, count: int = 400, *, limited: int = 0) -> Measurement:
    some = (Election(seconds, 1, seconds, split=False, messages=1),) * (count - limited)
    cut = (Election(10.0, 0, 10.0, split=True, messages=1, limited=True),) * limited
    return Measurement(SETTING, Sample(some + cut, idle=(Idle(100.0, 8000, 0, 100.0),), nothing_rare=True))


def test_describe_world_lists_latency_loss_and_pauses() -> None:
    told = describe_world(World(Constant(0.002), 0.01, 0.02, Constant(0.001), Pauses(3600.0, Exponential(0.2))))
    assert told == (
        "message latency 2 ms; loss rate 0.01; duplication rate 0.02; disk write latency 1 ms; "
        "process pauses of exponential 200 ms about every 1 h"
    )
    assert describe_world(World(Constant(0.002))).endswith(
        "no message loss; disk write latency 0 ms; no process pauses"
    )


def test_setting_is_formatted_as_node_config() -> None:
    assert format_configuration(GROUND, SETTING) == [
        "[timers]",
        'election = "300 ms .. 500 ms"',
        'heartbeat = "100 ms"',
    ]


def test_table_columns_are_aligned() -> None:
    unstable = Measurement(Setting(0.01, 0.01, 0.005), Sample(unstable=True))
    lines = format_table([("*", make_measurement(0.4)), ("", unstable)]).splitlines()
    assert lines[1].startswith("*  300..500 / 100       400 [400, 400]")
    assert "none seen" in lines[1]
    assert lines[1].endswith("80")
    assert "no stable leader" in lines[2]
    assert lines[0].index("mean failover") == lines[1].index("400 [400")


def test_long_reason_is_wrapped_between_intervals() -> None:
    lines = wrap_paragraph("  - " + "773 ms [763 ms, 1,052 ms] " * 12).splitlines()
    assert len(lines) > 1
    assert all(len(line) <= 120 and line.endswith(("]", "ms")) and line.count("[") == line.count("]") for line in lines)
    assert {len(line) - len(line.lstrip(" -")) for line in lines} == {4}


def test_numbers_are_formatted_to_significant_digits() -> None:
    assert [format_number(value) for value in (0.0, 3e-12, 0.01234, 3.456, 1234.0, float("inf"))] == [
        "0", "< 1e-9", "0.012", "3.5", "1,234", "?",
    ]  # fmt: skip
    waited = Measurement(SETTING, Sample(make_measurement(0.4).sample.elections, idle=(Idle(86_400.0, 1, 0, 1.0),)))
    assert format_false_elections(waited) == "none seen [0, 3.7]"


def test_advice_explains_why_no_setting_is_acceptable() -> None:
    best = make_measurement(0.4, limited=100)
    said = format_advice(GROUND, Verdict(SettingSelection(None, (), ())), [best], best, 0.03, 7)
    assert said[0].startswith(
        "No recommendation: none of the 7 settings both completes its failovers and stays within 0.03"
    )
    assert any("100 of its 400 failovers had not finished after 20 times the longest timeout" in line for line in said)


def test_advice_mentions_dropped_settings() -> None:
    best = make_measurement(0.4)
    verdict = Verdict(SettingSelection(best, (best,), (best,)), best, dropped=(make_measurement(0.3),))
    said = "\n".join(format_advice(GROUND, verdict, [best], best, 0.03, 7))
    assert "No spurious election was observed" in said
    assert "looked better at first, but a second measurement shows that it may exceed the limit" in said
