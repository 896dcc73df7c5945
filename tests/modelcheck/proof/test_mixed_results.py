"""A property that is proved only for fixed sizes is never claimed for any number, although the others are."""

import shutil
from dataclasses import replace
from types import SimpleNamespace

import pytest

from oneleader import api
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.base.scheduler import Reason
from oneleader.modelcheck.decide import refutation
from oneleader.modelcheck.proof import induction
from oneleader.modelcheck.proof.fixed_sizes import FixedSizeProver
from oneleader.modelcheck.proof.invariants.common.inferred_clauses import LEARNED_ROLE
from oneleader.modelcheck.proof.search import searches, stored_proofs
from oneleader.modelcheck.proof.search.attempts import Attempts, ProofOptions
from oneleader.modelcheck.proof.trusted.certificate.manifest import InvalidCertificateError, read_manifest
from oneleader.modelcheck.proof.trusted.certificate.reduced import verify_reduced_claims
from oneleader.modelcheck.proof.trusted.clauses import omit_properties
from oneleader.modelcheck.proof.trusted.networks import WEAKEST_NETWORK
from oneleader.modelcheck.proof.trusted.result import Proof
from oneleader.modelcheck.proof.trusted.scope import resolve_assumptions
from oneleader.modelcheck.semantics.properties import ONE_LEADER_PER_TOKEN
from oneleader.report.proofs import build_proof_sections, state_certificate
from oneleader.sizing.compare.proofs import find_violation
from tests.modelcheck.proof.controls_support import assert_refuted, prove_as_written
from tests.modelcheck.proof.invariants.ic3.specs_support import CERTIFICATE, OWN, load_commits
from tests.modelcheck.proof.trusted.certificate.write_support import changed, rechecked
from tests.sizing.compare.made import is_proved, prove_sizes

pytestmark = pytest.mark.slow

ADDITIONS = ("reduced", "recovery", "unused_in_recovery")
"""The fields of the stored certificate that need format 6. Its recovery schedules call an input."""
PENDING = """protocol pending
network: reordering
process node:
    asked: bool = false
    heard: bool = false
message ping()
action ask if not asked:
    asked := true
    send ping() to self
on ping() from sender: heard := true
safety stays: forall n in node: n.asked implies (exists ping() from a to b: a == n)
"""
"""A spec whose property holds only on a network that never consumes a message."""
ON_WEAKEST_NETWORK = {"network": WEAKEST_NETWORK, "search": False}


@pytest.fixture
def certificate(tmp_path):
    shutil.unpack_archive(CERTIFICATE, tmp_path)
    return tmp_path / "certificate"


@pytest.fixture
def failing_templates(monkeypatch):
    """Skip the searches on the whole spec, which take ten seconds to fail."""

    def fail(attempts, run):
        attempts.blamed = OWN
        run.check()
        return Reason.INCONCLUSIVE

    search = SimpleNamespace(is_slow=False, description="", attempt=fail)
    monkeypatch.setattr(induction, "plan_searches", lambda *_: [search])


@pytest.mark.usefixtures("failing_templates")
def test_mixed_result_is_certified_and_reused(tmp_path, monkeypatch):
    monkeypatch.setenv("ONELEADER_REUSE", "1")
    monkeypatch.setenv("ONELEADER_CACHE", str(tmp_path / "cache"))
    protocol = load_commits(("check small: 2 nodes, term <= 1", ""))
    result = api.prove(protocol, sizes=[2, "any"], jobs=2, recovery_seconds=1e-9)
    verdict = result.to_json()
    assert (verdict["exit_status"], [size["proved"] for size in verdict["sizes"]]) == (3, [True, False])
    assert "any" in [size["size"] for size in verdict["reduced"]["sizes"]]
    assert {OWN, ONE_LEADER_PER_TOKEN}.intersection(result.not_decided) == {OWN}
    assert result.summarize()[-1].startswith(f"{protocol.name}: unknown")
    assert LEARNED_ROLE not in "".join(result.summarize(verbose=True))
    result.write_certificate(tmp_path / "proof")
    assert rechecked(tmp_path / "proof", protocol, 60).holds
    monkeypatch.delattr(FixedSizeProver, "run")
    compared = prove_sizes(protocol, (2,), RunContext(jobs=1), is_required=True)
    assert is_proved(protocol, compared, 2)


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
def test_own_property_is_proved_unaided():
    assert api.prove(load_commits(), sizes=[3, 4, 5], jobs=1, recovery_seconds=1e-9).answer == "proved"


@pytest.mark.usefixtures("failing_templates")
def test_violation_beyond_the_checks_decides_the_verdict(monkeypatch):
    monkeypatch.setattr(refutation, "seek_violation", lambda *_: None)
    monkeypatch.setattr(refutation, "explore_requested_sizes", lambda *_, **__: None)
    protocol = api.parse("protocol late\nprocess node:\n    x: nat = 0\naction go: x := x + 1\nsafety low: x < 12\n")
    result = api.prove(protocol, sizes=[2], jobs=2)
    assert (result.to_json()["exit_status"], len(result.counterexample)) == (1, 12)
    assert "low" in result.to_text().splitlines()[-1]
    compared = prove_sizes(protocol, (2,), RunContext(jobs=1), is_required=True)
    assert (is_proved(protocol, compared, 2), len(find_violation(compared))) == (False, 12)


