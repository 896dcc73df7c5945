"""Prove the safety properties of a spec by induction, and infer an invariant if the spec's own is insufficient.

`prove` takes one group of properties at a time, and works through `PLAN` until a row has a result. Only a row starts
work. The searches with templates pause at the end of each `Turn`, and continue in the next one.
"""

import math
import time
from collections.abc import Callable, Iterator
from contextlib import closing, suppress
from dataclasses import dataclass, replace
from functools import cached_property, partial

from oneleader.modelcheck.base import budgets
from oneleader.modelcheck.base.cpu_budget import CpuBudget
from oneleader.modelcheck.base.jobs import has_free_core
from oneleader.modelcheck.base.run import DEFAULT_RUN, OutOfTimeError, RunContext
from oneleader.modelcheck.base.scheduler import Reason, Strategy, run_strategies
from oneleader.modelcheck.proof.explain.counterexamples import Refutation, make_refutation
from oneleader.modelcheck.proof.fixed_sizes import NAME, FixedSizeProver
from oneleader.modelcheck.proof.handover import Handover
from oneleader.modelcheck.proof.prove_counters import prove_with_counters, shorten_search
from oneleader.modelcheck.proof.search import own_clauses, searches
from oneleader.modelcheck.proof.search.attempts import (
    Attempts,
    ProofOptions,
    count_proved_sizes,
    join_parts,
    list_restricted_groups,
    list_unfinished_sizes,
)
from oneleader.modelcheck.proof.search.changing_members import add_own_clauses, changes_members, try_theorem
from oneleader.modelcheck.proof.search.data_properties import (
    has_data_property,
    list_relating_properties,
    suits_data_search,
)
from oneleader.modelcheck.proof.search.searches import Search, plan_searches
from oneleader.modelcheck.proof.search.stored_invariants import load_previous_invariant
from oneleader.modelcheck.proof.search.stored_proofs import has_stored_proof, repeat_stored_proof
from oneleader.modelcheck.proof.side_search import SideSearch
from oneleader.modelcheck.proof.trusted.networks import covers_network
from oneleader.modelcheck.proof.trusted.result import Proof
from oneleader.modelcheck.proof.trusted.scope import resolve_assumptions
from oneleader.modelcheck.proof.trusted.solvers import z3_version
from oneleader.modelcheck.proof.trusted.statements import format_fault_kinds
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Protocol


@dataclass
class Induction:
    """The work on one group of properties.

    Attributes:
        side: The search without templates.
        handover: The examination of the unfinished proof, if a user is waiting for one.
    """

    attempts: Attempts
    side: SideSearch
    handover: Handover | None

    @cached_property
    def queue(self) -> list[Search]:
        """The searches with templates that have not ended, most promising first."""
        attempts = self.attempts
        return plan_searches(attempts.protocol, attempts.assumptions) if attempts.is_searchable else []

    @cached_property
    def optional_budget(self) -> CpuBudget:
        """The time for any number of processes, from the moment at which nothing else remains to be proved."""
        return CpuBudget(0.0 if self.is_about_data else budgets.OPTIONAL_SIZE_SECONDS)

    @property
    def is_satisfied(self) -> bool:
        """Whether all required sizes are proved, and the optional one has had its time."""
        is_late = time.monotonic() >= self.attempts.options.optional_deadline
        return self.side.lacks_only_optional_size and (is_late or self.optional_budget.seconds_left <= 0)

    @cached_property
    def is_about_data(self) -> bool:
        """Whether the templates will probably fail, so that the other searches go first."""
        return self.side.is_wanted and has_data_property(self.attempts.protocol)


Step = Strategy[Induction, Proof]


@immutable
class Turn:
    """A share of time for the searches with templates. It ends early once it no longer `applies`."""

    cpu_seconds: Callable[[], float]
    applies: Callable[[Induction], bool] = lambda _: True


def _make_step(
    name: str,
    attempt: Callable[[Attempts, RunContext], Proof | Reason],
    applies: Callable[[Attempts], bool] = lambda _: True,
) -> Step:
    return Strategy(name, lambda task, run: attempt(task.attempts, run), lambda task: applies(task.attempts))


