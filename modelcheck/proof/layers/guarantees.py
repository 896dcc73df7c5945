"""Assemble the obligations of each guarantee for a spec, and discharge them."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import replace
from enum import Enum
from functools import lru_cache, partial

from oneleader.modelcheck.proof.encode.errors import UnprovableError
from oneleader.modelcheck.proof.encode.member_majorities import NEAR_LEMMA
from oneleader.modelcheck.proof.encode.obligations import ObligationFile
from oneleader.modelcheck.proof.layers.basis import (
    PLAIN,
    Basis,
    find_roles,
    list_lease_guesses,
    list_rejoin_guesses,
    list_terms,
)
from oneleader.modelcheck.proof.layers.gaps import Gap, Query, UnmetError
from oneleader.modelcheck.proof.layers.lease import Lease, LeaseTiming
from oneleader.modelcheck.proof.layers.lost_variables import build_loss_queries, list_lemmas, list_lost_variables
from oneleader.modelcheck.proof.layers.model import Model, build_model_obligations, make_lemma
from oneleader.modelcheck.proof.layers.reconfiguration import Reconfiguration
from oneleader.modelcheck.proof.layers.rejoin import Rejoin
from oneleader.modelcheck.proof.layers.roles import list_stored
from oneleader.modelcheck.proof.layers.search import (
    MAX_FIXED_SIZE,
    SECONDS,
    Attempt,
    Search,
    describe_unsupported,
    iter_gaps,
    list_fixed_sizes,
)
from oneleader.modelcheck.proof.layers.spec_queries import (
    build_lease_queries,
    build_rejoin_queries,
    changes_members,
)
from oneleader.modelcheck.proof.solvers import Z3Pool, open_z3_pool
from oneleader.modelcheck.semantics.initial_states import find_given_values
from oneleader.spec.environment import StateLoss, find_state_losses
from oneleader.spec.founders import find_founder_variables
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import FaultKind, Protocol

DRIFT_LEMMA = """; clocks whose rates are within 1 +- drift differ by at most the ratio of the lease model
(set-logic ALL)
; In any period, a clock advances by at least `least`, which is (1 - drift) times the period, and by at most
; (1 + drift) times the period, which is ratio * least.
(declare-const ratio Real) (declare-const least Real) (declare-const fast Real) (declare-const slow Real)
(assert (and (<= 1 ratio) (<= least slow) (<= fast (* ratio least))))
(assert (not (<= fast (* ratio slow))))
(check-sat)
"""

Builder = Callable[[Protocol, Basis, int | None], Iterable[Query]]


class Guarantee(Enum):
    """A guarantee of the runtime. The values appear in certificates and in JSON."""

    EXCLUSIVE = "one-leader-at-a-time"
    REJOIN = "rejoin"


BUILDERS: dict[Guarantee, tuple[Builder, ...]] = {
    Guarantee.EXCLUSIVE: (build_lease_queries,),
    Guarantee.REJOIN: (build_rejoin_queries, build_loss_queries),
}


@immutable
class GuaranteeResult:
    """Whether a guarantee is proved for a spec.

    Attributes:
        unmet: The first obligation that was not proved, or an empty string.
        largest: The largest number of nodes that the proof covers, or None for any number.
        obstacle: Why no node can be generated, if that is what is unmet.
        line: The line of the spec that causes the obligation to be unmet, or 0.
        remedy: The smallest change to the spec that meets the obligation.
        basis: What the proof relies on.
    """

    guarantee: Guarantee
    unmet: str
    largest: int | None
    obstacle: str = ""
    line: int = 0
    remedy: str = ""
    basis: Basis = PLAIN


def list_guarantees(protocol: Protocol) -> tuple[Guarantee, ...]:
    """Return the guarantees that the runtime could give for a spec. The lease layer needs `confirmed by`."""
    if protocol.leader is None:
        return ()
    return (Guarantee.REJOIN,) if protocol.leader.confirmed_by is None else tuple(Guarantee)


def prove_guarantees(protocol: Protocol, *, with_models: bool = True) -> tuple[GuaranteeResult, ...]:
    """Check a spec's obligations for each guarantee. Unless `with_models` is false, also prove the models.

    Raises:
        MissingSolverError: Z3 is not installed.
    """
    results = _check_spec(protocol, protocol.source)
    return tuple(_prove_models(protocol, result) if with_models and not result.unmet else result for result in results)


def build_guarantee_obligations(
    protocol: Protocol, guarantee: Guarantee, largest: int | None = None, basis: Basis = PLAIN
) -> tuple[ObligationFile, ...]:
    """Return every obligation of a guarantee for up to `largest` nodes, or for any number.

    Raises:
        UnmetError: The spec does not even have the required form, or no proof has this size and basis.
    """
    if guarantee not in list_guarantees(protocol):
        raise UnmetError("the `leader` declaration has `confirmed by`")
    _require_form(protocol, guarantee)
    if largest != MAX_FIXED_SIZE and (largest is not None or changes_members(protocol)):
        raise UnmetError("the proof covers the claimed number of nodes")
    if changes_members(protocol) and basis != PLAIN:
        raise UnmetError("the proof for changing members relies on nothing else")
    if largest is not None and not changes_members(protocol):
        _require_meaningful_limit(protocol)
    sizes = (None,) if largest is None else list_fixed_sizes(protocol)
    try:
        queries = list(_build(protocol, BUILDERS[guarantee], basis, sizes))
    except UnprovableError as problem:
        raise UnmetError(describe_unsupported(problem).text) from None
    return (*_build_general_obligations(protocol, guarantee), *(query.file for query in queries))


def is_compatible(lease: Basis, rejoin: Basis) -> bool:
    """Return whether the proof of one leader at a time still holds if nodes rejoin.

    The lease model assumes that a node keeps its `rank` when it loses its disk. Rejoining must therefore restore the
    very term that orders the node's grants, and the invariant must hold afterwards.
    """
    return lease.term == rejoin.term and not lease.needs_disk


# Solving -------------------------------------------------------------------------------------------------------------


@lru_cache(maxsize=8)  # `report` both generates and proves. Equal specs may differ in their lines.
def _check_spec(protocol: Protocol, _source: object) -> tuple[GuaranteeResult, ...]:
    guarantees = list_guarantees(protocol)
    if not guarantees:
        return ()
    with open_z3_pool() as pool:
        attempts = {Guarantee.REJOIN: _try(protocol, Guarantee.REJOIN, partial(_prove_rejoin, pool, protocol))}
        if Guarantee.EXCLUSIVE in guarantees:
            attempts[Guarantee.EXCLUSIVE], attempts[Guarantee.REJOIN] = _prove_lease_beside(
                pool, protocol, attempts[Guarantee.REJOIN]
            )
    return tuple(_summarize(protocol, guarantee, attempts[guarantee]) for guarantee in guarantees)


def _try(protocol: Protocol, guarantee: Guarantee, prove: Callable[[], Attempt]) -> Attempt:
    try:
        _require_form(protocol, guarantee)
        attempt = prove()
        if attempt.largest is not None and not attempt.gaps:
            _require_meaningful_limit(protocol)
    except UnmetError as problem:
        return Attempt(PLAIN, (problem.gap,))
    return attempt


def _summarize(protocol: Protocol, guarantee: Guarantee, attempt: Attempt) -> GuaranteeResult:
    assert protocol.leader is not None
    largest = MAX_FIXED_SIZE if changes_members(protocol) else attempt.largest
    if not attempt.gaps:
        return GuaranteeResult(guarantee, "", largest, basis=attempt.basis)
    gap = attempt.gaps[0]
    remedy = gap.remedy or f"follow the spec `{'production_members' if changes_members(protocol) else 'production'}`"
    return GuaranteeResult(guarantee, gap.text, largest, line=gap.line or protocol.leader.span.line, remedy=remedy)


def _prove_rejoin(pool: Z3Pool, protocol: Protocol) -> Attempt:
    def search(*builders: Builder) -> Search:
        return Search(pool, partial(_build, protocol, builders), list_fixed_sizes(protocol))

    whole = search(*BUILDERS[Guarantee.REJOIN])
    guesses = list(list_rejoin_guesses(protocol))
    if not list_lost_variables(protocol, find_roles(protocol, guesses[0])):
        return whole.prove(guesses)
    attempt = search(build_rejoin_queries).choose(guesses)
    if not attempt.gaps:
        lemmas = tuple(list_lemmas(protocol, attempt.basis))
        attempt = search(build_loss_queries).choose([replace(attempt.basis, lemmas=lemmas)])
    return attempt if attempt.gaps else whole.generalize(attempt.basis)


def _prove_lease_beside(pool: Z3Pool, protocol: Protocol, rejoin: Attempt) -> tuple[Attempt, Attempt]:
    """Return the attempts for both guarantees. If only one of them can hold, it is one leader at a time."""
    search = Search(pool, partial(_build, protocol, BUILDERS[Guarantee.EXCLUSIVE]), list_fixed_sizes(protocol))

    def prove(terms: Sequence[str], *, needs_disk: bool = False) -> Attempt:
        if changes_members(protocol):
            return search.prune(PLAIN, search.sizes)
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


def _prove_models(protocol: Protocol, result: GuaranteeResult) -> GuaranteeResult:
    files = _build_general_obligations(protocol, result.guarantee)
    with open_z3_pool() as pool:
        gap = next(iter_gaps(pool, [Query(file, tuple(map(Gap, file.goals))) for file in files], SECONDS), None)
    return result if gap is None else replace(result, unmet=gap.text)


# Obligations ---------------------------------------------------------------------------------------------------------


def _require_form(protocol: Protocol, guarantee: Guarantee) -> None:
    """Raise UnmetError if the runtime does not run a guarantee's protocol for a spec like this one."""
    assert protocol.leader is not None
    if StateLoss.DISK in find_state_losses(protocol.faults, protocol.leader.kind):
        # The runtime leaves that fault to the spec: the node neither rejoins nor waits out the promises that it forgot.
        line = next(fault.span.line for fault in protocol.faults if fault.kind is FaultKind.DISK_LOSS)
        raise UnmetError(
            "nodes notice a lost disk, which they do not if `disk loss` is a fault of the spec",
            "remove `disk loss` from `faults` to let the runtime handle it",
            line,
        )
    if guarantee is Guarantee.REJOIN and changes_members(protocol):
        line = next((variable.span.line for variable in find_founder_variables(protocol)), 0)
        raise UnmetError(
            "the members are fixed",
            "use fixed members",
            line,
        )


