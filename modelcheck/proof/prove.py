"""What `prove` tries, in what order, and why it stops.

`prove_or_refute` follows `STRATEGIES`, which alternate between looking for a counterexample and for a proof. The proof
of each group of properties follows `_plan_induction`, and a failed proof is explained by `EXPLANATIONS`. In each table,
the first strategy that has a result ends the work.
"""

from __future__ import annotations

import math
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, closing, suppress
from dataclasses import dataclass, field, replace
from functools import partial

from oneleader.modelcheck.base.run import DEFAULT_RUN, OutOfTimeError, RunContext
from oneleader.modelcheck.base.scheduler import Reason, Strategy, run_strategies
from oneleader.modelcheck.proof import counterexamples, own_clauses, searches
from oneleader.modelcheck.proof.attempts import (
    Attempts,
    count_proved_sizes,
    list_restricted_groups,
    list_unfinished_sizes,
    make_unattempted_proof,
)
from oneleader.modelcheck.proof.attempts import ProofOptions as ProofOptions
from oneleader.modelcheck.proof.changing_members import add_own_clauses, changes_members, try_theorem
from oneleader.modelcheck.proof.counterexamples import FailedProof, ProofFailure
from oneleader.modelcheck.proof.counters.obstacles import find_obstacle
from oneleader.modelcheck.proof.counters.prove import prove_with_counters, shorten_search
from oneleader.modelcheck.proof.diagnosis import Examination, try_clauses
from oneleader.modelcheck.proof.encode.setting import UnprovableError
from oneleader.modelcheck.proof.findings import Announcement, Diagnosis, Finding, Findings
from oneleader.modelcheck.proof.handover import Handover
from oneleader.modelcheck.proof.inferred_clauses import format_clauses
from oneleader.modelcheck.proof.lease_advice import describe_lease_templates
from oneleader.modelcheck.proof.networks import WEAKEST_NETWORK
from oneleader.modelcheck.proof.other_properties import prove_other_properties
from oneleader.modelcheck.proof.recovery.extend import try_recovery
from oneleader.modelcheck.proof.recovery.schedule import list_recovers
from oneleader.modelcheck.proof.result import Proof
from oneleader.modelcheck.proof.scope import resolve_assumptions
from oneleader.modelcheck.proof.searches import plan_searches
from oneleader.modelcheck.proof.solvers import MissingSolverError, require_solvers, z3_version
from oneleader.modelcheck.proof.statements import format_fault_kinds
from oneleader.modelcheck.proof.stored_attempt import StoredAttempt
from oneleader.modelcheck.proof.stored_invariants import (
    SolverHints,
    load_previous_invariant,
    may_reuse,
    save_hints,
    save_invariant,
)
from oneleader.modelcheck.proof.suggestions import suggest_clauses
from oneleader.modelcheck.search.verdict import Verdict
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.protocol import Check, PropertyKind, Protocol

Conclusion = tuple[Proof, ProofFailure | None]
"""A proof, which may be incomplete, and a counterexample or other reason why it is."""

SEARCH_SECONDS_AFTER_VIOLATION = 30.0
"""The time for finding an invariant once a liveness violation has decided the answer."""


@dataclass
class ProofTask:
    """A spec to prove or refute, and what the strategies have found so far.

    Attributes:
        original: The spec as the user wrote it.
        protocol: The spec with the user's additional clauses.
        use_stored: Whether to try stored invariants. One that is found is stored in any case.
        announce: Receives each result as soon as it is proved.
        show_interim: Called if the proof takes long, when `summarize` has something to show. If it is None, an
            unfinished proof is not examined.
        verdicts: The verdicts of the spec's checks.
        liveness_failure: A violation of a liveness property, after which only safety is still proved.
        stored_proof: The proof from a stored invariant, while the spec's other checks still have to run.
        stored: The attempt with the stored invariants, if the options allow one.
    """

    original: Protocol
    protocol: Protocol
    options: ProofOptions
    use_stored: bool
    announce: Callable[[Announcement], None] = lambda _: None
    show_interim: Callable[[], None] | None = None
    verdicts: list[Verdict] = field(default_factory=list)
    liveness_failure: ProofFailure | None = None
    stored_proof: Proof | None = None
    stored: StoredAttempt | None = None
    handover: Handover | None = None
    findings: Findings = field(init=False)

    def __post_init__(self) -> None:
        self.findings = Findings(self.protocol, self.options, self.announce)
        self.options = replace(self.options, observer=self.findings.observer)

    def summarize(self) -> Conclusion:
        """Return what is known so far. This may be called at any time."""
        latest = self.findings.summarize()
        failure = self.liveness_failure or latest.failure
        if failure is not None and failure.is_real and not latest.proof.proved:
            return make_unattempted_proof(self.protocol, self.options), failure
        return latest.proof, failure


