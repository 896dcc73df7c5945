"""Sweeps: what is looked at longer, what is chosen, and that it is the same on any number of cores."""

import math
from collections.abc import Iterator, Sequence
from dataclasses import replace
from random import Random
from typing import Any

import pytest

from oneleader.codegen.python.package import generate_package
from oneleader.generated.raft.node import PROCESS
from oneleader.modelcheck.base.run import RunContext
from oneleader.sizing.trials.distributions import Constant, Uniform
from oneleader.sizing.trials.importance_sampling import Windows
from oneleader.sizing.trials.measurements import (
    COUNTED,
    FORCED,
    NONE_SEEN,
    UNSTABLE,
    Measurement,
    Sample,
    estimate_election_rate,
)
from oneleader.sizing.trials.pool import Task, start_workers
from oneleader.sizing.trials.probe import Probe, SweepParameters
from oneleader.sizing.trials.settings import Setting
from oneleader.sizing.trials.timer_roles import Roles
from oneleader.sizing.trials.trials import Election, Idle
from oneleader.sizing.trials.world import Pauses, World
from oneleader.sizing.tune.recommendation import choose_setting
from oneleader.sizing.tune.report import describe_frequency, format_advice
from oneleader.sizing.tune.sweep import (
    WINDOWS,
    Progress,
    bound_interruption_rate,
    explore,
    find_pareto_front,
    is_acceptable,
)
from oneleader.sizing.tune.validation import choose_and_validate
from oneleader.spec.typechecking.typecheck import load
from tests.paths import ROOT

ROLES = Roles("election", "heartbeat", "as you say")
WORLD = World(Uniform(0.001, 0.002), loss=0.001, pauses=Pauses(60.0, Uniform(0.0, 0.3)))
GROUND = SweepParameters({"node": 3}, WORLD, ROLES, True, 1)


def here(tasks: Sequence[Task[Any]]) -> Iterator[Any]:
    return (task({"node": PROCESS}) for task in tasks)


def make_measurement(
    start: float, seconds: float, per_day: float, messages: int = 10, count: int = 400, windows: int = 300
) -> Measurement:
    """Build a setting with a given failover time and a given rate of spurious elections per day."""
    random = Random(f"{start} {seconds}")
    elections = tuple(
        Election(seconds * random.uniform(0.9, 1.1), 1, 0.0, split=False, messages=1) for _ in range(count)
    )
    weights = (per_day / 86_400 * windows / 50,) * 50
    sample = Sample(elections, (Windows(weights, windows, float(windows)),), (Idle(10.0, messages * 10, 0, 10.0),))
    return Measurement(Setting(start, 0.1, 0.01), sample)


def test_spurious_election_estimate_reports_its_method() -> None:
    weighed = make_measurement(1.0, 1.0, 2.0)
    assert weighed.false_elections.how == FORCED
    assert weighed.false_elections.per_day.value == pytest.approx(2.0)
    often = Measurement(weighed.setting, weighed.sample + Sample(idle=(Idle(1000.0, 1, 7, 990.0),)))
    assert often.false_elections.how == COUNTED
    assert often.false_elections.per_day.value == pytest.approx(7 / 1010 * 86_400)
    few = Measurement(weighed.setting, Sample(weighed.sample.elections, idle=weighed.sample.idle))
    assert few.false_elections.how == NONE_SEEN
    assert few.false_elections.per_day.high == pytest.approx(3.689 / 10 * 86_400, rel=1e-3)
    assert Measurement(weighed.setting, Sample(unstable=True)).false_elections.how == UNSTABLE


def test_observed_elections_override_importance_sampling_estimate() -> None:
    missed = make_measurement(1.0, 1.0, 1e-6)
    seen = Measurement(missed.setting, missed.sample + Sample(idle=(Idle(100.0, 1, 2, 100.0),)))
    assert seen.false_elections.how == COUNTED
    assert seen.false_elections.per_day.value == pytest.approx(2 / 110 * 86_400)


def test_too_few_weights_give_no_estimate() -> None:
    assert estimate_election_rate((Windows((1.0,) * 9, 100, 100.0),)) is None
    assert 0 < estimate_election_rate((Windows((1e-200,) * 50, 50, 100.0),)).value < 1e-190
    alike = estimate_election_rate((Windows((1.0,) * 50, 50, 100.0),))
    assert alike is not None
    assert (alike.low, alike.value, alike.high) == (43_200, 43_200, 43_200)  # each window the same: nothing is open


def test_pareto_front_keeps_non_dominated_settings() -> None:
    quick, middle, worse, slow = (
        make_measurement(1.0, 0.1, 10.0),
        make_measurement(2.0, 0.5, 1.0),
        make_measurement(3.0, 0.6, 5.0),
        make_measurement(4.0, 1.0, 0.1),
    )
    unstable = Measurement(Setting(5.0, 0.1, 0.01), Sample(unstable=True))
    assert find_pareto_front([slow, worse, unstable, quick, middle]) == (quick, middle, slow)


def test_fastest_setting_within_spurious_election_limit_is_chosen() -> None:
    found = [make_measurement(1.0, 0.1, 10.0), make_measurement(2.0, 0.5, 0.1), make_measurement(3.0, 1.0, 0.001)]
    taken = choose_setting(found, 1.0).taken
    assert taken is found[1]
    assert choose_setting(found, 0.01).taken is found[2]
    assert choose_setting(found, 1e-6).taken is None


