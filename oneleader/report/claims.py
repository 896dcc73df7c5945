"""State the quotable claims of a report, and the list of what is not claimed.

Each claim states what was proved or checked, for which sizes, under which network and faults, and within which bounds.
"""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from itertools import groupby
from typing import assert_never

from oneleader.modelcheck.evidence.facts import Proved, Refuted, Scope
from oneleader.modelcheck.evidence.scopes import covers
from oneleader.modelcheck.evidence.table import Answer, Table
from oneleader.modelcheck.liveness.models.bounded_response_model import (
    exclude_faults,
    has_stricter_timing,
    list_omitted_causes,
)
from oneleader.modelcheck.liveness.results import BoundedResponseResult, DisturbanceCount, StaysResult
from oneleader.modelcheck.proof.trusted.recovery.claims import ELECTION_CLAIMS
from oneleader.modelcheck.proof.trusted.recovery.schedule import (
    ELECTION_GOALS,
    split_goal,
)
from oneleader.modelcheck.proof.trusted.runtime_models.guarantees import Guarantee
from oneleader.modelcheck.render.labels import name_property
from oneleader.modelcheck.render.outages import format_time, list_slower_goals, select_figures
from oneleader.modelcheck.search.needless_elections import select_deposing, select_handovers, sum_needless_elections
from oneleader.modelcheck.search.outage_figures import count_given_up
from oneleader.modelcheck.search.verdict import (
    Exploration,
    Result,
    collect_full_links,
    collect_needs,
    list_partial_stays,
)
from oneleader.modelcheck.semantics.properties import (
    FAILURE,
    LEADER_HOLDS_QUORUM,
    ONE_LEADER_PER_TOKEN,
    QUORUMS_INTERSECT,
    TOKEN_NEVER_GOES_BACKWARDS,
)
from oneleader.report.applicability import has_stated_faults
from oneleader.report.environment import describe_pace
from oneleader.report.evidence import SOMEBODY_LEADS, UNCOVERED, Evidence
from oneleader.report.guarantees import claim_exclusivity, claim_rejoining, is_exclusivity_deployed
from oneleader.report.model import ClaimStatus, QuotableClaim, Statement, state
from oneleader.report.overview import title_row
from oneleader.report.phrases import (
    NETWORK_FAULTS,
    Sizes,
    describe_bounded_sizes,
    describe_conditions,
    describe_count,
    describe_environment,
    describe_recovery_sizes,
    describe_sizes,
    join_statements,
    name_fault,
    name_leadership,
    quote_names,
)
from oneleader.report.proofs import get_excluded_faults
from oneleader.report.properties import describe_assumed_delay, describe_timely_finding
from oneleader.report.wording import load_wording
from oneleader.spec.analysis.exclusion import PAUSES, find_exclusions, find_standard_exclusion
from oneleader.spec.environment import (
    StateLoss,
    covers_partitions,
    find_state_losses,
)
from oneleader.spec.formatting.show import show, show_duration
from oneleader.spec.linting.writes import WRITES_FOLLOW_TOKENS
from oneleader.spec.protocol import IN_EVERY_STATE, LIVENESS_KINDS, FaultKind, PropertyKind, Protocol

HASH_DIGITS = 12
"""The number of hex digits of the spec's hash that a claim quotes. The report has the full hash."""
STANDARD_VIOLATIONS = (
    ONE_LEADER_PER_TOKEN,
    TOKEN_NEVER_GOES_BACKWARDS,
    LEADER_HOLDS_QUORUM,
    QUORUMS_INTERSECT,
    WRITES_FOLLOW_TOKENS,
    FAILURE,
)


def build_claims(evidence: Evidence, table: Table, version: str) -> tuple[QuotableClaim, ...]:
    """Return the claims. The first is the one to quote, so it states the table's answer."""
    claims = state_results(evidence, version)
    match table.answer:
        case Answer.VIOLATED if not claims or claims[0].standing is not ClaimStatus.REFUTED:
            standing, text = ClaimStatus.REFUTED, state("claim.failed", reason=table.violations[0].reason)
        case Answer.UNKNOWN:
            standing, text = ClaimStatus.UNKNOWN, _describe_open_cells(evidence.protocol, table)
        case Answer.HOLDS if not has_safety_claim(evidence):
            standing, text = ClaimStatus.CHECKED, _describe_passed_checks(evidence)
        case Answer.VIOLATED | Answer.HOLDS:
            return claims
        case _:
            assert_never(table.answer)
    return (stamp_claim(evidence.protocol, standing, text, version), *claims)


def has_safety_claim(evidence: Evidence) -> bool:
    return any((*_describe_proofs(evidence), *_describe_checks(evidence)))


