"""A certificate claims the runtime's guarantees only for a spec that meets their obligations."""

from dataclasses import replace

import pytest

from oneleader import api
from oneleader.modelcheck.base.run import DEFAULT_RUN
from oneleader.modelcheck.proof.attempts import make_unattempted_proof
from oneleader.modelcheck.proof.certificate.write import CertificateOptions, save_certificate
from oneleader.modelcheck.proof.layers.guarantees import Guarantee, GuaranteeResult
from oneleader.modelcheck.proof.prove import ProofOptions
from oneleader.spec.builtin import list_builtin_specs
from tests.modelcheck.proof.certificate.write_support import changed, rechecked

RAFT = list_builtin_specs()["raft"].read_text(encoding="utf-8")


def certify(text, directory, guarantees=(Guarantee.EXCLUSIVE,)):
    """Write a certificate that claims the guarantees and nothing else, whether they hold or not."""
    proof = make_unattempted_proof(api.parse(text), ProofOptions((3,)))
    proof = replace(proof, guarantees=tuple(GuaranteeResult(guarantee, "", None) for guarantee in guarantees))
    save_certificate(proof, directory, "1", DEFAULT_RUN, CertificateOptions())


def test_cvc5_confirms_both_guarantees(tmp_path):
    certify(RAFT, tmp_path, tuple(Guarantee))
    result = api.recheck(tmp_path)
    assert result.problems == []
    assert [entry["name"] for entry in result.to_json()["guarantees"]] == ["one-leader-at-a-time", "rejoin"]
    assert "one_leader_per_token" in result.not_decided
    assert "covers none" in result.to_text().splitlines()[-1]


@pytest.mark.parametrize(("largest", "is_certifiable"), [(None, False), (5, True)])
def test_only_changing_members_get_a_certificate_without_a_proved_size(largest, is_certifiable):
    proof = make_unattempted_proof(api.parse(RAFT), ProofOptions((3,)))
    proof = replace(proof, guarantees=(GuaranteeResult(Guarantee.EXCLUSIVE, "", largest),))
    assert proof.is_certifiable is is_certifiable


def test_guarantee_for_a_spec_that_misses_an_obligation_is_not_confirmed(tmp_path):
    certify(RAFT.replace("durable term:", "term:"), tmp_path)
    verdict = rechecked(tmp_path)
    assert any("the token never decreases" in problem for problem in (*verdict.wrong, *verdict.open))


def test_forged_guarantees_are_rejected(tmp_path):
    certify(RAFT.replace("    durable term:", "    durable restarts: nat = 0\n    durable term:"), tmp_path)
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
