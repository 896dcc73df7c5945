"""Verify that the proof of a spec whose vote counters were rewritten also holds for the original spec."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

from oneleader.modelcheck.proof.certificate.manifest import CertificateContents, InvalidCertificateError, read_manifest
from oneleader.modelcheck.proof.certificate.write import COUNTERS
from oneleader.modelcheck.proof.counters.analysis import find_counters
from oneleader.modelcheck.proof.counters.rewrite import Rewriting, rewrite_counters
from oneleader.modelcheck.proof.networks import WEAKEST_NETWORK, holds_on_any_network, with_reordering
from oneleader.modelcheck.proof.recovery.schedule import find_unsupported
from oneleader.modelcheck.proof.scope import ANY, Assumptions
from oneleader.spec.protocol import Protocol


def rebuild_spec(claimed: CertificateContents, original: Protocol, *, is_lemma: bool = False) -> Protocol | None:
    """Return the spec that `proof.elect` or the counting lemma must extend, or None if the manifest is wrong."""
    told = claimed.manifest.counters
    if told is None:
        return original
    counters = {counter.name: counter for counter in find_counters(original)}
    names = (*told.sets, *told.ignored)
    if len(set(names)) < len(names) or not counters.keys() >= set(names):
        return None
    rewriting = Rewriting(tuple(counters[name] for name in told.sets), tuple(counters[name] for name in told.ignored))
    return rewrite_counters(original, rewriting, is_lemma=is_lemma)


def verify_counter_assumptions(folder: Path, claimed: CertificateContents, original: Protocol) -> Iterator[str]:
    """Check that the obligations and the counting lemma cover the network, the faults and the sizes of the claims."""
    manifest = claimed.manifest
    if manifest.counters is None:
        return
    network = claimed.groups[0].assumptions.network
    may_weaken = holds_on_any_network(original, Assumptions(claimed.network, claimed.faults))
    if network != claimed.network and not (
        may_weaken and network in (WEAKEST_NETWORK, with_reordering(claimed.network))
    ):
        yield "the obligations assume a network that does not include the certificate's"
    if manifest.recovery and (manifest.counters.ignored or find_unsupported(original, claimed.network)):
        yield "the recovery proofs do not apply to the spec with its counters"
    if not manifest.counters.sets:
        return
    try:
        lemma = read_manifest(folder / COUNTERS)
    except InvalidCertificateError as problem:
        yield str(problem)
        return
    if (lemma.network, lemma.faults, lemma.manifest.counters) != (
        with_reordering(claimed.network),
        claimed.faults,
        None,
    ):
        yield f"{COUNTERS} assumes a different network or different faults than the certificate"
    for size in dict.fromkeys(size for group in claimed.groups for size in group.told.proved):
        if {ANY, size}.isdisjoint(lemma.manifest.proved):
            yield f"{COUNTERS} has no proof for {size}"
