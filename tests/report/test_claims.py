"""No sentence of a report says more than was shown."""

from dataclasses import replace
from itertools import product
from pathlib import Path

import pytest

from oneleader import api
from oneleader.modelcheck.evidence.facts import Method, Refuted, Scope
from oneleader.modelcheck.evidence.outcome import Status
from oneleader.modelcheck.liveness.models.needs import Need
from oneleader.modelcheck.liveness.results import BoundedResponseResult, Reason
from oneleader.modelcheck.proof.trusted.recovery.schedule import CAN_ELECT, RecoveryProof, Round, Strategy
from oneleader.modelcheck.proof.trusted.runtime_models.guarantees import Guarantee
from oneleader.modelcheck.search.models import build_models
from oneleader.modelcheck.search.options import EngineKind, EngineOptions
from oneleader.modelcheck.search.schedule.checks import Options, run_check
from oneleader.modelcheck.search.verdict import Result
from oneleader.report import claims, edit, limits, phrases
from oneleader.report.checks import build_check_section
from oneleader.report.evidence import Evidence
from oneleader.report.guarantees import list_lease_terms, list_runtime_assumptions
from oneleader.report.model import ClaimStatus
from oneleader.report.properties import describe_assumed_delay
from oneleader.report.wording import load_wording
from oneleader.spec.builtin import list_builtin_specs
from oneleader.spec.protocol import Fault, FaultKind, Network, Protocol
from oneleader.spec.typechecking.typecheck import load
from tests.golden import assert_golden
from tests.recipes.recipes_support import edit_production
from tests.report import made
from tests.report.made import (
    HOLDS,
    LEADS,
    LEASE,
    RAFT,
    RING,
    configure,
    list_property_results,
    make_exploration,
    make_proofs,
    verdict,
    without,
)


def in_words(function):
    return lambda *arguments, **options: load_wording().apply(function(*arguments, **options))


build_claims, list_exclusions = in_words(made.build_claims), in_words(limits.list_exclusions)
state_results = in_words(claims.state_results)
describe_environment = in_words(phrases.describe_environment)
describe_bounded_sizes = in_words(phrases.describe_bounded_sizes)
FAULTS = {kind: in_words(phrases.name_fault)(kind) for kind in FaultKind}


def first(evidence: Evidence) -> tuple[ClaimStatus, str]:
    claim = build_claims(evidence, "1.2.3")[0]
    return claim.standing, claim.text


def hash_of(protocol: Protocol) -> str:
    return protocol.source.sha256[:12]


def test_proof_for_any_size_is_claimed_in_one_sentence() -> None:
    checked = verdict(RAFT, make_exploration(RAFT, (3,)))
    evidence = Evidence(RAFT, (checked,), make_proofs(RAFT, (3,), (None,)))
    claim = "there is at most one leader per term (Oneleader 1.2.3"
    under = "under message loss, duplication, reordering, partitions and restarts"
    said = f"Proved: for any number of nodes, {under}, {claim}, spec {hash_of(RAFT)})."
    assert first(evidence) == (ClaimStatus.PROVED, said)


def test_recovery_claim_states_its_condition() -> None:
    evidence = Evidence(RAFT, proved=make_proofs(RAFT, (None,)), recovery=(RecoveryProof(CAN_ELECT, None, ()),))
    assert build_claims(evidence, "1.2.3")[1].text.startswith(
        "Proved: for two or more nodes, under message loss, duplication, reordering and restarts, "
        "as long as a quorum of the nodes is up and connected, it can elect a new leader from every reachable state"
    )


def test_proof_for_fixed_sizes_names_them_and_excludes_others() -> None:
    evidence = Evidence(RAFT, proved=make_proofs(RAFT, (3,), (5,)))
    assert first(evidence)[1].startswith("Proved: for 3 and 5 nodes, ")
    assert "For `one_leader_per_token`: a proof for sizes other than 3 and 5 nodes." in list_exclusions(evidence)


def test_bounded_check_claim_states_its_bounds() -> None:
    evidence = Evidence(RAFT, (verdict(RAFT, make_exploration(RAFT, (3,)), make_exploration(RAFT, (4,))),))
    standing, text = first(evidence)
    assert standing is ClaimStatus.CHECKED
    assert text.startswith("Checked within bounds, not proved: for 3 and 4 nodes within term <= 2, ")
    assert "not_claimed.beyond_bounds" in [limit.kind for limit in limits.list_exclusions(evidence)]


