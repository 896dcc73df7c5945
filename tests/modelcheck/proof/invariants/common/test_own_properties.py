"""A property about the leader that a node remembers is derived from the uniqueness of leaders, not from quorums."""

import pytest

from oneleader import api
from oneleader.modelcheck.proof.prove import ProofOptions, prove

pytestmark = pytest.mark.slow

REMEMBERED_LEADER = """protocol remembered
process node:
    term: nat = 0
    role: follower | candidate | leader = follower
    votes: set of node = {}
    leader_id: node? = none
message request(term: nat)
message vote(term: nat)
message heartbeat(term: nat)
procedure enter(t: nat):
    term := t
    role := follower
    leader_id := none
action stand:
    enter(term + 1)
    role := candidate
    votes := {self}
    broadcast request(term)
on request(t) from c if t > term:
    enter(t)
    send vote(t) to c
on vote(t) from v if role == candidate and t == term:
    votes := votes + {v}
    if quorum(votes):
        role := leader
        leader_id := self
        broadcast heartbeat(term)
on heartbeat(t) from sender if t >= term:
    enter(t)
    leader_id := sender
leader if role == leader with token term
safety followers_agree: forall a, b in node:
    a.term == b.term and a.leader_id != none and b.leader_id != none implies a.leader_id == b.leader_id
"""


@pytest.fixture(scope="module")
def proof():
    return prove(api.parse(REMEMBERED_LEADER), ProofOptions((None,), search_seconds=3600.0))


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
def test_property_about_remembered_leaders_needs_no_quorum_clause(proof):
    assert proof.proved
    used = proof.sizes[0].uses["implied-followers_agree"]["followers_agree"]
    assert "leader_unique" in used
    assert not [name for name in used if "quorum" in name]


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
def test_property_stays_implied_when_the_clauses_are_read_back(proof):
    again = prove(proof.protocol, ProofOptions((4, None), search=False))
    assert again.proved
    assert "followers_agree" not in again.clauses
