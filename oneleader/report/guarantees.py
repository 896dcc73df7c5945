"""State the guarantees that the runtime adds to a spec: one leader at a time, and rejoining after a lost disk."""

import math
from collections.abc import Iterator
from statistics import median_low
from typing import TYPE_CHECKING

from oneleader.modelcheck.decide.timely_plans import measure_failovers
from oneleader.modelcheck.proof.trusted.networks import WEAKEST_NETWORK
from oneleader.modelcheck.proof.trusted.runtime_models.guarantees import Guarantee
from oneleader.modelcheck.render.outages import format_time
from oneleader.modelcheck.search.outage_figures import find_lapsing_lease, summarize_outages
from oneleader.report.environment import choose_column, describe_pace
from oneleader.report.evidence import Evidence
from oneleader.report.model import Fact, Statement, state
from oneleader.report.phrases import (
    convert_to_ms,
    describe_count,
    describe_environment,
    describe_sizes,
    format_percent,
    name_leadership,
)
from oneleader.report.subject import Cluster
from oneleader.runtime.configuration.lease_terms import DEFAULT_CLEANUP_SECONDS, DEFAULT_CLOCK_DRIFT, LeaseTerms
from oneleader.spec.analysis.renewal import find_heartbeat_timer
from oneleader.spec.protocol import Fault, FaultKind

if TYPE_CHECKING:
    from oneleader.sizing.compare.result import Comparison


def claim_exclusivity(evidence: Evidence) -> Iterator[Statement]:
    if evidence.has_guarantee(Guarantee.EXCLUSIVE):
        terms = _get_configured_terms(evidence)
        yield state(
            "claim.exclusive",
            sizes=_describe_sizes(evidence, Guarantee.EXCLUSIVE),
            environment=describe_environment(
                WEAKEST_NETWORK, [Fault(FaultKind.RESTART)], timed=False, with_partitions=True
            ),
            drift_percent=format_percent(DEFAULT_CLOCK_DRIFT if terms is None else terms.drift),
            cleanup_ms=convert_to_ms(DEFAULT_CLEANUP_SECONDS if terms is None else terms.cleanup),
        )


def is_exclusivity_deployed(evidence: Evidence) -> bool:
    """Return whether the configuration, if there is one, keeps the guarantee of one leader at a time."""
    deployment, protocol = evidence.deployment, evidence.protocol
    if deployment is None or protocol.leader is None:
        return True
    size = deployment.sizes[[kind.name for kind in protocol.kinds].index(protocol.leader.kind)]
    return deployment.settings.exclusive is not False and evidence.has_guarantee_for(Guarantee.EXCLUSIVE, size)


def claim_rejoining(evidence: Evidence) -> Iterator[Statement]:
    if evidence.has_guarantee(Guarantee.REJOIN):
        sizes = dict(evidence.largest_sizes)
        has_lease = evidence.has_guarantee(Guarantee.EXCLUSIVE) and sizes.get(Guarantee.EXCLUSIVE) in (
            None,
            sizes.get(Guarantee.REJOIN),
        )
        kind = "claim.rejoin_exclusive" if has_lease else "claim.rejoin"
        yield state(kind, sizes=_describe_sizes(evidence, Guarantee.REJOIN), **name_leadership(evidence.protocol))


def find_failover(
    evidence: Evidence, comparison: Comparison | None, cluster: Cluster | None = None
) -> Statement | None:
    """State the median failover of generated nodes, from the most faithful simulation of the author's `cluster`."""
    if comparison is not None and not comparison.is_stopped:
        from oneleader.sizing.compare.number_format import format_rough_time

        column = choose_column(evidence.subject, comparison)
        if column.elections is not None and math.isfinite(median := column.elections.median.value):
            figure = state(
                "lease.median", time=format_rough_time(median), runs=column.elections.trials, sizes=column.title
            )
            is_unsuited = comparison.timers is not None and comparison.timers.rejects_current
            return state("lease.unsuited", median=figure) if is_unsuited else figure
    for figures in summarize_outages(evidence.timely)[:1]:
        if figures.node_failover is not None:
            sizes = figures.sizes
            times = figures.node_failovers
            if cluster is not None and (cluster.counts != sizes or cluster.given):
                sizes = cluster.counts
                times = measure_failovers(evidence.protocol, sizes, cluster.given, evidence.pace)
            if times:
                where = describe_sizes(evidence.protocol, [sizes])
                return state("lease.median", time=format_time(median_low(times)), runs=len(times), sizes=where)
    return None


