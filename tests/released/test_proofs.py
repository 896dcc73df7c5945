"""Certificates and reports of every release still verify, and tampered copies do not."""

import shutil
from dataclasses import replace as replace_fields

import pytest
from msgspec.structs import replace

from oneleader import api
from oneleader.cli.reporting.verify import _is_same_spec
from oneleader.modelcheck.decide.time_limit import TimeLimit
from oneleader.modelcheck.search.options import EngineOptions
from oneleader.modelcheck.search.schedule.plan import MODEL_BY_MODEL
from oneleader.modelcheck.traces.shrink import Shrinker
from oneleader.report import checker, evidence
from oneleader.report.html import render_page
from oneleader.report.model import Fact
from oneleader.report.verify import ASSET, TOTAL_SECONDS, parse_report
from oneleader.spec.source import Source
from tests.modelcheck.proof.trusted.certificate.write_support import changed
from tests.released.places import (
    AB86A01,
    DEBF372C,
    V0_2_0,
    V0_3_0,
    V0_4_0,
    V0_5_0,
    V0_6_0,
    V0_7_0,
    V0_8_0,
    V0_9_0,
    V0_10_0,
)
from tests.released.proofs_support import check_report, read_report, recheck, unpack
from tests.released.today import answer

pytestmark = pytest.mark.slow

RAFT_CERTIFICATES = [AB86A01 / "certificate-raft.tar.gz", DEBF372C / "certificate.tar.xz"]


@pytest.mark.gate_cases("debf372c", "b9ec1d80")
@pytest.mark.parametrize(
    "archive",
    [
        *RAFT_CERTIFICATES,
        DEBF372C / "certificate-timed.tar.xz",
        V0_2_0 / "certificate.tar.xz",
        V0_2_0 / "certificate-timed.tar.xz",
        V0_3_0 / "certificate.tar.xz",
        V0_4_0 / "certificate.tar.xz",
        V0_5_0 / "certificate.tar.xz",
    ],
    ids=["ab86a01", "debf372c", "timed", "5a99942a", "5a99942a timed", "b9ec1d80", "9adcd0a1", "155e2718"],
)
def test_released_certificate_holds(archive, tmp_path):
    status, result = recheck(unpack(archive, tmp_path))
    assert (status, result["wrong"], result["open"]) == (0, [], [])
    assert [size.split()[0] for size in result["claimed_for"][:2]] == ["3", "any"]
    assert result["goals"] > result["obligations"] > 10
    if archive.parent == AB86A01:
        assert result["stored_obligations"] == "different"
    if archive.parent in (V0_3_0, V0_4_0, V0_5_0):
        assert [entry["name"] for entry in result["guarantees"] if entry["proved"]] == [
            "one-leader-at-a-time",
            "rejoin",
        ]


def test_released_certificate_with_learned_clauses_holds(tmp_path):
    certificate = unpack(V0_5_0 / "certificate-learned.tar.xz", tmp_path)
    assert "invariant learned" in (certificate / "proof.elect").read_text(encoding="utf-8")
    status, result = recheck(certificate)
    assert (status, result["wrong"], result["open"]) == (0, [], [])
    assert result["claimed_for"][0].startswith("3 nodes")


@pytest.mark.exhaustive_cases("3831fd6d", "86365778")
@pytest.mark.parametrize("release", [V0_6_0, V0_7_0, V0_8_0, V0_10_0], ids=lambda release: release.name)
def test_released_certificate_with_a_nat_input_holds(release, tmp_path):
    status, result = recheck(unpack(release / "certificate.tar.xz", tmp_path))
    assert (status, result["wrong"], result["open"]) == (0, [], [])
    assert [size.split()[0] for size in result["claimed_for"][:2]] == ["2", "any"]
    assert [entry["name"] for entry in result["guarantees"] if entry["proved"]] == ["rejoin"]


def test_released_file_of_clauses_completes_a_proof():
    spec, clauses = str(V0_4_0 / "raft.elect"), str(V0_4_0 / "raft.invariant")
    status, output = answer("prove", spec, "--clauses", clauses, "--no-search", "--sizes", "3")
    assert status == 0, output


@pytest.mark.parametrize("release", [V0_3_0, V0_4_0, V0_5_0], ids=lambda release: release.name)
def test_released_certificate_with_vote_counters_holds(release, tmp_path):
    certificate = unpack(release / "certificate-counters.tar.xz", tmp_path)
    assert (certificate / "counters").is_dir()
    status, result = recheck(certificate)
    assert (status, result["wrong"], result["open"]) == (0, [], [])
    assert result["claimed_for"][0].startswith("any")


