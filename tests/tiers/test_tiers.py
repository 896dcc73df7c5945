"""The lists and markers that assign the tests to their tiers."""

import re

from tests.paths import ROOT
from tests.support.plugin import OUTSIDE_THE_GATE
from tests.tiers.lists import EXEMPT, EXHAUSTIVE, is_defined, is_slow_module, read_list


def test_every_listed_test_exists():
    """A renamed test would otherwise move to the gate unnoticed. Rename it in the list too."""
    listed = read_list(ROOT / EXHAUSTIVE) | read_list(ROOT / EXEMPT)
    assert sorted(test for test in listed if not is_defined(ROOT, test)) == []


def test_every_function_has_a_case_in_the_gate_unless_it_is_exempt(pytestconfig):
    """This sees the modules that the run has collected, which in the gate are all of them."""
    assert sorted(pytestconfig.stash[OUTSIDE_THE_GATE] - read_list(ROOT / EXEMPT)) == []


def test_slow_is_used_only_on_whole_modules():
    """Anywhere else, it would have no effect on `make test`."""
    fast_modules = [path for path in (ROOT / "tests").rglob("*.py") if not is_slow_module(path)]
    assert [path for path in fast_modules if re.search(r"mark\.slow\b", path.read_text(encoding="utf-8"))] == []
