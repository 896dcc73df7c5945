"""Hypothesis profiles: `fast` by default, and `thorough` for `make full`. A seed varies either of them."""

from hypothesis import HealthCheck, settings
from hypothesis.internal.conjecture import providers
from hypothesis.internal.constants_ast import Constants

THOROUGH_EXAMPLES = 100
FAST_EXAMPLES = 15
MIN_EXAMPLES = 2
"""The first example is always the simplest value, so one would test next to nothing."""


def register_profiles() -> None:
    """Register both profiles and load `fast`. Neither is random, and neither depends on the machine's speed."""
    base = settings(derandomize=True, deadline=None, suppress_health_check=[HealthCheck.too_slow])
    settings.register_profile("thorough", base, max_examples=THOROUGH_EXAMPLES)
    settings.register_profile("fast", base, max_examples=FAST_EXAMPLES)
    settings.load_profile("fast")
    # Hypothesis also draws constants from the modules that are imported, so a test that runs alone would get other
    # examples than it got in the whole suite. No public setting turns this off.
    providers._get_local_constants = Constants


def follow_seed() -> None:
    """Make the current profile's examples depend on `--hypothesis-seed`, which `derandomize` would override."""
    settings.register_profile("seeded", settings(), derandomize=False)
    settings.load_profile("seeded")


def examples(thorough: int) -> int:
    """Scale a test's number of examples, given for the `thorough` profile, to the current profile."""
    return max(MIN_EXAMPLES, thorough * settings().max_examples // THOROUGH_EXAMPLES)
