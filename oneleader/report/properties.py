"""Describe the result of each property, which is its weakest mark among the deployed sizes."""

from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from typing import NamedTuple, assert_never

from oneleader.modelcheck.evidence.facts import Refuted
from oneleader.modelcheck.evidence.table import Mark, Table
from oneleader.modelcheck.liveness.models.bounded_response_model import has_stricter_timing
from oneleader.modelcheck.liveness.results import LeadsToResult
from oneleader.modelcheck.proof.trusted.recovery.schedule import split_goal
from oneleader.modelcheck.search.verdict import STANDARD, Exploration, PropertyResult, Result, collect_needs
from oneleader.modelcheck.semantics.properties import FAILURE
from oneleader.report.environment import describe_pace
from oneleader.report.evidence import SOMEBODY_LEADS, STANDARD_NAMES, Evidence
from oneleader.report.model import PropertyRow, Statement, Text, state
from oneleader.report.phrases import (
    Sizes,
    describe_bounded_sizes,
    describe_conditions,
    describe_count,
    describe_recovery_sizes,
    describe_sizes,
    join_statements,
    quote_names,
)
from oneleader.spec.formatting.show import show
from oneleader.spec.protocol import LIVENESS_KINDS, Property, PropertyKind, Protocol

PROVED = "proved"
NEEDS_INPUTS = "remark.needs_inputs"
PROVED_FOR = "remark.proved_for"
NO_DEADLINE = "remark.no_deadline"
TESTED_REMARK = "remark.tested"
SAFETY, LIVENESS, SANITY = "safety", "liveness", "sanity"
LIVENESS_KIND_NAMES = frozenset(kind.value for kind in LIVENESS_KINDS)
REACHABLE = PropertyKind.REACHABLE.value
INVARIANT = PropertyKind.INVARIANT.value


class PropertyVerdict(NamedTuple):
    """A property's result, and the sizes to which it applies."""

    result: str
    sizes: Text = ""
    remarks: tuple[Statement, ...] = ()


def list_property_results(evidence: Evidence, table: Table) -> tuple[PropertyRow, ...]:
    return build_rows(evidence, lambda name: _describe_mark(evidence, table, name))


def build_rows(evidence: Evidence, describe: Callable[[str], PropertyVerdict]) -> tuple[PropertyRow, ...]:
    """Return the results of the standard properties, followed by the spec's own in source order."""
    declared = {claim.name: claim for claim in evidence.protocol.properties}
    known = {
        *(result.name for item in evidence.explorations for result in item.properties),
        *(fact.name for fact in evidence.certified),
        *(item.name for item in evidence.refuted if item.name),
    }
    standard = [name for name in STANDARD_NAMES if name in known and name not in declared]
    standard.sort(key=lambda name: name == FAILURE)  # the runtime error check comes last
    return tuple(_build_result(evidence, name, declared.get(name), describe(name)) for name in (*standard, *declared))


def group_properties(properties: Iterable[PropertyRow]) -> dict[str, list[PropertyRow]]:
    """Group properties into safety, liveness and sanity checks. Empty groups are omitted."""
    groups: dict[str, list[PropertyRow]] = {SAFETY: [], LIVENESS: [], SANITY: []}
    for result in properties:
        if result.kind == STANDARD:
            group = SANITY if result.name in (FAILURE, SOMEBODY_LEADS) else SAFETY
        else:
            if result.kind in LIVENESS_KIND_NAMES:
                group = LIVENESS
            elif result.kind == REACHABLE:
                group = SANITY
            else:
                group = SAFETY
        groups[group].append(result)
    return {group: members for group, members in groups.items() if members}


def _build_result(evidence: Evidence, name: str, declared: Property | None, verdict: PropertyVerdict) -> PropertyRow:
    answer, where, remarks = verdict.result, verdict.sizes, list(verdict.remarks)
    if declared is not None and declared.without:
        remarks.insert(0, state("remark.stated_without", faults=tuple(sorted(kind.value for kind in declared.without))))
    if declared is not None and answer in (PROVED, Result.HOLDS.value, Result.TESTED.value):
        remarks += describe_timers(evidence, declared)
    return PropertyRow(
        name=name,
        kind=declared.kind.value if declared is not None else STANDARD,
        formula=state(f"standard.{name}") if declared is None else format_formula(declared),
        called="" if declared is None else declared.description,
        answer=answer,
        where=where,
        remark=join_statements("semicolons", remarks),
    )


