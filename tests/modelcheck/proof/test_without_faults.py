"""Properties that are stated without some faults: each is proved under its own assumptions; a certificate that claims
more is found out."""

import json
import shutil
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from oneleader.modelcheck.base.run import DEFAULT_RUN
from oneleader.modelcheck.decide.proof_plan import tabulate_proof
from oneleader.modelcheck.proof.explain import write_certificate
from oneleader.modelcheck.proof.explain.write_certificate import save_certificate
from oneleader.modelcheck.proof.prove import ProofOptions, prove
from oneleader.modelcheck.proof.trusted.certificate.layout import MANIFEST
from oneleader.modelcheck.proof.trusted.certificate.manifest import InvalidCertificateError
from oneleader.modelcheck.proof.trusted.result import Proof, describe_proof_claims
from oneleader.modelcheck.render.proof.verdict_json import proof_to_json
from oneleader.modelcheck.source_check.result import SourceMismatchError
from oneleader.spec.protocol import FaultKind
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check
from tests.modelcheck.proof.controls_support import assert_refuted
from tests.modelcheck.proof.trusted.certificate.write_support import changed, rechecked

pytestmark = pytest.mark.slow

WATCHDOG = """protocol watchdog

process node:
    missed: bool = false
    turns: nat = 0
    timer beat: 1 s
    timer wait: 3 s

on start:
    reset beat
    reset wait

on timeout beat:
    turns := turns + 1
    reset beat
    reset wait

on timeout wait:
    missed := true

timed: tick 1 s
faults: pause of node, restart

step turns_go_up without restart: next(turns) >= turns
safety none_is_missed without pause: forall n in node: not n.missed
invariant the_beat_runs: forall n in node: n.armed(beat)
invariant the_beat_comes_first without pause:
    forall n in node: n.armed(wait) and n.elapsed(wait) <= n.elapsed(beat)

check small: 2 nodes, turns <= 2
"""
PAUSE, RESTART = frozenset({FaultKind.PAUSE}), frozenset({FaultKind.RESTART})


def silent(_: str) -> None:
    pass


def proved(text: str, *sizes: int | None, search: bool = False) -> Proof:
    protocol, _ = check(Source("watchdog.elect", text))
    return prove(protocol, ProofOptions(sizes or (2, None), search=search, seconds=5.0))


@pytest.fixture(scope="module")
def proof() -> Proof:
    return proved(WATCHDOG)


@pytest.fixture(scope="module")
def original(proof: Proof, tmp_path_factory: pytest.TempPathFactory) -> Path:
    folder = tmp_path_factory.mktemp("certificates") / "watchdog"
    save_certificate(proof, folder, "0", DEFAULT_RUN)
    return folder


@pytest.fixture
def certificate(original: Path, tmp_path: Path) -> Path:
    return Path(shutil.copytree(original, tmp_path / "certificate"))


def test_each_group_is_proved_under_its_own_faults(proof: Proof) -> None:
    assert proof.proved
    groups = {part.without: part for part in proof.parts}
    assert set(groups) == {frozenset(), PAUSE, RESTART}
    assert {fault.kind for fault in groups[PAUSE].assumptions.left} == {FaultKind.RESTART}
    names = {without: [line.split(":")[0] for line in describe_proof_claims(part)] for without, part in groups.items()}
    assert names[frozenset()] == ["failure", "the_beat_runs"]
    assert names[PAUSE] == ["none_is_missed", "the_beat_comes_first"]
    assert names[RESTART] == ["turns_go_up"]
    steps = {without: {one.file.title for one in part.sizes[0].answers} for without, part in groups.items()}
    assert any("crashes and restarts" in title for title in steps[PAUSE])
    assert not any("crashes and restarts" in title for title in steps[RESTART])


@pytest.mark.parametrize(
    ("without", "missing"),
    [("none_is_missed without pause", "none_is_missed"), ("turns_go_up without restart", "turns_go_up")],
)
def test_property_is_not_proved_if_excluded_fault_is_allowed(without: str, missing: str) -> None:
    found = proved(WATCHDOG.replace(without, missing), 2)
    assert_refuted(found, missing)


