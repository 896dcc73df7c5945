"""The lease in a database row has its race, and the fix removes it. `test_console.py` runs the whole guide."""

import pytest

from oneleader import api
from oneleader.spec.recipe import apply_diff
from tests.compiler import needs_compiler
from tests.docs.markdown import blocks
from tests.paths import ROOT

pytestmark = [pytest.mark.slow, needs_compiler]

FILES = {block.language: block.text for block in blocks(ROOT / "docs/how-to/model-a-database-lease.md")}


def check_exclusion(text):
    return api.check(api.parse(text), properties=["one_active"], faults="none")


def test_claim_races_with_a_late_heartbeat():
    assert check_exclusion(FILES["elect"]).counterexample.violated_property == "one_active"


def test_fix_removes_the_race():
    assert check_exclusion(apply_diff(FILES["elect"], FILES["diff"]))