def describe_timers(evidence: Evidence, claim: Property) -> Iterator[Statement]:
    """Yield what a recovery assumes about timers, and what the timely runs have found."""
    is_timed = claim.kind is PropertyKind.RECOVERS or (claim.then is not None and claim.within is not None)
    if is_timed and any(kind.timers for kind in evidence.protocol.kinds):
        timing = evidence.protocol.timing
        if claim.within is not None and timing is None:
            yield state("remark.tested_deadline")
        if claim.within is not None or (timing is not None and not timing.free):
            yield state("remark.declared_durations")
        else:
            yield state("remark.any_timeout" if timing is None else "remark.free_timeout")
    yield from describe_assumed_delay(evidence, claim)
    if finding := describe_timely_finding(evidence, claim):
        yield state("remark.real_timers", finding=finding)


def describe_assumed_delay(evidence: Evidence, claim: Property) -> Iterator[Statement]:
    """Yield the message delay with which a property is checked, if the spec itself allows any delay."""
    protocol = evidence.protocol
    if not has_stricter_timing(claim) or not protocol.messages:
        return
    if protocol.timing is not None and protocol.timing.delay is None:
        yield state("remark.no_delay")
    elif protocol.timing is None and claim.kind is not PropertyKind.STAYS:
        pace = evidence.pace
        yield (
            state("remark.pace", pace=describe_pace(pace))
            if pace.delays or pace.timers
            else state("remark.short_delay")
        )


def describe_timely_finding(evidence: Evidence, claim: Property) -> Statement | None:
    """State the condition on timers or the stall of a property, if it has one."""
    results = [result for result in evidence.timely if result.claim.name == claim.name]
    if needs := collect_needs((), results).get(claim.name):
        return state("timely.condition", conditions=describe_conditions(needs))
    if stalls := [result.model.sizes for result in results if result.is_stall]:
        return state("timely.failure", sizes=describe_sizes(evidence.protocol, stalls))
    return None


def format_formula(declared: Property) -> str:
    """Format a property as the spec states it. Its description is not used, because that could say anything."""
    formula = show(declared.expression)
    survivors = f" with one {declared.quorum_of}" if declared.one_is_enough else " with a quorum"
    quorum = survivors if declared.quorum_of is not None else ""
    within = f" within {declared.within} ms" if declared.within is not None else ""
    match declared.kind:
        case PropertyKind.SAFETY | PropertyKind.INVARIANT | PropertyKind.STEP:
            return formula
        case PropertyKind.REACHABLE:
            return f"reachable: {formula}"
        case PropertyKind.RECOVERS:
            inputs = ", ".join(f"input {name}" for name in sorted(declared.without_inputs))
            return f"recovers{quorum}{within}{inputs and ' without '}{inputs}: {formula}"
        case PropertyKind.LEADS_TO:
            response = formula if declared.then is None else f"{formula} ~> {show(declared.then)}"
            return f"without faults,{within}: {response}" if within else response
        case PropertyKind.STAYS:
            return f"stays{quorum}{within}: {formula}"
        case _:
            assert_never(declared.kind)


def _describe_mark(evidence: Evidence, table: Table, name: str) -> PropertyVerdict:
    """Return a property's mark with the sizes that have it, and remark on the sizes that have another."""
    protocol = evidence.protocol
    mark = evidence.deployed.grade(table, name)
    others = _remark_on_other_sizes(evidence, table, name)
    is_goal = name == SOMEBODY_LEADS or any(c.name == name and c.kind.value == REACHABLE for c in protocol.properties)
    sizes = [cell.size for cell in table.get_row(name) if cell.mark is mark]
    weakest = describe_sizes(protocol, [size for size in sizes if None not in size] or sizes) if sizes else ""
    proved = describe_proof(evidence, name) or _describe_aided_proof(evidence, name)
    better = () if proved is None else (state(PROVED_FOR, sizes=proved.sizes), *proved.remarks)
    match mark:
        case Mark.VIOLATED:
            result = Result.NOT_WITNESSED if is_goal else Result.VIOLATED
            return describe_refutation(evidence, name) or PropertyVerdict(result.value, weakest)
        case Mark.PROVED:
            assert proved is not None
            checked = _remark_on_checked_sizes(evidence, table, name)
            if checked and (needs := collect_needs(evidence.explorations).get(name)):
                checked += (state(NEEDS_INPUTS, conditions=describe_conditions(needs)),)
            return proved._replace(remarks=(*proved.remarks, *checked, *others))
        case Mark.CHECKED | Mark.TESTED:
            result = Result.TESTED if mark is Mark.TESTED else Result.WITNESSED if is_goal else Result.HOLDS
            found = describe_searches(evidence, name, result, sizes) or PropertyVerdict(result.value, weakest)
            checked = _remark_on_checked_sizes(evidence, table, name) if mark is Mark.TESTED else ()
            return found._replace(remarks=(*better, *checked, *found.remarks, *others))
        case Mark.UNKNOWN | None:
            return PropertyVerdict(
                Result.UNDECIDED.value, weakest, (*better, *_remark_on_checked_sizes(evidence, table, name))
            )
        case _:
            assert_never(mark)


