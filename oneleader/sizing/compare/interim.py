"""Describe what the record of a comparison says about one size."""

from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.liveness.models.needs import describe_needs
from oneleader.modelcheck.semantics.initial_states import describe_cluster
from oneleader.sizing.compare.check_results import SafetyScope, find_answer, find_safety
from oneleader.sizing.compare.evidence import describe_scope
from oneleader.sizing.compare.number_format import format_crashes
from oneleader.sizing.compare.quorums import compute_quorum
from oneleader.sizing.compare.record import Cells, Record
from oneleader.sizing.compare.result import PROVED

UNDECIDED = "not decided yet"
VIOLATED = "a property is violated"


def describe_size(record: Record, cells: Cells) -> str:
    """Return a line about the quorum, the fault tolerance and the safety of a size, as far as they are known."""
    tolerance, safety = describe_tolerance(record, cells), describe_safety(record, cells)
    cluster = describe_cluster(record.request.protocol, cells.sizes)
    quorum = compute_quorum(record.build_model(cells.nodes))
    known = [f"quorum: {quorum.smallest}"] if quorum is not None and quorum.smallest else []
    if not tolerance == safety == UNDECIDED:
        known += f"failures tolerated: {tolerance}", f"safety: {safety}"
    return f"{cluster}: {'; '.join(known)}" if known else ""


def has_violation(line: str) -> bool:
    """Return whether a result of `describe_size` reports a violation."""
    return line.endswith(VIOLATED)


def describe_tolerance(record: Record, cells: Cells) -> str:
    if cells.tolerance is None:
        return UNDECIDED
    tolerance = cells.tolerance.tolerance
    evidence = "" if tolerance.largest is None else f" ({tolerance.evidence})"
    crashes = format_crashes(tolerance.largest, tolerance.is_exact)
    if len(kinds := record.request.protocol.kinds) > 1:
        crashes = ", ".join(f"{format_crashes(*tolerance.largest_of(kind.name))} of type {kind.name}" for kind in kinds)
    crashes += evidence
    crashes += f", {describe_needs(tolerance.needs)}" if tolerance.needs else ""
    if (unaided := tolerance.without_inputs()) != tolerance:
        crashes += f"; without inputs: {format_crashes(unaided.largest, unaided.is_exact)}"
    return crashes


def describe_safety(record: Record, cells: Cells) -> str:
    safety = find_safety(cells.best_check)
    if record.list_violations(cells):
        return VIOLATED
    if record.is_proved(cells):
        return PROVED
    if safety is not None and safety != SafetyScope():
        return describe_scope(safety, record.request.assumptions.within)
    if safety is not None or find_answer(cells.best_check) is Answer.HOLDS:
        return Answer.HOLDS.value
    return UNDECIDED if cells.checked is None else Answer.UNKNOWN.value
