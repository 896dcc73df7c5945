"""A certificate claims the runtime's guarantees only for a spec that meets their obligations."""

from dataclasses import replace

import pytest

from oneleader import api
from oneleader.modelcheck.base.run import DEFAULT_RUN
from oneleader.modelcheck.proof.explain.write_certificate import CertificateOptions, save_certificate
from oneleader.modelcheck.proof.prove import ProofOptions
from oneleader.modelcheck.proof.search.attempts import make_unattempted_proof
from oneleader.modelcheck.proof.search.guarantees.prove import prove_guarantees
from oneleader.modelcheck.proof.trusted.runtime_models import guarantees as layers
from oneleader.modelcheck.proof.trusted.runtime_models.basis import Basis
from oneleader.modelcheck.proof.trusted.runtime_models.guarantees import Guarantee, GuaranteeResult
from oneleader.modelcheck.source_check.result import SourceMismatchError
from oneleader.spec.builtin import list_builtin_specs
from tests.modelcheck.proof.controls_support import find_budget
from tests.modelcheck.proof.trusted.certificate.write_support import changed, rechecked
from tests.modelcheck.proof.trusted.runtime_models.edits_support import EDITS, NEAR_MISSES, edit_text

pytestmark = pytest.mark.slow

RAFT = list_builtin_specs()["raft"].read_text(encoding="utf-8")


def certify(text, directory, guarantees=(Guarantee.EXCLUSIVE,)):
    """Write a certificate that claims the guarantees and nothing else, whether they hold or not."""
    certify_results(text, directory, [GuaranteeResult(guarantee, "", None) for guarantee in guarantees])


def certify_results(text, directory, results):
    proof = make_unattempted_proof(api.parse(text), ProofOptions((3,)))
    save_certificate(replace(proof, guarantees=tuple(results)), directory, "1", DEFAULT_RUN, CertificateOptions())


def test_cvc5_confirms_both_guarantees(tmp_path):
    certify(RAFT, tmp_path, tuple(Guarantee))
    result = api.recheck(tmp_path)
    assert result.problems == []
    assert [entry["name"] for entry in result.to_json()["guarantees"]] == ["one-leader-at-a-time", "rejoin"]
    assert "one_leader_per_token" in result.not_decided
    assert "covers none" in result.to_text().splitlines()[-1]


@pytest.mark.parametrize(
    ("name", "largest", "is_certifiable"), [("raft", None, False), ("raft", 5, False), ("production_members", 5, True)]
)
def test_only_changing_members_get_a_certificate_without_a_proved_size(name, largest, is_certifiable):
    proof = make_unattempted_proof(api.parse(edit_text((), name)), ProofOptions((3,)))
    proof = replace(proof, guarantees=(GuaranteeResult(Guarantee.EXCLUSIVE, "", largest),))
    assert proof.is_certifiable is is_certifiable


@pytest.mark.usefixtures("without_models")
def test_guarantee_for_a_spec_that_misses_an_obligation_is_not_confirmed(tmp_path):
    broken = RAFT.replace("durable term:", "term:")
    certify_results(broken, tmp_path / "fixed", [GuaranteeResult(Guarantee.EXCLUSIVE, "", 5)])
    assert any("the token never decreases" in problem for problem in rechecked(tmp_path / "fixed", seconds=60.0).wrong)
    certify(RAFT, tmp_path / "twin")
    certify(broken, tmp_path / "any")
    verdict = rechecked(
        tmp_path / "any", seconds=find_budget(lambda limit: rechecked(tmp_path / "twin", None, limit).holds)
    )
    assert any("the token never decreases" in problem for problem in (*verdict.wrong, *verdict.open))


def test_forged_guarantees_are_rejected(tmp_path):
    certify(edit_text(NEAR_MISSES["up to date"]), tmp_path)
    forged = [{"name": "one-leader-at-a-time", "largest_size": 7}, {"name": "rejoin", "largest_size": None}]
    changed(tmp_path, lambda manifest: manifest.update(guarantees=forged))
    assert [problem.partition(":")[0] for problem in rechecked(tmp_path).wrong] == [
        f"guarantees/{entry['name']}" for entry in forged
    ]