def test_claim_omits_bounds_that_were_never_reached() -> None:
    evidence = Evidence(RING, (verdict(RING, make_exploration(RING, (3,), reached=frozenset())),))
    text = first(evidence)[1]
    assert "for 3 nodes, on a reliable network without faults, there is at most one leader" in text
    assert text.startswith("Checked in every reachable state")


def test_claim_omits_faults_that_the_check_excluded() -> None:
    """Rows of a check may leave out what the spec supposes to happen."""
    some = make_exploration(LEASE, (2, 1, 1)), make_exploration(LEASE, (2, 1, 1), without=frozenset({FaultKind.PAUSE}))
    texts = [claim.text for claim in build_claims(Evidence(LEASE, (verdict(LEASE, some[1]),)), "1")]
    assert len(texts) == 1
    assert "pauses" not in texts[0]
    assert "clock drift" in texts[0]
    both = build_claims(Evidence(LEASE, (verdict(LEASE, *some),)), "1")
    assert ["pauses" in claim.text for claim in both] == [True, False]


def test_incomplete_search_claims_nothing() -> None:
    cut = make_exploration(RAFT, (3,), {LEADS: Result.UNDECIDED}, status=Status.MEMORY)
    standing, text = first(Evidence(RAFT, (verdict(RAFT, cut),)))
    assert standing is ClaimStatus.UNKNOWN
    assert text.startswith("Unknown: `one_leader_per_token` could not be decided for 3 nodes")
    whole = build_claims(Evidence(RAFT, (verdict(RAFT, make_exploration(RAFT, (3,)), cut),)), "1")
    assert [claim.standing for claim in whole] == [ClaimStatus.UNKNOWN, ClaimStatus.CHECKED]


def test_refuted_claim_comes_first() -> None:
    wrong = make_exploration(RAFT, (3,), {LEADS: Result.VIOLATED}, status=Status.VIOLATION)
    standing, text = first(Evidence(RAFT, (verdict(RAFT, wrong),)))
    assert standing is ClaimStatus.REFUTED
    assert text.startswith(
        "Violated by a counterexample of 0 steps: "
        "with 3 nodes, under message loss, duplication, reordering and restarts, two nodes can be leader"
    )


def test_liveness_violation_is_listed_before_proof() -> None:
    wrong = make_exploration(RAFT, (3,), {**HOLDS, "there_is_a_leader": Result.VIOLATED})
    found = build_claims(Evidence(RAFT, (verdict(RAFT, wrong),), make_proofs(RAFT, (None,))), "1")
    assert [claim.standing for claim in found] == [ClaimStatus.REFUTED, ClaimStatus.PROVED]
    assert "`there_is_a_leader` does not hold" in found[0].text


def test_proof_contradicted_by_counterexample_is_discarded() -> None:
    wrong = make_exploration(RAFT, (3,), {LEADS: Result.VIOLATED}, status=Status.VIOLATION)
    evidence = Evidence(RAFT, (verdict(RAFT, wrong),), make_proofs(RAFT, (None,)))
    assert [claim.standing for claim in build_claims(evidence, "1")] == [ClaimStatus.REFUTED]
    assert any("a bug in Oneleader" in line for line in list_exclusions(evidence))


def test_violation_at_other_size_keeps_proof_claim() -> None:
    wrong = make_exploration(RAFT, (4,), {LEADS: Result.VIOLATED}, status=Status.VIOLATION)
    found = build_claims(Evidence(RAFT, (verdict(RAFT, wrong),), make_proofs(RAFT, (3,))), "1")
    assert [claim.standing for claim in found] == [ClaimStatus.REFUTED, ClaimStatus.PROVED]
    assert found[1].text.startswith("Proved: for 3 nodes, ")


def test_unreached_reachable_property_is_refuted() -> None:
    checked = verdict(RAFT, make_exploration(RAFT, (3,)), never=("a_second_term_is_led",))
    found = build_claims(Evidence(RAFT, (checked,), make_proofs(RAFT, (None,))), "1")
    assert found[0].standing is ClaimStatus.REFUTED
    assert "`a_second_term_is_led` is never reached" in found[0].text


