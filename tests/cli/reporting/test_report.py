"""`oneleader report` as a reviewer uses it: a page, and what another person finds when they check it."""

import hashlib
import os
from functools import partial
from importlib import import_module
from pathlib import Path
from unittest.mock import Mock

import pytest
from click.exceptions import Exit
from msgspec.structs import replace

from oneleader import api
from oneleader.cli.options.reporting import ReportOptions
from oneleader.cli.reporting.report import run as report
from oneleader.cli.reporting.sections import compute_optional_sections, find_unavailable_sections
from oneleader.modelcheck.base.run import DEFAULT_RUN
from oneleader.report.archive import pack_directory, unpack
from oneleader.report.build import COMPARISON, SIMULATION
from oneleader.report.html import render_page
from oneleader.report.subject import Subject
from oneleader.report.verify import parse_report
from oneleader.sizing.compare.result import Comparison
from tests.golden import assert_golden
from tests.modelcheck.proof.trusted.certificate.write_support import SPEC, changed
from tests.paths import ROOT
from tests.report.made import configure
from tests.support.commands import run_cli

pytestmark = pytest.mark.slow

RAFT = Path("raft")


run = partial(run_cli, "report", cwd=ROOT)


def test_report_check_accepts_original_and_rejects_forgery(tmp_path: Path) -> None:
    spec = tmp_path / "one_vote.elect"
    spec.write_text(SPEC)
    made = run("one_vote.elect", cwd=tmp_path)
    assert made.returncode == 0, made.stderr
    claim = made.stdout.splitlines()[0]
    assert claim.startswith(
        "Proved for any number of nodes, under message loss, duplication, reordering and partitions: "
        "there is at most one leader per "
    )
    page = tmp_path / "one_vote-report.html"

    checked = run("--check", page.name, "one_vote.elect", cwd=tmp_path)
    assert checked.returncode == 0, checked.stdout + checked.stderr
    assert checked.stdout.splitlines()[-1].startswith("one_vote: confirmed")
    assert claim in checked.stdout
    assert "how long the analysis took" in checked.stdout

    text = page.read_text()
    assert "for 1 node; 2 nodes; 3 nodes; 4 nodes; 5 nodes," in text
    page.write_text(text.replace("reordering and partitions: there", "reordering, partitions and restarts: there"))
    forged = run("--check", page.name, cwd=tmp_path)
    assert forged.returncode == 1
    assert "restarts" in forged.stdout


def test_report_check_rejects_a_certificate_from_another_build(tmp_path: Path) -> None:
    """Such a certificate is compared less strictly, which would let an edited one into this build's report."""
    (tmp_path / "one_vote.elect").write_text(SPEC)
    assert run("one_vote.elect", cwd=tmp_path).returncode == 0
    page = tmp_path / "one_vote-report.html"
    stored = parse_report(page.read_text())
    folder = unpack(stored.certificate, tmp_path / "unpacked")
    changed(folder, lambda manifest: manifest.update(made_by="oneleader 9.9"))
    archive = pack_directory(folder, folder.name)
    attachment = replace(stored.report.certificate, sha256=hashlib.sha256(archive).hexdigest(), size=len(archive))
    page.write_text(render_page(replace(stored.report, certificate=attachment), archive, stored.measured))
    forged = run("--check", page.name, cwd=tmp_path)
    assert forged.returncode == 1
    assert "written by oneleader 9.9" in forged.stdout


@pytest.mark.parametrize(
    ("options", "said"),
    [
        (ReportOptions(spec=Path("nowhere.elect")), "nowhere.elect"),
        (ReportOptions(spec=RAFT, out=ROOT / "docs"), "expected a file in an existing directory"),
        (ReportOptions(spec=RAFT, out=ROOT / "nowhere" / "report.html"), "expected a file in an existing directory"),
        (ReportOptions(spec=RAFT, jobs=0), "--jobs"),
        (ReportOptions(check=ROOT / "README.md"), "not an HTML report"),
        (ReportOptions(check=Path("nowhere.html")), "nowhere.html"),
        (ReportOptions(check=ROOT / "README.md", out=Path("x.html")), "--out cannot be combined with --check"),
        (ReportOptions(check=ROOT / "README.md", notes=Path("x")), "--notes cannot be combined with --check"),
        (ReportOptions(spec=RAFT, baseline=Path("earlier.elect")), "earlier.elect"),
        (ReportOptions(spec=RAFT, config=Path("nowhere.toml")), "nowhere.toml"),
        (ReportOptions(spec=RAFT, config=ROOT / "README.md"), "invalid TOML"),
        (ReportOptions(spec=RAFT, notes=Path("nowhere.txt")), "nowhere.txt"),
        (ReportOptions(spec=RAFT, notes=Path(os.devnull)), "is empty"),
    ],
    ids=lambda value: value if isinstance(value, str) else "",
)
def test_report_rejects_invalid_options(options: ReportOptions, said: str, capsys: pytest.CaptureFixture[str]) -> None:
    with pytest.raises(Exit) as ended:
        report(options)
    assert ended.value.exit_code == 2
    assert said in capsys.readouterr().err


def test_report_defaults_to_production(monkeypatch: pytest.MonkeyPatch) -> None:
    def stop(spec: Path) -> None:
        raise LookupError(spec)

    monkeypatch.setattr("oneleader.cli.reporting.inputs.read", stop)
    with pytest.raises(LookupError, match="production"):
        report(ReportOptions())


def test_report_for_violated_spec_exits_with_1(tmp_path: Path) -> None:
    found = run("half_is_enough", "--format", "md", "--out", str(tmp_path / "found"))
    assert found.returncode == 1, found.stderr
    assert (tmp_path / "found").read_text().startswith("## half&#95;is&#95;enough: violated\n")


def test_spec_with_given_constants_has_a_simulation_and_a_comparison() -> None:
    assert find_unavailable_sections(api.load("priority"), Mock()) == {}


def test_report_check_refuses_a_pdf(tmp_path: Path) -> None:
    (tmp_path / "report.pdf").write_bytes(b"%PDF-1.4\n%\xd3\xeb\xe9\xe1\n")
    refused = run("--check", "report.pdf", cwd=tmp_path)
    assert refused.returncode == 2
    assert_golden(ROOT / "tests/cli/golden/report_check_pdf.txt", refused.stderr)


def test_comparison_and_simulation_are_of_the_configured_cluster(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("oneleader.api.comparing.run_comparison", compare := Mock())
    monkeypatch.setattr("oneleader.api.comparing.tabulate_comparison", Mock())
    monkeypatch.setattr("oneleader.api.comparing.advise_on_timers", Mock(return_value=None))
    monkeypatch.setattr("oneleader.api.comparing.merge_comparisons", lambda *_: Comparison(protocol, Mock(), (), 0.0))
    import_module("oneleader.cli.nodes.simulate")  # If the report imported it first, it would keep the mock.
    monkeypatch.setattr("oneleader.tools.simulate.campaign.run_campaign", simulate := Mock())
    protocol = api.load("priority")
    given = {"priority": {"node1": 2, "node2": 1, "node3": 1, "node4": 1}}
    subject = Subject(protocol, configure(protocol, nodes=4, given=given, timers={"election": "1 s .. 2 s"}))
    compute_optional_sections(subject, Mock(), frozenset({COMPARISON, SIMULATION}), DEFAULT_RUN)
    request, world = compare.call_args.args[0], simulate.call_args.args[2]
    assert request.nodes == world.sizes == (4,)
    assert request.assumptions.given == world.given == subject.given
    assert request.assumptions.timers == world.timers == {"election": (1.0, 2.0)}