# Proving or refuting a spec ------------------------------------------------------------------------------------------


def _run_first_check(task: ProofTask, run: RunContext) -> Conclusion | Reason:
    """Most wrong specs fail within the bounds of their own checks, which is much cheaper than a failed proof."""
    return _refute(task, task.protocol, task.protocol.checks[:1], run)


def _try_stored_invariants(task: ProofTask, run: RunContext) -> Conclusion | Reason:
    assert task.stored is not None
    with closing(task.stored):
        proof, partial_proofs = task.stored.prove_safety(run)
        for result in filter(None, (*partial_proofs, proof)):
            task.findings.add(result)
        if proof is None:
            return Reason.INCONCLUSIVE
        task.stored_proof = task.stored.prove_recovery(run) or proof
    # The answer must not depend on an earlier run, so its invariant replaces only the search.
    if proof.inferred == task.stored.previous or _needs_more_checks(task.stored_proof, task.verdicts):
        return Reason.INCONCLUSIVE
    return task.stored_proof, None


def _run_other_checks(task: ProofTask, run: RunContext) -> Conclusion | Reason:
    """Clauses about messages disable reductions, so these larger checks run without the user's clauses."""
    return _refute(task, task.original, task.original.checks[1:], run)


def _search_for_shallow_bug(task: ProofTask, run: RunContext) -> Conclusion | Reason:
    """Look for a bug that the spec's checks, if any, are too small for. Inference fails on it only after minutes."""
    checks = _list_shallow_checks(task)
    return _refute(replace(task, verdicts=[]), task.original, checks, run, counterexamples.SHALLOW_SEARCH_STATES)


def _list_shallow_checks(task: ProofTask) -> list[Check]:
    return counterexamples.list_shallow_checks(task.original, task.options.sizes)


def _prove_only_safety(task: ProofTask, run: RunContext) -> Conclusion:
    """Add a complete safety proof to the violation if one is found quickly. The answer does not depend on it."""
    protocol = task.protocol
    options = replace(task.options, search_seconds=min(task.options.search_seconds, SEARCH_SECONDS_AFTER_VIOLATION))
    if task.stored is not None:
        task.stored.close()
    proof = task.stored_proof
    with suppress(MissingSolverError, UnprovableError):
        if proof is None and task.use_stored:
            proof = own_clauses.prove_from_stored(protocol, options, run)
        proof = proof or prove(protocol, options, run)
    return proof if proof and proof.proved else make_unattempted_proof(protocol, options), task.liveness_failure


