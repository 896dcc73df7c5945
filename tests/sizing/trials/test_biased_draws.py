"""What is drawn otherwise is weighed for just that."""

import math
from random import Random
from typing import Any

import pytest

from oneleader.sizing.trials.biased_draws import Tilt, build_proposal, tail_probability
from oneleader.sizing.trials.distributions import Constant, Empirical, Exponential, Lognormal, Uniform

FIXED = Constant(0.001)


@pytest.mark.parametrize(
    ("distribution", "never"),
    [(FIXED, 0.01), (Lognormal(0.01, 1.0), 0.0), (Lognormal(0.01, 1.0), 0.001), (Uniform(0.0, 0.11), 0.3)],
)
def test_proposal_weights_compensate_for_bias(distribution: Any, never: float) -> None:
    tilt = build_proposal(distribution, never, 0.1, 0.2, 0.8)
    assert tilt is not None
    widths = [high - low for low, high in zip(tilt.edges, tilt.edges[1:], strict=False)]
    assert min(widths) > 0
    assert sum(tilt.chances) == pytest.approx(1.0)
    middles = [(high + low) / 2 for low, high in zip(tilt.edges, tilt.edges[1:], strict=False)]
    assert sum(tilt.ratio(middle) * width for middle, width in zip(middles, widths, strict=True)) == pytest.approx(1.0)
    random = Random(1)
    drawn = [tilt.draw(random) for _ in range(20_000)]
    for chance, low, high in zip(tilt.chances, tilt.edges, tilt.edges[1:], strict=False):
        share = sum(low <= number < high for number in drawn) / len(drawn)
        assert share == pytest.approx(chance, abs=4 * math.sqrt(chance * (1 - chance) / len(drawn)))
    # The mean of the inverse ratio is 1: likelihoods of the one are weights of the other.
    assert sum(1 / tilt.ratio(number) for number in drawn) / len(drawn) == pytest.approx(1.0, rel=0.2)
    assert sum(number < tilt.edges[-2] for number in drawn) / len(drawn) == pytest.approx(0.8, abs=0.02)


def test_tail_probability_is_accurate_for_rare_events() -> None:
    assert tail_probability(Exponential(1.0), 2.0) == pytest.approx(math.exp(-2.0))
    assert tail_probability(Exponential(1.0), 25.0) == pytest.approx(math.exp(-25.0), rel=0.01)
    assert tail_probability(Uniform(0.0, 1.0), 0.25) == pytest.approx(0.75)
    assert tail_probability(Empirical((1.0, 2.0, 3.0, 4.0)), 2.5) == pytest.approx(0.5)
    assert tail_probability(FIXED, 0.0) == 1.0
    assert tail_probability(FIXED, 0.001) == 0.0


def test_no_proposal_is_built_without_a_rare_tail() -> None:
    assert build_proposal(Uniform(0.0, 0.05), 0.0, 0.1, 0.2, 0.8) is None
    assert build_proposal(FIXED, 0.0, 0.1, 0.2, 0.8) is None
    assert build_proposal(FIXED, 1.0, 0.1, 0.2, 0.8) is None
    assert isinstance(build_proposal(FIXED, 0.5, 0.1, 0.2, 0.8), Tilt)
