"""A report reaches the verdict of `check`, shows it in every form, and a reader confirms it."""

import json
import re
from pathlib import Path

import pytest
from msgspec import to_builtins
from msgspec.structs import replace

from oneleader.cli.reporting.inputs import read_without_directory
from oneleader.report import checker
from oneleader.report.earlier.wordings import map_statements
from oneleader.report.html import render_page
from oneleader.report.markdown import render_markdown
from oneleader.report.verify import ASSET, parse_report
from oneleader.spec.analysis.exclusion import omit_standard_exclusion
from tests.compiler import needs_compiler
from tests.released.places import V0_9_0
from tests.report.page_support import read_fixture
from tests.spec.test_one_leader_at_a_time import RACY
from tests.support.commands import run_cli

pytestmark = [pytest.mark.slow, needs_compiler, pytest.mark.usefixtures("quickly_compiled")]

QUICK = ("--search-time", "1e-9")
COUNTER = """protocol counter
process node:
    count: nat = 0
network: reliable
action add: count := count + 1
"""
LATER_CHECK = """protocol pair
process node:
    is_greeted: bool = false
message hello()
action greet: broadcast hello()
on hello() from peer: is_greeted := true
safety tautology: is_greeted or not is_greeted
recovers greeted: exists n in node: n.is_greeted
check small: 2 nodes
check alone: 1 node
"""
UNDECIDED = f"""{COUNTER}recovers far: size(node) == 1 or exists n in node: n.count >= 500
check small: 1, 2 nodes, count <= 1
"""
BEYOND_BOUNDS = f"{COUNTER}safety low: count < 3\ncheck small: 2 nodes, count <= 2\n"
LIVELOCK = (V0_9_0 / "watchdog.elect").read_text(encoding="utf-8")


@pytest.fixture(autouse=True)
def _enter_directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.fixture
def no_proof(monkeypatch):
    monkeypatch.setattr("oneleader.report.certificates.build_certificate", lambda *_: None)


def write_report(text, *options):
    Path("spec.elect").write_text(text)
    result = run_cli("report", "spec.elect", "--out", "out.html", "--jobs", "1", "--no-progress", *options)
    assert result.returncode != 2, result.stderr
    return result, parse_report(Path("out.html").read_text(encoding="utf-8"))


def list_marks(table):
    return {row["property"]: (row["mark"], [cell["mark"] for cell in row["cells"]]) for row in table}


@pytest.mark.usefixtures("default_walks")
@pytest.mark.parametrize(
    ("text", "name", "options"),
    [(LATER_CHECK, "greeted", ("--nodes", "3")), (BEYOND_BOUNDS, "low", QUICK), (LIVELOCK, "somebody_serves", QUICK)],
    ids=["later check", "walk", "livelock"],
)
def test_violation_that_check_finds_refutes_the_report(text, name, options, monkeypatch):
    result, received = write_report(text, *options)
    assert (result.returncode, run_cli("check", "spec.elect").returncode) == (1, 1)
    assert [row.property for row in received.report.table if row.mark == "violated"] == [name]
    monkeypatch.setattr(checker.Checker, "seek_violation", lambda _: pytest.fail("the stored run was not used"))
    assert run_cli("report", "--check", "out.html").returncode == 0


def test_later_check_runs_although_safety_is_proved(monkeypatch):
    monkeypatch.setattr(checker.Checker, "seek_violation", lambda _: None)
    result, received = write_report(LATER_CHECK, "--nodes", "3")
    assert (result.returncode, [check.name for check in received.report.checks]) == (1, ["small", "alone"])
    assert received.report.proofs


@pytest.mark.usefixtures("no_proof")
def test_property_has_the_mark_of_its_weakest_cell_in_every_form():
    result, received = write_report(UNDECIDED, *QUICK)
    report, checked = received.report, run_cli("check", "spec.elect", "--json")
    assert (result.returncode, checked.returncode) == (3, 3)
    marks = list_marks(to_builtins(report.table))
    assert marks == list_marks(json.loads(checked.stdout)["table"])
    assert marks["far"] == ("unknown", ["checked", "unknown"])
    assert [own.answer for own in report.edit.claims] == [report.properties[-1].answer] == ["not decided"]
    shown = [mark for row in report.overview.rows for mark in row.marks]
    assert re.findall(r'<td class="answer [\w ]+">([a-z ]+)</td>', received.text.partition("</table>")[0]) == shown
    assert re.search(r"^\| `far`.* \| checked \| unknown \|$", render_markdown(report, ()), re.MULTILINE)
    assert run_cli("report", "--check", "out.html").returncode == 0


