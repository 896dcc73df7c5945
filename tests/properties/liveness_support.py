"""Specs and helpers that `test_liveness.py` shares with other test modules."""

from hypothesis import HealthCheck, settings
from hypothesis import Phase as Stage

from tests.support.profiles import examples

SLOW = (HealthCheck.too_slow, HealthCheck.data_too_large, HealthCheck.filter_too_much)
drawn = settings(
    max_examples=examples(12),
    deadline=None,
    suppress_health_check=SLOW,
    phases=[one for one in Stage if one is not Stage.shrink],
)
