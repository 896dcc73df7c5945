"""Recovery proofs of the built-in specs and of edits, with negative controls that must not be proved."""

from dataclasses import replace
from functools import cache

import pytest

from oneleader import api
from oneleader.addons.mutate.mutants import generate_mutants
from oneleader.modelcheck.base.run import DEFAULT_RUN
from oneleader.modelcheck.evidence.outcome import Limits
from oneleader.modelcheck.liveness.searches.recovers import check_recovers
from oneleader.modelcheck.proof.prove import ProofOptions, prove
from oneleader.modelcheck.proof.search.recovery.bounded import _list_results, prove_recovers
from oneleader.modelcheck.proof.search.recovery.extend import add_recovery
from oneleader.modelcheck.proof.search.recovery.goals import prove_goal
from oneleader.modelcheck.proof.search.recovery.lemmas import TOKEN_LEMMA, derive_lemmas
from oneleader.modelcheck.proof.search.recovery.synthesis import synthesize
from oneleader.modelcheck.proof.search.stored_invariants import list_stored_invariants
from oneleader.modelcheck.proof.trusted.clauses import append_clauses
from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.encode.obligations import build_invariant
from oneleader.modelcheck.proof.trusted.recovery.confirmation import confirm_recovery, is_proved
from oneleader.modelcheck.proof.trusted.recovery.obligation import RecoveryObligation
from oneleader.modelcheck.proof.trusted.recovery.queries import write_queries
from oneleader.modelcheck.proof.trusted.recovery.schedule import CAN_ELECT, CAN_ELECT_OR_HAS_LEADER, Round, Strategy
from oneleader.modelcheck.proof.trusted.scope import make_untimed_setting
from oneleader.modelcheck.proof.trusted.solvers import z3_values
from oneleader.modelcheck.search.models import build_model
from oneleader.modelcheck.search.schedule.checks import Options, explore
from oneleader.spec.typechecking.overrides import check_from, parse_network
from tests.compiler import needs_compiler
from tests.modelcheck.proof.controls_support import expect_refutation

pytestmark = pytest.mark.slow

SECONDS = 120.0
EMERGES = "a_leader_emerges"


def edit(name, *replacements):
    text = api.load(name).source.text
    for old, new in replacements:
        assert text.count(old) == 1, old
        text = text.replace(old, new)
    return api.parse(text, name)


def assume_stored_invariant(protocol, without=()):
    """Return an `Instantiate` that assumes the stored invariant instead of proving it, which only helps a proof."""
    whole = append_clauses(protocol, next(list_stored_invariants(protocol))[1])
    names = [claim.name for claim in whole.properties if claim.name not in without]

    @cache
    def instantiate(size):
        setting = make_untimed_setting(whole, size)
        return setting, build_invariant(setting, names).claims

    return instantiate


def proved_sizes(protocol, goal, sizes, without=()):
    return [proof.size for proof in prove_goal(assume_stored_invariant(protocol, without), goal, sizes, SECONDS)]


def build_bounded_model(protocol, bounds):
    row = check_from(bounds, protocol, "test").rows[0]
    return build_model(protocol, row, row.sizes[0], Options())


def assert_recovery_refuted(model, claim, **options):
    _list_results.cache_clear()  # A result from another test would hide the answers.
    with expect_refutation():
        assert not prove_recovers(model, claim, **options)


def get_property(protocol, name):
    return next(claim for claim in protocol.properties if claim.name == name)


@pytest.mark.exhaustive_cases("production")
@pytest.mark.parametrize("name", ["raft", "production"])
def test_quorum_can_elect_at_every_size(name):
    assert proved_sizes(api.load(name), CAN_ELECT, [2, 3, 4, 5, 7, None]) == [2, 3, 4, 5, 7, None]


def test_single_raft_node_is_not_proved():
    with expect_refutation():
        assert proved_sizes(api.load("raft"), CAN_ELECT, [1, 3]) == [3]


def test_prevote_keeps_a_leader_that_it_cannot_replace():
    with expect_refutation():
        assert proved_sizes(api.load("prevote"), CAN_ELECT, [3]) == []
    assert proved_sizes(api.load("prevote"), CAN_ELECT_OR_HAS_LEADER, [3]) == [3]


@pytest.mark.parametrize(("size", "side"), [(3, (0,)), (4, (0, 1)), (5, (0, 1))])
def test_minority_is_not_proved(size, side):
    obligation = RecoveryObligation(*assume_stored_invariant(api.load("raft"))(size), CAN_ELECT, side)
    with expect_refutation():
        assert synthesize(obligation, (), SECONDS) is None


