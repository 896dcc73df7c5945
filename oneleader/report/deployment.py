"""Say for each setting of the author's node configuration how far the results cover it."""

import math
from collections.abc import Iterator

from msgspec.structs import replace

from oneleader.modelcheck.proof.trusted.recovery.schedule import ELECTION_GOALS
from oneleader.modelcheck.proof.trusted.runtime_models.guarantees import Guarantee
from oneleader.modelcheck.render.labels import name_property
from oneleader.modelcheck.search.outage_figures import summarize_outages
from oneleader.modelcheck.search.verdict import collect_needs
from oneleader.report.applicability import find_status
from oneleader.report.evidence import SOMEBODY_LEADS, Evidence
from oneleader.report.guarantees import is_exclusivity_deployed
from oneleader.report.model import ClaimStatus, Coverage, DeploymentSection, SettingRow, Statement, Text, state
from oneleader.report.node_settings import Deployment
from oneleader.report.phrases import (
    convert_to_ms,
    describe_sizes,
    format_percent,
    join_statements,
    quote_names,
)
from oneleader.report.properties import INVARIANT, REACHABLE, list_property_results
from oneleader.report.subject import Cluster
from oneleader.runtime.configuration.durations import format_duration_range
from oneleader.spec.protocol import FaultKind, PropertyKind, Protocol

MAX_NAMED_PROPERTIES = 3


def build_deployment_section(
    evidence: Evidence, *, holds: bool, lost_rejoining: Statement | None = None
) -> DeploymentSection | None:
    """Return the section, or None without a configuration. Nothing is covered unless the report's verdict `holds`."""
    deployment = evidence.deployment
    if deployment is None:
        return None
    cluster, lease = tuple(_describe_cluster(evidence, deployment)), tuple(_describe_lease(evidence, deployment))
    timers = tuple(_describe_timers(evidence, deployment))
    if any(row.coverage is Coverage.NONE for row in timers):
        reason = state("covered.other_timers")
        cluster, lease = (
            tuple(replace(row, coverage=Coverage.NONE, reason=reason) for row in rows) for rows in (cluster, lease)
        )
    rows = (*cluster, *_describe_actions(evidence), *timers, *lease, *_describe_operation(evidence, deployment))
    if lost_rejoining is not None:
        name, value = state("setting.lost_disk"), state("setting.no_rejoining")
        rows += (SettingRow(name=name, value=value, coverage=Coverage.PARTIAL, reason=lost_rejoining),)
    if not holds:
        rows = tuple(replace(row, coverage=Coverage.NONE, reason=state("covered.no_verdict")) for row in rows)
    return DeploymentSection(settings=deployment.settings, rows=rows, warnings=deployment.warnings)


def disclaim_settings(section: DeploymentSection | None) -> Iterator[Statement]:
    if section is not None and section.gaps:
        yield state("not_claimed.deployment", settings=tuple(row.name for row in section.gaps))


def _describe_cluster(evidence: Evidence, deployment: Deployment) -> Iterator[SettingRow]:
    """Yield the rows for the members and their constants, which the results cover together or not at all."""
    settings = deployment.settings
    cluster = Cluster(deployment.sizes, deployment.given, len(set(settings.founders)) or None)
    names: dict[ClaimStatus, list[str]] = {ClaimStatus.PROVED: [], ClaimStatus.CHECKED: [], ClaimStatus.UNKNOWN: []}
    for row in list_property_results(evidence, evidence.table):
        if row.kind not in (REACHABLE, INVARIANT) and row.name != SOMEBODY_LEADS:
            names[find_status(evidence, row.name, cluster)].append(row.name)
    conditional = [name for name in collect_needs(evidence.explorations) if name in names[ClaimStatus.CHECKED]]
    coverage = Coverage.PARTIAL if names[ClaimStatus.UNKNOWN] or conditional else Coverage.FULL
    if not names[ClaimStatus.PROVED] and not names[ClaimStatus.CHECKED]:
        coverage = Coverage.NONE
    results = [
        state(f"covered.{status.name.lower()}", properties=_name_properties(members))
        for status, members in names.items()
        if members
    ]
    results += [state("covered.conditional", properties=_name_properties(conditional))] if conditional else []
    reason = state("covered.cluster", results=tuple(results))
    sizes = describe_sizes(evidence.protocol, [deployment.sizes])
    value = state("setting.named", sizes=sizes, names=settings.members) if settings.members else sizes
    if settings.founders:
        value = state("setting.founded", members=value, names=settings.founders)
    yield SettingRow(name=state("setting.members"), value=value, coverage=coverage, reason=reason)
    for constant, values in settings.given.items():
        yield SettingRow(
            name=state("setting.constant", name=constant),
            value=", ".join(f"{member}: {_format_constant(value)}" for member, value in values.items()),
            coverage=coverage,
            reason=state("covered.constant"),
        )


