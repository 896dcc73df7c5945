"""The markers that assign the tests to their tiers."""

import re

from tests.paths import ROOT
from tests.support.plugin import TIER_MISTAKES
from tests.support.tiers import is_slow_module


def test_every_named_case_exists_and_no_function_leaves_the_gate_without_a_reason(pytestconfig):
    """This sees the modules that the run has collected, which in the gate are all of them."""
    assert pytestconfig.stash[TIER_MISTAKES] == []


def test_slow_is_used_only_on_whole_modules():
    """Anywhere else, it would have no effect on `make test`."""
    fast_modules = [path for path in (ROOT / "tests").rglob("*.py") if not is_slow_module(path)]
    assert [path for path in fast_modules if re.search(r"mark\.slow\b", path.read_text(encoding="utf-8"))] == []
