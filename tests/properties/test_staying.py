"""Who may be gone where quorums are the processes' own: the native search against the reference semantics."""

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from oneleader.modelcheck.evidence.outcome import Limits
from oneleader.modelcheck.liveness.searches.recovers import check_recovers
from tests.compiler import needs_compiler
from tests.modelcheck.liveness.specs import claim_of, model, recovered
from tests.support.profiles import examples

pytestmark = [pytest.mark.slow, needs_compiler, pytest.mark.usefixtures("quickly_compiled")]

QUORUMS = ("2 * size(s & members) > size(members)", "members <= s", "size(s & members) >= 2", "size(s - members) > 0")
CHANGES = ("members + {n}", "members - {n}", "{self, n}")
GOALS = ("exists n in node: n.done and n in n.members", "size({n in node if n.done}) >= 2")


@settings(max_examples=examples(12))
@given(*map(st.sampled_from, (QUORUMS, CHANGES, GOALS, ("none", "crash up to 1"))), st.integers(1, 3))
def test_dynamic_quorum_recovers_matches_reference(
    quorum: str, change: str, goal: str, faults: str, founders: int
) -> None:
    text = f"""protocol drawn
process node:
    durable members: set of node = founders
    done: bool = false
define quorum(s: set of node): {quorum}
action finish if not done:
    done := true
input change(n: node) if done and self in members and size(members) == {founders}:
    members := {change}
recovers goal with a quorum: {goal}
"""
    of = model(text, f"3 nodes, {founders} founders", faults=faults)
    plain, whole = recovered(of, "goal", native=False), check_recovers(of, claim_of(of, "goal"), Limits(), frozenset())
    assert whole.engine == "native" and (whole.start_states, whole.failing_states) == (
        plain.start_states,
        plain.failing_states,
    )
    assert recovered(of, "goal").holds == plain.holds
