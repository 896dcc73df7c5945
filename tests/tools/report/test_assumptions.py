"""A report names every kind of property that depends on an assumption."""

import pytest

from oneleader.spec.builtin import list_builtin_specs
from oneleader.spec.typecheck import load
from oneleader.tools.report.assumptions import list_assumptions


@pytest.mark.parametrize(("name", "affects_deadlines"), [("raft", False), ("hosted_lock", True)])
def test_fairness_of_timed_actions_is_disclosed_for_deadlines(name, affects_deadlines):
    protocol, _ = load(list_builtin_specs()[name])
    (fairness,) = (fact for fact in list_assumptions(protocol) if fact.about.kind == "topic.fairness")
    assert (fairness.text.kind == "assumption.timed_fairness") is affects_deadlines