def test_report_and_json_list_excluded_faults(proof: Proof, certificate: Path) -> None:
    told = proof_to_json(proof, tabulate_proof(proof, None), "", None, 0.0)
    assert told["answer"] == "proved"
    assert [part["without"] for part in told["stated_without"]] == [["restart"], ["pause"]]
    assert told["faults"][0] == {"fault": "pause", "up_to": None, "of": "node"}
    assert "a pause lasts arbitrarily long" in told["time"][0]
    report = (certificate / "report.md").read_text()
    assert "Faults: pause of node, restart." in report
    assert "## Properties that hold without pause, in every reachable state with 2 nodes or any number" in report
    assert (certificate / "without-pause" / "any" / "initial.smt2").is_file()


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
def test_recheck_accepts_certificate_with_excluded_faults(proof: Proof, certificate: Path) -> None:
    found = rechecked(certificate, proof.original, 20.0)
    assert found.holds, (found.wrong, found.open)
    assert "any number of nodes, without pause" in found.proved
    assert "NOT" not in found.assumptions


def test_certificate_lists_unproved_properties(tmp_path: Path) -> None:
    """That those it claims hold says nothing of the others."""
    unshown = WATCHDOG[: WATCHDOG.index("invariant the_beat_comes_first")] + "\ncheck small: 2 nodes, turns <= 2\n"
    save_certificate(proved(unshown), tmp_path / "part", "0", DEFAULT_RUN)
    found = rechecked(tmp_path / "part")
    assert found.holds, (found.wrong, found.open)
    assert found.left_open == ("none_is_missed (stated without pause), for 2 or any number",)
    assert [(claim.without, claim.properties) for claim in found.claims] == [
        ((), ("failure", "the_beat_runs")),
        (("restart",), ("turns_go_up",)),
    ]
    report = (tmp_path / "part" / "report.md").read_text()
    assert report.startswith("# watchdog: some properties proved for 2 nodes; any number of nodes\n")
    assert "- NOT proved: none_is_missed (stated without pause), for 2 or any number." in report
    changed(tmp_path / "part", lambda manifest: manifest.pop("left_open"))
    assert "list of unproved properties is incorrect" in rechecked(tmp_path / "part").wrong[0]


def test_recheck_detects_removed_property_group(certificate: Path) -> None:
    changed(certificate, lambda manifest: manifest.pop("stated_without"))
    found = rechecked(certificate)
    assert "the manifest's list of unproved properties is incorrect" in found.wrong
    assert [line.split()[0] for line in found.left_open] == ["turns_go_up", "none_is_missed,"]


def dropped(manifest: dict[str, Any], kind: str) -> None:
    manifest["faults"] = [fault for fault in manifest["faults"] if fault["kind"] != kind]


def all_in_one(manifest: dict[str, Any]) -> None:
    for part in manifest["stated_without"]:
        manifest["properties"] += part["properties"]


def part_of(manifest: dict[str, Any], kind: str) -> dict[str, Any]:
    return next(part for part in manifest["stated_without"] if part["without"] == [kind])


CLAIMS: list[tuple[Callable[[dict[str, Any]], None], str]] = [
    (lambda m: dropped(m, "pause"), "no property of the spec is stated without exactly pause"),
    (lambda m: dropped(m, "restart"), "the listed properties are not those of the spec"),
    (lambda m: m["faults"][0].pop("of"), "NOT"),
    (lambda m: m["faults"][0].update(of="other"), "timing assumptions are not those of the spec"),
    (lambda m: m["faults"][0].update(up_to=1), "is not the obligation that follows"),
    (all_in_one, "the listed properties are not those of the spec"),
    (lambda m: part_of(m, "pause").update(without=["pause", "restart"]), "is stated without exactly pause, restart"),
    (lambda m: part_of(m, "pause").update(without=["drift"]), "is stated without exactly drift"),
    (lambda m: part_of(m, "pause")["properties"].append("turns_go_up: next(turns) >= turns"), "properties"),
    (
        lambda m: part_of(m, "pause")["invariant"].remove("the_beat_comes_first"),
        "different obligations than the spec has",
    ),
    (lambda m: m["invariant"].append("the_beat_comes_first"), "does not define under these faults"),
    (lambda m: m.update(time=["clocks are true, and nobody is ever paused"]), "the listed timing assumptions"),
    (lambda m: part_of(m, "pause")["proved"].append("7"), "claims a proof for 7"),
]


