"""The relational search derives its vocabulary from an election's handlers, and proves elections without hints."""

from dataclasses import replace
from functools import cache
from pathlib import Path

import pytest

from oneleader.modelcheck.proof.invariants.common.atom import make_sample
from oneleader.modelcheck.proof.invariants.relational.data_flow import list_state_conditions
from oneleader.modelcheck.proof.invariants.relational.derived_facts import (
    list_all_fact_types,
    list_collected_messages,
)
from oneleader.modelcheck.proof.invariants.relational.fact import build_tables
from oneleader.modelcheck.proof.invariants.relational.inclusions import find_inclusions
from oneleader.modelcheck.proof.invariants.relational.long_walks import sample_long_walks
from oneleader.modelcheck.proof.prove import ProofOptions, prove
from oneleader.modelcheck.proof.trusted.scope import make_untimed_setting
from oneleader.modelcheck.proof.trusted.solving import size_solver
from oneleader.modelcheck.semantics.evaluate import evaluate
from oneleader.spec.formatting.show import show
from oneleader.spec.protocol import Constant, Quantifier
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check, load
from oneleader.spec.types import BOOL
from tests.modelcheck.proof.invariants.common.backward_search_support import make_search
from tests.paths import ROOT

pytestmark = pytest.mark.slow

SPECS = Path(__file__).with_name("specs")
PATIENT = ProofOptions((3, None), seconds=120.0, search_seconds=3600.0)


@cache
def load_election(name, *replacements):
    text = (ROOT / f"bench/specs/ported/{name}.elect").read_text(encoding="utf-8")
    for old, new in replacements:
        assert old in text
        text = text.replace(old, new)
    return check(Source(name, text))[0]


@cache
def sample_election(name):
    # With three processes, the first vote completes a quorum, so no state has a partial count.
    model = make_untimed_setting(load_election(name), 4).model
    return [make_sample(model, state) for state in sample_long_walks(model, 800)]


def test_collected_messages_are_those_whose_senders_join_a_set():
    assert list_collected_messages(load_election("kraft")) == ["vote_response"]
    assert list_collected_messages(load_election("request_id")) == ["vote", "heartbeat_ack"]


def test_state_conditions_include_the_specs_own_tests_of_sets():
    conditions = {show(item) for item in list_state_conditions(load_election("ceph"), "mon")}
    assert conditions == {"quorum(acked_me)", "acked_me == mon", "self in acked_me", "armed(expire)"}


def test_each_sent_combination_of_flags_is_a_fact_type():
    facts = [fact for fact in list_all_fact_types(load_election("kraft")) if fact.declared_name == "vote_request"]
    assert [[constant.value for _, constant in fact.flags] for fact in facts] == [[], [True], [False]]


def test_flag_that_no_receiver_tests_is_ignored():
    protocol = load_election("etcd_raft", (" and (transfer or lead == none)", ""))
    assert [fact.flags for fact in list_all_fact_types(protocol) if fact.declared_name == "vote_req"] == [()]


@pytest.mark.parametrize(("name", "joined"), [("request_id", [("vote", "request_vote")]), ("kraft", [])])
def test_only_a_reply_that_omits_a_number_is_joined_with_its_request(name, joined):
    facts = list_all_fact_types(load_election(name))
    assert [(fact.declared_name, fact.request.declared_name) for fact in facts if fact.request is not None] == joined


@pytest.mark.parametrize("name", ["kraft", "request_id"])
def test_derived_tables_agree_with_the_reference_semantics(name):
    protocol, samples = load_election(name), sample_election(name)
    tables = build_tables(protocol, samples)
    for fact in list_all_fact_types(protocol):
        exists = fact.quantified(Quantifier.EXISTS, Constant(True, BOOL))
        expected = {at for at, sample in enumerate(samples) if evaluate(exists, sample.scope)}
        assert set(fact.select_rows(tables)[:, 0].tolist()) == expected


