"""The relational search proves elections that record their votes in a map."""

import pytest

from oneleader import api
from oneleader.modelcheck.proof.prove import ProofOptions, prove
from oneleader.modelcheck.proof.search.searches import plan_searches
from tests.modelcheck.proof.controls_support import assert_refuted, prove_with_first_search

pytestmark = pytest.mark.slow

SPEC = """protocol mapped
type reply = pending | granted
process node:
    durable term: nat = 0
    role: follower | candidate | leader = follower
    votes: map from node to {type} = {empty}
message ask(t: nat)
message vote(t: nat)
network: loss, duplication, reordering
action stand:
    term := term + 1
    role := candidate
    {reset}
    votes[self] := {counted}
    broadcast ask(term)
on ask(t) from c if t > term:
    term := t
    role := follower
    send vote(t) to c
on vote(t) from v if t == term and role == candidate:
    votes[v] := {counted}
    if quorum({{n in node if votes[n] == {counted}}}):
        role := leader
leader if role == leader with token term
"""


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
@pytest.mark.parametrize(
    ("entry", "empty", "counted", "reset", "is_safe"),
    [
        ("nat", "0", "term", "pass", True),
        ("bool", "false", "true", "votes := false", True),
        ("reply", "pending", "granted", "votes := pending", True),
        ("bool", "false", "true", "pass", False),
    ],
)
def test_votes_in_a_map(monkeypatch, entry, empty, counted, reset, is_safe):
    monkeypatch.setattr("oneleader.modelcheck.proof.induction.plan_searches", lambda *given: plan_searches(*given)[:1])
    spec = api.parse(SPEC.format(type=entry, empty=empty, counted=counted, reset=reset))
    if is_safe:
        assert prove(spec, ProofOptions((5, None))).proved
    else:
        assert_refuted(prove_with_first_search(spec, 5))
