"""Prove an election's properties about application data over sorted runs, the fixed sizes first."""

from collections.abc import Callable, Iterator, Sequence
from contextlib import nullcontext, suppress
from dataclasses import replace
from functools import partial
from typing import NamedTuple

from oneleader.modelcheck.base import budgets
from oneleader.modelcheck.base.jobs import start_on_free_core
from oneleader.modelcheck.base.run import OutOfTimeError, RunContext
from oneleader.modelcheck.base.store.earlier_runs import may_reuse
from oneleader.modelcheck.base.words import join_words
from oneleader.modelcheck.native.errors import NATIVE_ERRORS
from oneleader.modelcheck.proof.invariants.common.clause_source import FIRST_SIZE
from oneleader.modelcheck.proof.invariants.common.inferred_clauses import ProposedInvariant
from oneleader.modelcheck.proof.invariants.data.facts import Facts
from oneleader.modelcheck.proof.invariants.data.hypotheses import derive_needs
from oneleader.modelcheck.proof.invariants.data.learner import Learner
from oneleader.modelcheck.proof.invariants.data.notices import declare_origins
from oneleader.modelcheck.proof.invariants.data.obstacle import describe_obstacle
from oneleader.modelcheck.proof.invariants.data.order import (
    extract_spec,
    find_sorting,
    keep_all_messages,
    list_possible_notices,
)
from oneleader.modelcheck.proof.invariants.data.proposal import propose_invariant
from oneleader.modelcheck.proof.invariants.data.search import DataSearch, StuckError
from oneleader.modelcheck.proof.search.attempts import (
    TRIAL_SECONDS,
    Attempts,
    make_blank_proof,
    make_proof,
    make_setting,
)
from oneleader.modelcheck.proof.search.own_clauses import add_standard_properties
from oneleader.modelcheck.proof.search.stored_invariants import load_previous_invariant, save_invariant
from oneleader.modelcheck.proof.trusted.clauses import ClauseDeclaration, append_clauses, format_clauses
from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.networks import WEAKEST_NETWORK
from oneleader.modelcheck.proof.trusted.result import OpenStep, Proof
from oneleader.modelcheck.proof.trusted.rewrites.majorities import declare_majorities
from oneleader.modelcheck.proof.trusted.scope import Assumptions, expand_size
from oneleader.modelcheck.proof.trusted.solving.discharge import discharge
from oneleader.modelcheck.proof.trusted.solving.size_problem import SizeProof, describe_disjoint_quorums
from oneleader.modelcheck.semantics.initial_states import is_size_allowed
from oneleader.modelcheck.semantics.properties import FAILURE
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.protocol import IN_EVERY_STATE, Protocol

NAME = "the search for an invariant about data"
SEARCHED_SIZES = (3, 5, 4, 2, 1)
"""In this order. Five processes need the most further clauses, and four then rarely need any."""
SAMPLED_SIZES = (3, 5)
"""These are sampled even if they are not requested. A clause that holds only for want of processes, such as one that
denies a losing candidate a vote, is hard to prove, and the search would never give it up."""
SEED = 0
DATA_CLAUSES = "clauses about data"


class Variant(NamedTuple):
    """One form of the search. Its spec includes the `origins`, which the module `notices` explains."""

    facts: Facts
    protocol: Protocol
    origins: tuple[ClauseDeclaration, ...]


def prove_data_properties(attempts: Attempts, emit: Callable[[Proof], None], run: RunContext) -> None:
    """Pass a proof to `emit` whenever it covers another size, or one that says what stands in the way.

    Raises like `run.check`.
    """
    assumptions = attempts.assumptions
    assumptions = assumptions if assumptions.network.is_growing_set else replace(assumptions, network=WEAKEST_NETWORK)
    try:
        invariant = _recall_invariant(attempts, assumptions, run) or _find_invariant(attempts, assumptions, emit, run)
        if invariant is not None:
            if may_reuse(run):
                save_invariant(attempts.protocol, format_clauses(invariant.declarations), DATA_CLAUSES)
            _prove_sizes(attempts, invariant, assumptions, emit, run)
    except UnprovableError as error:
        run.report(f"{NAME} does not support {error.reason}")
    except NATIVE_ERRORS as error:
        run.report(f"{NAME} needs the native engine: {error}")
    except SpecError:
        run.report(f"{NAME} has found clauses that the language cannot express")


