"""Elections that change one member at a time are proved for any number of nodes, unless they are broken."""

import json
from dataclasses import replace
from itertools import product
from pathlib import Path

import pytest

from oneleader import api
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.base.scheduler import Strategy
from oneleader.modelcheck.proof import induction
from oneleader.modelcheck.proof.explain.write_certificate import CertificateOptions, save_certificate
from oneleader.modelcheck.proof.prove import prove
from oneleader.modelcheck.proof.search.attempts import Attempts, ProofOptions, make_proof, make_setting
from oneleader.modelcheck.proof.search.changing_members import changes_members, try_theorem
from oneleader.modelcheck.proof.trusted.certificate.recheck import TRUSTS_MEMBERSHIP
from oneleader.modelcheck.proof.trusted.networks import WEAKEST_NETWORK
from oneleader.modelcheck.proof.trusted.runtime_models.gaps import UnmetError
from oneleader.modelcheck.proof.trusted.runtime_models.membership_roles import StampedMessage, find_membership_roles
from oneleader.modelcheck.proof.trusted.runtime_models.membership_theorem import MEMBERSHIP_THEOREM, THEOREM_TEXT
from oneleader.modelcheck.proof.trusted.scope import resolve_assumptions
from oneleader.modelcheck.proof.trusted.solvers import UNSAT, z3_answers
from oneleader.modelcheck.proof.trusted.solving.size_problem import SizeProblem, SizeProof
from oneleader.modelcheck.render.proof.as_text import describe_proof
from oneleader.spec.builtin import list_builtin_specs
from tests.modelcheck.proof.controls_support import (
    assert_invariant_refuted,
    assert_refuted,
    expect_refutation,
    find_budget,
    prove_as_written,
)
from tests.paths import ROOT

pytestmark = pytest.mark.slow

HERE = Path(__file__).with_name("members")
PATIENT = ProofOptions((3, None), seconds=120.0, search_seconds=3600.0)
MEMBERS = list_builtin_specs()["members"].read_text()
MONGO = (ROOT / "bench/specs/ported/mongo_reconfig.elect").read_text()
SPECS = {
    "members": MEMBERS.partition(", elected by")[0] + "\n",
    "mongo": MONGO.partition("# Why there is one")[0],
    "gossip": (HERE / "gossip.elect").read_text(),
}
BROKEN = {
    "two nodes at once": ("members", "lead_with(members + {n})", "lead_with(node)", "changes one node"),
    "change without a quorum": ("members", " - members and quorum(backers):", " - members:", "changes one node"),
    "change before restamping": ("members", "        config_term := term\n", "", "changes one node|carries"),
    "vote for an older configuration": (
        "members",
        "if (c, v) >= (config_term, version)",
        "if c >= config_term",
        "older",
    ),
    "adopts an older configuration": ("members", "if (config_term, version) < (t, v)", "if t > 0", "come from"),
    "acknowledgement of an old version": ("members", " and v == version:", ":", "counts only"),
    "acknowledges an old term": ("members", "from sender if t >= term", "from sender if t >= config_term", "names its"),
    "forgets its vote": ("members", "durable voted_for", "voted_for", "keeps its vote"),
    "forgets its version": ("members", "durable version", "version", "come from"),
    "loses its disk": ("mongo", "faults: restart", "faults: restart, disk loss", "never decreases"),
    "votes twice": ("mongo", "if t > term and (c, v)", "if t >= term and (c, v)", "is sent only"),
    "removes the last member": ("mongo", "        and n != self\n", "", "changes one node|come from"),
    "counts strangers": ("mongo", "size(s & of)", "size(s)", "quorum"),
    "counts refusals": ("gossip", " and granted:", ":", "is sent only"),
    "counts rejections": ("gossip", " and not rejected:", ":", "names its"),
    "stays committed": ("gossip", "    committed := false\n    if n == self", "    if n == self", "allows the next"),
    "changes in a foreign term": ("gossip", " and written_in == current_term:", ":", "changes one node"),
    "starts as a candidate": ("gossip", "leader = follower", "leader = candidate", "starts as a follower"),
}


@pytest.mark.exhaustive_cases("gossip", "members")
@pytest.mark.parametrize("name", SPECS)
def test_election_is_proved_for_any_number_of_nodes(name):
    proof = prove(api.parse(SPECS[name]), PATIENT)
    assert proof.proved
    assert proof.uses_membership_theorem


