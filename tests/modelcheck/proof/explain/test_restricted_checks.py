"""`prove` restores the network faults that a check disables, but only for safety properties."""

import pytest

from oneleader import api

pytestmark = pytest.mark.slow

SPEC = """protocol pingpong
process node:
    asked: bool = false
    done: bool = false
message ping()
message pong()
action ask if not asked:
    asked := true
    broadcast ping()
on ping() from s:
    send pong() to s
on pong() from s:
    done := true
safety ok: done implies asked
network: loss, reordering
fairness: weak delivery
leads_to answered: (exists n in node: n.asked) ~> exists n in node: n.done
check q: 2 nodes, without loss
"""


def test_liveness_is_not_refuted_under_a_fault_that_its_check_disables():
    result = api.prove(api.parse(SPEC), sizes=[2])
    assert result.answer == "proved"
    assert result.not_decided == ["answered"]


def test_safety_is_refuted_under_a_fault_that_its_check_disables():
    text = SPEC.replace("loss, reordering", "loss, duplication, reordering")
    text = text.replace("without loss", "without duplication").replace(
        "done := true", "assert not done\n    done := true"
    )
    assert api.prove(api.parse(text), sizes=[2]).counterexample.violated_property == "failure"
