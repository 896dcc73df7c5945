"""The table of fault tolerance follows from the quorums, and says `proved` only where a proof applies."""

from dataclasses import replace

import pytest

from oneleader import api
from oneleader.modelcheck.base.run import DEFAULT_RUN
from oneleader.modelcheck.fault_tolerance.scenarios import Answer
from oneleader.modelcheck.liveness.models.needs import OLD_MESSAGES, Need
from oneleader.modelcheck.proof.trusted.recovery.schedule import CAN_ELECT, RecoveryProof
from oneleader.report.crashes import evaluate_crashes
from oneleader.report.earlier.weaker_results import choose_weaker, restrict_tolerance
from oneleader.report.evidence import Evidence
from oneleader.report.model import ToleranceRow, ToleranceSection, state
from oneleader.report.phrases import describe_conditions
from oneleader.report.tolerance import build_tolerance_section
from oneleader.report.wording import load_wording
from oneleader.sizing.compare.tolerance import Tolerance, count_crashes
from tests.modelcheck.proof.trusted.certificate.write_support import SPEC
from tests.report.made import (
    LEASE,
    RAFT,
    RING,
    configure,
    load_built_in,
    make_exploration,
    make_proofs,
    verdict,
)
from tests.sizing.compare.made import make_scenario_result

WEIGHTED = SPEC.replace("    votes:", "    given heavy: bool\n    votes:", 1) + (
    "define quorum(s: set of node): forall n in node: n.heavy implies n in s\n"
)


def tabulate(evidence: Evidence) -> dict[str, list[str]]:
    """Return the rows by the last part of their kind. A cell is a figure, or the last part of its kind."""
    return {
        row.title.kind.partition(".")[2]: [
            load_wording().format(cell) if isinstance(cell, str) or cell.values else cell.kind.partition(".")[2]
            for cell in row.cells
        ]
        for row in build_tolerance_section(evidence).rows
    }


@pytest.mark.parametrize("name", ["raft", "members"])
def test_majorities_of_three_to_five_nodes(name: str) -> None:
    rows = tabulate(Evidence(load_built_in(name)))
    assert (rows["smallest"], rows["spare"]) == (["2", "3", "3"], ["1", "1", "2"])
    assert rows["splits"] == ["none", "2 + 2", "none"]


def test_figures_follow_the_spec_s_own_quorum() -> None:
    rows = tabulate(Evidence(api.parse(SPEC + "define quorum(s: set of node): s == node\n")))
    assert (rows["smallest"], rows["spare"]) == (["3", "4", "5"], ["0", "0", "0"])


def test_sizes_that_an_assumption_excludes_have_no_column():
    rows = tabulate(Evidence(api.parse(SPEC + "assume large: size(node) >= 5\n")))
    assert rows["smallest"] == ["3"]


def test_quorums_with_constants_are_computed_for_the_values_in_the_table() -> None:
    protocol = api.parse(WEIGHTED)
    examples = tabulate(Evidence(protocol))
    assert (examples["example_constants"][1], examples["smallest"][1]) == ("heavy=false,true,false,true", "2")
    deployment = configure(protocol, exclusive=False, given={"heavy": {"node1": False, "node2": True, "node3": False}})
    rows = tabulate(Evidence(protocol, deployment=deployment))
    assert (rows["smallest"], rows["spare"]) == (["1", "unknown", "unknown"], ["0", "unknown", "unknown"])


def test_results_are_stated_only_for_their_sizes() -> None:
    checked = (verdict(RAFT, make_exploration(RAFT, (4,))),)
    rows = tabulate(Evidence(RAFT, checked, make_proofs(RAFT, (3,)), recovery=(RecoveryProof(CAN_ELECT, 3, ()),)))
    assert rows["safety"] == ["proved", "checked", "unchecked"]
    assert rows["elects"] == ["proved", "unchecked", "unchecked"]


def test_configured_size_gets_a_column() -> None:
    assert tabulate(Evidence(RAFT, deployment=configure(RAFT, nodes=7)))["spare"] == ["1", "1", "2", "3"]


def test_spec_without_quorums_has_no_figures() -> None:
    assert list(tabulate(Evidence(RING))) == ["safety"]