def _choose_sizes(attempts: Attempts, assumptions: Assumptions, further: Sequence[int] = ()) -> list[int]:
    """Return the sizes of the small clusters. Those that stand in for a larger size are among them."""
    requested = (*attempts.options.sizes, *further)
    is_open_ended = any(size not in SEARCHED_SIZES for size in requested)

    def may_hold(size: int) -> bool:
        setting = make_setting(attempts.protocol, size, assumptions)
        counts = tuple(count or size for count in expand_size(attempts.protocol, size))
        return (
            setting.has_enough_values
            and is_size_allowed(attempts.protocol, counts)
            and not describe_disjoint_quorums(setting)
        )

    wanted = (
        size
        for size in SEARCHED_SIZES
        if size in requested or size == FIRST_SIZE or (is_open_ended and size > FIRST_SIZE)
    )
    return list(filter(may_hold, wanted))


def _recall_invariant(attempts: Attempts, assumptions: Assumptions, run: RunContext) -> ProposedInvariant | None:
    """Return the clauses that were found for an earlier version of the file, if they are still inductive."""
    protocol = attempts.protocol
    declarations = load_previous_invariant(protocol, DATA_CLAUSES) if attempts.options.reuses_invariant else ()
    if not declarations or not (sizes := _choose_sizes(attempts, assumptions)):
        return None
    run.report("checking whether the clauses about data from the previous proof are inductive")
    setting = make_setting(append_clauses(protocol, declarations), sizes[0], assumptions)
    own = (claim.name for claim in setting.protocol.properties if claim.kind in IN_EVERY_STATE)
    clauses = add_standard_properties(tuple(own), setting)
    with suppress(OutOfTimeError):
        needs = derive_needs(setting, sizes, clauses, run.within_cpu(budgets.PREVIOUS_DATA_CLAUSES_SECONDS))
        return None if needs is None else ProposedInvariant(declarations, clauses, needs)
    run.check()
    return None


def _find_invariant(
    attempts: Attempts, assumptions: Assumptions, emit: Callable[[Proof], None], run: RunContext
) -> ProposedInvariant | None:
    """Return the invariant of as many sizes as the time allows."""
    if not (sizes := _choose_sizes(attempts, assumptions)):
        return None
    sampled = _choose_sizes(attempts, assumptions, SAMPLED_SIZES)
    sampled.sort(key=lambda size: size != sizes[0])
    limited = run.within_cpu(budgets.DATA_SEARCH_SECONDS)
    # With notices, the last variant may be the only hope.
    first_half = limited.within_cpu(limited.cpu_seconds_left / 2)
    searches: list[DataSearch] = []
    invariant = None
    misled: set[tuple[ClauseDeclaration, ...]] = set()
    for facts, protocol, origins in _iter_variants(declare_majorities(attempts.protocol), sizes[0], assumptions):
        if (facts.sorting.is_sorted and origins in misled) or (origins and not misled):
            continue
        with suppress(OutOfTimeError, StuckError):
            limited.check()
            learner = Learner(facts, sampled, sizes, SEED, first_half if facts.sorting.notices else limited)
            if violated := learner.violated:
                cause = "is false, or depends on a message without a term" if facts.sorting.is_sorted else "is false"
                run.report(f"{NAME} suggests that {violated} {cause}")
                misled.add(origins)
                continue
            if misled and not facts.sorting.is_sorted and (names := facts.flow.messages_without_term):
                emit(replace(make_blank_proof(attempts), search_limits=(_advise_adding_term(names),)))
            searches.append(search := DataSearch(learner))
            own = [claim.name for claim in facts.flow.claims]
            # The election comes first, so that its clauses have no accidental premises about the data.
            search.add_goals([name for name in search.first_world.instances.holds if name not in own])
            search.add_goals(search.first_world.instances.origins)
            search.prove(len(learner.worlds))
            search.add_goals([name for name in (*own, FAILURE) if name not in search.goals])
            for count, world in enumerate(learner.worlds, 1):
                search.prove(count)
                found = propose_invariant(facts, search, make_setting(protocol, sizes[0], assumptions), protocol)
                invariant = replace(found, declarations=(*origins, *found.declarations))
                run.report(f"{len(invariant.declarations)} clauses are inductive for {world.cluster.size} processes")
        if invariant is not None:
            break
    if searches and invariant is None and (step := _find_open_step(searches[0], run)) is not None:
        emit(replace(make_blank_proof(attempts), open_step=step))
    run.check()
    return invariant


