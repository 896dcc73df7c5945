"""`check` starts from a proof, and a test is enough for the liveness of a cluster above the smallest."""

import os
import time
from dataclasses import replace
from unittest.mock import Mock

import pytest

from oneleader import api
from oneleader.api import checking
from oneleader.modelcheck.base import budgets
from oneleader.modelcheck.base.run import OutOfTimeError, RunContext
from oneleader.modelcheck.decide import checked_models
from oneleader.modelcheck.evidence.outcome import Limits, Status
from oneleader.modelcheck.evidence.table import Mark
from oneleader.modelcheck.liveness.check import make_stopped_result
from oneleader.modelcheck.liveness.searches.leads_to import search_first_states
from oneleader.modelcheck.render.summary import summarize_findings
from oneleader.modelcheck.search.options import CHECK_ENGINE, Options
from oneleader.modelcheck.search.questions import plan_models
from oneleader.modelcheck.search.random_runs import witnesses
from oneleader.modelcheck.search.safety import exploration
from oneleader.modelcheck.search.schedule import plan
from oneleader.modelcheck.search.schedule.stages import liveness, safety, walks
from tests.compiler import needs_compiler
from tests.golden import assert_golden
from tests.paths import ROOT
from tests.support.budgets import set_budgets

pytestmark = [pytest.mark.slow, needs_compiler, pytest.mark.usefixtures("quickly_compiled", "default_walks")]

COUNTERS = """protocol counters
process node:
    count: nat = 0
    copy: nat = 0
    spare: nat = 0
network: reliable
action add: count := count + 1
action save: spare := count
action move: copy := spare
safety behind: copy <= count
check quick: 2 nodes, count <= 2, copy <= 2, spare <= 2
check full: 3, 5 nodes, count <= 200, copy <= 200, spare <= 200
"""
LAMPS = """protocol lamps
process node:
    is_lit: bool = true
    timer tick: 100 ms
on start: reset tick
on timeout tick: reset tick
stays shines with a quorum within 20 ms: is_lit
check small: 3 nodes
check large: 4 nodes
"""
TIMED_LAMPS = """protocol lamps
process node:
    is_lit: bool = false
    timer warm_up: 100 ms
on start: reset warm_up
on timeout warm_up: is_lit := true
timed: tick 100 ms
network: loss
recovers shines within 200 ms: is_lit
check small: 3 nodes
check large: 4 nodes
"""
FAIR_LAMPS = """protocol lamps
process node:
    is_lit: bool = false
    timer warm_up: 100 ms
on start: reset warm_up
on timeout warm_up: is_lit := true
fairness: weak timeout
leads_to shines: not is_lit ~> is_lit
check small: 3 nodes
check large: 4 nodes
"""


@pytest.fixture(autouse=True)
def _small_searches(monkeypatch):
    for module in ("api.checking", "modelcheck.search.options"):
        monkeypatch.setattr(f"oneleader.{module}.CHECK_ENGINE", replace(CHECK_ENGINE, reduced_after=50))
    monkeypatch.setattr(exploration, "WITNESS_SEARCH_STATES", 5)
    monkeypatch.setattr(budgets, "LEADER_CHANGE_STEPS", 100)
    set_budgets(monkeypatch, walk_steps=1_000, timely_steps=500)


def check(text, jobs=1, **selection):
    stages = []
    run = RunContext(jobs=jobs, on_stage=stages.append)
    request = checking.plan_checks(api.parse(text), **selection)
    request = replace(request, options=checking.add_default_engine(request.options, run))
    return checking.run_checks(request, run), [(stage.name, stage.result) for stage in stages]


def list_marks(result, name):
    return {cell.size: cell.mark for cell in result.table.get_row(name)}


@pytest.fixture
def edited(reused_results):
    """An edit of a spec that has been proved."""
    assert api.prove(api.parse(COUNTERS.replace("200", "2")), jobs=1)
    return COUNTERS.replace("add:", "add if count < 999:")


