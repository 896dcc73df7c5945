"""Verify that the proof of a spec whose vote counters were rewritten also holds for the original spec."""

from collections.abc import Iterator
from pathlib import Path

from oneleader.modelcheck.proof.trusted.certificate.layout import COUNTERS
from oneleader.modelcheck.proof.trusted.certificate.manifest import (
    CertificateContents,
    InvalidCertificateError,
    read_manifest,
)
from oneleader.modelcheck.proof.trusted.networks import WEAKEST_NETWORK, holds_on_any_network, with_reordering
from oneleader.modelcheck.proof.trusted.recovery.schedule import find_unsupported
from oneleader.modelcheck.proof.trusted.rewrites.counter_sets import Rewriting, rewrite_counters
from oneleader.modelcheck.proof.trusted.rewrites.vote_counters import find_counters, list_phased
from oneleader.modelcheck.proof.trusted.scope import ANY, Assumptions
from oneleader.spec.protocol import Protocol


def rebuild_spec(claimed: CertificateContents, original: Protocol, *, is_lemma: bool = False) -> Protocol | None:
    """Return the spec that `proof.elect` or the counting lemma must extend, or None if the manifest is wrong."""
    if claimed.manifest.counters is None:
        return original
    rewriting = read_rewriting(claimed, original)
    return None if rewriting is None else rewrite_counters(original, rewriting, is_lemma=is_lemma)


def read_rewriting(claimed: CertificateContents, original: Protocol) -> Rewriting | None:
    """Return how the certificate rewrites the spec's counters, or None if it does not or the manifest is wrong."""
    told = claimed.manifest.counters
    if told is None:
        return None
    plain = {counter.name: counter for counter in find_counters(original)}
    counters = plain | {item.name: item for counter in plain.values() for item in list_phased(original, counter)}
    if not counters.keys() >= set(told.sets) or not plain.keys() >= set(told.ignored):
        return None
    variables = [(counters[name].kind, counters[name].variable) for name in (*told.sets, *told.ignored)]
    if len(set(variables)) < len(variables):
        return None
    return Rewriting(tuple(counters[name] for name in told.sets), tuple(counters[name] for name in told.ignored))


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
    rewriting = read_rewriting(claimed, original)
    if manifest.recovery and (
        rewriting is None or rewriting.approximated or find_unsupported(original, claimed.network)
    ):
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
    for size in dict.fromkeys(size for group in claimed.groups for size in group.claims.proved):
        if {ANY, size}.isdisjoint(lemma.manifest.proved):
            yield f"{COUNTERS} has no proof for {size}"
