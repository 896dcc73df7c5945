"""Fill the table of properties against sizes with the results of a comparison."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from oneleader.modelcheck.evidence.table import Answer, Cell, Mark, Table, join_cases, merge_tables
from oneleader.modelcheck.fault_tolerance.scenarios import Answer as Survival
from oneleader.modelcheck.liveness.models.needs import describe_needs
from oneleader.modelcheck.semantics.properties import FAILURE, property_names
from oneleader.sizing.compare.columns import Column, list_columns
from oneleader.sizing.compare.result import PROVED, Comparison, SizeResult
from oneleader.spec.protocol import LIVENESS_KINDS, PropertyKind, Protocol

ELECTIONS = "fault_tolerance"
"""The row for the claim that a leader can be elected after each failure that counts as tolerated."""
TIMEOUTS_PER_TRIAL = 4
"""A trial that has lasted for fewer of the longest timeouts may only be slow."""
EVIDENCE_MARKS = {"proved": Mark.PROVED, "checked": Mark.CHECKED, "tested": Mark.TESTED, "none": Mark.UNKNOWN}


def tabulate_comparison(comparison: Comparison) -> Table:
    """Return the table. It requires safety within some bounds, and a test of the fault tolerance, for each size."""
    protocol, sizes = comparison.protocol, comparison.all_sizes
    checked = (cell for size in sizes for cell in _list_properties(protocol, size, comparison.assumptions.within))
    elections = (_judge_elections(comparison, column) for column in list_columns(comparison))
    failed = Table(protocol, comparison.failed_check)
    return merge_tables(join_cases(protocol, checked), join_cases(protocol, elections), failed)


def _list_properties(protocol: Protocol, size: SizeResult, bounds: str) -> Iterator[Cell]:
    check = size.explored
    if check.answer is Answer.VIOLATED:
        yield Cell(check.violated or FAILURE, size.sizes, Mark.VIOLATED, reason=check.reason)
    kinds = {claim.name: claim.kind for claim in protocol.properties}
    excluded = {
        claim.name: f"without {' or '.join(sorted(kind.value for kind in claim.without))}"
        for claim in protocol.properties
        if claim.without
    }
    for name in (name for name in property_names(protocol) if kinds.get(name) is not PropertyKind.REACHABLE):
        conditions = tuple(filter(None, [excluded.get(name), describe_needs(size.needs.get(name, ()))]))
        if kinds.get(name) not in LIVENESS_KINDS:
            yield replace(_judge_safety(name, size, bounds), conditions=conditions)
        elif name in size.proof.recovers:
            yield Cell(name, size.sizes, Mark.PROVED, conditions)
        elif check.answer is Answer.HOLDS:
            yield Cell(name, size.sizes, Mark.TESTED if name in check.tested else Mark.CHECKED, conditions, (bounds,))


def _judge_safety(name: str, size: SizeResult, bounds: str) -> Cell:
    scope = size.explored.safety
    if size.proof.status == PROVED:
        return Cell(name, size.sizes, Mark.PROVED)
    if not size.has_safety_answer or (scope is None and size.explored.answer is Answer.VIOLATED):
        return Cell(name, size.sizes, Mark.UNKNOWN, reason=size.explored.reason, required=Mark.CHECKED)
    return Cell(name, size.sizes, Mark.CHECKED, bounds=((scope and scope.lower_bounds) or bounds,))


def _judge_elections(comparison: Comparison, column: Column) -> Cell:
    size, tolerance = column.size, column.size.tolerance
    if all(own.tolerance.crashes[0].answer is Survival.DOES_NOT for own in comparison.all_sizes):
        return Cell(
            ELECTIONS, size.sizes, Mark.VIOLATED, reason="no size can always elect a leader, even without failures"
        )
    if column.has_failed_trials and (column.unaided or column).tolerated:
        elections, reason = column.elections, "some simulated elections found no leader"
        if elections is not None and elections.limit >= TIMEOUTS_PER_TRIAL * _find_longest_timeout(comparison):
            return Cell(ELECTIONS, size.sizes, Mark.VIOLATED, reason=reason)
        return Cell(ELECTIONS, size.sizes, Mark.UNKNOWN, reason=reason, required=Mark.TESTED)
    if tolerance.unknown:
        return Cell(ELECTIONS, size.sizes, Mark.UNKNOWN, reason=tolerance.unknown[0].reason, required=Mark.TESTED)
    conditions = tuple(filter(None, [describe_needs(tolerance.needs)]))
    return Cell(ELECTIONS, size.sizes, EVIDENCE_MARKS[tolerance.evidence], conditions)


def _find_longest_timeout(comparison: Comparison) -> float:
    """Return the longest duration of any timer in the trials, in seconds."""
    declared = {timer.name: timer.high / 1000 for kind in comparison.protocol.kinds for timer in kind.timers}
    chosen = {name: high for name, (_, high) in comparison.assumptions.timers.items()}
    return max((declared | chosen).values(), default=0.0)
