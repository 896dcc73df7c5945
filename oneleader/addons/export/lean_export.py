"""Build the output of `oneleader export --to lean`: a theory, with proof hints taken from a certificate."""

from collections import defaultdict
from dataclasses import replace
from pathlib import Path

from oneleader.addons.export.lean.module import export_lean
from oneleader.addons.export.lean.theorems import ProofHints
from oneleader.modelcheck.proof.trusted.certificate.layout import digest
from oneleader.modelcheck.proof.trusted.certificate.manifest import (
    CertificateContents,
    InvalidCertificateError,
    read_manifest,
)
from oneleader.modelcheck.proof.trusted.scope import find_singleton_kinds
from oneleader.modelcheck.semantics.timed import group_by_excluded_faults
from oneleader.spec.instance import Caps, Instance
from oneleader.spec.protocol import Fault, Protocol
from oneleader.spec.shell import quote_path

ANY_NUMBER = 0


def build_unbounded_instance(protocol: Protocol, faults: tuple[Fault, ...] | None) -> Instance:
    """Return an unbounded instance, with the properties that are stated under all of `faults`.

    If the spec is part of a certificate, the instance has the proof's network, and `faults` defaults to the proof's
    faults. Otherwise it defaults to the spec's. Each process type has any number of processes, except for those that
    are singletons in every proof.
    """
    network = protocol.network
    certificate = _certificate(protocol)
    if certificate is not None:
        network = certificate.network
        faults = certificate.faults if faults is None else faults
    faults = protocol.faults if faults is None else faults
    kept = group_by_excluded_faults(protocol, faults)[frozenset()]
    left_out = tuple(prop for prop in protocol.properties if prop not in kept)
    single = find_singleton_kinds(protocol)
    sizes = tuple(1 if kind.name in single else ANY_NUMBER for kind in protocol.kinds)
    return Instance(replace(protocol, properties=kept), sizes, Caps({}, {}, 0), network, faults, 1, left_out)


def export_theory(instance: Instance) -> tuple[dict[str, str], list[str]]:
    """Return the Lean file of an unbounded instance by name, and any warnings.

    Raises:
        SpecError: The spec cannot be expressed in Lean.
    """
    certificate = _certificate(instance.protocol)
    text = export_lean(instance, ProofHints() if certificate is None else extract_proof_hints(certificate))
    warning = (
        "without a certificate, Lean may not find the proofs; run `oneleader prove "
        f"{quote_path(instance.protocol.source.name)} --out DIR` and export DIR/proof.elect"
    )
    return {f"{instance.protocol.name}.lean": text}, [warning] if certificate is None else []


def _certificate(protocol: Protocol) -> CertificateContents | None:
    """Return the certificate that contains the spec, or None if there is none."""
    path = Path(protocol.source.name)
    try:
        certificate = read_manifest(path.parent)
    except InvalidCertificateError:
        return None
    return certificate if certificate.manifest.files.get(path.name) == digest(protocol.source.text.encode()) else None


def extract_proof_hints(certificate: CertificateContents) -> ProofHints:
    """Return the clauses of a proof and the dependencies of each. They are only hints, so soundness does not depend on
    them.
    """
    uses: dict[str, set[str]] = defaultdict(set)
    for size in certificate.manifest.sizes:
        for goals in size.uses.values():
            for goal, used in goals.items():
                uses[goal] |= {name.partition("/")[0] for name in used}
    return ProofHints(certificate.manifest.invariant, uses)
