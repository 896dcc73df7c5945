"""A reader verifies the findings of a report and derives its first screen again, whichever build has written it."""

from pathlib import Path

import pytest
from msgspec import json
from msgspec.structs import replace

from oneleader import __version__
from oneleader.modelcheck.base.run import DEFAULT_RUN
from oneleader.modelcheck.decide.inquiry import decide
from oneleader.modelcheck.decide.request import Request
from oneleader.modelcheck.decide.timely_plans import OUTAGES
from oneleader.modelcheck.evidence.table import Mark
from oneleader.modelcheck.search.options import Options
from oneleader.report import build, quotation
from oneleader.report.deployed_sizes import DeployedSizes
from oneleader.report.environment import derive_pace
from oneleader.report.evidence import Evidence
from oneleader.report.guarantees import find_failover
from oneleader.report.html import render_page
from oneleader.report.model import Layout, state
from oneleader.report.opening import add_opening, read_grading, remove_opening
from oneleader.report.phrases import describe_count
from oneleader.report.subject import Subject
from oneleader.report.verify import ASSET, RELEASED_ASSETS, _hash_assets, parse_report
from oneleader.report.wording import load_wording
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check
from tests.compiler import needs_compiler
from tests.report.made import configure, load_built_in
from tests.report.page_support import read_fixture
from tests.support.commands import run_cli

pytestmark = [pytest.mark.slow, needs_compiler]

OTHER_BUILD = f"Oneleader {__version__} (build 000000000000)"
SPEC = """protocol steps
process node:
    durable stage: int 0..2 = 0
    is_ready: bool = false
faults: restart
action prepare: is_ready := true
action advance if is_ready and stage < 2: stage := stage + 1
safety was_ready "a node is ready first" without restart: stage > 0 implies is_ready
safety stays_low: stage <= 2
recovers finishes: exists n in node: n.stage == 2
check quick: 2 nodes
"""
PROTOCOL = check(Source("spec.elect", SPEC))[0]


@pytest.fixture(scope="module")
def received(tmp_path_factory, quickly_compiled):
    folder = tmp_path_factory.mktemp("findings")
    (folder / "spec.elect").write_text(SPEC)
    assert run_cli("report", "spec.elect", "--nodes", "3", "--out", "out.html", cwd=folder).returncode == 0
    return parse_report((folder / "out.html").read_text(encoding="utf-8"))


@pytest.fixture(autouse=True)
def _enter_directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def verify(received, report, wording=None):
    page = render_page(replace(report, made_by=OTHER_BUILD), received.certificate, received.measured, wording=wording)
    Path("out.html").write_text(page, encoding="utf-8")
    return run_cli("report", "--check", "out.html", "--jobs", "1")


def derive(report, layout=None):
    """Return a report whose first screen follows from its findings."""
    grading = read_grading(report, PROTOCOL, DeployedSizes(((3,),)))
    return add_opening(remove_opening(report), grading, layout or report.overview.layout, __version__)


def edit_findings(report, name, **changes):
    findings = (replace(finding, **changes) if finding.name == name else finding for finding in report.findings)
    return replace(report, findings=tuple(findings))


def reverse_condition(report):
    rows = (replace(row, conditions=("also with restarts",) * len(row.conditions)) for row in report.overview.rows)
    return replace(report, overview=replace(report.overview, rows=tuple(rows)))


def hide_row(report):
    layout = report.overview.layout
    return derive(report, replace(layout, rows=layout.rows[1:]))


FORGERIES = {
    "reversed condition": (reverse_condition, "overview"),
    "hidden row": (hide_row, "overview"),
    "dropped condition": (lambda report: derive(edit_findings(report, "was_ready", conditions=())), "findings"),
    "better mark": (lambda report: derive(edit_findings(report, "was_ready", mark=Mark.PROVED)), "findings"),
    "repeated finding": (lambda report: replace(report, findings=report.findings * 2), "findings"),
    "other claim": (
        lambda report: replace(report, claims=(replace(report.claims[0], text="All is proved."), *report.claims[1:])),
        "claims",
    ),
}