def test_property_that_excludes_a_fault_is_claimed_without_it() -> None:
    names = ("one_believes",)
    apart = without(make_proofs(LEASE, (None, 1, 1), names=names), FaultKind.PAUSE)
    found = build_claims(Evidence(LEASE, proved=make_proofs(LEASE, (None, 1, 1)) + apart), "1")
    assert found[0].text.startswith(
        "Proved: for any number of clients with 1 lock_service and 1 storage, under message loss, "
    )
    assert "within the spec's timing assumptions, there is at most one leader per fencing token" in found[0].text
    assert "assuming no pauses, `one_believes` is always true" in found[1].text
    assert "pauses of client" not in found[1].text


@pytest.mark.parametrize("flags", [*product((False, True), repeat=3)])
def test_environment_description_matches_network_and_faults(flags: tuple[bool, ...]) -> None:
    words = dict(zip(("loss", "duplication", "reordering"), flags, strict=True))
    for kind in FaultKind:
        said = describe_environment(Network(**words), (Fault(kind, 2),), timed=False)
        assert all((word in said) is there for word, there in words.items())
        assert [name for name in FAULTS.values() if name in said] == [FAULTS[kind]]
        assert "(up to 2)" in said
    assert describe_environment(Network(*flags), (Fault(FaultKind.CRASH, 0),), timed=False) == describe_environment(
        Network(*flags), (), timed=False
    )


def test_exclusions_list_faults_that_the_spec_does_not_model() -> None:
    said = " ".join(list_exclusions(Evidence(RAFT, proved=make_proofs(RAFT, (None,)))))
    assert "disk loss" in said
    assert "message loss" not in said
    reliable = replace(RAFT, network=Network(loss=False, duplication=False, reordering=False))
    assert "message loss" in " ".join(list_exclusions(Evidence(reliable, proved=make_proofs(reliable, (None,)))))


def test_subsumed_searches_are_not_listed() -> None:
    models = [model for one in RAFT.checks for model in build_models(RAFT, one, Options())]
    searches = [replace(make_exploration(RAFT, model.sizes), model=model) for model in models]
    assert [model.sizes for model in models] == [(3,), (3,), (4,), (5,)]
    assert describe_bounded_sizes(RAFT, searches) == "3 nodes within term <= 3; 4 and 5 nodes within term <= 2"
    assert describe_bounded_sizes(RAFT, (searches[0], searches[0])) == "3 nodes within term <= 2"


def check_evidence(text, process="node"):
    protocol = api.parse(f"protocol p\nprocess {process}:\n    n: nat = 0\n{text}\n")
    options = Options(choice=EngineOptions(EngineKind.PYTHON))
    return Evidence(protocol, (run_check(protocol, protocol.checks[0], options),))


@pytest.mark.parametrize(
    ("rows", "scope"),
    [
        (["3 nodes, 1 founders"], "3 nodes with 1 founder"),
        (["2, 3 nodes, 2 founders"], "2 nodes; 3 nodes with 2 founders"),
        (["3 nodes, 1 founders", "3 nodes, 2 founders"], "3 nodes with 1 founder; 3 nodes with 2 founders"),
        (["3 nodes, 1 founders", "3 nodes"], "3 nodes"),
    ],
)
def test_claim_names_the_founders_unless_all_nodes_are(rows, scope):
    text = "    durable members: set of node = founders\naction go if self in members: n := 1\nsafety low: n < 2\n"
    evidence = check_evidence("\n    ".join([f"{text}check c:", *rows]))
    assert f"for {scope}, " in first(evidence)[1]
    assert in_words(list_property_results)(evidence)[-1].where == scope
    assert any("founder" in row.sizes for row in in_words(build_check_section)(evidence.verdicts[0]).explored)


@pytest.mark.parametrize(
    ("founders", "scope"), [((1, 2), "2 nodes (n <= 1)"), ((2, 1), "2 nodes")], ids=["first", "last"]
)
def test_row_with_fewer_founders_leaves_the_scope_as_stored_reports_have_it(founders, scope):
    text = "    durable members: set of node = founders\naction go if size(members) == 1: n := n + 1\n"
    rows = (f"2 nodes, {count} founders, n <= 1" for count in founders)
    evidence = check_evidence("\n    ".join([f"{text}safety low: n < 5\ncheck c:", *rows]))
    assert in_words(list_property_results)(evidence)[-1].where == scope


