"""Specs and helpers that `test_engines.py` shares with other test modules."""

from hypothesis import HealthCheck, Phase, settings

from oneleader.modelcheck.evidence.outcome import Limits, Outcome
from oneleader.modelcheck.native.bindings.engine import Explorer, NativeSearch
from oneleader.modelcheck.search.safety.python_engine import PythonSearch
from tests.properties.protocols import Explored
from tests.support.profiles import examples

SLOW = (HealthCheck.too_slow, HealthCheck.data_too_large, HealthCheck.function_scoped_fixture)
WITHOUT_SHRINKING = tuple(phase for phase in Phase if phase is not Phase.shrink)
drawn = settings(max_examples=examples(15), deadline=None, suppress_health_check=SLOW, phases=WITHOUT_SHRINKING)
"""Shrinking compiles hundreds of protocols; whoever looks into a failure may leave `phases` out."""


def everything(native: Explorer, threads: int = 1, max_depth: int | None = None) -> Outcome:
    with NativeSearch(native, Limits(threads=threads, max_depth=max_depth, stop_at_violation=False)) as search:
        return search.run()


def referred(found: Explored) -> Outcome:
    """What the reference semantics says; also of what lies behind a violation."""
    return PythonSearch(found.model, Limits(stop_at_violation=False)).run()


def lengths(outcome: Outcome) -> dict[str, int]:
    """The length of the shortest way to each property's violation or witness."""
    return {hit.checked.name: hit.length for hit in outcome.hits}