def test_verdict_has_the_proof_of_the_last_invariant(edited):
    result, stages = check(edited)
    assert list_marks(result, "behind") == dict.fromkeys([(2,), (3,), (5,), (None,)], Mark.PROVED)
    assert ("known invariants", "proved") in stages and "exact search" not in dict(stages)
    summary = summarize_findings(result.findings, "counters.elect")
    assert_golden(ROOT / "tests/cli/golden/check_proved.txt", "\n".join((*summary.context, *summary.conclusion, "")))


def test_single_core_seeks_an_invariant_before_an_endless_search(monkeypatch):
    monkeypatch.setattr(safety, "finish_search", Mock(side_effect=OutOfTimeError))
    result, stages = check(COUNTERS, checks=["full"])
    assert (result.exit_status, result.table.proved_sizes) == (0, [(3,), (5,)])
    assert ("inference", "proved") in stages


def test_proof_on_another_core_ends_the_walks(edited, monkeypatch):
    def walk_forever(_protocol, _checks, _scope, options, *_):
        while True:
            options.run.check()
            time.sleep(0.01)

    monkeypatch.setattr("threading.enumerate", list)  # The test runner has threads.
    monkeypatch.setattr(walks, "find_walk_violation", walk_forever)
    result, stages = check(edited, jobs=2)
    assert (result.exit_status, result.table.proved_sizes) == (0, [(None,)])
    assert ("start of known invariants", "started") in stages


def test_failed_proof_delays_no_counterexample(edited, monkeypatch):
    def prove_forever(*_):
        assert os.getpid() != parent
        time.sleep(3600)

    parent = os.getpid()
    monkeypatch.setattr("threading.enumerate", list)
    monkeypatch.setattr(checked_models, "prove_models", prove_forever)
    result, _ = check(edited.replace("copy <= count", "copy <= count and (size(node) < 5 or copy < 1)"), jobs=2)
    assert result.counterexample.violated_property == "behind"


def test_earlier_check_completes_the_coverage_of_proved_sizes(edited, monkeypatch):
    monkeypatch.delattr(witnesses, "recall_or_walk")
    monkeypatch.setattr(exploration, "WITNESS_SEARCH_STATES", 200)
    result, _ = check(edited + "reachable saved: forall n in node: n.copy == 2\n")
    assert (result.exit_status, result.not_decided) == (0, [])
    assert (("saved", 0), "in the check `quick`") in result.verdicts[1].coverage.elsewhere


@pytest.mark.parametrize("jobs", [1, 2])
@pytest.mark.parametrize("limit", [2, 200], ids=["beyond the bounds", "within them"])
def test_violation_that_only_the_prover_finds_ends_the_searches(jobs, limit, monkeypatch):
    def search_forever(_searcher, _first, options):
        while True:
            options.run.check()
            time.sleep(0.01)

    text = COUNTERS.replace("copy <= count", "copy < 9").replace("200", str(limit)).replace("3, 5", "4")
    trace = api.check(api.parse(text), within="4 nodes, count <= 9, copy <= 9, spare <= 9").counterexample.trace
    monkeypatch.setattr("threading.enumerate", list)
    monkeypatch.setattr(walks, "find_walk_violation", lambda *_: None)
    monkeypatch.setattr(plan, "_is_paused", lambda task: task.paused is not None and task.agenda.proof.has_searched)
    monkeypatch.setattr(safety, "finish_search", search_forever)
    monkeypatch.setattr(checked_models, "prove_models", lambda *given: [trace] if given[3] else [])
    assert check(text, jobs, checks=["full"])[0].counterexample.violated_property == "behind"


@pytest.fixture(params=[Status.DEPTH, Status.TIME])
def _large_graphs(request, monkeypatch):
    """Stop every liveness search that has a budget."""

    def check_liveness(model, limits, *arguments, claims, **options):
        if limits.max_graph_states:
            return [make_stopped_result(claims[0], request.param)]
        return search(model, limits, *arguments, claims=claims, **options)

    search = liveness.check_liveness
    monkeypatch.setattr(liveness, "check_liveness", check_liveness)


