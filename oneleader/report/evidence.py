"""The results about a spec, before they are put into words. A report claims nothing beyond this evidence."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from oneleader.modelcheck.evidence.table import Answer, Cell
from oneleader.modelcheck.liveness.results import TimelyResult
from oneleader.modelcheck.proof.trusted.recovery.schedule import RecoveryProof, split_goal
from oneleader.modelcheck.proof.trusted.runtime_models.guarantees import Guarantee
from oneleader.modelcheck.search.verdict import Exploration, Result, Verdict
from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.semantics.pace import Pace
from oneleader.modelcheck.traces.trace import Trace
from oneleader.report.model import Environment
from oneleader.report.node_settings import Deployment
from oneleader.report.phrases import Sizes
from oneleader.report.subject import Cluster, Subject
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Fault, FaultKind, Network, Property, PropertyKind, Protocol

SOMEBODY_LEADS = "somebody leads"
"""A reachability property added to every spec, because one that never elects a leader is vacuously safe.

The name contains a space, so it cannot clash with a declared property.
"""


def add_leader_witness(protocol: Protocol) -> Protocol:
    """Return the protocol with the `SOMEBODY_LEADS` property added, if it defines a leader."""
    leader = protocol.leader
    if leader is None:
        return protocol
    somebody = Property(PropertyKind.REACHABLE, SOMEBODY_LEADS, "", leader.kind, leader.condition)
    return replace(protocol, properties=(*protocol.properties, somebody))


def remove_leader_witness(trace: Trace) -> Trace:
    """Return the trace with the `SOMEBODY_LEADS` property removed from its protocol."""
    protocol = trace.model.protocol
    own = tuple(claim for claim in protocol.properties if claim.name != SOMEBODY_LEADS)
    return replace(trace, model=replace(trace.model, protocol=replace(protocol, properties=own)))


@immutable
class ProvedProperties:
    """Properties that a certificate proves without bounds, for some sizes, a network and faults.

    `without` holds the faults of the spec that these properties assume not to happen.
    """

    properties: tuple[str, ...]
    sizes: tuple[Sizes, ...]
    network: Network
    faults: tuple[Fault, ...]
    without: frozenset[FaultKind] = frozenset()

    def has_size(self, sizes: Sizes) -> bool:
        return any(all(own in (None, size) for own, size in zip(proved, sizes, strict=True)) for proved in self.sizes)

    def covers(self, model: Model) -> bool:
        """Return whether the proof applies to every run of `model`."""
        flags = (
            (model.network.loss, self.network.loss),
            (model.network.duplication, self.network.duplication),
            (model.network.reordering, self.network.reordering),
        )
        known = {(fault.kind, fault.up_to, fault.of) for fault in self.faults}
        faults = all((fault.kind, fault.up_to, fault.of) in known for fault in model.faults)
        return self.has_size(model.sizes) and faults and all(in_proof or not in_model for in_model, in_proof in flags)


@immutable
class RefutedProperty:
    """A property that some run of a model violates. `property` is empty if the failure has no property name, as when
    initialization fails.
    """

    property: str
    model: Model
    reason: str
    trace: Trace | None


@immutable
class Evidence:
    """Everything that is known about a spec.

    Attributes:
        verdicts: The results of the checks that were run.
        proved: What the certificate proves.
        left_open: Descriptions of what the certificate does not prove.
        further: Violations that were found outside the checks.
        failed: Failures of the generated node in simulated runs that are not runs of the spec.
        compared: The cells that the comparison of sizes has found violated.
        guarantees: The guarantees of the runtime that the certificate proves.
        has_rewritten_counters: Whether the certificate's invariant is about a form of the spec without vote counters.
        uses_membership_theorem: Whether the certificate relies on the model of membership change.
        largest_sizes: The most nodes that the proof of each guarantee covers, or None for any number.
        restored: The variables whose values must be confirmed before a node rejoins.
        deployment: The author's node configuration, if there is one.
        chosen: The cluster that `--given` describes, if there is one.
        environment: The deployment that the author has described, if any.
        pace: The delays and the settings with which deadlines were tested and outages were measured.
        timely: The results of the timely runs.
    """

    protocol: Protocol
    verdicts: tuple[Verdict, ...] = ()
    proved: tuple[ProvedProperties, ...] = ()
    left_open: tuple[str, ...] = ()
    further: tuple[RefutedProperty, ...] = ()
    failed: tuple[str, ...] = ()
    compared: tuple[Cell, ...] = ()
    recovery: tuple[RecoveryProof, ...] = ()
    guarantees: tuple[Guarantee, ...] = ()
    has_rewritten_counters: bool = False
    uses_membership_theorem: bool = False
    largest_sizes: tuple[tuple[Guarantee, int | None], ...] = ()
    restored: tuple[str, ...] = ()
    deployment: Deployment | None = None
    chosen: Cluster | None = None
    environment: Environment | None = None
    pace: Pace = Pace()
    timely: tuple[TimelyResult, ...] = ()

    @property
    def subject(self) -> Subject:
        return Subject(self.protocol, self.deployment, self.chosen, self.environment)

    def has_guarantee(self, guarantee: Guarantee) -> bool:
        return guarantee in self.guarantees and not self.contradicted and not self.failed

    def has_guarantee_for(self, guarantee: Guarantee, size: int | None) -> bool:
        """Return whether a guarantee is proved for `size` nodes. None stands for any number."""
        largest = dict(self.largest_sizes).get(guarantee)
        return self.has_guarantee(guarantee) and (largest is None or (size is not None and size <= largest))

    def list_recovery_sizes(self, goal: str) -> list[int | None]:
        """Return the sizes for which a recovery goal is proved. None stands for every size from two upward."""
        return [] if self.contradicted else [proof.size for proof in self.recovery if proof.goal == goal]

    def list_recovery_actions(self, goal: str) -> list[str]:
        """Return the actions that the proofs of a recovery goal take."""
        strategies = (strategy for proof in self.recovery if proof.goal == goal for strategy in proof.strategies)
        steps = (step for strategy in strategies for schedule in strategy.schedules for step in schedule)
        return sorted({step.name for step in steps if step.kind == "action"})

    @property
    def explorations(self) -> tuple[Exploration, ...]:
        return tuple(exploration for verdict in self.verdicts for exploration in verdict.generalize_explorations())

    @property
    def refuted(self) -> tuple[RefutedProperty, ...]:
        """The first counterexample of each violated property."""
        by_property: dict[str, RefutedProperty] = {}
        for violation in (*_list_check_violations(self), *self.further):
            by_property.setdefault(violation.property, violation)
        return tuple(by_property.values())

    @property
    def contradicted(self) -> tuple[RefutedProperty, ...]:
        """The violations of properties that were also proved. These reveal a prover bug, so no proof is trusted."""
        return tuple(
            refuted
            for refuted in self.refuted
            if any(refuted.property in proved.properties and proved.covers(refuted.model) for proved in self.proved)
            or any(_proof_covers(proof, refuted) for proof in self.recovery)
        )

    @property
    def believed(self) -> tuple[ProvedProperties, ...]:
        return () if self.contradicted else self.proved


def _proof_covers(proof: RecoveryProof, refuted: RefutedProperty) -> bool:
    size = refuted.model.sizes[0]
    violation = None if refuted.trace is None else refuted.trace.violation
    if violation is not None and violation.is_stall:  # A proof lets a timer fire at any time.
        return False
    return split_goal(proof.goal)[0] == refuted.property and (size >= 2 if proof.size is None else size == proof.size)


def _list_check_violations(evidence: Evidence) -> Iterator[RefutedProperty]:
    for exploration in evidence.explorations:
        if exploration.answer is not Answer.VIOLATED:
            continue
        names = [result.name for result in exploration.properties if result.result is Result.VIOLATED]
        for name in names or [""]:
            yield RefutedProperty(name, exploration.model, exploration.reason, exploration.trace)