@pytest.mark.parametrize("guard", ["fast", "not fast"])
def test_claim_names_a_bound_that_only_some_constants_reach(guard):
    text = f"    given fast: bool\naction go if {guard}: n := n + 1\nsafety low: n < 5\ncheck c: 2 nodes, n <= 2"
    assert "n <= 2" in first(check_evidence(text))[1]


def test_witness_is_not_restricted_by_a_bound_that_other_constants_reach():
    text = "    given fast: bool\naction go if fast or n == 0: n := n + 1\nreachable moved: n == 1\n"
    assert in_words(list_property_results)(check_evidence(f"{text}check c: 2 nodes, n <= 2"))[-1].where == "2 nodes"


def test_claim_names_the_ordered_founders_that_were_searched():
    text = """    durable members: set of node = founders
action go if self in members: n := size({p in node if p <= self})
safety not_two: n != 2
safety not_three: n != 3
check c: 3 nodes, 1 founders"""
    row = in_words(list_property_results)(check_evidence(text, "node ordered"))[-1]
    assert (row.name, row.answer) == ("not_three", Result.UNDECIDED.value)
    assert row.remark == "holds within bounds for 3 nodes with 1 founder (node1)"


def test_result_does_not_claim_a_network_fault_that_one_row_excludes():
    evidence = check_evidence("network: loss\nsafety low: n < 1\ncheck c:\n    1 node\n    2 nodes, without loss")
    row = list_property_results(evidence)[-1]
    assert (row.remark.kind, row.remark.values) == ("remark.checked_without", {"faults": ("loss",)})
    assert edit._describe_environment(evidence, row).kind == "environment.perfect"


def list_kinds(evidence: Evidence) -> list[str]:
    return [claim.text.values["claim"].kind for claim in made.build_claims(evidence, "1")]


def test_guarantees_are_claimed_instead_of_disclaimed() -> None:
    evidence = Evidence(RAFT, proved=make_proofs(RAFT, (None,)), guarantees=tuple(Guarantee))
    assert list_kinds(evidence) == ["claim.exclusive", "claim.proved", "claim.rejoin_exclusive"]
    exclusions = {statement.kind: statement.values for statement in limits.list_exclusions(evidence)}
    assert "not_claimed.pause" in exclusions
    assert "not_claimed.exclusivity" not in exclusions
    assert [fault.kind for fault in exclusions["not_claimed.faults"]["faults"]] == ["unmodelled.byzantine"]
    assert len(list_exclusions(evidence)) == len(exclusions)
    assert all(bound in first(evidence)[1] for bound in ("1%", "100 ms"))


def test_restored_variables_are_an_assumption() -> None:
    *_, fact = list_runtime_assumptions(Evidence(RAFT, guarantees=tuple(Guarantee), restored=("lsn",)))
    assert (fact.text.kind, fact.text.values) == ("assumption.restored", {"variables": "`lsn`"})


def test_guarantee_is_not_the_verdict_on_an_unproved_spec() -> None:
    cut = make_exploration(RAFT, (3,), {LEADS: Result.UNDECIDED}, status=Status.MEMORY)
    evidence = Evidence(RAFT, (verdict(RAFT, cut),), guarantees=(Guarantee.EXCLUSIVE,))
    assert list_kinds(evidence) == ["claim.open", "claim.exclusive"]


def test_expected_failover_follows_from_the_default_timers() -> None:
    production, _ = load(list_builtin_specs()["production"])
    *_, failover = list_lease_terms(Evidence(production, guarantees=(Guarantee.EXCLUSIVE,)))
    assert failover.text.values == {"promise_ms": 408, "failover_ms": 380}


@pytest.mark.parametrize(
    ("network", "has_delay", "excluded", "count"),
    [
        (Network(loss=True, duplication=False, reordering=False), False, (), 1),
        (Network(loss=False, duplication=True, reordering=True), False, (), 1),
        (Network(loss=False, duplication=False, reordering=True), False, (), 0),
        (Network(loss=True, duplication=False, reordering=True), True, (), 0),
        (Network(loss=True, duplication=True, reordering=True), False, (FaultKind.CUT,), 0),
    ],
    ids=["loss", "growing set", "no loss", "bounded delay", "without cut"],
)
def test_proof_names_partitions_only_if_its_network_covers_them(network, has_delay, excluded, count) -> None:
    protocol = replace(LEASE, network=network, timing=replace(LEASE.timing, delay=1000 if has_delay else None))
    proof = without(make_proofs(replace(protocol, faults=()), (2, 1, 1)), *excluded)
    assert first(Evidence(protocol, proved=proof))[1].count("partitions") == count


