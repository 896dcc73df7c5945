"""Letting the first process take each step hides no counterexample to induction."""

import pytest

from oneleader import api
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.proof.search.attempts import make_setting
from oneleader.modelcheck.proof.trusted.encode.symmetry import is_symmetric
from oneleader.modelcheck.proof.trusted.scope import resolve_assumptions
from oneleader.modelcheck.proof.trusted.solving.discharge import discharge

pytestmark = pytest.mark.slow

SPECS = {
    "ordered": "process node ordered:\n    bad: bool = false\naction act if exists n in node: n < self: bad := true\n",
    "other peer": (
        "process node:\n    bad: bool = false\nmessage m(p: node)\n"
        "action tell:\n    choose p in node\n    broadcast m(p)\n"
        "on m(p) from q if p != q and p != self and q != self: bad := true\n"
    ),
    "own message": (
        "process node:\n    bad: bool = false\nmessage m()\naction tell: send m() to self\n"
        "on m() from q if q == self: bad := true\n"
    ),
}


@pytest.mark.parametrize("body", SPECS.values(), ids=SPECS)
def test_step_of_any_process_breaks_the_property(body):
    protocol = api.parse(f"protocol sample\n{body}safety good: not bad\n")
    setting = make_setting(protocol, 3, resolve_assumptions(protocol))
    (result,) = discharge({3: setting}, ("good",), 600.0, RunContext(jobs=1))
    assert "sat" in {answer.answer for answer in result.answers}


def test_partition_names_the_first_process():
    protocol = api.parse("protocol sample\nprocess node:\n    x: bool = false\nfaults: partition\n")
    assert not is_symmetric(make_setting(protocol, 3, resolve_assumptions(protocol)))
