"""Certificates: a true one is confirmed, and every way to tamper with one that was thought of is found out."""

import json
import shutil
from collections.abc import Callable
from dataclasses import replace
from errno import ENOSPC
from os import strerror
from pathlib import Path
from typing import Any

import pytest

from oneleader import api
from oneleader.modelcheck.base.run import DEFAULT_RUN, RunContext
from oneleader.modelcheck.proof.explain.write_certificate import save_certificate
from oneleader.modelcheck.proof.prove import ProofOptions, prove
from oneleader.modelcheck.proof.trusted.certificate.consistency import is_about, verify_file_hashes
from oneleader.modelcheck.proof.trusted.certificate.directory import replace_directory_atomically
from oneleader.modelcheck.proof.trusted.certificate.layout import MANIFEST, digest
from oneleader.modelcheck.proof.trusted.certificate.manifest import InvalidCertificateError
from oneleader.modelcheck.proof.trusted.certificate.recheck import recheck
from oneleader.modelcheck.proof.trusted.certificate.verify_size import Cvc5Options
from oneleader.modelcheck.proof.trusted.clauses import INFERRED_HEADING
from oneleader.modelcheck.render.proof.as_text import describe_proof
from oneleader.modelcheck.render.proof.recheck_text import FOR_OTHER_SPEC, NOTHING_CHECKED, describe_recheck
from oneleader.modelcheck.render.proof.wording import PARTITIONS
from oneleader.modelcheck.source_check.background import check_source
from oneleader.outputs import kinds
from oneleader.outputs.seal import add_seal
from oneleader.spec.protocol import Protocol
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check, load
from tests.modelcheck.proof.trusted.certificate.write_support import SPEC, changed, rechecked, unheard
from tests.paths import ROOT

pytestmark = pytest.mark.slow

faults = "faults: restart\n"


@pytest.fixture(scope="module")
def protocol() -> Protocol:
    return check(Source("one_vote.elect", SPEC))[0]


@pytest.fixture(scope="module")
def original(protocol: Protocol, tmp_path_factory: pytest.TempPathFactory) -> Path:
    folder = tmp_path_factory.mktemp("certificates") / "one_vote"
    proof = prove(protocol, ProofOptions((3, None), search=False))
    assert proof.proved, proof.unproved
    save_certificate(proof, folder, "0", DEFAULT_RUN)
    return folder


@pytest.fixture
def certificate(original: Path, tmp_path: Path) -> Path:
    return Path(shutil.copytree(original, tmp_path / "certificate"))


@pytest.fixture(scope="module")
def small_original(tmp_path_factory: pytest.TempPathFactory) -> Path:
    folder = tmp_path_factory.mktemp("certificates") / "small"
    text = (
        "protocol small\nprocess node:\n    votes: bool = false\naction vote: votes := false\nsafety idle: not votes\n"
    )
    save_certificate(prove(api.parse(text), ProofOptions((3, None), search=False)), folder, "0", DEFAULT_RUN)
    assert rechecked(folder).holds
    return folder


@pytest.fixture
def small(small_original: Path, tmp_path: Path) -> Path:
    """A certificate that is quick to recheck, for tests that do not depend on what it proves."""
    return Path(shutil.copytree(small_original, tmp_path / "certificate"))


def test_recheck_accepts_valid_certificate(certificate: Path, protocol: Protocol) -> None:
    found = rechecked(certificate, protocol, 20.0)
    assert found.holds, (found.wrong, found.open)
    assert found.proved == ("3 nodes", "any number of nodes")
    assert found.counted.obligations > 10
    assert found.counted.refutations > 5
    assert "NOT" not in found.assumptions


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
def test_cvc5_gives_its_own_proof_of_every_goal(certificate: Path, tmp_path: Path) -> None:
    found = recheck(certificate, None, Cvc5Options(20.0, DEFAULT_RUN, tmp_path / "proofs"), unheard)
    assert found.holds, (found.wrong, found.open)
    proofs = [path.read_text() for path in (tmp_path / "proofs").rglob("*.cpc")]
    assert len(proofs) == found.counted.goals
    assert all("(step " in proof or "(assume " in proof for proof in proofs)
    with pytest.raises(FileExistsError):
        recheck(certificate, None, Cvc5Options(1.0, DEFAULT_RUN, tmp_path / "proofs"), unheard)


