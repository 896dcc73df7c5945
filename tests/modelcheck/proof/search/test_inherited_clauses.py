"""The clauses of a built-in spec that are added to the user's own."""

import pytest

from oneleader import api
from oneleader.modelcheck.base.run import DEFAULT_RUN
from oneleader.modelcheck.proof.prove import ProofOptions
from oneleader.modelcheck.proof.search.inherited_clauses import find_inherited_clauses
from tests.paths import ROOT

pytestmark = pytest.mark.slow

SPEC, INVARIANT = ((ROOT / f"spec/protocols/production.{suffix}").read_text() for suffix in ("elect", "invariant"))
OWN = "\ninvariant leaders_have_a_term: role in {candidate, leader} implies term > 0\n"


def list_inherited(text):
    return {clause.name for clause in find_inherited_clauses(api.parse(text), ProofOptions(), DEFAULT_RUN)}


def test_complete_invariant_inherits_nothing():
    assert list_inherited(f"{SPEC}\n{INVARIANT}") == set()


def test_clause_that_the_edit_breaks_is_not_inherited():
    edited = SPEC.replace("on start:\n", "on start:\n    send heartbeat_ack(term + 1) to self\n")
    assert list_inherited(SPEC + OWN) - list_inherited(edited + OWN) == {"followers_reached_the_term"}


def test_own_clause_with_the_name_of_an_inherited_one_does_not_replace_it():
    assert "one_vote_per_term_2" in list_inherited(SPEC + OWN.replace("leaders_have_a_term", "one_vote_per_term"))
