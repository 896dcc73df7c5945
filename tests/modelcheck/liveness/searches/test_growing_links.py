"""A full link never turns a false liveness property into one that holds without a condition."""

from pathlib import Path

import pytest

from oneleader import api
from oneleader.modelcheck.analysis.reductions import ALL
from oneleader.modelcheck.base import budgets
from oneleader.modelcheck.evidence.outcome import Limits, Status
from oneleader.modelcheck.liveness.check import check_liveness
from oneleader.modelcheck.liveness.counterexamples import stabilization_replay
from oneleader.modelcheck.liveness.counterexamples.replay import confirm_violation
from oneleader.modelcheck.liveness.results import LeadsToResult, Reason
from oneleader.modelcheck.liveness.searches.growing_links import search_with_growing_links
from oneleader.modelcheck.liveness.searches.stabilization import check_stabilization
from oneleader.modelcheck.replay.run import replay_for_display
from oneleader.modelcheck.replay.trace_file import read_trace
from oneleader.modelcheck.replay.trace_writer import write_trace
from tests.compiler import needs_compiler
from tests.modelcheck.liveness.searches.leads_to_support import reason
from tests.modelcheck.liveness.specs import claim_of, edit_spec, model

pytestmark = [pytest.mark.slow, needs_compiler, pytest.mark.usefixtures("quickly_compiled")]

CASES = Path(__file__).parent.parent / "cases" / "full_links"
RENEW, TAKEOVER = ((CASES / f"{name}.elect").read_text(encoding="utf-8") for name in ("renew", "takeover"))
QUICK_RENEW = edit_spec(RENEW, ("delay 5 s", "delay 3 s"), ("give_up: 8 s", "give_up: 6 s"))
PROBATION = edit_spec(
    RENEW,
    ("    timer poll", "    trusted: bool = false\n    timer probation: 30 s\n    timer poll"),
    ("    active := true\n", "    if not active: reset probation\n    active := true\n"),
    ("    active := false\n", "    active := false\n    stop probation\n\non timeout probation: trusted := true\n"),
    ("stays keeps_the_lease: active", "fairness: eventually calm\nleads_to is_trusted: true ~> trusted"),
)
SENDS_OR_ENDS = """\
protocol sends_or_ends
timed: tick 1 s, delay 1 s
network: reliable
process node:
    durable done: bool = false
    timer t: 1 s
message note()
on start: reset t
on timeout t:
    choose other in node
    reset t
    if other == self:
        done := true
    else:
        send note() to other
on note() from peer: done := true
leads_to ends: true ~> exists n in node: n.done
"""
ECHO = """\
process echo:
    odd: bool = false
message hum() from echo to echo
on start at echo: send hum() to self
on hum() from peer:
    odd := not odd
    send hum() to self
"""
HUMMING = """\
message hum()
on hum() from peer:
    odd := not odd
    send hum() to self
"""
HUMS_OR_ENDS = """\
on hum() from peer:
    choose first in node
    choose second in node
    if first == second:
        done := true
    else:
        odd := not odd
        send hum() to self
"""
ENDS_AND_RESENDS = """\
protocol ends_and_resends
timed: tick 1 s, delay 3 s
network: reliable
process node:
    done: bool = false
    timer t: 1 s
message note()
on start: reset t
on timeout t:
    reset t
    send note() to self
on note() from peer:
    done := true
    send note() to self
action quit if done: stop t
leads_to ends: not done ~> done
"""
DEFERS_AT_FIRST = """\
protocol defers_at_first
network: reliable
process node:
    lit: bool = true
    ready: bool = false
    timer t: 1 s
message ping()
on start: reset t
action wake: ready := true
on timeout t:
    lit := ready
    broadcast ping()
    reset t
on ping() from peer if not ready: wait
on ping() from peer: pass
stays steady: lit
"""
PING_PONG = """\
protocol ping_pong
network: reliable
process node:
    lit: bool = false
    timer t: 1 s
message ping()
message pong()
on start: reset t
on timeout t:
    lit := not lit
    broadcast ping()
    reset t
on ping() from peer: send pong() to peer
on pong() from peer: pass
stays steady: lit
"""
DOUBLES_OR_ENDS = """\
protocol doubles_or_ends
timed: tick 1 s, delay 1 s
network: reliable
process node:
    done: bool = false
message note()
on start: send note() to self
on note() from peer:
    choose other in node
    if other == self:
        done := true
    else:
        send note() to self
        send note() to self
leads_to ends: true ~> done
"""


