"""Timely runs measure outages, count the runs that never recover, and keep watching after the goal."""

import re
from dataclasses import replace

import pytest

from oneleader import api
from oneleader.modelcheck.liveness.timely import outages
from oneleader.modelcheck.liveness.timely.influence import find_influential_timers
from oneleader.modelcheck.liveness.timely.slow_runs import explain_slowest_run
from oneleader.modelcheck.render.outages import STUCK, describe_outages, list_slower_goals
from oneleader.modelcheck.search.outage_figures import count_given_up, summarize_outages
from oneleader.modelcheck.traces.trace import is_behaviour
from tests.modelcheck.liveness.timely.timely_support import (
    GRACE,
    LOADING_SUCCESSION,
    SLOW_SUCCESSION,
    SUCCESSION,
    run_timely,
)
from tests.paths import ROOT
from tests.support.budgets import set_budgets

pytestmark = pytest.mark.slow

BUGS = ROOT / "bench/specs/liveness_bugs"
ECHO = "message echo()\non echo() from peer: send echo() to peer\n"
START_IDLE = "on start:\n    reset silence\n    reset idle"
REPAIRED = """
protocol repaired
process node:
    durable broken: bool = false
    durable boots: int 0..2 = 0
    ready: bool = false
    timer short: 1 s
network: loss
faults: restart
on start:
    if boots < 2:
        boots := boots + 1
    else:
        broken := CAN_BREAK
    reset short
on timeout short if not broken: ready := true
input repair() if broken:
    broken := false
    reset short
recovers gets_ready: forall n in node: n.ready
check quick: 2 nodes
"""


@pytest.fixture(autouse=True)
def _few_steps(monkeypatch):
    set_budgets(monkeypatch, timely_steps=12_000)


def run_bug(name):
    return run_timely((BUGS / f"{name}.elect").read_text())[0]


def test_survivors_keep_the_time_that_their_timers_have_left():
    (result,) = run_timely(SUCCESSION)
    assert len(set(result.times.failovers)) > 5
    assert all(900 <= length <= 1_002 for length in result.times.failovers)
    (figures,) = summarize_outages([result])
    assert not figures.is_slow
    assert not result.endless_messages


def test_slow_recovery_names_its_timer_and_has_a_run():
    (figures,) = summarize_outages(run_timely(SLOW_SUCCESSION))
    assert figures.typical <= 1_002
    assert 15_000 < figures.times.longest <= 21_002
    assert figures.timer == "rest"
    trace = explain_slowest_run(figures.slowest)
    assert is_behaviour(trace)
    assert "nap" in [item.step.name for item in trace.steps]


@pytest.mark.parametrize(("can_break", "omits_stalls"), [("true", True), ("false", False)])
def test_figures_say_whether_they_omit_runs_that_need_an_input(can_break, omits_stalls):
    results = run_timely(REPAIRED.replace("CAN_BREAK", can_break))
    (figures,) = summarize_outages(results)
    assert figures.omits_stalls is omits_stalls
    (line,) = describe_outages(results)
    assert line.startswith(STUCK) is omits_stalls


def test_recovery_from_a_crash_is_a_failover_only_if_the_spec_has_a_leader():
    (result,) = run_timely(SUCCESSION)
    assert result.times.failovers
    model = replace(result.model, protocol=replace(result.model.protocol, leader=None))
    (line,) = describe_outages([replace(result, model=model)])
    assert result.claim.name in line


def test_timer_of_an_hour_counts_in_full():
    text = SLOW_SUCCESSION.replace("20 s", "3600 s").replace("with one node", "without input nap")
    chatter = "on timeout beat: reset beat\n"
    (figures,) = summarize_outages(run_timely(text.replace("reset rest", "reset rest\n    reset beat") + chatter))
    assert 3_000_000 < figures.times.longest <= 3_602_000


def test_long_exchange_does_not_wait_for_a_timer():
    (result,) = run_timely(LOADING_SUCCESSION)
    assert result.times.longest <= 1_402
    assert not result.endless_messages


def test_cluster_with_long_timers_settles_before_its_failovers():
    (figures,) = summarize_outages(run_timely(GRACE.replace("1 s", "30 s").replace("2 s", "60 s")))
    assert figures.failovers
    assert 89_000 < figures.typical <= 90_200


@pytest.mark.parametrize("grace", [250, 2_000])
def test_action_that_cancels_an_attempt_is_not_forced(grace):
    action = "action give_up at worker if waiting:\n    waiting := false\n    stop grace\n"
    (result,) = run_timely(GRACE.replace("2 s", f"{grace} ms") + action)
    assert (result.trace, result.needs) == (None, ())
    assert result.times.longest <= 1_200 + grace


@pytest.mark.parametrize("grace", [500, 2_000])
def test_necessary_action_need_not_restart_its_own_timer(grace):
    text = GRACE.replace("2 s", f"{grace} ms").replace("true\n    reset grace\n", "true\n")
    (result,) = run_timely(text + "action campaign at worker if waiting: reset grace\n")
    assert (result.trace, result.needs) == (None, ())
    assert result.times is None or result.times.longest <= 10_000


@pytest.mark.parametrize("name", ["outages/mutual_refusal", "held_out/fixed_timeout"])
def test_livelock_with_a_lucky_escape_is_a_stall(name):
    result = run_bug(name)
    assert result.is_stall
    assert result.fails_strictly
    assert not result.is_certain
    assert is_behaviour(result.trace)
    assert result.times is None


def test_fixed_livelock_has_only_times():
    result = run_bug("fixes/mutual_refusal_fix")
    assert (result.trace, result.needs) == (None, ())
    assert result.times.failovers


