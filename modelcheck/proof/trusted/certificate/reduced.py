"""Relate a certificate to the one inside it, which proves fewer properties for further sizes."""

from collections.abc import Iterator
from pathlib import Path

from oneleader.modelcheck.proof.trusted.certificate.layout import REDUCED
from oneleader.modelcheck.proof.trusted.certificate.manifest import (
    CertificateContents,
    InvalidCertificateError,
    read_manifest,
)
from oneleader.modelcheck.proof.trusted.statements import extract_claim_names


def verify_reduced_claims(folder: Path, claimed: CertificateContents) -> Iterator[str]:
    """Check that the inner certificate claims what the outer one says of it, under the same assumptions."""
    listed = claimed.manifest.reduced
    assert listed is not None
    try:
        inner = read_manifest(folder / REDUCED)
    except InvalidCertificateError as problem:
        yield str(problem)
        return
    manifest = inner.manifest
    if (inner.network, inner.faults) != (claimed.network, claimed.faults):
        yield f"{REDUCED} assumes a different network or different faults than the certificate"
    if not listed.sizes or listed.sizes != {
        size.size: size.description for size in manifest.sizes if size.size in manifest.proved
    }:
        yield f"{REDUCED} does not prove the sizes that the manifest lists for it"
    is_subset = set(manifest.properties) <= set(claimed.manifest.properties)
    if not is_subset or list(listed.properties) != extract_claim_names(manifest.properties):
        yield f"{REDUCED} does not prove the properties that the manifest lists for it"
    if manifest.reduced or manifest.counters or manifest.stated_without:
        yield f"{REDUCED} has parts that only the outer certificate may have"
