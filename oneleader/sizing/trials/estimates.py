"""Statistical estimates with confidence intervals, at the 95 % level by default.

Only `estimate_mean` assumes a normal approximation of the sampled values.
"""

import math
from collections.abc import Callable, Sequence
from functools import lru_cache
from statistics import NormalDist, fmean, stdev

from oneleader.spec.immutable import immutable

CONFIDENCE = 0.95


@immutable
class Estimate:
    """A point estimate and its confidence interval. `high` is infinite if the sample is too small to bound it."""

    value: float
    low: float
    high: float

    @property
    def half_width(self) -> float:
        """Half the width of the interval, relative to the value. It is infinite if the value is 0."""
        return (self.high - self.low) / 2 / self.value if self.value else math.inf


def quantile(ordered: Sequence[float], part: float) -> float:
    """Return the smallest element of a sorted sample that at least the fraction `part` of it does not exceed."""
    return ordered[max(math.ceil(part * len(ordered)) - 1, 0)]


def estimate_quantile(ordered: Sequence[float], part: float, confidence: float = CONFIDENCE) -> Estimate:
    """Estimate a quantile with a distribution-free interval between two order statistics.

    The number of samples below the true quantile is binomial for any distribution (H. A. David and H. N. Nagaraja,
    Order Statistics, 3rd edition, section 7.1).
    """
    count = len(ordered)
    tail = (1 - confidence) / 2
    below = _find_lower_rank(count, part, tail)
    above = _find_upper_rank(count, part, tail)
    return Estimate(
        quantile(ordered, part),
        ordered[below - 1] if below else 0.0,
        ordered[above - 1] if above <= count else math.inf,
    )


def _find_lower_rank(count: int, part: float, tail: float) -> int:
    """Return the largest rank whose sample exceeds the quantile with probability at most `tail`, or 0 if none does."""
    return sum(1 for passed in _binomial_cdf(count, part) if passed <= tail)


def _find_upper_rank(count: int, part: float, tail: float) -> int:
    """Return the smallest rank whose sample is below the quantile with probability at most `tail`.

    If there is no such rank, return `count` + 1.
    """
    return next(
        (number + 1 for number, passed in enumerate(_binomial_cdf(count, part)) if passed >= 1 - tail), count + 1
    )


@lru_cache(maxsize=32)
def _binomial_cdf(count: int, part: float) -> Sequence[float]:
    """Return the binomial CDF for k from 0 to `count` - 1."""
    cdf, total = [], 0.0
    for k in range(count):
        total += math.exp(_log_binomial(count, k, part))
        cdf.append(total)
    return cdf


def _log_binomial(count: int, k: int, part: float) -> float:
    choose = math.lgamma(count + 1) - math.lgamma(k + 1) - math.lgamma(count - k + 1)
    return choose + k * math.log(part) + (count - k) * math.log1p(-part)


def estimate_probability(successes: int, count: int, confidence: float = CONFIDENCE) -> Estimate:
    """Estimate a probability with the Wilson score interval.

    See E. B. Wilson, "Probable inference, the law of succession, and statistical inference", JASA 22, 1927.
    """
    deviation = NormalDist().inv_cdf((1 + confidence) / 2)
    part = successes / count
    scale = 1 + deviation**2 / count
    centre = (part + deviation**2 / (2 * count)) / scale
    half = deviation / scale * math.sqrt(part * (1 - part) / count + deviation**2 / (4 * count**2))
    return Estimate(part, max(centre - half, 0.0) if successes else 0.0, min(centre + half, 1.0))


@lru_cache(maxsize=1024)
def estimate_poisson_rate(count: int, exposure: float, confidence: float = CONFIDENCE) -> Estimate:
    """Estimate the rate of a Poisson process from `count` events in the time `exposure`.

    The interval is exact (F. Garwood, Biometrika 28, 1936).
    """
    tail = (1 - confidence) / 2
    low = _find_root(lambda mean: 1 - _poisson_below(count, mean) - tail, 0.0, float(count)) if count else 0.0
    high = _find_root(lambda mean: tail - _poisson_below(count + 1, mean), float(count), 2.0 * count + 40.0)
    return Estimate(count / exposure, low / exposure, high / exposure)


def _poisson_below(count: int, mean: float) -> float:
    """Return P(X < count) for a Poisson variable X with the given mean."""
    if mean == 0:
        return 1.0 if count else 0.0
    return sum(math.exp(k * math.log(mean) - mean - math.lgamma(k + 1)) for k in range(count))


def _find_root(function: Callable[[float], float], low: float, high: float) -> float:
    """Find the root of an increasing function between `low` and `high` by bisection."""
    for _ in range(80):
        middle = (low + high) / 2
        if function(middle) < 0:
            low = middle
        else:
            high = middle
    return (low + high) / 2


def estimate_mean(sample: Sequence[float], confidence: float = CONFIDENCE) -> Estimate:
    """Estimate the mean with a normal approximation, which is accurate for large samples of bounded values."""
    centre = fmean(sample)
    if len(sample) < 2:
        return Estimate(centre, 0.0, math.inf)
    half = NormalDist().inv_cdf((1 + confidence) / 2) * stdev(sample) / math.sqrt(len(sample))
    return Estimate(centre, centre - half, centre + half)
