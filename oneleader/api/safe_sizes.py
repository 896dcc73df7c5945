"""Find the cluster sizes at which the safety properties of a spec hold, with the prover or with the model checker."""

from __future__ import annotations

import math
from collections.abc import Iterable, Sequence
from contextlib import suppress
from dataclasses import replace

from oneleader.modelcheck.base.run import OutOfTimeError, RunContext
from oneleader.modelcheck.base.store.earlier_runs import is_reuse_enabled
from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.proof.established import load_records
from oneleader.modelcheck.proof.invariants.common.clause_source import FIRST_SIZE
from oneleader.modelcheck.proof.prove import ProofOptions, prove_or_refute
from oneleader.modelcheck.proof.purpose import ONLY_SAFETY
from oneleader.modelcheck.proof.search.default_sizes import choose_proof_sizes
from oneleader.modelcheck.proof.search.recovery.entry_point import ScheduleProver
from oneleader.modelcheck.proof.task import ProofTask
from oneleader.modelcheck.proof.trusted.accounting.safety import list_properties
from oneleader.modelcheck.proof.trusted.completeness import check_request
from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.result import Proof
from oneleader.modelcheck.proof.trusted.rewrite_checks import check_proof_against_text
from oneleader.modelcheck.proof.trusted.scope import expand_size
from oneleader.modelcheck.proof.trusted.solvers import MissingSolverError
from oneleader.modelcheck.search.options import build_default_options
from oneleader.modelcheck.search.random_runs.walk_plan import WalkScope
from oneleader.modelcheck.search.schedule.plan import CHEAPEST_FIRST
from oneleader.modelcheck.search.schedule.runner import Runner
from oneleader.modelcheck.search.schedule.tasks import Request
from oneleader.modelcheck.search.verdict import Verdict
from oneleader.modelcheck.source_check.pending import check_source_beside
from oneleader.modelcheck.traces.trace import Trace
from oneleader.runtime.protocol.scope import Counts
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.protocol import Check, Protocol

type Cluster = tuple[int, ...]


class SafetyViolationError(Exception):
    """A safety property is false with some cluster. Disjoint quorums have no `trace`."""

    def __init__(self, reason: str, cluster: Cluster, trace: Trace | None) -> None:
        super().__init__(reason)
        self.reason = reason
        self.cluster = cluster
        self.trace = trace

    @property
    def violated(self) -> str:
        """The name of the property, or an empty string."""
        return "" if self.trace is None or self.trace.violation is None else self.trace.violation.property


def list_safe_clusters(verdicts: Iterable[Verdict]) -> set[Cluster]:
    """Return the clusters of which some check has found every model safe."""
    safe: set[Cluster] = set()
    for verdict in verdicts:
        searches = [search for search in verdict.explorations if not search.model.for_proofs]
        unfinished = {search.model.sizes for search in searches if not search.is_safe}
        unfinished |= {model.sizes for model in verdict.skipped_models if not model.for_proofs}
        safe |= {search.model.sizes for search in searches} - unfinished
    return safe


def search_cluster(protocol: Protocol, check: Check, run: RunContext, cpu_seconds: float) -> bool:
    """Return whether a check of one cluster has found it safe in time. Random walks also go beyond its bounds.

    Raises:
        SafetyViolationError: The search or a walk has found a violation.
        SpecError: The check cannot run.
    """
    cluster = check.rows[0].sizes[0]
    with check_source_beside(protocol, run):
        request = Request(
            protocol,
            (check,),
            build_default_options(ScheduleProver(), run.jobs).with_run(run.within_cpu(cpu_seconds)),
            reuse=is_reuse_enabled(),
            asks_liveness=False,
            walks=WalkScope((cluster,)),
        )
        runner = Runner(request)
        verdicts = runner.run(CHEAPEST_FIRST)
    if runner.is_interrupted:
        raise KeyboardInterrupt
    for search in (search for verdict in verdicts for search in verdict.explorations):
        if search.answer is Answer.VIOLATED:
            raise SafetyViolationError(search.reason, cluster, search.trace)
    return cluster in list_safe_clusters(verdicts)


def prove_sizes(protocol: Protocol, sizes: Sequence[int], run: RunContext, search_seconds: float) -> set[Counts]:
    """Return the sizes for which all safety properties are proved, now or by an earlier command.

    The fixed `sizes` are tried if any number fails. Known invariants are always tried, and `search_seconds` is
    the CPU time for finding another one.

    Raises:
        SafetyViolationError: The prover has found a violation.
    """
    proved: set[int | None] = set()
    if not any(list_properties(protocol, protocol.faults).values()):  # A record omits properties with `without`.
        proved = {size for size, record in load_records(protocol, run).items() if not record.obstacle}
    with suppress(UnprovableError, MissingSolverError, OutOfTimeError, SpecError):  # A search may still succeed.
        # The assumptions may allow only a few sizes. Otherwise a small one tells the solver what the others need.
        is_unlimited = None in choose_proof_sizes(protocol)
        if is_unlimited and None not in proved:
            proved |= _prove(protocol, (FIRST_SIZE, None), run, search_seconds)
        if None not in proved and not proved.issuperset(sizes) and (FIRST_SIZE in proved or not is_unlimited):
            proved |= _prove(protocol, sorted({*sizes, FIRST_SIZE} if is_unlimited else sizes), run, search_seconds)
    return {expand_size(protocol, size) for size in ([None] if None in proved else proved)}


def _prove(protocol: Protocol, sizes: Sequence[int | None], run: RunContext, search_seconds: float) -> set[int | None]:
    options = ProofOptions.within_cpu(search_seconds or math.inf, tuple(sizes))
    purpose = replace(ONLY_SAFETY, may_search=search_seconds > 0)
    with check_source_beside(protocol, run):
        proof, failure = prove_or_refute(ProofTask(protocol, protocol, options, use_stored=True, purpose=purpose), run)
    if failure is not None and failure.is_real and failure.trace is not None:
        raise SafetyViolationError(failure.reason, failure.trace.model.sizes, failure.trace)
    if proved := {size for size in sizes if _is_complete(protocol, proof, size)}:
        check_proof_against_text(proof)
        check_request(proof, options.sizes, options.network, options.faults)
    return proved


def _is_complete(protocol: Protocol, proof: Proof, size: int | None) -> bool:
    """Return whether a proof has a part for every group of properties that exclude the same faults."""
    groups = {frozenset(), *list_properties(protocol, protocol.faults).values()}
    return groups <= {part.without for part in proof.parts for own in part.sizes if own.size == size and own.proved}
