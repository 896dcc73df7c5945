"""Obligations as text: names that a spec may choose mean no others, and whatever a solver objects to is no proof."""

import pytest

from oneleader import api
from oneleader.modelcheck.proof.prove import ProofOptions, prove
from oneleader.modelcheck.proof.trusted.encode.alternation import only_denies_quorums
from oneleader.modelcheck.proof.trusted.encode.claims import list_well_formedness_claims
from oneleader.modelcheck.proof.trusted.encode.obligations import build_invariant, build_obligations
from oneleader.modelcheck.proof.trusted.encode.smtlib import Text, format_sexpr, share_subexpressions
from oneleader.modelcheck.proof.trusted.scope import make_untimed_setting
from oneleader.modelcheck.proof.trusted.solvers import ANSWERS, cvc5_answers, z3_answers
from oneleader.modelcheck.proof.trusted.solving.size_problem import render_obligation_files
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check
from tests.modelcheck.proof.controls_support import assert_refuted, assert_refuted_for_any_size, prove_as_written

AWKWARD = """protocol awkward

process number:
    durable counted: nat = 0
    durable known: set of number = {}

faults: crash

message led(x2: nat)

action count if counted == 0 and (exists x1 in number: x1 != self and x1 not in known):
    counted := counted + 1
    known := {x1 in number if x1 == self or x1 in known}
    broadcast led(counted)

on led(x2) from some:
    if x2 > counted:
        counted := x2

invariant below "no number is larger": counted <= 1
invariant late: forall led(x2) from a to b: x2 <= 1

check small: 2 numbers
"""


@pytest.mark.parametrize("size", [1, 2, 3, None])
def test_spec_names_do_not_clash_with_encoding_names(size: int | None) -> None:
    proof = prove(check(Source("awkward.elect", AWKWARD))[0], ProofOptions((size,), search=False))
    assert proof.proved, [(one.file.title, one.answers) for one in proof.sizes[0].answers if not one.shown]


def test_assumptions_get_unique_names() -> None:
    text = """protocol alike
process node:
    x_y: int 0..3 = 0
process node_x:
    y: int 0..1 = 0
action a at node if x_y < 3: x_y := x_y + 1
action b at node_x: y := 1
"""
    protocol = check(Source("alike.elect", text))[0]
    assert prove(protocol, ProofOptions((1,), search=False)).proved
    names = [claim.name for claim in list_well_formedness_claims(make_untimed_setting(protocol, 1))]
    assert len(set(names)) == len(names) == 2


def test_changed_increment_is_not_proved() -> None:
    wrong = AWKWARD.replace("counted + 1", "counted + 2")
    assert_refuted_for_any_size(api.parse(wrong), api.parse(AWKWARD), "below")


def test_both_solvers_answer_each_goal_of_each_file() -> None:
    protocol = check(Source("awkward.elect", AWKWARD))[0]
    setting = make_untimed_setting(protocol, None, protocol.network, protocol.faults)
    for file in render_obligation_files(setting, ("below", "late"), {}):
        answers = ["unsat"] * len(file.goals)
        assert [answer for answer, _ in z3_answers(file.text, 10)] == answers
        assert cvc5_answers(file.text, 10) == answers


@pytest.mark.parametrize("broken", ["(assert what)", "(declare-const a Int)\n(declare-const a Int)", "(nothing)"])
def test_solver_error_is_not_treated_as_answer(broken: str) -> None:
    question = "(push 1)\n(assert false)\n(check-sat)\n(pop 1)\n"
    text = f"(set-logic ALL)\n{broken}\n{question}{question}"
    said = [answer for answer, _ in z3_answers(text, 1)]
    assert len(said) == 1 and said[0] not in ANSWERS
    assert all(answer.startswith("error") for answer in cvc5_answers(text, 1))


@pytest.mark.exhaustive_cases("tokens_are_numbers", "type_of_node_x")
@pytest.mark.parametrize(
    "name", ["minority_cannot_elect", "leaders_are_recorded", "type_of_node_x", "tokens_are_numbers"]
)
def test_reserved_proof_name_is_rejected(name: str) -> None:
    text = f"""protocol named

process node:
    x: nat = 0

action go if x < 2:
    x := x + 1

leader if x == 9 with token x, elected by {{self}}

invariant {name}: x <= 1

check small: 2 nodes, x <= 2
"""
    assert_refuted(prove_as_written(api.parse(text), 2), refusal=f"`{name}`")


def test_shared_subterms_are_written_once() -> None:
    text: Text = "p"
    for _ in range(60):
        text = ["=", text, ["not", text]]
    said = format_sexpr(["assert", share_subexpressions(text)])
    assert len(said) < 100_000
    assert [answer for answer, _ in z3_answers(f"(declare-const p Bool)\n{said}\n(check-sat)\n", 10)] == ["unsat"]


def test_only_denies_quorums_detects_negative_occurrences() -> None:
    spec = AWKWARD + (
        "invariant apart: forall n in number: n.counted == 1 implies not quorum({m in number if m.counted == 0})\n"
        "invariant there: forall n in number: n.counted == 1 implies quorum({m in number if m.counted == 0})\n"
        "invariant either: forall n in number: (n.counted == 1) == quorum({m in number if m.counted == 0})\n"
        "invariant outside: forall n in number: quorum(n.known) implies n.counted == 1\n"
    )
    protocol = check(Source("awkward.elect", spec))[0]
    names = [one.name for one in protocol.properties]
    setting = make_untimed_setting(protocol, None, protocol.network, protocol.faults)
    step = build_obligations(setting, build_invariant(setting, names))[1]
    assert [one.name for one in step.hypotheses if only_denies_quorums(one.formula)] == ["apart", "outside"]