def _describe_open_cells(protocol: Protocol, table: Table) -> Statement:
    cells = [cell for cell in table.cells if cell.is_open]
    if not cells:
        is_uncovered = table.unfinished == (UNCOVERED,)
        return state("claim.uncovered") if is_uncovered else state("claim.unknown", protocol=protocol.name)
    names = list(dict.fromkeys(cell.name for cell in cells))
    properties = tuple(map(title_row, names)) if len(names) <= 3 else (state("count.properties", count=len(names)),)
    sizes = describe_sizes(protocol, list(dict.fromkeys(cell.size for cell in cells)))
    return state("claim.open", properties=properties, sizes=sizes)


def _describe_passed_checks(evidence: Evidence) -> Statement:
    sizes = describe_bounded_sizes(evidence.protocol, evidence.explorations)
    return state("claim.passed", sizes=sizes, protocol=evidence.protocol.name)


def state_results(evidence: Evidence, version: str) -> tuple[QuotableClaim, ...]:
    """Return a claim for each result, each with its own scope, starting with the violations."""
    violations, proofs = list(_describe_violations(evidence)), list(_describe_proofs(evidence))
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
        (ClaimStatus.CHECKED, [] if violations or not (proofs or checks) else list(_describe_deadlines(evidence))),
        (ClaimStatus.UNKNOWN, [] if violations else list(_describe_outages(evidence))),
        (ClaimStatus.UNKNOWN, [] if violations else list(_describe_handovers(evidence))),
        (ClaimStatus.UNKNOWN, [] if violations else list(_describe_needless_elections(evidence))),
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


# Violations ----------------------------------------------------------------------------------------------------------


def list_findings(evidence: Evidence) -> Iterator[Statement]:
    """Yield the violations, and what the runs with realistic timing have found."""
    yield from _describe_violations(evidence)
    for claim in evidence.protocol.properties:
        if finding := describe_timely_finding(evidence, claim):
            yield state("not_claimed.real_timers", name=claim.name, finding=finding)


def _describe_violations(evidence: Evidence) -> Iterator[Statement]:
    for refuted in evidence.refuted:
        scope = refuted.scope
        world = describe_environment(scope.network, scope.faults, timed=evidence.protocol.timed)
        sizes = describe_sizes(evidence.protocol, [scope.sizes])
        violation = _describe_violation(evidence.protocol, refuted)
        if refuted.run is None:
            yield state("claim.violated", sizes=sizes, environment=world, violation=violation)
        else:
            steps = describe_count(len(refuted.run), "step")
            yield state("claim.counterexample", sizes=sizes, environment=world, violation=violation, steps=steps)
    for problem in evidence.failed:
        yield state("claim.node_deviates", problem=problem)
    for verdict in evidence.verdicts:
        coverage = verdict.coverage
        names = sorted(coverage.unwitnessed, key=lambda name: name != SOMEBODY_LEADS)
        failures = [
            state("violation.no_leader") if name == SOMEBODY_LEADS else state("violation.not_reached", name=name)
            for name in names
        ]
        failures += [state("violation.dead_line", line=line) for _, line in coverage.missing]
        if failures:
            yield state("claim.vacuous", check=verdict.check, protocol=evidence.protocol.name, failures=tuple(failures))


def _describe_violation(protocol: Protocol, refuted: Refuted) -> Statement:
    """Describe what can happen when the property is violated."""
    if not refuted.name:
        return state("violation.other", reason=refuted.reason)
    if refuted.name in STANDARD_VIOLATIONS:
        return state(f"violation.{refuted.name}", **name_leadership(protocol))
    if refuted.run is not None and refuted.run.violation is not None and refuted.run.violation.is_stall:
        return state("violation.stall", name=refuted.name)
    declared = next((claim for claim in protocol.properties if claim.name == refuted.name), None)
    if declared is not None and declared.kind in LIVENESS_KINDS:
        return state("violation.liveness", name=refuted.name)
    return state("violation.safety", name=refuted.name)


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


def _describe_deadlines(evidence: Evidence) -> Iterator[Statement]:
    """Yield the worst case of each deadline, from the searches in which it holds without the help of an input."""
    found: dict[tuple[str, str], tuple[Statement, list[tuple[Exploration, BoundedResponseResult]]]] = {}
    searches = evidence.explorations
    for search in searches:
        # The claim names no constants, so it must hold for all of their values.
        siblings = [other for other in searches if replace(other.model, given=search.model.given) == search.model]
        for result in search.liveness:
            if isinstance(result, BoundedResponseResult) and all(
                _meets(other, result.claim.name) for other in siblings
            ):
                faults = tuple(fault for fault in search.model.faults if fault.kind not in result.claim.without)
                assumed_model = exclude_faults(replace(search.model, faults=faults), result.claim)
                world = describe_environment(assumed_model.network, assumed_model.faults, timed=True)
                key = result.claim.name, load_wording().format(world)
                found.setdefault(key, (world, []))[1].append((search, result))
    for (name, _), (world, pairs) in found.items():
        claim = state(
            "claim.deadline" if pairs[0][1].claim.then is None else "claim.response",
            sizes=describe_bounded_sizes(evidence.protocol, [search for search, _ in pairs]),
            environment=world,
            name=name,
            latest=show_duration(max(result.latest or 0 for _, result in pairs)),
            limit=show_duration(pairs[0][1].limit),
        )
        if causes := list_omitted_causes(evidence.protocol):
            assumed = (state("remark.declared_durations"), *describe_assumed_delay(evidence, pairs[0][1].claim))
            claim = state("claim.untimely", claim=claim, assumptions=assumed, causes=causes)
        capacity = min((result.full_link for _, result in pairs if result.full_link), default=0)
        yield state("claim.short_links", claim=claim, capacity=capacity) if capacity else claim


