"""A certificate that holds is not enough: it has to be about what the report says."""

from dataclasses import replace
from pathlib import Path

import pytest
from msgspec import structs

from oneleader.modelcheck.base.run import DEFAULT_RUN
from oneleader.modelcheck.proof.explain.write_certificate import CertificateOptions, save_certificate
from oneleader.modelcheck.proof.prove import ProofOptions, prove
from oneleader.modelcheck.proof.trusted.certificate.manifest import read_manifest
from oneleader.modelcheck.proof.trusted.recovery.schedule import CAN_ELECT, RecoveryProof
from oneleader.report.archive import pack_directory, unpack
from oneleader.report.certificates import OTHER_WORLD, _covers_spec_environment, recheck_archive
from oneleader.report.verify import parse_report
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check, load
from tests.modelcheck.proof.trusted.certificate.write_support import SPEC
from tests.released.places import V0_2_0
from tests.released.proofs_support import read_report

pytestmark = pytest.mark.slow


def _silent(_: str) -> None:
    pass


def test_certificate_without_the_spec_faults_is_rejected(tmp_path: Path) -> None:
    protocol = check(Source("one_vote.elect", SPEC.replace("\ncheck small", "\nfaults: restart\ncheck small")))[0]
    for faults, wrong in (((), (OTHER_WORLD,)), (None, ())):
        proof = prove(protocol, ProofOptions((3,), faults=faults, search=False))
        folder = tmp_path / str(faults)
        save_certificate(proof, folder, "1", DEFAULT_RUN, CertificateOptions(refutations=False, times=False))
        found = recheck_archive(pack_directory(folder, "proof"), protocol, 20.0, DEFAULT_RUN)
        assert found.found.holds
        assert found.wrong == wrong
        assert (found.certified is None) is bool(wrong)


def test_certificate_for_a_worse_network_covers_safety_but_not_recovery(tmp_path: Path) -> None:
    protocol = load(V0_2_0 / "fifo.elect")[0]
    content = parse_report(read_report("fifo", V0_2_0)).certificate
    claimed = read_manifest(unpack(content, tmp_path))
    assert claimed.network != protocol.network
    assert _covers_spec_environment(claimed, protocol)
    manifest = structs.replace(claimed.manifest, recovery=(RecoveryProof(CAN_ELECT, 3, ()),))
    assert not _covers_spec_environment(replace(claimed, manifest=manifest), protocol)
