"""Deployable specs meet the obligations of the runtime's guarantees, and a spec that breaks one does not."""

import pytest

from oneleader.modelcheck.proof.search.guarantees.prove import prove_guarantees
from oneleader.modelcheck.proof.trusted.runtime_models.guarantees import Guarantee, build_guarantee_obligations
from oneleader.modelcheck.proof.trusted.solvers import UNSAT, cvc5_answers
from oneleader.spec.builtin import list_builtin_specs
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check, load
from tests.modelcheck.proof.trusted.runtime_models.guarantees_support import decide_guarantees

pytestmark = pytest.mark.slow

EXCLUSIVE, REJOIN = Guarantee.EXCLUSIVE, Guarantee.REJOIN


def list_unmet(name, old="", new=""):
    text = list_builtin_specs()[name].read_text(encoding="utf-8")
    assert old in text
    protocol, _ = check(Source(name, text.replace(old, new, 1)))
    return {guarantee: result.unmet for guarantee, result in decide_guarantees(protocol).items()}


@pytest.mark.exhaustive_cases("priority-expected2", "production_members-expected4")
@pytest.mark.parametrize(
    ("name", "expected"),
    [
        ("production", {EXCLUSIVE, REJOIN}),
        ("raft", {EXCLUSIVE, REJOIN}),
        ("priority", {EXCLUSIVE, REJOIN}),
        ("prevote", {REJOIN}),
        ("production_members", {EXCLUSIVE}),
        ("lease", set()),
    ],
)
def test_built_in_spec_gets_its_guarantees(name, expected):
    assert {guarantee for guarantee, unmet in list_unmet(name).items() if not unmet} == expected


@pytest.mark.gate_cases("half_is_enough", "term_set_back", "vote_forgotten")
@pytest.mark.parametrize(
    "name",
    [
        "half_is_enough",
        "candidate_votes_again",
        "heartbeat_clears_the_vote",
        "prevotes_counted",
        "stale_vote_counted",
        "takeover",
        "term_set_back",
        "vote_forgotten",
    ],
)
def test_broken_election_may_not_rejoin(name):
    assert list_unmet(name)[REJOIN]


QUORUM = "faults: restart\n"
FAULTS = {
    "volatile term": ("durable term:", "term:", "even across a restart"),
    "old heartbeat is acknowledged": (" if t >= term:", " if t + 1 >= term:", "takes its token"),
    "heartbeat with another token": ("broadcast heartbeat(term)", "broadcast heartbeat(term + 1)", "sender's token"),
    "disjoint quorums": (QUORUM, f"{QUORUM}define quorum(s: set of node): size(s) >= 2\n", "in common"),
}


@pytest.mark.exhaustive_cases("disjoint quorums", "heartbeat with another token", "volatile term")
@pytest.mark.parametrize("fault", FAULTS)
def test_spec_that_breaks_the_lease_is_not_exclusive(fault):
    old, new, obligation = FAULTS[fault]
    assert obligation in list_unmet("production", old, new)[EXCLUSIVE]


def test_spec_in_which_half_is_a_quorum_may_not_rejoin():
    quorum = f"{QUORUM}define quorum(s: set of node): size(s) >= 1 and 2 * size(s) >= size(node)\n"
    assert list_unmet("production", QUORUM, quorum)[REJOIN]


def test_vote_that_is_not_durable_is_not_blamed_on_the_term():
    unmet = list_unmet("production", "durable voted_for", "voted_for")[REJOIN]
    assert ("vote" in unmet, "term" in unmet) == (True, False)


def test_spec_that_handles_lost_disks_itself_gets_no_guarantee():
    unmet = list_unmet("production", QUORUM, "faults: restart, disk loss\n")
    assert ["disk loss" in unmet[guarantee] for guarantee in Guarantee] == [True, True]


LEADER = "leader if role == leader with token term,"
WIN = "    if quorum(backers):\n        role := leader\n"
RESPELLINGS = {
    "definitions": {
        LEADER: "define leads(): role == leader\ndefine epoch(): term\nleader if leads() with token epoch(),",
        WIN: WIN.replace("quorum(backers)", "has_won()"),
        QUORUM: f"{QUORUM}define has_won(): quorum(backers + {{self}})\n",
    },
    "role tests": {
        LEADER: LEADER.replace("role == leader", "role in {leader}"),
        "if role == candidate and t": "if not (role == leader) and candidate == role and t",
    },
    "token in the second field": {
        "message heartbeat(term: nat)": "message heartbeat(serial: nat, epoch: nat)",
        "broadcast heartbeat(term)": "broadcast heartbeat(0, term)",
        "on heartbeat(t)": "on heartbeat(serial, t)",
    },
}


@pytest.mark.exhaustive_cases("role tests", "token in the second field")
@pytest.mark.parametrize("respelling", RESPELLINGS)
def test_respelled_spec_keeps_its_guarantees(respelling):
    text = list_builtin_specs()["production"].read_text(encoding="utf-8")
    for old, new in RESPELLINGS[respelling].items():
        assert old in text
        text = text.replace(old, new)
    protocol, _ = check(Source("respelled", text))
    assert [result.unmet for result in prove_guarantees(protocol, with_models=False)] == ["", ""]


MEMBERSHIP_FAULTS = {
    "two nodes at once": ("lead_with(members + {n})", "lead_with(node)", "changes one node"),
    "change without a quorum": (" - members and quorum(backers):", " - members:", "changes one node"),
    "change without a new version": ("    version := version + 1\n", "", "changes one node"),
    "vote for an older configuration": ("    if (c, v) >= (config_term, version):", "    if c >= 0:", "older"),
    "acknowledgement of an old version": (" and v == version:", ":", "counts only"),
    "leader keeps the old stamp": ("        config_term := term\n", "", "has its term"),
    "half is a quorum": ("2 * size(s & members) > size(members)", "2 * size(s & members) >= size(members)", "majority"),
}


@pytest.mark.gate_cases("half is a quorum")
@pytest.mark.parametrize("fault", MEMBERSHIP_FAULTS)
def test_unsafe_membership_change_is_not_exclusive(fault):
    old, new, obligation = MEMBERSHIP_FAULTS[fault]
    assert obligation in list_unmet("production_members", old, new)[EXCLUSIVE]


def test_cvc5_proves_exclusivity_for_any_number_of_changing_members():
    protocol, _ = load(list_builtin_specs()["production_members"])
    for file in build_guarantee_obligations(protocol, EXCLUSIVE):
        assert cvc5_answers(file.text, 30) == [UNSAT] * len(file.goals), file.name


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
def test_cvc5_proves_exclusivity_for_changing_members():
    protocol, _ = load(list_builtin_specs()["production_members"])
    for file in build_guarantee_obligations(protocol, EXCLUSIVE, 5):
        assert cvc5_answers(file.text, 30) == [UNSAT] * len(file.goals), file.name
