"""The first screen of a report follows from its findings, and the deployed sizes decide it."""

from dataclasses import replace
from pathlib import Path

import msgspec
import pytest

from oneleader import api
from oneleader.modelcheck.evidence.outcome import Status
from oneleader.modelcheck.evidence.table import Answer, Mark
from oneleader.modelcheck.search.verdict import Result
from oneleader.report.changes import build_changes_section
from oneleader.report.deployed_sizes import ALL_SIZES, DeployedSizes
from oneleader.report.earlier.wordings import list_statements
from oneleader.report.evidence import UNCOVERED, Evidence
from oneleader.report.findings import list_findings
from oneleader.report.grading import Grading
from oneleader.report.layout import choose_layout
from oneleader.report.model import Baseline, Cause, ClaimStatus, Finding, Layout, state
from oneleader.report.opening import read_grading
from oneleader.report.overview import build_overview
from oneleader.report.promises import list_promises
from oneleader.report.quotation import quote_findings
from oneleader.report.verify import parse_report
from oneleader.report.wording import load_wording
from oneleader.spec.protocol import FaultKind
from tests.golden import assert_golden
from tests.recipes.recipes_support import edit_production
from tests.report.made import HOLDS, LEADS, LEASE, RAFT, make_exploration, make_proofs, verdict, without
from tests.report.page_support import read_fixture

OWN = "a_leader_voted_for_itself"
GOAL = "a_second_term_is_led"
LIVE = "there_is_a_leader"
QUORUMS = "quorums_intersect"


def grade(evidence, *, added=(OWN,), is_out_of_time=False, unfinished=()):
    table = replace(evidence.table, unfinished=(*evidence.table.unfinished, *unfinished))
    findings = list_findings(evidence, table, is_out_of_time=is_out_of_time)
    grading = Grading(evidence.protocol, findings, evidence.deployed, frozenset(added))
    assert grading.answer is table.answer
    return grading


def quote(grading):
    return quote_findings(grading, choose_layout(grading).quoted, "1.2.3")


def list_kinds(part, prefix):
    return [statement.kind for statement in list_statements(part) if statement.kind.startswith(prefix)]


def check_sizes(results, **options):
    """Return a check with the given results for each number of nodes."""
    return (verdict(RAFT, *(make_exploration(RAFT, (size,), own, **options) for size, own in results.items())),)


def prove_three(**changes):
    """Return evidence that proves the author's property for 3 nodes, and checks it for 2 and 4."""
    results = {**HOLDS, OWN: Result.HOLDS}
    proofs = make_proofs(RAFT, (None,), names=(LEADS, QUORUMS)) + make_proofs(RAFT, (3,), names=(OWN,))
    return Evidence(RAFT, check_sizes({2: results, 4: results}), proofs, **changes)


@pytest.mark.parametrize(
    ("deployed", "mark"),
    [
        (DeployedSizes(((3,),)), Mark.PROVED),
        (DeployedSizes(((3,), (4,))), Mark.CHECKED),
        (DeployedSizes(((2,),)), Mark.CHECKED),
        (DeployedSizes(((7,),)), Mark.CHECKED),
        (DeployedSizes(), Mark.CHECKED),
    ],
)
def test_deployed_sizes_decide_the_grade(deployed, mark):
    evidence = prove_three(deployed=deployed)
    assert grade(evidence).grade(OWN) is deployed.grade(evidence.table, OWN) is mark
    assert ("quote.checked" in list_kinds(quote(grade(evidence)), "quote.")) is (mark is Mark.CHECKED)


def test_small_clusters_count_only_if_they_are_violated():
    def judge(result, deployed=DeployedSizes()):
        checks = check_sizes({2: {**HOLDS, LIVE: result}, 3: {**HOLDS, LIVE: Result.HOLDS}})
        return grade(Evidence(RAFT, checks, deployed=deployed))

    assert (judge(Result.UNDECIDED).answer, judge(Result.UNDECIDED).grade(LIVE)) == (Answer.HOLDS, Mark.CHECKED)
    assert judge(Result.UNDECIDED, ALL_SIZES).answer is Answer.UNKNOWN
    assert judge(Result.UNDECIDED, DeployedSizes(((2,),))).answer is Answer.UNKNOWN
    assert (judge(Result.VIOLATED).answer, judge(Result.VIOLATED).grade(LIVE)) == (Answer.VIOLATED, Mark.VIOLATED)


def test_property_without_a_result_for_the_deployed_size_stays_open():
    checks = check_sizes({3: {**HOLDS, LIVE: Result.UNDECIDED}})
    evidence = Evidence(RAFT, checks, make_proofs(RAFT, (None,)), deployed=DeployedSizes(((7,),)))
    assert grade(evidence).answer is Answer.UNKNOWN


