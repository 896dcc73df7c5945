"""Convert a computed report to the content of format 4, so that it can be compared with one in that format or earlier.

That format lists the spec's assumptions beside its claims, ignores some settings, and picks a cluster for each section.
"""

from collections.abc import Iterator

from msgspec.structs import replace

from oneleader.report.changes import build_changes_section
from oneleader.report.evidence import Evidence
from oneleader.report.model import (
    DeploymentSection,
    Fact,
    QuotableClaim,
    Report,
    ScenarioSection,
    Statement,
    Text,
    get_kind,
    state,
)
from oneleader.report.phrases import quote_names
from oneleader.report.scenario import build_small_model, draw_chart
from oneleader.report.subject import Subject
from oneleader.report.tolerance import tabulate_clusters
from oneleader.spec.protocol import ProcessKind, Protocol
from oneleader.spec.types import EnumType

QUALIFIERS = {"claim.assuming": "claim", "guarantee.with_actions": "guarantee"}
"""The statements that add a condition to another one, each with the name of that other one."""


def convert_to_format_4(report: Report, evidence: Evidence) -> Report:
    protocol, changes, holds = evidence.protocol, report.changes, report.standing.holds
    clusters = Subject(protocol, evidence.deployment).list_clusters(with_examples=False)
    return replace(
        report,
        claims=_convert_claims(report.claims),
        not_claimed=tuple(_convert_limits(report.not_claimed)),
        assumptions=tuple(_convert_disks(report.assumptions, protocol)),
        changes=changes and build_changes_section(changes.baseline, report.spec.text, joins_handlers=True),
        deployment=report.deployment and _remove_later_settings(report.deployment),
        scenario=_draw_chart(protocol) if holds else None,
        tolerance=tabulate_clusters(evidence, clusters) if holds else None,
    )


def _draw_chart(protocol: Protocol) -> ScenarioSection | None:
    return None if protocol.leader is None else draw_chart(protocol, build_small_model(protocol), _find_enumeration)


def _find_enumeration(_: Protocol, kind: ProcessKind) -> str | None:
    return next((variable.name for variable in kind.variables if isinstance(variable.type, EnumType)), None)


def _remove_later_settings(section: DeploymentSection) -> DeploymentSection:
    return replace(section, rows=tuple(row for row in section.rows if get_kind(row.name) != "setting.key"), warnings=())


def _convert_disks(assumptions: tuple[Fact, ...], protocol: Protocol) -> Iterator[Fact]:
    """List the constants among the variables that are written to disk."""
    disks, messages = state("topic.disks"), state("topic.messages")
    for fact in assumptions:
        if fact.about != disks:
            yield fact
        if fact.about == messages:
            for kind in protocol.kinds:
                if durable := quote_names(variable.name for variable in kind.variables if variable.durable):
                    yield Fact(about=disks, text=state("assumption.disks", kind=kind.name, variables=durable))


def _convert_claims(claims: tuple[QuotableClaim, ...]) -> tuple[QuotableClaim, ...]:
    """Remove the conditions, and put one leader at a time before the proofs of the spec, whatever the settings."""
    plain = [replace(claim, text=_remove_qualifiers(claim.text)) for claim in claims]
    kinds = [get_kind(claim.text.values["claim"]) if isinstance(claim.text, Statement) else "" for claim in plain]
    if {"claim.proved", "claim.exclusive"} <= set(kinds):
        proved, exclusive = kinds.index("claim.proved"), kinds.index("claim.exclusive")
        plain.insert(min(proved, exclusive), plain.pop(exclusive))
    return tuple(plain)


def _remove_qualifiers(text: Text) -> Text:
    if isinstance(text, str):
        return text
    parts = {name: _remove_qualifiers(part) for name, part in text.values.items() if isinstance(part, Statement)}
    return parts[QUALIFIERS[text.kind]] if text.kind in QUALIFIERS else replace(text, values=text.values | parts)


def _convert_limits(limits: tuple[Text, ...]) -> Iterator[Text]:
    for limit in limits:
        if isinstance(limit, Statement) and limit.kind == "not_claimed.property_sizes":
            yield state("not_claimed.other_sizes", sizes=limit.values["sizes"])
        else:
            yield limit
