"""A counterexample gets the smallest arguments with which it still fails."""

import pytest

from oneleader import api
from oneleader.modelcheck.search.models import build_model
from oneleader.modelcheck.search.options import Options
from oneleader.modelcheck.semantics.model import StepKind
from oneleader.modelcheck.semantics.properties import list_checked_properties
from oneleader.modelcheck.semantics.reference import list_successors, take_initial_step
from oneleader.modelcheck.traces.lower_arguments import lower_arguments
from oneleader.modelcheck.traces.trace import Trace

SPEC = """protocol copies
process node:
    own: nat = 0
    sent: nat = 0
    heard: nat = 0
message copy(value: nat)
network: loss, duplication, reordering
input save(value: nat): own := value
input publish(value: nat):
    sent := value
    send copy(value) to self
on copy(value) from peer: heard := value
safety claim: not (CONDITION)
check quick: 1 node, own <= 5, sent <= 5, heard <= 5
"""


@pytest.mark.parametrize(
    ("condition", "given", "lowered"),
    [
        ("heard == own and own > 0", (5, 5), (1, 1)),
        ("heard > own and own > 0", (3, 5), (1, 2)),
        ("heard > 0 and own == 4", (4, 4), (4, 1)),
        ("heard == 5 and own == 4", (4, 5), (4, 5)),
    ],
)
def test_arguments_are_lowered_through_messages(condition, given, lowered):
    protocol = api.parse(SPEC.replace("CONDITION", condition))
    model = build_model(protocol, protocol.checks[0].rows[0], (1,), Options())
    start = state = take_initial_step(model).state
    steps = []
    for name, arguments in (("save", given[:1]), ("publish", given[1:]), (None, ())):
        offers = list_successors(model, state)
        steps.append(
            next(item for item in offers if item.step.kind is StepKind.DELIVER)
            if name is None
            else next(item for item in offers if (item.step.name, item.step.given) == (name, arguments))
        )
        state = steps[-1].state
    checked = next(item for item in list_checked_properties(model) if item.name == "claim")
    result = lower_arguments(Trace(model, start, tuple(steps)), checked)
    assert (len(result), tuple(item.step.given[0] for item in result.steps[:2])) == (3, lowered)
