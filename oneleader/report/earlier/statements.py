"""Restore the less specific statements of the releases up to 0.8.0, so that their reports can be verified."""

from msgspec.structs import replace

from oneleader.report.edit import REDEFINED, REWRITTEN, find_changed_properties
from oneleader.report.limits import STATED_EXCLUSIVITY, disclaim_unstated_exclusivity
from oneleader.report.model import Report, get_kind, state
from oneleader.report.phrases import quote_names
from oneleader.report.wording import Wording
from oneleader.spec.protocol import Protocol


def restore_statements(report: Report, protocol: Protocol, wording: Wording) -> Report:
    """Replace each statement for which `wording` has no phrase by the one that it has superseded."""
    if STATED_EXCLUSIVITY not in wording.phrases:
        gaps = (
            disclaim_unstated_exclusivity(protocol) if get_kind(gap) == STATED_EXCLUSIVITY else gap
            for gap in report.not_claimed
        )
        report = replace(report, not_claimed=tuple(gaps))
    if REWRITTEN not in wording.phrases and report.edit is not None and report.changes is not None:
        names = quote_names(find_changed_properties(protocol, report.changes))
        changed = [state("edit.changed", names=names)] if names else []
        others = (line for line in report.edit.inherited if get_kind(line) not in (REWRITTEN, REDEFINED))
        report = replace(report, edit=replace(report.edit, inherited=(*changed, *others)))
    return report
