"""What holds on the worst of networks holds on all, and is easier to prove there."""

from dataclasses import replace

import pytest

from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.proof.prove import ProofOptions, prove
from oneleader.modelcheck.proof.search.recovery.extend import add_recovery
from oneleader.modelcheck.proof.trusted.networks import WEAKEST_NETWORK, holds_on_any_network
from oneleader.modelcheck.proof.trusted.result import Proof
from oneleader.modelcheck.proof.trusted.scope import resolve_assumptions
from oneleader.modelcheck.render.proof.as_text import describe_proof
from oneleader.spec.protocol import Protocol
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check
from tests.modelcheck.proof.controls_support import assert_refuted, prove_with_first_search

pytestmark = pytest.mark.slow

# A voter may have forgotten its vote in a later term, and the votes are no longer in flight. On this network,
# nothing says any more why there is one leader.
ELECTION = """protocol election

process node:
    durable term: nat = 0
    durable voted_for: node? = none
    role: follower | candidate | leader = follower
    votes: set of node = {}

message request_vote(term: nat)
message vote(term: nat)

network: reliable
faults: restart

action stand if role != leader:
    term := term + 1
    role := candidate
    voted_for := self
    votes := {self}
    broadcast request_vote(term)

on request_vote(t) from candidate if t >= term:
    if t > term:
        term := t
        voted_for := none
        role := follower
    if voted_for in {none, candidate}:
        voted_for := candidate
        send vote(t) to candidate

on vote(t) from voter if role == candidate and t == term:
    votes := votes + {voter}
    if quorum(votes):
        role := leader

leader if role == leader with token term
check small: 3 nodes, term <= 1
"""
SPEAKS_OF_MESSAGES = "\nsafety none_is_late: forall vote(t) from n to o: t <= n.term\n"


def read(text: str) -> Protocol:
    return check(Source("election.elect", text))[0]


def proved(text: str) -> Proof:
    return prove(read(text), ProofOptions((3, None), seconds=5))


def test_message_property_makes_proof_network_specific() -> None:
    sanity_check = "\nreachable someone_votes: exists vote(t) from n to o: true\n"
    for text, holds in ((ELECTION, True), (ELECTION + sanity_check, True), (ELECTION + SPEAKS_OF_MESSAGES, False)):
        protocol = read(text)
        assert holds_on_any_network(protocol, resolve_assumptions(protocol)) == holds


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
def test_election_is_proved_on_worst_case_network() -> None:
    proof = proved(ELECTION)
    assert proof.proved
    assert proof.network == WEAKEST_NETWORK


def test_broken_election_is_unproved_and_keeps_its_own_network() -> None:
    """A vote is forgotten by a restart here, so that a second one may be given."""
    proof = prove_with_first_search(read(ELECTION.replace("durable voted_for", "voted_for")), 3)
    assert_refuted(proof)
    assert proof.network == replace(WEAKEST_NETWORK, loss=False, duplication=False, reordering=False)


@pytest.mark.exhaustive_cases("size(s) == size(node) - 1")
@pytest.mark.parametrize("size", ["size(s) == 2", "size(s) == size(node) - 1"])
def test_unsupported_quorums_are_rejected_before_search(size: str) -> None:
    text = ELECTION.replace("\naction stand", f"\ndefine quorum(s: set of node): {size}\n\naction stand")
    told: list[str] = []
    proof = prove(read(text), ProofOptions((4, None), seconds=0.2), RunContext(report=told.append))
    assert_refuted(proof.sizes[1])
    assert not any("searching for" in line for line in told)


@pytest.mark.parametrize(("network", "is_limited"), [("reliable", True), ("reordering", False)])
def test_recovery_on_a_worse_network_is_not_claimed_for_ordered_messages(network: str, is_limited: bool) -> None:
    text = f"""protocol overtaking
process node:
    is_done: bool = false
message start_over()
message finish()
network: {network}
on start: send start_over() to self
action ask: send finish() to self
on start_over() from sender: wait
on finish() from sender: is_done := true
recovers finishes: exists n in node: n.is_done
"""
    options = ProofOptions((2,), WEAKEST_NETWORK, search=False)
    proof = add_recovery(prove(read(text), options), options)
    assert [recovery.goal for recovery in proof.recovery] == ["finishes"]
    output = " ".join(" ".join(describe_proof(proof, None, 0.0, ())).split())
    assert "includes the spec's network" in output
    assert ("not for recovery" in output) is is_limited