@pytest.mark.gate_cases(
    "<lambda>-the listed properties are not those of the spec",
    "<lambda>-timing assumptions are not those of the spec",
    "<lambda>-is not the obligation that follows",
    "<lambda>-does not define under these faults",
    "<lambda>-claims a proof for 7",
)
@pytest.mark.parametrize(("change", "said"), CLAIMS)
def test_recheck_detects_overstated_claim(
    change: Callable[[dict[str, Any]], None], said: str, certificate: Path
) -> None:
    changed(certificate, change)
    found = rechecked(certificate, seconds=5.0)
    assert any(said in one for one in (*found.wrong, found.assumptions)), found.wrong
    assert found.wrong or said == "NOT"


@pytest.mark.parametrize(
    "change",
    [
        lambda m: m["stated_without"].append(m["stated_without"][0]),
        lambda m: m["stated_without"][0].update(without=[]),
        lambda m: m["stated_without"][0].update(without=["weather"]),
        lambda m: m["stated_without"][0].update(more=1),
    ],
)
def test_recheck_rejects_malformed_manifest(change: Callable[[dict[str, Any]], object], certificate: Path) -> None:
    manifest = json.loads((certificate / MANIFEST).read_text())
    change(manifest)
    (certificate / MANIFEST).write_text(json.dumps(manifest))
    with pytest.raises(InvalidCertificateError):
        rechecked(certificate)


def test_recheck_detects_altered_without_clause(proof: Proof, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """The properties are those of the spec, with the faults that the spec leaves out."""
    stricter = WATCHDOG.replace("none_is_missed without pause", "none_is_missed")
    original, _ = check(Source("watchdog.elect", stricter))
    forged = replace(
        proof, original=original, restricted=tuple(replace(p, original=original) for p in proof.restricted)
    )
    with pytest.raises(SourceMismatchError):
        save_certificate(forged, tmp_path / "forged", "0", DEFAULT_RUN)
    # A forger would skip that comparison with the text.
    compared = write_certificate.check_proof_against_text(proof)
    with monkeypatch.context() as patch:
        patch.setattr(write_certificate, "check_proof_against_text", lambda _: compared)
        save_certificate(forged, tmp_path / "forged", "0", DEFAULT_RUN)
    assert rechecked(tmp_path / "forged").wrong


FOUND = """protocol votes

process node:
    voted_for: node? = none
    votes: set of node = {}
    leads: bool = false

message ask()
message vote()

action stand if voted_for == none:
    voted_for := self
    votes := {self}
    broadcast ask()

on ask() from candidate if voted_for in {none, candidate}:
    voted_for := candidate
    send vote() to candidate

on vote() from voter if voted_for == self:
    votes := votes + {voter}
    if votes == node:
        leads := true

network: loss, duplication, reordering
faults: restart

safety voters_are_known: forall n in node: n.leads implies n.leads
safety one_leads without restart: forall a, b in node: a.leads and b.leads implies a == b

check small: 3 nodes
"""


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
def test_inferred_clauses_are_saved_with_their_excluded_faults(tmp_path: Path) -> None:
    found = proved(FOUND, 3, search=True)
    assert found.proved, [part.unproved for part in found.parts]
    (beside,) = found.restricted
    assert beside.inferred
    assert all(" without restart" in clause.text for clause in beside.inferred)
    assert found.protocol is beside.protocol
    save_certificate(found, tmp_path / "found", "0", DEFAULT_RUN)
    again = rechecked(tmp_path / "found", found.original, 20.0)
    assert again.holds, (again.wrong, again.open)


def test_liveness_property_gets_no_proof_group() -> None:
    """Not even an empty one, under faults of its own."""
    text = WATCHDOG.replace(
        "check small", "recovers one_beats without pause, restart: exists n in node: true\n\ncheck small"
    )
    proof = prove(check(Source("watchdog", text))[0], ProofOptions((2,), search=False))
    assert [one.without for one in proof.restricted] == [RESTART, PAUSE]
