"""A `confirmed by` whose message answers nothing that a leader sends."""

import pytest

from oneleader.spec.source import Source
from oneleader.spec.template import new_spec
from oneleader.spec.typechecking.typecheck import check

SPEC = """protocol p
process node:
    role: follower | candidate | leading = follower
    leads: bool = false
    timer election: 1 s
message ask()
message answer()
on start:
    reset election
on timeout election if GUARD:
    STATEMENT
    broadcast ask()
    reset election
on ask() from asker:
    reply(asker)
on answer() from other:
    role := leading
    leads := true
procedure reply(asker: node):
    send answer() to asker
procedure stand():
    role := candidate
leader if LEADER with token 1, confirmed by answer from a quorum within election
"""


def has_warning(text: str) -> bool:
    _, found = check(Source("p.elect", text))
    return "W0613" in [warning.code for warning in found]


@pytest.mark.parametrize(
    ("leader", "guard", "statement", "vain"),
    [
        ("role == leading", "role != leading", "pass", True),
        ("role == leading", "role == follower", "pass", True),
        ("role == leading", "true", "role := candidate", True),
        ("role == leading", "true", "stand()", True),
        ("role == leading and leads", "true", "leads := false", True),
        ("not leads", "true", "leads := true", True),
        ("role == leading", "true", "pass", False),
        ("role == leading", "role == leading", "pass", False),
        ("role == leading", "role != leading", "role := leading", False),
        ("role == leading", "true", "if leads: stand()", False),
        ("role in {leading}", "role != leading", "pass", False),
    ],
)
def test_warns_if_confirmation_answers_only_non_leaders(leader: str, guard: str, statement: str, vain: bool) -> None:
    spec = SPEC.replace("LEADER", leader).replace("GUARD", guard).replace("STATEMENT", statement)
    assert has_warning(spec) == vain


def test_warns_if_leader_is_confirmed_by_vote() -> None:
    text = new_spec("lighthouse")
    assert not has_warning(text)
    assert has_warning(text.replace("confirmed by heartbeat_ack", "confirmed by vote"))