def test_any_number_includes_the_large_sizes():
    checks = check_sizes({3: {**HOLDS, LIVE: Result.UNDECIDED}, 5: {**HOLDS, LIVE: Result.HOLDS}})
    answers = [grade(Evidence(RAFT, checks, deployed=DeployedSizes(((5,), *more)))).answer for more in ((), [(None,)])]
    assert answers == [Answer.HOLDS, Answer.UNKNOWN]


@pytest.mark.parametrize(("is_proved", "count"), [(False, 1), (True, 0)])
def test_headline_names_a_deployed_size_without_results(is_proved, count):
    proofs = make_proofs(RAFT, (None,)) if is_proved else ()
    grading = grade(Evidence(RAFT, check_sizes({3: HOLDS}), proofs, deployed=DeployedSizes(((3,), (7,), (None,)))))
    statements = list_statements(build_overview(grading, choose_layout(grading)).headline)
    gaps = [load_wording().format(own.values["sizes"]) for own in statements if own.kind == "headline.uncovered"]
    assert gaps == ["7 nodes"] * count


def test_undecided_safety_of_another_size_is_named_if_it_keeps_the_verdict_unknown():
    cut = make_exploration(RAFT, (5,), {LEADS: Result.UNDECIDED}, status=Status.TIME)
    checks = (verdict(RAFT, make_exploration(RAFT, (3,)), cut),)
    claim = quote(grade(Evidence(RAFT, checks, deployed=DeployedSizes(((3,),))), is_out_of_time=True))
    (doubt,) = (own for own in list_statements(claim) if own.kind.startswith("doubt."))
    assert (doubt.kind, load_wording().format(doubt.values["sizes"])) == ("doubt.time", "5 nodes")


def test_response_that_is_never_triggered_is_not_called_violated():
    (check,) = check_sizes({3: {**HOLDS, LIVE: Result.HOLDS}})
    check = replace(check, answer=Answer.VIOLATED, coverage=replace(check.coverage, unwitnessed=(LIVE,)))
    grading = grade(Evidence(RAFT, (check,)))
    overview = build_overview(grading, choose_layout(grading))
    assert list_kinds(overview.headline, "headline.") == ["headline.vacuous", "headline.counts"]
    assert list_kinds(overview.rows[0].conditions, "") == ["overview.vacuous"]


def test_condition_names_both_its_checked_and_its_proved_sizes():
    conditions = (state("condition.no_earlier_input"),)
    findings = (
        Finding(name=LIVE, size=(1,), mark=Mark.CHECKED, conditions=conditions),
        Finding(name=LIVE, size=(3,), mark=Mark.PROVED),
        Finding(name=LIVE, size=(None,), mark=Mark.PROVED, conditions=conditions),
    )
    (row,) = build_overview(Grading(RAFT, findings), Layout(rows=((LIVE,),), quoted=())).rows
    assert list_kinds(row.conditions, "count.") == ["count.one", "count.two_or_more"]


def test_each_sentence_keeps_its_assumptions_although_it_has_the_same_faults():
    sizes = LEASE.checks[0].rows[0].sizes[0]
    names = (LEADS, "token_never_goes_backwards")
    proofs = (*make_proofs(LEASE, sizes), *make_proofs(LEASE, (None, *sizes[1:]), names=names[1:]))
    claim = quote_findings(grade(Evidence(LEASE, proved=without(proofs, FaultKind.PAUSE))), names, "1.2.3")
    kinds = list_kinds(claim, "environment.")
    assert [kinds.count(f"environment.{kind}") for kind in ("same", "timed", "without")] == [1, 2, 2]


@pytest.mark.parametrize(
    ("old", "new", "edited"),
    [("stage <= 2", "true", {"stays_low"}), ("size(some) > 1", "size(some) > 2", set())],
)
def test_description_is_not_quoted_after_an_edit_of_its_definition(old, new, edited):
    text = (
        "protocol p\nprocess node:\n    stage: int 0..3 = 0\ndefine is_low(): stage <= 2\n"
        "define quorum(some: set of node): size(some) > 1\n"
        'safety stays_low "no node reaches the last stage": is_low()\n'
        'safety most_are_low "a quorum is low": quorum({n in node if n.stage < 3})\n'
    )
    protocol = api.parse(text.replace(old, new))
    changes = build_changes_section(Baseline(name="p", text=text, is_built_in=False), protocol.source.text)
    report = msgspec.structs.replace(parse_report(read_fixture("report-v10")).report, changes=changes)
    assert read_grading(report, protocol, DeployedSizes()).edited == edited


def test_claim_starts_with_one_leader_and_quorums_and_omits_goals():
    layout = choose_layout(grade(prove_three(), added=(GOAL, OWN)))
    assert layout.quoted == (LEADS, QUORUMS, OWN)
    assert GOAL not in [name for row in layout.rows for name in row]


def test_proof_for_any_number_fills_the_column_of_the_deployed_size():
    grading = grade(prove_three(deployed=DeployedSizes(((7,),))))
    overview = build_overview(grading, Layout(rows=((LEADS,), (OWN,)), quoted=()))
    assert (grading.columns[0], [row.marks[0] for row in overview.rows]) == ((7,), ["proved", "not checked"])


