"""Assemble the obligations of each guarantee for a spec."""

from collections.abc import Callable, Iterable, Iterator, Sequence
from enum import Enum

from oneleader.modelcheck.proof.trusted.accounting.guarantees import (
    GuaranteeClaim,
    find_guarantee_gaps,
    find_model_gaps,
)
from oneleader.modelcheck.proof.trusted.accounting.outline import reject_omissions
from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.encode.member_majorities import NEAR_LEMMA
from oneleader.modelcheck.proof.trusted.encode.obligations import ObligationFile
from oneleader.modelcheck.proof.trusted.encode.outlines import list_scripts
from oneleader.modelcheck.proof.trusted.runtime_models.basis import PLAIN, Basis
from oneleader.modelcheck.proof.trusted.runtime_models.gaps import Gap, Query, UnmetError, describe_unsupported
from oneleader.modelcheck.proof.trusted.runtime_models.lease import Lease, LeaseTiming
from oneleader.modelcheck.proof.trusted.runtime_models.lost_variables import build_loss_queries
from oneleader.modelcheck.proof.trusted.runtime_models.model import Model, build_model_obligations, make_lemma
from oneleader.modelcheck.proof.trusted.runtime_models.reconfiguration import Reconfiguration
from oneleader.modelcheck.proof.trusted.runtime_models.rejoin import Rejoin
from oneleader.modelcheck.proof.trusted.runtime_models.spec_queries import (
    MAX_FIXED_SIZE,
    build_lease_queries,
    build_rejoin_queries,
    changes_members,
    list_fixed_sizes,
)
from oneleader.modelcheck.semantics.initial_states import find_given_values
from oneleader.spec.analysis.founders import find_founder_variables
from oneleader.spec.environment import (
    StateLoss,
    find_state_losses,
    list_faults_losing,
)
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Protocol

DRIFT_LEMMA = """; clocks whose rates are within 1 +- drift differ by at most the ratio of the lease model
(set-logic ALL)
; In any period, a clock advances by at least `least`, which is (1 - drift) times the period, and by at most
; (1 + drift) times the period, which is ratio * least.
(declare-const ratio Real) (declare-const least Real) (declare-const fast Real) (declare-const slow Real)
(assert (and (<= 1 ratio) (<= least slow) (<= fast (* ratio least))))
(assert (not (<= fast (* ratio slow))))
(check-sat)
"""

