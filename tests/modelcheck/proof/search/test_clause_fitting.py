"""Stored clauses are still tried after an edit that some of them do not survive."""

import pytest

from oneleader import api
from oneleader.modelcheck.proof.search.attempts import ProofOptions
from oneleader.modelcheck.proof.search.own_clauses import prove_from_stored
from oneleader.modelcheck.proof.search.stored_invariants import list_stored_invariants
from tests.paths import ROOT

pytestmark = pytest.mark.slow


def list_clause_names(text):
    return {clause.name for _, clauses in list_stored_invariants(api.parse(text)) for clause in clauses}


def test_new_field_of_a_message_keeps_the_stored_proof():
    text = (ROOT / "bench/specs/edits/health.elect").read_text()
    protocol = api.parse(text.replace("safety a_sick_node_never_leads", "# This needs a new clause"))
    assert prove_from_stored(protocol, ProofOptions(sizes=(3,))).proved


def test_only_the_clause_about_a_renamed_message_is_dropped():
    text = api.load("production").source.text
    kept = list_clause_names(text.replace("heartbeat_ack", "alive"))
    assert list_clause_names(text) - kept == {"followers_reached_the_term"}


def test_unrelated_election_gets_no_clauses():
    assert not list_clause_names(api.load("ring").source.text)
