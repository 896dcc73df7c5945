"""Computing with an interval gives the results of all numbers in it."""

from functools import partial
from itertools import product
from math import inf

import pytest

from oneleader.modelcheck.semantics.evaluate import apply_operator, compare
from oneleader.modelcheck.semantics.unknown_numbers import Branches, UnknownNumber, are_equal, get_limits
from oneleader.spec.protocol import Comparison, Operator

BRANCHES = Branches()
NUMBERS = [-1, 0, 2, *(UnknownNumber(*limits, BRANCHES) for limits in [(-inf, 0), (-2, 1), (0, 2), (2, inf), (3, 4)])]


def list_members(number):
    low, high = get_limits(number)
    return [value for value in range(-6, 7) if low <= value <= high]


@pytest.mark.parametrize("comparison", Comparison)
def test_comparison_has_exactly_the_outcomes_of_the_members(comparison):
    for pair in product(NUMBERS, repeat=2):
        expected = {compare(comparison, *members) for members in product(*map(list_members, pair))}
        assert set(BRANCHES.iter_results(partial(compare, comparison, *pair))) == expected, pair


@pytest.mark.parametrize("operator", Operator)
def test_arithmetic_covers_the_results_of_the_members(operator):
    for pair in product(NUMBERS, repeat=2):
        results = [get_limits(result) for result in BRANCHES.iter_results(partial(apply_operator, operator, *pair))]
        for members in product(*map(list_members, pair)):
            assert any(low <= apply_operator(operator, *members) <= high for low, high in results), pair


def test_maps_are_compared_by_their_numbers():
    large = UnknownNumber(2, inf, BRANCHES)
    assert set(BRANCHES.iter_results(lambda: are_equal((0, large), (0, large)))) == {False, True}
    assert set(BRANCHES.iter_results(lambda: are_equal((0, large), (0, None)))) == {False}
