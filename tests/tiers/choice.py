"""Choose the tier of each measured test, so that the default suites reach every line and branch that any test does."""

from __future__ import annotations

import heapq
from collections import defaultdict
from collections.abc import Iterable, Sequence
from functools import reduce
from operator import or_

from tests.support.profiles import FAST_EXAMPLES, THOROUGH_EXAMPLES
from tests.tiers.lists import Tier
from tests.tiers.measurements import Measurement

SLOW_SECONDS = 0.3
"""The CPU time from which a test is slow."""
SLOW_WALL_SECONDS = 5.0
"""The wall time from which a test is slow although it mostly waits."""
OPTIONAL_SECONDS = 1.0
"""The CPU time from which a case of a parametrized test runs by default only if it is needed."""


def unite_coverage(measurements: Iterable[Measurement]) -> int:
    return reduce(or_, (measurement.covered for measurement in measurements), 0)


def assign_tiers(measurements: Sequence[Measurement]) -> dict[str, Tier]:
    """Return the tier of each test. Every test function keeps at least one case in the default suites."""
    cases = defaultdict(list)
    for measurement in sorted(measurements, key=lambda item: item.test):
        cases[measurement.function].append(measurement)
    kept, optional = [], []
    for group in cases.values():
        for case in group:
            # A test that failed may have stopped early, so its coverage is unknown.
            is_required = len(group) == 1 or "all_cases" in case.markers or not case.has_passed
            is_optional = not is_required and case.cpu_seconds >= OPTIONAL_SECONDS
            (optional if is_optional else kept).append(case)
    kept += _cover_rest(optional, unite_coverage(kept))
    represented = {measurement.function for measurement in kept}
    for function, group in cases.items():
        if function not in represented:
            kept.append(max(group, key=lambda case: (case.covered.bit_count() + 1) / case.cpu_seconds))
    tiers = dict.fromkeys((measurement.test for measurement in measurements), Tier.EXHAUSTIVE)
    return tiers | {measurement.test: _choose_default_tier(measurement) for measurement in kept}


def _choose_default_tier(measurement: Measurement) -> Tier:
    """`make test` runs a property test with fewer examples than were measured."""
    share = FAST_EXAMPLES / THOROUGH_EXAMPLES if "hypothesis" in measurement.markers else 1
    is_slow = share * measurement.cpu_seconds >= SLOW_SECONDS or share * measurement.wall_seconds >= SLOW_WALL_SECONDS
    return Tier.SLOW if is_slow else Tier.FAST


def _cover_rest(candidates: Sequence[Measurement], covered: int) -> list[Measurement]:
    """Return cheap candidates that together reach all that the candidates add to `covered` (greedy set cover)."""
    chosen, reached = [], covered

    def rate(candidate: Measurement) -> tuple[float, str, Measurement]:
        return -(candidate.covered & ~reached).bit_count() / candidate.cpu_seconds, candidate.test, candidate

    # A candidate's gain can only shrink, so only the best one needs to be rated again.
    queue = sorted(map(rate, candidates))
    while queue:
        entry = rate(heapq.heappop(queue)[2])
        if queue and entry > queue[0]:
            heapq.heappush(queue, entry)
        elif entry[0] < 0:
            chosen.append(entry[2])
            reached |= entry[2].covered
    # Later choices can make an earlier one redundant.
    for candidate in sorted(chosen, key=lambda item: -item.cpu_seconds):
        others = [other for other in chosen if other is not candidate]
        if covered | unite_coverage(others) == reached:
            chosen = others
    return chosen