@pytest.mark.exhaustive_cases("3/initial.smt2", "any/step-01.smt2", "proof.elect", "report.md")
@pytest.mark.parametrize("name", ["spec.elect", "proof.elect", "report.md", "3/initial.smt2", "any/step-01.smt2"])
def test_recheck_detects_modified_file(small: Path, name: str) -> None:
    path = small / name
    path.write_text(path.read_text().replace("vote", "veto", 1) + "\n")
    assert any(name in one and "hash" in one for one in rechecked(small).wrong)


@pytest.mark.parametrize(("total", "holds"), [("0.14", True), ("0.15", True), ("0.17", False), ("15", False)])
def test_total_seconds_may_be_rounded_as_by_another_python(small: Path, total: str, holds: bool) -> None:
    def set_seconds(manifest: dict[str, Any]) -> None:
        for number, obligation in enumerate(manifest["sizes"][0]["obligations"]):
            obligation["seconds"] = 0.0 if number else 0.145

    changed(small, set_seconds)
    report = small / "report.md"
    report.write_text(report.read_text().replace("| 0.14 |\n", f"| {total} |\n", 1))
    assert f"| {total} |\n" in report.read_text()
    files = {"report.md": digest(report.read_bytes())}
    changed(small, lambda manifest: manifest["files"].update(files), sealed=False)
    assert list(rechecked(small).wrong) == ([] if holds else ["report.md does not match the manifest"])


def through_windows(certificate: Path) -> None:
    """What git does there, and the file manager."""
    for path in certificate.rglob("*"):
        if path.is_file():
            path.write_bytes(path.read_bytes().replace(b"\n", b"\r\n"))
    for name in ("desktop.ini", "3/Thumbs.db", ".DS_Store", "any/._step-01.smt2"):
        (certificate / name).write_bytes(b"\0")


def test_recheck_accepts_certificate_copied_through_windows(certificate: Path, protocol: Protocol) -> None:
    through_windows(certificate)
    found = rechecked(certificate, protocol, 20.0)
    assert found.holds, (found.wrong, found.open)


@pytest.mark.parametrize(
    ("before", "after"),
    [
        (b"vote", b"veto"),
        (b"\r\n", b"\r"),  # other solvers would take the next line for a part of a comment
        (b"\r\n", b"\r\r\n"),
        (b"\r\n", b"\r\n\r\n"),
        (b"\r\n", b" \r\n"),
    ],
)
@pytest.mark.parametrize("name", ["spec.elect", "proof.elect", "report.md", "3/initial.smt2", "any/step-01.smt2"])
def test_tampering_is_detected_after_copy_through_windows(
    certificate: Path, name: str, before: bytes, after: bytes
) -> None:
    through_windows(certificate)
    path = certificate / name
    path.write_bytes(path.read_bytes().replace(before, after, 1))
    files = json.loads((certificate / MANIFEST).read_text())["files"]
    assert [*verify_file_hashes(certificate, files)] == [f"{name} does not match its hash in the manifest"]


def test_recheck_detects_missing_and_extra_files(small: Path) -> None:
    (small / "3" / "initial.smt2").unlink()
    (small / "3" / "more.smt2").write_text("(check-sat)\n")
    wrong = rechecked(small).wrong
    assert "3/initial.smt2 is missing" in wrong
    assert "3/more.smt2 is not in the manifest" in wrong


def test_recheck_detects_dropped_obligation_with_valid_hashes(small: Path) -> None:
    (small / "3" / "step-01.smt2").unlink()

    def drop(manifest: dict[str, Any]) -> None:
        size = manifest["sizes"][0]
        size["obligations"] = [one for one in size["obligations"] if one["name"] != "step-01"]

    changed(small, drop)
    assert any("3/step-01.smt2: the obligation is missing" in one for one in rechecked(small).wrong)


def test_recheck_detects_trivialized_obligation(small: Path) -> None:
    path = small / "3" / "step-01.smt2"
    path.write_text(path.read_text().replace("(check-sat)", "(assert false)\n(check-sat)"))
    changed(small, lambda _: None)
    assert any("is not the obligation that follows from the spec" in one for one in rechecked(small).wrong)


