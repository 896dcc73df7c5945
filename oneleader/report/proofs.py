"""Describe a proof for a report, using only its certificate.

Anyone who rechecks the certificate can therefore confirm everything that the report says about the proof.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from oneleader.modelcheck.base.words import count
from oneleader.modelcheck.proof.invariants.common.inferred_clauses import LEARNED_ROLE
from oneleader.modelcheck.proof.trusted.certificate.manifest import CertificateContents, ClaimedSize, ClaimGroup
from oneleader.modelcheck.proof.trusted.encode.sorted_runs.order import is_order_entry
from oneleader.modelcheck.proof.trusted.scope import ANY, expand_size
from oneleader.modelcheck.proof.trusted.statements import extract_claim_names, format_fault_kinds
from oneleader.report.evidence import ProvedProperties
from oneleader.report.model import Clause, Obligation, ProofPart, ProvedSize, Text, state
from oneleader.report.phrases import describe_sizes
from oneleader.report.properties import format_formula
from oneleader.spec.protocol import Protocol


def list_proved_properties(claimed: CertificateContents, whole: Protocol) -> tuple[ProvedProperties, ...]:
    """Return the certificate's claims, one per set of excluded faults. `whole` is the spec with the invariant.

    If some properties are proved for further sizes, that claim comes last.
    """
    claims = tuple(
        ProvedProperties(
            properties=tuple(extract_claim_names(group.claims.properties)),
            sizes=tuple(expand_size(whole, _parse_size(size)) for size in group.claims.proved),
            network=claimed.network,
            faults=group.assumptions.left,
            without=group.assumptions.without,
        )
        for group in claimed.groups
    )
    if (reduced := claimed.manifest.reduced) is None:
        return claims
    sizes = tuple(expand_size(whole, _parse_size(size)) for size in reduced.sizes)
    return (*claims, replace(claims[0], properties=reduced.properties, sizes=sizes))


def _parse_size(size: str) -> int | None:
    return None if size == ANY else int(size)


def build_proof_sections(claimed: CertificateContents, whole: Protocol) -> tuple[ProofPart, ...]:
    return tuple(_build_proof(claimed, group, whole) for group in claimed.groups if group.claims.proved)


def _build_proof(claimed: CertificateContents, group: ClaimGroup, whole: Protocol) -> ProofPart:
    sizes = [size for size in group.claims.sizes if size.size in group.claims.proved]
    return ProofPart(
        without=format_fault_kinds(group.assumptions.without),
        solver=claimed.manifest.solver,
        clauses=tuple(_list_clauses(group, whole)),
        obligations=tuple(_list_obligations(sizes, whole)),
        sizes=tuple(
            ProvedSize(
                sizes=_describe_size(whole, size),
                obligations=len(size.obligations),
                goals=sum(len(obligation.goals) for obligation in size.obligations),
                refuted=len(size.refuted_propositionally),
            )
            for size in sizes
        ),
    )


def _describe_size(whole: Protocol, size: ClaimedSize) -> Text:
    return describe_sizes(whole, [expand_size(whole, _parse_size(size.size))])


def _list_clauses(group: ClaimGroup, whole: Protocol) -> Iterator[Clause]:
    declared = {claim.name: claim for claim in whole.properties}
    learned = [
        name for name in group.claims.invariant if name in declared and declared[name].description == LEARNED_ROLE
    ]
    for name in (name for name in group.claims.invariant if name not in learned and not is_order_entry(name)):
        claim = declared.get(name)
        yield Clause(
            name=name,
            formula=format_formula(claim) if claim is not None else "",
            says=claim.description if claim is not None else state(f"standard.{name}"),
        )
    if learned:
        says = f"{count(len(learned), 'clause')}, each {LEARNED_ROLE}, which the certificate lists in proof.elect"
        yield Clause(name=f"{learned[0]} to {learned[-1]}", formula="", says=says)


def _list_obligations(sizes: list[ClaimedSize], whole: Protocol) -> Iterator[Obligation]:
    """Yield each obligation once, with the sizes for which it was discharged."""
    sizes_by_title: dict[str, list[ClaimedSize]] = {}
    goals: dict[str, int] = {}
    for size in sizes:
        for obligation in size.obligations:
            sizes_by_title.setdefault(obligation.title, []).append(size)
            goals[obligation.title] = max(goals.get(obligation.title, 0), len(obligation.goals))
    for title, proved_sizes in sizes_by_title.items():
        yield Obligation(
            title=title, goals=goals[title], sizes=tuple(_describe_size(whole, size) for size in proved_sizes)
        )
