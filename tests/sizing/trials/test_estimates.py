"""Intervals: known values, and that they cover what they say they cover."""

import math
from random import Random

import pytest

from oneleader.sizing.trials.estimates import (
    Estimate,
    estimate_mean,
    estimate_poisson_rate,
    estimate_probability,
    estimate_quantile,
    quantile,
)


def test_quantile_returns_sample_element() -> None:
    assert quantile([1, 2, 3, 4], 0.5) == 2
    assert quantile([1, 2, 3, 4], 0.51) == 3
    assert quantile([1, 2, 3, 4], 0.99) == 4
    assert quantile([7], 0.01) == 7


def test_median_interval_matches_published_tables() -> None:
    """For 20 values it is from the 6th to the 15th (David and Nagaraja; the sign test), which covers 95.9 %."""
    assert estimate_quantile(range(1, 21), 0.5) == Estimate(10, 6, 15)


def test_small_sample_gives_unbounded_high_percentile() -> None:
    assert estimate_quantile(range(1, 101), 0.99).high == math.inf
    assert estimate_quantile(range(1, 1001), 0.99).high < 1001


def test_wilson_interval_matches_published_values() -> None:
    """Of 1 in 10, and of none (R. G. Newcombe, Statistics in Medicine 17, 1998, has these of 0 in 20 and 1 in 29)."""
    none = estimate_probability(0, 20)
    assert [none.low, none.high] == pytest.approx([0.0, 0.1611], abs=5e-5)
    one = estimate_probability(1, 29)
    assert [one.low, one.high] == pytest.approx([0.0061, 0.1718], abs=5e-5)


def test_poisson_limits_match_published_values() -> None:
    """Garwood's: 0 gives 0 and 3.689; 10 gives 4.795 and 18.39."""
    assert estimate_poisson_rate(0, 1.0).low == 0
    assert estimate_poisson_rate(0, 1.0).high == pytest.approx(3.6889, abs=1e-3)
    ten = estimate_poisson_rate(10, 2.0)
    assert [ten.value, ten.low, ten.high] == pytest.approx([5.0, 2.3977, 9.195], abs=1e-3)


@pytest.mark.parametrize(("part", "true"), [(0.5, math.log(2)), (0.9, math.log(10))])
def test_percentile_intervals_have_nominal_coverage(part: float, true: float) -> None:
    """Of exponential times: not less than 95 %, but for what 1,000 samples leave to chance (4 deviations)."""
    random = Random(5)
    covered = 0
    for _ in range(1000):
        found = estimate_quantile(sorted(random.expovariate(1.0) for _ in range(150)), part)
        covered += found.low <= true <= found.high
    assert covered >= 950 - 4 * math.sqrt(1000 * 0.95 * 0.05)


def test_rate_and_mean_intervals_have_nominal_coverage() -> None:
    random = Random(6)
    rates = means = 0
    for _ in range(1000):
        sample = [float(random.random() < 0.1) for _ in range(200)]
        found = estimate_probability(int(sum(sample)), 200)
        rates += found.low <= 0.1 <= found.high
        found = estimate_mean([random.random() for _ in range(50)])
        means += found.low <= 0.5 <= found.high
    for covered in (rates, means):
        assert covered >= 950 - 4 * math.sqrt(1000 * 0.95 * 0.05)


def test_single_sample_gives_unbounded_mean_interval() -> None:
    assert estimate_mean([3.0]) == Estimate(3.0, 0.0, math.inf)
    assert Estimate(0.0, 0.0, 1.0).half_width == math.inf
    assert Estimate(2.0, 1.0, 3.0).half_width == 0.5
