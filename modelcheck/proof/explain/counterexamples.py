"""Look for the reason why a spec cannot be proved: a real counterexample, or a counterexample to induction."""

import math
import time
from collections.abc import Callable, Sequence
from dataclasses import field, fields, replace

from oneleader.modelcheck.base import budgets
from oneleader.modelcheck.base.cpu_budget import CpuBudget
from oneleader.modelcheck.base.run import DEFAULT_RUN, RunContext
from oneleader.modelcheck.base.scheduler import Reason
from oneleader.modelcheck.base.store.earlier_runs import is_reuse_enabled
from oneleader.modelcheck.evidence.outcome import raise_if_interrupted
from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.proof.search.attempts import ProofOptions, make_unattempted_proof
from oneleader.modelcheck.proof.search.recovery.entry_point import ScheduleProver
from oneleader.modelcheck.proof.trusted.clauses import ClauseDeclaration
from oneleader.modelcheck.proof.trusted.encode.claims import MINORITY_CANNOT_ELECT
from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.encode.obligations import build_invariant, list_state_goals
from oneleader.modelcheck.proof.trusted.result import Proof
from oneleader.modelcheck.proof.trusted.scope import (
    describe_sizes,
    resolve_assumptions,
)
from oneleader.modelcheck.proof.trusted.solving.size_problem import build_proof_obligations
from oneleader.modelcheck.search.options import EngineOptions, Options, build_default_options
from oneleader.modelcheck.search.verdict import Result, Verdict
from oneleader.modelcheck.semantics.initial_states import describe_cluster
from oneleader.modelcheck.traces.trace import Trace
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import LIVENESS_KINDS, Check, Protocol, Row

MIN_CTI_SECONDS = 3.0
"""The time for drawing a counterexample to induction, even if the searches have used up theirs."""
CTI_SIZE = 3
"""The size at which to look for a counterexample to induction if no fixed size was requested."""
BMC_DEPTH = 8
"""The depth of the bounded model checking that runs if the spec's checks find no violation."""


@immutable
class InvariantGap:
    """The obligation that a counterexample to induction refutes.

    Attributes:
        part: The part of the proof that has the obligation.
        size: The number of processes in the counterexample.
        step: The name of the step, or "" if the invariant itself allows a violation.
        broken: The name of the clause or property that is violated.
    """

    part: Proof
    size: int
    step: str
    broken: str


@immutable
class Suggestion:
    """Clauses that exclude a counterexample to induction, and the bounds within which they always hold."""

    clauses: tuple[ClauseDeclaration, ...]
    checked_rows: tuple[Row, ...]
    covers_all_checks: bool


@immutable
class ProofFailure:
    """The reason why a spec is not proved.

    If `is_real`, `trace` is a run that violates a property. Otherwise it is a counterexample to induction (CTI): a step
    from a state that may be unreachable. `trace` is None if the violation is not a run, as with disjoint quorums,
    or if the run could not be reconstructed in time. `violated` names the properties that a check found to be false.
    """

    trace: Trace | None
    reason: str
    is_real: bool
    violated: tuple[str, ...] = ()
    gap: InvariantGap | None = None
    suggestion: Suggestion | None = None
    sizes: tuple[int, ...] = ()
    """The number of processes of each type with which a check found the violation."""
    is_liveness: bool = False
    """Whether the violated property is a liveness property, so that the safety properties may still hold."""
    is_vacuity: bool = False
    """Whether something is never reached in the spec's checks. That does not depend on the requested sizes."""
    has_disjoint_quorums: bool = False
    """Whether the reason is that the quorums of two processes do not intersect, which by itself is no violation."""

    def is_about(self, clusters: Sequence[tuple[int, ...]]) -> bool:
        """Return whether a violation concerns one of the clusters."""
        return self.is_vacuity or self.sizes in clusters


@immutable
class Refutation(Proof):
    """The result of a proof attempt that has found a violation. It proves no size."""

    failure: ProofFailure = field(kw_only=True)


