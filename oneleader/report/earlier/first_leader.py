"""Accept `no leader` in a report of a release that overlooked a leader who leads from the start.

That figure promises less than any number of crashes.
"""

from msgspec.structs import replace

from oneleader.modelcheck.fault_tolerance.models import build_scenario_model
from oneleader.modelcheck.semantics.reference import take_initial_step
from oneleader.report.earlier.weaker_results import SEARCHED_ROWS
from oneleader.report.model import ToleranceSection, get_kind
from oneleader.sizing.compare.number_format import format_crashes
from oneleader.spec.protocol import Protocol

NO_LEADER = format_crashes(None, is_exact=True)


def overlook_first_leader(stored: ToleranceSection, computed: ToleranceSection, protocol: Protocol) -> ToleranceSection:
    """Return the computed table with each stored `no leader`, if the spec starts with a leader."""
    is_alike = [len(row.cells) for row in stored.rows] == [len(row.cells) for row in computed.rows]
    if not is_alike or not any(NO_LEADER in row.cells for row in stored.rows) or not starts_with_leader(protocol):
        return computed
    rows = (
        replace(new, cells=tuple(a if a == NO_LEADER else b for a, b in zip(old.cells, new.cells, strict=True)))
        if get_kind(new.title) in SEARCHED_ROWS
        else new
        for old, new in zip(stored.rows, computed.rows, strict=True)
    )
    return replace(computed, rows=tuple(rows))


def starts_with_leader(protocol: Protocol) -> bool:
    if not protocol.checks:
        return False
    row = protocol.checks[0].rows[0]
    start = take_initial_step(build_scenario_model(protocol, row, row.sizes[0], ())).state
    return start is not None and bool(start.led)
