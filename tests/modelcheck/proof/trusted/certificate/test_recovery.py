"""`recheck` confirms the recovery proofs of a certificate, and rejects forged ones."""

import json
import shutil

import pytest

from oneleader import __version__, api
from oneleader.modelcheck.base.run import DEFAULT_RUN
from oneleader.modelcheck.proof.explain.write_certificate import CertificateOptions, save_certificate
from oneleader.modelcheck.proof.prove import ProofOptions
from oneleader.modelcheck.proof.search.own_clauses import prove_from_stored
from oneleader.modelcheck.proof.search.recovery.extend import add_recovery
from oneleader.modelcheck.proof.trusted.certificate.manifest import read_manifest
from oneleader.modelcheck.proof.trusted.certificate.recovery import check_recovery
from oneleader.modelcheck.proof.trusted.certificate.verify_size import Cvc5Options

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def certificate(tmp_path_factory):
    wanted, folder = ProofOptions(sizes=(3,), seconds=120), tmp_path_factory.mktemp("recovery") / "certificate"
    proof = add_recovery(prove_from_stored(api.load("raft"), wanted), wanted)
    save_certificate(proof, folder, __version__, DEFAULT_RUN, CertificateOptions(refutations=False))
    return folder


def test_recheck_confirms_recovery(certificate):
    result = api.recheck(certificate, query_seconds=120).to_json()
    assert (result["answer"], result["stored_obligations"]) == ("holds", "identical")
    assert {"goal": "quorum-can-elect", "size": "3"} in result["recovery"]
    assert "a_leader_emerges" not in result["not_decided"]


FORGERIES = {
    "shorter schedule": lambda proof: proof["strategies"][0]["schedules"][-1].pop(),
    "no schedule": lambda proof: proof["strategies"][0]["schedules"].clear(),
    "no strategy": lambda proof: proof["strategies"].clear(),
    "size without an invariant": lambda proof: proof.update(size=5),
    "any number without an invariant": lambda proof: proof.update(size=None),
    "goal of another kind": lambda proof: proof.update(goal="there_is_a_leader"),
    "goal of another schedule": lambda proof: proof.update(goal="a_leader_emerges"),
}


@pytest.mark.parametrize("forgery", FORGERIES)
def test_forged_recovery_is_rejected_even_from_another_build(certificate, forgery, tmp_path):
    folder = shutil.copytree(certificate, tmp_path / "forged")
    manifest = json.loads((folder / "manifest.json").read_text(encoding="utf-8"))
    manifest.update(made_by="oneleader 9.9.9", recovery=manifest["recovery"][:1])

    def check():
        (folder / "manifest.json").write_text(json.dumps(manifest), encoding="utf-8")
        return check_recovery(folder, read_manifest(folder), api.load(folder / "proof.elect"), Cvc5Options(120))

    assert not check().wrong
    FORGERIES[forgery](manifest["recovery"][0])
    assert check().wrong
