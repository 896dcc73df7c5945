"""Leases, rounds of confirmation and leadership transfer are proved without hints, unless they are broken."""

from dataclasses import replace
from functools import cache
from pathlib import Path

import pytest

from oneleader import api
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.proof import induction
from oneleader.modelcheck.proof.explain import counterexamples
from oneleader.modelcheck.proof.explain.lease_advice import (
    WATCHED_LEASE,
    describe_lease_templates,
    format_lease_templates,
    iter_clock_advice,
)
from oneleader.modelcheck.proof.invariants.common.search import InvariantSearch
from oneleader.modelcheck.proof.invariants.relational.derived_facts import list_all_fact_types
from oneleader.modelcheck.proof.invariants.relational.frame_clauses import FrameClauses
from oneleader.modelcheck.proof.invariants.relational.frames import build_frames
from oneleader.modelcheck.proof.invariants.relational.lease_backers import add_backers
from oneleader.modelcheck.proof.invariants.relational.lease_timers import list_timer_pairs
from oneleader.modelcheck.proof.invariants.relational.lease_transfer import list_transfer_messages
from oneleader.modelcheck.proof.invariants.relational.round_lemmas import list_rounds
from oneleader.modelcheck.proof.prove import ProofOptions, prove
from oneleader.modelcheck.proof.search.attempts import make_setting, make_unattempted_proof
from oneleader.modelcheck.proof.search.searches import SearchKind, make_search_settings, plan_searches
from oneleader.modelcheck.proof.trusted.clauses import format_clauses
from oneleader.modelcheck.proof.trusted.encode.message_ages import list_timed_messages
from oneleader.modelcheck.proof.trusted.networks import WEAKEST_NETWORK
from oneleader.modelcheck.proof.trusted.scope import resolve_assumptions
from oneleader.modelcheck.proof.trusted.solving.size_problem import SizeProof
from oneleader.spec.formatting.show import show
from oneleader.spec.protocol import FaultKind
from tests.modelcheck.proof.controls_support import (
    assert_invariant_refuted,
    assert_refuted,
    assert_refuted_for_any_size,
    assert_rewriting_refuted,
    prove_as_written,
    prove_with_first_search,
)
from tests.paths import ROOT

pytestmark = pytest.mark.slow

SHAPES = Path(__file__).with_name("shapes")
PATIENT = ProofOptions((3, None), seconds=120.0, search_seconds=3600.0)
BROKEN = {
    "paxos_lease": ("theirs: 2 s", "theirs: 1 s"),
    "quorum_lease": ("bound: bool = true", "bound: bool = false"),
    "late_lease": ("expiry: 7 s", "expiry: 6 s"),
    "lock_server": ("ready: bool = false", "ready: bool = true"),
    "fenced_lock": (" and s >= latest", ""),
    "read_lease": ("on start:\n    promised := true", "on start:\n    promised := false"),
    "renewed_lease": ("reset lease since probe", "reset lease"),
    "follower_lease": ("t < term or loyal or state", "t < term or state"),
    "watched_record": ("reset safe since sent", "reset safe"),
    "lease_transfer": ("    transferring := true\n    drop_lease()\n", "    transferring := true\n"),
    "stepped_down": ("    step_down(term)\n", ""),
    "session_lock": (" if s == last_session:", ":"),
    "leased_keys": ("client to 3 s", "client to 2 s"),
    "observed_lease": ("observed: 6 s", "observed: 4 s"),
    "counted_redlock": (" and stored == v", ""),
    "delayed_lease": ("delay 1 s", "delay 2 s"),
    "waited_lease": ("old_lease: 4 s", "old_lease: 3 s"),
    "sql_lease": ("    if owner == w:\n        reset expires_at", "        reset expires_at"),
    "vote_lease": (" and granted_epoch <= e:", ":"),
    "ack_counter": ("if not heard and role", "if role"),
    "grace_lock": ("lock_delay: 3 s", "lock_delay: 2 s"),
    "read_index": ("context > 0:\n    context := context + 1\n", "context > 0:\n"),
    "transfer": ("(forced or known == none) and (", "forced or known == none and ("),
}
"""For each spec, an edit that makes it unsafe."""
STARTUP_TIMER = (
    ("expiry: 12 s\n", "expiry: 12 s\n    timer startup: 12 s\n"),
    ("none\n    ready := true\n", "none\n"),
    ("server:\n    reset expiry\n", "server:\n    reset startup\n\non timeout startup:\n    ready := true\n"),
)
"""The edits that give `lock_server` a separate timer for its wait after a start."""


