"""Tabulate the fault tolerance of small clusters: what their quorums allow, and what is proved or checked for them.

The rows about quorums follow from their definition alone. Whether the remaining nodes can really elect a leader comes
from the analysis of `compare`, and from the proofs and checks.
"""

from collections.abc import Callable, Iterator, Mapping, Sequence
from itertools import combinations

from msgspec.structs import replace

from oneleader.given_values import format_given
from oneleader.modelcheck.analysis.number_bounds import list_inferred_bounds
from oneleader.modelcheck.fault_tolerance.excuses import Excuse
from oneleader.modelcheck.liveness.models.needs import merge_needs
from oneleader.modelcheck.proof.trusted.recovery.schedule import ELECTION_GOALS
from oneleader.modelcheck.proof.trusted.runtime_models.guarantees import Guarantee
from oneleader.modelcheck.semantics.evaluate import Scope, evaluate
from oneleader.modelcheck.semantics.model import Model, Name
from oneleader.modelcheck.semantics.properties import ONE_LEADER_PER_TOKEN, are_quorums_counted, meets_definition
from oneleader.modelcheck.semantics.reference import process_at_first
from oneleader.report.applicability import find_status, is_tested
from oneleader.report.evidence import Evidence
from oneleader.report.model import ClaimStatus, Statement, Text, ToleranceRow, ToleranceSection, state
from oneleader.report.phrases import (
    describe_conditions,
    describe_sizes,
    join_statements,
    name_leadership,
    quote_names,
)
from oneleader.report.subject import Cluster
from oneleader.sizing.compare.number_format import format_crashes
from oneleader.sizing.compare.tolerance import Tolerance
from oneleader.spec.analysis.constants import find_constant_quorum
from oneleader.spec.analysis.founders import assign_founders
from oneleader.spec.analysis.own_quorum import QUORUM
from oneleader.spec.configuration import format_restrictions
from oneleader.spec.immutable import immutable
from oneleader.spec.instance import Caps
from oneleader.spec.protocol import Definition, PropertyKind, Protocol
from oneleader.spec.types import Value, kind_of

MAX_ENUMERATED_NODES = 10
"""The size up to which all sets of nodes are tried, if it matters which nodes are in a quorum."""


@immutable
class _Quorums:
    """What the quorums of one cluster allow.

    Attributes:
        smallest: The size of the smallest quorum.
        spare: The largest number of nodes that can fail, whichever they are, with a quorum remaining.
        splits: The sizes of the sides of each partition that can leave neither side with a quorum.
    """

    smallest: int
    spare: int
    splits: tuple[tuple[int, int], ...]


def build_tolerance_section(
    evidence: Evidence, tolerances: Mapping[Cluster, Tolerance] | None = None, excuses: Sequence[Excuse] = ()
) -> ToleranceSection | None:
    """Return the table for the subject's clusters, or None if the spec has no leader or excludes all of them."""
    subject = evidence.subject
    clusters = subject.list_clusters()
    if (section := tabulate_clusters(evidence, clusters)) is None:
        return None
    rows, remarks = [], []
    if subject.has_constants:
        cells = tuple(" ".join(format_given(cluster.given)) or state("tolerance.any") for cluster in clusters)
        title = state("tolerance.own_constants" if subject.given else "tolerance.example_constants")
        rows.append(ToleranceRow(title=title, cells=cells))
    if tolerances:
        bounds = ", ".join(format_restrictions(evidence.protocol, subject.row))
        rows += _describe_crashes(evidence.protocol, [tolerances.get(cluster) for cluster in clusters], bounds)
        remarks.append(state("tolerance.from_compare"))
        remarks += [state("tolerance.excused", name=name) for name in dict.fromkeys(own.claim for own in excuses)]
        is_searched = any(tolerance.evidence != "proved" for tolerance in tolerances.values())
        if is_searched and (inferred := list_inferred_bounds(evidence.protocol, subject.row)):
            limits = quote_names(f"{bound.variable} <= {bound.limit}" for bound in inferred)
            remarks.append(state("tolerance.arguments", bounds=limits))
        if needs := merge_needs(need for tolerance in tolerances.values() for need in tolerance.needs):
            remarks.append(state("tolerance.needs", conditions=describe_conditions(needs)))
        further = (result for tolerance in tolerances.values() for result in tolerance.further)
        if own := merge_needs(need for result in further for need in result.needs if need not in needs):
            remarks.append(state("tolerance.needs_of_kind", conditions=describe_conditions(own)))
    if subject.actions:
        kind = "tolerance.idle_actions" if subject.idle_actions else "tolerance.actions"
        remarks.append(state(kind, names=quote_names(subject.idle_actions or subject.actions)))
    rows += _qualify_elections(section.rows) if tolerances else section.rows
    return replace(section, rows=tuple(rows), remarks=(*remarks, *section.remarks))


