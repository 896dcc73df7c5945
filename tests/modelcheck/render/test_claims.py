"""The short statement of a property must not claim more than its formula."""

import pytest

from oneleader import api
from oneleader.modelcheck.render.claims import state_property, state_safety
from oneleader.modelcheck.render.environment import summarize_faults
from oneleader.modelcheck.render.labels import summarize_properties
from oneleader.spec.builtin import list_builtin_specs
from oneleader.spec.protocol import Fault, FaultKind

PRODUCTION = list_builtin_specs()["production"].read_text(encoding="utf-8")
GOAL = "exists n in node: n.role == leader and quorum(n.backers)"
DESCRIPTION = "a quorum can elect and follow a leader"


@pytest.mark.parametrize(
    ("edits", "expected"),
    [
        ({GOAL: f"{GOAL}  # A comment."}, DESCRIPTION.capitalize()),
        ({GOAL: "exists n in node: n.term >= 0"}, "a_leader_is_followed, as edited"),
        ({GOAL: "exists n in node: n.term >= 0", DESCRIPTION: "terms are natural"}, "Terms are natural"),
    ],
)
def test_edited_formula_loses_its_built_in_description(edits: dict[str, str], expected: str) -> None:
    text = PRODUCTION
    for old, new in edits.items():
        assert old in text
        text = text.replace(old, new)
    assert state_property(api.parse(text), "a_leader_is_followed") == expected


def test_one_leader_per_term_is_stated_only_if_it_is_among_the_properties() -> None:
    protocol, others = api.parse(PRODUCTION), ["failure", "term_never_decreases", "everybody_will_stand"]
    assert state_safety(protocol, others) == ["term_never_decreases, and 1 more safety property"]
    assert state_safety(protocol, [*others, "one_leader_per_token"]) == [
        "At most one leader per term, and 2 more safety properties"
    ]


def test_added_liveness_property_is_not_counted_among_the_safety_properties() -> None:
    protocol = api.parse(PRODUCTION + "\nrecovers rests: role == follower\n")
    names = ["rests", "term_never_decreases", "everybody_will_stand", "one_leader_per_token"]
    assert summarize_properties(protocol, names) == "rests, 3 safety properties"


def test_fault_that_never_happens_is_not_listed() -> None:
    assert summarize_faults([Fault(FaultKind.CRASH, 0)], ["loss"]) == summarize_faults([], ["loss"])