def load(name, *edits):
    text = (SHAPES / f"{name}.elect").read_text(encoding="utf-8")
    for old, new in edits:
        assert text.count(old) == 1
        text = text.replace(old, new)
    return api.parse(text)


@cache
def prove_correct(name):
    return prove(load(name), PATIENT)


def add_clocks(protocol, *without):
    return make_setting(protocol, 3, replace(resolve_assumptions(protocol), without=frozenset(without))).protocol


def list_pairs(protocol, *without):
    pairs = list_timer_pairs(add_clocks(protocol, *without))
    return {(pair.promise.timer, pair.lease.timer): pair.offsets for pair in pairs}


def test_promise_is_paired_with_each_shorter_deadline():
    pairs = list_pairs(load("late_lease"))
    assert set(pairs) == {("expiry", "patience"), ("expiry", "lease"), ("expiry", "shutdown")}
    assert 2 in pairs["expiry", "lease"], "the lease may start a whole `patience` after the grant"
    assert max(pairs["expiry", "shutdown"]) == 5


def test_grace_period_extends_a_promise_that_is_too_short():
    pairs = list_pairs(load("grace_lock"))
    assert max(pairs["ttl", "session"]) == 2
    assert max(pairs["lock_delay", "session"]) == -2


def test_timers_of_equal_duration_are_not_a_pair():
    assert not list_pairs(load("paxos_lease", BROKEN["paxos_lease"]))


def test_clocks_of_a_process_that_may_pause_are_not_compared():
    assert not list_pairs(load("lock_server"))
    assert set(list_pairs(load("lock_server"), FaultKind.PAUSE)) == {("expiry", "asked"), ("expiry", "deadline")}


def test_lease_for_each_client_is_proved_without_hints():
    protocol = load("leased_keys")
    assert list_pairs(protocol) == {("lease", "patience"): (0, 1), ("lease", "deadline"): (0,)}
    assert prove_with_first_search(protocol, 2).proved


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
def test_session_queue_is_proved_without_its_stored_invariant():
    text = api.load("session_queue").source.text.replace("protocol session_queue", "protocol queue")
    for message in ("ping(", "place(", "your_turn("):  # The stored clauses then do not fit.
        text = text.replace(message, f"other_{message}")
    assert prove(api.parse(text), PATIENT).proved


@pytest.mark.parametrize(("seconds", "is_paired"), [(12, True), (8, False)])
def test_wait_after_a_start_is_paired_with_a_lease_that_it_outlasts(seconds, is_paired):
    protocol = load("lock_server", *STARTUP_TIMER, ("startup: 12 s", f"startup: {seconds} s"))
    assert (("startup", "deadline") in list_pairs(protocol, FaultKind.PAUSE)) is is_paired


@pytest.mark.exhaustive_cases("12-True")
@pytest.mark.parametrize(("seconds", "is_safe"), [(12, True), (6, False)])
def test_server_with_a_startup_timer_is_proved_if_it_waits_long_enough(seconds, is_safe):
    protocol = load("lock_server", *STARTUP_TIMER, ("startup: 12 s", f"startup: {seconds} s"))
    if is_safe:
        assert prove(protocol, replace(PATIENT, sizes=(None,))).proved
    else:
        assert_refuted(prove_with_first_search(protocol, 2))


def test_only_a_positive_answer_to_the_running_request_is_a_current_grant():
    facts = list_all_fact_types(add_clocks(load("lock_server"), FaultKind.PAUSE))
    (grant,) = (fact for fact in facts if fact.is_current_grant)
    assert [(show(grant.columns[at]), value.value) for at, value in grant.flags] == [
        ("granted", True),
        ("p.armed(asked)", True),
    ]


@pytest.mark.parametrize(("name", "count"), [("quorum_lease", 1), ("paxos_lease", 0)])
def test_backers_are_recorded_only_if_a_quorum_starts_a_timer(name, count):
    protocol = add_clocks(load(name))
    assert len(add_backers(protocol).kinds[0].variables) == len(protocol.kinds[0].variables) + count


@pytest.mark.parametrize(
    ("edits", "expected"),
    [
        ((), [("grant", "expiry", 1)]),
        ((("    reset expiry\n", "    if holder == none: reset expiry\n"),), []),
        ((("restart of client", "crash of client"),), []),
        ((("restart of client", "partition"),), []),
        ((("restart of client", "crash of server"),), [("grant", "expiry", 1)]),
    ],
)
def test_delay_limits_only_a_timer_that_each_send_resets(edits, expected):
    protocol = load("delayed_lease", *edits)
    timed = list_timed_messages(add_clocks(protocol), protocol.faults)
    assert [(item.message.name, item.clock.timer, item.delay) for item in timed] == expected


