"""State the violations that a report has found."""

from collections.abc import Iterator

from oneleader.modelcheck.evidence.facts import Refuted
from oneleader.modelcheck.semantics.properties import (
    FAILURE,
    LEADER_HOLDS_QUORUM,
    ONE_LEADER_PER_TOKEN,
    QUORUMS_INTERSECT,
    TOKEN_NEVER_GOES_BACKWARDS,
)
from oneleader.report.evidence import SOMEBODY_LEADS, Evidence
from oneleader.report.model import Statement, state
from oneleader.report.phrases import (
    describe_count,
    describe_environment,
    describe_sizes,
    name_leadership,
)
from oneleader.report.properties import describe_timely_finding
from oneleader.spec.linting.writes import WRITES_FOLLOW_TOKENS
from oneleader.spec.protocol import LIVENESS_KINDS, Protocol

STANDARD_VIOLATIONS = (
    ONE_LEADER_PER_TOKEN,
    TOKEN_NEVER_GOES_BACKWARDS,
    LEADER_HOLDS_QUORUM,
    QUORUMS_INTERSECT,
    WRITES_FOLLOW_TOKENS,
    FAILURE,
)


def list_failures(evidence: Evidence) -> Iterator[Statement]:
    """Yield the violations, and what the runs with realistic timing have found."""
    yield from describe_violations(evidence)
    for claim in evidence.protocol.properties:
        if finding := describe_timely_finding(evidence, claim):
            yield state("not_claimed.real_timers", name=claim.name, finding=finding)


def describe_violations(evidence: Evidence) -> Iterator[Statement]:
    for refuted in evidence.refuted:
        scope = refuted.scope
        world = describe_environment(scope.network, scope.faults, timed=evidence.protocol.timed)
        sizes = describe_sizes(evidence.protocol, [scope.sizes])
        violation = _describe_violation(evidence.protocol, refuted)
        if refuted.run is None:
            yield state("claim.violated", sizes=sizes, environment=world, violation=violation)
        else:
            steps = describe_count(len(refuted.run), "step")
            yield state("claim.counterexample", sizes=sizes, environment=world, violation=violation, steps=steps)
    for problem in evidence.failed:
        yield state("claim.node_deviates", problem=problem)
    for verdict in evidence.verdicts:
        coverage = verdict.coverage
        names = sorted(coverage.unwitnessed, key=lambda name: name != SOMEBODY_LEADS)
        failures = [
            state("violation.no_leader") if name == SOMEBODY_LEADS else state("violation.not_reached", name=name)
            for name in names
        ]
        failures += [state("violation.dead_line", line=line) for _, line in coverage.missing]
        if failures:
            yield state("claim.vacuous", check=verdict.check, protocol=evidence.protocol.name, failures=tuple(failures))


def _describe_violation(protocol: Protocol, refuted: Refuted) -> Statement:
    """Describe what can happen when the property is violated."""
    if not refuted.name:
        return state("violation.other", reason=refuted.reason)
    if refuted.name in STANDARD_VIOLATIONS:
        return state(f"violation.{refuted.name}", **name_leadership(protocol))
    if refuted.run is not None and refuted.run.violation is not None and refuted.run.violation.is_stall:
        return state("violation.stall", name=refuted.name)
    declared = next((claim for claim in protocol.properties if claim.name == refuted.name), None)
    if declared is not None and declared.kind in LIVENESS_KINDS:
        return state("violation.liveness", name=refuted.name)
    return state("violation.safety", name=refuted.name)