@pytest.mark.usefixtures("_large_graphs")
@pytest.mark.parametrize(
    ("text", "selection", "expected"),
    [
        (LAMPS, {}, {(3,): Mark.CHECKED, (4,): Mark.TESTED}),
        (LAMPS, {"checks": ["large"]}, {(4,): Mark.CHECKED}),
        (LAMPS, {"properties": ["shines"]}, {(3,): Mark.CHECKED, (4,): Mark.CHECKED}),
        (LAMPS.replace("3 nodes", "2 nodes"), {}, {(2,): Mark.CHECKED, (4,): Mark.CHECKED}),
        (TIMED_LAMPS, {}, {(3,): Mark.CHECKED, (4,): Mark.TESTED}),
        (TIMED_LAMPS, {"checks": ["large"]}, {(4,): Mark.CHECKED}),
        (FAIR_LAMPS, {}, {(3,): Mark.CHECKED, (4,): Mark.TESTED}),
        (FAIR_LAMPS, {"properties": ["shines"]}, {(3,): Mark.CHECKED, (4,): Mark.CHECKED}),
    ],
    ids=[
        "plain",
        "selected check",
        "selected property",
        "smallest cluster",
        "deadline",
        "selected deadline",
        "leads_to",
        "selected leads_to",
    ],
)
def test_only_a_larger_cluster_may_be_tested(text, selection, expected):
    result, _ = check(text, **selection)
    assert (result.exit_status, list_marks(result, "shines")) == (0, expected)
    assert ("-p shines" in result.to_text()) == (Mark.TESTED in expected.values())


@pytest.mark.usefixtures("_large_graphs")
@pytest.mark.parametrize("fairness", ["weak timeout", "eventually calm, weak timeout"])
@pytest.mark.parametrize("premise", ["true", "not is_lit"])
def test_large_leads_to_is_violated_in_its_test(fairness, premise):
    handler = "\n    is_lit := size(node) < 4\n    blinks := not blinks\n    reset warm_up"
    text = FAIR_LAMPS.replace("is_lit := true", handler).replace("node:", "node:\n    blinks: bool = false")
    text += "reachable has_blinked: blinks\n"
    result, _ = check(text.replace("weak timeout", fairness).replace("not is_lit", premise))
    assert (result.exit_status, list_marks(result, "shines")[4,]) == (1, Mark.VIOLATED)
    assert result.counterexample.trace.loop is not None


@pytest.mark.usefixtures("_large_graphs")
def test_large_leads_to_is_searched_if_its_test_never_meets_the_left_side():
    result, _ = check(FAIR_LAMPS.replace("not is_lit ~>", "size(node) > 9 ~>"))
    assert result.exit_status == 1
    assert Mark.TESTED not in list_marks(result, "shines").values()


def test_first_states_of_a_leads_to_show_a_cycle_in_which_terms_grow():
    protocol = api.load("split_vote_retried")
    (model,) = plan_models(protocol, protocol.checks[0], Options())
    claim = next(claim for claim in protocol.properties if claim.name == "there_is_a_leader")
    assert search_first_states(model, claim, Limits()).is_violated


@pytest.mark.parametrize(("selection", "is_limited"), [({}, True), ({"checks": ["small", "large"]}, False)])
def test_selected_checks_have_no_budget_for_liveness(selection, is_limited):
    assert bool(checking.plan_checks(api.parse(LAMPS), **selection).options.recovery_budget) is is_limited


@pytest.mark.usefixtures("_large_graphs", "reused_results")
@pytest.mark.parametrize("text", [LAMPS, TIMED_LAMPS, FAIR_LAMPS], ids=["stays", "deadline", "leads_to"])
def test_selected_check_does_not_reuse_a_test(text):
    assert check(text)[0].tested == ["shines"]
    assert list_marks(check(text, checks=["large"])[0], "shines") == {(4,): Mark.CHECKED}
