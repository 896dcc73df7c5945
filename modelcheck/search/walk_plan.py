"""Choose the models of the default random walks, and divide the budget between them.

Only sizes and bounds differ from the spec's checks. The faults, the founders and the assumptions about constants stay,
so that every run is one that the spec allows. A model's share does not depend on the request, so all commands agree.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from itertools import groupby, islice

from oneleader.modelcheck.base import budgets
from oneleader.modelcheck.liveness.check import SMALL_SIZE
from oneleader.modelcheck.search.models import DEFAULT_CHANNEL, configure
from oneleader.modelcheck.search.options import Options
from oneleader.modelcheck.search.questions import plan_models
from oneleader.modelcheck.semantics.model import Model
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.immutable import immutable
from oneleader.spec.lowering.resizing import select_closest_rows
from oneleader.spec.protocol import Check, Protocol, Row
from oneleader.spec.typechecking.settings import MAX_CHANNEL

LARGE_SIZE = 5
HEADROOM = 2
SMALL_SHARES, LARGE_SHARES = (1 / 8, 3 / 8), (1 / 4, 1 / 4)
"""The parts of the budget for the declared and the raised bounds. A search soon covers the first of the four."""
MAX_VARIANTS = 2
"""The combinations of faults and founders for one size and its bounds. Each needs a compilation."""
MAX_ASSIGNMENTS = 4


@immutable
class WalkScope:
    """How far the walks may go. `sizes` lists the allowed clusters, or is None if any is allowed."""

    sizes: tuple[tuple[int, ...], ...] | None = None
    raises_bounds: bool = True
    checks: tuple[Check, ...] = ()
    """The checks that provide the bounds, if they are not those that are searched."""


@immutable
class WalkTarget:
    """A model and its budget. `row` describes it, and `declared` is that row before its bounds were raised."""

    model: Model
    row: Row
    declared: Row
    steps: int


def plan_walks(protocol: Protocol, checks: Sequence[Check], scope: WalkScope, options: Options) -> Iterator[WalkTarget]:
    """Yield the models in the order in which they are walked. A size that the spec rules out has none."""
    for rows in _choose_rows(protocol, checks, scope):
        shares = SMALL_SHARES if max(rows[0].sizes[0]) <= SMALL_SIZE else LARGE_SHARES
        raised = [_raise_bounds(protocol, row, options) for row in rows]
        if raised == rows:
            yield from _divide(protocol, rows, rows, sum(shares), options)
            continue
        yield from _divide(protocol, rows, rows, shares[0], options)
        if scope.raises_bounds:
            yield from _divide(protocol, raised, rows, shares[1], options)


def _choose_rows(protocol: Protocol, checks: Sequence[Check], scope: WalkScope) -> Iterator[list[Row]]:
    """Yield the rows of a small and a large cluster. Only the most numerous type of process changes its number."""
    declared = [sizes for check in checks for row in check.rows for sizes in row.sizes]
    largest = [max(counts) for counts in zip(*declared, strict=True)]
    index = largest.index(max(largest))

    def find_closest(clusters: Sequence[tuple[int, ...]], count: int) -> tuple[int, ...]:
        return min(clusters, key=lambda sizes: (abs(sizes[index] - count), -sizes[index]))

    small, large = (find_closest(scope.sizes or declared, count) for count in (SMALL_SIZE, LARGE_SIZE))
    if scope.sizes is None and 1 < large[index] < LARGE_SIZE:
        # A spec that is checked with two processes, such as the clients of a lock, has no quorums to enlarge.
        large = (*large[:index], LARGE_SIZE if large[index] >= SMALL_SIZE else SMALL_SIZE, *large[index + 1 :])
    for sizes in dict.fromkeys((small, large)):
        rows = [replace(row, sizes=(sizes,)) for row in select_closest_rows(checks, index, sizes[index])]
        yield list(dict.fromkeys(map(_limit_founders, rows)))


def _limit_founders(row: Row) -> Row:
    return replace(row, founders=None) if isinstance(row.founders, int) and row.founders > max(row.sizes[0]) else row


def _raise_bounds(protocol: Protocol, row: Row, options: Options) -> Row:
    """Raise every bound, except those of constants, which say what clusters the spec is meant for."""
    constants = {(kind.name, item.name) for kind in protocol.kinds for item in kind.variables if item.given}
    bounds = tuple(
        bound if (bound.kind, bound.variable) in constants else replace(bound, limit=bound.limit + HEADROOM)
        for bound in row.bounds
    )
    if configure(protocol, row, row.sizes[0], options).network.is_growing_set:
        return replace(row, bounds=bounds)
    return replace(row, bounds=bounds, channel=min((row.channel or DEFAULT_CHANNEL) + HEADROOM, MAX_CHANNEL))


def _divide(
    protocol: Protocol, rows: Sequence[Row], declared: Sequence[Row], share: float, options: Options
) -> Iterator[WalkTarget]:
    def iter_variants() -> Iterator[tuple[list[Model], Row, Row]]:
        for row, original in zip(rows, declared, strict=True):
            with suppress(SpecError):
                models = plan_models(protocol, Check("", (row,)), options)
                for variant, group in groupby(models, lambda model: replace(model, given=())):
                    if not variant.for_proofs:
                        yield spread_assignments(list(group)), row, original

    variants = list(islice(iter_variants(), MAX_VARIANTS))
    for models, row, original in variants:
        steps = int(budgets.WALK_STEPS * share / len(variants) / len(models))
        yield from (WalkTarget(model, row, original, steps) for model in models)


def spread_assignments(models: list[Model]) -> list[Model]:
    """Select a few assignments of the constants, from the most varied to the most uniform."""
    ranked = sorted(models, key=lambda model: -sum(len(set(values)) for _, values in model.given))
    positions = {number * (len(ranked) - 1) // (MAX_ASSIGNMENTS - 1) for number in range(MAX_ASSIGNMENTS)}
    return [ranked[position] for position in sorted(positions)]
