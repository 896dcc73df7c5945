"""Adapt the cluster sizes that a command uses by default to those that a spec's assumptions allow."""

from collections.abc import Sequence

from oneleader.modelcheck.proof.search.attempts import DEFAULT_SIZES
from oneleader.modelcheck.proof.trusted.scope import MAX_SIZE, expand_size
from oneleader.modelcheck.semantics.initial_states import is_size_allowed, require_allowed_size
from oneleader.spec.protocol import Protocol

MAX_LISTED_SIZES = 4
"""If the assumptions leave no more sizes than this, a command takes all of them."""


def choose_sizes(protocol: Protocol, usual: Sequence[int], largest: int = MAX_SIZE) -> tuple[int, ...]:
    """Return all allowed sizes if they are few, or else the `usual` ones among them, or else the smallest.

    The result is empty if no size up to `largest` is allowed.
    """
    allowed = _list_allowed(protocol)
    if len(allowed) > MAX_LISTED_SIZES:
        allowed = tuple(size for size in usual if size in allowed) or allowed[:1]
    return tuple(size for size in allowed if size <= largest)


def choose_proof_sizes(protocol: Protocol) -> tuple[int | None, ...]:
    """Return the default sizes of a proof. None is any number, which adds nothing to a short list of all sizes.

    Raises:
        SpecError: A check has an excluded size, so it could not reveal a violation.
    """
    for sizes in (sizes for check in protocol.checks for row in check.rows for sizes in row.sizes):
        require_allowed_size(protocol, sizes)
    fixed = choose_sizes(protocol, [size for size in DEFAULT_SIZES if size is not None])
    # A fixed size gives the same number to every process type that can have several, so it may miss allowed clusters.
    is_complete = fixed and fixed == _list_allowed(protocol) and expand_size(protocol, None).count(None) == 1
    return fixed if is_complete and MAX_SIZE not in fixed else (*fixed, None)


def _list_allowed(protocol: Protocol) -> tuple[int, ...]:
    clusters = {size: tuple(count or size for count in expand_size(protocol, None)) for size in range(1, MAX_SIZE + 1)}
    return tuple(size for size, counts in clusters.items() if is_size_allowed(protocol, counts))
