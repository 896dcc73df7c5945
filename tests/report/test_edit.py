"""The opening of a report on an edited spec."""

import math
import re

import msgspec
import pytest

from oneleader import api
from oneleader.modelcheck.evidence.outcome import Limits
from oneleader.modelcheck.render.labels import summarize_properties
from oneleader.modelcheck.search.advice.premises import find_unmet_premises
from oneleader.modelcheck.search.models import build_models
from oneleader.modelcheck.search.options import EngineKind, EngineOptions
from oneleader.modelcheck.search.schedule.checks import Options, run_check
from oneleader.report.changes import build_changes_section, find_built_in_baseline
from oneleader.report.earlier.statements import restore_statements
from oneleader.report.edit import build_edit_section, choose_purpose
from oneleader.report.evidence import Evidence
from oneleader.report.html import render_page
from oneleader.report.limits import STATED_EXCLUSIVITY
from oneleader.report.model import Baseline, state
from oneleader.report.scenario import build_scenario_section
from oneleader.report.subject import Subject
from oneleader.report.verify import parse_report
from oneleader.report.wording import load_wording
from tests.paths import ROOT
from tests.report.made import list_property_results
from tests.support.commands import run_cli

pytestmark = pytest.mark.slow

BASELINE = """protocol steps

process node:
    durable stage: int 0..3 = 0
    durable is_ready: bool = false

define is_low(): stage <= 2

action prepare: is_ready := true

action advance if is_ready and stage < 2:
    stage := stage + 1

safety stays_low: is_low()

step only_rises: next(stage) >= stage

check quick: 2 nodes
"""
EDIT = BASELINE.replace("stage <= 2", "stage <= 3").replace(
    "step only_rises: next(stage) >= stage\n",
    """# The reason for the review.

safety starts_ready "a <b>node</b> is ready first": stage == 2 implies is_ready  # Beside it.

safety ends_ready: stage > 0 implies is_ready
""",
)
VACUOUS = EDIT.replace("stage > 0 implies", "stage == 3 implies")


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    folder = tmp_path_factory.mktemp("edit")
    clause = "invariant given_by_hand: stage > 0 implies is_ready\n"
    for name, text in (("old.elect", BASELINE), ("new.elect", EDIT), ("new.invariant", clause)):
        (folder / name).write_text(text)
    options = "--baseline", "old.elect", "--clauses", "new.invariant", "--out", "report.html"
    assert run_cli("report", "new.elect", *options, cwd=folder).returncode == 0
    return folder


def test_own_property_has_the_result_of_the_requested_sizes(folder):
    options = "--baseline", "old.elect", "--nodes", "3", "--out", "three.html"
    assert run_cli("report", "new.elect", *options, cwd=folder).returncode == 0
    report = parse_report((folder / "three.html").read_text()).report
    assert [own.answer for own in report.edit.claims] == ["proved", "proved"]
    assert (report.overview.deployed_columns, report.overview.rows[0].marks) == (1, ("proved", "checked"))
    assert run_cli("report", "--check", "three.html", cwd=folder).returncode == 0


def test_property_whose_antecedent_is_never_true_refutes_the_report(folder, tmp_path):
    (tmp_path / "new.elect").write_text(VACUOUS)
    assert run_cli("report", "new.elect", "--baseline", folder / "old.elect", cwd=tmp_path).returncode == 1
    report = parse_report((tmp_path / "steps-report.html").read_text()).report
    assert [(own.name, own.answer) for own in report.edit.claims] == [
        ("starts_ready", "proved"),
        ("ends_ready", "violated"),
    ]


def test_report_opens_with_added_and_changed_properties(folder):
    page = (folder / "report.html").read_text()
    edit = parse_report(page).report.edit
    assert [(own.name, own.answer) for own in edit.claims] == [("starts_ready", "proved"), ("ends_ready", "proved")]
    inherited = {line.kind: list(line.values["names"]) for line in edit.inherited}
    assert inherited == {"edit.redefined": ["`stays_low`"], "edit.removed": ["`only_rises`"]}
    report = parse_report(page).report
    assert [row.is_own for row in report.overview.rows] == [True, True, False, False]
    assert report.overview.layout.quoted == ("starts_ready", "ends_ready")
    assert [gap.kind for gap in report.not_claimed[:2]] == ["not_claimed.redefined", "not_claimed.removed"]
    assert "<b>node</b>" not in page


def test_report_with_the_wording_of_an_earlier_release_gets_its_statements(folder):
    report, wording = parse_report((folder / "report.html").read_text()).report, load_wording()
    protocol = api.parse(EDIT + "leader if is_ready with token 1\n")
    report = msgspec.structs.replace(report, not_claimed=(state(STATED_EXCLUSIVITY, names=("`alone`",)),))
    assert restore_statements(report, protocol, wording) == report
    earlier = restore_statements(report, protocol, msgspec.structs.replace(wording, phrases={}))
    assert earlier.not_claimed == (state("not_claimed.exclusivity", kind="node"),)
    assert earlier.edit.inherited == (
        state("edit.changed", names=("`stays_low`",)),
        state("edit.removed", names=("`only_rises`",)),
    )


def test_diff_keeps_the_comments_of_the_author(folder):
    lines = parse_report((folder / "report.html").read_text()).report.changes.lines
    comments = [(line.mark, line.text.partition("# ")[2]) for line in lines if "#" in line.text]
    assert comments == [("#", "The reason for the review."), ("+", "Beside it.")]