@pytest.mark.parametrize("construct", ["majority", "exact-majority", "delay", "timers"])
def test_released_certificate_survives_a_change_of_encoding(construct, tmp_path):
    status, result = recheck(unpack(V0_2_0 / f"certificate-{construct}.tar.xz", tmp_path))
    assert (status, result["wrong"], result["open"]) == (0, [], [])
    assert result["claimed_for"][0].startswith("3 nodes")


def replace_in(path, old, new):
    text = path.read_text(encoding="utf-8")
    assert old in text
    path.write_text(text.replace(old, new), encoding="utf-8")


def forget_the_vote(certificate):
    for name in ("spec.elect", "proof.elect"):
        replace_in(certificate / name, "durable voted_for", "voted_for")


def keep_one_size(manifest):
    manifest.update(proved=["3"], sizes=manifest["sizes"][:1])


def overstate_a_property(manifest):
    manifest["properties"] = [line.replace("token", "time", 2) for line in manifest["properties"]]


TAMPERINGS = {
    "file": lambda path: replace_in(path / "3" / "initial.smt2", "(check-sat)", "(assert false)(check-sat)"),
    "invariant": lambda path: changed(path, lambda manifest: manifest.update(invariant=manifest["invariant"][:2])),
    "property": lambda path: changed(path, overstate_a_property),
    "size": lambda path: changed(path, lambda manifest: manifest["proved"].append("7")),
    "spec": lambda path: (
        forget_the_vote(path),
        changed(path, lambda manifest: None),
        changed(path, lambda manifest: manifest.update(spec_sha256=manifest["files"]["spec.elect"])),
    ),
}


@pytest.mark.gate_cases("debf372c-property")
@pytest.mark.parametrize("tampering", TAMPERINGS)
@pytest.mark.parametrize("archive", RAFT_CERTIFICATES, ids=["ab86a01", "debf372c"])
def test_tampered_released_certificate_is_rejected(archive, tampering, tmp_path):
    certificate = unpack(archive, tmp_path)
    changed(certificate, keep_one_size)
    TAMPERINGS[tampering](certificate)
    status, result = recheck(certificate)
    assert status == 1
    assert result["wrong"]


@pytest.mark.exhaustive_cases(
    "5a99942a-raft", "9adcd0a1-raft", "b9ec1d80-raft", "debf372c-raft", "155e2718-raft", "3831fd6d-eldest"
)
@pytest.mark.parametrize(
    ("release", "name"),
    [
        pytest.param(release, name, id=f"{release.name}-{name}")
        for release in (DEBF372C, V0_2_0, V0_3_0, V0_4_0, V0_5_0, V0_6_0, V0_7_0, V0_8_0, V0_9_0, V0_10_0)
        for name in ("eldest", "vote_forgotten", "raft", "greetings")
        if (release / f"{name}-report.html.xz").exists()
    ],
)
def test_released_report_holds(release, name, tmp_path):
    status, output = check_report(read_report(name, release), tmp_path)
    assert status == 0, output


@pytest.mark.usefixtures("default_walks")
@pytest.mark.parametrize("release", [V0_8_0, V0_9_0], ids=lambda release: release.name)
def test_released_report_holds_only_with_its_condition_on_timers(release, tmp_path):
    html = read_report("watchdog", release)
    condition = "holds only if timers ignore their durations"
    assert condition in html
    status, output = check_report(html, tmp_path)
    assert status == 0, output
    assert check_report(html.replace(condition, "holds even if timers ignore their durations"), tmp_path)[0] == 1


def test_released_report_is_about_a_built_in_spec_whose_comments_have_changed():
    current = api.load("production")
    text = (V0_6_0 / "production.elect").read_text(encoding="utf-8")
    assert text != current.source.text

    def is_accepted(expected, reported):
        return _is_same_spec(expected, Source("production", reported), "oneleader 0.6.0")

    assert is_accepted(current, text)
    assert not is_accepted(api.parse(f"# A copy.\n{text}"), text)
    for old, new in [
        ("durable ", ""),
        ("term <= 2", "term <= 1"),
        ("process ", "?"),
        (current.description, "Another."),
    ]:
        assert not is_accepted(current, text.replace(old, new))


def test_released_counterexample_is_verified_without_a_search_for_the_shortest_run(monkeypatch, tmp_path):
    monkeypatch.setattr(checker, "CHECK_ENGINE", EngineOptions(reduced_after=1, shortening_words=1))
    monkeypatch.setattr(Shrinker, "shrink", lambda *_: None)
    status, output = check_report(read_report("vote_forgotten", V0_6_0), tmp_path)
    assert status == 0, output


