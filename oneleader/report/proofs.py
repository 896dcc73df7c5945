"""Describe a proof for a report, using only its certificate.

Anyone who rechecks the certificate can therefore confirm everything that the report says about the proof.
"""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace

from oneleader.modelcheck.base.words import count
from oneleader.modelcheck.evidence.facts import Method, Open, Proved, Scope
from oneleader.modelcheck.proof.explain.facts import NOT_PROVED, describe_exclusion
from oneleader.modelcheck.proof.invariants.common.inferred_clauses import LEARNED_ROLE
from oneleader.modelcheck.proof.trusted.certificate.manifest import CertificateContents, ClaimedSize, ClaimGroup
from oneleader.modelcheck.proof.trusted.encode.sorted_runs.order import is_order_entry
from oneleader.modelcheck.proof.trusted.scope import ANY, expand_size
from oneleader.modelcheck.proof.trusted.statements import extract_claim_names, format_fault_kinds
from oneleader.report.model import Clause, Obligation, ProofPart, ProvedSize, Text, state
from oneleader.report.phrases import describe_sizes
from oneleader.report.properties import format_formula
from oneleader.spec.protocol import FaultKind, Protocol


def state_certificate(claimed: CertificateContents, whole: Protocol) -> tuple[Proved | Open, ...]:
    """Return the facts of a certificate, by set of excluded faults. `whole` is the spec with the invariant.

    If some properties are proved for further sizes, those facts come last.
    """

    def state_group(group: ClaimGroup, names: Sequence[str], sizes: Iterable[str]) -> Iterator[Proved | Open]:
        without = group.assumptions.without
        general = Scope(expand_size(whole, None), claimed.network, group.assumptions.left)
        scopes = [replace(general, sizes=expand_size(whole, _parse_size(size))) for size in sizes]
        for name in names:
            for scope in scopes:
                yield Proved(name, scope, Method.INDUCTION, describe_exclusion(without), detail=without)
            if not scopes:
                yield Open(name, general, Method.INDUCTION, NOT_PROVED, detail=without)

    facts: list[Proved | Open] = []
    for group in claimed.groups:
        facts += state_group(group, extract_claim_names(group.claims.properties), group.claims.proved)
    if (reduced := claimed.manifest.reduced) is not None:
        facts += state_group(claimed.groups[0], reduced.properties, reduced.sizes)
    return tuple(facts)


def get_excluded_faults(fact: Proved) -> frozenset[FaultKind]:
    return fact.detail if isinstance(fact.detail, frozenset) else frozenset()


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