def test_declared_partitions_are_named_once() -> None:
    proof = make_proofs(replace(RAFT, faults=(Fault(FaultKind.PARTITION),)), (None,))
    assert first(Evidence(RAFT, proved=proof))[1].count("partitions") == 1


def test_guarantees_are_claimed_for_generated_nodes() -> None:
    evidence = Evidence(RAFT, proved=make_proofs(RAFT, (None,)), guarantees=tuple(Guarantee))
    sentences = "".join(f"{claim.text}\n" for claim in build_claims(evidence, "1.2.3"))
    assert_golden(Path(__file__).parent / "golden" / "guarantees.txt", sentences.replace(hash_of(RAFT), "HASH"))


@pytest.mark.parametrize("is_wider", [False, True])
def test_proof_for_a_less_reliable_network_is_an_exception_to_the_disclaimer(is_wider: bool) -> None:
    protocol = replace(RAFT, network=Network(loss=False, duplication=False, reordering=True))
    proof = make_proofs(RAFT if is_wider else protocol, (None,))
    kinds = [statement.kind for statement in limits.list_exclusions(Evidence(protocol, (), proof))]
    assert ("not_claimed.wider_proof" in kinds) is is_wider


@pytest.mark.parametrize("is_proved", [True, False])
def test_every_claim_that_holds_quotes_the_assumptions(is_proved: bool) -> None:
    protocol = api.parse(edit_production("zones"))
    evidence = Evidence(protocol, (verdict(protocol, make_exploration(protocol, (3,))),), guarantees=tuple(Guarantee))
    if is_proved:
        proved = make_proofs(protocol, (None,))
        evidence = replace(evidence, proved=proved, recovery=(RecoveryProof(CAN_ELECT, None, ()),))
    assert ["spans_zones(node)" in claim.text for claim in build_claims(evidence, "1")] == [True] * (3 + is_proved)


def test_recovery_claim_names_the_actions_of_its_proof() -> None:
    proof = RecoveryProof(CAN_ELECT, None, (Strategy(((Round("action", "campaign", "coordinator"),),)),))
    evidence = Evidence(RAFT, proved=make_proofs(RAFT, (None,)), recovery=(proof,))
    assert ["`campaign`" in claim.text for claim in build_claims(evidence, "1")] == [False, True]


def test_limit_on_sizes_names_only_the_properties_that_have_it() -> None:
    proofs = make_proofs(RAFT, (None,)) + make_proofs(RAFT, (3,), names=(LEADS, "own"))
    gaps = limits.list_exclusions(Evidence(RAFT, proved=proofs))
    assert [gap.values["properties"] for gap in gaps if gap.kind == "not_claimed.property_sizes"] == ["`own`"]


def test_guarantee_that_the_configuration_turns_off_is_not_the_verdict() -> None:
    evidence = Evidence(RAFT, proved=make_proofs(RAFT, (None,)), guarantees=(Guarantee.EXCLUSIVE,))
    assert list_kinds(replace(evidence, deployment=configure(RAFT, exclusive=False)))[0] == "claim.proved"


def test_each_property_is_claimed_once_for_its_widest_sizes() -> None:
    fixed = make_proofs(LEASE, (3, 1, 1), names=(LEADS, "one_believes"))
    general, own = build_claims(Evidence(LEASE, proved=fixed + make_proofs(LEASE, (None, 1, 1))), "1")
    assert all(words in general.text for words in ("any number of clients", "one leader"))
    assert all(words in own.text for words in ("3 clients", "`one_believes`"))


@pytest.mark.parametrize("full_link", [0, 4])
def test_worst_case_of_a_deadline_is_a_claim_with_its_condition(full_link: int) -> None:
    deadline = next(claim for claim in LEASE.properties if claim.within is not None)
    search = make_exploration(LEASE, LEASE.checks[0].rows[0].sizes[0], {**HOLDS, deadline.name: Result.HOLDS})
    result = BoundedResponseResult(deadline, Reason.IN_TIME, latest=1234, full_link=full_link)
    evidence = Evidence(LEASE, (verdict(LEASE, replace(search, liveness=(result,))),))
    claim = build_claims(evidence, "1.2.3")[-1]
    assert claim.standing is ClaimStatus.CHECKED
    assert "1234 ms" in claim.text
    assert ("4 messages" in claim.text) is bool(full_link)