def test_inclusions_hold_in_the_samples_and_justify_each_counted_vote():
    protocol, samples = load_election("kraft"), sample_election("kraft")
    inclusions = list(find_inclusions(protocol, build_tables(protocol, samples)))
    assert all(evaluate(item.lemma.expression, sample.scope) for item in inclusions for sample in samples[::10])
    counted = [item for item in inclusions if item.subject.declared_name == "granted" and item.witness.flags]
    by_flags = {tuple(constant.value for _, constant in item.witness.flags): item for item in counted}
    assert "q.state == candidate" in map(show, by_flags[False, True].premises)


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
@pytest.mark.parametrize(
    "name", ["ceph", "kraft", "kudu", "learners", "omnipaxos", "rabbitmq_ra", "request_id", "tarantool", "zen2"]
)
def test_ported_election_is_proved_for_any_size(name):
    assert prove(load_election(name), PATIENT).proved


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
def test_election_that_needs_a_clause_with_four_literals_is_proved():
    resigning = "    granted := {self}\n    broadcast vote_request(epoch, true)\n\nleader"
    harmless_vote = resigning.replace("\n", "\n    send vote_response(epoch, false, true) to self\n", 1)
    assert prove(load_election("kraft", (resigning, harmless_vote)), PATIENT).proved


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
def test_invariant_that_fails_only_at_five_nodes_is_repaired():
    protocol = load(SPECS / "learners_variant.elect")[0]
    assert prove(protocol, replace(PATIENT, sizes=(5,))).proved


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
def test_election_with_a_pair_token_is_proved():
    protocol = load_election("zen2", ("process node:", "process node ordered:"), ("token term", "token (term, self)"))
    proof = prove(protocol, PATIENT)
    assert proof.proved
    assert "tokens_only_rise" in proof.clauses


@pytest.mark.exhaustive_cases(
    "ceph-acked in {none, other}-acked == none or acked >= other",
    "kraft-ok and not pre and state == candidate-ok and state == candidate",
    "request_id-durable request_id-request_id",
)
@pytest.mark.parametrize(
    ("name", "right", "wrong"),
    [
        ("ceph", "acked in {none, other}", "acked == none or acked >= other"),
        ("kraft", "ok and not pre and state == candidate", "ok and state == candidate"),
        ("request_id", "durable request_id", "request_id"),
        ("zen2", "t > term", "t >= term"),
    ],
)
def test_no_invariant_is_found_for_a_broken_election(name, right, wrong):
    protocol = load_election(name, (right, wrong))
    assert make_search(protocol).find_invariant() is None


@pytest.mark.exhaustive_cases("False")
@pytest.mark.parametrize("votes_twice", [False, True])
def test_election_with_logs_is_proved_unless_nodes_vote_twice(votes_twice):
    text = (ROOT / "bench/specs/ported/raft_log.elect").read_text(encoding="utf-8")
    text = text[: text.index("safety leader_completeness")] + text[text.index("reachable ") :]
    if votes_twice:
        text = text.replace("voted_for in {none, candidate} and ", "")
    protocol = check(Source("raft_log.elect", text))[0]
    invariant = make_search(protocol, sizes=(1, 2, 3, 4, 5)).find_invariant()
    assert (invariant is None) == votes_twice


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
def test_chain_of_quorum_lemmas_is_replaced_by_a_single_lemma():
    """In this variant, votes and acknowledgements of heartbeats share a message type."""
    protocol = load(SPECS / "merged_messages.elect")[0]
    proof = prove(protocol, PATIENT)
    assert proof.proved
    assert sum("_has_vote_quorum" in name for name in proof.clauses) == 1


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
def test_whole_hypotheses_are_retried_if_the_brief_attempt_times_out(monkeypatch):
    is_proved_from = size_solver.is_proved_from

    def fail_brief_attempts(ask, *arguments):
        return ask.seconds > size_solver.QUICK_QUERY_SECONDS and is_proved_from(ask, *arguments)

    monkeypatch.setattr(size_solver, "is_proved_from", fail_brief_attempts)
    monkeypatch.setattr(size_solver, "GUIDED_SECONDS", PATIENT.seconds)
    assert prove(load_election("rabbitmq_ra"), replace(PATIENT, sizes=(None,))).proved