def test_timer_of_a_sender_is_limited_by_the_delay_and_no_less():
    text = load("delayed_lease").source.text.partition("safety ")[0]
    text += "invariant prompt: forall grant() from s to c: s.elapsed(expiry) <= "
    broken, correct = api.parse(text + "0\n"), api.parse(text + "1\n")
    assert prove_as_written(correct, 2).proved
    assert_refuted_for_any_size(broken, correct, "prompt")


def test_only_a_message_that_starts_an_election_is_a_transfer():
    assert list_transfer_messages(add_clocks(load("lease_transfer"))) == ("timeout_now",)
    assert not list_transfer_messages(add_clocks(load("renewed_lease")))
    assert not list_transfer_messages(load("transfer")), "it has no lease"


def test_round_is_recognized_but_an_election_is_not():
    assert [reply for reply, _ in list_rounds(load("read_index"))] == ["confirmed"]
    assert not list_rounds(api.load("production"))


def test_terms_are_not_compared_with_round_numbers():
    frames = build_frames(load("read_index"), has_rounds=True)
    compared = {
        frozenset(show(frame.values[at]).rpartition(".")[2] for at in (literal.left, literal.right))
        for frame in frames
        for literal in frame.literals
    }
    assert {"term", "token"} in compared
    assert {"context"} in compared
    assert {"term", "context"} not in compared


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
def test_templates_are_not_offered_once_the_invariant_proves_some_size():
    (three,) = (proof := prove(load("quorum_lease"), replace(PATIENT, sizes=(3,)))).sizes
    timed_out = SizeProof(None, "any number of nodes", (), "not finished")
    assert any(describe_lease_templates(replace(proof, sizes=(timed_out,), was_out_of_time=True)))
    assert not any(describe_lease_templates(replace(proof, sizes=(three, timed_out), was_out_of_time=True)))


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
def test_bug_that_needs_a_second_round_explains_a_failed_proof(monkeypatch):
    monkeypatch.setattr(induction, "plan_searches", lambda *_: [])
    protocol = load("read_lease", (" and r == round", ""))
    assert api.check(protocol).exit_status == 0
    assert api.prove(protocol, sizes=[3], use_stored=False, search_seconds=3600).answer == "violated"


def test_lease_gets_no_slow_search():
    protocol = load("paxos_lease")
    assert [search.kind for search in plan_searches(protocol, resolve_assumptions(protocol))] == [SearchKind.FRAMES]


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
@pytest.mark.parametrize("name", BROKEN)
def test_shape_is_proved_without_hints(name):
    assert prove_correct(name).proved


