"""The search backwards from the properties: it proves what the one over all candidates proves, and nothing that is
wrong."""

import pytest

from oneleader.modelcheck.proof.inference import search
from oneleader.modelcheck.proof.inference.deadline import DeadlineExceededError, deadline_after
from oneleader.modelcheck.proof.inference.search import ALL_SIZES, InferenceResult, infer
from oneleader.modelcheck.proof.prove import ProofOptions, prove
from oneleader.modelcheck.proof.scope import find_singleton_kinds, make_untimed_setting
from oneleader.spec.source import Source
from oneleader.spec.typecheck import check
from tests.modelcheck.proof.inference.backward_search_support import ELECTION

pytestmark = pytest.mark.usefixtures("houdini_for_elections")

VOTES_TWICE = ELECTION.replace("if voted == none", "if true")


@pytest.fixture(autouse=True)
def _always_backwards(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(search, "MAX_HOUDINI_CANDIDATES", 0)
    monkeypatch.setattr(search, "SHORT_CANDIDATE_COUNT", 5)


def found_for(text: str, seconds: float = 1e9) -> InferenceResult:
    protocol = check(Source("election.elect", text))[0]
    settings = {size: make_untimed_setting(protocol, size) for size in ALL_SIZES}
    return infer(settings, find_singleton_kinds(protocol), 0, lambda _: None, until=deadline_after(seconds))


@pytest.mark.slow
def test_backward_search_finds_invariant() -> None:
    protocol = check(Source("election.elect", ELECTION))[0]
    proof = prove(protocol, ProofOptions((3, None)), lambda _: None)
    assert proof.proved
    assert proof.found


@pytest.mark.slow
def test_backward_search_does_not_prove_broken_spec() -> None:
    assert "one_leader" in found_for(VOTES_TWICE).unproved


def test_backward_search_stops_at_time_limit() -> None:
    with pytest.raises(DeadlineExceededError):
        found_for(ELECTION, 0.0)


def test_lemmas_of_abandoned_property_need_not_hold(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(search, "SHORT_CANDIDATE_COUNT", 0)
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
    assert "one_leads" in found_for(text).unproved
