"""Files in earlier formats keep verifying.

`formats/` holds a certificate of version 3 and a report of format 2, from `prove --sizes 2 --out` and `report`. The
report is stored without its style sheets and script, which may change within a format. It also holds format 1 reports
of specs without generated code, written by release debf372c, which `tests/released` does not have.
The certificate of version 4 claims only the guarantees of `raft`, and the reports of formats 3 to 6 are complete.
The last two have a baseline, a node configuration and notes. Release 0.4.0 wrote `report-v4-unfinished` for a spec
with a constant, an assumption and actions, with its prover disabled and a limit that stopped one `recovers` search.
Release 0.9.0 wrote those of format 7, which the tests in `tests/cli/reporting` verify.
That of format 9 is for `raft`, with a configuration, zones, round trips and pauses.
That of format 10 is for a small election whose only check is covered by its proof.
The two whose names end in `conditions` have conditions in their first table. Release 0.10.0 wrote that of format 9."""

import dataclasses
import json
from pathlib import Path

import pytest
from msgspec.structs import replace

from oneleader import api
from oneleader.build_id import describe_build
from oneleader.report.html import render_page
from oneleader.report.model import Fact
from oneleader.report.properties import group_properties
from oneleader.report.verify import (
    ASSET,
    RELEASED_ASSETS,
    _compare_across_builds,
    _hash_assets,
    find_evident_faults,
    parse_report,
)
from tests.modelcheck.proof.trusted.certificate.write_support import changed
from tests.released.proofs_support import check_report, read_report, recheck, unpack
from tests.report.made import RAFT
from tests.report.page_support import read_fixture

pytestmark = pytest.mark.slow

FORMATS = Path(__file__).parent / "formats"


@pytest.fixture
def html() -> str:
    """Return the format 2 report with today's style sheets and script."""
    stored = parse_report(read_fixture("report-v2"))
    assets = iter(
        ASSET.findall(render_page(stored.report, stored.certificate, stored.measured, wording=stored.wording))
    )
    return ASSET.sub(lambda _: next(assets), stored.text)


def test_version_3_certificate_holds(tmp_path: Path) -> None:
    certificate = unpack(FORMATS / "certificate-v3.tar.xz", tmp_path)
    assert json.loads((certificate / "manifest.json").read_text(encoding="utf-8"))["version"] == 3
    status, result = recheck(certificate)
    assert (status, result["wrong"], result["open"]) == (0, [], [])


def test_certificate_with_the_wording_of_another_version_is_rejected(tmp_path: Path) -> None:
    certificate = unpack(FORMATS / "certificate-v3.tar.xz", tmp_path)
    changed(certificate, lambda manifest: manifest.update(version=2))
    status, result = recheck(certificate)
    assert status == 1
    assert "the listed properties are not those of the spec" in result["wrong"]


def test_format_2_report_holds(html: str, tmp_path: Path) -> None:
    status, output = check_report(html, tmp_path)
    assert status == 0, output
    assert "SAT proofs verified" not in output


def test_report_header_names_the_spec_file(html: str) -> None:
    stored = parse_report(html)
    edited = replace(stored.report, spec=replace(stored.report.spec, name="<edited>.elect"))
    header = render_page(edited, b"", (), wording=stored.wording).partition("<header>")[2].partition("</header>")[0]
    assert "Spec file: <code><bdi>&lt;edited&gt;.elect</bdi></code>" in header


def test_report_defines_its_terms_and_groups_its_properties(html: str) -> None:
    stored = parse_report(html)
    visible = (
        render_page(stored.report, b"", (), wording=stored.wording).partition("<body>")[2].partition("<details")[0]
    )
    assert "there is at most one leader per term: proved" in visible
    assert visible.index("<dt>Term</dt>") < visible.index("<dt>Fencing token</dt>") < visible.index("<table")
    assert visible.index("<dt>Quorum</dt>") < visible.index("<table")
    assert "failure" not in visible
    groups = {
        group: {found.name for found in members}
        for group, members in group_properties(stored.report.properties).items()
    }
    assert groups == {
        "safety": {"one_leader_per_token", "token_never_goes_backwards", "term_never_decreases"},
        "liveness": {"has_a_leader"},
        "sanity": {"failure", "somebody leads"},
    }


def test_report_with_a_forged_definition_is_not_accepted(html: str, tmp_path: Path) -> None:
    stored = parse_report(html)
    forged = replace(stored.report, definitions=(Fact(about="Term", text="Any moment in time."),))
    status, output = check_report(
        render_page(forged, stored.certificate, stored.measured, wording=stored.wording), tmp_path
    )
    assert status != 0
    assert "- definitions" in output


