"""List what a report does not claim, although a reader might assume it."""

from collections.abc import Iterator

from oneleader.modelcheck.evidence.facts import Scope
from oneleader.modelcheck.evidence.scopes import covers
from oneleader.modelcheck.liveness.models.bounded_response_model import (
    has_stricter_timing,
    list_omitted_causes,
)
from oneleader.modelcheck.liveness.results import BoundedResponseResult, StaysResult
from oneleader.modelcheck.proof.trusted.recovery.claims import ELECTION_CLAIMS
from oneleader.modelcheck.proof.trusted.runtime_models.guarantees import Guarantee
from oneleader.modelcheck.render.labels import name_property
from oneleader.modelcheck.search.advice.leader_change import NO_SECOND_LEADER
from oneleader.modelcheck.search.verdict import (
    Exploration,
    collect_full_links,
    collect_needs,
    list_partial_stays,
)
from oneleader.modelcheck.semantics.properties import (
    ONE_LEADER_PER_TOKEN,
)
from oneleader.report.applicability import has_stated_faults, list_holding_names
from oneleader.report.claims import has_safety_claim
from oneleader.report.evidence import Evidence
from oneleader.report.model import Statement, state
from oneleader.report.phrases import (
    NETWORK_FAULTS,
    Sizes,
    describe_conditions,
    describe_sizes,
    join_statements,
    quote_names,
)
from oneleader.report.proofs import get_excluded_faults
from oneleader.report.properties import describe_timely_finding
from oneleader.spec.analysis.exclusion import PAUSES, find_exclusions, find_standard_exclusion
from oneleader.spec.environment import (
    StateLoss,
    find_state_losses,
)
from oneleader.spec.protocol import LIVENESS_KINDS, FaultKind, PropertyKind, Protocol

STATED_EXCLUSIVITY = "not_claimed.exclusivity_stated"


def list_exclusions(evidence: Evidence) -> tuple[Statement, ...]:
    """List what a reader might assume but the claims do not cover."""
    if not has_safety_claim(evidence):
        kind = "not_claimed.after_violation" if evidence.refuted else "not_claimed.unfinished"
        return (
            *_disclaim_proofs(evidence),
            *disclaim_idle_inputs(evidence),
            *disclaim_full_links(evidence),
            state(kind, protocol=evidence.protocol.name),
        )
    return (
        *_disclaim_proofs(evidence),
        *_disclaim_sizes(evidence),
        *_disclaim_leader_change(evidence),
        *_disclaim_exclusivity(evidence),
        *_disclaim_liveness(evidence),
        *_disclaim_faults(evidence),
        *_disclaim_environment(evidence),
        state("not_claimed.runtime" if evidence.guarantees else "not_claimed.implementation"),
    )


def _disclaim_environment(evidence: Evidence) -> Iterator[Statement]:
    stated = evidence.environment
    if stated is not None and evidence.protocol.timed:
        yield state("not_claimed.timed_environment")
    elif stated is not None and any(claim.kind is PropertyKind.STAYS for claim in evidence.protocol.properties):
        yield state("not_claimed.stays_environment")


def _disclaim_proofs(evidence: Evidence) -> Iterator[Statement]:
    if evidence.contradicted:
        yield state("not_claimed.contradicted", names=quote_names(refuted.name for refuted in evidence.contradicted))
    for line in evidence.left_open:
        yield state("not_claimed.proof", what=line)


def _disclaim_sizes(evidence: Evidence) -> Iterator[Statement]:
    """Yield the limits on the cluster size, each with the properties that it applies to."""
    proofs = [proof for proof in evidence.believed if not get_excluded_faults(proof)]
    if not proofs and any(list_holding_names(result) for result in evidence.explorations):
        yield state("not_claimed.beyond_bounds")
    by_sizes: dict[tuple[Sizes, ...], list[str]] = {}
    for name in dict.fromkeys(proof.name for proof in proofs):
        sizes = tuple(proof.scope.sizes for proof in proofs if proof.name == name)
        if not any(None in size for size in sizes):
            by_sizes.setdefault(sizes, []).append(name)
    for sizes, names in by_sizes.items():
        first, *others = quote_names(map(name_property, sorted(names, key=lambda name: name != ONE_LEADER_PER_TOKEN)))
        rest = [state("count.other_properties", count=len(others))] if len(others) > 2 else others
        properties = join_statements("and", [first, *rest])
        yield state("not_claimed.property_sizes", properties=properties, sizes=describe_sizes(evidence.protocol, sizes))


def _disclaim_leader_change(evidence: Evidence) -> Iterator[Statement]:
    if any(NO_SECOND_LEADER in search.remarks for verdict in evidence.verdicts for search in verdict.explorations):
        yield state("not_claimed.leader_change")


def _disclaim_exclusivity(evidence: Evidence) -> Iterator[Statement]:
    protocol = evidence.protocol
    if evidence.has_guarantee(Guarantee.EXCLUSIVE):
        yield state("not_claimed.pause")
    elif protocol.leader is not None:
        names = [*find_exclusions(protocol, protocol.leader)]
        if (standard := find_standard_exclusion(protocol)) and all(f.kind not in PAUSES for f in protocol.faults):
            names.append(standard.name)
        stated = [name for name in names if _is_exclusion_established(evidence, name)]
        yield (
            state(STATED_EXCLUSIVITY, names=quote_names(stated[:1]))
            if stated
            else disclaim_unstated_exclusivity(protocol)
        )


