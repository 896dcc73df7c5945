"""Store the facts of the ledger as a report's findings, which are data and contain none of the checker's sentences."""

from collections.abc import Collection, Iterable, Iterator, Sequence

from oneleader.modelcheck.evidence.facts import Fact, Method, Proved, Searched, Tested
from oneleader.modelcheck.evidence.outcome import Status
from oneleader.modelcheck.evidence.scopes import includes_size
from oneleader.modelcheck.evidence.table import Cell, Mark, Table
from oneleader.modelcheck.liveness.models.bounded_response_model import has_stricter_timing, list_omitted_causes
from oneleader.modelcheck.liveness.results import LeadsToResult
from oneleader.modelcheck.proof.trusted.recovery.schedule import RecoveryProof, split_goal
from oneleader.modelcheck.search.conditions import list_other_stalls
from oneleader.modelcheck.search.verdict import Exploration, collect_full_links, collect_needs, list_partial_stays
from oneleader.modelcheck.semantics.model import Model
from oneleader.report.claims import describe_proof_environment
from oneleader.report.evidence import UNCOVERED, UNFINISHED_CHECK, Evidence
from oneleader.report.limits import disclaim_idle_inputs
from oneleader.report.model import Cause, Finding, Limit, Statement, Text, state
from oneleader.report.phrases import (
    describe_conditions,
    describe_environment,
    describe_founders,
    group_by_bounds,
    name_fault,
    quote_names,
)
from oneleader.report.proofs import get_excluded_faults
from oneleader.report.properties import NO_DEADLINE, describe_timers
from oneleader.spec.protocol import FaultKind, Property, PropertyKind, Protocol


def list_findings(evidence: Evidence, table: Table, *, is_out_of_time: bool = False) -> tuple[Finding, ...]:
    """Return a finding for each cell of the table, and for what keeps its answer open apart from its cells."""
    facts = evidence.ledger.facts
    findings = []
    for cell in (cell for name in table.names for cell in table.get_row(name)):
        own = [fact for fact in facts if fact.name == cell.name and includes_size(fact.scope.sizes, cell.size)]
        findings.append(_state_cell(evidence, cell, own, is_out_of_time))
    for name in dict.fromkeys(UNCOVERED if reason == UNCOVERED else UNFINISHED_CHECK for reason in table.unfinished):
        cause = None if name == UNCOVERED else _find_cause(evidence.explorations, is_out_of_time)
        findings.append(Finding(name=name, size=(), mark=Mark.UNKNOWN, is_open=True, cause=cause))
    return tuple(findings)


def _state_cell(evidence: Evidence, cell: Cell, facts: Sequence[Fact], is_out_of_time: bool) -> Finding:
    claim = next((claim for claim in evidence.protocol.properties if claim.name == cell.name), None)
    if cell.mark is Mark.PROVED:
        return _state_proof(evidence, cell, claim, [fact for fact in facts if isinstance(fact, Proved)])
    if cell.mark in (Mark.CHECKED, Mark.TESTED):
        details = (fact.detail for fact in facts if isinstance(fact, Searched | Tested))
        return _state_searches(evidence, cell, claim, [own for own in details if isinstance(own, Exploration)])
    if cell.mark is Mark.VIOLATED:
        violations = (fact for fact in evidence.ledger.violations if fact.name == cell.name and not fact.is_optional)
        is_vacuous = {fact.method for fact in violations} == {Method.COVERAGE}
        return Finding(name=cell.name, size=cell.size, mark=cell.mark, is_vacuous=is_vacuous)
    searches = [search for search in evidence.explorations if search.model.sizes == cell.size]
    cause = _find_cause(searches, is_out_of_time) if cell.is_open else None
    return Finding(name=cell.name, size=cell.size, mark=cell.mark, is_open=cell.is_open, cause=cause)


def _find_cause(searches: Sequence[Exploration], is_out_of_time: bool) -> Cause:
    statuses = [search.outcome.status for search in searches if search.outcome is not None]
    stops = [result.stopped for search in searches for result in search.liveness]
    if Status.MEMORY in (*statuses, *stops):
        return Cause.MEMORY
    return Cause.TIME if is_out_of_time else Cause.BOUNDS