def _limit(step: Step, cpu_seconds: Callable[[], float] = lambda: math.inf) -> Step:
    """Make a step count as a search, which ends with the user's time limit."""
    return replace(
        step,
        deadline=lambda task: task.attempts.options.search_deadline,
        budget=lambda task: min(cpu_seconds(), task.attempts.options.cpu_seconds_left),
    )


def _limit_to_half(step: Step, cpu_seconds: Callable[[], float] = lambda: math.inf) -> Step:
    """Make a step count as a search that leaves half of the remaining time to the later ones."""
    return replace(
        step,
        deadline=lambda task: (time.monotonic() + task.attempts.options.search_deadline) / 2,
        budget=lambda task: min(cpu_seconds(), task.attempts.options.cpu_seconds_left / 2),
    )


def _iter_steps(task: Induction, run: RunContext) -> Iterator[Step]:
    """Yield the steps of the plan. Each has run before the next one is chosen."""
    if not task.attempts.options.search:
        yield _make_step("trying the spec's own clauses", own_clauses.prove_without_search)
        return
    for row in PLAN:
        if isinstance(row, Turn):
            yield from _iter_turn(task, row)
        elif row is not START_IC3 or has_free_core(run):
            yield row


def _iter_turn(task: Induction, turn: Turn) -> Iterator[Step]:
    attempts, budget = task.attempts, CpuBudget(turn.cpu_seconds())
    attempts.should_pause = lambda: budget.seconds_left <= 0 or not turn.applies(task) or task.is_satisfied
    while not attempts.should_pause() and not task.side.is_decisive and task.queue:
        search = task.queue[0]
        if not (search.is_slow and attempts.has_stalled):
            yield _limit(Strategy(f"searching for an inductive invariant{search.description}", _continue_search))
        if attempts.paused is None or not attempts.should_pause():
            attempts.paused = None
            del task.queue[0]


def _continue_search(task: Induction, run: RunContext) -> Proof | Reason:
    return task.queue[0].attempt(task.attempts, task.side.watch(run))


def _repeat_stored_proof(attempts: Attempts, run: RunContext) -> Proof | Reason:
    """Also prove the election by itself, if the earlier command had no use or no time for that."""
    proof = repeat_stored_proof(attempts, run)
    if isinstance(proof, Reason) or proof.proved or proof.reduced is not None or not attempts.options.proves_parts:
        return proof
    prover = FixedSizeProver(attempts, lambda _: None)
    reduced = prover.prove_election(run, may_search=False)
    if reduced is None and attempts.options.optional_deadline == math.inf:
        with suppress(OutOfTimeError):
            reduced = prover.prove_election(run.within_cpu(budgets.OPTIONAL_SIZE_SECONDS), may_search=True)
        run.check()
    return replace(proof, reduced=reduced)


def _search_data_clauses(task: Induction, run: RunContext) -> Reason:
    task.side.search_data_clauses(run)
    return Reason.INCONCLUSIVE


def _may_search_data(task: Induction, *, relates_processes: bool = False) -> bool:
    """Return whether the search can read the spec, and whether a property `relates_processes` is as given."""
    protocol = task.attempts.protocol
    is_open = task.side.is_open and not task.attempts.options.has_searched_data
    is_readable = is_open and suits_data_search(protocol, task.attempts.assumptions)
    return is_readable and bool(list_relating_properties(protocol)) == relates_processes


def _start_ic3(task: Induction, _: RunContext) -> Reason:
    task.side.start_job()
    return Reason.INCONCLUSIVE


def _run_ic3(task: Induction, run: RunContext) -> Reason:
    task.side.run_here(run)
    return Reason.INCONCLUSIVE


def _examine(task: Induction, run: RunContext) -> Reason:
    assert task.handover is not None
    task.handover.examine(task.side.watch(run))
    return Reason.INCONCLUSIVE


def _needs_examination(task: Induction) -> bool:
    is_wanted = task.handover is not None and not task.handover.is_started
    return is_wanted and not task.side.is_complete and not task.side.lacks_only_optional_size and bool(task.queue)


def _is_out_of_time(attempts: Attempts) -> bool:
    return time.monotonic() > attempts.options.search_deadline or attempts.options.cpu_seconds_left <= 0


