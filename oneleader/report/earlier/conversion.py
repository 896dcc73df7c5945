"""Convert a computed report to the format and the statements of a stored one, so that the two can be compared.

These converters are frozen. From format 10 on, a report is verified through its findings, and needs none.
"""

from msgspec.structs import replace

from oneleader.report.changes import build_changes_section
from oneleader.report.deployment import build_deployment_section, disclaim_settings
from oneleader.report.earlier.first_start import SOME_STATE, restore_first_start
from oneleader.report.earlier.format_1 import convert_quotations
from oneleader.report.earlier.format_4 import convert_to_format_4
from oneleader.report.earlier.format_7 import convert_to_format_7
from oneleader.report.earlier.format_9 import convert_to_format_9
from oneleader.report.earlier.formats import (
    FIRST_FORMAT_WITH_DESIGN,
    FIRST_FORMAT_WITH_EDIT,
    FIRST_FORMAT_WITH_ENVIRONMENT,
    FIRST_FORMAT_WITH_LOSSES,
    FIRST_FORMAT_WITH_SUBJECT,
    FIRST_FORMAT_WITH_TABLE,
    FIRST_FORMAT_WITH_WORDING,
)
from oneleader.report.earlier.statements import restore_statements
from oneleader.report.earlier.wordings import restrict_to_wording
from oneleader.report.evidence import Evidence
from oneleader.report.guarantees import list_lease_terms
from oneleader.report.model import Report, get_kind
from oneleader.report.scenario import build_scenario_section
from oneleader.report.wording import Wording
from oneleader.spec.protocol import Protocol


def convert_content(report: Report, evidence: Evidence, report_format: int, wording: Wording) -> Report:
    """Return the report with the sections and the statements of a format. It was computed from `evidence`."""
    report = convert_to_format_9(report, evidence)
    if report_format < FIRST_FORMAT_WITH_ENVIRONMENT:
        report = replace(report, lease_terms=tuple(list_lease_terms(evidence)))
    if report_format < FIRST_FORMAT_WITH_TABLE:
        report = convert_to_format_7(report, evidence)
    report = restore_statements(report, evidence.protocol, wording)
    if report_format < FIRST_FORMAT_WITH_EDIT:
        report = _convert_to_format_6(report, evidence)
    if report_format < FIRST_FORMAT_WITH_LOSSES:
        deployment = build_deployment_section(evidence, holds=report.standing.holds)
        report = replace(report, losses=(), deployment=deployment)
    if SOME_STATE not in wording.phrases:
        has_command = report_format >= FIRST_FORMAT_WITH_EDIT
        assumptions, deployment = restore_first_start(report.assumptions, report.deployment, has_command=has_command)
        report = replace(report, assumptions=assumptions, deployment=deployment)
    if report_format < FIRST_FORMAT_WITH_SUBJECT:
        report = convert_to_format_4(report, evidence)
    if report_format < FIRST_FORMAT_WITH_DESIGN:
        report = replace(report, scenario=None, tolerance=None)
    others = (gap for gap in report.not_claimed if get_kind(gap) != "not_claimed.deployment")
    return replace(report, not_claimed=(*disclaim_settings(report.deployment), *others))


def convert_words(report: Report, protocol: Protocol, report_format: int, wording: Wording) -> Report:
    """Return the report with only what a trusted wording can say, and in its words if the format stores those."""
    report = restrict_to_wording(convert_quotations(report, protocol) if report_format == 1 else report, wording)
    return wording.apply(report) if report_format < FIRST_FORMAT_WITH_WORDING else report


def _convert_to_format_6(report: Report, evidence: Evidence) -> Report:
    changes = report.changes
    commands = (replace(fact, text=str(fact.text).replace(" --clauses CLAUSES", "")) for fact in report.again)
    return replace(
        report,
        edit=None,
        again=tuple(commands),
        changes=changes and build_changes_section(changes.baseline, report.spec.text, has_comments=False),
        scenario=report.scenario and build_scenario_section(evidence.subject, None),
    )