def _is_exclusion_established(evidence: Evidence, name: str) -> bool:
    """Return whether a property holds for a cluster with rival leaders, and no check has left it open."""
    protocol = evidence.protocol
    assert protocol.leader is not None
    sizes = evidence.list_proved_sizes(name)
    for search in evidence.explorations:
        is_asked = any(result.name == name for result in search.properties)
        if name in list_holding_names(search):
            if has_stated_faults(search.model, protocol, name):
                sizes.append(search.model.sizes)
        elif is_asked and not any(
            covers(proof, name, Scope.of_model(search.model)) for proof in evidence.ledger.proofs
        ):
            return False
    position = [kind.name for kind in protocol.kinds].index(protocol.leader.kind)
    is_refuted = any(refuted.name == name for refuted in evidence.refuted)
    return not is_refuted and any(size[position] != 1 for size in sizes)


def disclaim_unstated_exclusivity(protocol: Protocol) -> Statement:
    """Disclaim one leader at a time for a spec with a leader."""
    assert protocol.leader is not None
    kind = "not_claimed.exclusivity_timed" if protocol.timed else "not_claimed.exclusivity"
    return state(kind, kind=protocol.leader.kind)


def _disclaim_liveness(evidence: Evidence) -> Iterator[Statement]:
    """Yield the disclaimer about liveness: whether progress happens, and how soon."""
    names = [claim.name for claim in evidence.protocol.properties if claim.kind in LIVENESS_KINDS]
    names = [name for name in names if not evidence.list_recovery_sizes(name)]
    by_property = {name: [search for search in evidence.explorations if _has_property(search, name)] for name in names}
    held = quote_names(
        name
        for name, searches in by_property.items()
        if searches and all(name in list_holding_names(search) for search in searches)
    )
    goal = state("not_claimed.progress" if evidence.protocol.leader is None else "not_claimed.leader_elected")
    if any(map(evidence.list_recovery_sizes, ELECTION_CLAIMS)):
        yield state("not_claimed.election_and_checked" if held else "not_claimed.election", names=held)
    else:
        yield state("not_claimed.liveness_proof" if held else "not_claimed.liveness", goal=goal, names=held)
    for name, searches in by_property.items():
        if tested := [search.model.sizes for search in searches if name in search.tested]:
            yield state("not_claimed.tested", name=name, sizes=describe_sizes(evidence.protocol, tested))
    for name, needs in collect_needs(evidence.explorations).items():
        yield state("not_claimed.unaided", name=name, conditions=describe_conditions(needs))
    for claim in evidence.protocol.properties:
        if finding := describe_timely_finding(evidence, claim):
            yield state("not_claimed.real_timers", name=claim.name, finding=finding)
    timed = quote_names(claim.name for claim in evidence.protocol.properties if has_stricter_timing(claim))
    if timed and (causes := list_omitted_causes(evidence.protocol)):
        yield state("not_claimed.untimely", names=timed, causes=causes)
    yield from disclaim_idle_inputs(evidence)
    yield from disclaim_full_links(evidence)


def disclaim_idle_inputs(evidence: Evidence) -> Iterator[Statement]:
    """Yield what each `stays` property that holds assumes about the application."""
    searches = evidence.explorations
    results = (result for search in searches for result in search.liveness if isinstance(result, StaysResult))
    for name, inputs in {result.claim.name: result.idle_inputs for result in results if result.holds}.items():
        if inputs:
            kind = "not_claimed.after_inputs" if name in list_partial_stays(searches) else "not_claimed.during_inputs"
            yield state(kind, name=name, inputs=quote_names(inputs))


def disclaim_full_links(evidence: Evidence) -> Iterator[Statement]:
    """Yield a disclaimer for each result that holds in a search in which a link filled up."""
    capacities: dict[tuple[str, str], set[int]] = {}
    for result in (result for search in evidence.explorations for result in search.liveness):
        if result.holds and result.full_link:
            kind = "not_claimed.full_link" if isinstance(result, BoundedResponseResult) else "not_claimed.longer_links"
            capacities.setdefault((kind, result.claim.name), set()).add(result.full_link)
    for (kind, name), reached in capacities.items():
        yield state(kind, name=name, bounds=quote_names(sorted(f"channel <= {capacity}" for capacity in reached)))
    if capacity := collect_full_links(evidence.explorations).get(None):
        yield state("not_claimed.waiting_time", name="", bounds=quote_names([f"channel <= {capacity}"]))


def _has_property(exploration: Exploration, name: str) -> bool:
    return any(result.name == name for result in exploration.properties)


def _disclaim_faults(evidence: Evidence) -> Iterator[Statement]:
    """Yield the disclaimers about real-world faults that the spec does not model."""
    protocol = evidence.protocol
    rejoins = evidence.has_guarantee(Guarantee.REJOIN)
    network = protocol.network
    kinds = {fault.kind for fault in protocol.faults if fault.up_to != 0}
    losses = find_state_losses(fault for fault in protocol.faults if fault.up_to != 0)
    growing = network.is_growing_set
    modelled = {
        "loss": network.loss or growing,
        "duplication": network.duplication,
        "reordering": network.reordering,
        "crash": bool(losses),
        "disk_loss": StateLoss.DISK in losses or rejoins,
        "pause": not protocol.timed or FaultKind.PAUSE in kinds,
        "drift": not protocol.timed or FaultKind.DRIFT in kinds,
        "byzantine": False,
    }
    yield state("not_claimed.faults", faults=tuple(state(f"unmodelled.{key}") for key in modelled if not modelled[key]))
    proved = (flag for flag in NETWORK_FAULTS if any(getattr(fact.scope.network, flag) for fact in evidence.certified))
    if wider := tuple(state(f"unmodelled.{flag}") for flag in proved if not modelled[flag]):
        yield state("not_claimed.wider_proof", faults=wider)
    if rejoins:
        yield state("not_claimed.rejoin")
    yield state("not_claimed.membership")
    if limited := tuple(str(fault) for fault in protocol.faults if fault.up_to):
        yield state("not_claimed.more_faults", faults=limited)
