"""The recipe for a full disk fails without its handler for stale pre-votes, as the guide says."""

import pytest

from oneleader import api
from tests.compiler import needs_compiler
from tests.recipes.recipes_support import edit_production

pytestmark = [pytest.mark.slow, needs_compiler]

HANDLER = "on ask(t) from pre_candidate if benched and t <= term:\n    send newer(term) to pre_candidate\n"
PROPERTY = "a_leader_is_followed"


def check_broken(clause):
    text = edit_production("full_disk").replace(HANDLER, "").replace(" without input disk_used", clause)
    return api.check(api.parse(text), checks=["quick"], properties=[PROPERTY])


def test_silent_benched_node_is_a_violation():
    assert check_broken(" without input disk_used").counterexample.violated_property == PROPERTY


@pytest.mark.exhaustive(reason="the gate has a smaller test of the same behavior")
def test_condition_shows_the_wishful_call():
    (need,) = check_broken("").to_json()["needs"][PROPERTY]
    assert need["calls"][0].startswith("disk_used(")
