"""The order of the stages of a comparison, and what it shows before it ends."""

import json
from dataclasses import replace
from unittest.mock import Mock

import pytest

from oneleader import api
from oneleader.api.comparing import Question, compare_sizes
from oneleader.modelcheck.base import budgets
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.fault_tolerance import engines
from oneleader.modelcheck.fault_tolerance.scenarios import Answer, ScenarioResult
from oneleader.modelcheck.proof.search import own_clauses
from oneleader.sizing.compare import run, safety, stages
from oneleader.sizing.compare.proofs import Prover
from tests.cli.test_shared_evidence import CORRECT
from tests.compiler import needs_compiler
from tests.support.commands import run_cli

pytestmark = [pytest.mark.slow, needs_compiler, pytest.mark.usefixtures("quickly_compiled")]
QUICK = {"trials": 5, "samples": 10}
ALWAYS = {"start of the trials", "front-end test", "stored result", "fault tolerance table", "trials"}


def compare(protocol, *, jobs=1, listens=True, **options):
    """Return the JSON without its durations, and the name and the number of nodes of each stage."""
    log = []
    listeners = {"on_size": lambda *_: None, "on_preview": lambda _: None} if listens else {}
    context = RunContext(jobs=jobs, on_stage=log.append)
    document = compare_sizes(protocol, Question(**QUICK, **options), context, **listeners).to_json()
    names = [f"{stage.name} {stage.subject[:1]}".strip() for stage in log if stage.name not in ALWAYS]
    return json.loads(json.dumps(document), object_hook=lambda fields: fields | {"seconds": 0}), names


@pytest.fixture
def _few_states(monkeypatch):
    """Make every model too large for the small search."""
    monkeypatch.setattr(budgets, "BRIEF_COMPARISON_STATES", 5)
    monkeypatch.setattr(budgets, "MIN_COMPARISON_STATES", 5)


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
@pytest.mark.usefixtures("_few_states")
def test_every_size_has_a_cheap_answer_before_any_long_work(monkeypatch):
    monkeypatch.setattr(Prover, "search", lambda *_, **__: None)
    monkeypatch.setattr(stages, "is_election_promising", lambda *_: True)
    assert compare(api.parse(CORRECT), nodes=[4, 3])[1] == [
        "known invariants",
        *("initial search 3", "estimated tolerance 3", "initial search 4", "estimated tolerance 4"),
        *("preliminary table", "search for a violation 3"),
        *("trial of the election proof", "search before a proof 3", "invariant inference"),
        "search for a violation 4",
        *("model check 3", "model check 4", "tolerance 3", "tolerance 4"),
    ]


def test_stored_invariant_replaces_the_samples_and_the_walks():
    _, names = compare(api.load("raft"), nodes=[3], bounds="term <= 1")
    assert names == ["known invariants", "model check 3", "tolerance 3"]


@pytest.mark.usefixtures("reused_results")
def test_summary_starts_no_search_that_an_earlier_proof_answers(monkeypatch):
    protocol, log = api.parse(CORRECT), []
    assert api.prove(protocol, sizes=[3], jobs=1).answer == "proved"
    monkeypatch.setattr(own_clauses, "prove_from_stored", lambda *_: None)
    monkeypatch.delattr(Prover, "search")
    context = RunContext(jobs=1, on_stage=log.append)
    result = compare_sizes(protocol, Question(nodes=[3], **QUICK), context, on_size=lambda *_: None, is_brief=True)
    assert [stage.name for stage in log if stage.name not in ALWAYS] == ["known invariants", "tolerance"]
    (size,) = result.to_json()["sizes"]
    assert (result.exit_status, size["proof"]["status"], size["evidence"]) == (0, "proved", "proved")


@pytest.mark.exhaustive_cases("False-2")
@pytest.mark.parametrize("jobs", [1, 2])
@pytest.mark.parametrize("listens", [True, False])
def test_safety_violation_ends_the_comparison(listens, jobs):
    document, names = compare(api.load("hosted_lock_does_not_wait"), listens=listens, jobs=jobs)
    assert (document["exit_status"], document["sizes"][0]["check"]["answer"]) == (1, "violated")
    assert [(size["evidence"], size["election"]) for size in document["sizes"]] == [("none", None)] * 3
    assert not [name for name in names if "tolerance" in name]


def test_small_model_is_searched_once_and_never_sampled(monkeypatch):
    monkeypatch.setattr(stages, "evaluate_tolerance", evaluated := Mock(wraps=stages.evaluate_tolerance))
    document, names = compare(api.load("raft"), nodes=[2], bounds="term <= 1", prove=False)
    assert (document["sizes"][0]["evidence"], evaluated.call_count) == ("checked", 1)
    assert "preliminary table" not in names


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
@pytest.mark.usefixtures("_few_states")
@pytest.mark.parametrize(
    ("states", "checked_states", "evaluations"),
    [(5, None, 2), (5, 0, 2), (engines.DEFAULT_STATES, None, 4)],
    ids=["too large for the check", "too large for the first scenario", "searched after all"],
)
def test_samples_are_reused_and_do_not_change_the_result(states, checked_states, evaluations, monkeypatch):
    def check_after(*arguments, original=stages.check_after, **options):
        first, *others = original(*arguments, **options)
        figures = first.detail if checked_states is None else replace(first.detail, states=checked_states)
        return replace(first, detail=figures), *others

    protocol, options = api.parse(CORRECT), {"nodes": [3, 4], "prove": False}
    monkeypatch.setattr(engines, "DEFAULT_STATES", states)
    monkeypatch.setattr(stages, "check_after", check_after)
    monkeypatch.setattr(safety, "refute", lambda *_: (None, False))
    expected, names = compare(protocol, listens=False, **options)
    assert "estimated tolerance 3" not in names
    monkeypatch.setattr(stages, "evaluate_tolerance", evaluated := Mock(wraps=stages.evaluate_tolerance))
    assert compare(protocol, **options)[0] == expected
    assert evaluated.call_count == evaluations
    monkeypatch.setattr(run, "can_fork", lambda _: True)
    assert compare(protocol, jobs=2, **options)[0] == expected
    assert evaluated.call_count == 2 * evaluations - 2


@pytest.mark.usefixtures("_few_states")
@pytest.mark.parametrize("progress", ["--progress", "--no-progress"])
def test_ctrl_c_during_the_proof_keeps_the_samples(progress, monkeypatch, tmp_path):
    monkeypatch.setattr(stages, "is_election_promising", Mock(side_effect=KeyboardInterrupt))
    (tmp_path / "my.elect").write_text(CORRECT)
    result = run_cli("compare", "my.elect", "--nodes", "3", "--trials", "5", "--jobs", "1", progress, cwd=tmp_path)
    assert (result.returncode, result.stdout) == (130, "")
    assert "1 (tested)" in result.stderr.rstrip().splitlines()[-1]
    assert ("availability" in result.stderr) == (progress == "--progress")


def test_interrupted_scenario_is_no_answer(monkeypatch):
    def survives(_protocol, _sizes, scenario):
        return ScenarioResult(scenario, Answer.UNKNOWN, (), 0, 0.0, "interrupted", is_interrupted=True)

    monkeypatch.setattr(engines, "ProvedTolerance", lambda *_: survives)
    with pytest.raises(KeyboardInterrupt):
        compare(api.parse(CORRECT), nodes=[2], prove=False)
