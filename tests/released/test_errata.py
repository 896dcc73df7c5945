"""Some releases mistranslated some constructs. Their false claims are rejected, and their true ones verify."""

import pytest

from oneleader.modelcheck.proof.trusted.certificate.recheck import ERRATA
from tests.released.places import V0_3_0, V0_4_0, extract
from tests.released.proofs_support import check_report, recheck

pytestmark = pytest.mark.slow

AUTHOR = "oneleader 0.3.0 (build 64b6ab7daf3c)"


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


@pytest.mark.parametrize(("name", "expected"), [("careful", 0), ("takeover", 1)])
def test_report_holds_only_if_its_claims_are_true(name, expected, errata, tmp_path):
    status, output = check_report((errata / f"{name}.html").read_text(encoding="utf-8"), tmp_path)
    assert (status, ERRATA.format(author=AUTHOR) in output) == (expected, bool(expected))


@pytest.mark.parametrize(("name", "expected"), [("cautious", 0), ("zones", 1)])
def test_claim_about_a_quorum_with_own_and_other_constants_holds_only_if_true(name, expected, tmp_path):
    folder, advice = extract(V0_4_0 / "errata.tar.xz"), ERRATA.format(author="oneleader 0.4.0 (build 1440d49a3277)")
    status, result = recheck(folder / name)
    assert (status, result["open"], advice in result["wrong"]) == (expected, [], bool(expected))
    status, output = check_report((folder / f"{name}.html").read_text(encoding="utf-8"), tmp_path)
    assert (status, advice in output) == (expected, bool(expected)), output


@pytest.mark.parametrize(("name", "expected"), [("sturdy", 0), ("prune", 1)])
def test_guarantee_for_changing_members_holds_only_if_its_axioms_do(name, expected):
    status, result = recheck(extract(V0_4_0.with_name("155e2718") / "errata.tar.xz") / name)
    assert (status, result["open"]) == (expected, [])
    assert any("is_small-of-node-exist" in problem for problem in result["wrong"]) == bool(expected)
    assert any("errata" in problem for problem in result["wrong"]) == bool(expected)