@pytest.mark.usefixtures("failing_templates")
def test_ctrl_c_in_the_other_process_stops_the_proof(monkeypatch):
    def interrupt(*_):
        raise KeyboardInterrupt

    monkeypatch.setattr(induction, "suits_data_search", lambda *_: False)
    monkeypatch.setattr(FixedSizeProver, "run", interrupt)
    with pytest.raises(KeyboardInterrupt):
        induction.prove(load_commits(), ProofOptions((3,)), RunContext(jobs=2))


def test_property_about_messages_is_not_proved_on_the_network_of_the_reduced_proof(monkeypatch):
    protocol, options = api.parse(PENDING), ProofOptions((1,)).start_clock()
    reduced = induction.prove(omit_properties(protocol, ["stays"]), replace(options, **ON_WEAKEST_NETWORK))
    assert reduced.proved
    monkeypatch.setattr(FixedSizeProver, "_prove_fewer_properties", lambda *_: reduced)
    news = []
    FixedSizeProver(Attempts(protocol, options, resolve_assumptions(protocol)), news.append).run(RunContext(jobs=1))
    assert not any(item.proved for item in news if isinstance(item, Proof))
    assert_refuted(prove_as_written(protocol, 1), "stays")


def test_search_cannot_choose_a_network_that_hides_a_violation(tmp_path, monkeypatch):
    monkeypatch.setenv("ONELEADER_REUSE", "1")
    monkeypatch.setenv("ONELEADER_CACHE", str(tmp_path))
    protocol, options = api.parse(PENDING), ProofOptions((1,))
    other = induction.prove(protocol, replace(options, **ON_WEAKEST_NETWORK))
    assert other.proved
    stored_proofs.save_proof(attempts := Attempts(protocol, options, resolve_assumptions(protocol)), other)
    assert stored_proofs.repeat_stored_proof(attempts, RunContext(jobs=1)) is Reason.INCONCLUSIVE
    monkeypatch.setattr(induction, "run_strategies", lambda *_: other)
    with pytest.raises(AssertionError, match="does not cover"):
        induction.prove(protocol, options)


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
def test_stalled_search_hands_over_its_clauses():
    protocol = load_commits()
    attempts = Attempts(protocol, ProofOptions((3,)), resolve_assumptions(protocol))
    search = searches.Search(searches.SearchKind.SHORT_TEMPLATES, attempts.assumptions, patience=0.0)
    assert search.attempt(attempts, RunContext(jobs=1)) is Reason.INCONCLUSIVE
    assert attempts.has_stalled
    assert OWN in attempts.explain_failure().clauses


def test_stored_certificate_of_format_6_holds(certificate):
    verdict = rechecked(certificate, seconds=60)
    assert verdict.holds
    assert [(claim.sizes, OWN in claim.properties) for claim in verdict.claims] == [
        (("3 nodes",), True),
        (("any number of nodes",), False),
    ]


@pytest.mark.parametrize("kept", ADDITIONS)
def test_format_5_has_none_of_the_additions(certificate, kept):
    changed(certificate, lambda manifest: [manifest.pop(name) for name in ADDITIONS if name != kept])
    changed(certificate, lambda manifest: manifest.update(version=5))
    with pytest.raises(InvalidCertificateError, match="version 5"):
        read_manifest(certificate)


@pytest.mark.parametrize(
    "change",
    [
        lambda manifest: manifest["reduced"]["properties"].append(OWN),
        lambda manifest: manifest["reduced"]["sizes"].update({"7": "7 nodes"}),
        lambda manifest: manifest["faults"].append({"kind": "disk loss", "up_to": None}),
    ],
    ids=["property", "size", "fault"],
)
def test_manifest_cannot_claim_more_than_the_inner_certificate(certificate, change):
    assert not list(verify_reduced_claims(certificate, read_manifest(certificate)))
    changed(certificate, change)
    assert list(verify_reduced_claims(certificate, read_manifest(certificate)))


@pytest.mark.parametrize("is_missing", [False, True])
def test_inner_certificate_must_be_about_the_same_spec(certificate, is_missing):
    if is_missing:
        shutil.rmtree(certificate / "reduced")
    changed(certificate, lambda manifest: manifest["reduced"].update(omitted=[]))
    changed(certificate, lambda manifest: manifest.update(sizes=[], proved=[], recovery=[]))
    assert any("reduced" in problem for problem in rechecked(certificate).wrong)


def test_report_states_both_claims_and_only_counts_the_learned_clauses(certificate):
    claimed, whole = read_manifest(certificate), api.load(certificate / "proof.elect")
    facts = state_certificate(claimed, whole)
    sizes = {name: [fact.scope.sizes for fact in facts if fact.name == name] for name in (OWN, ONE_LEADER_PER_TOKEN)}
    assert sizes == {OWN: [(3,)], ONE_LEADER_PER_TOKEN: [(3,), (None,)]}
    (section,) = build_proof_sections(claimed, whole)
    assert [clause.formula for clause in section.clauses if clause.name.startswith("learned")] == [""]