def _require_meaningful_limit(protocol: Protocol) -> None:
    """Raise UnmetError unless the proofs for the fixed sizes amount to a guarantee for up to that many nodes."""
    if len(protocol.kinds) > 1:
        # Each fixed size has equally many processes of every type, while a cluster may have any number of the others.
        raise UnmetError(
            "the guarantee holds for any number of processes of each type",
            "use a single process type, or a `quorum` and arithmetic that the proof for any number of nodes supports",
            protocol.kinds[-1].span.line,
        )
    if protocol.assumptions and all(find_given_values(protocol, (n,)) is None for n in list_fixed_sizes(protocol)):
        raise UnmetError(
            f"the guarantee holds for more than {MAX_FIXED_SIZE} nodes, or that fewer can satisfy the assumptions",
            f"allow a cluster of at most {MAX_FIXED_SIZE} nodes",
            protocol.assumptions[0].span.line,
        )


def _build(
    protocol: Protocol, builders: Sequence[Builder], basis: Basis, sizes: Sequence[int | None]
) -> Iterator[Query]:
    for size in sizes:
        for builder in builders:
            yield from builder(protocol, basis, size)


def _build_general_obligations(protocol: Protocol, guarantee: Guarantee) -> Iterator[ObligationFile]:
    """Yield the obligations that do not mention the spec."""
    models: tuple[Model, ...] = (Rejoin(),)
    if guarantee is Guarantee.EXCLUSIVE:
        yield make_lemma("drift", DRIFT_LEMMA)
        models = (Lease(),)
        if changes_members(protocol):
            yield make_lemma("near-majorities", NEAR_LEMMA)
            models = LeaseTiming(), Reconfiguration()
    for model in models:
        yield from build_model_obligations(model)
