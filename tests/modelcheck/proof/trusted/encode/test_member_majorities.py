"""The axiom about majorities of a set is true of actual sets."""

import pytest

from oneleader import api
from oneleader.modelcheck.proof.trusted.encode.member_majorities import build_near_axiom
from oneleader.modelcheck.proof.trusted.scope import make_untimed_setting
from tests.modelcheck.proof.trusted.encode.concrete_view import Evaluation, structure


@pytest.mark.parametrize("size", [1, 2, 3, 4])
def test_near_majorities_intersect(size):
    setting = make_untimed_setting(api.load("raft"), size)
    sorts, tables = structure(setting)
    assert Evaluation(setting, tables, (), sorts).is_true(build_near_axiom("node"))
