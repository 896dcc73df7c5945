"""A report with a baseline, a node configuration and notes: what it shows, and which forgeries `--check` rejects."""

import re
from collections.abc import Callable
from pathlib import Path

import pytest
from msgspec.structs import replace

from oneleader import __version__
from oneleader.cli.reporting import verify as report_verify
from oneleader.report.deployed_sizes import DeployedSizes
from oneleader.report.evidence import Evidence
from oneleader.report.html import render_page
from oneleader.report.markdown import render_markdown
from oneleader.report.model import DiffLine, Report, state
from oneleader.report.pdf import render_pdf
from oneleader.report.verify import ReceivedReport, compare_reports, find_evident_faults, parse_report
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check
from tests.golden import assert_golden
from tests.modelcheck.proof.trusted.certificate.write_support import SPEC
from tests.paths import ROOT
from tests.released.proofs_support import check_report
from tests.report.page_support import HOSTILE, Tags
from tests.support.commands import run_cli

pytestmark = pytest.mark.slow

CONFIG = """
cluster = "SECRET"
state = "/SECRET/{node}.db"
members = { web-0 = "SECRET:1", web-1 = "SECRET:2", web-2 = "SECRET:3" }
tls = { certificate = "SECRET", key = "SECRET", authority = "SECRET" }
"""
ONE_VOTE_CONFIG = f'{CONFIG}actions = ["stand"]\nexclusive = false\n'
INPUTS = {
    "one_vote.elect": SPEC,
    "old.elect": f'{SPEC}safety calm "{HOSTILE}": leads or not leads\n',
    "node.toml": ONE_VOTE_CONFIG,
    "why.txt": f"One vote is\nenough.\n\n- {HOSTILE}\n- It is simple.\n",
}
OPTIONS = ("--baseline", "old.elect", "--config", "node.toml", "--notes", "why.txt")
PAGE = "one_vote-report.html"
GOLDEN = ROOT / "tests/cli/golden"


@pytest.fixture(scope="module")
def directory(tmp_path_factory: pytest.TempPathFactory) -> Path:
    directory = tmp_path_factory.mktemp("design")
    for name, text in INPUTS.items():
        (directory / name).write_text(text, encoding="utf-8")
    written = run_cli("report", "one_vote.elect", *OPTIONS, cwd=directory)
    assert written.returncode == 0, written.stderr
    (directory / "output.txt").write_text(written.stdout, encoding="utf-8")
    return directory


@pytest.fixture
def received(directory: Path) -> ReceivedReport:
    return parse_report((directory / PAGE).read_text(encoding="utf-8"))


def hide_versions(output: str) -> str:
    return re.sub(r"(Oneleader|cvc5) [0-9.]*[0-9]", r"\1 VERSION", output)


@pytest.mark.exhaustive(reason="it tests wording, presentation or how a command stops")
def test_report_and_its_check_print_a_summary(directory: Path) -> None:
    checked = run_cli("report", "--check", PAGE, cwd=directory)
    assert checked.returncode == 0, checked.stdout
    written = (directory / "output.txt").read_text(encoding="utf-8")
    assert_golden(GOLDEN / "report_summary.txt", hide_versions(f"{written}\n{checked.stdout}"))


def test_report_has_every_section_and_no_secret(received: ReceivedReport) -> None:
    report = received.report
    assert report.changes.removed == ("safety calm",)
    assert report.deployment.settings.members == ("web-0", "web-1", "web-2")
    assert report.scenario.rows
    assert len(report.tolerance.columns) == len(report.notes) == 3
    assert "SECRET" not in received.text + render_markdown(report, ())


def test_notes_and_baseline_stay_text(received: ReceivedReport) -> None:
    page = Tags()
    page.feed(received.text)
    assert (page.tags.count("script"), page.tags.count("img")) == (4, 0)
    assert "\N{RIGHT-TO-LEFT OVERRIDE}" not in received.text.partition('<script type="application/json"')[0]
    prose = re.sub(r"(?ms)^(`{3,})(text|diff)\n.*?^\1$", "", render_markdown(received.report, ()))
    assert "alert(1)" in prose
    assert "<script" not in prose


def forge_tolerance(report: Report) -> Report:
    rows = (replace(row, cells=("2", "3", "4")) for row in report.tolerance.rows)
    return replace(report, tolerance=replace(report.tolerance, rows=tuple(rows)))


def forge_deployment(report: Report) -> Report:
    rows = (replace(row, value="7 nodes") for row in report.deployment.rows)
    return replace(report, deployment=replace(report.deployment, rows=tuple(rows)))


FORGERIES: dict[str, Callable[[Report], Report]] = {
    "changes": lambda report: replace(report, changes=replace(report.changes, removed=(), lines=())),
    "deployment": forge_deployment,
    "scenario": lambda report: replace(report, scenario=replace(report.scenario, caption=state("chart.missing"))),
    "tolerance": forge_tolerance,
}


@pytest.mark.parametrize("section", FORGERIES)
@pytest.mark.parametrize("author", ["", "Oneleader 9.9"])
def test_forged_section_is_not_accepted(received: ReceivedReport, section: str, author: str) -> None:
    forged = replace(FORGERIES[section](received.report), made_by=author or received.report.made_by)
    page = parse_report(render_page(forged, received.certificate, ()))
    result = compare_reports(page, received.report, Evidence(check(Source("one_vote.elect", SPEC))[0]))
    assert any(line.startswith(section) for line in (result.open if author else result.wrong))


def test_report_cannot_hide_lost_guarantees_behind_an_earlier_format(received: ReceivedReport) -> None:
    forged = replace(received.report, format=5, made_by=f"Oneleader {__version__} (build 0123456789ab)")
    faults = find_evident_faults(parse_report(render_page(forged, received.certificate, ())))
    assert [fault.partition(":")[0] for fault in faults] == ["format"]


