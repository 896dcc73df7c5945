"""`prove` and `recheck` claim no more about recovery than was proved."""

from contextlib import nullcontext

import pytest

from oneleader import api
from oneleader.modelcheck.proof.trusted.recovery.schedule import CAN_ELECT
from oneleader.modelcheck.render.proof.recovery_summary import list_recovery_claims
from tests.modelcheck.proof.controls_support import expect_refutation

pytestmark = pytest.mark.slow

NOBODY_CRASHES = """\
protocol names
process KIND:
    done: bool = false
    timer pace: 1 s
action go:
    done := true
    reset pace
on timeout pace:
    pass
recovers everybody_is_down: forall n in KIND: not up(n)
recovers everybody_is_done: done
check small: 2 KIND
"""
LAST_ONLY = """\
protocol last_only
"Only the last node ever leads, so a majority without it cannot elect."
process node ordered:
    durable term: nat = 0
    leads: bool = false
action stand if successor(self) < self:
    term := term + 1
    leads := true
leader if leads with token term
check c: 3 nodes, term <= 2
"""
ONLY_THREE = """\
protocol only3
process node:
    done: bool = false
    heard: set of node = {}
message ask()
action go:
    broadcast ask()
on ask() from p:
    heard := heard + {p}
recovers finishes: forall a, b, c, d in node: a == b or a == c or a == d or b == c or b == d or c == d
check c: 3 nodes
"""


@pytest.mark.parametrize("kind", ["mail", "sent", "member", "value", "witness", "t"])
def test_name_of_the_process_type_does_not_prove_a_false_goal(kind):
    is_refused = kind in ("sent", "member", "value")
    with nullcontext() if is_refused else expect_refutation():
        result = api.prove(api.parse(NOBODY_CRASHES.replace("KIND", kind), "names"), sizes=[2, "any"], search=False)
    assert result.answer == "proved"
    assert "everybody_is_down" not in [found["goal"] for found in result.to_json()["recovery"]]


def test_clauses_cannot_define_the_quorum(tmp_path):
    clauses = tmp_path / "clauses"
    clauses.write_text(
        "invariant past: forall n led with t: n.term >= t and successor(n) < n\n"
        "define quorum(s: set of node): size(s) == size(node)\n",
        encoding="utf-8",
    )
    with pytest.raises(api.InputError) as raised:
        api.prove(api.parse(LAST_ONLY, "last_only"), sizes=[3], clauses=clauses)
    assert raised.value.argument == "clauses"


def test_goal_that_is_proved_for_some_sizes_stays_undecided(tmp_path):
    result = api.prove(api.parse(ONLY_THREE, "only3"), sizes=[3, 4], search=False)
    assert result.to_json()["recovery"] == [{"goal": "finishes", "size": "3"}]
    assert "finishes" in result.not_decided
    assert "finishes (3 nodes)" in " ".join(result.summarize())
    result.write_certificate(tmp_path / "proof")
    assert "finishes" in api.recheck(tmp_path / "proof").not_decided


def test_verdict_names_each_recovery_with_its_sizes():
    proved = [("follows", 3), ("follows", 4), ("yields", None), ("rests", None), (CAN_ELECT, 3)]
    claims = list_recovery_claims(api.parse(ONLY_THREE), proved)
    assert [(claim.text, claim.notes[0]) for claim in claims] == [
        ("Any surviving quorum can elect a new leader", "always possible with 3 nodes"),
        ("follows", "always possible with 3, 4 nodes"),
        ("yields, and 1 more recovery property", "always possible with 2 or more nodes"),
    ]