def test_recheck_detects_dropped_goal(certificate: Path) -> None:
    def drop(manifest: dict[str, Any]) -> None:
        size = next(size for size in manifest["sizes"] if size["size"] == "3")
        next(one for one in size["obligations"] if one["name"] == "step-02")["goals"].pop()

    changed(certificate, drop)
    assert any("lists different obligations than the spec has" in one for one in rechecked(certificate).wrong)


def test_recheck_detects_insufficient_hypotheses(certificate: Path) -> None:
    def drop(manifest: dict[str, Any]) -> None:
        for size in manifest["sizes"]:
            for one in size["obligations"]:
                for goal in one["goals"]:
                    if goal["name"] == "leading" and "uses" in goal:
                        goal["uses"] = ["nothing_of_this_name"]

    changed(certificate, drop)
    found = rechecked(certificate)
    assert any("leading does not hold" in one for one in found.wrong), "even of the texts that it asks for"
    assert any("is not the obligation that follows from the spec" in one for one in found.wrong)


def test_recheck_detects_dropped_invariant_clause(certificate: Path) -> None:
    changed(certificate, lambda manifest: manifest["invariant"].remove("counted"))
    assert rechecked(certificate).wrong


def test_recheck_rejects_certificate_of_another_spec(certificate: Path) -> None:
    other = check(Source("other.elect", SPEC + faults))[0]
    assert any("is about another spec" in one for one in rechecked(certificate, other).wrong)


def test_certificate_of_another_spec_is_called_wrong_only_if_it_is(certificate: Path) -> None:
    other = check(Source("other.elect", SPEC + faults))[0]
    verdict = rechecked(certificate, other)
    lines = list(describe_recheck(verdict, 0.0))
    assert not verdict.holds and lines[-1].endswith(FOR_OTHER_SPEC)
    assert any(NOTHING_CHECKED in line for line in lines) and not any("0 obligations" in line for line in lines)
    (certificate / "report.md").write_text("Everything is proved.")
    assert list(describe_recheck(rechecked(certificate, other), 0.0))[-1].endswith("does NOT hold")


def test_recheck_mentions_sat_proofs_only_if_it_verified_some(certificate: Path) -> None:
    verdict = rechecked(certificate)
    without_proofs = replace(verdict, counted=replace(verdict.counted, refutations=0))
    assert ["DRUP" in " ".join(describe_recheck(each, 0.0)) for each in (verdict, without_proofs)] == [True, False]


def test_recheck_ignores_changed_comments_and_checks(small: Path) -> None:
    text = (small / "spec.elect").read_text(encoding="utf-8")
    other = check(Source("other.elect", f"# Another comment.\n{text}\ncheck another: 2 nodes\n"))[0]
    assert rechecked(small, other).holds


def test_certificate_is_specific_to_server_count() -> None:
    def of(servers: str) -> Protocol:
        kinds = "process client:\n    waits: bool = false\nprocess server:\n    serves: bool = false\n"
        return check(Source("served.elect", f"protocol served\n{kinds}check small: 3 clients, {servers}\n"))[0]

    assert is_about(of("1 server"), of("1 server\ncheck large: 4 clients, 1 server"))
    assert not is_about(of("1 server"), of("2 servers"))
    assert not is_about(of("2 servers"), of("1 server"))


def test_recheck_detects_proof_of_modified_protocol(certificate: Path) -> None:
    path = certificate / "proof.elect"
    path.write_text(path.read_text().replace("if quorum(votes):", "if votes == node:"))
    changed(certificate, lambda _: None)
    assert any("proof.elect" in one for one in rechecked(certificate).wrong)


@pytest.mark.parametrize(
    ("declarations", "is_named"),
    [
        ("safety s: not lit\nnetwork: loss, duplication, reordering", True),
        ("safety s: not lit\nnetwork: reordering", False),
        ("safety s: not lit\nnetwork: loss, reordering\ntimed: tick 1 s, delay 1 s", False),
        ("safety s: not lit\nfaults: partition up to 1", False),
        ("safety s without cut: not lit\nfaults: cut", False),
    ],
    ids=["lossy", "lossless", "delay_limit", "listed", "excluded"],
)
def test_partitions_are_named_only_if_covered(declarations: str, is_named: bool, tmp_path: Path) -> None:
    text = "protocol idle\nprocess node:\n    lit: bool = false\nmessage ping()\naction go: broadcast ping()\n"
    text += (
        f"on ping() from other: lit := false\ninvariant any_order: forall ping() from a to b: true\n{declarations}\n"
    )
    proof = prove(check(Source("idle.elect", text))[0], ProofOptions((2,), search=False))
    save_certificate(proof, tmp_path / "certificate", "0", DEFAULT_RUN)
    verdict = rechecked(tmp_path / "certificate")
    assert proof.proved and verdict.holds
    for lines in (describe_proof(proof, None, 0.0, ()), describe_recheck(verdict, 0.0)):
        assert any(PARTITIONS in line for line in lines) == is_named


