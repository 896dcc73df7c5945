"""Derive the checks that look for a violation at the sizes of a proof, and beyond those of the spec."""

import math
from collections.abc import Sequence
from dataclasses import replace

from oneleader.modelcheck.proof.trusted.scope import (
    MAX_SIZE,
    expand_size,
    find_singleton_kinds,
)
from oneleader.modelcheck.search.models import DERIVED_CHECK
from oneleader.modelcheck.semantics.initial_states import is_size_allowed
from oneleader.spec.analysis.input_flow import find_nat_parameters
from oneleader.spec.analysis.intervals import initial_interval
from oneleader.spec.protocol import Bound, Check, Protocol, Row
from oneleader.spec.types import is_nat

DERIVED_CHECK_SIZE = 3
"""The number of processes in the check for a spec that has none."""
DERIVED_CHECK_HEADROOM = 2
"""How far its numbers may rise."""


def list_larger_checks(protocol: Protocol, requested: Sequence[int | None]) -> list[Check]:
    """Return the spec's checks with one more process each, up to the largest requested size.

    A violation with 4 nodes is irrelevant to a user who asks about 3.
    """
    larger = [enlarge_check(protocol, check) for check in protocol.checks]
    largest = MAX_SIZE if None in requested else max(size for size in requested if size is not None)
    return [check for check in larger if all(max(row.sizes[0]) <= largest for row in check.rows)]


def list_shallow_checks(protocol: Protocol, requested: Sequence[int | None]) -> list[Check]:
    """Return the first of `list_larger_checks`, unless one of the spec's own checks has as many processes.

    A spec without checks gets a derived one.
    """
    if not protocol.checks:
        return [derive_check(protocol, max(size or MAX_SIZE for size in requested))]
    checked = {sizes for check in protocol.checks for row in check.rows for sizes in row.sizes}
    first = list_larger_checks(protocol, requested)[:1]
    return [check for check in first if not checked.issuperset(row.sizes[0] for row in check.rows)]


def drop_larger_sizes(checks: Sequence[Check], requested: Sequence[int | None]) -> list[Check]:
    """Return the checks without the clusters that are larger than every requested size."""
    largest = max(size or math.inf for size in requested)

    def restrict(check: Check) -> Check:
        rows = (replace(row, sizes=tuple(sizes for sizes in row.sizes if max(sizes) <= largest)) for row in check.rows)
        return replace(check, rows=tuple(row for row in rows if row.sizes))

    return [check for check in map(restrict, checks) if check.rows]


def derive_check(protocol: Protocol, largest: int = MAX_SIZE) -> Check:
    """Return a check in which every `nat` stays close to its initial value.

    It has the same number of processes of each type: the allowed one up to `largest` that is closest to the usual one.
    """
    numbers = sorted(range(largest, 0, -1), key=lambda number: abs(number - DERIVED_CHECK_SIZE))
    size = next((n for n in numbers if is_size_allowed(protocol, (n,) * len(protocol.kinds))), numbers[0])
    bounds = tuple(
        Bound(kind.name, variable.name, initial_interval(variable)[1] + DERIVED_CHECK_HEADROOM)
        for kind in protocol.kinds
        for variable in kind.variables
        if is_nat(variable.type)
    )
    bounds += tuple(Bound(*place, DERIVED_CHECK_HEADROOM) for place in find_nat_parameters(protocol))
    return Check(DERIVED_CHECK, (Row(((size,) * len(protocol.kinds),), bounds, None),))


def enlarge_check(protocol: Protocol, check: Check) -> Check:
    """Return `check` at its largest size plus one process of each type that is not a singleton.

    Some quorum bugs appear with 4 nodes but not with 3.
    """
    single = find_singleton_kinds(protocol)
    kinds = [kind.name for kind in protocol.kinds]

    def enlarge_row(row: Row) -> Row:
        largest = max(row.sizes, key=sum)
        sizes = tuple(n if kind in single else n + 1 for kind, n in zip(kinds, largest, strict=True))
        return replace(row, sizes=(sizes,))

    return replace(check, rows=tuple(map(enlarge_row, check.rows)))


def raise_every_bound(check: Check) -> Check:
    """Return `check` with room for one more term, round and so on."""

    def raise_bounds(row: Row) -> Row:
        return replace(row, bounds=tuple(replace(bound, limit=bound.limit + 1) for bound in row.bounds))

    return replace(check, rows=tuple(map(raise_bounds, check.rows)))


def list_clusters(protocol: Protocol, requested: Sequence[int | None]) -> tuple[tuple[int, ...], ...] | None:
    """Return the numbers of processes for each requested size, or None if any size is requested."""
    if None in requested:
        return None
    return tuple(tuple(n or 0 for n in expand_size(protocol, size)) for size in sorted(n or 0 for n in requested))


def resize_check(check: Check, clusters: tuple[tuple[int, ...], ...]) -> Check:
    return replace(check, rows=tuple(dict.fromkeys(replace(row, sizes=clusters) for row in check.rows)))
