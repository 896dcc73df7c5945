"""The order of the invariant searches, and what happens when a spec exceeds their limits."""

from dataclasses import replace

import pytest

from oneleader import api
from oneleader.modelcheck.decide.explanations import explain_failed_proof
from oneleader.modelcheck.proof.explain import counterexamples
from oneleader.modelcheck.proof.prove import ProofOptions, prove
from oneleader.modelcheck.proof.search import searches
from oneleader.modelcheck.proof.search.attempts import make_unattempted_proof
from oneleader.modelcheck.proof.search.searches import SearchKind, plan_searches
from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.networks import WEAKEST_NETWORK
from oneleader.modelcheck.proof.trusted.scope import resolve_assumptions
from tests.paths import ROOT

ELECTIONS = ROOT / "bench/specs/ported"
MANY_NUMBERS = """protocol many
process node:
    a: nat = 0
    b: nat = 0
    c: nat = 0
    d: nat = 0
    e: nat = 0
action count: a := a + 1
action copy_a: b := a
action copy_b: c := b
action copy_c: d := c
action copy_d: e := d
safety lags: e <= a
"""
MANY_FLAGS = """protocol flags
process node:
    seen: bool = false
message note(a: bool, b: bool, c: bool)
action tell: broadcast note(false, false, false)
on note(a, b, c) from peer if a and b and c: seen := true
safety never_seen: not seen
"""


def plan(protocol):
    return plan_searches(protocol, resolve_assumptions(protocol))


def test_election_on_a_reliable_network_starts_with_the_relational_search_on_the_weakest():
    first, *others = plan(api.load(ELECTIONS / "crdb_raft_leader.elect"))
    assert first.kind is SearchKind.FRAMES
    assert first.assumptions.network == WEAKEST_NETWORK
    assert all(search.kind is not SearchKind.FRAMES for search in others)


def test_ring_gets_the_relational_search_between_short_and_long_clauses():
    assert [search.kind for search in plan(api.load(ELECTIONS / "ring_ids.elect"))] == [
        SearchKind.SHORT_TEMPLATES,
        SearchKind.SHORT_TEMPLATES,
        SearchKind.SHORT_TEMPLATES,
        SearchKind.FRAMES,
        SearchKind.LONG_TEMPLATES,
        SearchKind.LONG_TEMPLATES,
    ]


def test_relational_search_is_skipped_if_the_network_cannot_be_weakened():
    text = (ELECTIONS / "crdb_raft_leader.elect").read_text(encoding="utf-8")
    text += "\nmessage note()\non note() from peer: pass\nsafety no_note: forall note() from a to b: false\n"
    protocol = api.parse(text)
    assert all(search.kind is not SearchKind.FRAMES for search in plan(protocol))
    assert all(search.assumptions == resolve_assumptions(protocol) for search in plan(protocol))


def test_timed_spec_that_mentions_messages_is_proved_on_its_own_network():
    protocol = api.load("lease")
    assert [search.is_for_any_network for search in plan(protocol) if search.kind is SearchKind.FRAMES] == [True]
    assert all(search.assumptions == resolve_assumptions(protocol) for search in plan(protocol))


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
@pytest.mark.parametrize("text", [MANY_NUMBERS, MANY_FLAGS], ids=["many atoms", "many patterns"])
def test_templates_cover_the_whole_of_a_wide_spec(text, monkeypatch):
    monkeypatch.setattr(searches, "FrameClauses", None)
    proof = prove(api.parse(text), ProofOptions((3,)))
    assert proof.proved
    assert not proof.search_limits


@pytest.mark.usefixtures("without_learned_clauses")
def test_report_names_the_limit_if_no_search_succeeds(monkeypatch):
    def refuse(*_):
        raise UnprovableError("this many variables")

    monkeypatch.setattr(searches, "InvariantSearch", refuse)
    proof = prove(api.parse(MANY_NUMBERS), ProofOptions((3,)))
    assert not proof.proved
    report = " ".join(api.ProofResult(proof, None, 0.0, ()).to_text().lower().split())
    assert proof.search_limits
    assert all(limit in report for limit in proof.search_limits)


def test_violation_on_a_weaker_network_does_not_refute_the_spec():
    """The lock server is safe only because its network never duplicates a message."""
    protocol, options = api.load(ELECTIONS / "lockserv.elect"), ProofOptions((2,))
    proof = replace(make_unattempted_proof(protocol, options), network=WEAKEST_NETWORK)
    assert counterexamples.explore_checks(proof, 600.0).is_real
    assert explain_failed_proof(proof, options) is None