@pytest.mark.gate_cases("change without a quorum", "counts rejections", "starts as a candidate")
@pytest.mark.parametrize("fault", BROKEN)
def test_theorem_does_not_apply_to_broken_election(fault):
    name, old, new, requirements = BROKEN[fault]
    assert old in SPECS[name]
    protocol = api.parse(SPECS[name].replace(old, new))
    attempts = Attempts(protocol, PATIENT, resolve_assumptions(protocol))
    assert changes_members(attempts)
    with expect_refutation():
        try_theorem(attempts, RunContext())
    assert (attempts.theorem, attempts.best) == (None, None)
    assert any(words in limit for words, limit in product(requirements.split("|"), attempts.limits))


def test_roles_follow_the_data_and_not_the_names():
    roles = find_membership_roles(api.parse(SPECS["gossip"]))
    assert (roles.config_term, roles.version, roles.holders) == ("written_in", "serial", "installed_on")
    assert roles.request == StampedMessage("request_vote", token=1, config_term=2, version=0)
    assert roles.acknowledgement == StampedMessage("config_reply", 0, 0, 1, flags=((2, False),))
    assert roles.election.flags == ((0, True),)


@pytest.mark.parametrize(
    ("old", "new"),
    [("        version := v\n", ""), ("heartbeat(term: nat, version: nat", "heartbeat(term: nat, version: int 0..9")],
)
def test_spec_without_a_version_is_told_what_the_theorem_needs(old, new):
    protocol = api.parse(SPECS["members"].replace(old, new))
    attempts = Attempts(protocol, PATIENT, resolve_assumptions(protocol))
    try_theorem(attempts, RunContext())
    assert attempts.theorem is None
    assert "a term and a version" in attempts.limits[0]


def test_members_are_not_confused_with_a_flag_that_selects_them():
    text = SPECS["mongo"]
    for old, new in {
        "    role: secondary |": "    durable is_set: bool = false\n    role: secondary |",
        "if config == {} then node else config": "if is_set then config else node",
        "config: set of node)": "config: set of node, is_set: bool)",
        "version, members())": "version, members(), true)",
        "send_config(t, v, m)": "send_config(t, v, m, flag)",
        "        config := m\n": "        is_set := flag\n        config := m\n",
    }.items():
        text = text.replace(old, new)
    assert find_membership_roles(api.parse(text)).carried_members == 2


def test_map_of_sets_is_not_taken_for_the_set_of_voters():
    text = SPECS["mongo"].replace("    votes: set of", "    votes: map from node to set of")
    text = text.replace("majority(votes,", "majority(votes[self],").replace("votes + {voter}", "votes[self] + {voter}")
    with pytest.raises(UnmetError, match="in a set"):
        find_membership_roles(api.parse(text))


def test_requirement_that_fails_only_with_more_nodes_is_named():
    """Two votes are a majority of up to three members."""
    two_votes = "if majority(votes, members()) or exists a, b in votes & members(): a != b:"
    protocol = api.parse(SPECS["mongo"].replace("if majority(votes, members()):", two_votes))
    attempts = Attempts(protocol, replace(PATIENT, sizes=(4,)), resolve_assumptions(protocol))
    try_theorem(attempts, RunContext())
    assert_refuted(attempts.best)
    assert attempts.best.unproved == ("a_node_leads_only_in_a_term_in_which_a_quorum_voted_for_it",)


def test_theorem_is_refused_for_a_spec_with_fixed_members():
    """A certificate could name the theorem for any spec."""
    protocol = api.load("raft")
    setting = make_setting(protocol, 3, resolve_assumptions(protocol))
    assert SizeProblem(3, setting, (MEMBERSHIP_THEOREM,)).refusal()


def test_certificate_is_confirmed_only_with_the_theorem(tmp_path):
    proof = prove(api.parse(SPECS["mongo"]), replace(PATIENT, sizes=(2,)))
    save_certificate(proof, tmp_path / "proof", "0.0", RunContext(), CertificateOptions(refutations=False))
    rechecked = api.recheck(tmp_path / "proof", query_seconds=120)
    assert rechecked.exit_status == 0
    assert rechecked.to_json()["trusted"] == [TRUSTS_MEMBERSHIP]
    assert TRUSTS_MEMBERSHIP in " ".join(rechecked.to_text().split())
    path = tmp_path / "proof" / "manifest.json"
    manifest = json.loads(path.read_text())
    manifest["invariant"].remove(MEMBERSHIP_THEOREM)
    path.write_text(json.dumps(manifest))
    assert api.recheck(tmp_path / "proof", query_seconds=1).exit_status == 1


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
def test_search_proves_the_properties_that_the_theorem_leaves_open():
    proof = prove(api.parse(MEMBERS.partition("# True if this")[0]), replace(PATIENT, sizes=(3,)))
    assert proof.proved
    assert proof.uses_membership_theorem


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
def test_one_leader_per_term_is_reported_although_other_properties_stay_open():
    proof = prove(api.load("production_members"), replace(PATIENT, search_seconds=0.01))
    assert not proof.proved
    assert "one_leader_per_token" not in proof.not_decided
    assert {"quorums_overlap", "leader_holds_quorum"} <= set(proof.not_decided)
    assert THEOREM_TEXT in " ".join(" ".join(describe_proof(proof, None, 0.0, ())).split())