def decide(text, row, native=True, **settings):
    (result,) = check_liveness(model(text, row, **settings), Limits(), ALL, native=native)
    if result.is_violated and result.trace is not None:
        assert confirm_violation(result.trace, result.claim) == result.trace.violation
    return result


@pytest.mark.parametrize(
    ("text", "row"),
    [
        pytest.param(QUICK_RENEW, "1 worker, 1 db, channel <= 1", id="stays"),
        pytest.param(TAKEOVER, "2 workers, 1 db", id="deadline"),
        pytest.param(PROBATION, "1 worker, 1 db", id="leads_to"),
        pytest.param(PROBATION.replace("fairness: eventually calm", ""), "1 worker, 1 db", id="faults never stop"),
    ],
)
def test_longer_links_show_a_violation_that_needs_late_messages(text, row):
    assert decide(text, row, network="reliable").is_violated


def test_replay_shows_a_run_whose_future_is_too_large_to_verify(monkeypatch):
    checked = model(QUICK_RENEW, "1 worker, 1 db, channel <= 1")
    (result,) = check_liveness(checked, Limits(), ALL, native=True)
    monkeypatch.setattr(stabilization_replay, "MAX_STATES", 10)
    trace, doubt = replay_for_display(read_trace(write_trace(result.trace), api.parse(QUICK_RENEW)))
    assert doubt
    assert (len(trace), trace.violation) == (len(result.trace), None)


@pytest.mark.parametrize("native", [True, False])
def test_true_property_has_no_condition_once_no_link_fills_up(native):
    result = decide(RENEW.replace("delay 5 s", "delay 2 s"), "1 worker, 1 db, channel <= 1", native)
    assert (result.holds, result.full_link) == (True, 0)


@pytest.mark.parametrize("native", [True, False])
def test_link_that_fills_up_at_any_capacity_is_a_condition(native):
    result = decide(DOUBLES_OR_ENDS, "2 nodes", native, fairness="eventually calm")
    assert (result.holds, result.full_link) == (True, 5)


def test_search_that_exceeds_its_budget_leaves_the_condition_of_the_previous_one(monkeypatch):
    monkeypatch.setattr(budgets, "REFERENCE_LONGER_LINKS_STATES", 10)
    result = decide(RENEW.replace("delay 5 s", "delay 2 s"), "1 worker, 1 db, channel <= 1", native=False)
    assert (result.holds, result.full_link) == (True, 2)


@pytest.mark.parametrize(("status", "holds"), [(Status.TIME, None), (Status.CANCELLED, None), (Status.MEMORY, True)])
def test_verdict_does_not_depend_on_the_speed_of_a_longer_search(status, holds):
    timed = model(DOUBLES_OR_ENDS, "2 nodes")
    claim = claim_of(timed, "ends")
    results = [LeadsToResult(claim, stopped=status), LeadsToResult(claim, Reason.FAIR_RUNS_REACH_GOAL, full_link=3)]
    assert search_with_growing_links(timed, Limits(), lambda *_: results.pop()).holds is holds


def check(text, row, native, fairness="eventually calm", faults=""):
    return reason(text, row, "ends", fairness, native, faults=faults)


@pytest.mark.parametrize(
    ("native", "expected"), [(True, Reason.FAIR_COUNTEREXAMPLE), (False, Reason.BOUND_BEFORE_GOAL)]
)
def test_full_link_to_a_crashed_process_does_not_force_a_choice(native, expected):
    assert check(SENDS_OR_ENDS, "2 nodes", native, faults="crash up to 1") is expected


@pytest.mark.parametrize("native", [True, False])
def test_full_link_across_a_partition_does_not_force_a_choice(native):
    assert check(SENDS_OR_ENDS, "2 nodes", native, faults="partition up to 1") is Reason.BOUND_BEFORE_GOAL