def test_report_with_given_clauses_is_verified_without_their_file(folder):
    (proof,) = parse_report((folder / "report.html").read_text()).report.proofs
    assert "given_by_hand" in [clause.name for clause in proof.clauses]
    assert run_cli("report", "--check", str(folder / "report.html")).returncode == 0


def test_report_that_hides_a_removed_property_is_rejected(folder):
    received = parse_report((folder / "report.html").read_text())
    forged = msgspec.structs.replace(received.report, edit=msgspec.structs.replace(received.report.edit, inherited=()))
    (folder / "forged.html").write_text(render_page(forged, received.certificate, received.measured))
    assert run_cli("report", "--check", "forged.html", cwd=folder).returncode == 1


@pytest.mark.parametrize(
    "text", ["safety extra: true\n", "invariant wrong: missing\n", "invariant wrong: stage == 0\n", None]
)
def test_bad_file_of_clauses_is_refused(folder, tmp_path, text):
    if text is not None:
        (tmp_path / "bad.invariant").write_text(text)
    result = run_cli("report", str(folder / "new.elect"), "--clauses", "bad.invariant", cwd=tmp_path)
    assert (result.returncode, "bad.invariant" in result.stderr) == (2, True)


@pytest.mark.exhaustive_cases("failover")
@pytest.mark.parametrize("path", sorted(ROOT.glob("docs/examples/*/*.elect")), ids=lambda path: path.stem)
def test_chart_of_an_example_reaches_its_goal_with_inputs(path):
    text = path.read_text()
    protocol, baseline = api.parse(text), find_built_in_baseline(text)
    assert baseline.name == "production"
    purpose = choose_purpose(protocol, build_changes_section(baseline, text))
    chart = build_scenario_section(Subject(protocol, None, None), purpose)
    assert chart.caption.kind == "chart.goal"
    assert "heir" not in [note.values.get("variable") for row in chart.rows for note in row.notes]  # It is a node.
    assert purpose.inputs & set(re.findall(r"input (\w+)", " ".join(row.label for row in chart.rows)))


def test_summary_names_only_the_added_property():
    protocol = api.parse((ROOT / "docs/examples/log_store/freshest.elect").read_text())
    names = [claim.name for claim in protocol.properties]
    summary = summarize_properties(protocol, names)
    assert [name for name in names if name in summary] == ["no_acknowledged_commit_is_lost"]


ELECTION = f"""{BASELINE}define leads(): stage == 2
leader if leads() with token 0
recovers gets_ready with a quorum: exists n in node: n.is_ready
invariant is_bounded: stage < 3
"""


def build_opening(old, new, *, is_checked=False):
    protocol = api.parse(new)
    evidence = Evidence(protocol, (run_check(protocol, protocol.checks[0], Options()),) if is_checked else ())
    changes = build_changes_section(Baseline(name="old.elect", text=old, is_built_in=False), new)
    return build_edit_section(evidence, changes, list_property_results(evidence), "1", ())


@pytest.mark.parametrize(
    ("old", "new", "expected"),
    [
        ("stage == 2", "false", {"edit.leader": ()}),
        ("check ", "define quorum(s: set of node): s == node\ncheck ", {"edit.redefined": ("`gets_ready`",)}),
        ("safety stays_low: is_low()", "safety stays_low: true", {"edit.rewritten": ("`stays_low`",)}),
        ("invariant is_bounded: stage < 3\n", "", {"edit.removed": ("`is_bounded`",)}),
        ("safety stays_low: is_low()", "safety  stays_low:  # A comment.\n    is_low()", {}),
    ],
)
def test_opening_names_what_has_changed_its_meaning(old, new, expected):
    edit = build_opening(ELECTION, ELECTION.replace(old, new))
    assert {line.kind: line.values.get("names", ()) for line in edit.inherited} == expected


def test_added_property_may_have_any_spacing_and_description():
    (own,) = build_opening(BASELINE, BASELINE + 'safety  mine "it`s true": true\n').claims
    assert re.findall("`([^`]*)`", load_wording().format(own.claim.text)) == ["mine"]


def test_checked_claims_state_their_conditions():
    added = """faults: restart
safety mine: stage < 3
recovers soon within 30 ms: is_ready
on start: reset beat
on timeout beat: is_ready := true
timed: tick 10 ms, free beat
network: loss
"""
    text = BASELINE.replace("process node:", "process node:\n    timer beat: 10 ms") + added
    mine, soon = build_opening(BASELINE, text, is_checked=True).claims
    assert b'"environment.' in msgspec.json.encode(mine)
    assert b'"edit.untimely"' in msgspec.json.encode(soon)


def test_premise_does_not_depend_on_an_earlier_search(monkeypatch):
    monkeypatch.setenv("ONELEADER_REUSE", "1")
    protocol = api.parse(VACUOUS)
    models = list(build_models(protocol, protocol.checks[0], Options()))
    for max_states, is_certain in ((0, True), (1, False)):
        options = Options(Limits(max_states=max_states), EngineOptions(EngineKind.PYTHON))
        assert [item.is_certain for item in find_unmet_premises(models, options, math.inf)] == [is_certain]


def test_report_that_hides_its_built_in_baseline_is_rejected(folder, monkeypatch):
    assert run_cli("report", "old.elect", "--out", "bare.html", cwd=folder).returncode == 0
    monkeypatch.setattr("oneleader.report.changes.MIN_SIMILARITY", 0)
    assert run_cli("report", "--check", "bare.html", cwd=folder).returncode == 1
