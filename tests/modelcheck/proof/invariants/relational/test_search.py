"""Invariants of facts are found, and proved from their text; of what is wrong there is none."""

import pytest

from oneleader.modelcheck.proof.invariants.relational.lemmas import has_paxos_acceptors, iter_ownership_lemmas
from oneleader.modelcheck.proof.prove import ProofOptions, prove
from oneleader.modelcheck.semantics.evaluate import evaluate
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check, load
from tests.modelcheck.proof.controls_support import assert_refuted
from tests.modelcheck.proof.invariants.common.backward_search_support import make_search
from tests.modelcheck.proof.invariants.relational.kept_value import PROTOCOL, TEXT, samples
from tests.paths import ROOT

pytestmark = pytest.mark.slow

ELECTIONS = ROOT / "bench/specs/ported"
PATIENT = ProofOptions((3, None), seconds=120.0, search_seconds=3600.0)


def found_in(text):
    return make_search(check(Source("changed.elect", text))[0]).find_invariant()


def test_relational_search_applies_only_to_value_passing_specs():
    assert has_paxos_acceptors(PROTOCOL)
    assert not has_paxos_acceptors(load(ROOT / "spec/protocols/raft.elect")[0])


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
def test_inferred_invariant_is_proved_for_any_size():
    proof = prove(PROTOCOL, PATIENT)
    assert proof.proved
    assert "done_so_enough_keepers" in proof.clauses


def test_no_invariant_is_found_if_ballot_can_decrease():
    assert found_in(TEXT.replace(" if b > kept_in", "")) is None


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
def test_flexible_paxos_is_proved_without_help():
    assert prove(load(ELECTIONS / "flexible_paxos.elect")[0], PATIENT).proved


@pytest.mark.exhaustive_cases("quorums do not meet")
@pytest.mark.parametrize(
    ("right", "wrong"),
    [(" and best in {0, v}", ""), ("2 * size(s) >= size(node)", "4 * size(s) >= size(node)")],
    ids=["a proposer takes no notice", "quorums do not meet"],
)
def test_no_invariant_is_found_for_broken_paxos(right, wrong):
    text = (ELECTIONS / "flexible_paxos.elect").read_text(encoding="utf-8")
    assert right in text
    assert found_in(text.replace(right, wrong)) is None


def changed(*replacements):
    text = TEXT
    for old, new in replacements:
        assert old in text
        text = text.replace(old, new)
    return check(Source("changed.elect", text))[0]


@pytest.mark.parametrize(("named", "is_own"), [("size(node)", True), ("kept_in", False)])
def test_own_numbers_resolves_let_bindings(named, is_own):
    protocol = changed(("ballot := kept_in + 1", f"let base = {named}\n    ballot := base + v"))
    scope = samples(60)[0].scope
    assert bool([evaluate(one.expression, scope) for one in iter_ownership_lemmas(protocol)]) == is_own


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
def test_search_gives_up_when_numbers_overflow_tables():
    assert found_in(TEXT.replace(" if offered == 0", "").replace("kept_in + 1", "ballot * 100 + 1")) is None


@pytest.mark.usefixtures("without_learned_clauses")
def test_too_few_distinct_values_leave_spec_unproved():
    protocol = changed(("    done:", "    given id: distinct int 1..2\n    done:"))
    (size,) = prove(protocol, ProofOptions((2,), seconds=60.0)).sizes
    assert_refuted(size)


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
def test_search_supports_optional_enum_values():
    was_offered = "forall n in node: n.kept != none implies exists o in node: o.offered == n.kept"
    protocol = changed(
        ("process node:", "type colour = red | blue\nprocess node:"),
        ("int 0..2 = 0", "colour? = none"),
        ("int 1..2", "colour"),
        ("offered == 0", "offered == none"),
        ("check small", f"safety was_offered: {was_offered}\ncheck small"),
    )
    proof = prove(protocol, PATIENT)
    assert proof.proved
    assert "kept_from_v_of_offer" in proof.clauses


@pytest.mark.exhaustive_cases("kept_in + 1-True")
@pytest.mark.parametrize(("sent", "is_safe"), [("kept_in + 1", True), ("kept_in", False)])
def test_search_sees_a_failure_that_sends_a_value_out_of_range(sent, is_safe):
    text = TEXT.replace("kept_in + 1", sent).replace("network:", "message earlier(ballot: nat)\nnetwork:")
    text = text.replace("on stored(", "on offer(b, v) from peer: send earlier(b - 1) to peer\non stored(")
    protocol = check(Source("changed.elect", text + "on earlier(b) from peer: pass\n"))[0]
    assert (make_search(protocol).find_invariant() is not None) == is_safe
    assert not is_safe or prove(protocol, ProofOptions((3,), seconds=120.0)).proved