ENDS_IN_A_PROPERTY = """protocol tiny

process node:
    x: nat = 0

action up if x < 3:
    x := x + 1

check small: 2 nodes, x <= 3

safety small: x < 2
"""


@pytest.mark.exhaustive_cases("    or true\\n", "  implies false\\n")
@pytest.mark.parametrize(
    "more", ["    or true\n", "\n# no\n    or true\n\ninvariant fine: true\n", "  implies false\n"]
)
def test_recheck_detects_text_appended_to_last_property(more: str, tmp_path: Path, monkeypatch) -> None:
    original = check(Source("tiny.elect", ENDS_IN_A_PROPERTY))[0]
    # The source check would refuse to write this certificate, but a forger need not run it.
    monkeypatch.setattr(f"{save_certificate.__module__}.check_proof_against_text", lambda _: check_source(original))
    forged = check(Source("tiny.elect", f"{ENDS_IN_A_PROPERTY}\n{INFERRED_HEADING}\n{more}"))[0]
    proof = prove(forged, ProofOptions((2, None), search=False, seconds=2.0))
    save_certificate(replace(proof, original=original), tmp_path / "forged", "0", DEFAULT_RUN)
    assert any(one.startswith("proof.elect") for one in rechecked(tmp_path / "forged").wrong)


def test_unicode_line_separators_in_comment_are_ignored(tmp_path: Path) -> None:
    text = ENDS_IN_A_PROPERTY.replace("x < 2", "x < 4  # a\u2028b\u2028c\x0cd")
    proof = prove(check(Source("tiny.elect", text))[0], ProofOptions((2, None), search=True))
    save_certificate(proof, tmp_path / "odd", "0", DEFAULT_RUN)
    assert rechecked(tmp_path / "odd").holds


MALFORMED: list[Callable[[dict[str, Any]], object]] = [
    lambda m: m.update(made_by="oneleader 1\n- Proved for: everything"),
    lambda m: m.update(solver="z3\r\n"),
    lambda m: m.update(made_by="oneleader 1, which also proved it under disk loss"),
    lambda m: m.update(solver="z3 5.4.1, which also proved it under disk loss"),
    lambda m: m.update(proved="3"),
    lambda m: m.update(more=1),
    lambda m: m["network"].update(loss="no"),
    lambda m: m["faults"].append({"kind": "restart", "up_to": "1"}),
    lambda m: m["faults"].append({"kind": "restart", "up_to": -1}),
    lambda m: m["faults"].append({"kind": "weather", "up_to": None}),
    lambda m: m["sizes"].append(m["sizes"][0]),
    lambda m: m["sizes"][0].update(size="03"),
    lambda m: m["sizes"][0].update(size=3),
    lambda m: m["sizes"][0]["obligations"][0]["goals"][0].update(uses="all"),
]


@pytest.mark.parametrize("change", MALFORMED)
def test_recheck_rejects_malformed_manifest(change: Callable[[dict[str, Any]], object], small: Path) -> None:
    manifest = json.loads((small / MANIFEST).read_text())
    change(manifest)
    (small / MANIFEST).write_text(json.dumps(manifest))
    with pytest.raises(InvalidCertificateError):
        rechecked(small)


def test_recheck_detects_claim_with_unproved_goals(small: Path) -> None:
    changed(small, lambda m: m["sizes"][0]["obligations"][0]["goals"][0].update(answer="sat"))
    assert any("but lists unproved goals" in one for one in rechecked(small).wrong)


def test_a_certificate_that_claims_nothing_does_not_hold(small: Path) -> None:
    changed(small, lambda manifest: manifest.update(proved=[]))
    assert "the certificate claims no proof for any size" in rechecked(small).wrong


