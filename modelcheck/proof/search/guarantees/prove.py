"""Prove the runtime's guarantees for a spec, by trying the guesses in order."""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import field, replace
from functools import lru_cache, partial
from itertools import islice

from oneleader.modelcheck.base.run import RunContext, make_plain_run
from oneleader.modelcheck.proof.search.guarantees.guesses import list_lease_guesses, list_rejoin_guesses
from oneleader.modelcheck.proof.search.guarantees.houdini import Attempt, Search
from oneleader.modelcheck.proof.trusted.runtime_models.basis import PLAIN, Basis, find_roles, list_terms
from oneleader.modelcheck.proof.trusted.runtime_models.confirmation import confirm_guarantees, prove_models
from oneleader.modelcheck.proof.trusted.runtime_models.gaps import Query, UnmetError
from oneleader.modelcheck.proof.trusted.runtime_models.guarantees import (
    BUILDERS,
    Builder,
    Guarantee,
    GuaranteeResult,
    build_queries,
    list_guarantees,
    require_form,
    require_meaningful_limit,
)
from oneleader.modelcheck.proof.trusted.runtime_models.lost_variables import (
    build_loss_queries,
    list_lemmas,
    list_lost_variables,
    name_lost_variables,
)
from oneleader.modelcheck.proof.trusted.runtime_models.roles import list_stored
from oneleader.modelcheck.proof.trusted.runtime_models.spec_queries import (
    build_rejoin_queries,
    changes_members,
    list_fixed_sizes,
)
from oneleader.modelcheck.proof.trusted.solvers import Z3Pool, open_z3_pool
from oneleader.modelcheck.search.reuse import recall_or_compute
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Protocol
from oneleader.spec.source import Source


@immutable
class _Request:
    """A spec to check. Equal specs may differ in their lines, and the number of jobs does not affect the result."""

    protocol: Protocol
    source: Source
    jobs: int | None = field(compare=False)


def prove_guarantees(
    protocol: Protocol, *, with_models: bool = True, jobs: int | None = None
) -> tuple[GuaranteeResult, ...]:
    """Check a spec's obligations for each guarantee. Unless `with_models` is false, also prove the models.

    Raises:
        MissingSolverError: Z3 is not installed.
    """
    results = _check_spec(_Request(protocol, protocol.source, jobs))
    return tuple(
        prove_models(protocol, result, jobs) if with_models and not result.unmet else result for result in results
    )


@lru_cache(maxsize=8)  # `report` both generates and proves.
def _check_spec(request: _Request) -> tuple[GuaranteeResult, ...]:
    def is_final(results: Sequence[GuaranteeResult]) -> bool:
        # Any weaker result may be due to a timeout, and may name a line.
        return not any(result.unmet or result.loss or result.largest for result in results)

    protocol, run = request.protocol, make_plain_run(request.jobs)
    return recall_or_compute(("guarantees", protocol), partial(_prove_obligations, protocol, run), is_final, run)


def _prove_obligations(protocol: Protocol, run: RunContext) -> tuple[GuaranteeResult, ...]:
    guarantees = list_guarantees(protocol)
    if not guarantees:
        return ()
    with open_z3_pool(run) as pool:
        attempts = {Guarantee.REJOIN: _try(protocol, Guarantee.REJOIN, partial(_prove_rejoin, pool, protocol))}
        if Guarantee.EXCLUSIVE in guarantees:
            attempts[Guarantee.EXCLUSIVE], attempts[Guarantee.REJOIN] = _prove_lease_beside(
                pool, protocol, attempts[Guarantee.REJOIN]
            )
        found = [_summarize(protocol, guarantee, attempts[guarantee]) for guarantee in guarantees]
        return confirm_guarantees(pool, protocol, found)


def _try(protocol: Protocol, guarantee: Guarantee, prove: Callable[[], Attempt]) -> Attempt:
    try:
        require_form(protocol, guarantee)
        attempt = prove()
        if attempt.largest is not None and not attempt.gaps and not changes_members(protocol):
            require_meaningful_limit(protocol)
    except UnmetError as problem:
        return Attempt(PLAIN, (problem.gap,))
    return attempt


def _summarize(protocol: Protocol, guarantee: Guarantee, attempt: Attempt) -> GuaranteeResult:
    assert protocol.leader is not None
    largest = attempt.largest
    if not attempt.gaps:
        return GuaranteeResult(guarantee, "", largest, basis=attempt.basis, loss=attempt.loss)
    gap = attempt.gaps[0]
    example = "production_members" if changes_members(protocol) else "production"
    remedy = gap.remedy or f"write this part as the spec `{example}` does"
    return GuaranteeResult(guarantee, gap.text, largest, line=gap.line or protocol.leader.span.line, remedy=remedy)


def _prove_rejoin(pool: Z3Pool, protocol: Protocol) -> Attempt:
    def search(*builders: Builder) -> Search:
        return Search(pool, partial(build_queries, protocol, builders), list_fixed_sizes(protocol))

    whole = search(*BUILDERS[Guarantee.REJOIN])
    guesses = list(list_rejoin_guesses(protocol))
    if not list_lost_variables(protocol, find_roles(protocol, guesses[0])):
        return whole.prove(guesses)
    attempt = search(build_rejoin_queries).choose(guesses)
    if attempt.gaps:
        return attempt
    basis = attempt.basis
    assisted = replace(basis, lemmas=tuple(list_lemmas(protocol, basis)))
    # The loss itself usually breaks a property, and then the many queries about the spec's steps are pointless.
    attempt = search(_build_query_of_loss).refute(assisted) or search(build_loss_queries).choose([assisted])
    if not attempt.gaps:
        attempt = whole.generalize(attempt.basis)
    if not attempt.gaps:
        return attempt
    restored = whole.generalize(replace(basis, restored=name_lost_variables(protocol, basis)))
    return replace(restored, loss=attempt.gaps[0])


def _build_query_of_loss(protocol: Protocol, basis: Basis, size: int | None) -> Iterator[Query]:
    return islice(build_loss_queries(protocol, basis, size), 1)


def _prove_lease_beside(pool: Z3Pool, protocol: Protocol, rejoin: Attempt) -> tuple[Attempt, Attempt]:
    """Return the attempts for both guarantees. If only one of them can hold, it is one leader at a time."""
    search = Search(pool, partial(build_queries, protocol, BUILDERS[Guarantee.EXCLUSIVE]), list_fixed_sizes(protocol))

    def prove(terms: Sequence[str], *, needs_disk: bool = False) -> Attempt:
        if changes_members(protocol):
            return search.generalize(PLAIN)
        return search.prove(list(list_lease_guesses(protocol, terms, needs_disk=needs_disk)))

    def try_with(terms: Sequence[str], *, needs_disk: bool = False) -> Attempt:
        return _try(protocol, Guarantee.EXCLUSIVE, partial(prove, terms, needs_disk=needs_disk))

    terms = list_terms(protocol) if rejoin.gaps else [rejoin.basis.term]
    first = try_with(terms)
    if not first.gaps or changes_members(protocol):
        return first, rejoin
    others = [term for term in list_terms(protocol) if term not in terms]
    types = [variable.type for variable in list_stored(protocol)]
    has_stored_copy = len(set(types)) < len(types)
    for terms, needs_disk in ((others, False), (list_terms(protocol) if has_stored_copy else [], True)):
        if terms and not (lease := try_with(terms, needs_disk=needs_disk)).gaps:
            return lease, rejoin if rejoin.gaps else first
    return first, rejoin
