"""An option stands for the process that it holds, where a condition has asked."""

import pytest

from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.search.schedule.checks import Options, run_check
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.formatting.show import show
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check

HEAD = """protocol p
process node:
    chief: node? = none
    friends: set of node = {}
    level: int 0..3 = 0
    best: nat? = none
    marks: map from node to bool = false
message hello(of: node)
message note(of: node?)
"""


@pytest.mark.parametrize(
    "item",
    [
        "safety s: forall n in node: n.chief != none implies n.chief.level == 0",
        "safety s: forall n in node: n.chief == none or n.chief.level == 0",
        "safety s: forall n in node: not (n.chief == none) and n.chief.level == 0",
        "safety s: forall n in node: if n.chief == none then true else n.chief.level == 0",
        "safety s: forall n, m in node: n.chief == m implies n.chief.level == 0",
        "action a if chief != none and marks[chief]: friends := {chief}",
        "action a if chief in friends: friends := {chief}",
        "action a if chief == self: friends := {chief}",
        "action a if chief != none: broadcast note(chief)",
        "action a: send hello(self) to chief",
        "action a:\n    if chief == none:\n        level := 1\n    elif marks[chief]:\n        level := 2",
    ],
)
def test_none_check_narrows_optional(item: str) -> None:
    check(Source("p", f"{HEAD}{item}\n"))


@pytest.mark.parametrize(
    "item",
    [
        "safety s: forall n in node: n.chief.level == 0",
        "safety s: forall n in node: n.chief == none implies n.chief.level == 0",
        "safety s: forall n in node: n.chief != none or n.chief.level == 0",
        "safety s: forall n in node: (n.chief != none implies n.level == 0) and n.chief.level == 0",
        "action a if marks[chief]: level := 1",
        "action a if chief != none:\n    chief := none\n    friends := {chief}",
        "action a if chief != none:\n    forget()\n    friends := {chief}\nprocedure forget(): chief := none",
        "action a:\n    if chief != none:\n        level := 1\n    friends := {chief}",
        "action a if chief != none: broadcast hello(chief)",
        "action a if chief != none: greet(chief)\nprocedure greet(n: node): broadcast hello(n)",
        "action a if best != none and best > 3: level := 1",
    ],
)
def test_unchecked_or_reassigned_optional_is_rejected(item: str) -> None:
    with pytest.raises(SpecError) as refused:
        check(Source("p", f"{HEAD}{item}\n"))
    assert {problem.code for problem in refused.value.diagnostics} == {"E0304"}


def test_narrowed_access_expands_to_existential() -> None:
    text = f"{HEAD}safety s: forall n in node: n.chief != none implies n.chief.level == 0\n"
    found = show(check(Source("p", text))[0].properties[0].expression)
    assert found.endswith("exists held_node in node: held_node == n.chief and held_node.level == 0")


def test_narrowed_optional_refers_to_held_process() -> None:
    text = f"""{HEAD}action follow(): pass
check small: 2 nodes
""".replace(
        "action follow(): pass",
        "input follow(n: node) if chief == none: chief := n\n"
        "action rise if chief != none and level == 0: level := 1\n"
        "safety chiefs_are_low: forall n in node: n.chief != none implies n.chief.level == 0",
    )
    protocol = check(Source("p", text))[0]
    assert run_check(protocol, protocol.checks[0], Options()).answer is Answer.VIOLATED