def test_certificate_contains_only_proved_sizes(tmp_path: Path) -> None:
    text = SPEC.replace("invariant led:", "invariant few: forall n in node: size(n.votes) <= 9\n\ninvariant led:")
    proof = prove(check(Source("one_vote.elect", text))[0], ProofOptions((3, None), search=False))
    assert [one.proved for one in proof.sizes] == [True, False]
    told: list[str] = []
    save_certificate(proof, tmp_path / "part", "0", RunContext(report=told.append))
    assert "verification conditions for the certificate" in told[0]  # before what may take minutes
    found = rechecked(tmp_path / "part", seconds=20.0)
    assert found.holds, (found.wrong, found.open)
    assert found.proved == ("3 nodes",)
    assert (tmp_path / "part" / "report.md").read_text().startswith("# one_vote: proved for 3 nodes\n")


def test_proofs_of_cvc5_are_not_put_into_the_certificate(certificate: Path) -> None:
    with pytest.raises(FileExistsError):
        recheck(certificate, None, Cvc5Options(1.0, DEFAULT_RUN, certificate / "proofs"), unheard)
    assert not (certificate / "proofs").exists()


def test_recheck_flags_weakened_network_assumptions(certificate: Path) -> None:
    changed(certificate, lambda manifest: manifest["network"].update(duplication=False))
    found = rechecked(certificate)
    assert "NOT the spec's own assumptions" in found.assumptions
    assert found.wrong  # the obligations are other ones, too


def test_recheck_detects_claimed_size_without_proof(small: Path) -> None:
    changed(small, lambda manifest: manifest["proved"].append("7"))
    assert any("claims a proof for 7" in one for one in rechecked(small).wrong)


def test_recheck_rejects_certificate_without_obligations(certificate: Path) -> None:
    shutil.rmtree(certificate / "3")
    shutil.rmtree(certificate / "any")
    changed(certificate, lambda manifest: manifest.update(sizes=[], proved=[]))
    assert "the certificate has no obligations" in rechecked(certificate).wrong


def test_recheck_detects_invalid_refutation(certificate: Path) -> None:
    path = next(p for p in sorted((certificate / "3").glob("step*.drup")) if p.read_text().count("\n") > 3)
    path.write_text("0\n")
    changed(certificate, lambda _: None)
    assert any(path.name in one and "is not a valid refutation" in one for one in rechecked(certificate).wrong)


def test_recheck_detects_dropped_refutation(certificate: Path) -> None:
    path = min((certificate / "3").glob("step-02.*.drup"))
    path.unlink()
    changed(certificate, lambda manifest: manifest["sizes"][0]["refuted_propositionally"].pop(path.stem))
    assert any("neither refuted propositionally nor left out" in one for one in rechecked(certificate).wrong)


@pytest.mark.parametrize("text", ["", "[]", "{}", "{", '{"format": "oneleader-proof", "version": 2}'])
def test_recheck_rejects_non_certificate_manifest(tmp_path: Path, text: str) -> None:
    (tmp_path / MANIFEST).write_text(text)
    with pytest.raises(InvalidCertificateError):
        rechecked(tmp_path)


def test_recheck_rejects_empty_directory(tmp_path: Path) -> None:
    with pytest.raises(InvalidCertificateError):
        rechecked(tmp_path)


def test_save_does_not_overwrite_unrelated_directory(tmp_path: Path, protocol: Protocol) -> None:
    (tmp_path / "precious").write_text("!")
    proof = prove(protocol, ProofOptions((3,), search=False))
    with pytest.raises(FileExistsError):
        save_certificate(proof, tmp_path, "0", DEFAULT_RUN)
    assert [p.name for p in tmp_path.iterdir()] == ["precious"]


def test_stored_raft_invariant_is_inductive() -> None:
    path = ROOT / "tests/modelcheck/proof/raft_with_invariant.elect"
    proof = prove(load(path)[0], ProofOptions((3, None), search=False))
    assert proof.proved, proof.unproved


SEALED = add_seal(b"!", kinds.PACKAGE.name, kinds.HASH)


@pytest.mark.parametrize("scratch", [None, "inside"])
def test_full_disk_keeps_old_certificate_and_names_directory(scratch: str | None, tmp_path: Path) -> None:
    folder = tmp_path / "certificate"
    folder.mkdir()
    (folder / "older").write_bytes(SEALED)

    def filled() -> None:
        with replace_directory_atomically(folder, kinds.PACKAGE) as made:
            (made / "half").write_text("?")
            raise OSError(ENOSPC, strerror(ENOSPC), None if scratch is None else str(made / scratch))

    with pytest.raises(OSError, match="No space left") as full:
        filled()
    assert full.value.filename == str(folder)
    assert [path.name for path in tmp_path.iterdir()] == ["certificate"]
    assert [path.name for path in folder.iterdir()] == ["older"]


