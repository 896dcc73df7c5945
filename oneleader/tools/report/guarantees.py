"""State the guarantees that the runtime adds to a spec: one leader at a time, and rejoining after a lost disk."""

from __future__ import annotations

from collections.abc import Iterator

from oneleader.modelcheck.proof.layers.guarantees import Guarantee
from oneleader.modelcheck.proof.layers.roles import find_heartbeat_timer
from oneleader.modelcheck.proof.networks import WEAKEST_NETWORK
from oneleader.runtime.lease.terms import DEFAULT_CLEANUP_SECONDS, DEFAULT_CLOCK_DRIFT, LeaseTerms
from oneleader.spec.protocol import Fault, FaultKind
from oneleader.tools.report.evidence import Evidence
from oneleader.tools.report.model import Fact, Statement, state
from oneleader.tools.report.phrases import describe_count, describe_environment, name_leadership

CLEANUP_MS = round(DEFAULT_CLEANUP_SECONDS * 1000)
DRIFT_PERCENT = f"{DEFAULT_CLOCK_DRIFT * 100:g}"


def claim_exclusivity(evidence: Evidence) -> Iterator[Statement]:
    if evidence.has_guarantee(Guarantee.EXCLUSIVE):
        yield state(
            "claim.exclusive",
            sizes=_describe_sizes(evidence, Guarantee.EXCLUSIVE),
            environment=describe_environment(
                WEAKEST_NETWORK, [Fault(FaultKind.RESTART)], timed=False, with_partitions=True
            ),
            drift_percent=DRIFT_PERCENT,
            cleanup_ms=CLEANUP_MS,
        )


def claim_rejoining(evidence: Evidence) -> Iterator[Statement]:
    if evidence.has_guarantee(Guarantee.REJOIN):
        sizes = dict(evidence.largest_sizes)
        has_lease = evidence.has_guarantee(Guarantee.EXCLUSIVE) and sizes.get(Guarantee.EXCLUSIVE) in (
            None,
            sizes.get(Guarantee.REJOIN),
        )
        kind = "claim.rejoin_exclusive" if has_lease else "claim.rejoin"
        yield state(kind, sizes=_describe_sizes(evidence, Guarantee.REJOIN), **name_leadership(evidence.protocol))


def list_lease_terms(evidence: Evidence) -> Iterator[Fact]:
    """Yield the default bounds under which one leader acts at a time, and the failover time that follows from them."""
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
    promise = round(LeaseTerms(timer.low / 1000).promise * 1000)
    heartbeat = find_heartbeat_timer(protocol)
    # On average, a leader dies halfway between two heartbeats.
    elapsed = 0 if heartbeat is None else min(heartbeat.high, timer.low) // 2
    failover = state("lease.failover", failover_ms=round(promise - elapsed, -1), promise_ms=promise)
    yield Fact(about=state("topic.drift"), text=state("lease.drift", percent=DRIFT_PERCENT))
    yield Fact(about=state("topic.cleanup"), text=state("lease.cleanup", cleanup_ms=CLEANUP_MS))
    yield Fact(about=state("topic.failover"), text=failover)


def list_runtime_assumptions(evidence: Evidence) -> Iterator[Fact]:
    if evidence.has_guarantee(Guarantee.EXCLUSIVE):
        yield Fact(about=state("topic.exclusive"), text=state("assumption.exclusive"))
    if evidence.has_guarantee(Guarantee.REJOIN):
        for kind in ("first_start", "backup", "one_process"):
            yield Fact(about=state("topic.rejoin"), text=state(f"assumption.{kind}"))


def _describe_sizes(evidence: Evidence, guarantee: Guarantee) -> Statement:
    assert evidence.protocol.leader is not None
    largest, kind = dict(evidence.largest_sizes).get(guarantee), evidence.protocol.leader.kind
    return describe_count(None, kind) if largest is None else state("count.up_to", count=largest, kind=kind)