def _meets(search: Exploration, deadline: str) -> bool:
    """Return whether a search shows that a deadline is met without the help of an input."""
    results = (result for result in search.liveness if isinstance(result, BoundedResponseResult))
    is_met = any(result.claim.name == deadline and result.holds and not result.needs for result in results)
    return is_met and deadline in _holding_names(search)  # It is undecided if some constants were skipped.


def _describe_outages(evidence: Evidence) -> Iterator[Statement]:
    for number, figures in enumerate(select_figures(evidence.timely)):
        longest = state("outage.longest", time=format_time(figures.times.longest), runs=figures.runs)
        if figures.timer:
            longest = state("outage.waiting", longest=longest, timer=figures.timer)
        if figures.omits_stalls:
            longest = state("outage.without_stalls", longest=longest)
        if given_up := count_given_up(evidence.timely).get(figures.claim.name):
            longest = state("outage.given_up", longest=longest, runs=given_up)
        if not number:
            for other in list_slower_goals(evidence.timely):
                slower = format_time(other.times.longest)
                longest = state("outage.slower_goal", longest=longest, name=other.claim.name, slower=slower)
        typical = "outage.failover" if figures.failovers else "outage.recovery"
        if figures.node_failover and not number and evidence.has_guarantee(Guarantee.EXCLUSIVE):
            typical, longest = "outage.again", state("outage.see_failover", longest=longest)
        elif figures.node_failover and not number:
            longest = state("outage.node", longest=longest, failover=format_time(figures.node_failover))
        has_pace = evidence.pace.delays or evidence.pace.timers
        yield state(
            "claim.paced_outages" if has_pace else "claim.outages",
            **({"pace": describe_pace(evidence.pace)} if has_pace else {}),
            name=figures.claim.name,
            sizes=describe_sizes(evidence.protocol, [figures.sizes]),
            typical=state(typical, time=format_time(figures.typical)),
            longest=longest,
        )


def _describe_needless_elections(evidence: Evidence) -> Iterator[Statement]:
    for sizes, group in groupby(sum_needless_elections(evidence.timely), lambda item: item.model.sizes):
        counts = tuple(_describe_count(item.count) for item in group)
        yield state("claim.needless_elections", sizes=describe_sizes(evidence.protocol, [sizes]), counts=counts)
    for item in select_deposing(sum_needless_elections(evidence.timely)):
        yield state("claim.needless_election", occasion=_name_occasion(item.count), steps=_join(item.count.example))


def _describe_handovers(evidence: Evidence) -> Iterator[Statement]:
    for model, handover in select_handovers(evidence.timely):
        gap = state("handover.stuck")
        if handover.typical is not None:
            gap = state("handover.slow" if handover.is_slow else "handover.typical", time=format_time(handover.typical))
        if handover.typical is not None and handover.stuck:
            gap = state("handover.sometimes_stuck", gap=gap)
        if handover.example:
            gap = state("handover.example", gap=gap, steps=_join(handover.example))
        sizes, pace = describe_sizes(evidence.protocol, [model.sizes]), describe_pace(evidence.pace)
        yield state("claim.handover", sizes=sizes, pace=pace, input=handover.input, gap=gap)


def _join(steps: Sequence[str]) -> str:
    return " ".join(f"{line[0].upper()}{line[1:]}." for line in steps).removesuffix(".")


def _name_occasion(count: DisturbanceCount) -> Statement:
    return state(f"disturbance.{count.disturbance.value}", **({"input": count.input} if count.input else {}))


def _describe_count(count: DisturbanceCount) -> Statement:
    share = state("disturbance.share", occasion=_name_occasion(count), deposed=count.deposed, runs=count.runs)
    return state("disturbance.given_up", share=share, runs=count.given_up) if count.given_up else share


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
        held = [search for search in evidence.explorations if names <= _holding_names(search)]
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


def _holding_names(exploration: Exploration) -> set[str]:
    """Return the names of the properties that hold in every state within the bounds."""
    return {result.name for result in exploration.properties if result.result is Result.HOLDS}


# What is not claimed -------------------------------------------------------------------------------------------------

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
    if not proofs and any(_holding_names(result) for result in evidence.explorations):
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
        if name in _holding_names(search):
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
        if searches and all(name in _holding_names(search) for search in searches)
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
