"""Choose the models of the default random walks, and divide the budget between them.

Only sizes and bounds differ from the spec's checks. The faults, the founders and the assumptions about constants stay,
so that every run is one that the spec allows. A model's share does not depend on the request, so all commands agree.
"""

from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from itertools import groupby, islice

from oneleader.modelcheck.base.budgets import SMALL_SIZE
from oneleader.modelcheck.liveness.check import list_timely_properties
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
MAX_TIMELY_VARIANTS, MAX_TIMELY_ASSIGNMENTS = 4, 6

type _Variant = tuple[list[Model], Row, Row]
"""The models that differ only in their constants, their row, and that row before its bounds were raised."""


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

    def divide(rows: Sequence[Row], declared: Sequence[Row], share: float) -> Iterator[WalkTarget]:
        variants = list(islice(_iter_variants(protocol, rows, declared, options), MAX_VARIANTS))
        return _divide(variants, options.run.budgets.walk_steps * share, MAX_ASSIGNMENTS)

    for rows in _choose_rows(protocol, checks, scope):
        shares = SMALL_SHARES if max(rows[0].sizes[0]) <= SMALL_SIZE else LARGE_SHARES
        raised = [raise_row(protocol, row, options) for row in rows]
        if raised == rows:
            yield from divide(rows, rows, sum(shares))
            continue
        yield from divide(rows, rows, shares[0])
        if scope.raises_bounds:
            yield from divide(raised, rows, shares[1])


def plan_timely_runs(
    protocol: Protocol, checks: Sequence[Check], scope: WalkScope, options: Options
) -> Iterator[WalkTarget]:
    """Yield the models of the timely runs. Their walks need no compiler, so they can cover more variants."""
    for declared in _choose_rows(protocol, checks, scope):
        rows = [raise_row(protocol, row, options) for row in declared] if scope.raises_bounds else declared
        variants = (
            item for item in _iter_variants(protocol, rows, declared, options) if list_timely_properties(item[0][0])
        )
        yield from _divide(
            list(islice(variants, MAX_TIMELY_VARIANTS)), options.run.budgets.timely_steps / 2, MAX_TIMELY_ASSIGNMENTS
        )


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


def raise_row(protocol: Protocol, row: Row, options: Options, increment: int = HEADROOM) -> Row:
    """Raise every bound, except those of constants, which say what clusters the spec is meant for."""
    constants = {(kind.name, item.name) for kind in protocol.kinds for item in kind.variables if item.given}
    bounds = tuple(
        bound if (bound.kind, bound.variable) in constants else replace(bound, limit=bound.limit + increment)
        for bound in row.bounds
    )
    configuration = configure(protocol, row, row.sizes[0], options)
    if configuration.network.is_growing_set:
        return replace(row, bounds=bounds)
    if configuration.timing is not None:  # A full link makes time wait, so a timed run can need every place.
        return replace(row, bounds=bounds, channel=MAX_CHANNEL)
    return replace(row, bounds=bounds, channel=min((row.channel or DEFAULT_CHANNEL) + increment, MAX_CHANNEL))


def _iter_variants(
    protocol: Protocol, rows: Sequence[Row], declared: Sequence[Row], options: Options
) -> Iterator[_Variant]:
    for row, original in zip(rows, declared, strict=True):
        with suppress(SpecError):
            models = plan_models(protocol, Check("", (row,)), options)
            for variant, group in groupby(models, lambda model: replace(model, given=())):
                if not variant.for_proofs:
                    yield list(group), row, original


def _divide(variants: Sequence[_Variant], steps: float, assignments: int) -> Iterator[WalkTarget]:
    for group, row, original in variants:
        models = spread_assignments(group, assignments)
        yield from (WalkTarget(model, row, original, int(steps / len(variants) / len(models))) for model in models)


def spread_assignments(models: list[Model], count: int = MAX_ASSIGNMENTS) -> list[Model]:
    """Select a few assignments of the constants, from the most varied to the most uniform."""
    ranked = sorted(models, key=lambda model: -sum(len(set(values)) for _, values in model.given))
    positions = {number * (len(ranked) - 1) // (count - 1) for number in range(count)}
    return [ranked[position] for position in sorted(positions)]
