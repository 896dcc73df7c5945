"""State the quotable claims of a report.

Each claim states what was proved or checked, for which sizes, under which network and faults, and within which bounds.
"""

from collections.abc import Iterable, Iterator
from itertools import groupby

from oneleader.modelcheck.evidence.facts import Proved
from oneleader.modelcheck.evidence.table import Answer, Table
from oneleader.modelcheck.proof.trusted.recovery.schedule import (
    ELECTION_GOALS,
    split_goal,
)
from oneleader.modelcheck.search.verdict import (
    Exploration,
)
from oneleader.modelcheck.semantics.properties import (
    ONE_LEADER_PER_TOKEN,
)
from oneleader.report.applicability import list_holding_names
from oneleader.report.evidence import Evidence
from oneleader.report.guarantees import claim_exclusivity, claim_rejoining, is_exclusivity_deployed
from oneleader.report.model import ClaimStatus, QuotableClaim, Statement, has_claim, state
from oneleader.report.phrases import (
    describe_bounded_sizes,
    describe_environment,
    describe_recovery_sizes,
    describe_sizes,
    name_fault,
    name_leadership,
    quote_names,
)
from oneleader.report.proofs import get_excluded_faults
from oneleader.report.timing_claims import (
    describe_deadlines,
    describe_handovers,
    describe_needless_elections,
    describe_outages,
)
from oneleader.report.violations import describe_violations
from oneleader.report.wording import load_wording
from oneleader.spec.environment import (
    covers_partitions,
)
from oneleader.spec.formatting.show import show
from oneleader.spec.protocol import IN_EVERY_STATE, FaultKind, PropertyKind, Protocol

SAFETY_CLAIMS = ("claim.proved", "claim.checked", "claim.exhausted")
"""The claims about the spec's own safety, which the first screen states unless the spec is violated."""
HASH_DIGITS = 12
"""The number of hex digits of the spec's hash that a claim quotes. The report has the full hash."""


def list_claims(evidence: Evidence, table: Table, version: str) -> tuple[QuotableClaim, ...]:
    """Return the claims apart from the one that the findings give. If the spec is violated, the first says so."""
    claims = state_results(evidence, version)
    if table.answer is not Answer.VIOLATED:
        return tuple(claim for claim in claims if not has_claim(claim.text, *SAFETY_CLAIMS))
    if claims and claims[0].standing is ClaimStatus.REFUTED:
        return claims
    text = state("claim.failed", reason=table.violations[0].reason)
    return (stamp_claim(evidence.protocol, ClaimStatus.REFUTED, text, version), *claims)


def has_safety_claim(evidence: Evidence) -> bool:
    return any((*_describe_proofs(evidence), *_describe_checks(evidence)))


def state_results(evidence: Evidence, version: str) -> tuple[QuotableClaim, ...]:
    """Return a claim for each result, each with its own scope, starting with the violations."""
    violations, proofs = list(describe_violations(evidence)), list(_describe_proofs(evidence))
    checks = [] if proofs else list(_describe_checks(evidence))
    recovery, exclusivity = list(_describe_fault_tolerance(evidence)), list(claim_exclusivity(evidence))
    # The first claim is the report's verdict, so one about the runtime leads only if the spec itself is proved,
    # and only if it applies to the author's nodes.
    proved = exclusivity + proofs if is_exclusivity_deployed(evidence) else proofs + exclusivity
    groups = (
        (ClaimStatus.REFUTED, violations),
        (ClaimStatus.PROVED, proofs and proved),
        (ClaimStatus.CHECKED, checks),
        (ClaimStatus.PROVED, [*(() if proofs else exclusivity), *recovery, *claim_rejoining(evidence)]),
        (ClaimStatus.CHECKED, [] if violations or not (proofs or checks) else list(describe_deadlines(evidence))),
        (ClaimStatus.UNKNOWN, [] if violations else list(describe_outages(evidence))),
        (ClaimStatus.UNKNOWN, [] if violations else list(describe_handovers(evidence))),
        (ClaimStatus.UNKNOWN, [] if violations else list(describe_needless_elections(evidence))),
    )
    return tuple(
        stamp_claim(evidence.protocol, standing, text, version) for standing, texts in groups for text in texts
    )


def stamp_claim(protocol: Protocol, standing: ClaimStatus, text: Statement, version: str) -> QuotableClaim:
    """Complete a sentence with what it assumes, and with the version and the spec that it is about."""
    (claim,) = _add_assumptions(protocol, [text]) if standing.holds else (text,)
    spec = protocol.source.sha256[:HASH_DIGITS]
    return QuotableClaim(standing=standing, text=state("claim.stamped", claim=claim, version=version, spec=spec))


def _add_assumptions(protocol: Protocol, claims: Iterable[Statement]) -> Iterator[Statement]:
    """Qualify each claim with the `assume` declarations. A certificate is valid only if it records exactly these."""
    conditions = tuple(
        state("condition.described", condition=show(item.expression), description=item.description)
        if item.description
        else f"`{show(item.expression)}`"
        for item in protocol.assumptions
    )
    return (state("claim.assuming", claim=claim, conditions=conditions) if conditions else claim for claim in claims)


# Proved claims -------------------------------------------------------------------------------------------------------


def _describe_proofs(evidence: Evidence) -> Iterator[Statement]:
    protocol = evidence.protocol
    for proofs in _keep_widest(_group_proofs(evidence.believed)):
        if guarantee := _describe_guarantee(protocol, (proof.name for proof in proofs)):
            sizes = describe_sizes(protocol, list(dict.fromkeys(proof.scope.sizes for proof in proofs)))
            world = describe_proof_environment(protocol, proofs[0])
            yield state("claim.proved", sizes=sizes, environment=world, guarantee=guarantee)


