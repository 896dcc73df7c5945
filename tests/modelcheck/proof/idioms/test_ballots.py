"""Ballots that are computed from the order of nodes: unique where they are, and not proved to be where they are not."""

from pathlib import Path

import pytest

from oneleader.modelcheck.proof.prove import ProofOptions, prove
from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.result import Proof
from oneleader.modelcheck.proof.trusted.solvers import z3_answer
from oneleader.modelcheck.semantics.properties import LEADER_HOLDS_QUORUM, ONE_LEADER_PER_TOKEN
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check
from tests.modelcheck.proof.questions import instance_of, questions

pytestmark = pytest.mark.slow

PAXOS = Path(__file__).with_name("paxos_with_invariant.elect").read_text(encoding="utf-8")
OWNED = Path(__file__).with_name("owned_ballots.elect").read_text(encoding="utf-8")
"""The same with a ballot that is a number and a process, which messages carry."""

TAKEN = """protocol taken

process node ordered:
    ballot: nat = 0
    leads: bool = false

define rank(): size({m in node if m < self})

input take(round: int 1..2, other: node) if not leads:
    ballot := round * size(node) + rank()
    leads := true

leader if leads with token ballot

invariant of_its_own: forall n led with t: n.leads and t == n.ballot
invariant computed: leads implies ballot == size(node) + rank() or ballot == 2 * size(node) + rank()
"""
"""Whoever takes a ballot leads with it at once, so that all rests on the numbers."""


def proof_of(text: str, *sizes: int | None) -> Proof:
    return prove(check(Source("ballots.elect", text))[0], ProofOptions(sizes, search=False, seconds=60.0))


def refuted(text: str, goal: str, size: int | None = None) -> bool:
    """Whether a goal is false; one for any number of processes, for two of them."""
    asked = questions(check(Source("ballots.elect", text))[0], size)
    texts = [asked.text(key) for key in asked.asked if key[1] == goal]
    return any(z3_answer(instance_of(one, 2) if size is None else one, 20.0) == "sat" for one in texts)


def test_phase_1_of_paxos_is_proved_for_any_number() -> None:
    assert proof_of(PAXOS, None).proved


def test_round_and_owner_ballots_are_proved_for_any_size() -> None:
    assert proof_of(OWNED, None).proved


@pytest.mark.parametrize(
    ("old", "new", "goal"),
    [
        ("durable promised", "promised", "counted_has_promised"),
        ("if b > promised", "if true", "promise_is_kept"),
        ("tried := promised.round + 1", "tried := promised.round", "prepared_by_its_owner"),
        ("token (tried, self)", "token tried", ONE_LEADER_PER_TOKEN),
        ("durable tried", "tried", "led_before"),
        ("leader if quorum(promises)", "leader if promises != {}", LEADER_HOLDS_QUORUM),
    ],
)
def test_broken_owned_ballots_are_refuted(old: str, new: str, goal: str) -> None:
    assert old in OWNED
    assert refuted(OWNED.replace(old, new, 1), goal, 3)


BROKEN = {
    "durable promised": ("promised", "promise_is_kept"),
    "if b > promised": ("if true", "promised_is_later"),
    "if b == ballot": ("if true", "led_with_own"),
    "if quorum(promises)": ("if true", "leads_with_a_quorum"),
    "if round * size(node) + rank() > promised": ("if true", "newest"),
}


@pytest.mark.parametrize("old", BROKEN)
def test_broken_paxos_is_refuted(old: str) -> None:
    new, goal = BROKEN[old]
    assert old in PAXOS
    assert refuted(PAXOS.replace(old, new, 1), goal)


@pytest.mark.parametrize(
    "computed",
    [
        "round * size(node) + rank()",
        "rank() + size(node) * round",
        "(round + 1) * size(node) + rank()",
        "size(node) + round * size(node) + rank() + 1",
        "round * size(node) + size({m in node if m <= self})",
    ],
)
def test_computed_ballots_are_proved_unique(computed: str) -> None:
    assert proof_of(with_ballots(computed), 3, None).proved


@pytest.mark.parametrize(
    "computed",
    [
        "round * size(node)",
        "size(node) + 3",
        "round * size(node) + size({m in node if m < other})",
        "(if other < self then size(node) + rank() else size(node) + size({m in node if m <= self}))",
    ],
)
def test_colliding_ballots_are_refuted_for_any_size(computed: str) -> None:
    assert refuted(with_ballots(computed), ONE_LEADER_PER_TOKEN)


@pytest.mark.parametrize("computed", ["round * size(node)", "round + rank()", "round * (size(node) - 1) + rank()"])
def test_colliding_ballots_are_refuted_at_fixed_size(computed: str) -> None:
    assert refuted(with_ballots(computed), ONE_LEADER_PER_TOKEN, 4)


@pytest.mark.parametrize(
    "computed",
    [
        "round + rank()",
        "round * (size(node) - 1) + rank()",
        "round * size(node) + rank() * 2",
        "round * size(node) + min(rank(), 1)",
        "round * size(node) + size({m in node if m > self and m < other})",
    ],
)
def test_unsupported_ballot_arithmetic_is_rejected(computed: str) -> None:
    with pytest.raises(UnprovableError):
        questions(check(Source("ballots.elect", with_ballots(computed)))[0], None)


def with_ballots(computed: str) -> str:
    """The spec with other ballots, and what the invariant says of them with each round."""
    rounds = " or ".join(
        f"exists other in node: ballot == {computed.replace('round', str(round_))}" for round_ in (1, 2)
    )
    text = TAKEN.replace("ballot := round * size(node) + rank()", f"ballot := {computed}")
    begin = text.index("invariant computed")
    return f"{text[:begin]}invariant computed: leads implies ({rounds.replace(' or ', ') or (')})\n"