def _prove_by_induction(task: ProofTask, run: RunContext) -> Conclusion:
    """Prove the spec and then its recovery, or else explain why the proof is incomplete."""
    protocol, options = task.protocol, task.options
    if task.stored_proof is not None:
        return task.stored_proof, None
    violations: list[ProofFailure] = []

    def is_refuted(limited: RunContext) -> bool:
        unattempted = make_unattempted_proof(protocol, options)
        seconds = counterexamples.PREFLIGHT_CHECK_SECONDS
        if violation := counterexamples.explore_larger_checks(unattempted, options, seconds, limited):
            violations.append(violation)
        return bool(violations)

    require_solvers()
    proof = prove(protocol, replace(options, reuses_invariant=task.use_stored and may_reuse(run)), run, is_refuted)
    has_unused_time = proof.was_out_of_time and time.monotonic() < options.search_deadline
    if not violations:
        task.findings.add(proof)
        proof = task.findings.improve(proof)
    if proof.proved:
        proof = try_recovery(proof, options, run)
        if may_reuse(run):
            # The clauses of the theorem are no invariant by themselves.
            save_invariant(protocol, "" if proof.uses_membership_theorem else format_clauses(proof.inferred))
            uses = next((size.uses for size in proof.sizes if size.size is None), {})
            save_hints(protocol, SolverHints(proof.clauses, uses, proof.network == WEAKEST_NETWORK))
        return proof, None
    if violations:
        return proof, violations[0]
    proof = replace(_add_found_clauses(task, proof, run), has_unused_time=has_unused_time)
    if task.handover is not None:
        task.handover.note_failure()
    failure = explain_failed_proof(proof, options, run)
    if task.handover is not None:
        task.handover.stop_examining()
    task.findings.add(Diagnosis(proof, failure))
    if failure is not None and proof.counters is None:
        failure = replace(failure, suggestion=suggest_clauses(failure, options, run))
    if failure is None or not failure.is_real:
        task.findings.add(Diagnosis(proof, failure))
        proof = task.findings.improve(prove_other_properties(task.findings.improve(proof), options, run, prove))
    is_final = proof.was_out_of_time or (failure is not None and failure.is_real)
    return proof if is_final else try_recovery(proof, options, run), failure


def _add_found_clauses(task: ProofTask, proof: Proof, run: RunContext) -> Proof:
    """If the time ran out before any candidate invariant, show where the clauses that were found fall short."""
    if not proof.was_out_of_time or proof.inferred or count_proved_sizes(proof) or task.protocol.timed:
        return proof
    options, found = task.options, task.findings.list_clauses()
    if found.declarations and found.network == proof.network:
        with suppress(OutOfTimeError, SpecError):
            limited = run.until(options.search_deadline + options.overtime_seconds)
            trial = task.findings.complete(try_clauses(task.protocol, found, options, limited, prove))
            if trial.unproved and any(size.answers for size in trial.sizes):
                return replace(trial, was_out_of_time=True, search_limits=proof.search_limits, reduced=proof.reduced)
    return proof


def _examine(task: ProofTask, emit: Callable[[Finding], None], run: RunContext) -> None:
    if task.liveness_failure is None:
        best, found = task.findings.summarize().proof, task.findings.list_clauses()
        Examination(task.protocol, task.options, prove, emit).run(best, found, run, use_stored=task.use_stored)


def _after_half_the_search_time(task: ProofTask) -> float:
    return time.monotonic() + task.options.search_seconds / 2


def _after_the_shallow_search(task: ProofTask) -> float:
    # Nobody has chosen the bounds of a derived check, which may have hundreds of values of `given` constants.
    limit = math.inf if task.original.checks else time.monotonic() + counterexamples.DERIVED_CHECK_SECONDS
    return min(limit, _after_half_the_search_time(task))


STRATEGIES: tuple[Strategy[ProofTask, Conclusion], ...] = (
    Strategy(
        "model-checking the spec first",
        _run_first_check,
        applies=lambda task: task.options.search,
        deadline=_after_half_the_search_time,
    ),
    Strategy(
        "looking for a stored invariant",
        _try_stored_invariants,
        applies=lambda task: task.stored is not None and not task.liveness_failure,
    ),
    Strategy(
        "running the spec's other checks",
        _run_other_checks,
        applies=lambda task: task.options.search and not task.liveness_failure and len(task.original.checks) > 1,
        deadline=_after_half_the_search_time,
    ),
    Strategy(
        "a liveness property is violated; proving the safety properties anyway",
        _prove_only_safety,
        applies=lambda task: task.liveness_failure is not None,
    ),
    Strategy(
        "looking for a shallow bug",
        _search_for_shallow_bug,
        applies=lambda task: task.options.search and task.stored_proof is None and bool(_list_shallow_checks(task)),
        deadline=_after_the_shallow_search,
    ),
    Strategy("proving the safety properties", _prove_by_induction),
)


