"""Verify that a report's findings are true, and that its first screen follows from them.

Neither step depends on a sentence or on the layout, so a later release needs no converter to change those.
"""

from collections import Counter
from collections.abc import Iterator

from msgspec.structs import replace

from oneleader.modelcheck.evidence.facts import Size
from oneleader.report.evidence import Evidence
from oneleader.report.model import Finding, Report, Statement
from oneleader.report.opening import add_opening, read_grading, remove_opening


def index_findings(report: Report) -> dict[str, Finding]:
    """Return the findings by their place. Which limit has left a cell open depends on the machine."""
    return {_name_place(finding.name, finding.size): replace(finding, cause=None) for finding in report.findings}


def _name_place(name: str, size: Size) -> str:
    return f"{name}({', '.join('any' if count is None else str(count) for count in size)})"


def list_false_findings(stored: Report, computed: Report) -> Iterator[tuple[str, Finding | None, Finding | None]]:
    """Yield each place at which the two reports have different findings, with both of them."""
    stated = index_findings(stored)
    found = index_findings(computed)
    if len(stated) != len(stored.findings):
        places = Counter(_name_place(finding.name, finding.size) for finding in stored.findings)
        yield from ((f"{place} again", stated[place], None) for place in places if places[place] > 1)
    for place in stated | found:
        if stated.get(place) != found.get(place):
            yield place, stated.get(place), found.get(place)


def derive_opening(stored: Report, computed: Report, evidence: Evidence) -> Report:
    """Return the computed report with the first screen that follows from the stored findings and the stored layout.

    Those findings must be true. If the layout leaves out a property, the computed one stays, and so differs.
    """
    assert stored.overview is not None and computed.overview is not None and computed.overview.layout is not None
    stamp = computed.claims[0].text
    assert isinstance(stamp, Statement)
    report = replace(remove_opening(computed), findings=stored.findings)
    grading = read_grading(report, evidence.protocol, evidence.deployed)
    layout = stored.overview.layout
    is_complete = (
        layout is not None
        and all(layout.rows)
        and sorted(name for row in layout.rows for name in row) == sorted(grading.names)
        and set(layout.quoted) <= set(grading.names)
    )
    chosen = layout if layout is not None and is_complete else computed.overview.layout
    return add_opening(report, grading, chosen, str(stamp.values["version"]))