def test_shared_row_has_the_weakest_marks_and_all_conditions():
    evidence = prove_three()
    proofs = (*evidence.proved[:2], *without(evidence.proved[2:], FaultKind.RESTART))
    overview = build_overview(grade(replace(evidence, proved=proofs)), Layout(rows=((LEADS, OWN),), quoted=()))
    (row,) = overview.rows
    assert row.marks == ("proved", "checked", "not checked", "not checked", "checked")
    assert list_kinds(row.conditions, "condition.") == ["condition.without"]


@pytest.mark.parametrize(
    ("status", "is_out_of_time", "cause"),
    [(Status.TIME, True, Cause.TIME), (Status.MEMORY, True, Cause.MEMORY), (Status.EXHAUSTED, False, Cause.BOUNDS)],
)
def test_unknown_report_says_why_and_quotes_what_is_proved(status, is_out_of_time, cause):
    checks = check_sizes({3: {LIVE: Result.UNDECIDED, GOAL: Result.UNDECIDED}}, status=status)
    claim = quote(grade(Evidence(RAFT, checks, make_proofs(RAFT, (None,))), is_out_of_time=is_out_of_time))
    assert claim.standing is ClaimStatus.UNKNOWN
    assert list_kinds(claim, "quote.") == ["quote.proved", "quote.unknown"]
    assert list_kinds(claim, "doubt.") == [f"doubt.{cause.value}"]
    assert GOAL not in load_wording().format(claim.text)


def test_unreached_goal_is_not_named_in_the_headline():
    grading = grade(Evidence(RAFT, (replace(check_sizes({3: HOLDS})[0], answer=Answer.VIOLATED),)))
    assert "headline.vacuous" in list_kinds(build_overview(grading, choose_layout(grading)).headline, "headline.")


def test_checked_claim_has_only_the_bounds_of_the_search_with_its_faults():
    sizes = LEASE.checks[0].rows[0].sizes[0]
    hard = make_exploration(LEASE, sizes)
    easy = make_exploration(LEASE, sizes, without=frozenset({FaultKind.PAUSE}))
    easy = replace(easy, model=replace(easy.model, channel=3))
    (finding,) = grade(Evidence(LEASE, (verdict(LEASE, easy, hard),))).get_row(LEADS)
    assert "fault.pause" in list_kinds(finding.environment, "fault.")
    assert ["channel <= 1" in limit.bounds for limit in finding.limits] == [True]
    (finding,) = grade(Evidence(LEASE, (verdict(LEASE, easy),))).get_row(LEADS)
    assert list_kinds(finding.conditions, "remark.") == ["remark.checked_without"]
    other = make_exploration(LEASE, sizes, without=frozenset({FaultKind.DRIFT}))
    (finding,) = grade(Evidence(LEASE, (verdict(LEASE, easy, other),))).get_row(LEADS)
    assert list_kinds(finding.conditions, "") == ["condition.separately"]


def test_claim_quotes_the_assumptions_even_if_the_verdict_is_unknown():
    protocol = api.parse(edit_production("zones"))
    grading = grade(Evidence(protocol, proved=make_proofs(protocol, (None,))), unfinished=(UNCOVERED,))
    assert "claim.assuming" in list_kinds(quote(grading), "claim.")


def test_each_input_has_its_promises():
    protocol = api.parse(
        "protocol p\nprocess node:\n    lsn: nat = 0\n    is_idle: bool = false\n"
        "# Call this\n# after the sync.\ninput flushed(position: nat) if position > lsn: lsn := position\n"
        "input rest(): is_idle := true\n"
    )
    promises = list(list_promises(Evidence(protocol)))
    assert [(promise.about, promise.text.kind, *promise.text.values.values()) for promise in promises] == [
        ("flushed(position)", "promise.true_values", ("`lsn`",)),
        ("flushed(position)", "promise.refusal", ("`position > lsn`",)),
        ("flushed(position)", "promise.comment", "Call this after the sync."),
        ("rest()", "promise.any_time"),
    ]


def test_words_of_the_first_screen():
    cut = check_sizes({3: {LIVE: Result.UNDECIDED}}, status=Status.TIME)
    lines = []
    for evidence in (prove_three(), replace(prove_three(), verdicts=cut)):
        grading = grade(evidence, is_out_of_time=True)
        overview = load_wording().apply(build_overview(grading, choose_layout(grading)))
        lines += overview.headline, load_wording().format(quote(grading).text), " | ".join(overview.columns)
        lines += (" | ".join((row.title, *row.marks)) for row in overview.rows)
        lines += overview.legend, ""
    text = "\n".join(lines).replace(RAFT.source.sha256[:12], "HASH")
    assert_golden(Path(__file__).parent / "golden" / "first_screen.txt", text)