@pytest.mark.parametrize("guarantees", [(Guarantee.EXCLUSIVE,), tuple(Guarantee)])
def test_exclusivity_assumes_intact_disks_unless_nodes_rejoin(guarantees, tmp_path):
    certify(RAFT, tmp_path, guarantees)
    report = (tmp_path / "report.md").read_text(encoding="utf-8")
    assert ("after it loses its disk" in report) is (Guarantee.REJOIN not in guarantees)


def test_earlier_version_cannot_claim_a_guarantee(tmp_path):
    certify(RAFT, tmp_path)
    changed(tmp_path, lambda manifest: manifest.update(version=3))
    with pytest.raises(api.InputError, match="guarantees"):
        api.recheck(tmp_path)


@pytest.fixture
def without_models(monkeypatch):
    """Leave out the proofs of the models, which take most of the time and do not depend on the spec."""
    monkeypatch.setattr(layers, "build_general_obligations", lambda *_: ())


@pytest.mark.exhaustive_cases("cached term", "operator flag", "tie breaker")
@pytest.mark.usefixtures("without_models")
@pytest.mark.parametrize("name", ["rejections", "cached term", "operator flag", "tie breaker"])
def test_cvc5_confirms_the_guarantees_of_an_edit(name, tmp_path):
    text = edit_text(EDITS[name])
    results = prove_guarantees(api.parse(text), with_models=False)
    certify_results(text, tmp_path, results)
    verdict = api.recheck(tmp_path)
    assert verdict.problems == []
    claimed = [entry["largest_size"] for entry in verdict.to_json()["guarantees"]]
    assert claimed == [5 if name == "tie breaker" else None] * 2


@pytest.mark.usefixtures("without_models")
def test_certificate_states_which_variables_must_be_restored(tmp_path):
    text = edit_text(NEAR_MISSES["up to date"])
    certify_results(text, tmp_path, prove_guarantees(api.parse(text), with_models=False))
    verdict = api.recheck(tmp_path)
    assert verdict.problems == []
    assumption = verdict.to_json()["guarantees"][1]["assumptions"][-1]
    assert "`last_index`" in assumption
    assert assumption in (tmp_path / "report.md").read_text(encoding="utf-8")
    changed(tmp_path, lambda manifest: manifest.update(version=6))
    with pytest.raises(api.InputError, match="restored"):
        api.recheck(tmp_path)


@pytest.mark.usefixtures("without_models")
def test_invariant_that_is_not_inductive_is_not_confirmed(tmp_path):
    basis = Basis("stored_term", invariant=("term == stored_term",))
    claimed = GuaranteeResult(Guarantee.EXCLUSIVE, "", 5, basis=basis)
    certify_results(edit_text(NEAR_MISSES["cache is not loaded"]), tmp_path, [claimed])
    assert any("term == stored_term" in problem for problem in rechecked(tmp_path).wrong)


@pytest.mark.parametrize(
    "basis",
    [
        {"invariant": ["false"]},
        {"term": "role"},
        {"vote": "term"},
        {"granting": [[0, True]]},
        {"needs_disk": True},
        {"elected": ["candidate"]},
        {"elected": ["nobody"]},
        {"restored": ["term"]},
    ],
)
def test_forged_basis_is_rejected(basis, tmp_path):
    certify(RAFT, tmp_path, (Guarantee.REJOIN,))
    changed(tmp_path, lambda manifest: manifest["guarantees"][0].update(basis=basis))
    assert any(problem.startswith("guarantees/rejoin: ") for problem in rechecked(tmp_path).wrong)


@pytest.mark.usefixtures("without_models")
def test_lease_that_needs_the_disk_cannot_be_claimed_with_rejoining(tmp_path, monkeypatch):
    lease = GuaranteeResult(Guarantee.EXCLUSIVE, "", None, basis=Basis(needs_disk=True))
    results = [lease, GuaranteeResult(Guarantee.REJOIN, "", None)]
    with pytest.raises(SourceMismatchError):
        certify_results(RAFT, tmp_path, results)
    with monkeypatch.context() as patch:  # Another author's tool need not refuse to write it.
        patch.setattr("oneleader.modelcheck.proof.trusted.rewrite_checks.check_obligations", lambda _: None)
        certify_results(RAFT, tmp_path, results)
    assert len(rechecked(tmp_path).wrong) == 1