@pytest.mark.exhaustive_cases("quorum_knows_led_tokens")
@pytest.mark.parametrize("clause", [TOKEN_LEMMA, "election_is_armed"])
def test_election_needs_each_lemma(clause):
    with expect_refutation():
        assert proved_sizes(api.load("raft"), CAN_ELECT, [3], without=[clause]) == []


@pytest.mark.exhaustive_cases("None")
@pytest.mark.parametrize("size", [3, None])
def test_every_round_of_a_schedule_is_needed(size):
    instantiate = assume_stored_invariant(api.load("raft"))
    (proof,) = prove_goal(instantiate, CAN_ELECT, [size], SECONDS)
    (schedule,) = proof.strategies[0].schedules
    for index in range(len(schedule)):
        obligation = RecoveryObligation(*instantiate(size), CAN_ELECT, size and (0, 1))
        with expect_refutation():
            assert not is_proved(obligation, Strategy((schedule[:index] + schedule[index + 1 :],)), SECONDS)


def test_shallow_query_is_smaller_and_needs_every_round():
    instantiate = assume_stored_invariant(api.load("raft"))
    (proof,) = prove_goal(instantiate, CAN_ELECT, [None], SECONDS)
    (strategy,) = proof.strategies
    (schedule,) = strategy.schedules

    def write(strategy, is_shallow=True):
        return RecoveryObligation(*instantiate(None), CAN_ELECT, None).write(strategy, is_shallow=is_shallow)

    assert len(write(strategy)) < len(write(strategy, is_shallow=False))
    assert z3_values(write(strategy), SECONDS)[0] == "unsat"
    for index in range(len(schedule)):
        assert z3_values(write(Strategy((schedule[:index] + schedule[index + 1 :],))), SECONDS)[0] == "sat"


def test_any_number_rejects_a_rule_that_needs_every_vote():
    (proof,) = prove_goal(assume_stored_invariant(api.load("raft")), CAN_ELECT, [None], SECONDS)
    unanimous = edit("raft", ("    if quorum(votes):", "    if votes == {n in node if true}:"))
    obligation = RecoveryObligation(*assume_stored_invariant(unanimous)(None), CAN_ELECT, None)
    with expect_refutation():
        assert not is_proved(obligation, proof.strategies[0], SECONDS)


def test_any_number_needs_the_built_in_majority():
    custom = edit("raft", ("on start:", "define quorum(s: set of node): 3 * size(s) > 2 * size(node)\n\non start:"))
    assert proved_sizes(custom, CAN_ELECT, [4, None]) == [4]


def test_queries_reject_a_proof_that_does_not_fit_the_spec():
    instantiate = assume_stored_invariant(api.load("raft"))
    (proof,) = prove_goal(instantiate, CAN_ELECT, [3], SECONDS)
    unknown_step = Strategy(((Round("timeout", "lunch", "others"),),))
    for forged in (
        replace(proof, strategies=()),
        replace(proof, strategies=(unknown_step,)),
        replace(proof, goal="there_is_a_leader"),
    ):
        with pytest.raises(UnprovableError):
            list(write_queries(*instantiate(3), forged))


@needs_compiler
def test_dead_end_above_three_nodes_is_not_proved():
    protocol = edit("raft", ("    votes := votes + {voter}", "    votes := {self, voter}"))
    claim = get_property(protocol, EMERGES)
    assert prove_recovers(build_bounded_model(protocol, "3 nodes, term <= 1"), claim)
    for size in (4, 5):
        assert_recovery_refuted(build_bounded_model(protocol, f"{size} nodes, term <= 1"), claim)
    assert not check_recovers(build_bounded_model(protocol, "4 nodes, term <= 1"), claim, Limits()).holds


def test_timer_that_is_not_rearmed_is_not_proved():
    protocol = edit(
        "raft", ("    broadcast request_vote(term)\n    reset election", "    broadcast request_vote(term)")
    )
    assert_recovery_refuted(build_bounded_model(protocol, "3 nodes, term <= 2"), get_property(protocol, EMERGES))


def test_prevote_without_newer_is_not_proved():
    protocol = edit("prevote", ("    send newer(term) to", "    send heartbeat(0) to"))
    claim = get_property(protocol, "a_leader_is_followed")
    assert_recovery_refuted(build_bounded_model(protocol, "3 nodes, term <= 2"), claim)