def _qualify_elections(rows: Sequence[ToleranceRow]) -> Iterator[ToleranceRow]:
    """Keep the row about elections only for its proofs. "Not checked" would contradict the evidence for the crashes."""
    unchecked, unproved = state("tolerance.unchecked"), state("tolerance.unproved")
    for row in rows:
        if row.title != state("tolerance.elects"):
            yield row
        elif any(cell != unchecked for cell in row.cells):
            yield replace(row, cells=tuple(unproved if cell == unchecked else cell for cell in row.cells))


def _describe_crashes(protocol: Protocol, columns: Sequence[Tolerance | None], bounds: str) -> Iterator[ToleranceRow]:
    def name_evidence(tolerance: Tolerance) -> Statement:
        if tolerance.evidence == "checked" and bounds:
            return state("evidence.bounded", bounds=bounds)
        return state(f"evidence.{tolerance.evidence}")

    def count_crashes(title: Statement, results: Sequence[Tolerance | None]) -> ToleranceRow:
        unknown = state("tolerance.unknown")
        figures = (unknown if result is None else format_crashes(result.largest, result.is_exact) for result in results)
        return ToleranceRow(title=title, cells=tuple(figures))

    def describe(results: Sequence[Tolerance | None], suffix: str, **values: str) -> Iterator[ToleranceRow]:
        yield count_crashes(state(f"tolerance.crashes{suffix}", **values), results)
        cells = tuple(state("evidence.none") if result is None else name_evidence(result) for result in results)
        yield ToleranceRow(title=state(f"tolerance.evidence{suffix}", **values), cells=cells)
        if (unaided := [result and result.without_inputs() for result in results]) != list(results):
            yield count_crashes(state(f"tolerance.crashes_without_inputs{suffix}", **values), unaided)

    if len(protocol.kinds) > 1:
        for kind in protocol.kinds:
            yield from describe(
                [result and result.restrict(kind.name) for result in columns], "_of_kind", name=kind.name
            )
    yield from describe(columns, "")


def tabulate_clusters(evidence: Evidence, clusters: Sequence[Cluster]) -> ToleranceSection | None:
    """Return the rows that need no further search."""
    protocol = evidence.protocol
    if protocol.leader is None or not clusters:
        return None
    definition = _find_quorum(protocol)
    remarks = [state("tolerance.no_quorum" if definition is None else "tolerance.without_quorum")]
    rows: list[ToleranceRow] = []
    if definition is not None:
        rows += _describe_quorums([_compute_quorums(protocol, definition, cluster) for cluster in clusters])
        remarks += [state("tolerance.own_quorum")] if definition.kind is not None else []
        remarks += [state("tolerance.constants")] if find_constant_quorum(protocol) is not None else []
    rows += _describe_results(evidence, clusters, has_quorums=definition is not None)
    columns = tuple(describe_sizes(protocol, [cluster.sizes]) for cluster in clusters)
    return ToleranceSection(columns=columns, rows=tuple(rows), remarks=tuple(remarks))


# Quorums -------------------------------------------------------------------------------------------------------------


def _find_quorum(protocol: Protocol) -> Definition | None:
    """Return the quorum definition, unless the spec has none or one for each of several process types."""
    definitions = [definition for definition in protocol.definitions if definition.name.partition(":")[0] == QUORUM]
    return definitions[0] if len(definitions) == 1 else None