def _recover_from_timeout(attempts: Attempts, run: RunContext) -> Proof:
    limit = min(attempts.options.search_seconds, attempts.options.search_cpu_seconds)
    run.report(f"the search for an invariant reached its limit of {limit:g} s")
    return own_clauses.recover_from_timeout(attempts, run)


def _keep_own_clauses(attempts: Attempts, run: RunContext) -> Proof:
    return attempts.own or own_clauses.prove_with_own_clauses(attempts, run)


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


START_IC3 = _limit(Strategy(f"starting {NAME} on another core", _start_ic3, lambda task: task.side.can_start))
"""Without a free core, this row is skipped, and the search waits for `RUN_IC3`."""
RUN_IC3: Step = Strategy(f"turning to {NAME}", _run_ic3, lambda task: task.side.can_start)
SEARCH_DATA: Step = Strategy(
    "searching for an inductive invariant about the spec's data", _search_data_clauses, _may_search_data
)

PLAN: tuple[Step | Turn, ...] = (
    # The clauses that are already known
    _make_step("trying the clauses that an earlier run has learned", _repeat_stored_proof, has_stored_proof),
    _make_step("checking that the encoding supports the spec", own_clauses.stop_if_hopeless),
    _make_step("trying the spec's own clauses", own_clauses.try_own_invariant, own_clauses.has_own_invariant),
    _make_step("applying the theorem about membership change", try_theorem, changes_members),
    _limit(_make_step("adding the spec's own clauses", add_own_clauses, lambda attempts: bool(attempts.reduced))),
    _limit(
        _make_step(
            "checking that the search supports the spec", searches.check_searchable, searches.has_variable_arithmetic
        )
    ),
    # The searches
    Turn(lambda: budgets.FIRST_TURN_SECONDS, lambda task: not task.is_about_data and task.attempts.blamed is None),
    _limit_to_half(replace(SEARCH_DATA, applies=partial(_may_search_data, relates_processes=True))),
    START_IC3,
    _limit_to_half(SEARCH_DATA, lambda: budgets.BRIEF_DATA_SEARCH_SECONDS),
    _limit_to_half(
        replace(RUN_IC3, applies=lambda task: task.is_about_data and task.side.can_start),
        lambda: budgets.FIRST_IC3_SECONDS,
    ),
    Turn(lambda: budgets.SECOND_TURN_SECONDS),
    _limit_to_half(
        replace(RUN_IC3, applies=lambda task: not task.is_about_data and task.side.can_start),
        lambda: budgets.SECOND_TURN_SECONDS,
    ),
    _limit(Strategy("examining the unfinished proof", _examine, _needs_examination)),  # Each search has had a turn.
    Turn(lambda: budgets.THIRD_TURN_SECONDS),
    _limit(RUN_IC3),
    Turn(lambda: math.inf, lambda task: not task.side.is_complete),
    Strategy(f"collecting the results of {NAME}", lambda task, run: task.side.finish(run), lambda t: t.side.is_wanted),
    # What to show if they have failed
    _limit(_make_step("trying the clauses that were found", _try_partial_invariant, _needs_explanation)),
    _make_step("no time is left for a search", _recover_from_timeout, _is_out_of_time),
    _make_step("no invariant was found for the lease", _try_smallest_size, _is_lease_without_clauses),
    _make_step(
        "no invariant was found; continuing with the spec's own clauses",
        _keep_own_clauses,
        lambda attempts: attempts.best is None,
    ),
)


def prove_about_data(protocol: Protocol, options: ProofOptions, run: RunContext) -> Proof | None:
    """Take only the search for clauses about data from the plan. Return its proof if that covers the fixed sizes."""
    attempts = Attempts(protocol, options, resolve_assumptions(protocol, options.network, options.faults))
    with closing(SideSearch(attempts, run)) as side:
        side.search_data_clauses(run)
        proof = side.finish(run) if side.is_complete else None
    if not isinstance(proof, Proof):
        return None
    assert covers_network(protocol, attempts.assumptions, proof.network)
    reduced = attempts.reduced
    # A verdict names one network, which the reduced proof must cover.
    is_useful = reduced is not None and reduced.claimed_network.is_growing_set and not proof.proved
    return replace(proof, reduced=reduced if is_useful else None)


