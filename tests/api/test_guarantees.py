"""One leader at a time is a guarantee of generated nodes, so a spec that cannot be generated does not get it."""

import json
from dataclasses import replace

import pytest

from oneleader import api
from oneleader.api.generability import find_generation_obstacle
from oneleader.api.guarantees import UPGRADE_UNMET, check_runtime_support, prove_node_guarantees
from oneleader.api.rechecking import withdraw_vacuous_guarantees
from oneleader.cli.nodes.generate import warn_about_guarantees
from oneleader.report.archive import unpack
from oneleader.report.verify import parse_report
from tests.golden import assert_golden
from tests.modelcheck.proof.trusted.runtime_models.edits_support import EDITS, NEAR_MISSES, edit
from tests.paths import ROOT
from tests.released.places import V0_3_0
from tests.released.proofs_support import check_report, read_report
from tests.released.today import answer

pytestmark = pytest.mark.slow

CHOOSER = V0_3_0 / "chooser.elect"
GOLDEN = ROOT / "tests" / "api" / "golden"
WITHOUT_CHOICE = (
    CHOOSER.read_text(encoding="utf-8")
    .replace("    choose peer in node - {self}\n", "")
    .replace("send request_vote(term) to peer", "broadcast request_vote(term)")
)


@pytest.mark.parametrize(
    ("text", "is_proved"),
    [(WITHOUT_CHOICE, True), (CHOOSER.read_text(encoding="utf-8"), False)],
    ids=["generated", "choose"],
)
def test_guarantee_needs_a_spec_that_can_be_generated(text, is_proved):
    exclusive, _ = prove_node_guarantees(api.parse(text))
    assert (not exclusive.unmet) == is_proved
    assert is_proved or exclusive.obstacle


def test_obstacle_is_the_reason_that_the_generator_gives(tmp_path):
    protocol = api.parse(WITHOUT_CHOICE + "message Vote(term: nat)\non Vote(t) from peer: pass\n")
    with pytest.raises(api.InputError) as refusal:
        api.generate(protocol, tmp_path / "node")
    assert str(refusal.value).endswith(find_generation_obstacle(protocol))


@pytest.fixture(scope="module")
def chooser(tmp_path_factory):
    """The spec with the invariant of its released certificate, which spares the prover a search."""
    certificate = parse_report(read_report("chooser", V0_3_0)).certificate
    spec = unpack(certificate, tmp_path_factory.mktemp("chooser")) / "proof.elect"
    spec.write_text(spec.read_text().replace("3 nodes, term <= 2", "3 nodes, term <= 1"))
    return str(spec)


def test_proof_and_certificate_omit_the_guarantees(chooser, tmp_path, reused_results):
    status, output = answer("prove", chooser, "--sizes", "3", "--json", "--out", str(tmp_path / "proof"))
    assert status == 0
    assert [entry["proved"] for entry in json.loads(output)["guarantees"]] == [False, False]
    assert "guarantees" not in json.loads((tmp_path / "proof" / "manifest.json").read_text(encoding="utf-8"))
    lines = answer("prove", chooser, "--sizes", "3")[1].splitlines(keepends=True)
    gaps = next(number for number, line in enumerate(lines) if line.startswith("Not covered"))
    assert_golden(GOLDEN / "prove_without_node.txt", "".join([*lines[gaps : gaps + 4], lines[-1]]))


def test_report_claims_only_what_holds_for_the_spec(chooser, tmp_path):
    assert answer("report", chooser, "--out", str(tmp_path / "report.html"))[0] == 0
    html = (tmp_path / "report.html").read_text(encoding="utf-8")
    report = parse_report(html).report
    assert [claim.standing.value for claim in report.claims] == ["proved"]
    assert "not_claimed.exclusivity" in [statement.kind for statement in report.not_claimed]
    assert report.lease_terms == ()
    assert check_report(html, tmp_path)[0] == 0


def test_released_report_that_claims_a_guarantee_without_a_node_is_rejected(tmp_path):
    status, output = check_report(read_report("chooser", V0_3_0), tmp_path)
    assert status == 1
    assert_golden(GOLDEN / "report_without_node.txt", output)


def test_released_certificate_holds_without_its_guarantee(tmp_path):
    folder = unpack(parse_report(read_report("chooser", V0_3_0)).certificate, tmp_path)
    assert json.loads((folder / "manifest.json").read_text(encoding="utf-8"))["guarantees"]
    result = api.recheck(folder)
    assert (result.exit_status, result.to_json()["guarantees"], len(result.to_json()["left_open"])) == (0, [], 1)
    assert "At run time" not in result.to_text()

    guarantees = prove_node_guarantees(api.parse(WITHOUT_CHOICE))[:1]
    assert not withdraw_vacuous_guarantees(replace(result.rechecked, guarantees=guarantees, claims=())).holds


@pytest.mark.exhaustive_cases("tie breaker-expected0")
@pytest.mark.parametrize(
    ("name", "expected"),
    [
        ("tie breaker", ["is_quorum, largest_size=5)", 'vote="voted_for", largest_size=5)']),
        ("cached term", ['is_quorum, term="stored_term")', 'Rejoining(term="stored_term", vote="voted_for")']),
        ("up to date", ['restored={"last_index": range(0, 2)})']),
        ("stored copy", ['skipping=Rejoining(term="term", copies=("seen",))']),
    ],
)
def test_generated_node_knows_what_its_guarantees_rely_on(name, expected, tmp_path):
    protocol = edit((EDITS | NEAR_MISSES)[name])
    # The search for a violation takes longer than the rest, and does not affect the generated code.
    api.generate(protocol, tmp_path / "elector", runtime_from="oneleader.runtime", allow_unsafe=True)
    text = (tmp_path / "elector" / "node.py").read_text(encoding="utf-8")
    assert [part for part in expected if part not in text] == []


def test_guarantee_that_only_an_upgrade_loses_gets_a_warning():
    protocol = edit(NEAR_MISSES["stored copy"])
    new, upgraded = (warn_about_guarantees(protocol, "my.elect", is_upgrade=flag) for flag in (False, True))
    (added,) = set(upgraded) - set(new)
    assert UPGRADE_UNMET in added


def test_upgrade_does_not_rely_on_an_invariant_of_the_disk():
    protocol = edit(NEAR_MISSES["stored copy"])
    assert [bool(check_runtime_support(protocol, is_upgrade=flag).unmet) for flag in (False, True)] == [False, True]


def test_confirmation_by_another_process_type_gives_no_guarantee_and_no_node(tmp_path):
    spec = ROOT / "tests" / "api" / "witnessed.elect"
    assert all(result.unmet and result.obstacle for result in prove_node_guarantees(api.load(spec)))
    assert answer("generate", str(spec), "--out", str(tmp_path / "node"))[0] == 2
