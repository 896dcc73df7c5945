"""Timers that a handler of their timeout forgets to arm again."""

import pytest

from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check

SPEC = """protocol p
process node:
    role: follower | candidate | leading = follower
    timer election: 1 s
    timer rest: 1 s
process client
message ask() from node to node
message tell() from node to client
on start at node:
    reset election
on timeout election if role != leading:
HANDLER
on timeout rest:
    pass
on ask() from other:
    reset election
on tell() from other:
    pass
procedure again() at node:
    reset election
safety fine at node: role == role
"""


def has_warning(*statements: str) -> bool:
    handler = "\n".join(f"    {statement}" for statement in statements)
    _, found = check(Source("p.elect", SPEC.replace("HANDLER", handler)))
    return "W0612" in [warning.code for warning in found]


def test_warns_if_candidate_does_not_rearm_timer() -> None:
    assert has_warning("role := candidate", "broadcast ask()")


@pytest.mark.parametrize(
    "statements",
    [
        ("broadcast ask()", "reset election"),
        ("broadcast ask()", "again()"),
        ("broadcast ask()", "reset rest"),
        ("broadcast ask()", "stop rest"),
        ("role := leading", "broadcast ask()"),
        ("broadcast tell()",),
        ("role := candidate",),
    ],
    ids=["armed", "armed by a procedure", "another timer", "stopped", "over by its guard", "another kind", "silent"],
)
def test_no_warning_if_timer_is_rearmed_or_not_needed(statements: tuple[str, ...]) -> None:
    assert not has_warning(*statements)


@pytest.mark.parametrize(("statement", "count"), [("reset give_up since asked", 0), ("reset give_up", 1)])
def test_timer_that_another_counts_from_needs_no_handler(statement: str, count: int) -> None:
    text = f"""protocol p
process node:
    timer asked: 1 s
    timer give_up: 2 s
timed: tick 1 s
on start:
    reset asked
    {statement}
on timeout give_up:
    pass
"""
    assert [warning.code for warning in check(Source("p.elect", text))[1]].count("W0603") == count
