"""Give a report its first screen, which is derived from its findings."""

from msgspec.structs import replace

from oneleader.modelcheck.evidence.table import Answer
from oneleader.report.deployed_sizes import DeployedSizes
from oneleader.report.edit import find_changed_properties, list_added_properties
from oneleader.report.grading import Grading
from oneleader.report.model import Layout, Report
from oneleader.report.overview import build_overview
from oneleader.report.quotation import quote_findings
from oneleader.spec.protocol import Protocol


def read_grading(report: Report, protocol: Protocol, deployed: DeployedSizes) -> Grading:
    changes = report.changes
    added = frozenset(claim.name for claim in list_added_properties(protocol, changes))
    causes = {} if changes is None else find_changed_properties(protocol, changes)
    # A description means the quorum and the leader of its spec, but any other definition is part of the formula.
    edited = frozenset(name for name in causes if set(causes[name]) - {"quorum", "leader"})
    return Grading(protocol, report.findings, deployed, added, edited)


def add_opening(report: Report, grading: Grading, layout: Layout, version: str) -> Report:
    """Add the overview to a report that has none. Unless a violation comes first, add the claim to quote too."""
    quoted = () if grading.answer is Answer.VIOLATED else (quote_findings(grading, layout.quoted, version),)
    return replace(report, claims=(*quoted, *report.claims), overview=build_overview(grading, layout))


def remove_opening(report: Report) -> Report:
    is_violated = report.overview is not None and report.overview.answer == Answer.VIOLATED.value
    return replace(report, claims=report.claims if is_violated else report.claims[1:], overview=None)