def test_released_violation_is_verified_although_another_plan_finds_another_one_first(monkeypatch, tmp_path):
    def find_another_property(evidence):
        return (replace_fields(item, name="token_never_goes_backwards") for item in list_violations(evidence))

    def apply(limit, plan):
        monkeypatch.setattr(
            evidence, "_list_check_violations", list_violations if plan is MODEL_BY_MODEL else find_another_property
        )
        plans.append(plan)
        return apply_limit(limit, plan)

    plans, list_violations, apply_limit = [], evidence._list_check_violations, TimeLimit.apply
    monkeypatch.setattr(TimeLimit, "apply", apply)
    status, output = check_report(read_report("vote_forgotten", V0_6_0), tmp_path)
    assert (status, len(plans)) == (0, 2), output


def test_report_with_a_proof_for_a_worse_network_holds(tmp_path):
    status, output = check_report(read_report("fifo", V0_2_0), tmp_path)
    assert status == 0, output


@pytest.mark.exhaustive_cases("page and data")
@pytest.mark.parametrize(
    ("old", "new"),
    [("<body>", "<body><p>Proved.</p>"), ("</style>", ".claim { display: none }</style>"), ("7 steps", "70 steps")],
    ids=["page", "style", "page and data"],
)
def test_edited_released_report_is_rejected(old, new, tmp_path):
    html = read_report("vote_forgotten")
    assert old in html
    assert check_report(html.replace(old, new), tmp_path)[0] == 1


@pytest.mark.parametrize(("tenths", "expected_status"), [(1, 0), (2, 1)])
def test_total_of_the_timings_may_be_rounded_the_other_way(tenths, expected_status, tmp_path):
    html, count = TOTAL_SECONDS.subn(
        lambda total: f"{float(total[0]) + tenths / 10:.1f}", read_report("vote_forgotten")
    )
    assert count == 1
    assert check_report(html, tmp_path)[0] == expected_status


def add_to_the_version(report):
    return {"claims": (replace(report.claims[0], text=report.claims[0].text.replace("0.1.0", "0.1.0+and.more")),)}


def add_an_obligation(report):
    (proof,) = report.proofs
    extra = replace(proof.obligations[0], title="a node loses its disk")
    return {"proofs": (replace(proof, obligations=(*proof.obligations, extra)),)}


FORGERIES = {
    "not_claimed": lambda report: {"not_claimed": ()},
    "rests_on": lambda report: {"rests_on": (Fact(about="proved", text="A leader is always elected."),)},
    "claims": add_to_the_version,
    "proofs": add_an_obligation,
    "made_by": lambda report: {"made_by": "Oneleader 0.1.0, also proved under disk loss"},
}


@pytest.mark.exhaustive_cases("claims", "not_claimed", "proofs", "rests_on")
@pytest.mark.parametrize("field", FORGERIES)
def test_released_report_with_forged_data_is_rejected(field, tmp_path):
    original = parse_report(read_report("eldest"))
    report = replace(original.report, **FORGERIES[field](original.report))
    forged = render_page(report, original.certificate, original.measured, wording=original.wording)
    assets = iter(ASSET.findall(original.text))
    status, output = check_report(ASSET.sub(lambda _: next(assets), forged), tmp_path)
    assert status == 1
    assert f"- {field}" in output


def replace_a_refutation_with_junk(certificate):
    path = next(certificate.rglob("step*.drup"))
    path.write_text("not a refutation\n")
    changed(certificate, lambda manifest: manifest["sizes"][0]["refuted_propositionally"].update({path.stem: "0"}))


def invent_a_refutation(certificate):
    (certificate / "2" / "invented.drup").write_text("0\n")
    changed(certificate, lambda manifest: manifest["sizes"][0]["refuted_propositionally"].update(invented="0"))


@pytest.mark.exhaustive_cases("invent_a_refutation")
@pytest.mark.parametrize("forge", [replace_a_refutation_with_junk, invent_a_refutation])
def test_released_certificate_with_forged_refutations_is_rejected(forge, tmp_path):
    certificate = shutil.copytree(AB86A01 / "certificate", tmp_path / "certificate")
    forge(certificate)
    assert recheck(certificate)[0] == 1


def test_result_for_a_lease_with_two_leaders_holds_for_the_properties_that_it_lists(tmp_path):
    certificate = unpack(V0_9_0 / "certificate-timed.tar.xz", tmp_path)
    status, result = recheck(certificate)
    assert (status, result["not_decided"]) == (0, ["one_leader_at_a_time"])
    assert answer("recheck", str(certificate), str(V0_9_0 / "turns.elect"))[0] == 0
    status, output = check_report(read_report("turns", V0_9_0), tmp_path)
    assert status == 0
    assert "one_leader_at_a_time" in output