def make_refutation(protocol: Protocol, options: ProofOptions, failure: ProofFailure) -> Refutation:
    blank = make_unattempted_proof(protocol, options)
    return Refutation(**{item.name: getattr(blank, item.name) for item in fields(blank)}, failure=failure)


def describe_violation(trace: Trace) -> ProofFailure:
    """Return the failure that a run of the reference semantics shows."""
    assert trace.violation is not None
    name, model = trace.violation.property, trace.model
    reason = f"{describe_cluster(model.protocol, model.sizes)}: {name}: violated after {len(trace)} steps"
    return ProofFailure(trace, reason, is_real=True, violated=(name,), sizes=model.sizes)


class FailedProof:
    """An incomplete proof, and the ways to explain it. The searches for a violation share `deadline` and `budget`."""

    def __init__(self, proof: Proof, options: ProofOptions) -> None:
        self.proof = proof
        self.options = options
        self.overtime_seconds = options.overtime_seconds
        self.check_seconds = min(budgets.COUNTEREXAMPLE_SEARCH_SECONDS, options.search_seconds)
        # The proof may assume a weaker network, on which a violation would not refute the spec.
        network = resolve_assumptions(proof.original, options.network, options.faults).network
        self.requested = replace(proof, network=network)
        sizes = [size for part in proof.parts for size in part.sizes]
        self.open_fixed_size = next((size.size for size in sizes if not size.proved and size.size is not None), None)
        now = time.monotonic()
        self.deadline = options.start_clock().search_deadline if options.search else now + options.search_seconds
        # Unless an inferred invariant has failed, nothing suggests that the spec is wrong.
        is_suspect = proof.is_searchable and not all(size.proved or size.is_unsupported for size in sizes)
        self.search_cpu_seconds = math.inf if is_suspect else budgets.BRIEF_SEARCH_SECONDS
        self.budget = CpuBudget(self.search_cpu_seconds)

    def extend_deadline(self) -> float:
        """Return the deadline for drawing a counterexample to induction."""
        return max(self.deadline + self.overtime_seconds, time.monotonic() + MIN_CTI_SECONDS)

    def run_bounded_search(self, run: RunContext) -> ProofFailure | Reason:
        return _run_bounded_search(self.requested, self.open_fixed_size, run) or Reason.INCONCLUSIVE

    def find_cti(self, run: RunContext) -> ProofFailure | Reason:
        """Return a counterexample to induction for some fixed size, if there is one."""
        return next(filter(None, (_find_cti(part, run) for part in self.proof.parts)), Reason.INCONCLUSIVE)


def claims_liveness(proof: Proof, check: Check) -> bool:
    """Return False if the proof needs network faults that a check disables. Liveness is not claimed under them."""
    return proof.network != proof.original.network or not any(row.kept for row in check.rows)


def build_search_options(proof: Proof, run: RunContext) -> Options:
    """Return the options of `check`, whose results they share, with the assumptions of a proof."""
    # Override the faults only if the user did, so that a check's own restrictions otherwise apply.
    faults = proof.faults if proof.faults != proof.original.faults else None
    options = build_default_options(ScheduleProver(), run.jobs).with_run(run.quiet())
    return replace(options, network=proof.network, faults=faults)


def find_failure(verdict: Verdict) -> ProofFailure | None:
    """Return the violation that a check has found, if any."""
    for exploration in verdict.explorations:
        if exploration.answer is Answer.VIOLATED:
            return ProofFailure(
                exploration.trace,
                verdict.reason,
                is_real=True,
                violated=tuple(item.name for item in exploration.properties if item.result is Result.VIOLATED),
                sizes=exploration.model.sizes,
                is_liveness=bool(exploration.liveness) or exploration.is_timely,
            )
    return None


