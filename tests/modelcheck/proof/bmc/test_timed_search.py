"""Bounded model checking with time: a shortest violation is found where the reference semantics has one, and it is
of as many steps."""

import pytest

from oneleader.modelcheck.proof.bmc.search import BmcStatus, Limits, search
from oneleader.modelcheck.proof.trusted.encode.setting import Setting
from oneleader.modelcheck.proof.trusted.scope import make_proof_setting, resolve_assumptions
from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.semantics.properties import is_hit_in_state, list_checked_properties
from oneleader.modelcheck.semantics.reference import list_successors, take_initial_step
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check
from tests.modelcheck.proof.timed_specs import SPECS

pytestmark = pytest.mark.slow

WRONG = [
    ("ranges", "forall n in node: n.count < 2"),
    ("ranges", "forall a, b in node: a.elapsed(quick) != 1 or b.elapsed(slow) < 3"),
    ("drift", "forall n in node: not n.given_up"),
    ("since", "forall n in node: not n.held"),
    ("free", "forall n in node: n.turns < 2 or not n.armed(last)"),
    ("pauses", "forall n in node: n.elapsed(t) < 2 or not paused(n)"),
    ("limited_pauses", "forall n in node: not paused(n) or n.elapsed(t) < 2"),
    ("limited_pauses", "forall n in node: forall o in other: not paused(n) or up(o) or n.elapsed(t) < 1"),
    ("delay", "forall m(a, b) from s to r before m(c, d): a <= c"),
    ("delay", "forall n in node: n.x == 0"),
    ("delay_loss", "forall n in node: n.elapsed(t) < 1 or n.x == 0"),
    ("delay_reordering", "forall n in node: n.x < 1"),
    ("delay_duplication", "forall n in node: n.x < 2 or paused(n)"),
]


def setting_of(name: str, claim: str) -> Setting:
    text = "\n".join(line for line in SPECS[name].splitlines() if not line.startswith("safety"))
    protocol, _ = check(Source(f"{name}.elect", f"{text}\nsafety claimed: {claim}\n"))
    sizes = tuple(2 if kind.name == "node" else 1 for kind in protocol.kinds)
    return make_proof_setting(protocol, sizes, resolve_assumptions(protocol))


def shortest(model: Model, within: int) -> int | None:
    """The length of the shortest violation of the only property, by the reference semantics."""
    (claimed,) = (item for item in list_checked_properties(model) if item.name == "claimed")
    start = take_initial_step(model).state
    assert start is not None
    seen, level = {start}, [start]
    for length in range(within + 1):
        if any(is_hit_in_state(model, claimed, state) for state in level):
            return length
        after = {one.state for state in level for one in list_successors(model, state) if one.state is not None} - seen
        seen |= after
        level = list(after)
    return None


@pytest.mark.parametrize(("name", "claim"), WRONG)
def test_shortest_violation_length_matches_reference(name: str, claim: str) -> None:
    setting = setting_of(name, claim)
    outcome = search(setting, Limits(depth=6))
    expected = shortest(setting.model, 6)
    if expected is None:
        assert outcome.ended is BmcStatus.CLEAN
        assert outcome.steps == 6
        return
    assert outcome.ended is BmcStatus.VIOLATED, (expected, outcome)
    assert outcome.trace is not None
    assert len(outcome.trace) == expected