def _describe_actions(evidence: Evidence) -> Iterator[SettingRow]:
    """Yield the row for `actions`. A step that is never taken preserves safety, but not liveness."""
    actions, idle = evidence.subject.actions, evidence.subject.idle_actions
    if not actions:
        return
    goals = filter(evidence.list_recovery_sizes, ELECTION_GOALS)
    if not idle:
        coverage, reason = Coverage.FULL, state("covered.all_actions")
    elif any(set(idle).isdisjoint(evidence.list_recovery_actions(goal)) for goal in goals):
        coverage, reason = Coverage.PARTIAL, state("covered.spare_actions", names=quote_names(idle))
    else:
        coverage, reason = Coverage.NONE, state("covered.idle_actions", names=quote_names(idle))
    value = ", ".join(name for name in actions if name not in idle) or state("setting.none")
    yield SettingRow(name=state("setting.key", key="actions"), value=value, coverage=coverage, reason=reason)


def _describe_operation(evidence: Evidence, deployment: Deployment) -> Iterator[SettingRow]:
    """Yield the rows for the settings about founding, changing, securing and using the cluster."""
    settings = deployment.settings

    def build_row(key: str, value: Text, coverage: Coverage, reason: str) -> SettingRow:
        name = state("setting.key", key=key)
        return SettingRow(name=name, value=value, coverage=coverage, reason=state(f"covered.{reason}"))

    bootstrap: Text = state("setting.none")
    if deployment.bootstrap is not None:
        bootstrap = _mark_default(deployment.bootstrap, None if settings.bootstrap == "quorum" else settings.bootstrap)
    if evidence.has_guarantee_for(Guarantee.REJOIN, max(size or 0 for size in deployment.sizes)):
        yield build_row("bootstrap", bootstrap, Coverage.FULL, f"bootstrap_{deployment.bootstrap or 'unused'}")
    elif not settings.uses_lock_service:
        yield build_row("bootstrap", bootstrap, Coverage.FULL, "bootstrap_unused")
    if settings.wanted_members:
        yield build_row("wanted-members", ", ".join(settings.wanted_members), Coverage.PARTIAL, "wanted_members")
    floor = _mark_default(str(deployment.tokens_above), settings.tokens_above)
    if deployment.is_clock_covered:
        reason = "clock_offset" if deployment.adds_offset else "clock_tokens"
        yield build_row("tokens-above", floor, Coverage.FULL, reason)
    elif deployment.tokens_above == "clock" and settings.tokens_above is None:
        yield build_row("tokens-above", floor, Coverage.PARTIAL, "clock_start")
    elif deployment.tokens_above:
        yield build_row("tokens-above", floor, Coverage.PARTIAL, "tokens_above")
    if settings.grants_locks:
        yield build_row("locks", state("setting.set"), Coverage.PARTIAL, "locks")
    if settings.is_unauthenticated:
        yield build_row("insecure", "true", Coverage.PARTIAL, "insecure")