def test_deadline_is_claimed_only_if_it_holds_for_all_values_of_the_constants() -> None:
    deadline = next(claim for claim in LEASE.properties if claim.within is not None)
    search = make_exploration(LEASE, LEASE.checks[0].rows[0].sizes[0], {**HOLDS, deadline.name: Result.HOLDS})

    def is_claimed(*reasons: Reason) -> bool:
        searches = (
            replace(
                search,
                model=replace(search.model, given=((("client", "rank"), (rank,)),)),
                liveness=(BoundedResponseResult(deadline, reason, latest=1234),),
            )
            for rank, reason in enumerate(reasons)
        )
        evidence = Evidence(LEASE, (verdict(LEASE, *searches),))
        return any("1234 ms" in claim.text for claim in state_results(evidence, "1.2.3"))

    assert is_claimed(Reason.IN_TIME, Reason.IN_TIME)
    assert not is_claimed(Reason.IN_TIME, Reason.TIME_BEYOND_BOUNDS)
    assert not is_claimed(Reason.TIME_BEYOND_BOUNDS, Reason.IN_TIME)


def list_deadline_claims(*results: BoundedResponseResult, overall: Result = Result.HOLDS) -> list[str]:
    """Return the claims about a deadline that has these results for 1, 2 and more clients."""
    searches = (
        replace(make_exploration(LEASE, (clients, 1, 1), {**HOLDS, result.claim.name: overall}), liveness=(result,))
        for clients, result in enumerate(results, 1)
    )
    evidence = Evidence(LEASE, (verdict(LEASE, *searches),))
    return [claim.text for claim in state_results(evidence, "1.2.3") if results[0].claim.name in claim.text]


@pytest.mark.parametrize("search_count", [1, 2])
@pytest.mark.parametrize(
    ("reason", "needs"),
    [
        (Reason.TESTED_IN_TIME, ()),
        (Reason.TIME_BEYOND_BOUNDS, ()),
        (None, ()),
        (Reason.IN_TIME, (Need(frozenset({"release"})),)),
    ],
)
def test_deadline_that_is_tested_undecided_or_conditional_is_not_claimed(reason, needs, search_count) -> None:
    deadline = next(claim for claim in LEASE.properties if claim.within is not None)
    result = BoundedResponseResult(deadline, reason, latest=1234, needs=needs)
    assert list_deadline_claims(*[result] * search_count) == []


def test_deadline_is_claimed_with_the_worst_case_of_all_sizes() -> None:
    deadline = next(claim for claim in LEASE.properties if claim.within is not None)
    results = (BoundedResponseResult(deadline, Reason.IN_TIME, latest=latest) for latest in (1234, 2345))
    (text,) = list_deadline_claims(*results)
    assert "2345 ms" in text and "2 clients" in text


def test_deadline_is_not_claimed_if_some_values_of_the_constants_were_skipped() -> None:
    deadline = next(claim for claim in LEASE.properties if claim.within is not None)
    assert list_deadline_claims(BoundedResponseResult(deadline, Reason.IN_TIME), overall=Result.UNDECIDED) == []


def test_claim_of_a_deadline_states_the_timing_of_its_search() -> None:
    deadline = next(claim for claim in LEASE.properties if claim.within is not None)
    (text,) = list_deadline_claims(BoundedResponseResult(deadline, Reason.IN_TIME))
    assert all(load_wording().phrases[f"remark.{kind}"] in text for kind in ("no_delay", "declared_durations"))


@pytest.mark.parametrize(
    ("timing", "kinds"),
    [("", ["remark.short_delay"]), ("timed: tick 1 s", ["remark.no_delay"]), ("timed: tick 1 s, delay 1 s", [])],
)
def test_deadline_states_the_delay_that_the_spec_does_not(timing: str, kinds: list[str]) -> None:
    protocol = api.parse(
        "protocol p\nprocess node:\n    done: bool = false\n    timer wait: 1 s\nmessage go()\nnetwork: loss\n"
        "on start: reset wait\non timeout wait: broadcast go()\non go() from peer: done := true\n"
        f"recovers soon within 5 s: exists n in node: n.done\n{timing}\n"
    )
    evidence, deadline = Evidence(protocol), protocol.properties[-1]
    assert [remark.kind for remark in describe_assumed_delay(evidence, deadline)] == kinds


