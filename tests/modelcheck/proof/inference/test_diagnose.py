"""What is said where the search finds no invariant, and how a person goes on from there."""

import pytest

from oneleader.modelcheck.proof.prove import ProofOptions, append_user_clauses, prove
from oneleader.modelcheck.proof.result import Proof
from oneleader.spec.source import Source
from oneleader.spec.typecheck import check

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
action see if a and b and c and d and e: all := true

safety never_all: not all
"""
"""The clause that it takes is longer than any that the search looks at."""


def proof_of(text: str, clauses: str = "") -> Proof:
    protocol = check(Source("five.elect", text))[0]
    if clauses:
        protocol = append_user_clauses(protocol, Source("my.invariant", clauses))
    return prove(protocol, ProofOptions((3, None)), lambda _: None)


@pytest.mark.slow
def test_the_step_that_breaks_the_property_is_named() -> None:
    proof = proof_of(FIVE)
    assert not proof.proved
    assert proof.lacking is not None
    assert proof.lacking.broken == "never_all"
    assert proof.lacking.step.startswith("action see")


def test_handwritten_clause_completes_proof() -> None:
    assert proof_of(FIVE, "invariant not_all_five: not (a and b and c and d and e)\n").proved


@pytest.mark.slow
def test_diagnosis_lists_helpful_clauses_and_breaking_steps() -> None:
    """That `see` is never ready would do; but it is broken by whoever makes it so."""
    text = FIVE.replace("all: bool", "ready: bool = false\n    all: bool").replace(
        "action see if a and b and c and d and e: all",
        "action prepare if a and b and c and d and e: ready := true\naction see if ready: all",
    )
    lacking = proof_of(text).lacking
    assert lacking is not None
    assert lacking.step.startswith("action see")
    assert any("ready" in clause.text and step.startswith("action prepare") for clause, step in lacking.wanted)