def _name_properties(names: list[str]) -> Text:
    if len(names) > MAX_NAMED_PROPERTIES:
        return state("count.properties", count=len(names))
    return join_statements("and", quote_names(list(map(name_property, names))))


def _format_constant(value: bool | int | str) -> str:
    return str(value).lower() if isinstance(value, bool) else str(value)


def _describe_timers(evidence: Evidence, deployment: Deployment) -> Iterator[SettingRow]:
    protocol, timing = evidence.protocol, evidence.protocol.timing
    is_tested = bool(evidence.pace.timers)  # Deadlines and outages then have the configured durations.
    dependent = [
        claim.name
        for claim in protocol.properties
        if (claim.within and not is_tested) or claim.kind is PropertyKind.STAYS
    ]
    for timer in (timer for kind in protocol.kinds for timer in kind.timers):
        low, high = (timer.low, timer.high) if timing is None else timing.duration(timer)
        checked = format_duration_range(low / 1000, high / 1000)
        configured = deployment.timers[timer.name]
        shortest, longest = (configured.shortest, configured.longest)
        if timer.name not in deployment.settings.timers:  # Two process types may have timers with the same name.
            shortest, longest = timer.low / 1000, timer.high / 1000
        if (convert_to_ms(shortest), convert_to_ms(longest)) == (low, high):
            coverage, reason = Coverage.FULL, state("covered.same_duration")
        elif timing is not None and timer.name not in timing.free:
            coverage, reason = Coverage.NONE, state("covered.other_duration", checked=checked)
        elif dependent:
            properties = _name_properties(dependent)
            coverage, reason = Coverage.PARTIAL, state("covered.safety_only", properties=properties, checked=checked)
        elif summarize_outages(evidence.timely) and not is_tested:
            coverage, reason = Coverage.PARTIAL, state("covered.measured", checked=checked)
        else:
            coverage, reason = Coverage.FULL, state("covered.any_duration")
        yield SettingRow(
            name=state("setting.timer", name=timer.name),
            value=format_duration_range(shortest, longest),
            coverage=coverage,
            reason=reason,
        )


def _describe_lease(evidence: Evidence, deployment: Deployment) -> Iterator[SettingRow]:
    terms, settings, leader = deployment.lease_terms, deployment.settings, evidence.protocol.leader
    if terms is None or leader is None:
        return
    if settings.exclusive is False:
        coverage, reason = Coverage.NONE, state("covered.exclusive_off")
    elif not is_exclusivity_deployed(evidence):
        coverage, reason = Coverage.NONE, state("covered.exclusive_unproved")
    else:
        coverage, reason = Coverage.FULL, state("covered.exclusive" if settings.exclusive else "covered.by_default")
    yield SettingRow(
        name=state("setting.exclusive"),
        value=_mark_default(_format_constant(settings.exclusive is not False), settings.exclusive),
        coverage=coverage,
        reason=reason,
    )
    for name, value, written in (
        ("cleanup", f"{convert_to_ms(terms.cleanup)} ms", settings.cleanup),
        ("drift", f"{format_percent(terms.drift)}%", settings.clock_drift),
    ):
        if coverage is Coverage.FULL:
            reason = state(f"covered.{name}")
            if name == "drift" and terms.drift > _find_modelled_drift(evidence.protocol):
                coverage, reason = Coverage.PARTIAL, state("covered.more_drift")
        yield SettingRow(
            name=state(f"setting.{name}"), value=_mark_default(value, written), coverage=coverage, reason=reason
        )


def _find_modelled_drift(protocol: Protocol) -> float:
    """Return the largest clock drift under which the spec's own properties are stated."""
    if protocol.timing is None:
        return math.inf
    drifts = any(fault.kind is FaultKind.DRIFT and fault.up_to != 0 for fault in protocol.faults)
    return protocol.timing.drift[0] / protocol.timing.drift[1] if drifts and protocol.timing.drift else 0.0


def _mark_default(value: str, written: object) -> Statement | str:
    return state("setting.default", value=value) if written is None else value