@pytest.mark.parametrize(("limit", "is_expected"), [(1, True), (2, False)])
def test_bounded_proof_assumes_exactly_the_bounds_of_the_check(limit, is_expected):
    protocol = api.parse(
        """
protocol worn_out

process node:
    durable term: nat = 0
    rested: bool = false

network: loss, duplication, reordering

action work:
    term := term + 1
    rested := false

action rest if term <= 1:
    rested := true

recovers all_rest: forall n in node: n.rested
"""
    )
    model, claim = build_bounded_model(protocol, f"2 nodes, term <= {limit}"), get_property(protocol, "all_rest")
    if is_expected:
        assert prove_recovers(model, claim, assumes_bounds=True)
    else:
        assert_recovery_refuted(model, claim, assumes_bounds=True)
    # A search cannot refute the property, because the terms can always rise beyond its bounds.
    assert check_recovers(model, claim, Limits(), native=False).holds is (True if is_expected else None)
    assert_recovery_refuted(model, claim)


def test_bounded_proof_does_not_assume_properties_that_were_not_checked():
    protocol = edit(
        "raft",
        ("    broadcast request_vote(term)\n    reset election", "    broadcast request_vote(term)"),
        ("check quick", "safety false_claim: armed(election)\n\ncheck quick"),
    )
    model = replace(build_bounded_model(protocol, "3 nodes, term <= 2"), only=frozenset({EMERGES}))
    assert_recovery_refuted(model, get_property(protocol, EMERGES))


def test_lemmas_are_true_and_not_redundant():
    setting = replace(make_untimed_setting(api.load("raft"), 3), quantified=True)
    invariant = build_invariant(setting, ["a_leader_goes_on_sending"])
    assert [lemma.name for lemma in derive_lemmas(setting, invariant, about_tokens=True)] == ["election_is_armed"]


def test_ordered_network_gets_no_recovery_proof():
    protocol = api.load("raft")
    whole = append_clauses(protocol, next(list_stored_invariants(protocol))[1])
    proof = prove(whole, ProofOptions(sizes=(3,), search=False))
    ordered = ProofOptions(sizes=(3,), network=parse_network("loss", whole, "test"))
    assert proof.proved
    assert add_recovery(proof, ordered).recovery == ()


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
def test_renamed_edit_is_proved_without_help():
    text = api.load("raft").source.text.replace("voted_for", "choice").replace("protocol raft", "protocol mine")
    result = api.prove(api.parse(text, "mine.elect"), sizes=[3, "any"], query_seconds=SECONDS).to_json()
    assert result["answer"] == "proved"
    assert {"goal": CAN_ELECT, "size": "any"} in result["recovery"]
    assert EMERGES not in result["not_decided"]


@pytest.mark.gate_cases("7")
@needs_compiler
@pytest.mark.parametrize("part", range(8))
def test_no_mutant_with_a_dead_end_is_proved(part):
    proved = 0
    for mutant in generate_mutants(api.load("raft"))[part::8]:
        model = build_bounded_model(mutant.protocol, "3 nodes, term <= 2")
        exploration = explore(model, Options())
        for result in exploration.liveness:
            if result.claim.name == EMERGES and prove_recovers(model, result.claim):
                proved += 1
                assert not result.is_violated, str(mutant)
    assert proved


@pytest.mark.parametrize("handler", [":\n    if is_ready: is_done := true", " if is_ready: is_done := true"])
def test_schedules_account_for_a_timeout_that_does_nothing(handler):
    protocol = api.parse(f"""protocol idle_timeout
process node:
    is_ready: bool = false
    is_done: bool = false
    timer retry: 1 s
on start: reset retry
on timeout retry{handler}
action toggle: is_ready := not is_ready
action rearm: reset retry
recovers all_done: is_done
""")
    setting = make_untimed_setting(protocol, 3)
    claims = build_invariant(setting, ()).claims
    assert [proof.size for proof in prove_goal(lambda _: (setting, claims), "all_done", [3], SECONDS)] == [3]


def test_confirmation_rejects_what_a_wrong_search_proposes():
    instantiate = assume_stored_invariant(api.load("raft"))
    (proof,) = prove_goal(instantiate, CAN_ELECT, [3], SECONDS)
    setting, invariant = instantiate(3)

    def confirm(*proposals):
        pairs = [(RecoveryObligation(setting, invariant, CAN_ELECT, side), strategy) for side, strategy in proposals]
        return confirm_recovery(setting, invariant, CAN_ELECT, pairs, SECONDS, DEFAULT_RUN)

    assert confirm(((0, 1), proof.strategies[0])) == proof
    with expect_refutation():
        assert confirm(((0, 1), Strategy(((),)))) is None
    assert confirm(((0, 1, 2), proof.strategies[0])) is None
    assert confirm() is None
