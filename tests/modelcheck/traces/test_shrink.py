"""Steps that a run can do without."""

from oneleader.modelcheck.semantics.properties import ONE_LEADER_PER_TOKEN, list_checked_properties
from oneleader.modelcheck.semantics.reference import list_successors, take_initial_step
from oneleader.modelcheck.traces.shrink import shrink_trace
from oneleader.modelcheck.traces.trace import Trace, is_behaviour
from tests.modelcheck.native import models

CLAIMS = """
protocol claims
process node:
    durable term: nat = 0
    leads: bool = false
    timer retry: 1 s
on start:
    reset retry
on timeout retry if term < 3:
    term := term + 1
    reset retry
action claim if not leads: leads := true
leader if leads with token term
"""


def test_shrink_removes_interdependent_steps_together() -> None:
    model = models.model(CLAIMS, (2,), {"term": 3})
    state = take_initial_step(model).state
    assert state is not None
    start, taken = state, []
    for wanted in (("retry", 0), ("retry", 1), ("claim", 0), ("claim", 1)):
        step = next(one for one in list_successors(model, state) if (one.step.name, one.step.process.number) == wanted)
        taken.append(step)
        state = step.state
    item = next(one for one in list_checked_properties(model) if one.name == ONE_LEADER_PER_TOKEN)
    found = shrink_trace(Trace(model, start, tuple(taken)), item)
    assert is_behaviour(found)
    assert [step.step.name for step in found.steps] == ["claim", "claim"]
