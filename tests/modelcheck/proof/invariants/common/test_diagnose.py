"""When the search finds no invariant, the prover names the step that fails and suggests the missing clause."""

import pytest

from oneleader import api
from oneleader.modelcheck.proof.prove import ProofOptions, prove
from oneleader.modelcheck.proof.trusted.clauses import append_user_clauses
from oneleader.modelcheck.proof.trusted.result import Proof
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check

FIVE = """protocol five

process node:
    a: bool = false
    b: bool = false
    c: bool = false
    d: bool = false
    e: bool = false
    all: bool = false

action set_a if not (b and c and d and e): a := true
action set_b if not (a and c and d and e): b := true
action set_c if not (a and b and d and e): c := true
action set_d if not (a and b and c and e): d := true
action set_e if not (a and b and c and d): e := true
action see: all := a and b and c and d and e

safety never_all: not all

check small: 2 nodes
"""
"""The proof needs a longer clause than any that the search considers."""


@pytest.fixture(autouse=True)
def without_time_limits(monkeypatch):
    monkeypatch.setattr("oneleader.modelcheck.proof.explain.suggestions.SUGGESTION_CHECK_SECONDS", 600.0)
    monkeypatch.setattr("oneleader.modelcheck.base.budgets.EXPLANATION_SECONDS", 600.0)


def proof_of(text: str, clauses: str = "") -> Proof:
    protocol = check(Source("five.elect", text))[0]
    if clauses:
        protocol = append_user_clauses(protocol, Source("my.invariant", clauses))
    return prove(protocol, ProofOptions((3, None)))


@pytest.mark.exhaustive(reason="it tests wording, presentation or how a command stops")
@pytest.mark.usefixtures("without_learned_clauses")
def test_failed_search_names_the_step_and_suggests_the_missing_clause() -> None:
    result = api.prove(api.parse(FIVE), sizes=[3, "any"])
    assert result.answer == "unknown"
    assert result.failure.gap.broken == "never_all"
    assert result.failure.gap.step.startswith("action see")
    (clause,) = result.to_json()["suggested_clauses"]
    assert proof_of(FIVE, clause).proved


def test_handwritten_clause_completes_proof() -> None:
    assert proof_of(FIVE, "invariant not_all_five: not (a and b and c and d and e)\n").proved


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
@pytest.mark.usefixtures("without_learned_clauses")
def test_suggested_clause_leads_to_the_next_missing_clause() -> None:
    text = FIVE.replace("all: bool", "ready: bool = false\n    all: bool").replace(
        "action see: all :=", "action see: all := ready\naction prepare: ready :="
    )
    for step in ("action see", "action prepare"):
        result = api.prove(api.parse(text), sizes=[3])
        assert result.failure.gap.step.startswith(step)
        text += "".join(result.to_json()["suggested_clauses"])
    assert proof_of(text).proved