def _compute_quorums(protocol: Protocol, definition: Definition, cluster: Cluster) -> _Quorums | None:
    """Return None if the quorums depend on unknown constants, the cluster is too large, or it has no quorum."""
    kind, sizes = kind_of(definition.parameters[0].type), cluster.counts
    has_constants = any(variable.given for other in protocol.kinds for variable in other.variables)
    reads_constants = find_constant_quorum(protocol) is not None or (definition.kind is not None and has_constants)
    model = Model(
        assign_founders(protocol, sizes), sizes, Caps({}, {}, 0), protocol.network, (), 0, given=cluster.given
    )
    count = model.size(kind)
    is_counted = definition.kind is None and are_quorums_counted(protocol, kind)
    if (reads_constants and not cluster.given) or (count > MAX_ENUMERATED_NODES and not is_counted):
        return None
    everyone, is_quorum = frozenset(range(count)), _make_quorum_test(model, definition)
    groups = [
        [frozenset(range(size))] if is_counted else [*map(frozenset, combinations(everyone, size))]
        for size in range(count + 1)
    ]
    if not is_quorum(everyone):
        return None
    return _Quorums(
        smallest=next(size for size, sets in enumerate(groups) if any(map(is_quorum, sets))),
        spare=next((down - 1 for down in range(1, count) if not all(map(is_quorum, groups[count - down]))), count - 1),
        splits=tuple(
            (size, count - size)
            for size in range(1, count // 2 + 1)
            if any(not is_quorum(side) and not is_quorum(everyone - side) for side in groups[size])
        ),
    )


def _make_quorum_test(model: Model, definition: Definition) -> Callable[[frozenset[int]], bool]:
    """Return the test for a quorum. If each node has its own definition, all members must initially accept it."""
    kind = definition.kind
    if kind is None:
        return lambda members: meets_definition(model, definition, members)

    def read(name: Name, variable: str) -> Value:
        return process_at_first(model, name).values[model.variable_index[name.kind, variable]]

    def is_accepted(members: frozenset[int]) -> bool:
        bound = {definition.parameters[0].identity: members}
        judges = members if kind == kind_of(definition.parameters[0].type) else range(model.size(kind))
        scopes = [Scope(model, read, Name(kind, number), bound) for number in judges]
        return bool(scopes) and all(evaluate(definition.body, scope) for scope in scopes)

    return is_accepted


def _describe_quorums(columns: Sequence[_Quorums | None]) -> Iterator[ToleranceRow]:
    def describe_splits(quorums: _Quorums) -> Text:
        splits = [state("tolerance.split", one=one, other=other) for one, other in quorums.splits]
        return join_statements("commas", splits) or state("tolerance.none")

    figures: dict[str, Callable[[_Quorums], Text]] = {
        "smallest": lambda quorums: str(quorums.smallest),
        "spare": lambda quorums: str(quorums.spare),
        "splits": describe_splits,
    }
    if any(columns):
        for name, describe in figures.items():
            cells = tuple(state("tolerance.unknown") if quorums is None else describe(quorums) for quorums in columns)
            yield ToleranceRow(title=state(f"tolerance.{name}"), cells=cells)


# Results -------------------------------------------------------------------------------------------------------------


def _describe_results(evidence: Evidence, clusters: Sequence[Cluster], *, has_quorums: bool) -> Iterator[ToleranceRow]:
    protocol = evidence.protocol
    assert protocol.leader is not None

    def describe_cell(cluster: Cluster, names: Sequence[str]) -> Statement:
        statuses = {find_status(evidence, name, cluster) for name in names}
        if statuses == {ClaimStatus.UNKNOWN} and any(is_tested(evidence, name, cluster) for name in names):
            return state("tolerance.tested")
        return _describe_best(statuses)

    def build_row(title: Statement, *names: str) -> ToleranceRow:
        return ToleranceRow(title=title, cells=tuple(describe_cell(cluster, names) for cluster in clusters))

    if any(map(evidence.list_recovery_sizes, ELECTION_GOALS)):
        yield build_row(state("tolerance.elects"), *ELECTION_GOALS)
    elif recovering := [
        claim.name
        for claim in protocol.properties
        if claim.kind is PropertyKind.RECOVERS and claim.quorum_of is not None and not claim.one_is_enough
    ]:
        yield from (build_row(state("tolerance.recovers", name=name), name) for name in recovering)
    elif has_quorums:
        yield build_row(state("tolerance.elects"))
    yield build_row(state("tolerance.safety", **name_leadership(protocol)), ONE_LEADER_PER_TOKEN)
    if evidence.has_guarantee(Guarantee.EXCLUSIVE):
        index = [kind.name for kind in protocol.kinds].index(protocol.leader.kind)
        are_proved = (evidence.has_guarantee_for(Guarantee.EXCLUSIVE, cluster.sizes[index]) for cluster in clusters)
        cells = tuple(_describe_best({ClaimStatus.PROVED} if is_proved else set()) for is_proved in are_proved)
        yield ToleranceRow(title=state("tolerance.exclusive"), cells=cells)


def _describe_best(statuses: set[ClaimStatus]) -> Statement:
    if ClaimStatus.PROVED in statuses:
        return state("tolerance.proved")
    return state("tolerance.checked" if ClaimStatus.CHECKED in statuses else "tolerance.unchecked")
