"""Timely runs test deadlines. In a timed spec, they agree with the exact search."""

import pytest

from oneleader import api
from oneleader.modelcheck.evidence.outcome import Limits
from oneleader.modelcheck.liveness.check import has_deadline, liveness_properties
from oneleader.modelcheck.liveness.counterexamples.replay import confirm_violation
from oneleader.modelcheck.liveness.results import Reason
from oneleader.modelcheck.liveness.searches.bounded_response import check_bounded_response
from oneleader.modelcheck.liveness.timely import outages
from oneleader.modelcheck.liveness.timely.deadlines import find_missed_deadline
from oneleader.modelcheck.liveness.timely.last_state import confirm_stall
from oneleader.modelcheck.liveness.timely.stalls import find_stalls
from oneleader.modelcheck.search.options import Options
from oneleader.modelcheck.search.questions import plan_models
from oneleader.modelcheck.traces.trace import is_behaviour
from tests.modelcheck.liveness.timely.timely_support import LOADING_SUCCESSION, SLOW_SUCCESSION, SUCCESSION
from tests.paths import ROOT

pytestmark = pytest.mark.slow

TIMED = "timed: tick 100 ms, delay 100 ms\n"
WAITER = """\
protocol waiter
process node:
    leads: bool = false
    timer beat: 1 s
network: loss
on start: reset beat
on timeout beat: reset beat
input appoint(): leads := true
recovers appointed within 5 s: leads
check quick: 1 node
"""
DEADLINE_SPECS = sorted(
    path.stem for path in ROOT.glob("spec/protocols/*.elect") if "\ntimed" in path.read_text(encoding="utf-8")
)


def list_questions(protocol):
    models = (model for check in protocol.checks for model in plan_models(protocol, check, Options()))
    return [(model, claim) for model in models for claim in filter(has_deadline, liveness_properties(model))]


def take_test(text, deadline=""):
    ((model, claim),) = list_questions(api.parse(text.replace("with one node", f"with one node within {deadline}")))
    return model, find_missed_deadline(model, claim, 4_000, lambda: None)[0]


@pytest.mark.parametrize(
    ("text", "deadline", "is_missed"),
    [
        (SUCCESSION, "900 ms", True),
        (SUCCESSION, "1010 ms", False),
        (SUCCESSION.replace("    broadcast alive()\n", ""), "1 s", False),
        (SLOW_SUCCESSION, "10 s", True),
        (LOADING_SUCCESSION, "1500 ms", False),
    ],
)
def test_untimed_deadline_is_missed_or_only_tested(text, deadline, is_missed):
    _, result = take_test(text, deadline)
    assert (result.is_violated, result.is_tested) == (is_missed, not is_missed)
    assert not result.holds
    assert (result.latest > result.limit) == is_missed


@pytest.mark.parametrize(("deadline", "is_missed"), [("800 ms", True), ("1200 ms", False)])
def test_timed_deadline_agrees_with_the_exact_search(deadline, is_missed):
    model, result = take_test(SUCCESSION + TIMED, deadline)
    exact = check_bounded_response(model, result.claim, Limits(), native=False)
    assert result.is_violated == exact.is_violated == is_missed
    if is_missed:
        assert result.latest <= exact.latest
        assert is_behaviour(result.trace)
        assert confirm_violation(result.trace, result.claim) == result.trace.violation


@pytest.mark.parametrize("timing", ["", "timed: tick 1 s\n"])
def test_only_a_promised_input_helps_to_meet_a_deadline(timing):
    promised = f"{WAITER}{timing}fairness: weak input appoint\n"
    texts = (WAITER + timing, promised, promised.replace("5 s:", "5 s without input appoint:"))
    assert [take_test(text)[1].is_violated for text in texts] == [True, False, True]


def test_runtime_error_leaves_the_deadline_undecided():
    _, result = take_test(WAITER.replace("timeout beat: reset beat", "timeout beat: assert leads"))
    assert result.reason is Reason.TEST_UNDECIDED


@pytest.mark.parametrize(
    "name",
    [name if name == "hosted_lock" else pytest.param(name, marks=pytest.mark.exhaustive) for name in DEADLINE_SPECS],
)
def test_built_in_spec_meets_its_deadlines(name):
    for model, claim in list_questions(api.load(name)):
        assert not find_missed_deadline(model, claim, 30_000, lambda: None)[0].is_violated


def test_one_run_that_is_too_long_leaves_the_deadline_undecided(monkeypatch):
    monkeypatch.setattr(outages, "MAX_STEPS", 200)
    text = SLOW_SUCCESSION.replace("20 s", "3600 s").replace("reset rest", "reset rest\n    reset beat")
    _, result = take_test(text + "on timeout beat: reset beat\n", "1000 s")
    assert result.reason is Reason.TEST_UNDECIDED


@pytest.mark.parametrize(("period", "rounds"), [("100 ms", 200), ("3600 s", 0)])
def test_deadline_is_tested_in_a_cluster_that_has_run_for_long(period, rounds):
    parts = f"    age: int 0..200 = 0\n    is_old: bool = false\n    timer clock: {period}\n"
    text = SUCCESSION.replace("    timer beat", f"{parts}    timer patience: 30 s\n    timer beat")
    text = text.replace("on start: reset silence", "on start:\n    reset silence\n    reset clock")
    text = text.replace("on timeout silence:", "on timeout silence if is_old: reset patience\non timeout silence:")
    text += f"on timeout clock if age < {rounds}:\n    age := age + 1\n    reset clock\n"
    text += "on timeout clock: is_old := true\non timeout patience: leads := true\n"
    _, result = take_test(text, "3 s")
    assert result.reason is Reason.TOO_LATE


SLEEPER = """\
protocol sleeper
process node:
    ready: bool = false
    timer wake: 1 s .. 3 s
faults: restart
on start: reset wake
on timeout wake: ready := true
recovers wakes: ready
check quick: 1 node
"""


@pytest.mark.parametrize(
    ("deadline", "is_missed"),
    [("within 2 s: ready", True), ("within 4 s: ready", False), ("within 2 s: ready or not ready", False)],
)
def test_slowest_run_of_a_plain_goal_is_tried_against_a_deadline(deadline, is_missed):
    protocol = api.parse(f"{SLEEPER}recovers soon {deadline}\n")
    (model,) = plan_models(protocol, protocol.checks[0], Options())
    plain, *missed = find_stalls(model, liveness_properties(model)[:1], 2_000, lambda: None)
    assert 2_000 < plain.times.longest <= 3_000
    assert [(result.claim.name, result.fails_strictly) for result in missed] == [("soon", True)] * is_missed
    for result in missed:
        assert confirm_stall(result.trace, result.claim, result.trace.violation.lasting).property == "soon"


def test_timed_outage_that_never_ends_is_a_cycle_with_its_cause():
    text = (ROOT / "bench/specs/liveness_bugs/ordinary_events/silent_renewal.elect").read_text()
    ((model, claim),) = list_questions(api.parse(text))
    result, _ = find_missed_deadline(model, claim, 30_000, lambda: None)
    assert (result.reason, result.latest) == (Reason.NEVER_REACHED, None)
    assert result.trace.loop < len(result.trace) < 100
    assert any("`active or e > epoch`" in line for line in result.trace.violation.aftermath)
    assert confirm_violation(result.trace, claim) == result.trace.violation
