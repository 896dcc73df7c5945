"""Combine the needless elections that the timely runs have counted in several models."""

from __future__ import annotations

from collections.abc import Iterable

from oneleader.modelcheck.liveness.results import Disturbance, DisturbanceCount, TimelyResult
from oneleader.modelcheck.semantics.model import Model
from oneleader.spec.immutable import immutable


@immutable
class NeedlessElections:
    """The sums for one disturbance in the clusters of one size. `model` is that of the example, if there is one."""

    model: Model
    count: DisturbanceCount


def sum_needless_elections(results: Iterable[TimelyResult]) -> list[NeedlessElections]:
    """Return the sums, ordered by their sizes and then by their disturbances."""
    sums: dict[tuple[tuple[int, ...], int], NeedlessElections] = {}
    for result in results:
        for count in result.disturbances:
            key = result.model.sizes, list(Disturbance).index(count.disturbance)
            known = sums.get(key, NeedlessElections(result.model, DisturbanceCount(count.disturbance)))
            sums[key] = NeedlessElections(known.model if known.count.example else result.model, known.count.add(count))
    return [sums[key] for key in sorted(sums)]


def select_deposing(sums: Iterable[NeedlessElections]) -> list[NeedlessElections]:
    """Return the smallest cluster in which each disturbance has deposed a leader."""
    found: dict[Disturbance, NeedlessElections] = {}
    for item in sums:
        if item.count.deposed:
            found.setdefault(item.count.disturbance, item)
    return list(found.values())