def prove_or_refute(task: ProofTask, run: RunContext) -> Conclusion:
    """Decide a spec's safety properties as far as the time limits allow. Raises like `prove`."""
    with ExitStack() as cleanup:
        if task.options.search and task.use_stored:
            previous = load_previous_invariant(task.protocol) if may_reuse(run) else ()
            task.stored = cleanup.enter_context(closing(StoredAttempt(task.protocol, task.options, previous)))
            if task.protocol.checks:
                task.stored.start(run)
        if task.show_interim is not None:
            seconds = task.options.search_seconds
            task.handover = Handover(task.findings, partial(_examine, task), task.show_interim, seconds, run)
            run = cleanup.enter_context(closing(task.handover)).watch(run)
        conclusion = run_strategies(STRATEGIES, task, run)
    if isinstance(conclusion, Reason):  # The last strategy has a result unless the whole run is out of time.
        raise OutOfTimeError
    return conclusion


def _refute(
    task: ProofTask, protocol: Protocol, checks: Sequence[Check], run: RunContext, max_states: int = 0
) -> Conclusion | Reason:
    options = task.options
    seconds = min(counterexamples.PREFLIGHT_CHECK_SECONDS, options.search_seconds)
    violation = counterexamples.explore_requested_sizes(
        make_unattempted_proof(protocol, options), options.sizes, seconds, run, checks, task.verdicts.append, max_states
    )
    if violation is None or violation.is_liveness:
        task.liveness_failure = violation
        return Reason.INCONCLUSIVE
    return make_unattempted_proof(task.protocol, options), violation


def _needs_more_checks(proof: Proof, verdicts: Sequence[Verdict]) -> bool:
    """Return whether the later checks could still reveal a dead end, or run code that the first one did not."""
    has_open_goal = any(claim.name in proof.not_decided for claim in list_recovers(proof.original))
    return not proof.proved or has_open_goal or any(verdict.coverage.missing for verdict in verdicts)


# Proving by induction ------------------------------------------------------------------------------------------------

Refuter = Callable[[RunContext], bool]
"""Looks for a counterexample with more processes, and returns whether it has found one."""


def _plan_induction(attempts: Attempts, is_refuted: Refuter | None) -> Iterator[Strategy[Attempts, Proof]]:
    """Yield the strategies for one group of properties. `searches` orders the searches for an invariant."""
    options = attempts.options
    if not options.search:
        yield Strategy("trying the spec's own clauses", own_clauses.prove_with_own_clauses)
        return

    def search_deadline(_: Attempts) -> float:
        return options.search_deadline

    yield Strategy("checking that the encoding supports the spec", own_clauses.stop_if_hopeless)
    yield Strategy("trying the spec's own clauses", own_clauses.try_own_invariant, own_clauses.has_own_invariant)
    yield Strategy("applying the theorem about membership change", try_theorem, changes_members)
    yield Strategy("adding the spec's own clauses", add_own_clauses, lambda _: bool(attempts.reduced), search_deadline)
    yield Strategy(
        "checking that the search supports the spec",
        searches.check_searchable,
        searches.has_variable_arithmetic,
        search_deadline,
    )
    # This is a generator, so the strategies above have run by now.
    for search in plan_searches(attempts.protocol, attempts.assumptions) if attempts.is_searchable else ():
        if search.is_slow and is_refuted is not None:
            stop = partial(_stop_if_refuted, is_refuted)
            yield Strategy("running the spec's checks with one more process", stop, deadline=search_deadline)
            is_refuted = None
        yield Strategy(
            f"searching for an inductive invariant{search.description}", search.attempt, deadline=search_deadline
        )
    yield Strategy("trying the clauses that were found", _try_partial_invariant, _needs_explanation, search_deadline)
    yield Strategy(
        f"the search for an invariant reached its limit of {options.search_seconds:g} s",
        own_clauses.recover_from_timeout,
        applies=lambda _: time.monotonic() > options.search_deadline,
    )
    yield Strategy("no invariant was found for the lease", _try_smallest_size, _is_lease_without_clauses)
    yield Strategy(
        "no invariant was found; continuing with the spec's own clauses",
        lambda _, run: attempts.own or own_clauses.prove_with_own_clauses(attempts, run),
        applies=lambda _: attempts.best is None,
    )


