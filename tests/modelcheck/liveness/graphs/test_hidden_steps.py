"""A step that only sends dead messages, or messages to a crashed process, still counts for fairness."""

from dataclasses import replace
from random import Random

import pytest
from hypothesis import HealthCheck, Phase, given, settings
from hypothesis import strategies as st

from oneleader.modelcheck.analysis.reductions import DEAD_MESSAGES
from oneleader.modelcheck.liveness.counterexamples.replay import confirm_violation
from oneleader.modelcheck.liveness.results import Reason
from oneleader.modelcheck.liveness.searches import leads_to
from oneleader.modelcheck.semantics.reference import list_successors
from tests.compiler import needs_compiler
from tests.modelcheck.liveness.searches.leads_to_support import reason
from tests.modelcheck.liveness.specs import claim_of, model, run_leads_to
from tests.support.profiles import examples

pytestmark = [pytest.mark.slow, needs_compiler, pytest.mark.usefixtures("quickly_compiled")]

NEW_TERMS = """\
protocol new_terms
process node:
    done: bool = false
    term: nat = 0
message note(t: nat)
action bump: term := term + 1
input poke(finish: bool):
    if finish:
        done := true
    else:
        send note(term) to self
on note(t) from peer if t > term: done := true
leads_to ends: true ~> done
"""
CRASHED_PEER = """\
protocol crashed_peer
process node:
    durable done: bool = false
    timer t: 10 ms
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
HELD_BACK = """\
protocol held_back
process node:
    done: bool = false
    odd: bool = false
    timer t: 10 ms
message ping()
message pong()
on start:
    reset t
    send ping() to self
action flip:
    odd := not odd
    reset t
on ping() from peer if odd: send pong() to peer
on timeout t: done := true
leads_to ends: true ~> done
"""
ALWAYS_DUE = """\
protocol always_due
process node:
    done: bool = false
    odd: bool = false
    timer t: 10 ms
message ping()
message pong()
on start:
    reset t
    send ping() to self
action flip if odd: odd := false
on ping() from peer: odd := true
on timeout t:
    reset t
    if odd: done := true
    else: send pong() to self
leads_to ends: true ~> done
"""
SENT_EARLY = """\
protocol sent_early
process node:
    done: bool = false
    odd: bool = false
    timer t: 10 ms
    timer u: 10 ms
message ping()
message pong()
message noise()
on start:
    reset t
    send ping() to self
action flip:
    odd := not odd
    if odd: reset u
    else: stop u
on ping() from peer if odd: send pong() to peer
on timeout t:
    reset t
    if odd: send noise() to self
    else: done := true
on timeout u: done := true
action early: send noise() to self
leads_to ends: true ~> done
"""
SENDS_LIVE_MESSAGE = """\
protocol sends_live_message
process node:
    done: bool = false
    odd: bool = false
    timer t: 10 ms
message ping()
message noise()
on start: reset t
action flip: odd := not odd
action poke:
    if odd: send ping() to self
    else: send noise() to self
on ping() from peer if odd: done := true
on timeout t:
    reset t
    odd := false
leads_to ends: odd ~> done
"""
WITH_SINK = """\
protocol with_sink
process node:
    done: bool = false
    odd: bool = false
    timer t: 10 ms
process sink:
    x: bool = false
message ping() from node to node
message note() from node to sink
on note() from peer: x := true
leads_to ends: true ~> (exists n in node: n.done) or (exists s in sink: up(s))
"""
WAITING_TIMER = """\
on start at node: reset t
action flip at node if not odd:
    odd := true
    send ping() to self
on ping() from peer: odd := false
on timeout t:
    reset t
    broadcast note()
    if not odd: done := true
"""
BUSY_DELIVERY = """\
on start at node:
    reset t
    send ping() to self
on ping() from peer:
    send ping() to self
    broadcast note()
on timeout t:
    reset t
    odd := true
action clear at node: odd := false
action finish at node if not odd: done := true
"""
FAIR_TIMER = """\
on start at node: reset t
action flip at node: odd := not odd
on ping() from peer: pass
on timeout t:
    reset t
    broadcast note()
    if not odd: done := true
