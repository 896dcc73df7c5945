"""The axiom about majorities of a set is true of actual sets."""

import pytest

from oneleader import api
from oneleader.modelcheck.proof.trusted.encode.member_majorities import build_near_axiom
from oneleader.modelcheck.proof.trusted.encoding_check.random_states import make_blank_state
from oneleader.modelcheck.proof.trusted.scope import make_untimed_setting
from tests.properties.relation_support import Encoded, for_any_number


@pytest.mark.exhaustive_cases("4")
@pytest.mark.parametrize("size", [1, 2, 3, 4])
def test_near_majorities_intersect(size):
    setting = make_untimed_setting(api.load("raft"), size)
    found = for_any_number(Encoded(setting, 0, setting))
    assert found.is_true(build_near_axiom("node"), make_blank_state(found.model))
