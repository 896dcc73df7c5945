"""The backward search proves a correct spec from templates, and names the properties of a broken one."""

import pytest

from oneleader.modelcheck.base.run import DEFAULT_RUN, OutOfTimeError
from oneleader.modelcheck.proof.prove import ProofOptions, prove
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check
from tests.modelcheck.proof.invariants.common.backward_search_support import ELECTION, SHORT_TEMPLATES, make_search

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("templates_only")]

VOTES_TWICE = ELECTION.replace("if voted == none", "if true")


def list_unproved(text: str) -> set[str]:
    search = make_search(check(Source("election.elect", text))[0], SHORT_TEMPLATES)
    assert search.find_invariant() is None
    invariant = search.find_partial_invariant()
    return {part for part in invariant.parts if all(part != goal for step, goal in invariant.needs)}


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
def test_backward_search_finds_invariant() -> None:
    protocol = check(Source("election.elect", ELECTION))[0]
    proof = prove(protocol, ProofOptions((3, None)))
    assert proof.proved
    assert proof.inferred


def test_backward_search_does_not_prove_broken_spec() -> None:
    assert "one_leader" in list_unproved(VOTES_TWICE)


def test_backward_search_stops_at_time_limit() -> None:
    with pytest.raises(OutOfTimeError):
        make_search(check(Source("election.elect", ELECTION))[0], run=DEFAULT_RUN.within(0.0)).find_invariant()


def test_lemmas_of_abandoned_property_need_not_hold() -> None:
    text = """
protocol votes

process node:
    voted: bool = false
    votes: set of node = {}
    leads: bool = false

message vote()

network: reordering

input vote_for(n: node) if not voted:
    voted := true
    send vote() to n

on vote() from who:
    votes := votes + {who}
    if quorum(votes):
        leads := true

safety one_leads: forall a, b in node: a.leads and b.leads implies a == b
safety voters_have_voted: forall a in node: forall b in a.votes: b.voted

check small: 2 nodes, channel <= 1
"""
    assert "one_leads" in list_unproved(text)
