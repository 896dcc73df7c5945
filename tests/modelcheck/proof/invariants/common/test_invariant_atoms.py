"""What atoms say of a sampled state, where the proof engine says the same in its own words."""

import pytest

from oneleader.modelcheck.proof.invariants.templates.invariant_atoms import _is_between


@pytest.mark.parametrize(
    ("places", "expected"), [((0, 1, 2), True), ((0, 2, 1), False), ((1, 2, 0), True), ((2, 1, 0), False)]
)
def test_is_between_follows_ring_direction(places: tuple[int, int, int], expected: bool) -> None:
    assert _is_between(None, places) is expected