@pytest.mark.parametrize(
    ("declarations", "names"),
    [
        (ECHO, ("echo",)),
        (ECHO.replace("from peer:", "from peer if not leads:"), ()),
    ],
    ids=["forever", "until a node leads"],
)
def test_endless_messages_are_named(declarations, names):
    text = SUCCESSION.replace("on start: reset silence", "on start:\n    reset silence\n    broadcast echo()")
    (result,) = run_timely(text + declarations)
    assert result.endless_messages == names
    assert result.trace is None


@pytest.mark.parametrize(("name", "has_leaders"), [("outages/tie_breaker", True), ("held_out/bridge_held", False)])
def test_broken_links_are_a_remark(name, has_leaders):
    result = run_bug(name)
    assert result.broken_links.has_leaders == has_leaders
    assert (result.trace, result.needs) == (None, ())


def test_production_survives_broken_links():
    result = run_timely((ROOT / "spec/protocols/production.elect").read_text().replace("4, 5 nodes", "3 nodes"))[0]
    assert result.has_tested_links
    assert result.broken_links is None


def test_broken_links_stay_untested_if_they_need_too_many_steps():
    text = (ROOT / "spec/protocols/production.elect").read_text().replace("4, 5 nodes", "3 nodes")
    result = run_timely(text.replace("300 ms .. 500 ms", "10 s .. 20 s"))[0]
    assert result.times is not None
    assert not result.has_tested_links


@pytest.mark.parametrize("period", ["1 min", "60 min"])
def test_unrelated_long_timer_hides_no_livelock(period, monkeypatch):
    monkeypatch.setattr(outages, "MAX_STEPS", 3_000)
    text = (ROOT / "spec/broken/prevote_always_refused.elect").read_text()
    text = re.sub(r"(?m)^(recovers .*) within [^:]*:", r"\1:", text)
    text = text.replace("    timer poll", f"    timer snapshot: {period}\n    timer poll")
    text = text.replace("on start:\n", "on timeout snapshot: reset snapshot\non start:\n    reset snapshot\n")
    assert any(result.fails_strictly for result in run_timely(text))


def test_runs_that_are_given_up_are_counted():
    (result,) = run_timely(SLOW_SUCCESSION.replace("    rests := false\n", "    assert leads\n"))
    assert result.times is not None
    assert count_given_up([result])["somebody_leads"] > 0
    assert not count_given_up(run_timely(SUCCESSION))


def test_goal_that_is_always_slower_than_the_first_is_shown():
    text = SUCCESSION.replace("    timer beat", "    serves: bool = false\n    timer load: 5 s\n    timer beat")
    text = text.replace("    leads := true\n", "    leads := true\n    reset load\n")
    text += "on timeout load: serves := true\nrecovers serving with one node: exists n in node: n.serves\n"
    results = run_timely(text)
    (slower,) = list_slower_goals(results)
    assert slower.times.longest > 5_000
    assert ["serving" in line for line in describe_outages(results)] == [False, True]


def test_goal_that_is_typically_slower_is_shown_beside_a_longer_recovery():
    text = SLOW_SUCCESSION.replace("    timer beat", "    serves: bool = false\n    timer load: 3 s\n    timer beat")
    text = text.replace("    leads := true\n", "    leads := true\n    reset load\n")
    text += "on timeout load: serves := true\nrecovers serving with one node: exists n in node: n.serves\n"
    first, second = run_timely(text)
    results = [first, replace(second, times=replace(second.times, recoveries=()))]
    (slower,) = list_slower_goals(results)
    main, _ = summarize_outages(results)
    assert main.typical < slower.typical <= slower.times.longest < main.times.longest


@pytest.mark.parametrize(("timer", "lease"), [("election", 0), ("patience", 5_000)])
def test_lease_is_stated_if_it_outlasts_the_election(timer, lease):
    text = (ROOT / "spec/protocols/production.elect").read_text().replace("4, 5 nodes", "3 nodes")
    text = text.replace("    timer heartbeat", "    timer patience: 5 s\n    timer heartbeat")
    text = text.replace("a quorum within election", f"a quorum within {timer}") + "on timeout patience: pass\n"
    results = run_timely(text.replace("on start:\n", "on start:\n    reset patience\n"))
    assert max(lease, 350) < summarize_outages(results)[0].node_failover < 1.1 * max(lease, 400)
    assert any("lease" in line for line in describe_outages(results)) is bool(lease)


def test_livelock_with_a_lucky_escape_is_judged_without_a_timer_for_metrics():
    text = (BUGS / "ordinary_events/unrelated_timer.elect").read_text()
    text = text.replace("    timer report", "    beats: int 0..1 = 0\n    timer report")
    text = text.replace("on timeout report:\n", "on timeout report:\n    beats := 0\n")
    text = text.replace("    role := asking\n", "    role := asking\n    beats := 1 - beats\n")
    assert any(result.fails_strictly for result in run_timely(text))


@pytest.mark.parametrize(
    ("handler", "timers"),
    [
        ("on timeout idle: rests := not rests", {"silence", "beat"}),
        ("on timeout idle: leads := false", {"silence", "beat", "idle"}),
        ("on timeout idle: broadcast alive()", {"silence", "beat", "idle"}),
        ("on timeout idle: rests := true\non timeout beat if rests: stop silence", {"silence", "beat", "idle"}),
    ],
)
def test_timer_is_influential_if_its_effects_can_reach_the_goal(handler, timers):
    text = SUCCESSION.replace("    timer beat", "    rests: bool = false\n    timer idle: 9 s\n    timer beat")
    protocol = api.parse(f"{text.replace('on start: reset silence', START_IDLE)}{handler}\n")
    assert {name for _, name in find_influential_timers(protocol, protocol.properties[0].expression)} == timers