def _stop_if_refuted(is_refuted: Refuter, attempts: Attempts, run: RunContext) -> Proof | Reason:
    return make_unattempted_proof(attempts.protocol, attempts.options) if is_refuted(run) else Reason.INCONCLUSIVE


def _needs_explanation(attempts: Attempts) -> bool:
    # A complete invariant on which the solver only timed out explains more than an incomplete one.
    answers = () if attempts.best is None else (result for size in attempts.best.sizes for result in size.answers)
    is_plausible = attempts.best is not None and all(result.answer != "sat" for result in answers)
    return attempts.explain_failure is not None and not is_plausible


def _try_partial_invariant(attempts: Attempts, run: RunContext) -> Proof | Reason:
    assert attempts.explain_failure is not None
    attempts.prove(attempts.explain_failure(), attempts.assumptions, run)
    return attempts.best or Reason.INCONCLUSIVE


def _is_lease_without_clauses(attempts: Attempts) -> bool:
    has_clauses = attempts.best is not None or own_clauses.has_own_invariant(attempts)
    return not has_clauses and searches.has_lease(attempts.protocol, attempts.assumptions)


def _try_smallest_size(attempts: Attempts, run: RunContext) -> Proof | Reason:
    """Show which properties are not inductive by themselves. Larger sizes would take long, and show the same."""
    options = attempts.options
    smallest = min(options.sizes, key=lambda size: size or math.inf)
    trial = own_clauses.prove_with_own_clauses(replace(attempts, options=replace(options, sizes=(smallest,))), run)
    if all(result.answer != "sat" for result in trial.sizes[0].answers):
        return trial if len(options.sizes) == 1 else Reason.INCONCLUSIVE
    sizes = list_unfinished_sizes(attempts.protocol, options, attempts.assumptions)
    untried = (replace(size, refused="not tried, because no invariant was found") for size in sizes)
    return replace(trial, sizes=tuple(trial.sizes[0] if size.size == smallest else size for size in untried))


def _prove_group(attempts: Attempts, run: RunContext, is_refuted: Refuter | None) -> Proof:
    result = run_strategies(_plan_induction(attempts, is_refuted), attempts, run)
    if isinstance(result, Reason):
        run.check()
    proof = attempts.best if isinstance(result, Reason) else result
    assert proof is not None  # Otherwise the last strategy would have applied.
    proof = max(proof, attempts.own or proof, key=count_proved_sizes)
    # A verdict names one network, and the reduced proof does not cover a weaker one.
    if not proof.proved and proof.assumptions == attempts.assumptions:
        proof = replace(proof, reduced=attempts.reduced)
    return replace(proof, search_limits=tuple(attempts.limits), is_searchable=attempts.is_searchable)


def prove(
    protocol: Protocol, options: ProofOptions, run: RunContext = DEFAULT_RUN, is_refuted: Refuter | None = None
) -> Proof:
    """Prove the safety properties of a spec by induction, inferring an invariant if its own is insufficient.

    Args:
        protocol: The type-checked spec.
        options: The sizes, assumptions and time limits.
        run: The run that provides the workers and receives progress.
        is_refuted: Called before the longest searches, which a counterexample makes pointless.

    Returns:
        The proof, which may be incomplete. A size that the encoding does not support records the reason.

    Raises:
        MissingSolverError: A solver is not installed.
        SpecError: The timed semantics does not support the spec under these assumptions.
    """
    z3_version()
    options = options.start_clock()
    limits: list[str] = []
    if options.search and (proof := prove_with_counters(protocol, options, run, _prove_rewritten, limits.append)):
        return proof
    proof = _prove_as_written(protocol, shorten_search(options) if limits else options, run, is_refuted)
    return replace(proof, search_limits=(*limits[:1], *proof.search_limits))