def test_tie_is_broken_by_clearly_fewer_messages() -> None:
    found = [make_measurement(1.0, 0.5, 0.1, messages=100), make_measurement(2.0, 0.5, 0.1, messages=50)]
    assert choose_setting(found, 1.0).taken is found[1]
    alike = [make_measurement(1.0, 0.5, 0.1, messages=100), make_measurement(2.0, 0.5, 0.1, messages=95)]
    assert choose_setting(alike, 1.0).taken is min(alike, key=lambda one: one.slow.high)


def test_own_setting_is_kept_unless_another_is_clearly_better() -> None:
    def choose(seconds: float, messages: int) -> bool:
        own = make_measurement(2.0, seconds, 0.1, messages=messages)
        own = Measurement(replace(own.setting, own=True), own.sample)
        return choose_setting([make_measurement(1.0, 0.5, 0.1, messages=100), own], 1.0).taken is own

    assert choose(0.50001, 100)
    assert not choose(1.0, 100)
    assert not choose(0.50001, 200)


def test_undersampled_setting_is_not_acceptable() -> None:
    assert is_acceptable(make_measurement(1.0, 0.5, 0.1), 1.0)
    assert not is_acceptable(make_measurement(1.0, 0.5, 0.1, windows=WINDOWS - 1), 1.0)
    assert not is_acceptable(make_measurement(1.0, 0.5, 0.1, count=100), 1.0)  # the 99th percentile has no bound
    few = Measurement(
        Setting(1.0, 0.1, 0.01), Sample(make_measurement(1.0, 0.5, 0.1).sample.elections, idle=(Idle(9.0, 9, 0, 9.0),))
    )
    assert not is_acceptable(few, 1.0)
    nothing = Measurement(few.setting, few.sample + Sample(nothing_rare=True))
    assert is_acceptable(nothing, 1.0)
    assert bound_interruption_rate(nothing) == 0.0


def test_sweep_is_independent_of_job_count() -> None:
    protocol, _ = load(ROOT / "spec" / "protocols" / "raft.elect")
    files = {file.name: file.text for file in generate_package(protocol, "oneleader.runtime")}
    settings = (Setting(0.1, 0.1, 0.05, own=True), Setting(0.3, 0.1, 0.1))
    probes = [Probe(GROUND, setting, part, 3, 3, 1) for setting in settings for part in range(2)]
    with start_workers(protocol, files, RunContext(jobs=1)) as work:
        alone = list(work(probes))
    with start_workers(protocol, files, RunContext(jobs=2)) as work:
        assert list(work(probes)) == alone
    assert len({one.elections for one in alone}) == 4


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
def test_sweep_samples_promising_settings_more(monkeypatch: pytest.MonkeyPatch) -> None:
    """Of three settings one is much too short for the pauses, and one is needlessly long."""
    for name, fewer in {"FAILOVERS": 60, "WINDOWS": 240, "ELSEWHERE_FAILOVERS": 20, "ELSEWHERE_WINDOWS": 20}.items():
        monkeypatch.setattr(f"oneleader.sizing.tune.validation.{name}", fewer)
    settings = (Setting(0.05, 0.05, 0.02, own=True), Setting(0.6, 0.2, 0.2), Setting(3.0, 1.0, 1.0))
    told: list[Progress] = []
    found = explore(here, GROUND, settings, 0.01, told.append)
    assert [one.setting for one in found] == list(settings)
    short, fitting, long = found
    assert short.false_elections.per_day.low > 0.01
    assert fitting.windows >= WINDOWS
    assert len(fitting.sample.elections) >= 400
    assert long.windows <= fitting.windows
    assert told[0].settings == 3
    assert told[-1].done == told[-1].tasks
    chosen = choose_and_validate(here, GROUND, found, 0.01, 3, lambda _: None)
    assert chosen.choice.taken is not None
    assert chosen.choice.taken.setting.start >= 0.6
    assert chosen.again is not None
    assert chosen.again.sample.elections != chosen.choice.taken.sample.elections[:60]
    assert chosen.another_down is None  # two of three would be down
    words = "\n".join(format_advice(GROUND, chosen, find_pareto_front(found), found[0], 0.01, 3))
    assert f"Recommended: election timeout {chosen.choice.taken.setting}" in words
    assert "The spec's default timers (50 ms .. 100 ms, heartbeat 20 ms" in words


def test_setting_without_lasting_leader_is_unstable() -> None:
    slow = SweepParameters({"node": 3}, World(Constant(0.5)), ROLES, True, 1)
    (found,) = [Measurement(Setting(0.1, 0.1, 0.05), Probe(slow, Setting(0.1, 0.1, 0.05), 0, 5)({"node": PROCESS}))]
    assert found.is_unstable
    assert math.isinf(found.false_elections.per_day.value)


@pytest.mark.parametrize(
    ("per_day", "wanted"),
    [
        (0.0, "never"),
        (1e-9, "less than one a year"),
        (1 / 42, "about one every 40 days"),
        (0.1, "about one every 10 days"),
        (6.0, "about one every 4 hours"),
        (480.0, "about one every 3 minutes"),
        (8640.0, "about one every 10 seconds"),
        (1e6, "more than one every two seconds"),
    ],
)
def test_describe_frequency_picks_suitable_unit(per_day: float, wanted: str) -> None:
    assert describe_frequency(per_day) == wanted
