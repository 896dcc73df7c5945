"""The results about a spec, before they are put into words. A report claims nothing beyond this evidence."""

from collections.abc import Iterable, Iterator
from dataclasses import replace
from functools import cached_property

from oneleader.modelcheck.decide.search_plans import WITHIN_BOUNDS
from oneleader.modelcheck.decide.time_limit import is_large
from oneleader.modelcheck.evidence.facts import Fact, Method, Open, Proved, Refuted, Scope, Tested
from oneleader.modelcheck.evidence.ledger import Ledger
from oneleader.modelcheck.evidence.outcome import Status
from oneleader.modelcheck.evidence.table import Answer, Table
from oneleader.modelcheck.liveness.results import TimelyResult
from oneleader.modelcheck.proof.explain.facts import state_recovery
from oneleader.modelcheck.proof.trusted.encode.claims import MINORITY_CANNOT_ELECT
from oneleader.modelcheck.proof.trusted.recovery.schedule import RecoveryProof
from oneleader.modelcheck.proof.trusted.runtime_models.guarantees import Guarantee
from oneleader.modelcheck.proof.trusted.scope import expand_size
from oneleader.modelcheck.search.combine import VACUOUS
from oneleader.modelcheck.search.facts import state_unfinished, state_vacuity, state_verdicts, state_violations
from oneleader.modelcheck.search.models import describe_bounds
from oneleader.modelcheck.search.verdict import Exploration, Result, Verdict, attach_timely_results
from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.semantics.pace import Pace
from oneleader.modelcheck.semantics.properties import STANDARD_TEXTS
from oneleader.modelcheck.traces.trace import Trace
from oneleader.report.deployed_sizes import DeployedSizes
from oneleader.report.model import Coverage, DeploymentSection, Environment
from oneleader.report.node_settings import Deployment
from oneleader.report.phrases import Sizes
from oneleader.report.subject import Cluster, Subject
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import LIVENESS_KINDS, Property, PropertyKind, Protocol

SOMEBODY_LEADS = "somebody leads"
"""A reachability property added to every spec, because one that never elects a leader is vacuously safe.

The name contains a space, so it cannot clash with a declared property.
"""
STANDARD_NAMES = (*STANDARD_TEXTS, MINORITY_CANNOT_ELECT, SOMEBODY_LEADS)
NODE_FOLLOWS_SPEC = "node follows the spec"
"""The row for a simulated node that deviates from its spec. It is in a table only if it is violated."""
UNCOVERED = "the configuration is not covered"
UNFINISHED_CHECK = "unfinished check"
"""The name of the finding that a check has not excluded vacuity. Like `UNCOVERED`, it has no size."""


def add_leader_witness(protocol: Protocol) -> Protocol:
    """Return the protocol with the `SOMEBODY_LEADS` property added, if it defines a leader."""
    leader = protocol.leader
    if leader is None:
        return protocol
    somebody = Property(PropertyKind.REACHABLE, SOMEBODY_LEADS, "", leader.kind, leader.condition)
    return replace(protocol, properties=(*protocol.properties, somebody))


def remove_leader_witness(trace: Trace) -> Trace:
    """Return the trace with the `SOMEBODY_LEADS` property removed from its protocol."""
    return replace(trace, model=remove_witness_from_model(trace.model))


def remove_witness_from_model(model: Model) -> Model:
    own = tuple(claim for claim in model.protocol.properties if claim.name != SOMEBODY_LEADS)
    return replace(model, protocol=replace(model.protocol, properties=own))


