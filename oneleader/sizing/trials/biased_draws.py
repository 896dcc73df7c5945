"""Proposal distributions for importance sampling, which make rare delays and losses more likely."""

import math
from bisect import bisect_right
from functools import cached_property, lru_cache
from itertools import accumulate, pairwise
from random import Random

from oneleader.sizing.trials.distributions import Distribution
from oneleader.spec.immutable import immutable

FACTOR, DEGREES, RARE = 3.0, 10, 1e-12
"""The ratio between adjacent rarity levels, the maximum number of levels, and the rarest relative probability."""


@immutable
class Tilt:
    """A piecewise uniform distribution on [0, 1], where small numbers stand for bad outcomes.

    A sample picks an interval between `edges` with the probabilities `chances`, and is uniform within it.
    """

    edges: tuple[float, ...]
    chances: tuple[float, ...]

    @cached_property
    def _cumulative_chances(self) -> tuple[float, ...]:
        return tuple(accumulate(self.chances))

    @cached_property
    def _ratios(self) -> tuple[float, ...]:
        return tuple(
            chance / (end - start) for chance, (start, end) in zip(self.chances, pairwise(self.edges), strict=True)
        )

    def draw(self, random: Random) -> float:
        ends = self._cumulative_chances
        index = bisect_right(ends, random.random() * ends[-1], 0, len(ends) - 1)
        return random.uniform(self.edges[index], self.edges[index + 1])

    def ratio(self, number: float) -> float:
        """Return the likelihood ratio of `number` relative to the uniform distribution."""
        return self._ratios[bisect_right(self.edges, number, 1, len(self.chances)) - 1]


def build_proposal(distribution: Distribution, never: float, least: float, most: float, bad: float) -> Tilt | None:
    """Build a proposal under which an event is lost or takes longer than `least` with probability `bad`.

    `never` is the true loss probability. The probability of long times is spread evenly over rarity levels up to
    `most`, because it is unknown which level matters, and an omitted one would be missed. Return None if such outcomes
    are impossible or already that likely.
    """
    late = [tail_probability(distribution, seconds) for seconds in (most, least)]
    edges = sorted({0.0, never, 1.0} | {never + (1 - never) * part for part in _list_rarity_levels(*late)})
    if never >= 1 or edges[-2] >= bad or len(edges) == 2:
        return None
    lost = int(never > 0)
    pieces = len(edges) - 2 - lost
    share = bad / (lost + 1) if pieces else bad
    late_shares = [(bad - share * lost) / pieces for _ in range(pieces)]
    return Tilt(tuple(edges), (*[share] * lost, *late_shares, 1 - bad))


def _list_rarity_levels(rarest: float, likeliest: float) -> list[float]:
    """Return a geometric sequence of probabilities from `likeliest` down towards `rarest`."""
    if not likeliest:
        return []
    lowest = max(rarest, likeliest * RARE)
    steps = min(math.ceil(math.log(likeliest / lowest) / math.log(FACTOR)), DEGREES)
    return [likeliest * (lowest / likeliest) ** (step / max(steps, 1)) for step in range(steps + 1)]


@lru_cache(maxsize=4096)
def tail_probability(distribution: Distribution, seconds: float) -> float:
    """Return the probability that a sample exceeds `seconds`."""
    if distribution.quantile(1.0) <= seconds:
        return 0.0
    low, high = 0.0, 1.0
    for _ in range(60):  # bisect geometrically at first, because the probability may be tiny
        middle = math.sqrt(max(low, 1e-18) * high) if high > 4 * low else (low + high) / 2
        if distribution.quantile(1 - middle) > seconds:
            low = middle
        else:
            high = middle
    return high
