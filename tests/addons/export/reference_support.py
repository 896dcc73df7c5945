"""State counts of the reference semantics, which the tests of several exports compare with."""

from oneleader.modelcheck.semantics.explore import explore_reachable
from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.semantics.renaming import count_orbits

_counts: list[tuple[Model, tuple[int, int]]] = []
"""A list, because a model is not hashable."""


def count_reference_states(model: Model, symmetry: bool = False) -> int:
    """Return the number of reachable states, or of their orbits. Each process explores a model only once."""
    counts = next((counts for known, counts in _counts if known == model), None)
    if counts is None:
        states = explore_reachable(model).successors
        counts = len(states), count_orbits(model, states)
        _counts.append((model, counts))
    state_count, orbit_count = counts
    return orbit_count if symmetry else state_count