@pytest.mark.parametrize("native", [True, False])
def test_messages_on_other_links_do_not_empty_a_full_link(native):
    text = SENDS_OR_ENDS.replace("note()\non start:", "note() from node to node\non start at node:") + ECHO
    assert check(text, "2 nodes, 1 echo", native, "", "crash of node up to 1") is Reason.BOUND_BEFORE_GOAL


@pytest.mark.parametrize("native", [True, False])
@pytest.mark.parametrize("faults", ["", "partition up to 1"])
def test_full_link_that_is_emptied_is_ignored(native, faults):
    text, fairness = SENDS_OR_ENDS.replace("delay 1 s", "delay 3 s"), "eventually calm, weak recovery"
    assert check(text, "2 nodes, channel <= 1", native, fairness, faults) is Reason.FAIR_RUNS_REACH_GOAL


@pytest.mark.exhaustive_cases(
    "forever-False-Reason.BOUND_BEFORE_GOAL", "may reach the goal-False-Reason.BOUND_BEFORE_GOAL"
)
@pytest.mark.parametrize(
    ("native", "expected"), [(True, Reason.FAIR_COUNTEREXAMPLE), (False, Reason.BOUND_BEFORE_GOAL)]
)
@pytest.mark.parametrize("humming", [HUMMING, f"message hum()\n{HUMS_OR_ENDS}"], ids=["forever", "may reach the goal"])
def test_other_messages_of_the_blocked_process_do_not_empty_a_full_link(humming, native, expected):
    text = SENDS_OR_ENDS.replace("    timer t", "    odd: bool = false\n    timer t") + humming
    text = text.replace("on start: reset t", "on start:\n    reset t\n    send hum() to self")
    assert check(text, "2 nodes", native, faults="crash up to 1") is expected


@pytest.mark.parametrize("native", [True, False])
def test_step_that_overfills_an_empty_link_does_not_force_a_choice(native):
    text = SENDS_OR_ENDS.replace("note()\non start:", "note() from node to node\non start at node:")
    text = text.replace("        send note() to other\n", 9 * "        send note() to other\n")
    text = text.replace("from peer: done := true", "from peer: pass")
    echo = ECHO.partition("on hum()")[0].replace("    odd:", "    done: bool = false\n    odd:") + HUMS_OR_ENDS
    text = text.replace("exists n in node: n.done", "(exists n in node: n.done) or (exists e in echo: e.done)")
    result = decide(text + echo, "2 nodes, 1 echo", native, fairness="eventually calm")
    assert not result.holds or result.full_link


@pytest.mark.parametrize("native", [True, False])
def test_link_may_stay_full_after_its_message_has_led_to_the_goal(native):
    assert check(ENDS_AND_RESENDS, "1 node, channel <= 1", native) is Reason.FAIR_RUNS_REACH_GOAL


def test_lasso_may_send_any_number_of_messages_to_a_crashed_process():
    text = SENDS_OR_ENDS.replace("    timer t", "    timer slow: 20 s\n    timer t") + "on timeout slow: reset slow\n"
    text = text.replace("on start: reset t", "on start:\n    reset t\n    reset slow")
    assert check(text, "2 nodes", True, faults="crash up to 1") is Reason.FAIR_COUNTEREXAMPLE


@pytest.mark.parametrize("native", [True, False])
@pytest.mark.parametrize(
    ("old", "new", "expected"),
    [
        pytest.param("", "", Reason.STEADY_STATE_BEYOND_BOUNDS, id="both directions fill up"),
        pytest.param("send pong() to peer", "wait", Reason.STEADY_STATE_BEYOND_BOUNDS, id="receiver defers"),
        pytest.param("send pong() to peer", "pass", Reason.FLAPS, id="links are emptied"),
        pytest.param("not lit", "true", Reason.STABILIZES, id="condition never becomes false"),
    ],
)
def test_full_links_do_not_make_a_state_steady(old, new, expected, native):
    of = model(PING_PONG.replace(old, new), "2 nodes")
    assert check_stabilization(of, claim_of(of, "steady"), Limits(), native=native).reason is expected


@pytest.mark.parametrize("native", [True, False])
def test_full_link_before_the_steady_state_is_ignored(native):
    of = model(DEFERS_AT_FIRST, "2 nodes")
    assert check_stabilization(of, claim_of(of, "steady"), Limits(), native=native).reason is Reason.STABILIZES