def test_name_of_a_release_does_not_excuse_a_missing_baseline() -> None:
    stored = parse_report(read_fixture("report-v10"))
    source = RAFT.source
    spec = replace(stored.report.spec, text=source.text, sha256=source.sha256)
    forged = replace(stored.report, spec=spec, changes=None, made_by=list(RELEASED_ASSETS)[-1])
    faults = find_evident_faults(parse_report(render_page(forged, stored.certificate, stored.measured)))
    assert [fault.partition(":")[0] for fault in faults] == ["changes"]


def test_format_1_report_cannot_claim_to_be_from_this_build(tmp_path: Path) -> None:
    stored = parse_report(read_report("vote_forgotten"))
    forged = replace(stored.report, made_by=f"Oneleader {describe_build()}")
    status, output = check_report(render_page(forged, b"", stored.measured, wording=stored.wording), tmp_path)
    assert status == 1
    assert "the report has format 1" in output


@pytest.mark.parametrize("name", ["report-v1-timed", "report-v1-given"])
def test_format_1_report_with_omitted_sections_holds(name: str, tmp_path: Path) -> None:
    status, output = check_report(read_fixture(name), tmp_path)
    assert status == 0, output


def test_version_4_certificate_holds(tmp_path: Path) -> None:
    status, result = recheck(unpack(FORMATS / "certificate-v4.tar.xz", tmp_path))
    assert (status, len(result["guarantees"])) == (0, 2)


@pytest.mark.parametrize("name", ["report-v3", "report-v4", "report-v5", "report-v6", "report-v8"])
def test_report_holds_once_its_assets_are_released(name: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    html = read_fixture(name)
    monkeypatch.setitem(RELEASED_ASSETS, parse_report(html).report.made_by, _hash_assets(html))
    status, output = check_report(html, tmp_path)
    assert status == 0, output


@pytest.mark.usefixtures("default_walks")
def test_report_with_an_environment_holds_once_its_assets_are_released(tmp_path, monkeypatch) -> None:
    test_report_holds_once_its_assets_are_released("report-v9", tmp_path, monkeypatch)


@pytest.mark.usefixtures("default_walks")
def test_report_with_a_proved_first_check_holds_once_its_assets_are_released(tmp_path, monkeypatch) -> None:
    test_report_holds_once_its_assets_are_released("report-v10", tmp_path, monkeypatch)


def test_released_report_holds_although_its_unfinished_check_now_finishes(tmp_path: Path) -> None:
    stored = parse_report(read_fixture("report-v4-unfinished"))
    assert stored.report.checks[0].answer == "unknown"
    status, output = check_report(stored.text, tmp_path)
    assert status == 0, output


@pytest.mark.parametrize(("name", "expected"), [("all-founders", 0), ("one-founder", 1)])
def test_report_that_omits_the_founders_holds_only_if_it_checked_all_nodes_as_founders(name, expected, tmp_path):
    """Both are from release 0.6.0, and check three nodes with one founder. The first checks three founders too."""
    status, output = check_report(read_fixture(f"report-v6-{name}"), tmp_path)
    assert status == expected, output


def edit_row(title: str, **changes):
    def edit(section):
        rows = (replace(row, **changes) if row.title == title else row for row in section.rows)
        return replace(section, rows=tuple(rows))

    return edit


def edit_advice(old: str, new: str):
    return lambda section: replace(section, advice=tuple(text.replace(old, new) for text in section.advice))


@pytest.mark.parametrize(
    ("edit", "is_accepted"),
    [
        (edit_row("failover time, p50", cells=("990 ms",)), True),
        (edit_row("failover time, p99", cells=("1.90 .. 2.40 s",)), True),
        (edit_advice("every 9 days", "every 2 weeks"), True),
        (edit_advice("pauses of 300 ms", "pauses of 330 ms"), False),
        (edit_advice("timers suit", "timers do not suit"), False),
        (edit_row("downtime per year", cells=("3.1 h",)), False),
        (lambda section: replace(section, timers=("[timers]", 'election = "1 s .. 2 s"')), False),
        (edit_row("failover time, p50", cells=("121 ms",)), False),
        (edit_row("failover time, p99", cells=("267 .. 306 ms",)), False),
        (edit_row("failover time, p99", cells=("instant",)), False),
        (edit_row("write latency, mean", cells=("1.47 ms",)), False),
        (edit_row("availability", evidence="assuming 90 % node uptime"), False),
        (lambda section: replace(section, rows=section.rows[:-1]), False),
        (lambda section: replace(section, methods=section.methods[1:]), False),
    ],
)
def test_another_build_accepts_only_the_figures_that_random_runs_explain(edit, is_accepted, monkeypatch) -> None:
    html = read_fixture("report-v9")
    received = parse_report(html)
    computed = received.report
    monkeypatch.setitem(RELEASED_ASSETS, computed.made_by, _hash_assets(html))
    edited = dataclasses.replace(received, report=replace(computed, environment=edit(computed.environment)))
    result = _compare_across_builds(edited, computed, api.load("raft"))
    assert (not result.wrong) == is_accepted, result.wrong
    assert result.unverified