def _advise_adding_term(messages: Sequence[str]) -> str:
    return (
        f"the property seems to depend on {join_words((f'`{name}`' for name in messages), 'or')}, and a proof is "
        "rarely found for a message without a term; send the sender's term with it, and let the receiver adopt or "
        "refuse a higher one"
    )


def _iter_variants(protocol: Protocol, size: int, assumptions: Assumptions) -> Iterator[Variant]:
    """Yield the forms of the search over sorted runs, then the same with origins, and then one without sorting."""

    def extract(own: Protocol) -> Protocol:
        return extract_spec(make_setting(own, size, assumptions))

    spec = extract(protocol)
    if (sorting := find_sorting(spec)) is not None:
        yield from (Variant(facts, protocol, ()) for facts in _iter_sorted_facts(spec))
        if origins := declare_origins(protocol, list_possible_notices(spec, sorting)):
            extended = append_clauses(protocol, origins)
            yield from (Variant(facts, extended, origins) for facts in _iter_sorted_facts(extract(extended)))
    yield Variant(Facts(spec, keep_all_messages(spec)), protocol, ())


def _iter_sorted_facts(spec: Protocol) -> Iterator[Facts]:
    """Yield the quickest form of the search, and one that sees the votes of earlier terms."""
    if (sorting := find_sorting(spec)) is not None:
        yield (facts := Facts(spec, sorting))
        yield Facts(spec, replace(sorting, closed=sorting.closed - facts.flow.ballots, has_history=True))


def _find_open_step(search: DataSearch, run: RunContext) -> OpenStep | None:
    with suppress(OutOfTimeError):
        brief = run.without_deadline().within_cpu(budgets.LAST_COUNTEREXAMPLE_SECONDS)
        if (obstacle := search.find_obstacle(brief)) is not None:
            settled = search.list_settled()
            names = tuple(goal for goal in search.goals if goal in settled and goal != FAILURE)
            return OpenStep(obstacle.world.cluster.size, obstacle.goal, names, describe_obstacle(obstacle))
    return None


def _prove_sizes(
    attempts: Attempts,
    invariant: ProposedInvariant,
    assumptions: Assumptions,
    emit: Callable[[Proof], None],
    run: RunContext,
) -> None:
    """Prove the fixed sizes and try any number of processes. Another core takes the later half, if one is free."""
    options = attempts.options
    extended = append_clauses(attempts.protocol, invariant.declarations)
    results = {item.size: item for item in make_blank_proof(attempts).sizes}

    def solve(sizes: Sequence[int | None], on_solved: Callable[[SizeProof], None], own: RunContext) -> None:
        for size in sizes:
            seconds = options.seconds if size else min(options.seconds, TRIAL_SECONDS)
            limited = own.within_cpu(budgets.DATA_PROOF_SECONDS if size else budgets.DATA_ANY_NUMBER_SECONDS)
            settings = {size: make_setting(extended, size, assumptions)}
            (result,) = discharge(settings, invariant.clauses, seconds, limited, needs=invariant.needs)
            if not result.proved and not (size and result.refused):
                return
            on_solved(result)

    def record(result: SizeProof) -> None:
        results[result.size] = result
        proof = make_proof(extended, invariant.clauses, tuple(results.values()), assumptions)
        emit(replace(proof, original=attempts.protocol, inferred=invariant.declarations))

    sizes = sorted(options.sizes, key=lambda size: (size is None, (size or 0) < FIRST_SIZE, size))
    half = (len(sizes) + 1) // 2
    beside = start_on_free_core(partial(solve, sizes[half:]), run) if sizes[half:] else nullcontext()
    with suppress(OutOfTimeError), beside as job:
        solve(sizes if job is None else sizes[:half], record, run)
        if job is not None:
            for result in job.follow(run):
                record(result)
            if job.error is not None:
                raise job.error
    run.check()