def _prove_rewritten(protocol: Protocol, options: ProofOptions, run: RunContext) -> Proof:
    previous = load_previous_invariant(protocol) if options.reuses_invariant else ()
    stored = own_clauses.prove_from_stored(protocol, options, run, previous) if previous else None
    return stored or _prove_as_written(protocol, options, run)


def _prove_as_written(
    protocol: Protocol, options: ProofOptions, run: RunContext, is_refuted: Refuter | None = None
) -> Proof:
    assumptions = resolve_assumptions(protocol, options.network, options.faults)
    parts = [_prove_group(Attempts(protocol, options, assumptions), run, is_refuted)]
    for group in list_restricted_groups(protocol, parts[0].assumptions):
        run.report(f"proving the properties that assume no {format_fault_kinds(group.without)}")
        observer = options.observer.convert(lambda part: _join_parts(protocol, [*parts, part]))
        attempts = Attempts(parts[-1].protocol, replace(options, observer=observer), group, parts[0].clauses)
        parts.append(_prove_group(attempts, run, is_refuted))
    return _join_parts(protocol, parts)


def _join_parts(protocol: Protocol, parts: Sequence[Proof]) -> Proof:
    extended = parts[-1].protocol  # All parts share one spec text, which contains every invariant.
    restricted = tuple(replace(part, original=protocol, protocol=extended) for part in parts[1:])
    return replace(parts[0], protocol=extended, restricted=restricted)


# Explaining a failed proof -------------------------------------------------------------------------------------------

EXPLANATIONS: tuple[Strategy[FailedProof, ProofFailure], ...] = (
    Strategy(
        "the proof is incomplete; running the spec's checks to look for a violation",
        FailedProof.run_checks,
        deadline=lambda failed: failed.deadline,
    ),
    Strategy(
        "running the spec's first check with larger bounds",
        FailedProof.run_deeper_check,
        deadline=lambda failed: failed.deadline + failed.overtime_seconds,
    ),
    Strategy(
        "running the spec's checks with one more process",
        FailedProof.run_larger_checks,
        deadline=lambda failed: failed.deadline,
    ),
    Strategy(
        f"searching for a violation within {counterexamples.BMC_DEPTH} steps, with unbounded numbers",
        FailedProof.run_bounded_search,
        applies=lambda failed: failed.open_fixed_size is not None,
        deadline=lambda failed: failed.deadline,
    ),
    Strategy("looking for a counterexample to induction", FailedProof.find_cti, deadline=FailedProof.extend_deadline),
)


def _after_a_brief_search(failed: FailedProof) -> float:
    return min(failed.deadline, time.monotonic() + counterexamples.PREFLIGHT_CHECK_SECONDS)


LEASE_EXPLANATIONS = (
    *EXPLANATIONS[:2],
    *(replace(item, deadline=_after_a_brief_search) for item in EXPLANATIONS[2:-1]),
)
"""For a lease that has no invariant yet. Searches with clocks rarely finish, and its templates say more than a
counterexample to induction.
"""


def explain_failed_proof(proof: Proof, options: ProofOptions, run: RunContext = DEFAULT_RUN) -> ProofFailure | None:
    """Return the best explanation for a failed proof that is found within the time limit."""
    is_bare = all(claim.kind is not PropertyKind.INVARIANT for claim in proof.protocol.properties)
    has_templates = options.search and is_bare and any(describe_lease_templates(proof))
    # The remedy for an unsupported counter is to rewrite it, which a counterexample to induction does not show.
    explanations = EXPLANATIONS[:-1] if options.search and find_obstacle(proof.original) else EXPLANATIONS
    failure = run_strategies(LEASE_EXPLANATIONS if has_templates else explanations, FailedProof(proof, options), run)
    return None if isinstance(failure, Reason) else failure
