"""The advice to remove `durable` must not change what a property means."""

import pytest

from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check

SPEC = """
protocol p
process node:
    durable sealed: bool = false
    durable was_asked: bool = false
action seal if not sealed:
    sealed := true
    was_asked := true
safety has_reason: sealed implies was_asked
"""


@pytest.mark.parametrize(("faults", "codes"), [("partition", ["W0605"]), ("restart", []), ("crash", [])])
def test_unread_durable_variable_is_reported_only_without_restarts(faults, codes):
    _, warnings = check(Source("p.elect", f"{SPEC}faults: {faults}\n"))
    assert [warning.code for warning in warnings] == codes


def test_initial_members_must_stay_durable():
    text = "protocol p\nprocess node:\n    durable members: set of node = founders\nsafety all_in: self in members\n"
    assert not check(Source("p.elect", text))[1]


@pytest.mark.parametrize("faults", ["none", "restart"])
@pytest.mark.parametrize("token", ["epoch", "current()"])
def test_variable_of_the_token_must_stay_durable(faults, token):
    text = (
        "protocol p\nprocess node:\n    durable epoch: nat = 0\n    durable leads: bool = false\n"
        "input grant(e: nat) if not leads:\n    epoch := e\n    leads := true\n"
        f"define current(): epoch\nsafety s: current() >= 0\nleader if leads with token {token}\nfaults: {faults}\n"
    )
    assert not check(Source("p.elect", text))[1]
