"""Elections that need more than short clauses about one message: they are looked for where those are not enough."""

from functools import cache
from pathlib import Path
from unittest.mock import patch

import pytest

from oneleader.modelcheck.proof.prove import ProofOptions, prove
from oneleader.modelcheck.proof.search import searches
from oneleader.modelcheck.proof.trusted.result import Proof
from oneleader.spec.formatting.show import show
from oneleader.spec.protocol import Protocol
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check
from tests.modelcheck.proof.controls_support import assert_invariant_refuted, assert_refuted, prove_with_first_search

ELECTIONS = Path("bench/specs/ported")
SECONDS = 1800

pytestmark = [pytest.mark.slow, pytest.mark.timeout(SECONDS)]


@cache
def read(name: str) -> Protocol:
    return check(Source(name, (ELECTIONS / f"{name}.elect").read_text(encoding="utf-8")))[0]


@cache
def proof_of(protocol: Protocol) -> Proof:
    """Prove a spec with time limits that a busy machine does not reach."""
    with patch.object(searches, "LONG_CLAUSE_SEARCH_SECONDS", SECONDS):
        return prove(protocol, ProofOptions((3, None), search_seconds=SECONDS))


def prove_on_own_network(protocol: Protocol, size: int) -> Proof:
    """Skip the search on the weakest network, where even the correct lock is unsafe."""
    return prove_with_first_search(protocol, size, lambda search: not search.is_for_any_network)


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
@pytest.mark.parametrize(
    "name",
    [
        "consensus_wo_decide",
        "lockserv",
        "toy_consensus",
        "decentralized_lock",
        "distributed_lock",
        "simple_decentralized_lock",
    ],
)
def test_protocols_needing_longer_clauses_are_proved(name: str) -> None:
    assert proof_of(read(name)).is_part_proved


def test_duplicated_lock_handoff_is_not_proved() -> None:
    """The holder keeps it when it sends it on."""
    text = (ELECTIONS / "decentralized_lock.elect").read_text(encoding="utf-8")
    wrong = check(Source("twice", text.replace("    has_lock := false\n", "", 1)))[0]
    assert_invariant_refuted(wrong, proof_of(read("decentralized_lock")))


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
def test_proof_falls_back_to_reordering_network() -> None:
    text = (ELECTIONS / "ricart_agrawala.elect").read_text(encoding="utf-8")
    in_order = check(Source("in_order", text.replace("network: reordering", "network: reliable")))[0]
    proof = proof_of(in_order)
    assert proof.is_part_proved
    assert proof.network.reordering


def test_lock_on_duplicating_network_is_not_proved() -> None:
    text = (ELECTIONS / "lockserv.elect").read_text(encoding="utf-8")
    doubled = check(Source("doubled", text.replace("network: reordering", "network: reordering, duplication")))[0]
    assert prove_on_own_network(read("lockserv"), 2).proved
    assert_refuted(prove_on_own_network(doubled, 2), "mutex")


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
def test_suzuki_kasami_is_proved_despite_stale_tokens() -> None:
    """Old tokens stay in the network forever."""
    assert proof_of(read("suzuki_kasami")).is_part_proved


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
def test_allocator_is_proved_with_message_uniqueness_clause() -> None:
    proof = proof_of(read("simple_allocator"))
    assert proof.is_part_proved
    assert any(" beside grant(" in clause.text for clause in proof.inferred)


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
def test_lamport_mutex_is_proved_with_fifo_and_definitions() -> None:
    proof = proof_of(read("lamport_mutex"))
    assert proof.is_part_proved
    assert "forall n in node: n.holds implies n.is_first()" in [
        show(one.expression) for one in proof.protocol.properties
    ]


def test_a_mutex_that_does_not_wait_for_all_answers_is_not_proved() -> None:
    text = (ELECTIONS / "lamport_mutex.elect").read_text(encoding="utf-8")
    hasty = check(Source("hasty", text.replace("answered == node and is_first()", "is_first()")))[0]
    assert_refuted(prove_with_first_search(hasty, 2), "mutex")


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
@pytest.mark.parametrize("name", ["raymond", "sharded_kv"])
def test_token_passing_protocols_are_proved(name: str) -> None:
    """Of two messages four processes would have to be spoken of, so it is left open from whom one is, or to whom."""
    assert proof_of(read(name)).is_part_proved
