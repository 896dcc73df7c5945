"""Prove an election's properties about application data with the relational search, the fixed sizes first."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace

from oneleader.modelcheck.base import budgets
from oneleader.modelcheck.base.cpu_budget import CpuBudget
from oneleader.modelcheck.base.run import OutOfTimeError, RunContext
from oneleader.modelcheck.base.store.result_cache import NO_CACHE
from oneleader.modelcheck.native.errors import NATIVE_ERRORS
from oneleader.modelcheck.proof.invariants.common.clause_source import FIRST_SIZE
from oneleader.modelcheck.proof.invariants.common.inferred_clauses import (
    FoundClauses,
    ProposedInvariant,
    phrase_invariant,
)
from oneleader.modelcheck.proof.invariants.common.search import SAMPLED_SIZES, Invariant, PausedError
from oneleader.modelcheck.proof.invariants.data.search import DataInvariantSearch
from oneleader.modelcheck.proof.search.attempts import (
    ONLY_FIXED_SIZES,
    TRIAL_SECONDS,
    Attempts,
    list_unfinished_sizes,
    make_proof,
    make_setting,
)
from oneleader.modelcheck.proof.search.data_properties import find_election_clauses
from oneleader.modelcheck.proof.search.searches import make_search_settings
from oneleader.modelcheck.proof.trusted.clauses import append_clauses
from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.networks import WEAKEST_NETWORK
from oneleader.modelcheck.proof.trusted.result import Proof
from oneleader.modelcheck.proof.trusted.scope import Assumptions
from oneleader.modelcheck.proof.trusted.solving.discharge import discharge
from oneleader.modelcheck.proof.trusted.solving.size_problem import SizeProof
from oneleader.spec.diagnostics import SpecError

NAME = "the search for an invariant about data"


def prove_data_properties(attempts: Attempts, emit: Callable[[Proof], None], run: RunContext) -> None:
    """Search for an invariant, and pass a proof to `emit` whenever it covers another size. Raises like `run.check`."""
    assumptions = attempts.assumptions
    assumptions = assumptions if assumptions.network.is_growing_set else replace(assumptions, network=WEAKEST_NETWORK)
    try:
        if (invariant := _find_invariant(attempts, assumptions, run)) is not None:
            _prove_sizes(attempts, phrase_invariant(attempts.protocol, invariant, frozenset()), assumptions, emit, run)
    except UnprovableError as error:
        run.report(f"{NAME} does not support {error.reason}")
    except NATIVE_ERRORS as error:
        run.report(f"{NAME} needs the native engine: {error}")
    except SpecError:
        run.report(f"{NAME} has found clauses that the language cannot express")


def _find_invariant(attempts: Attempts, assumptions: Assumptions, run: RunContext) -> Invariant | None:
    """Return the invariant of as many sizes as the time allows."""
    protocol, options = attempts.protocol, attempts.options
    largest = max(size or SAMPLED_SIZES[-1] for size in options.sizes)
    sizes = [size for size in SAMPLED_SIZES if FIRST_SIZE < size <= largest]
    sizes += [size for size in SAMPLED_SIZES if size < FIRST_SIZE and size in options.sizes]
    settings = make_search_settings(protocol, assumptions)
    settings = {size: setting for size, setting in settings.items() if size in (FIRST_SIZE, *sizes)}
    inherited = find_election_clauses(protocol) if options.uses_built_in_clauses else ()
    limited = replace(run, cache=NO_CACHE).within_cpu(budgets.DATA_SEARCH_SECONDS + budgets.DATA_EXTENSION_SECONDS)
    first_turn = CpuBudget(budgets.DATA_SEARCH_SECONDS)
    invariant = None
    with suppress(OutOfTimeError, PausedError):
        search = DataInvariantSearch(inherited, settings, limited)

        def read_clauses() -> FoundClauses:
            phrased = phrase_invariant(protocol, search.list_inductive_parts(), frozenset())
            return FoundClauses(phrased.declarations, assumptions.network)

        options.observer.on_search(read_clauses)
        invariant = search.find_invariant(should_pause=lambda: first_turn.seconds_left <= 0)
        for size in sizes if invariant is not None else ():
            if (extended := search.extend_invariant(size)) is None:
                break
            invariant = extended
    run.check()
    return invariant


def _prove_sizes(
    attempts: Attempts,
    invariant: ProposedInvariant,
    assumptions: Assumptions,
    emit: Callable[[Proof], None],
    run: RunContext,
) -> None:
    """Prove one size after another, until one fails."""
    options, extended = attempts.options, append_clauses(attempts.protocol, invariant.declarations)
    unfinished = list_unfinished_sizes(extended, options, assumptions)
    results = {item.size: item if item.size else replace(item, refused=ONLY_FIXED_SIZES) for item in unfinished}

    def solve(size: int | None, seconds: float, limited: RunContext) -> SizeProof:
        setting = make_setting(extended, size, assumptions)
        return discharge({size: setting}, invariant.clauses, seconds, limited, needs=invariant.needs)[0]

    def record(result: SizeProof) -> None:
        results[result.size] = result
        proof = make_proof(extended, invariant.clauses, tuple(results.values()), assumptions)
        emit(replace(proof, original=attempts.protocol, inferred=invariant.declarations))

    for size in sorted(filter(None, options.sizes), key=lambda size: (size < FIRST_SIZE, size)):
        result = solve(size, options.seconds, run.within_cpu(budgets.DATA_PROOF_SECONDS))
        if not result.proved and not result.refused:
            return
        record(result)
    if None in results:
        with suppress(OutOfTimeError):
            result = solve(None, min(options.seconds, TRIAL_SECONDS), run.within_cpu(budgets.DATA_ANY_NUMBER_SECONDS))
            if result.proved:
                record(result)
        run.check()
