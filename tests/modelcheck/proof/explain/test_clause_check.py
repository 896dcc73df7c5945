"""Each of the user's clauses gets its own result before the proof, and a stopped search ends with an example."""

import json

import pytest

from oneleader import api
from oneleader.modelcheck.base import budgets
from oneleader.modelcheck.base.run import DEFAULT_RUN
from oneleader.modelcheck.decide import refutation
from oneleader.modelcheck.proof import prove
from oneleader.modelcheck.proof.diagnosis import check_own_clauses
from oneleader.modelcheck.proof.explain import clause_check
from oneleader.modelcheck.proof.explain.clause_check import ClauseStatus
from oneleader.modelcheck.proof.search.attempts import ProofOptions
from oneleader.modelcheck.proof.trusted.solving import solver_queue
from oneleader.modelcheck.traces.describe import ARBITRARY
from tests.modelcheck.proof.search.test_previous_invariant import SPEC
from tests.modelcheck.proof.test_handover import RELAY, interrupt, replace_search, run_prove

CLAUSES = (
    "invariant ordered: second implies first\ninvariant early: not third\ninvariant again: not (third and first)\n"
)


@pytest.fixture(autouse=True)
def _allow_any_time(monkeypatch, tmp_path):
    monkeypatch.setenv("ONELEADER_CACHE", str(tmp_path / "cache"))
    monkeypatch.setattr(clause_check, "QUERY_SECONDS", 600.0)
    monkeypatch.setattr(clause_check, "CLAUSE_DRAWING_SECONDS", 600.0)
    monkeypatch.setattr(budgets, "LAST_COUNTEREXAMPLE_SECONDS", 600.0)


def check():
    return list(check_own_clauses(api.parse(SPEC + CLAUSES), ProofOptions(), DEFAULT_RUN))


def test_each_broken_clause_has_its_own_counterexample():
    assert [(result.name, result.status, result.failure and result.failure.gap.broken) for result in check()] == [
        ("again", ClauseStatus.BROKEN, "again"),
        ("early", ClauseStatus.BROKEN, "early"),
        ("ordered", ClauseStatus.INDUCTIVE, None),
        ("in_order", ClauseStatus.INDUCTIVE, None),
    ]


def test_clause_without_an_answer_is_slow(monkeypatch):
    monkeypatch.setattr(solver_queue, "z3_answers", lambda *_: [("unknown", ())])
    assert {result.status for result in check()} == {ClauseStatus.SLOW}


def test_results_precede_the_proof_and_survive_ctrl_c(tmp_path, monkeypatch):
    monkeypatch.setattr(prove, "prove", interrupt)
    result = run_prove(tmp_path, SPEC + CLAUSES, "--no-search", "--progress", "--json")
    assert all(item.describe() in result.stderr for item in check())
    assert (result.returncode, json.loads(result.stdout)["answer"]) == (130, "unknown")
    assert "again" in json.loads(result.stdout)["reason"]


def test_only_clauses_are_shown_before_a_search_and_without_charts(tmp_path, monkeypatch):
    monkeypatch.setattr(refutation, "seek_violation", interrupt)
    (tmp_path / "my.invariant").write_text(CLAUSES)
    result = run_prove(tmp_path, SPEC, "--clauses", str(tmp_path / "my.invariant"), "--progress", "--json")
    assert [item.name for item in check() if item.describe() in result.stderr] == ["again", "early", "ordered"]
    assert ARBITRARY not in result.stderr


@pytest.mark.usefixtures("without_learned_clauses")
def test_interrupted_search_ends_with_a_counterexample_to_induction(tmp_path, monkeypatch):
    monkeypatch.setattr(refutation, "seek_violation", lambda *_: None)
    replace_search(monkeypatch, RELAY, interrupt)
    result = run_prove(tmp_path, RELAY, "--nodes", "1", "--json")
    assert (result.returncode, "small" in json.loads(result.stdout)["reason"]) == (130, True)