@pytest.mark.parametrize("is_weaker", [False, True])
def test_proof_from_the_theorem_is_not_claimed_for_a_weaker_network(is_weaker, monkeypatch):
    def fail_after_theorem(task, run):
        attempts = task.attempts
        protocol, assumptions = attempts.protocol, attempts.assumptions
        attempts.reduced = make_proof(protocol, (), (), assumptions)
        network = WEAKEST_NETWORK if is_weaker else assumptions.network
        return make_proof(protocol, (), (SizeProof(3, "3 nodes", (), "open"),), replace(assumptions, network=network))

    monkeypatch.setattr(induction, "PLAN", [Strategy("failing", fail_after_theorem)])
    proof = prove(api.parse(SPECS["members"]), replace(PATIENT, network=replace(WEAKEST_NETWORK, duplication=False)))
    assert not proof.proved
    assert (proof.reduced is None) is is_weaker


@pytest.mark.exhaustive(reason="the gate has a smaller test of the same behavior")
@pytest.mark.parametrize(("old", "is_safe"), [("m > n", True), ("m > n and exists k in node: k > m", False)])
def test_one_fixed_change_is_proved_unless_it_adds_two_nodes(old, is_safe):
    # With three or four nodes, this spec is safe even if it adds two.
    protocol = api.parse((HERE / "one_more.elect").read_text().replace("m > n", old).replace("3 nodes", "5 nodes"))
    assert (api.check(protocol).counterexample is None) is is_safe
    if is_safe:
        assert prove(protocol, replace(PATIENT, sizes=(3, 4))).proved
    else:
        correct = api.parse(protocol.source.text.replace(old, "m > n"))
        assert_invariant_refuted(protocol, prove(correct, replace(PATIENT, sizes=(5,))))


def test_majorities_before_and_after_a_fixed_change_intersect_unless_it_adds_two_nodes():
    text = (HERE / "one_more.elect").read_text().partition("leader if role")[0]
    text += "safety meet: forall a, b in node:\n"
    text += "    quorum(a.votes) and 2 * size(b.votes & old()) > size(old()) implies a.votes & b.votes != {}\n"
    assert prove_as_written(api.parse(text), 5).proved
    assert_refuted(prove_as_written(api.parse(text.replace("m > n", "m > n and exists k in node: k > m")), 5), "meet")


MAJORITIES = """protocol majorities
process node:
    a: set of node = {}
    b: set of node = {}
    members: set of node = {}
define wins(s: set of node, of: set of node): 2 * size(s & of) > size(of)
input add(n: node): members := members + {n}
"""
CLAIMS = {
    "wins(a, members) and wins(b, members + {self}) implies a & b != {}": True,
    "wins(a, members) implies wins(a + b, members)": True,
    "wins(a, members) and wins(b, members + b) implies a & b != {}": False,
    "2 * size(a) > size(members) and wins(b, members) implies a & b != {}": False,
    "2 * size(a & members) <= size(members) implies wins(members - a, members)": False,
}


def solve_claim(claim, size, seconds=60.0):
    protocol = api.parse(f"{MAJORITIES}safety claim: {claim}\n")
    problem = SizeProblem(size, make_setting(protocol, size, resolve_assumptions(protocol)), ())
    (file,) = (file for file in problem.files({}) if file.name == "implied-claim")
    return z3_answers(file.text, seconds)[0][0]


@pytest.mark.parametrize("claim", CLAIMS)
def test_majorities_of_a_set_intersect_only_if_the_sets_are_near(claim):
    assert solve_claim(claim, 5) == (UNSAT if CLAIMS[claim] else "sat")
    twin = claim if CLAIMS[claim] else next(filter(CLAIMS.get, CLAIMS))
    budget = find_budget(lambda seconds: solve_claim(twin, None, seconds) == UNSAT)
    assert CLAIMS[claim] or solve_claim(claim, None, budget) != UNSAT
