"""Name the results of an earlier report that this version has corrected, although it confirms what they say."""

from collections.abc import Iterator

from oneleader.modelcheck.fault_tolerance.excuses import list_excuses
from oneleader.report.earlier.first_leader import NO_LEADER, starts_with_leader
from oneleader.report.earlier.formats import FIRST_FORMAT_WITH_ENVIRONMENT
from oneleader.report.earlier.weaker_results import FULL_LINK
from oneleader.report.evidence import Evidence
from oneleader.report.limits import disclaim_full_links
from oneleader.report.model import Report, Statement
from oneleader.report.wording import load_wording


def list_corrections(stored: Report, computed: Report, found: Evidence) -> Iterator[str]:
    """Yield each correction. `found` has all results, including those outside the scope of the stored report."""
    if stored.format >= FIRST_FORMAT_WITH_ENVIRONMENT:
        return
    limited = [gap.values["name"] for gap in stored.not_claimed if isinstance(gap, Statement) and gap.kind == FULL_LINK]
    for gap in disclaim_full_links(found):
        if gap.kind == FULL_LINK and gap.values["name"] not in limited:
            yield load_wording().format(Statement(kind="correction.full_link", values=gap.values))
    cells = [cell for row in (stored.tolerance.rows if stored.tolerance else ()) for cell in row.cells]
    cells += [cell for row in (stored.compared.rows if stored.compared else ()) for cell in row.figures]
    if NO_LEADER in cells and starts_with_leader(found.protocol):
        crashes = _count_crashes(computed)
        yield f"it overlooks the leader that leads from the start, so its fault tolerance is too low{crashes}"
    if cells:
        for claim in dict.fromkeys(excuse.claim for excuse in list_excuses(found.protocol)):
            yield f"its fault tolerance counts the states in which `{claim}` asks for no leader, so it may be too low"


def _count_crashes(report: Report) -> str:
    wording, tolerance = load_wording(), report.tolerance
    if tolerance:
        for row in tolerance.rows:
            if isinstance(row.title, Statement) and row.title.kind == "tolerance.crashes":
                pairs = zip(row.cells, tolerance.columns, strict=True)
                figures = (f"{wording.format(cell)} for {wording.format(column)}" for cell, column in pairs)
                return f" (crashes tolerated: {', '.join(figures)})"
    return ""
