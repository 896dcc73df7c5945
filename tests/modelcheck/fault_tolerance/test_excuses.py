"""Every engine leaves out the states in which the spec's own goal asks for no leader, and no others."""

import pytest

from oneleader import api
from oneleader.modelcheck.base.run import DEFAULT_RUN
from oneleader.modelcheck.fault_tolerance.compiled import NativeEngine
from oneleader.modelcheck.fault_tolerance.excuses import list_excuses
from oneleader.modelcheck.fault_tolerance.reference import ReferenceEngine
from oneleader.modelcheck.fault_tolerance.replay import ReplayedTolerance
from oneleader.modelcheck.fault_tolerance.sampled import SampledTolerance
from oneleader.modelcheck.fault_tolerance.scenarios import SURVIVED, Answer, ScenarioResult, iter_crash_scenarios
from oneleader.sizing.compare.number_format import format_downtime
from oneleader.sizing.compare.tolerance import Availability
from tests.compiler import needs_compiler
from tests.recipes.recipes_support import edit_production

pytestmark = [pytest.mark.slow, needs_compiler]

SPEC = """protocol draining
process node ordered:
    active: bool = false
    drained: bool = false
    broken: bool = false
    epoch: nat = 0
input drain():
    drained := true
    active := false
action claim if not active and not drained and not broken and forall n in node: self <= n:
    active := true
    epoch := 1
{more}
leader if active with token epoch
recovers led: {goal}
check quick: {nodes} nodes, epoch <= 1
"""
DRAINED, LED = "(forall n in node: up(n) implies n.drained)", "(exists n in node: n.active)"
BREAK = "action fail if not active: broken := true"


def parse(goal, more="", nodes=1):
    return api.parse(SPEC.format(goal=goal, more=more, nodes=nodes))


def leave_open(_protocol, _sizes, scenario):
    return ScenarioResult(scenario, Answer.UNKNOWN, (), 0, 0.0, "")


@pytest.mark.parametrize(
    ("goal", "more", "tolerated"),
    [
        (f"{DRAINED} or {LED}", "", [False, False, True]),
        (f"(exists n in node: up(n) and not n.drained) implies {LED}", "", [False, False, True]),
        (f"(exists n in node: n.drained) or {LED}", "", [True, False, True]),
        (LED, "", [False] * 3),
        (f"{DRAINED} or {LED}", BREAK, [False] * 3),
        (f"(exists n in node: n.drained or n.broken) or {LED}", BREAK, [False] * 3),
    ],
    ids=["or", "implies", "any node", "no excuse", "other dead end", "the protocol's own doing"],
)
def test_engines_agree_on_excused_states(goal, more, tolerated):
    protocol = parse(goal, more, nodes=2)
    row, excuses = protocol.checks[0].rows[0], list_excuses(protocol)
    reference, scenarios = ReferenceEngine(protocol, row, excuses=excuses), list(iter_crash_scenarios(protocol, (2,)))
    with (
        NativeEngine(protocol, row, excuses=excuses) as native,
        SampledTolerance(reference, leave_open, DEFAULT_RUN) as sampled,
    ):
        for engine in reference, native, sampled, ReplayedTolerance(native, row, (), DEFAULT_RUN, excuses):
            assert [engine(protocol, (2,), own).answer in SURVIVED for own in scenarios[:3]] == tolerated


def test_the_comparison_states_the_assumption():
    protocol = parse(f"(exists n in node: n.drained) or {LED}", nodes=2)
    document = api.compare(protocol, nodes=[2], prove=False, trials=1, samples=10, jobs=1).to_json()
    assert document["sizes"][0]["availability"]["least"] == pytest.approx(0.99)
    assert any("`led`" in sentence for sentence in document["words"])


def test_only_the_recipe_for_full_disks_has_an_excuse():
    (excuse,) = list_excuses(api.parse(edit_production("full_disk")))
    assert excuse.variables == (("node", "benched"),)
    assert not list_excuses(api.load("production"))


def test_a_downtime_is_at_most_a_year():
    assert format_downtime(Availability(0.0, 0.0)) == "365 days"