def test_description_cannot_erase_the_claim_in_the_terminal():
    Path("spec.elect").write_text(SPEC.replace("a node is ready first", "ready\x1b[2K"))
    result = run_cli("report", "spec.elect", "--nodes", "2", "--jobs", "1")
    assert (result.returncode, "ready" in result.stdout, "\x1b" in result.stdout) == (0, True, False)


@pytest.mark.parametrize("name", FORGERIES)
def test_forgery_is_not_confirmed_for_another_build(received, name):
    forge, field = FORGERIES[name]
    forged = forge(received.report)
    assert forged != received.report
    result = verify(received, forged)
    assert (result.returncode, f"- {field}" in result.stdout) == (3, True)


def test_release_with_other_sentences_and_another_layout_needs_no_converter(received, monkeypatch):
    report = received.report
    names = tuple(name for row in report.overview.layout.rows for name in row)
    report = derive(report, Layout(rows=(names[::-1],), quoted=("stays_low",)))
    first, *others = report.not_claimed
    report = replace(report, made_by=OTHER_BUILD, not_claimed=(first, *reversed(others)))
    phrases = load_wording().phrases | {"quote.proved": "{properties:and}, as proved for {scope}"}
    wording = replace(load_wording(), phrases=phrases)
    monkeypatch.setitem(RELEASED_ASSETS, OTHER_BUILD, _hash_assets(render_page(report, b"", (), wording=wording)))
    state_result = quotation._state_result

    def add_value(*arguments):
        text = state_result(*arguments)
        return replace(text, values=text.values | {"later": state("quote.added_later")})

    monkeypatch.setattr(quotation, "_state_result", add_value)
    exclusions = build.list_exclusions
    monkeypatch.setattr(build, "list_exclusions", lambda own: (*exclusions(own), state("not_claimed.added_later")))
    monkeypatch.setattr("oneleader.cli.reporting.verify.summarize_report", lambda *_: ())
    result = verify(received, report, wording)
    assert result.returncode == 0, result.stdout


@pytest.mark.usefixtures("default_walks")
@pytest.mark.parametrize(
    ("name", "old"), [("report-v9-conditions", "without restart"), ("report-v10-conditions", "condition.without")]
)
def test_stored_report_is_confirmed_only_with_its_conditions(name, old, monkeypatch):
    """Format 9 has no findings, so its conditions are compared as words."""
    original = parse_report(read_fixture(name))
    monkeypatch.setitem(RELEASED_ASSETS, original.report.made_by, _hash_assets(original.text))
    overview = original.report.overview
    assert old.encode() in json.encode(overview)
    rows = (replace(row, conditions=("also with restarts",) * len(row.conditions)) for row in overview.rows)
    for shown, status in ((overview, 0), (replace(overview, rows=tuple(rows)), 1)):
        page = render_page(
            replace(original.report, overview=shown), original.certificate, original.measured, wording=original.wording
        )
        assets = iter(ASSET.findall(original.text))
        Path("out.html").write_text(ASSET.sub(lambda _, assets=assets: next(assets), page), encoding="utf-8")
        result = run_cli("report", "--check", "out.html", "--jobs", "1")
        assert (result.returncode, "- overview" in result.stdout) == (status, bool(status)), result.stdout


@pytest.mark.usefixtures("default_walks")
def test_failover_time_is_for_the_configured_size_and_cleanup():
    protocol = load_built_in("production")
    subject = Subject(protocol, configure(protocol, nodes=5, cleanup="5 s"))
    pace = derive_pace(subject)
    timely = decide(Request(protocol, protocol.checks[:1], Options(pace=pace)), OUTAGES, DEFAULT_RUN).timely
    figure = find_failover(Evidence(protocol, pace=pace, timely=timely), None, subject.cluster).values
    assert figure["sizes"] == describe_count(5, "node")
    assert 5 < float(figure["time"].removesuffix(" s")) < 6
