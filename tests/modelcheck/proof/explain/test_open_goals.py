"""A failed proof names each open step once."""

from oneleader import api
from oneleader.modelcheck.proof.prove import ProofOptions, prove
from oneleader.modelcheck.render.proof.open_goals import describe_open_goals, list_failing_steps
from tests.golden import assert_golden
from tests.paths import ROOT

SPEC = """protocol open
process node:
    is_waiting: bool = false
    leads: bool = false
    timer asked: 2 s
    timer lease: 2 s
timed: tick 1 s
action begin if false:
    is_waiting := true
    reset asked
action finish if is_waiting:
    leads := true
    reset lease since asked
leader if leads with token 1
safety nobody_leads: not leads
"""


def test_open_goals_match_golden():
    proof = prove(api.parse(SPEC), ProofOptions(sizes=(2,), search=False))
    assert list_failing_steps(proof) == ["action finish if is_waiting"]
    text = "".join(f"{line}\n" for line in describe_open_goals(proof, ()))
    assert_golden(ROOT / "tests/modelcheck/proof/golden/open_goals.txt", text)