@immutable
class Evidence:
    """Everything that is known about a spec.

    Attributes:
        verdicts: The results of the checks that were run.
        proved: What the certificate proves by induction. A group of properties without a proved size is open.
            The detail of each fact has the faults that its property excludes.
        left_open: Descriptions of what the certificate does not prove.
        further: Violations that were found outside the checks.
        failed: Failures of the generated node in simulated runs that are not runs of the spec.
        compared: The violations for which the comparison of sizes would fail.
        guarantees: The guarantees of the runtime that the certificate proves.
        has_rewritten_counters: Whether the certificate's invariant is about a form of the spec without vote counters.
        uses_membership_theorem: Whether the certificate relies on the model of membership change.
        has_sorted_runs: Whether its induction covers only the runs that are sorted by term.
        largest_sizes: The most nodes that the proof of each guarantee covers, or None for any number.
        restored: The variables whose values must be confirmed before a node rejoins.
        deployment: The author's node configuration, if there is one.
        chosen: The cluster that `--given` describes, if there is one.
        environment: The deployment that the author has described, if any.
        pace: The delays and the settings with which deadlines were tested and outages were measured.
        timely: The results of the timely runs.
        deployed: The sizes whose results decide the grade of a property.
        needs_all_liveness: Whether a liveness search that a limit has ended leaves the verdict open for every size.
        needs_vacuity_test: Whether a check that may be vacuous leaves the verdict open even if the spec is proved.
    """

    protocol: Protocol
    verdicts: tuple[Verdict, ...] = ()
    proved: tuple[Proved | Open, ...] = ()
    left_open: tuple[str, ...] = ()
    further: tuple[Refuted, ...] = ()
    failed: tuple[str, ...] = ()
    compared: tuple[Refuted, ...] = ()
    recovery: tuple[RecoveryProof, ...] = ()
    guarantees: tuple[Guarantee, ...] = ()
    has_rewritten_counters: bool = False
    uses_membership_theorem: bool = False
    has_sorted_runs: bool = False
    largest_sizes: tuple[tuple[Guarantee, int | None], ...] = ()
    restored: tuple[str, ...] = ()
    deployment: Deployment | None = None
    chosen: Cluster | None = None
    environment: Environment | None = None
    pace: Pace = Pace()
    timely: tuple[TimelyResult, ...] = ()
    deployed: DeployedSizes = DeployedSizes()
    needs_all_liveness: bool = False
    needs_vacuity_test: bool = True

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
    def refuted(self) -> tuple[Refuted, ...]:
        """The first counterexample of each violated property."""
        return _keep_first((*_list_check_violations(self), *self.further))

    @cached_property
    def ledger(self) -> Ledger:
        """All facts, apart from the clauses that only the invariant has. Every verdict of a report comes from here."""
        protocol = self.protocol
        known = {*STANDARD_NAMES, *(claim.name for claim in protocol.properties)}
        proofs = (
            *(fact for fact in self.proved if isinstance(fact, Proved)),
            *state_recovery(protocol, self.recovery, self.timely),
        )
        any_size = Scope.of_spec(protocol, expand_size(protocol, None))
        facts = (
            *_state_checks(self),
            *(fact for fact in proofs if fact.name in known),
            *self.further,
            *self.compared,
            *(Refuted(NODE_FOLLOWS_SPEC, any_size, Method.SIMULATION, problem) for problem in self.failed),
        )
        return Ledger(protocol, facts)

    @cached_property
    def table(self) -> Table:
        """The table, which requires an answer from each check that was run. A proof is optional."""
        return self.deployed.excuse_others(self.ledger.tabulate(WITHIN_BOUNDS))

    @cached_property
    def contradicted(self) -> tuple[Refuted, ...]:
        """The violations of properties that were also proved. These reveal a prover bug, so no proof is trusted."""
        return _keep_first(self.ledger.contradictions) if self.proved or self.recovery else ()

    @property
    def certified(self) -> tuple[Proved | Open, ...]:
        """The facts of the certificate, starting with its main group, unless they are contradicted."""
        return () if self.contradicted else self.proved

    @property
    def believed(self) -> list[Proved]:
        return [fact for fact in self.certified if isinstance(fact, Proved)]

    def list_proved_sizes(self, name: str) -> list[Sizes]:
        return [fact.scope.sizes for fact in self.believed if fact.name == name]


def _state_checks(evidence: Evidence) -> Iterator[Fact]:
    """Yield the facts of the checks. The timely runs stand in for a liveness search of a large size that was cut."""
    optional = set() if evidence.needs_all_liveness else set(_iter_optional_questions(evidence))
    passed = (result for result in evidence.timely if result.trace is None and not result.has_runtime_error)
    tested = {(result.claim.name, result.model.sizes) for result in passed}
    for fact in state_verdicts(attach_timely_results(evidence.verdicts, evidence.timely)):
        if not isinstance(fact, Open) or (fact.name, fact.scope) not in optional:
            yield fact
        elif (fact.name, fact.scope.sizes) in tested:
            yield Tested(fact.name, fact.scope, fact.method)
        else:
            yield replace(fact, is_optional=True)
    if evidence.needs_vacuity_test:
        yield from _judge_unknown_checks(evidence.verdicts)


def _judge_unknown_checks(verdicts: Iterable[Verdict]) -> Iterator[Fact]:
    """Yield the facts for each unknown check that is vacuous, or may be. No proof rules that out."""
    for verdict in (verdict for verdict in verdicts if verdict.answer is Answer.UNKNOWN):
        if verdict.coverage.gaps:
            yield from state_vacuity(replace(verdict, reason=VACUOUS))
        elif verdict.unmet_premises or not (verdict.is_safe and verdict.coverage.complete):
            yield state_unfinished(verdict)


def _iter_optional_questions(evidence: Evidence) -> Iterator[tuple[str, Scope]]:
    """Yield each liveness property of a large, safe model whose search has run out of time or memory."""
    names = {claim.name for claim in evidence.protocol.properties if claim.kind in LIVENESS_KINDS}
    for verdict in (verdict for verdict in evidence.verdicts if verdict.coverage.complete):
        for search in (search for search in verdict.explorations if search.is_safe):
            ended = {item.claim.name for item in search.liveness if item.stopped not in (Status.TIME, Status.MEMORY)}
            for name in names - ended:
                asked = (other for other in evidence.explorations if any(own.name == name for own in other.properties))
                if is_large(search.model.sizes, (other.model.sizes for other in asked)):
                    yield name, Scope.of_model(search.model, describe_bounds(search.model))


def _keep_first(violations: Iterable[Refuted]) -> tuple[Refuted, ...]:
    by_property: dict[str, Refuted] = {}
    for violation in violations:
        by_property.setdefault(violation.name, violation)
    return tuple(by_property.values())


def _list_check_violations(evidence: Evidence) -> Iterator[Refuted]:
    """Yield the violations in a report's words, in which a failure may have no property and a reason has no size."""
    for search in (search for search in evidence.explorations if search.answer is Answer.VIOLATED):
        has_name = any(result.result is Result.VIOLATED for result in search.properties)
        for fact in state_violations(search):
            yield replace(fact, name=fact.name if has_name else "", reason=search.reason)


def require_coverage(table: Table, deployment: DeploymentSection | None) -> Table:
    """Return the table of a report that is also asked about a configuration, which stays open if it is not covered."""
    is_open = deployment is not None and deployment.coverage is Coverage.NONE
    return replace(table, unfinished=(*table.unfinished, UNCOVERED)) if is_open else table