@pytest.mark.gate_cases("delayed_lease")
@pytest.mark.parametrize("name", BROKEN)
def test_broken_shape_is_not_proved(name):
    broken, proof = load(name, BROKEN[name]), prove_correct(name)
    if proof.counters is None:
        assert_invariant_refuted(broken, proof)
    else:  # The invariant is about a rewritten spec.
        assert_rewriting_refuted(broken, 3)


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
def test_inferred_lease_invariant_proves_the_spec_without_a_search():
    protocol = load("quorum_lease")
    clauses = format_clauses(prove(protocol, replace(PATIENT, sizes=(3,))).inferred)
    assert prove(api.parse(protocol.source.text + clauses), replace(PATIENT, sizes=(3,), search=False)).proved


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
def test_lease_without_a_delay_is_proved_on_the_weakest_network():
    proof = prove(load("paxos_lease", ("faults:", "network: loss\nfaults:")), PATIENT)
    assert proof.proved
    assert proof.network == WEAKEST_NETWORK


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
def test_lease_that_does_not_rely_on_its_delay_is_proved_for_any_size():
    protocol = load("quorum_lease", ("drift 1 in 100", "drift 1 in 100, delay 100 ms"), (", duplication", ""))
    assert prove(protocol, replace(PATIENT, sizes=(None,))).proved


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
def test_search_stops_at_once_if_a_lease_relies_on_a_delay_that_a_crash_suspends():
    protocol = load("delayed_lease", ("restart of client", "crash of client"))
    lines = []
    assert_refuted(prove(protocol, replace(PATIENT, sizes=(2,)), RunContext(report=lines.append)))
    assert any(line.endswith("one_holder does not hold there") for line in lines)


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
def test_lease_that_relies_on_the_order_of_messages_gets_one_search_and_one_size():
    protocol = api.load(ROOT / "bench/specs/ported/phxpaxos_master.elect")
    lines = []
    proof = prove(protocol, replace(PATIENT, sizes=(3, 4, None)), RunContext(report=lines.append))
    assert sum(line.startswith("sampled") for line in lines) == 1
    assert [bool(size.answers) for size in proof.sizes] == [True, False, False]
    assert "one_master_at_a_time" in proof.unproved
    assert len(proof.search_limits) == 1


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
def test_lease_that_counts_its_grants_is_proved():
    protocol = load(
        "quorum_lease",
        ("grants: set of node = {}", "grants: nat = 0"),
        ("grants := {}", "grants := 0"),
        ("grants + {grantor}", "grants + 1"),
        ("quorum(grants)", "2 * grants > size(node)"),
        (", duplication", ""),
        ("round <= 1", "round <= 1, grants <= 3"),
    )
    assert prove(protocol, PATIENT).proved


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
def test_solver_is_told_why_a_timer_may_count_from_another():
    protocol = load("quorum_lease")
    settings = make_search_settings(protocol, resolve_assumptions(protocol))
    settings = {size: replace(item, protocol=add_backers(item.protocol)) for size, item in settings.items()}
    needs = InvariantSearch("", FrameClauses, settings, frozenset(), RunContext()).find_invariant().needs
    (step,) = (step for (step, goal), parts in needs.items() if goal == "failure" and parts)
    assert all(set(needs[step, "failure"]) <= set(parts) for (name, _), parts in needs.items() if name == step)
    assert (step, "clock_of_node_deadline") in needs


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
def test_properties_without_pauses_are_proved_on_the_network_of_the_others():
    edits = ("faults: restart", "network: loss\nfaults: restart, pause"), ("one_owner:", "one_owner without pause:")
    proof = prove(load("paxos_lease", *edits), PATIENT)
    assert proof.proved
    assert [part.network for part in proof.parts] == [WEAKEST_NETWORK] * 2


def test_violation_without_pauses_on_a_weaker_network_does_not_refute_the_spec():
    protocol = api.parse(
        """protocol once
process node:
    seen: int 0..2 = 0
message note()
timed: tick 1 s
network: reliable
faults: pause
on start: send note() to self
on note() from peer: seen := min(seen + 1, 2)
safety seen_once without pause: seen < 2
"""
    )
    proof = make_unattempted_proof(protocol, PATIENT)
    parts = [replace(part, network=WEAKEST_NETWORK) for part in proof.parts]
    weakened = replace(parts[0], restricted=tuple(parts[1:]))
    assert counterexamples._run_bounded_search(weakened, 1, RunContext()).is_real
    assert counterexamples._run_bounded_search(replace(weakened, network=protocol.network), 1, RunContext()) is None


def fill_templates(protocol):
    text = format_lease_templates(make_unattempted_proof(protocol, PATIENT))
    conditions = {"holding": "h.holding", "collecting": "h.asking", "promised": "g.bound and g.promised == h"}
    for placeholder, condition in conditions.items():
        text = text.replace(f"<{placeholder}>", condition)
    return api.parse(protocol.source.text + text)


def test_templates_use_the_names_of_the_spec():
    protocol = load("quorum_lease")
    clauses = {claim.name: show(claim.expression) for claim in fill_templates(protocol).properties[2:]}
    assert len(clauses) == 4
    assert "g.elapsed(promise) <= h.elapsed(asked)" in clauses["grant_is_covered"]


def test_lease_without_a_grantor_gets_no_templates():
    proof = make_unattempted_proof(api.load(WATCHED_LEASE), PATIENT).parts[-1]
    assert list_timer_pairs(proof.setting(None).protocol)
    assert not format_lease_templates(proof)


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
def test_filled_templates_are_invariants():
    protocol = fill_templates(load("quorum_lease"))
    assert prove(protocol, replace(PATIENT, sizes=(3,))).proved


def test_advice_names_the_pause_that_keeps_clocks_from_being_compared():
    proof = make_unattempted_proof(load("lock_server"), PATIENT)
    assert not format_lease_templates(proof)
    assert "without pause" in " ".join(iter_clock_advice(proof))
    assert "without pause:" in format_lease_templates(proof.restricted[0])