type Builder = Callable[[Protocol, Basis, int | None], Iterable[Query]]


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
        loss: Why a node cannot rejoin by itself, if the basis has `restored` variables and the reason is known.
    """

    guarantee: Guarantee
    unmet: str
    largest: int | None
    obstacle: str = ""
    line: int = 0
    remedy: str = ""
    basis: Basis = PLAIN
    loss: Gap | None = None


def list_guarantees(protocol: Protocol) -> tuple[Guarantee, ...]:
    """Return the guarantees that the runtime could give for a spec. The lease layer needs `confirmed by`."""
    if protocol.leader is None:
        return ()
    return (Guarantee.REJOIN,) if protocol.leader.confirmed_by is None else tuple(Guarantee)


def build_guarantee_obligations(
    protocol: Protocol, guarantee: Guarantee, largest: int | None = None, basis: Basis = PLAIN
) -> tuple[ObligationFile, ...]:
    """Return every obligation of a guarantee for up to `largest` nodes, or for any number. Raises UnmetError."""
    queries = build_spec_queries(protocol, guarantee, largest, basis)
    return (*build_general_obligations(protocol, guarantee), *(query.file for query in queries))


def build_spec_queries(protocol: Protocol, guarantee: Guarantee, largest: int | None, basis: Basis) -> list[Query]:
    """Return the obligations of a guarantee that are about the spec.

    Raises:
        UnmetError: The spec does not even have the required form, or no proof has this size and basis.
        SourceMismatchError: The obligations do not cover the guarantee.
    """
    if guarantee not in list_guarantees(protocol):
        raise UnmetError("the `leader` declaration has `confirmed by`")
    require_form(protocol, guarantee)
    if largest not in (None, MAX_FIXED_SIZE):
        raise UnmetError("the proof covers the claimed number of nodes")
    if changes_members(protocol) and basis != PLAIN:
        raise UnmetError("the proof for changing members relies on nothing else")
    if largest is not None and not changes_members(protocol):
        require_meaningful_limit(protocol)
    sizes = (None,) if largest is None else list_fixed_sizes(protocol)
    try:
        queries = list(build_queries(protocol, BUILDERS[guarantee], basis, sizes))
    except UnprovableError as problem:
        raise UnmetError(describe_unsupported(problem).text) from None
    claim = GuaranteeClaim(
        guarantee is Guarantee.REJOIN, largest, basis.invariant, basis.needs_disk, bool(basis.restored)
    )
    reject_omissions(protocol, find_guarantee_gaps(protocol, claim, list_scripts(query.file for query in queries)))
    return [query for query in queries if query.file.goals]


def is_compatible(lease: Basis, rejoin: Basis) -> bool:
    """Return whether the proof of one leader at a time still holds if nodes rejoin.

    The lease model assumes that a node keeps its `rank` when it loses its disk. Rejoining must therefore restore the
    very term that orders the node's grants, and the invariant must hold afterwards.
    """
    return lease.term == rejoin.term and not lease.needs_disk


def require_form(protocol: Protocol, guarantee: Guarantee) -> None:
    """Raise UnmetError if the runtime does not run a guarantee's protocol for a spec like this one."""
    assert protocol.leader is not None
    if StateLoss.DISK in find_state_losses(protocol.faults, protocol.leader.kind):
        # The runtime leaves that fault to the spec: the node neither rejoins nor waits out the promises that it forgot.
        line = next(fault.span.line for fault in protocol.faults if fault.kind in list_faults_losing(StateLoss.DISK))
        raise UnmetError(
            "nodes notice a lost disk, which they do not if `disk loss` is a fault of the spec",
            "remove `disk loss` from `faults` to let the runtime handle it",
            line,
        )
    if guarantee is Guarantee.REJOIN and changes_members(protocol):
        line = next((variable.span.line for variable in find_founder_variables(protocol)), 0)
        raise UnmetError(
            "the members are fixed",
            "replace the member with `members replace`, which needs no rejoining",
            line,
        )


def require_meaningful_limit(protocol: Protocol) -> None:
    """Raise UnmetError unless the proofs for the fixed sizes amount to a guarantee for up to that many nodes."""
    if len(protocol.kinds) > 1:
        # Each fixed size has equally many processes of every type, while a cluster may have any number of the others.
        raise UnmetError(
            "the guarantee holds for any number of processes of each type",
            "write `quorum` and any arithmetic in a form that the proof for any number of nodes supports",
            protocol.kinds[-1].span.line,
        )
    if protocol.assumptions and all(find_given_values(protocol, (n,)) is None for n in list_fixed_sizes(protocol)):
        raise UnmetError(
            f"the guarantee holds for more than {MAX_FIXED_SIZE} nodes, or that fewer can satisfy the assumptions",
            f"allow a cluster of at most {MAX_FIXED_SIZE} nodes",
            protocol.assumptions[0].span.line,
        )


def build_queries(
    protocol: Protocol, builders: Sequence[Builder], basis: Basis, sizes: Sequence[int | None]
) -> Iterator[Query]:
    for size in sizes:
        for builder in builders:
            yield from builder(protocol, basis, size)


def build_general_obligations(protocol: Protocol, guarantee: Guarantee) -> list[ObligationFile]:
    """Return the obligations that do not mention the spec. Raises SourceMismatchError if one is missing."""
    files = list(_iter_general_obligations(protocol, guarantee))
    names = [file.name for file in files]
    reject_omissions(protocol, find_model_gaps(protocol, names, is_rejoin=guarantee is Guarantee.REJOIN))
    return files


def _iter_general_obligations(protocol: Protocol, guarantee: Guarantee) -> Iterator[ObligationFile]:
    models: tuple[Model, ...] = (Rejoin(),)
    if guarantee is Guarantee.EXCLUSIVE:
        yield make_lemma("drift", DRIFT_LEMMA)
        models = (Lease(),)
        if changes_members(protocol):
            yield make_lemma("near-majorities", NEAR_LEMMA)
            models = LeaseTiming(), Reconfiguration()
    for model in models:
        yield from build_model_obligations(model)