def _remark_on_other_sizes(evidence: Evidence, table: Table, name: str) -> tuple[Statement, ...]:
    """Name the sizes that are not deployed, and have less evidence than a search and than the deployed ones."""
    grade = evidence.deployed.grade(table, name)
    remarks = []
    for mark, kind in ((Mark.TESTED, TESTED_REMARK), (Mark.UNKNOWN, "remark.undecided")):
        sizes = [cell.size for cell in table.get_row(name) if cell.mark is mark]
        if sizes and grade is not None and mark.rank < grade.rank:
            remarks.append(state(kind, sizes=describe_sizes(evidence.protocol, sizes)))
    return tuple(remarks)


def _remark_on_checked_sizes(evidence: Evidence, table: Table, name: str) -> tuple[Statement, ...]:
    sizes = [cell.size for cell in table.get_row(name) if cell.mark is not Mark.PROVED]
    found = describe_searches(evidence, name, Result.HOLDS, sizes)
    return () if found is None else (state("remark.holds_for", sizes=found.sizes),)


def describe_refutation(evidence: Evidence, name: str) -> PropertyVerdict | None:
    refuted = next((item for item in evidence.refuted if item.name == name), None)
    if refuted is None:
        return None
    return PropertyVerdict(Result.VIOLATED.value, _describe_violation_scope(evidence.protocol, refuted))


def describe_proof(evidence: Evidence, name: str) -> PropertyVerdict | None:
    if sizes := evidence.list_proved_sizes(name):
        return PropertyVerdict(PROVED, describe_sizes(evidence.protocol, sizes))
    if counts := evidence.list_recovery_sizes(name):
        return PropertyVerdict(PROVED, describe_recovery_sizes(evidence.protocol, counts), (state(NO_DEADLINE),))
    return None


def _describe_aided_proof(evidence: Evidence, name: str) -> PropertyVerdict | None:
    """Describe the proof of a recovery in which the application calls inputs."""
    for proof in evidence.recovery:
        goal, inputs = split_goal(proof.goal)
        if goal == name and (found := describe_proof(evidence, proof.goal)):
            return found._replace(remarks=(*found.remarks, state("remark.with_inputs", names=quote_names(inputs))))
    return None


def describe_searches(
    evidence: Evidence, name: str, result: Result, sizes: Collection[Sizes] | None = None
) -> PropertyVerdict | None:
    """Describe the searches that have a result for a property, with any size or with one of `sizes`."""
    searches = (search for search in evidence.explorations if sizes is None or search.model.sizes in sizes)
    results = [(search, outcome) for search in searches for outcome in search.properties if outcome.name == name]
    matching = [search for search, outcome in results if outcome.result is result]
    if not matching:
        return None
    # A witness stays valid whatever the other searches found, so it needs no caveats.
    is_example = result is Result.WITNESSED
    remarks = () if is_example else tuple(_list_caveats(evidence.protocol, name, matching, results))
    scope = describe_bounded_sizes(evidence.protocol, matching, "count.in_parentheses", is_example=is_example)
    return PropertyVerdict(result.value, scope, remarks)


def _describe_violation_scope(protocol: Protocol, refuted: Refuted) -> Text:
    sizes = describe_sizes(protocol, [refuted.scope.sizes])
    if refuted.run is None:
        return sizes
    return state("remark.after_steps", sizes=sizes, steps=describe_count(len(refuted.run), "step"))


def _list_caveats(
    protocol: Protocol,
    name: str,
    matching: Sequence[Exploration],
    results: Sequence[tuple[Exploration, PropertyResult]],
) -> Iterator[Statement]:
    undecided = [search.model.sizes for search, result in results if result.result is Result.UNDECIDED]
    if undecided:
        yield state("remark.undecided", sizes=describe_sizes(protocol, undecided))
    tested = [search for search, result in results if result.result is Result.TESTED]
    if tested:
        yield state(TESTED_REMARK, sizes=describe_sizes(protocol, [search.model.sizes for search in tested]))
    omitted = {fault.kind.value for search in matching for fault in protocol.faults if fault not in search.model.faults}
    omitted |= {
        name for search in matching for name in protocol.network.faults if name not in search.model.network.faults
    }
    stated = {word for _, result in results for word in result.without}
    if omitted - stated:
        yield state("remark.checked_without", faults=tuple(sorted(omitted - stated)))
    needs = collect_needs([*matching, *tested]).get(name, ())
    if any(need.inputs for need in needs):
        yield state(NEEDS_INPUTS, conditions=describe_conditions(needs))
    liveness = next((result for search in matching for result in search.liveness if result.claim.name == name), None)
    if isinstance(liveness, LeadsToResult) and str(liveness.fairness):
        yield state("remark.fairness", declared=str(liveness.fairness), described=liveness.fairness.describe())
