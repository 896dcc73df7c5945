"""Specs and helpers that `test_differences.py` shares with other test modules."""

from hypothesis import HealthCheck, Phase, assume, settings

from oneleader.addons.diff import reference
from oneleader.addons.diff.result import SearchResult
from oneleader.addons.diff.trace_inclusion import InclusionProblem
from oneleader.modelcheck.evidence.outcome import Limits, Status
from tests.support.profiles import examples

SLOW = (HealthCheck.too_slow, HealthCheck.data_too_large, HealthCheck.filter_too_much)
drawn = settings(
    max_examples=examples(12),
    deadline=None,
    suppress_health_check=SLOW,
    phases=[phase for phase in Phase if phase is not Phase.shrink],
)


def searched(two: InclusionProblem) -> SearchResult:
    """By the reference, which is to come to an end."""
    found = reference.search(two, Limits(seconds=4))
    assume(found.status is not Status.TIME)
    return found