def list_lease_terms(evidence: Evidence, median: Statement | None = None) -> Iterator[Fact]:
    """Yield the bounds under which one leader acts at a time, and the failover time, which is at best the `median`."""
    protocol = evidence.protocol
    if not evidence.has_guarantee(Guarantee.EXCLUSIVE):
        return
    assert protocol.leader is not None
    assert protocol.leader.confirmed_by is not None
    timer = next(
        timer
        for timer in protocol.kind(protocol.leader.kind).timers
        if timer.name == protocol.leader.confirmed_by.timer
    )
    configured = _get_configured_terms(evidence)
    terms = configured or LeaseTerms(evidence.pace.get_duration(timer.name, (timer.low, timer.high))[0] / 1000)
    promise = round(terms.promise * 1000)
    heartbeat = find_heartbeat_timer(protocol)
    interval = (
        0 if heartbeat is None else evidence.pace.get_duration(heartbeat.name, (heartbeat.low, heartbeat.high))[1]
    )
    if heartbeat is not None and configured is not None and evidence.deployment is not None:
        interval = round(evidence.deployment.timers[heartbeat.name].longest * 1000)
    # On average, a leader dies halfway between two heartbeats.
    elapsed = min(interval, round(terms.lease * 1000)) // 2
    failover = state("lease.failover", failover_ms=round(promise - elapsed, -1), promise_ms=promise)
    model = next((result.model for result in evidence.timely), None)
    if median is None and (lapsing := find_lapsing_lease(protocol, evidence.pace, model)) is not None:
        failover = state("lease.lapses", lease_ms=lapsing, pace=describe_pace(evidence.pace))
    elif median is not None and evidence.pace.cleanup is None:
        failover = state("lease.without_wait", median=median)
    elif median is not None:
        failover = state(
            "lease.measured",
            median=median,
            lease_ms=convert_to_ms(terms.lease),
            cleanup_ms=convert_to_ms(terms.cleanup),
            percent=format_percent(terms.drift),
            promise_ms=promise,
            elapsed_ms=elapsed,
        )
    prefix = "lease." if configured is None else "lease.configured_"
    yield Fact(about=state("topic.drift"), text=state(f"{prefix}drift", percent=format_percent(terms.drift)))
    yield Fact(about=state("topic.cleanup"), text=state(f"{prefix}cleanup", cleanup_ms=convert_to_ms(terms.cleanup)))
    yield Fact(about=state("topic.failover"), text=failover)


def _get_configured_terms(evidence: Evidence) -> LeaseTerms | None:
    """Return the terms in the author's configuration, unless it turns the guarantee off."""
    deployment = evidence.deployment
    return None if deployment is None or deployment.settings.exclusive is False else deployment.lease_terms


def list_runtime_assumptions(evidence: Evidence) -> Iterator[Fact]:
    if evidence.has_guarantee(Guarantee.EXCLUSIVE):
        yield Fact(about=state("topic.exclusive"), text=state("assumption.exclusive"))
    if evidence.has_guarantee(Guarantee.REJOIN):
        for kind in ("some_state", "backup", "one_process"):
            yield Fact(about=state("topic.rejoin"), text=state(f"assumption.{kind}"))
        if evidence.restored:
            variables = ", ".join(f"`{name}`" for name in evidence.restored)
            yield Fact(about=state("topic.rejoin"), text=state("assumption.restored", variables=variables))
    if evidence.deployment is not None and evidence.deployment.is_clock_covered:
        yield Fact(about=state("topic.token"), text=state("assumption.clock_tokens"))


def _describe_sizes(evidence: Evidence, guarantee: Guarantee) -> Statement:
    assert evidence.protocol.leader is not None
    largest, kind = dict(evidence.largest_sizes).get(guarantee), evidence.protocol.leader.kind
    return describe_count(None, kind) if largest is None else state("count.up_to", count=largest, kind=kind)