def test_crashes_name_their_evidence_and_may_only_be_understated() -> None:
    evidence = Evidence(RAFT, recovery=(RecoveryProof(CAN_ELECT, None, ()),))
    results = evaluate_crashes(evidence, evidence.subject.row, None, DEFAULT_RUN)
    proved = build_tolerance_section(evidence, results)
    assert proved.rows[0].cells == ("1", "1", "2")
    assert {cell.kind for cell in proved.rows[1].cells} == {"evidence.proved"}
    samples = {
        cluster: Tolerance(tuple(replace(crash, is_tested=True, states=10) for crash in result.crashes), ())
        for cluster, result in results.items()
    }
    tested = build_tolerance_section(evidence, samples)
    assert {cell.kind for cell in tested.rows[1].cells} == {"evidence.tested"}
    assert restrict_tolerance(tested, proved, RAFT) == restrict_tolerance(proved, tested, RAFT) == tested


@pytest.mark.parametrize(
    ("stored", "is_true"), [("unknown", True), ("at least 1", True), ("at least 2", False), ("0", False)]
)
def test_stored_number_of_crashes_is_accepted_only_if_it_follows(stored: str, is_true: bool) -> None:
    assert (choose_weaker(stored, "1") == stored) is is_true


@pytest.mark.parametrize(
    ("title", "cells", "is_accepted"),
    [
        ("evidence", (state("evidence.bounded", bounds="term <= 7"), state("evidence.proved")), True),
        ("evidence", (state("evidence.bounded", bounds="Byzantine nodes"), state("evidence.proved")), False),
        ("own_constants", ("unknown", "heavy=true,false"), False),
    ],
)
def test_weaker_cell_cannot_add_a_claim_or_hide_a_condition(title, cells, is_accepted) -> None:
    stored, computed = (
        ToleranceSection(
            columns=("3",), rows=(ToleranceRow(title=state(f"tolerance.{title}"), cells=(cell,)),), remarks=()
        )
        for cell in cells
    )
    assert (restrict_tolerance(stored, computed, RAFT) == stored) is is_accepted


def test_each_process_type_has_its_own_number_of_crashes() -> None:
    def survives(_, __, scenario):
        answer = Answer.SURVIVES if all(name.kind == "client" for name in scenario.down) else Answer.DOES_NOT
        return make_scenario_result(scenario, answer)

    evidence = Evidence(LEASE)
    cluster = evidence.subject.list_clusters()[0]
    rows = build_tolerance_section(evidence, {cluster: count_crashes(LEASE, cluster.counts, survives)}).rows
    figures = {row.title.values["name"]: row.cells[0] for row in rows if row.title.kind == "tolerance.crashes_of_kind"}
    assert figures == {"client": str(max(cluster.counts)), "lock_service": "0", "storage": "0"}


def test_number_for_one_process_type_names_its_input() -> None:
    def survives(_, __, scenario):
        if any(name.kind != "client" for name in scenario.down):
            return make_scenario_result(scenario, Answer.DOES_NOT)
        needs = (Need(frozenset({"force"})),) if len(scenario.down) > 1 else ()
        return replace(make_scenario_result(scenario, Answer.SURVIVES), needs=needs)

    evidence = Evidence(LEASE)
    cluster = evidence.subject.list_clusters()[0]
    section = build_tolerance_section(evidence, {cluster: count_crashes(LEASE, cluster.counts, survives)})
    assert "tolerance.needs_of_kind" in {remark.kind for remark in section.remarks}


def test_stored_caveat_about_delayed_messages_is_accepted() -> None:
    first, last = state("tolerance.from_compare"), state("tolerance.without_quorum")
    computed = ToleranceSection(columns=(), rows=(), remarks=(first, last))
    stored = ToleranceSection(columns=(), rows=(), remarks=(first, state("tolerance.delayed_messages"), last))
    assert restrict_tolerance(stored, computed, RAFT) == stored
    assert restrict_tolerance(computed, computed, RAFT) == computed


def test_stored_condition_on_old_messages_may_be_added_but_no_other_removed():
    def build_section(*needs, others=()):
        remarks = [state("tolerance.needs", conditions=describe_conditions(needs))] if needs else []
        return ToleranceSection(columns=(), rows=(), remarks=(*remarks, *others))

    old, resume = Need(frozenset({OLD_MESSAGES})), Need(frozenset({"resume"}))
    stored = build_section(old, resume, others=[state("tolerance.delayed_messages")])
    assert restrict_tolerance(stored, build_section(resume), RAFT) == stored
    assert restrict_tolerance(build_section(old), build_section(resume), RAFT) == build_section(resume)
