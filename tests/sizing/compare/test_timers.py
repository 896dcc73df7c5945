"""Other timers are tested against the goals of the spec."""

from types import SimpleNamespace

import pytest

from oneleader import api
from oneleader.modelcheck.base.run import RunContext
from oneleader.sizing.compare.timers import _find_failing_goal
from oneleader.sizing.trials.distributions import Constant
from oneleader.sizing.trials.world import World
from tests.cli.elections import TINY

STARTS_ONCE = """protocol p
process node:
    ready: bool = false
    durable started: bool = false
    timer tick: 100 ms
faults: restart
on start:
    if not started:
        reset tick
    started := true
on timeout tick: ready := true
check quick: 1 node
"""


@pytest.mark.parametrize("deadline", ["", "within 1 s"])
@pytest.mark.parametrize(("without", "failing"), [("", "goal"), ("without restart", "")])
def test_goal_is_tested_only_with_the_faults_that_it_allows(deadline, without, failing):
    protocol = api.parse(f"{STARTS_ONCE}recovers goal {deadline} {without}: ready\n")
    request = SimpleNamespace(protocol=protocol, row=protocol.checks[0].rows[0])
    column = SimpleNamespace(size=SimpleNamespace(sizes=(1,), model=SimpleNamespace(given=())))
    ground = SimpleNamespace(world=World(Constant(0.001)), list_timers=lambda _: {"tick": (0.2, 0.2)})
    assert _find_failing_goal(request, column, ground, RunContext(), None) == failing


def test_deadline_that_the_test_cannot_decide_is_named():
    protocol = api.parse(f"{TINY}leads_to soon within 1 s: size(node) > 3 ~> leading\n")
    result = api.compare(protocol, nodes=[3], trials=2, samples=2, prove=False, jobs=1)
    assert [(item.name, item.cluster) for item in result.comparison.open_deadlines] == [("soon", "3 nodes")]
    assert "soon" in result.to_text().splitlines()[-1]