def explore_checks(
    proof: Proof,
    seconds: float,
    run: RunContext = DEFAULT_RUN,
    checks: Sequence[Check] | None = None,
    on_verdict: Callable[[Verdict], None] | None = None,
    only: frozenset[str] | None = None,
    max_states: int = 0,
) -> ProofFailure | None:
    """Test a guess of the prover, such as a further clause or a rewritten spec, and return its first violation.

    No verdict depends on this. Each model of `checks` (by default the spec's own) has `seconds` of CPU time, and each
    result is passed to `on_verdict`. If `only` is given, it names the properties to check. With `max_states`, the
    searches are shallow and check only safety. Raises like `run.check`.
    """
    # Importing the search engines takes half a second, and not every proof needs them.
    from oneleader.modelcheck.search.safety.engines import EngineUnavailableError
    from oneleader.modelcheck.search.schedule.checks import run_check
    from oneleader.modelcheck.search.schedule.plan import CHEAPEST_FIRST

    options = replace(build_search_options(proof, run), only=only).with_limits(max_states=max_states)
    options = replace(options, choice=EngineOptions(reduced_after=None)) if max_states else options
    for check in proof.original.checks if checks is None else checks:
        protocol = proof.original
        if max_states or not claims_liveness(proof, check):
            safety = tuple(claim for claim in protocol.properties if claim.kind not in LIVENESS_KINDS)
            protocol = replace(protocol, properties=safety)
        try:
            verdict = run_check(
                protocol,
                check,
                options,
                reuse=is_reuse_enabled(),
                model_seconds=seconds,
                plan=CHEAPEST_FIRST,
            )
            failure = find_failure(verdict)
            if on_verdict is not None:
                on_verdict(verdict)
        except EngineUnavailableError, SpecError:
            return None
        raise_if_interrupted(verdict)
        if failure is not None:
            return failure
        run.check()
    return None


def _run_bounded_search(proof: Proof, size: int | None, run: RunContext) -> ProofFailure | None:
    from oneleader.modelcheck.proof.bmc import search as bounded

    for part in proof.parts:
        setting = replace(part, protocol=proof.original, network=proof.network).setting(size)
        only = frozenset(claim.name for claim in list_state_goals(setting)) if part.without else None
        try:
            outcome = bounded.search(
                setting, bounded.Limits(BMC_DEPTH, run=run.within_cpu(budgets.BMC_SECONDS).quiet()), only
            )
        except UnprovableError, ValueError:
            continue
        if outcome.ended is bounded.BmcStatus.INTERRUPTED:
            raise KeyboardInterrupt
        if outcome.trace is not None and outcome.ended is bounded.BmcStatus.VIOLATED:
            property_name = outcome.trace.violation.property if outcome.trace.violation is not None else "a property"
            reason = f"{describe_sizes(setting)}: {property_name}: violated after {len(outcome.trace)} steps"
            return ProofFailure(outcome.trace, f"{reason}; found by {outcome.solver} with unbounded numbers", True)
    return None


def _find_cti(proof: Proof, run: RunContext) -> ProofFailure | None:
    from oneleader.modelcheck.proof.bmc.counterexample import DecodeError, find_induction_counterexample

    for size in proof.sizes:
        # For any number of processes, a false obligation usually times out. A small instance of it can be drawn.
        is_drawn_smaller = size.size is None and len(proof.sizes) == 1
        failed = {item.file.name for item in size.answers if item.answer == "sat" or (is_drawn_smaller and item.open)}
        if (size.size is None and not is_drawn_smaller) or not failed:
            continue
        setting = proof.setting(size.size or CTI_SIZE)
        invariant = build_invariant(setting, proof.clauses)
        properties = tuple(c for c in list_state_goals(setting) if c.name != MINORITY_CANNOT_ELECT)
        for obligation in build_proof_obligations(replace(setting, fixes_actor=False), proof.clauses):
            if obligation.name in failed and MINORITY_CANNOT_ELECT not in obligation.name:
                try:
                    cti = find_induction_counterexample(setting, obligation, invariant, properties, run=run)
                except DecodeError:
                    continue
                if cti is not None:
                    step = "" if obligation.unit is None else obligation.unit.name
                    gap = InvariantGap(proof, size.size or CTI_SIZE, step, cti.broken)
                    cause = "not inductive: a step violates" if step else "the invariant does not imply"
                    return ProofFailure(cti.trace, f"{cause} {cti.broken}", False, gap=gap)
    return None