"""
APART = "eventually calm, timers apart, weak delivery"


def test_dead_message_of_each_new_term_satisfies_fairness():
    fairness = "eventually calm, weak delivery, weak action, weak input"
    assert reason(NEW_TERMS, "1 node, term <= 2", "ends", fairness, True) is Reason.FAIR_COUNTEREXAMPLE


def test_dead_message_of_one_term_is_sent_only_once():
    text = NEW_TERMS.replace("term := term + 1", "term := 1")
    fairness = "eventually calm, weak delivery, weak action, weak input"
    assert reason(text, "1 node, term <= 2", "ends", fairness, True) is Reason.FAIR_RUNS_REACH_GOAL


@pytest.mark.parametrize(
    ("edit", "expected"), [("", Reason.FAIR_COUNTEREXAMPLE), ("    done := true\n", Reason.FAIR_RUNS_REACH_GOAL)]
)
def test_message_to_a_crashed_process_satisfies_fairness(edit, expected):
    text = CRASHED_PEER.replace("    reset t\n", f"    reset t\n{edit}")
    fairness = f"{APART}, weak timeout"
    assert reason(text, "2 nodes", "ends", fairness, True, network="loss", faults="crash up to 1") is expected


@pytest.mark.parametrize("native", [True, False])
@pytest.mark.parametrize(
    ("timeouts", "expected"), [("weak", Reason.FAIR_COUNTEREXAMPLE), ("strong", Reason.FAIR_RUNS_REACH_GOAL)]
)
def test_delivery_that_sends_a_dead_message_holds_back_timers(timeouts, expected, native):
    assert reason(HELD_BACK, "1 node", "ends", f"{APART}, {timeouts} timeout", native) is expected


@pytest.mark.parametrize("fairness", ["eventually calm, weak delivery, weak timeout", f"{APART}, weak timeout"])
def test_counterexample_replays_if_a_timer_first_has_to_send_a_dead_message(fairness):
    assert reason(ALWAYS_DUE, "1 node", "ends", fairness, True) is Reason.FAIR_COUNTEREXAMPLE


@pytest.mark.parametrize("native", [True, False])
def test_waiting_timer_is_not_due_once_its_dead_message_was_sent(native):
    fairness = "eventually calm, timers apart, weak timeout t, strong timeout u, weak action"
    assert reason(SENT_EARLY, "1 node", "ends", fairness, native) is Reason.FAIR_COUNTEREXAMPLE


def test_counterexample_replays_if_a_fair_action_can_also_send_a_live_message():
    fairness = f"{APART}, weak timeout, weak action"
    assert reason(SENDS_LIVE_MESSAGE, "1 node", "ends", fairness, True) is Reason.FAIR_COUNTEREXAMPLE


@pytest.mark.parametrize(
    ("handlers", "expected"),
    [
        pytest.param(WAITING_TIMER, Reason.FAIR_RUNS_REACH_GOAL, id="timer stays due"),
        pytest.param(BUSY_DELIVERY, Reason.FAIR_RUNS_REACH_GOAL, id="delivery holds back timer"),
        pytest.param(FAIR_TIMER, Reason.FAIR_COUNTEREXAMPLE, id="timer is part of the cycle"),
    ],
)
def test_message_to_a_crashed_process_is_an_effect(handlers, expected):
    fairness, faults = f"{APART}, weak timeout, weak action", "crash of sink up to 1"
    row = "1 node, 1 sink"
    assert reason(WITH_SINK + handlers, row, "ends", fairness, True, network="reliable", faults=faults) is expected


@pytest.mark.parametrize("guard", ["", " if not odd"], ids=["run cycles", "run stops"])
def test_replay_inserts_the_steps_that_only_send_to_a_crashed_process(guard):
    text = WITH_SINK + FAIR_TIMER.replace("flip at node", f"flip at node{guard}")
    text += "action nudge at node if odd: broadcast note()\n"
    of = model(text, "1 node, 1 sink", f"{APART}, weak timeout, strong action", "reliable", "crash of sink up to 1")
    trace = run_leads_to(of, "ends").trace
    steps = list(trace.steps[: trace.loop])
    for step in (successor.step for successor in trace.steps[trace.loop :] if not successor.sent):
        steps.append(next(after for after in list_successors(trace.model, steps[-1].state) if after.step == step))
    assert len(steps) < len(trace.steps)
    shorter = replace(trace, steps=tuple(steps), loop=trace.loop if len(steps) > trace.loop else None)
    assert (shorter.loop is None) == bool(guard)
    confirm_violation(shorter, claim_of(of, "ends"))  # It raises if the run is unfair.


def test_lasso_is_kept_if_the_search_with_dead_messages_is_undecided(monkeypatch):
    check_natively, retries = leads_to._check_natively, []

    def check_or_give_up(task, *arguments):
        if DEAD_MESSAGES in task.reductions:
            return check_natively(task, *arguments)
        retries.append(task)
        return replace(task.blank, reason=Reason.BOUND_BEFORE_GOAL)

    monkeypatch.setattr(leads_to, "_check_natively", check_or_give_up)
    found = run_leads_to(model(SENDS_LIVE_MESSAGE, "1 node", f"{APART}, weak timeout, weak action"), "ends")
    assert (found.reason, len(retries)) == (Reason.FAIR_COUNTEREXAMPLE, 1)


def draw_spec(rng):
    """Return a spec in which nothing receives `pong`, so that it is always dead."""

    def draw_body():
        effects = ("odd := not odd", "odd := true", "reset t", "send ping() to self", "done := odd")
        lines = rng.sample((*effects, *["send pong() to self"] * 4), rng.choice((1, 1, 2)))
        return "".join(f"    {line}\n" for line in lines)

    def draw_guard():
        return rng.choice(("", " if odd", " if not odd"))

    return (
        HELD_BACK.partition("action flip")[0]
        + f"action flip:\n    odd := not odd\n{draw_body()}"
        + f"action poke{draw_guard()}:\n{draw_body()}"
        + f"on ping() from peer{draw_guard()}:\n{draw_body()}"
        + f"on timeout t:\n    reset t\n    if {rng.choice(('odd', 'not odd', 'true'))}: done := true\n"
        + "    else: send pong() to self\n"
        + "leads_to ends: true ~> done\n"
    )


def draw_fairness(rng):
    strengths = ((rng.choice(("", "weak", "weak", "strong")), kind) for kind in ("delivery", "timeout", "action"))
    assumptions = [f"{strength} {kind}" for strength, kind in strengths if strength]
    return ", ".join(["eventually calm", *rng.choice(([], ["timers apart"], ["timers apart"])), *assumptions])


@settings(max_examples=examples(3), deadline=None, suppress_health_check=HealthCheck, phases=[Phase.generate])
@given(seed=st.integers(0, 2**32))
def test_engines_agree_on_random_specs_with_dead_messages(seed):
    rng = Random(seed)
    text = draw_spec(rng)
    for fairness in (draw_fairness(rng) for _ in range(6)):
        native, expected = (reason(text, "1 node", "ends", fairness, native) for native in (True, False))
        assert native is expected, f"{text}fairness: {fairness}"
