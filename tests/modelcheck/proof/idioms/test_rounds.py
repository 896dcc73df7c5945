"""Elections with request identifiers and numbered rounds are proved without hints, unless they are broken."""

from functools import cache
from pathlib import Path

import pytest

from oneleader import api
from oneleader.modelcheck.proof.invariants.relational.derived_facts import list_request_joins
from oneleader.modelcheck.proof.invariants.relational.round_lemmas import list_rounds
from oneleader.modelcheck.proof.prove import ProofOptions, prove
from oneleader.modelcheck.proof.trusted.encode.obligations import AT_GOAL_SUFFIX
from oneleader.modelcheck.proof.trusted.scope import make_untimed_setting
from oneleader.modelcheck.proof.trusted.solving.discharge import choose_hypotheses
from oneleader.modelcheck.proof.trusted.solving.size_problem import SizeProblem
from oneleader.spec.formatting.show import show
from tests.modelcheck.proof.controls_support import (
    assert_invariant_refuted,
    assert_rewriting_refuted,
)
from tests.paths import ROOT

pytestmark = pytest.mark.slow

PATIENT = ProofOptions((3, None), seconds=120.0, search_seconds=3600.0)
BROKEN = {
    "acceptors": (" and a == attempt", ""),
    "appointment": (" and c == call", ""),
    "campaign_nonce": ("            nonce := nonce + 1\n", ""),
    "confirmed_flags": ("r >= read_round", "r + 1 >= read_round"),
    "counted_replies": ("durable request_id", "request_id"),
    "deferred_reply": (" and id == request_id", ""),
    "failover_monitor": ("    target := d\n    failover := inactive\n", "    target := d\n"),
    "generic_rpc": (" and call_term[peer] == term", ""),
    "incarnation": (" and b == boots", ""),
    "logcabin": ("epoch\n        if read", "current_epoch\n        if read"),
    "missing_votes": (" and id == request_id", ""),
    "optional_call": ("durable next_id", "next_id"),
    "optional_map": ("    answers := none\n", ""),
    "prepare_accept": ("r == round and owner == p", "r == round"),
    "query_index": ("read_at := sequence + 1", "read_at := sequence"),
    "riak_ensemble": (" and request == request_id", ""),
    "rpc_table": ("durable last_id", "last_id"),
    "sofa_jraft": (" and voted_id == none", ""),
    "two_phases": ("proposing and r == round", "proposing"),
    "volatile_id": ("(pre or voted_for in {none, peer})", "(pre or role != leader)"),
    "vote_terms": ("granted_in[n] == term", "granted_in[n] + 1 >= term"),
}
"""For each spec, an edit that makes it unsafe."""


def load(name, *edits):
    paths = (folder / f"{name}.elect" for folder in (Path(__file__).with_name("rounds"), ROOT / "bench/specs/ported"))
    text = next(filter(Path.exists, paths)).read_text(encoding="utf-8")
    for old, new in edits:
        assert text.count(old) == 1
        text = text.replace(old, new)
    return api.parse(text)


@cache
def prove_correct(name):
    return prove(load(name), PATIENT)


def describe_flags(fact):
    return [(show(fact.columns[at]), value.value) for at, value in fact.flags]


@pytest.mark.parametrize(
    ("name", "requests"),
    [("riak_ensemble", ["prepare_epoch", "new_epoch"]), ("deferred_reply", ["request_vote"]), ("vote_terms", [])],
)
def test_reply_is_joined_with_each_request_that_it_may_answer(name, requests):
    assert [fact.request.declared_name for fact in list_request_joins(load(name))] == requests


def test_counted_reply_is_joined_with_each_role_of_its_request():
    joins = list_request_joins(load("campaign_nonce"))
    assert [describe_flags(fact) + describe_flags(fact.request) for fact in joins] == [
        [("granted", True), ("dry_run", True)],
        [("granted", True), ("dry_run", False)],
    ]


@pytest.mark.parametrize(("name", "reply"), [("logcabin", "append_reply"), ("confirmed_flags", "appended")])
def test_round_is_recognized_without_a_test_for_equality(name, reply):
    assert [found for found, _ in list_rounds(load(name))] == [reply]


def test_quorum_clause_is_assumed_once_in_its_own_proof():
    clause = "invariant reached: forall n led with t: quorum({v in node if v.term >= t})\n"
    protocol = api.parse(load("vote_terms").source.text + clause)
    problem = SizeProblem(None, make_untimed_setting(protocol, None), ("reached",))
    (step,) = (item for item in problem.obligations if "take_office" in item.title)
    uses = choose_hypotheses(problem, {})[step.name]
    assert "reached" + AT_GOAL_SUFFIX in uses["reached"]
    assert problem.text(step, uses, ["reached"]).count("(led some/1 some/2)") == 1


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
@pytest.mark.parametrize("name", BROKEN)
def test_election_is_proved_without_hints(name):
    assert prove_correct(name).proved


@pytest.mark.gate_cases("failover_monitor")
@pytest.mark.parametrize("name", BROKEN)
def test_broken_election_is_not_proved(name):
    broken, proof = load(name, BROKEN[name]), prove_correct(name)
    if proof.counters is None:
        assert_invariant_refuted(broken, proof)
    else:  # The invariant is about a rewritten spec.
        assert_rewriting_refuted(broken, 3)
