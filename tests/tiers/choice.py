"""Choose the tier of each measured test, so that the default suites keep all coverage and fit their budgets."""

from __future__ import annotations

import heapq
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import reduce
from operator import or_

from tests.tiers.lists import Tier
from tests.tiers.measurements import Measurement

CHEAP_SECONDS = 0.15
"""A test that needs less CPU time always runs by default."""
FAST_SECONDS = 0.5
"""The CPU time from which a test is slow."""
WAIT_SECONDS = 5.0
"""The wall time from which a test is slow even if it only waits."""


def unite_coverage(measurements: Iterable[Measurement]) -> int:
    return reduce(or_, (measurement.covered for measurement in measurements), 0)


def _rank(
    candidates: Iterable[Measurement], kept: Iterable[Measurement], group: Callable[[Measurement], str]
) -> Iterator[Measurement]:
    """Yield candidates by the locations per CPU second that each adds to its group, as long as one adds any."""
    covered: defaultdict[str, int] = defaultdict(int)
    for measurement in kept:
        covered[group(measurement)] |= measurement.covered

    def rate(measurement: Measurement) -> tuple[float, str, Measurement]:
        gain = (measurement.covered & ~covered[group(measurement)]).bit_count()
        return -gain / measurement.cpu_seconds, measurement.test, measurement

    # A rate can only get worse, so only the best candidate needs to be rated again.
    queue = sorted(map(rate, candidates))
    while queue:
        entry = rate(heapq.heappop(queue)[2])
        if queue and entry > queue[0]:
            heapq.heappush(queue, entry)
        elif entry[0] < 0:
            covered[group(entry[2])] |= entry[2].covered
            yield entry[2]


def choose_required(measurements: Sequence[Measurement]) -> list[Measurement]:
    """Return tests that include every cheap one and a case of every function, and that reach every location."""
    kept = [measurement for measurement in measurements if measurement.cpu_seconds < CHEAP_SECONDS]
    cases = defaultdict(list)
    for measurement in measurements:
        cases[measurement.function].append(measurement)
    kept += [only for only, *others in cases.values() if not others and only.cpu_seconds >= CHEAP_SECONDS]
    covering = list(_rank(_subtract(measurements, kept), kept, lambda _: ""))
    # An early choice can be redundant after the later ones.
    base = unite_coverage(kept)
    for measurement in sorted(covering, key=lambda item: -item.cpu_seconds):
        others = _subtract(covering, [measurement])
        if not measurement.covered & ~(base | unite_coverage(others)):
            covering = others
    kept += covering
    represented = {measurement.function for measurement in kept}
    for function in cases.keys() - represented:
        kept.append(max(cases[function], key=lambda item: (item.covered.bit_count() + 1) / item.cpu_seconds))
    return kept


def _subtract(measurements: Iterable[Measurement], removed: Iterable[Measurement]) -> list[Measurement]:
    tests = {measurement.test for measurement in removed}
    return [measurement for measurement in measurements if measurement.test not in tests]
