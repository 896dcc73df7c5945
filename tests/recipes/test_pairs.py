"""Every pair of recipes that `specs --with` accepts compiles, and has no violation."""

import pytest

from oneleader import api
from oneleader.spec.recipe import WARNINGS
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check
from tests.compiler import needs_compiler
from tests.recipes.recipes_support import COMPATIBLE_PAIRS, edit_production

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("pair", COMPATIBLE_PAIRS, ids="+".join)
def test_pair_compiles_without_warnings(pair):
    _, warnings = check(Source("my.elect", edit_production(*pair)))
    assert not warnings


@needs_compiler
@pytest.mark.exhaustive(reason="the gate has a smaller test of the same behavior")
@pytest.mark.parametrize("pair", COMPATIBLE_PAIRS, ids="+".join)
def test_pair_holds_and_needs_an_input_only_if_it_has_a_warning(pair):
    verdict = api.check(api.parse(edit_production(*pair)), checks=["quick"]).to_json()
    if pair == ("full_disk", "up_to_date"):
        # Of two nodes, a benched one with newer data grants pre-votes and refuses votes, so the terms keep rising.
        assert (verdict["answer"], verdict["not_decided"]) == ("unknown", ["a_heard_leader_stays"])
    else:
        assert verdict["answer"] == "holds within bounds"
    needs = verdict.get("needs", {}).get("a_leader_is_followed", [])
    inputs = {name for need in needs for name in need["inputs"]}
    assert inputs == ({"stored"} if pair in WARNINGS else set())