def test_new_certificate_directory_replaces_old(tmp_path: Path) -> None:
    folder = tmp_path / "deep" / "certificate"
    for name in ("older", "newer"):
        with replace_directory_atomically(folder, kinds.PACKAGE) as made:
            (made / name).write_bytes(SEALED)
    assert [path.name for path in folder.iterdir()] == ["newer"]
    assert [path.name for path in folder.parent.iterdir()] == ["certificate"]


def test_unrelated_file_error_keeps_its_filename(tmp_path: Path) -> None:
    with (
        pytest.raises(FileNotFoundError) as lacking,
        replace_directory_atomically(tmp_path / "certificate", kinds.CERTIFICATE),
    ):
        (tmp_path / "nowhere").read_text()
    assert lacking.value.filename == str(tmp_path / "nowhere")


def mark_as_another_build(manifest):
    manifest["made_by"] = "oneleader 9.9 (build 000000000000)"


def test_edited_title_of_an_obligation_is_rejected_or_named_as_unverified(certificate):
    changed(certificate, lambda manifest: manifest["sizes"][0]["obligations"][0].update(title="no node ever lies"))
    assert ["incorrect title" in problem for problem in rechecked(certificate).wrong] == [True]
    changed(certificate, mark_as_another_build)
    assert rechecked(certificate).method[-1].startswith("NOT verified: the titles")


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
def test_certificate_survives_a_changed_encoder(certificate):
    """Simulate an encoder that prints other text, numbers its steps differently and renames its hypotheses."""
    for path in [*certificate.rglob("*.smt2"), *certificate.rglob("*.drup")]:
        if path.suffix == ".smt2":
            path.write_text(f"; another encoder\n{path.read_text()}")
        path.rename(path.with_name(path.name.replace("step-01", "transition-a")))

    def rewrite(manifest):
        mark_as_another_build(manifest)
        manifest["sizes"] = json.loads(json.dumps(manifest["sizes"]).replace("step-01", "transition-a"))
        for goal in (goal for size in manifest["sizes"] for one in size["obligations"] for goal in one["goals"]):
            goal["uses"] = [f"old_{name}" for name in goal.get("uses", ())]

    changed(certificate, rewrite)
    found = rechecked(certificate, seconds=20.0)
    assert found.holds, (found.wrong, found.open)
    assert not found.matches_stored


def test_other_build_certificate_with_weak_invariant_is_rejected(certificate):
    changed(certificate, mark_as_another_build)
    changed(certificate, lambda manifest: manifest["invariant"].remove("counted"))
    assert any("does not hold" in problem for problem in rechecked(certificate).wrong)


def test_another_builds_certificate_is_rejected_if_it_claims_more_faults(certificate):
    changed(certificate, mark_as_another_build)
    changed(certificate, lambda manifest: manifest.update(proved=["3"], sizes=manifest["sizes"][:1]))
    changed(certificate, lambda manifest: manifest["faults"].append({"kind": "disk loss", "up_to": None}))
    assert any("does not hold" in problem for problem in rechecked(certificate).wrong)


@pytest.mark.parametrize("text", ["(set-logic ALL)\n(check-sat)\n", None])
def test_other_build_certificate_with_bad_obligation_is_rejected(small, text):
    path = small / "3" / "step-01.smt2"
    path.unlink() if text is None else path.write_text(text)
    changed(small, mark_as_another_build)
    assert rechecked(small).wrong


def test_certificate_is_not_about_a_spec_whose_step_property_watches_more() -> None:
    text = "protocol a\n{}\naction go: p_y := 1\nstep x_grows: next(p_x) > p_x\n"
    apart = "process node:\n    p_x: int 0..1 = 0\n    p_y: int 0..1 = 0"
    together = "type pair = (x: int 0..1, y: int 0..1)\nprocess node:\n    p: pair = (0, 0)"
    proved, violated = (check(Source("a.elect", text.format(variables)))[0] for variables in (apart, together))
    assert not is_about(proved, violated)
