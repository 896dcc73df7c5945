"""Some releases mistranslated some constructs. Their false claims are rejected, and their true ones verify."""

import re

import msgspec
import pytest

from oneleader.modelcheck.proof.trusted.certificate.recheck import ERRATA
from oneleader.report.earlier import errata as report_errata
from oneleader.report.earlier import runs
from oneleader.report.html import render_page
from oneleader.report.verify import parse_report
from tests.paths import ROOT
from tests.released.places import V0_3_0, V0_4_0, V0_7_0, extract
from tests.released.proofs_support import check_report, read_report, recheck

pytestmark = pytest.mark.slow

AUTHOR = "oneleader 0.3.0 (build 64b6ab7daf3c)"


def list_named(output):
    return [erratum.construct for erratum in report_errata.ERRATA if erratum.construct in " ".join(output.split())]


@pytest.fixture(scope="module")
def errata():
    return extract(V0_3_0 / "errata.tar.xz")


@pytest.mark.parametrize("name", ["takeover", "ballots", "peek", "passed", "appended"])
def test_certificate_of_a_false_claim_is_rejected(name, errata):
    status, result = recheck(errata / name)
    assert (status, result["open"], result["wrong"][-1]) == (1, [], ERRATA.format(author=AUTHOR))


def test_certificate_of_true_claims_holds_although_the_typed_form_has_changed(errata):
    status, result = recheck(errata / "careful")
    assert (status, result["wrong"], result["open"], result["stored_obligations"]) == (0, [], [], "different")


@pytest.mark.exhaustive_cases("careful-0")
@pytest.mark.parametrize(("name", "expected"), [("careful", 0), ("takeover", 1)])
def test_report_holds_only_if_its_claims_are_true(name, expected, errata, tmp_path):
    status, output = check_report((errata / f"{name}.html").read_text(encoding="utf-8"), tmp_path)
    assert (status, ERRATA.format(author=AUTHOR) in output) == (expected, bool(expected))


@pytest.mark.exhaustive_cases("cautious-0")
@pytest.mark.parametrize(("name", "expected"), [("cautious", 0), ("zones", 1)])
def test_claim_about_a_quorum_with_own_and_other_constants_holds_only_if_true(name, expected, tmp_path):
    folder, advice = extract(V0_4_0 / "errata.tar.xz"), ERRATA.format(author="oneleader 0.4.0 (build 1440d49a3277)")
    status, result = recheck(folder / name)
    assert (status, result["open"], advice in result["wrong"]) == (expected, [], bool(expected))
    status, output = check_report((folder / f"{name}.html").read_text(encoding="utf-8"), tmp_path)
    assert (status, advice in output) == (expected, bool(expected)), output
    assert list_named(output) == ["A `quorum` that reads a constant of other nodes"] * expected


@pytest.mark.parametrize(("name", "expected"), [("sturdy", 0), ("prune", 1)])
def test_guarantee_for_changing_members_holds_only_if_its_axioms_do(name, expected):
    status, result = recheck(extract(V0_4_0.with_name("155e2718") / "errata.tar.xz") / name)
    assert (status, result["open"]) == (expected, [])
    assert any("is_small-of-node-exist" in problem for problem in result["wrong"]) == bool(expected)
    assert any("errata" in problem for problem in result["wrong"]) == bool(expected)


def test_every_named_erratum_is_described():
    manual = (ROOT / "oneleader/report/earlier/errata.md").read_text("utf-8")
    for erratum in report_errata.ERRATA:
        section = manual.partition(f"## Fixed in {erratum.fixed_in}\n")[2].partition("\n#")[0]
        assert section.count(f"\n| {erratum.construct}") == 1, erratum


@pytest.mark.exhaustive_cases("gives_up-releases1-1")
@pytest.mark.parametrize(
    ("name", "releases", "expected"), [("catch_up", ["0.8.0"], 3), ("gives_up", ["0.10.0", "0.8.0"], 1)]
)
def test_rejected_report_names_only_its_errata(name, releases, expected, tmp_path):
    html = (extract(V0_7_0 / "errata.tar.xz") / f"{name}.html").read_text(encoding="utf-8")
    status, output = check_report(html, tmp_path)
    word = "`leads_to`" if name == "catch_up" else "`recovers`"
    assert (status, [word in construct for construct in list_named(output)]) == (expected, [True] * len(releases))
    assert re.findall(r"\(fixed in (\S+)\)", " ".join(output.split())) == releases
    status, output = check_report(html.replace("<body>", "<body><p>Proved.</p>"), tmp_path)
    assert (status, list_named(output)) == (1, [])


def test_report_without_a_leader_holds_if_only_a_lost_message_could_resume_it(tmp_path):
    html = (extract(V0_7_0 / "errata.tar.xz") / "napping.html").read_text(encoding="utf-8")
    assert check_report(html, tmp_path)[0] == 0


@pytest.mark.exhaustive_cases("mirrored_message-bounces-1", "sends_or_ends-emptied-1")
@pytest.mark.parametrize(
    ("name", "words", "expected"),
    [("mirrored_message", "bounces", 1), ("sends_or_ends", "emptied", 1), ("ping_pong", "stay full", 3)],
)
def test_rejected_report_names_its_erratum_among_others(name, words, expected, tmp_path):
    html = (extract(V0_7_0 / "errata.tar.xz") / f"{name}.html").read_text(encoding="utf-8")
    status, output = check_report(html, tmp_path)
    assert (status, any(words in construct for construct in list_named(output))) == (expected, True), output


def test_true_violation_of_stays_holds_although_a_shorter_run_is_found(tmp_path):
    status, output = check_report(read_report("deposed", V0_7_0), tmp_path)
    assert (status, runs.TITLE in " ".join(output.split())) == (0, True), output


def test_forged_data_that_no_erratum_concerns_names_none(tmp_path):
    received = parse_report(read_report("vote_forgotten", V0_7_0))
    rows = tuple(msgspec.structs.replace(row, where="9 nodes") for row in received.report.properties[:1])
    forged = msgspec.structs.replace(received.report, properties=rows + received.report.properties[1:])
    status, output = check_report(render_page(forged, b"", received.measured, wording=received.wording), tmp_path)
    assert (status, "properties[1].where" in output, list_named(output)) == (1, True, [])
