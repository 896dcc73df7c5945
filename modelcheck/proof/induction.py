"""Prove the safety properties of a spec by induction, and infer an invariant if the spec's own is insufficient.

`prove` takes one group of properties at a time, and tries the strategies of `_plan_induction` until one has a result.
The search without templates runs beside them, as `side_search` describes.
"""

from __future__ import annotations

import math
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import closing
from dataclasses import replace
from functools import partial

from oneleader.modelcheck.base.run import DEFAULT_RUN, RunContext
from oneleader.modelcheck.base.scheduler import Reason, Strategy, run_strategies
from oneleader.modelcheck.proof.explain.counterexamples import ProofFailure, Refutation, make_refutation
from oneleader.modelcheck.proof.prove_counters import prove_with_counters, shorten_search
from oneleader.modelcheck.proof.search import own_clauses, searches
from oneleader.modelcheck.proof.search.attempts import (
    Attempts,
    ProofOptions,
    count_proved_sizes,
    list_restricted_groups,
    list_unfinished_sizes,
)
from oneleader.modelcheck.proof.search.changing_members import add_own_clauses, changes_members, try_theorem
from oneleader.modelcheck.proof.search.searches import plan_searches
from oneleader.modelcheck.proof.search.stored_invariants import load_previous_invariant
from oneleader.modelcheck.proof.search.stored_proofs import has_stored_proof, repeat_stored_proof
from oneleader.modelcheck.proof.side_search import SideSearch
from oneleader.modelcheck.proof.trusted.networks import covers_network
from oneleader.modelcheck.proof.trusted.result import Proof
from oneleader.modelcheck.proof.trusted.scope import resolve_assumptions
from oneleader.modelcheck.proof.trusted.solvers import z3_version
from oneleader.modelcheck.proof.trusted.statements import format_fault_kinds
from oneleader.spec.protocol import Protocol

Refuter = Callable[[RunContext], ProofFailure | None]
"""Looks for a counterexample with more processes."""


def _plan_induction(
    attempts: Attempts, side: SideSearch, refute: Refuter | None
) -> Iterator[Strategy[Attempts, Proof]]:
    """Yield the strategies for one group of properties. `searches` orders the searches for an invariant."""
    options = attempts.options
    if not options.search:
        yield Strategy("trying the spec's own clauses", own_clauses.prove_without_search)
        return

    limited: Callable[..., Strategy[Attempts, Proof]] = partial(
        Strategy, deadline=lambda _: options.search_deadline, budget=lambda _: options.cpu_seconds_left
    )

    yield Strategy("trying the clauses that an earlier run has learned", repeat_stored_proof, has_stored_proof)
    yield Strategy("checking that the encoding supports the spec", own_clauses.stop_if_hopeless)
    yield Strategy("trying the spec's own clauses", own_clauses.try_own_invariant, own_clauses.has_own_invariant)
    yield Strategy("applying the theorem about membership change", try_theorem, changes_members)
    yield limited("adding the spec's own clauses", add_own_clauses, lambda _: bool(attempts.reduced))
    yield limited(
        "checking that the search supports the spec", searches.check_searchable, searches.has_variable_arithmetic
    )
    # This is a generator, so the strategies above have run by now.
    for search in plan_searches(attempts.protocol, attempts.assumptions) if attempts.is_searchable else ():
        if search.is_slow and refute is not None:
            stop = partial(_stop_if_refuted, refute)
            yield limited("running the spec's checks with one more process", stop, lambda _: not side.is_complete)
            refute = None
        if search.is_slow and attempts.has_stalled:
            continue
        yield limited(f"searching for an inductive invariant{search.description}", partial(side.accompany, search))
    yield Strategy("turning to the search without templates", side.finish, lambda _: side.is_wanted)
    yield limited("trying the clauses that were found", _try_partial_invariant, _needs_explanation)
    limit = min(options.search_seconds, options.search_cpu_seconds)
    yield Strategy(
        f"the search for an invariant reached its limit of {limit:g} s",
        own_clauses.recover_from_timeout,
        applies=lambda _: time.monotonic() > options.search_deadline or options.cpu_seconds_left <= 0,
    )
    yield Strategy("no invariant was found for the lease", _try_smallest_size, _is_lease_without_clauses)
    yield Strategy(
        "no invariant was found; continuing with the spec's own clauses",
        lambda _, run: attempts.own or own_clauses.prove_with_own_clauses(attempts, run),
        applies=lambda _: attempts.best is None,
    )


def _stop_if_refuted(refute: Refuter, attempts: Attempts, run: RunContext) -> Proof | Reason:
    failure = refute(run)
    return Reason.INCONCLUSIVE if failure is None else make_refutation(attempts.protocol, attempts.options, failure)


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


def _prove_group(attempts: Attempts, run: RunContext, refute: Refuter | None) -> Proof:
    with closing(SideSearch(attempts, run)) as side:
        result = run_strategies(_plan_induction(attempts, side, refute), attempts, run)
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
    protocol: Protocol, options: ProofOptions, run: RunContext = DEFAULT_RUN, refute: Refuter | None = None
) -> Proof:
    """Prove the safety properties of a spec by induction, inferring an invariant if its own is insufficient.

    Args:
        protocol: The type-checked spec.
        options: The sizes, assumptions and time limits.
        run: The run that provides the workers and receives progress.
        refute: Called before the longest searches, which a counterexample makes pointless.

    Returns:
        A `Refutation`, or else the proof, which may be incomplete. An unsupported size records the reason.

    Raises:
        MissingSolverError: A solver is not installed.
        SpecError: The timed semantics does not support the spec under these assumptions.
    """
    z3_version()
    options = options.start_clock().start_budget()
    limits: list[str] = []
    if options.search and (proof := prove_with_counters(protocol, options, run, _prove_rewritten, limits.append)):
        return proof
    proof = _prove_as_written(protocol, shorten_search(options) if limits else options, run, refute)
    return replace(proof, search_limits=(*limits[:1], *proof.search_limits))


def _prove_rewritten(protocol: Protocol, options: ProofOptions, run: RunContext) -> Proof:
    previous = load_previous_invariant(protocol) if options.reuses_invariant else ()
    stored = own_clauses.prove_from_stored(protocol, options, run, previous) if previous else None
    return stored or _prove_as_written(protocol, options, run)


def _prove_as_written(
    protocol: Protocol, options: ProofOptions, run: RunContext, refute: Refuter | None = None
) -> Proof:
    assumptions = resolve_assumptions(protocol, options.network, options.faults)
    parts = [_prove_group(Attempts(protocol, options, assumptions), run, refute)]
    for group in list_restricted_groups(protocol, parts[0].assumptions):
        if isinstance(parts[-1], Refutation):
            break
        run.report(f"proving the properties that assume no {format_fault_kinds(group.without)}")
        observer = options.observer.convert(lambda part: _join_parts(protocol, [*parts, part]))
        attempts = Attempts(parts[-1].protocol, replace(options, observer=observer), group, parts[0].clauses)
        parts.append(_prove_group(attempts, run, refute))
    if isinstance(last := parts[-1], Refutation):
        return make_refutation(protocol, options, last.failure)
    return _join_parts(protocol, parts)


def _join_parts(protocol: Protocol, parts: Sequence[Proof]) -> Proof:
    extended = parts[-1].protocol  # All parts share one spec text, which contains every invariant.
    restricted = tuple(replace(part, original=protocol, protocol=extended) for part in parts[1:])
    return replace(parts[0], protocol=extended, restricted=restricted)
