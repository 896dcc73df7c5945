"""Negative controls: what is wrong is not proved. Each change to a proved spec breaks what it is meant to break."""

from functools import cache

import pytest

from oneleader import api
from oneleader.modelcheck.proof.prove import ProofOptions, prove
from oneleader.modelcheck.proof.trusted.result import Proof
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check
from tests.modelcheck.proof.controls_support import assert_refuted, assert_refuted_for_any_size, prove_as_written
from tests.paths import ROOT

RAFT = (ROOT / "tests" / "modelcheck" / "proof" / "raft_with_invariant.elect").read_text()


@cache
def proof_of(text: str, *sizes: int | None) -> Proof:
    return prove(check(Source("changed.elect", text))[0], ProofOptions(sizes, search=False))


def replaced(old: str, new: str) -> str:
    assert old in RAFT, old
    return RAFT.replace(old, new, 1)


CHANGES = {
    "the vote is forgotten": ("durable voted_for", "voted_for"),
    "the term is forgotten": ("durable term", "term"),
    "a vote in an old term counts": ("if role == candidate and t == term:", "if role == candidate:"),
    "a second vote": (
        "voted_for in {none, candidate}:\n        voted_for := candidate",
        "true:\n        voted_for := candidate",
    ),
    "a vote that is not stored": ("        voted_for := candidate\n", ""),
    "no quorum": ("    if quorum(votes):\n        role := leader", "    if true:\n        role := leader"),
    "votes of an older term are kept": ("    votes := {self}\n", "    votes := votes + {self}\n"),
    "a candidate that does not vote for itself": ("    voted_for := self\n", ""),
    "the term is set back": ("    if t > term:\n        catch_up(t)\n    if t == term", "    catch_up(t)\n    if true"),
    "no new term": ("    term := term + 1\n", ""),
    "a wiped disk": ("faults: restart", "faults: restart, disk loss"),
    "a failing assertion": ("    answered := answered + {follower_of_mine}", "    assert answered == {}"),
}


@pytest.mark.parametrize("change", CHANGES)
def test_mutated_raft_is_not_proved(change: str) -> None:
    assert_refuted(proof_of(replaced(*CHANGES[change]), 3))


def test_handler_obligations_each_fail_for_some_mutant() -> None:
    """No obligation of a handler is one that nothing could fail."""
    broken = set()
    for old, new in CHANGES.values():
        proof = proof_of(replaced(old, new), 3)
        broken |= {
            one.file.title.removeprefix("the invariant is preserved by: ").split("(")[0]
            for size in proof.sizes
            for one in size.answers
            if one.answer == "sat" and one.file.name.startswith("step-0")
        }
    assert {"on request_vote", "on vote", "on timeout election if role != leader", "on heartbeat_ack"} <= broken


HALF = "define quorum(s: set of node): 2 * size(s) >= size(node)\n\n"


def test_half_quorum_is_rejected_with_disjoint_example() -> None:
    text = RAFT.replace("on start:", HALF + "on start:", 1)
    assert_refuted(proof_of(text, 4), refusal="do not intersect: {node1, node2} and {node3, node4}")


def test_half_quorum_is_not_proved_for_any_size() -> None:
    text = RAFT.replace("on start:", HALF + "on start:", 1)
    (any_number,) = proof_of(text, None).sizes
    assert not any_number.proved
    assert [one.answer for one in any_number.answers if one.file.name == "quorums-of-node-intersect"] == ["sat"]


def test_non_monotonic_quorum_is_not_proved() -> None:
    text = RAFT.replace("on start:", "define quorum(s: set of node): size(s) == 2\n\non start:", 1)
    assert_refuted(proof_of(text, 3), refusal="non-monotonic quorum")


EMPTY = """protocol empty

process node:
    x: bool = false

define quorum(s: set of node): DEFINITION

action a: x := true

safety all_are_a_quorum: (forall n in node: n.x) implies quorum({n in node if n.x})
"""


@pytest.mark.parametrize("definition", ["false", "size(s) >= 2 and 2 * size(s) > size(node)", "size(s) > size(node)"])
def test_quorum_existence_is_not_assumed(definition: str) -> None:
    """No sort of a solver's is empty; but of these quorums there are none, of the second among one node."""
    for size in proof_of(EMPTY.replace("DEFINITION", definition), 1, None).sizes:
        assert_refuted(size)
        if size.size is None:
            assert [one.answer for one in size.answers if one.file.name == "quorums-of-node-exist"] == ["sat"]


COUNTDOWN = """protocol countdown

process node:
    x: nat = 3

action a if x > 2: x := {}

safety s: x >= 3
"""


@pytest.mark.exhaustive_cases("x - 1")
@pytest.mark.parametrize("expression", ["x + -1", "x + (1 - 2)", "x - 1", "-1 + x", "x * 0"])
def test_counting_down_is_not_proved_for_any_number(expression: str) -> None:
    broken = api.parse(COUNTDOWN.format(expression))
    if expression == "x * 0":
        assert_refuted(prove_as_written(broken, 2), "s")
        assert_refuted(prove_as_written(broken, None), refusal="not covered")
    else:
        assert_refuted_for_any_size(broken, api.parse(broken.source.text.replace("x > 2", "x > 3")), "s")


@pytest.mark.parametrize(("claim", "is_true"), [("x >= -1", True), ("x + 1 > -3", True), ("x - 9 >= -1", False)])
def test_comparison_with_a_negative_number_is_decided_for_any_number(claim: str, is_true: bool) -> None:
    text = COUNTDOWN.format("x + 1").replace("x >= 3", claim)
    if is_true:
        assert prove_as_written(api.parse(text), None).proved
    else:
        assert_refuted_for_any_size(api.parse(text), api.parse(text.replace("x - 9", "x - 4")))


@pytest.mark.parametrize(("guard", "is_true"), [("skips > 0", True), ("skips < 3", False)])
def test_countdown_on_a_small_range_is_proved_for_any_number_only_with_its_guard(guard: str, is_true: bool) -> None:
    text = f"protocol p\nprocess node:\n    skips: int 0..3 = 2\naction skip if {guard}: skips := skips - 1\n"
    text += "safety falls: skips <= 2\n"
    if is_true:
        assert prove_as_written(api.parse(text), None).proved
    else:
        assert_refuted_for_any_size(api.parse(text), api.parse(text.replace(guard, "skips > 0")))


BELOW = """protocol below

process node:
    level: int -1..1 = -1
    done: bool = false

procedure finish(at: PARAMETER):
    done := true

action go if not done: finish(level)
"""


@pytest.mark.exhaustive_cases("int 0..2")
@pytest.mark.parametrize("parameter", ["int 0..2", "nat"])
def test_negative_procedure_argument_is_not_proved(parameter: str) -> None:
    text = BELOW.replace("PARAMETER", parameter)
    assert_refuted_for_any_size(api.parse(text), api.parse(text.replace("if not done", "if level >= 0")), "failure")


def test_false_step_property_is_not_proved() -> None:
    text = RAFT.replace("next(term) >= term", "next(term) <= term")
    assert_refuted(proof_of(text, 3), "term_never_decreases")