def describe_proof_environment(protocol: Protocol, proof: Proved) -> Statement:
    scope, without = proof.scope, get_excluded_faults(proof)
    with_partitions = covers_partitions(protocol, scope.network, without)
    world = describe_environment(scope.network, scope.faults, timed=protocol.timed, with_partitions=with_partitions)
    if without:
        world = state("environment.without", environment=world, faults=tuple(map(name_fault, _sort_faults(without))))
    return world


def _group_proofs(proofs: Iterable[Proved]) -> list[list[Proved]]:
    """Return the proofs that share a sentence, which exclude the same faults and have the same properties by size."""
    by_size: dict[object, list[Proved]] = {}
    for proof in proofs:
        by_size.setdefault((get_excluded_faults(proof), proof.scope.sizes), []).append(proof)
    groups: dict[object, list[Proved]] = {}
    for own in by_size.values():
        groups.setdefault((get_excluded_faults(own[0]), tuple(proof.name for proof in own)), []).extend(own)
    return list(groups.values())


def _keep_widest(groups: list[list[Proved]]) -> list[list[Proved]]:
    """Remove from the proofs for fixed sizes what is also proved for any number, and put one leader per token first."""
    general = [group for group in groups if any(None in proof.scope.sizes for proof in group)]
    subsumed = {(get_excluded_faults(proof), proof.name) for group in general for proof in group}
    kept = (
        [proof for proof in group if group in general or (get_excluded_faults(proof), proof.name) not in subsumed]
        for group in groups
    )

    def rank(group: list[Proved]) -> tuple[bool, bool]:
        return bool(get_excluded_faults(group[0])), all(proof.name != ONE_LEADER_PER_TOKEN for proof in group)

    return sorted(filter(None, kept), key=rank)


def _describe_fault_tolerance(evidence: Evidence) -> Iterator[Statement]:
    for name in dict.fromkeys((*ELECTION_GOALS, *(proof.goal for proof in evidence.recovery))):
        goal, inputs = split_goal(name)
        if goal in ELECTION_GOALS and (sizes := evidence.list_recovery_sizes(name)):
            guarantee = state(f"guarantee.{goal}")
            if actions := evidence.list_recovery_actions(name):
                guarantee = state("guarantee.with_actions", guarantee=guarantee, names=quote_names(actions))
            main = evidence.certified[0].scope
            yield state(
                "claim.recovers",
                kind=evidence.protocol.kinds[0].name,
                guarantee=state("guarantee.with_inputs", guarantee=guarantee, names=quote_names(inputs))
                if inputs
                else guarantee,
                sizes=describe_recovery_sizes(evidence.protocol, sizes),
                environment=describe_environment(main.network, main.faults, timed=False),
            )


def _describe_guarantee(protocol: Protocol, names: Iterable[str]) -> Statement | None:
    """Describe what the named properties guarantee, preferring the standard one-leader property."""
    names = tuple(names)
    if protocol.leader is not None and ONE_LEADER_PER_TOKEN in names:
        return state("guarantee.one_leader_per_token", **name_leadership(protocol))
    stated = [claim for claim in protocol.properties if claim.name in names and claim.kind in IN_EVERY_STATE]
    # Invariants mostly serve to prove other properties, so they are named only if there are no others.
    own = [claim.name for claim in stated if claim.kind is PropertyKind.SAFETY] or [claim.name for claim in stated]
    if not own:
        return None
    return state("guarantee.property" if len(own) == 1 else "guarantee.properties", names=quote_names(own))


def _sort_faults(kinds: Iterable[FaultKind]) -> list[FaultKind]:
    return sorted(kinds, key=list(FaultKind).index)


# Claims checked within bounds ----------------------------------------------------------------------------------------


def _describe_checks(evidence: Evidence) -> Iterator[Statement]:
    """Yield one sentence per set of assumptions, because a check may exclude some faults."""
    protocol = evidence.protocol

    def world(search: Exploration) -> Statement:
        return describe_environment(search.model.network, search.model.faults, timed=protocol.timed)

    for names in _group_by_faults(protocol):
        held = [search for search in evidence.explorations if names <= list_holding_names(search)]
        held.sort(
            key=lambda search: (-len(search.model.faults), load_wording().format(world(search)))
        )  # the strongest first
        for setting, group in groupby(held, world):
            runs = list(group)
            bounded = any(search.outcome is None or search.outcome.reached for search in runs)
            yield state(
                "claim.checked" if bounded else "claim.exhausted",
                sizes=describe_bounded_sizes(protocol, runs),
                environment=setting,
                guarantee=_describe_guarantee(protocol, names) or "",
            )


def _group_by_faults(protocol: Protocol) -> Iterator[frozenset[str]]:
    """Yield the sets of properties that share a sentence because they exclude the same faults.

    If the spec has a leader, the one-leader property stands in for those that exclude no faults.
    """
    stated: dict[frozenset[FaultKind], set[str]] = {}
    for claim in protocol.properties:
        if claim.kind in IN_EVERY_STATE:
            stated.setdefault(claim.without, set()).add(claim.name)
    if protocol.leader is not None:
        stated = {
            frozenset(): {ONE_LEADER_PER_TOKEN},
            **{excluded: names for excluded, names in stated.items() if excluded},
        }
    yield from map(frozenset, stated.values())