def _state_proof(evidence: Evidence, cell: Cell, claim: Property | None, proofs: Sequence[Proved]) -> Finding:
    proof = min(proofs, key=lambda own: (bool(own.conditions), None not in own.scope.sizes))
    if proof.method is Method.INDUCTION:
        return Finding(
            name=cell.name,
            size=cell.size,
            mark=cell.mark,
            environment=describe_proof_environment(evidence.protocol, proof),
            conditions=tuple(_state_exclusion(get_excluded_faults(proof))),
        )
    assert claim is not None and isinstance(proof.detail, RecoveryProof)
    conditions: list[Text] = []
    if needs := collect_needs((), evidence.timely).get(cell.name):
        conditions.append(describe_conditions(needs))
    if inputs := split_goal(proof.detail.goal)[1]:
        conditions.append(state("remark.with_inputs", names=quote_names(inputs)))
    caveats = [state(NO_DEADLINE), *describe_timers(evidence, claim)]
    if actions := evidence.list_recovery_actions(proof.detail.goal):
        caveats.append(state("edit.actions", names=quote_names(actions)))
    return Finding(
        name=cell.name,
        size=cell.size,
        mark=cell.mark,
        environment=describe_environment(proof.scope.network, proof.scope.faults, timed=False),
        conditions=tuple(conditions),
        caveats=tuple(caveats),
    )


def _state_searches(evidence: Evidence, cell: Cell, claim: Property | None, searches: Sequence[Exploration]) -> Finding:
    """State the searches with the most faults, and the conditions of all of them."""
    if not searches:  # Only the runs with realistic timing have tested it.
        needs = collect_needs((), evidence.timely).get(cell.name)
        tested = (describe_conditions(needs),) if needs else ()
        return Finding(name=cell.name, size=cell.size, mark=cell.mark, is_open=cell.is_open, conditions=tested)
    protocol = evidence.protocol
    excluded = frozenset() if claim is None else claim.without

    def list_faults(search: Exploration) -> tuple[object, ...]:
        return *search.model.network.faults, *(fault for fault in search.model.faults if fault.kind not in excluded)

    hardest = max(searches, key=lambda search: len(list_faults(search)))
    alike = [search for search in searches if list_faults(search) == list_faults(hardest)]
    model = hardest.model
    conditions = [*_state_exclusion(excluded), *_list_conditions(cell.name, searches)]
    conditions += _state_omissions(protocol, model, searches, excluded)
    faults = [fault for fault in model.faults if fault.kind not in excluded]
    # A time bound brings its own network, and a goal needs only one run.
    has_environment = claim is None or (claim.within is None and claim.kind is not PropertyKind.REACHABLE)
    limits = (
        Limit(founders="" if founders is None else describe_founders(founders), bounds=bounds)
        for founders, bounds in group_by_bounds(alike)
    )
    return Finding(
        name=cell.name,
        size=cell.size,
        mark=cell.mark,
        is_open=cell.is_open,
        limits=tuple(limits),
        environment=describe_environment(model.network, faults, timed=protocol.timed) if has_environment else "",
        conditions=tuple(conditions),
        caveats=() if claim is None else tuple(_list_caveats(evidence, claim, searches)),
    )


def _state_omissions(
    protocol: Protocol, hardest: Model, searches: Sequence[Exploration], excluded: Collection[FaultKind]
) -> Iterator[Statement]:
    """Name the faults that the `hardest` model lacks, although the spec states a property with them."""

    def list_omitted(model: Model) -> set[str]:
        faults = (fault for fault in protocol.faults if fault not in model.faults and fault.kind not in excluded)
        return {fault.kind.value for fault in faults} | (set(protocol.network.faults) - set(model.network.faults))

    never = list_omitted(hardest).intersection(*(list_omitted(search.model) for search in searches))
    if never:
        yield state("remark.checked_without", faults=tuple(sorted(never)))
    if others := list_omitted(hardest) - never:
        yield state("condition.separately", faults=tuple(sorted(others)))


def _state_exclusion(excluded: Iterable[FaultKind]) -> Iterator[Statement]:
    if faults := tuple(name_fault(kind) for kind in FaultKind if kind in excluded):
        yield state("condition.without", faults=faults)


def _list_conditions(name: str, searches: Sequence[Exploration]) -> Iterator[Text]:
    """Yield what `collect_conditions` puts into words."""
    if needs := collect_needs(searches).get(name):
        yield describe_conditions(needs)
    if name in list_partial_stays(searches):
        yield state("condition.no_earlier_input")
    if name in list_other_stalls(searches):
        yield state("condition.stalls")
    capacities = collect_full_links(searches)
    if capacity := min(filter(None, (capacities.get(name), capacities.get(None))), default=0):
        yield state("condition.short_links", capacity=capacity)


def _list_caveats(evidence: Evidence, claim: Property, searches: Sequence[Exploration]) -> Iterator[Statement]:
    yield from describe_timers(evidence, claim)
    results = (result for search in searches for result in search.liveness if result.claim.name == claim.name)
    result = next(results, None)
    if isinstance(result, LeadsToResult) and str(result.fairness):
        yield state("remark.fairness", declared=str(result.fairness), described=result.fairness.describe())
    if has_stricter_timing(claim) and (causes := list_omitted_causes(evidence.protocol)):
        yield state("edit.untimely", causes=causes)
    for gap in disclaim_idle_inputs(evidence):
        if gap.values["name"] == claim.name:
            yield state("edit.idle_inputs", inputs=gap.values["inputs"])