def starts_with_data(protocol: Protocol, options: ProofOptions) -> bool:
    """Return whether `prove_about_data` is the first search of the plan, and nothing would follow its success."""
    assumptions = resolve_assumptions(protocol, options.network, options.faults)
    attempts = Attempts(protocol, options, assumptions)
    if options.requires_any or not suits_data_search(protocol, assumptions) or has_stored_proof(attempts):
        return False
    is_plain = not own_clauses.has_own_invariant(attempts) and not list_restricted_groups(protocol, assumptions)
    return is_plain and not changes_members(attempts) and has_data_property(protocol)


def _prove_group(attempts: Attempts, run: RunContext, handover: Handover | None) -> Proof:
    with closing(SideSearch(attempts, run)) as side:
        task = Induction(attempts, side, handover)
        result = run_strategies(_iter_steps(task, run), task, run)
    if isinstance(result, Refutation):
        return result
    if isinstance(result, Reason):
        run.check()
    proof = attempts.best if isinstance(result, Reason) else result
    assert proof is not None  # Otherwise the last strategy would have applied.
    proof = max(proof, attempts.own or proof, key=count_proved_sizes)
    if count_proved_sizes(proof) and not covers_network(attempts.protocol, attempts.assumptions, proof.network):
        raise AssertionError(f"a proof for {proof.network} does not cover {attempts.assumptions.network}")
    # A verdict names one network, and the reduced proof does not cover a weaker one.
    if not proof.proved and proof.assumptions == attempts.assumptions:
        proof = replace(proof, reduced=proof.reduced or attempts.reduced)
    elif proof.proved:
        proof = replace(proof, reduced=None)
    return replace(proof, search_limits=tuple(attempts.limits), is_searchable=attempts.is_searchable)


def prove(
    protocol: Protocol,
    options: ProofOptions,
    run: RunContext = DEFAULT_RUN,
    handover: Handover | None = None,
) -> Proof:
    """Prove the safety properties of a spec by induction, inferring an invariant if its own is insufficient.

    Args:
        protocol: The type-checked spec.
        options: The sizes, assumptions and time limits.
        run: The run that provides the workers and receives progress.
        handover: Examines the proof if the first searches leave it unfinished.

    Returns:
        A `Refutation`, or else the proof, which may be incomplete. An unsupported size records the reason.

    Raises:
        MissingSolverError: A solver is not installed.
        SpecError: The timed semantics does not support the spec under these assumptions.
    """
    z3_version()
    options = options.start_clock().start_budget()
    limits: list[str] = []
    prove_rewritten = partial(_prove_rewritten, handover)
    if options.search and (proof := prove_with_counters(protocol, options, run, prove_rewritten, limits.append)):
        return proof
    options = shorten_search(options) if limits else options
    proof = _prove_as_written(protocol, options, run, handover)
    return replace(proof, search_limits=(*limits[:1], *proof.search_limits))


def _prove_rewritten(handover: Handover | None, protocol: Protocol, options: ProofOptions, run: RunContext) -> Proof:
    previous = load_previous_invariant(protocol) if options.reuses_invariant else ()
    stored = own_clauses.prove_from_stored(protocol, options, run, previous) if previous else None
    return stored or _prove_as_written(protocol, options, run, handover)


def _prove_as_written(protocol: Protocol, options: ProofOptions, run: RunContext, handover: Handover | None) -> Proof:
    assumptions = resolve_assumptions(protocol, options.network, options.faults)
    parts = [_prove_group(Attempts(protocol, options, assumptions), run, handover)]
    for group in list_restricted_groups(protocol, parts[0].assumptions):
        if isinstance(parts[-1], Refutation):
            break
        run.report(f"proving the properties that assume no {format_fault_kinds(group.without)}")
        observer = options.observer.convert(lambda part: join_parts(protocol, [*parts, part]))
        attempts = Attempts(parts[-1].protocol, replace(options, observer=observer), group, parts[0].clauses)
        parts.append(_prove_group(attempts, run, handover))
    if isinstance(last := parts[-1], Refutation):
        return make_refutation(protocol, options, last.failure)
    return join_parts(protocol, parts)