def test_what_another_solver_chooses_does_not_decide_the_verdict(received: ReceivedReport) -> None:
    report = received.report
    evidence = Evidence(check(Source("one_vote.elect", SPEC))[0], deployed=DeployedSizes(((3,),)))
    clauses = tuple(replace(clause, fails=None, remark="None was found.") for clause in report.proofs[0].clauses)
    node = replace(report.node, values=report.node.values | {"solver": "z3 1.0"})
    other = replace(report, tools=("z3 1.0",), node=node, proofs=(replace(report.proofs[0], clauses=clauses),))
    result = compare_reports(received, other, evidence)
    assert (result.wrong, result.open, len(result.unverified)) == ((), (), 1)
    for edit in ({"not_claimed": ()}, {"node": replace(node, values=node.values | {"sizes": "2 nodes"})}):
        assert compare_reports(received, replace(other, **edit), evidence).wrong


def test_printed_page_has_the_whole_diff_and_the_build(received: ReceivedReport) -> None:
    lines = tuple(DiffLine(mark="+", line=number, text=f"line{number}") for number in range(1, 100))
    report = replace(received.report, changes=replace(received.report.changes, lines=lines))
    printed = render_page(report, b"", ()).partition("<details")[0]
    assert "line99" in printed
    assert report.made_by in printed


def test_constants_that_contradict_the_configuration_are_refused(tmp_path: Path) -> None:
    (tmp_path / "p.elect").write_text(SPEC.replace("    votes:", "    given rank: int 1..3\n    votes:", 1))
    (tmp_path / "node.toml").write_text(f"{ONE_VOTE_CONFIG}given.rank = {{ web-0 = 1, web-1 = 2, web-2 = 3 }}\n")
    result = run_cli("report", "p.elect", "--config", "node.toml", "--given", "rank=3,2,1", cwd=tmp_path)
    assert result.returncode == 2
    assert "rank=1,2,3" in result.stderr


def test_settings_that_a_node_would_refuse_are_rejected(received: ReceivedReport, tmp_path: Path) -> None:
    deployment = received.report.deployment
    forged = replace(deployment, settings=replace(deployment.settings, timers={"election": "1 s"}))
    page = render_page(replace(received.report, deployment=forged), received.certificate, ())
    assert check_report(page, tmp_path)[0] == 1


@pytest.mark.parametrize("fault", ["spec", "page", "notes", "certificate", "baseline"])
def test_evident_fault_is_reported_alone_and_before_any_proof(
    directory: Path, received: ReceivedReport, fault: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(report_verify, "recheck_archive", lambda *_: pytest.fail("the certificate was rechecked"))
    changes = received.report.changes
    posing = replace(changes, baseline=replace(changes.baseline, is_built_in=True))
    pages = {
        "spec": received.text,
        "page": received.text.replace("<h2>Not claimed", "<h2>Also claimed"),
        "notes": received.text.replace("Not verified:</span> these are", "Verified:</span> these are"),
        "certificate": render_page(received.report, b"another", ()),
        "baseline": render_page(replace(received.report, changes=posing), received.certificate, ()),
    }
    (tmp_path / PAGE).write_text(pages[fault], encoding="utf-8")
    spec = "old.elect" if fault == "spec" else "one_vote.elect"
    result = run_cli("report", spec, "--check", tmp_path / PAGE, cwd=directory)
    assert (result.returncode, len(result.stdout.splitlines())) == (1, 3)


@pytest.mark.parametrize(
    "options", [("--config", "bad.toml"), ("--config", "node.toml", "--notes", "node.toml")], ids=["timer", "notes"]
)
def test_invalid_input_writes_no_report(directory: Path, options: tuple[str, ...]) -> None:
    (directory / "bad.toml").write_text(f'{ONE_VOTE_CONFIG}timers = {{ election = "1 s" }}\n')
    result = run_cli("report", "one_vote.elect", *options, "--out", "bad.html", cwd=directory)
    assert (result.returncode, (directory / "bad.html").exists()) == (2, False)
    assert options[-1] in result.stderr


@pytest.mark.external("chromium")
def test_report_of_an_edited_production_prints_on_five_pages(tmp_path: Path) -> None:
    text = (ROOT / "spec/protocols/production.elect").read_text(encoding="utf-8")
    edits = {
        "protocol production": "protocol orders",
        "    timer election:": "    draining: bool = false\n    timer election:",
        "on take_over(t) from old_leader if t == term and role == follower:": (
            "input drain(value: bool):\n    draining := value\n\n"
            "on take_over(t) from old_leader if t == term and role == follower and not draining:"
        ),
    }
    for old, new in edits.items():
        text = text.replace(old, new)
    (tmp_path / "orders.elect").write_text(text, encoding="utf-8")
    (tmp_path / "node.toml").write_text(f'{CONFIG}clock-drift = "2 %"\ntimers = {{ election = "1 s .. 2 s" }}\n')
    (tmp_path / "why.txt").write_text("A host that is about to be patched must not take over as leader. " * 8)
    result = run_cli("report", "orders.elect", "--config", "node.toml", "--notes", "why.txt", cwd=tmp_path)
    assert result.returncode == 0, result.stderr
    stored = parse_report((tmp_path / "orders-report.html").read_text(encoding="utf-8"))
    assert stored.report.changes.baseline.name == "production"
    content = render_pdf(render_page(stored.report, b"", stored.measured, unfolded=True))
    assert 0 < len(re.findall(rb"/Type /Page\b", content)) <= 5
    opening = stored.text.partition('<section class="question')[0]
    assert 'id="not-claimed"' in opening
    assert len(re.findall(rb"/Type /Page\b", render_pdf(opening))) == 1
