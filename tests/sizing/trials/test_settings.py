"""Which timeouts are tried."""

import pytest

from oneleader.sizing.trials.distributions import Constant, Exponential, Uniform
from oneleader.sizing.trials.settings import Setting, broadcast_time, default_starts, list_settings, round_significant
from oneleader.sizing.trials.timer_roles import Roles
from oneleader.sizing.trials.world import Pauses, World

OWN = Setting(0.3, 0.2, 0.1, own=True)
WORLD = World(Constant(0.001), store=Constant(0.002))


def test_broadcast_time_is_round_trip_plus_two_disk_writes() -> None:
    assert broadcast_time(WORLD) == pytest.approx(0.006)


def test_default_timeouts_scale_with_latency_and_pauses() -> None:
    starts = default_starts(WORLD, OWN)
    assert starts == sorted(starts)
    assert starts[0] == pytest.approx(0.03)
    assert starts[-1] == pytest.approx(0.48)
    paused = World(Constant(0.001), pauses=Pauses(60.0, Exponential(0.5)))
    assert default_starts(paused, OWN)[-1] > 3 * Exponential(0.5).quantile(0.99)
    far = World(Uniform(0.05, 0.1))
    assert default_starts(far, OWN)[0] > 5 * 0.1


def test_spec_setting_is_listed_first_and_once() -> None:
    found = list_settings(WORLD, OWN, [0.3], [0.2], [0.1, 0.15], one_elector=False)
    assert found == (OWN, Setting(0.3, 0.2, 0.15))
    assert len(set(list_settings(WORLD, OWN, None, None, None, one_elector=False))) == 73


def test_heartbeat_is_shorter_than_election_timeout() -> None:
    found = list_settings(WORLD, OWN, [0.1, 0.2], [0.1], [0.1, 0.05], one_elector=False)
    assert [(one.start, one.heartbeat) for one in found[1:]] == [(0.1, 0.05), (0.2, 0.1), (0.2, 0.05)]


def test_single_elector_defaults_to_zero_spread() -> None:
    assert {one.spread for one in list_settings(WORLD, OWN, [0.2], None, None, one_elector=True)[1:]} == {0.0}
    assert {one.spread for one in list_settings(WORLD, OWN, [0.2], [0.1], None, one_elector=True)[1:]} == {0.1}


def test_spec_without_heartbeat_gets_no_heartbeat_settings() -> None:
    found = list_settings(WORLD, Setting(0.3, 0.2, None, own=True), [0.2], [0.1], None, one_elector=False)
    assert [one.heartbeat for one in found] == [None, None]


def test_setting_converts_to_timers_and_text() -> None:
    roles = Roles("election", "heartbeat", "")
    assert OWN.timers(roles) == {"election": (0.3, 0.5), "heartbeat": (0.1, 0.1)}
    assert OWN.timers(Roles("election", None, "")) == {"election": (0.3, 0.5)}
    assert str(OWN) == "300 ms .. 500 ms, heartbeat 100 ms"
    assert str(Setting(10.0, 0.0, None)) == "10 s"


def test_numbers_are_rounded_to_two_digits() -> None:
    assert [round_significant(value) for value in (0.0123, 0.987, 12.34)] == [0.012, 0.99, 12.0]


def test_default_heartbeats_are_below_half_of_the_election_timeout() -> None:
    starts = [milliseconds / 1000 for milliseconds in range(1, 3000)]
    for setting in list_settings(WORLD, OWN, starts, [0.1], None, one_elector=False):
        assert setting.heartbeat is not None
        assert setting.heartbeat < setting.start / 2