@pytest.mark.usefixtures("no_proof")
def test_cells_of_a_check_that_was_left_out_say_so():
    result, received = write_report(
        f"{COUNTER}check small: 2 nodes, count <= 1\ncheck large: 4 nodes, count <= 1\n", *QUICK
    )
    assert (result.returncode, [row.marks for row in received.report.overview.rows]) == (
        0,
        [("not checked", "checked")],
    )


def improve_the_overview(report):
    rows = tuple(replace(row, marks=("checked", "checked")) for row in report.overview.rows)
    return replace(report, overview=replace(report.overview, rows=rows))


@pytest.mark.parametrize(
    "forge",
    [
        improve_the_overview,
        lambda report: replace(report, overview=replace(report.overview, answer="holds within bounds")),
        lambda report: replace(report, table=report.table[1:]),
    ],
    ids=["cells", "answer", "table"],
)
@pytest.mark.usefixtures("no_proof")
def test_forged_table_is_not_accepted(forge):
    _, received = write_report(UNDECIDED, *QUICK)
    for author, status in ((received.report.made_by, 1), ("Oneleader 0.11.0 (build 0123456789ab)", 3)):
        forged = replace(forge(received.report), made_by=author)
        Path("out.html").write_text(render_page(forged, b"", ()), encoding="utf-8")
        assert run_cli("report", "--check", "out.html").returncode == status


@pytest.mark.usefixtures("no_proof")
def test_report_with_a_table_cannot_leave_out_one_leader_at_a_time(monkeypatch):
    with monkeypatch.context() as patch:
        patch.setattr(
            "oneleader.cli.reporting.report.read_without_directory",
            lambda spec: omit_standard_exclusion(read_without_directory(spec)),
        )
        result, received = write_report(RACY, *QUICK)
    assert result.returncode == 0
    forged = replace(received.report, made_by="Oneleader 0.11.0 (build 0123456789ab)")
    Path("out.html").write_text(render_page(forged, b"", ()), encoding="utf-8")
    assert run_cli("report", "--check", "out.html").returncode == 1


@pytest.mark.usefixtures("no_proof")
def test_report_without_an_overview_is_rejected():
    _, received = write_report(UNDECIDED, *QUICK)
    Path("out.html").write_text(
        re.sub(r',"overview":\{"answer".*?(?=\}</script>)', "", received.text), encoding="utf-8"
    )
    assert run_cli("report", "--check", "out.html").returncode == 2


@pytest.mark.parametrize(("nodes", "status"), [(2, 0), (3, 3)])
@pytest.mark.usefixtures("no_proof")
def test_report_is_unknown_if_its_configuration_is_not_covered(nodes, status):
    members = ", ".join(f'n{number} = "127.0.0.1:{7000 + number}"' for number in range(nodes))
    Path("node.toml").write_text(
        f'cluster = "c"\nstate = "{{node}}.db"\nactions = ["add"]\nexclusive = false\nmembers = {{ {members} }}\n'
    )
    text = f"{COUNTER}safety natural: count >= 0\ncheck small: 2 nodes, count <= 1\n"
    result, _ = write_report(text, "--config", "node.toml", *QUICK)
    assert (result.returncode, run_cli("report", "--check", "out.html").returncode) == (status, 0)
    (line,) = (line for line in result.stdout.splitlines() if line.startswith("  Configuration:"))
    assert ("not covered" in line) == (status == 3)


@pytest.mark.usefixtures("default_walks")
@pytest.mark.parametrize(
    "name", ["later-check", "undecided", "beyond-bounds", "lost-message", "lost-reply", "vacuous", "overlap"]
)
def test_report_of_format_7_holds_although_the_rules_are_stricter(name):
    """Release 0.9.0 wrote these with status 0. Today, each of the specs is violated or unknown."""
    Path("out.html").write_text(read_fixture(f"report-v7-{name}"), encoding="utf-8")
    result = run_cli("report", "--check", "out.html")
    assert result.returncode == 0, result.stdout
    assert ("delayed messages" in " ".join(result.stdout.split())) == name.startswith("lost-")


@pytest.mark.usefixtures("default_walks")
@pytest.mark.parametrize(
    ("kind", "time"), [("outage.recovery", "50 ms"), ("outage.longest", "0 ms"), ("outage.longest", "9 s, proved")]
)
def test_earlier_report_with_an_implausible_outage_is_rejected(kind, time):
    received = parse_report(read_fixture("report-v7-outages"))
    forged = map_statements(
        received.report, lambda part: replace(part, values=part.values | {"time": time}) if part.kind == kind else part
    )
    assert forged != received.report
    assets = iter(ASSET.findall(received.text))
    page = render_page(forged, received.certificate, received.measured, wording=received.wording)
    Path("out.html").write_text(ASSET.sub(lambda _: next(assets), page), encoding="utf-8")
    result = run_cli("report", "--check", "out.html")
    assert (result.returncode, "- claims[" in result.stdout) == (1, True)