@pytest.mark.parametrize(
    ("formula", "is_recognized"),
    [
        (": forall a, b in node: a.leads and b.leads implies a == b", True),
        (": size({a in node if a.leads}) <= 1", True),
        (": size({a in node if a.leads}) <= 2", False),
        (": forall a, b in node: a.leads and b.leads and a.term == b.term implies a == b", False),
        (": forall a, b in node: a.leads and b.leads implies a.term == b.term", False),
        (" without restart: size({a in node if a.leads}) <= 1", False),
    ],
)
def test_one_leader_at_a_time_is_disclaimed_unless_a_property_proves_it(formula: str, is_recognized: bool) -> None:
    protocol = api.parse(
        "protocol p\nprocess node:\n    leads: bool = false\n    term: nat = 0\nfaults: restart\n"
        f"action lead: leads := true\nleader if leads with token term\nsafety alone{formula}\n"
    )
    for names, is_proved in ((("one_leader_per_token", "alone"), is_recognized), (("one_leader_per_token",), False)):
        proof = make_proofs(protocol, (None,), names=names)
        kinds = {gap.kind for gap in limits.list_exclusions(Evidence(protocol, proved=proof))}
        assert (limits.STATED_EXCLUSIVITY in kinds, "not_claimed.exclusivity" in kinds) == (is_proved, not is_proved)


@pytest.mark.parametrize(
    ("results", "proved", "is_stated"),
    [
        ({1: Result.HOLDS, 2: Result.HOLDS}, (), True),
        ({2: Result.HOLDS, 3: Result.UNDECIDED}, (None,), True),
        ({1: Result.HOLDS}, (), False),
        ({}, (1,), False),
        ({2: Result.HOLDS, 3: Result.UNDECIDED}, (), False),
        ({3: Result.UNDECIDED}, (2,), False),
    ],
)
def test_one_leader_at_a_time_is_disclaimed_if_it_is_open_or_trivial(
    results: dict[int, Result], proved: tuple[int | None, ...], is_stated: bool
) -> None:
    protocol = api.parse(
        "protocol p\nprocess node:\n    leads: bool = false\naction lead: leads := true\n"
        "leader if leads with token 1\nsafety alone: size({a in node if a.leads}) <= 1\ncheck c: 2 nodes\n"
    )
    searches = (make_exploration(protocol, (size,), {**HOLDS, "alone": result}) for size, result in results.items())
    proofs = make_proofs(protocol, *((size,) for size in proved), names=("alone",))
    gaps = limits.list_exclusions(Evidence(protocol, (verdict(protocol, *searches),), proofs))
    kinds = {gap.kind for gap in gaps}
    assert (limits.STATED_EXCLUSIVITY in kinds, "not_claimed.exclusivity" in kinds) == (is_stated, not is_stated)


@pytest.mark.parametrize("omitted", ["nothing", "restart", "loss"])
def test_one_leader_at_a_time_is_disclaimed_if_its_check_omits_a_fault(omitted: str) -> None:
    protocol = api.parse(
        "protocol p\nprocess node:\n    leads: bool = false\naction lead: leads := true\n"
        "network: loss\nfaults: restart\n"
        "leader if leads with token 1\nsafety alone: size({a in node if a.leads}) <= 1\ncheck c: 2 nodes\n"
    )
    search = make_exploration(protocol, (2,), {**HOLDS, "alone": Result.HOLDS})
    changes = {"restart": {"faults": ()}, "loss": {"network": replace(protocol.network, loss=False)}}
    search = replace(search, model=replace(search.model, **changes.get(omitted, {})))
    kinds = {gap.kind for gap in limits.list_exclusions(Evidence(protocol, (verdict(protocol, search),)))}
    assert (limits.STATED_EXCLUSIVITY in kinds) is (omitted == "nothing")
    assert ("not_claimed.exclusivity" in kinds) is (omitted != "nothing")


def test_failure_of_the_comparison_refutes_a_proved_spec() -> None:
    failed = Refuted("fault_tolerance", Scope.of_spec(RAFT, (3,)), Method.FAULT_SCENARIOS, "some found no leader")
    evidence = Evidence(RAFT, proved=make_proofs(RAFT, (None,)), compared=(failed,))
    assert [claim.standing for claim in build_claims(evidence, "1")] == [ClaimStatus.REFUTED, ClaimStatus.PROVED]
