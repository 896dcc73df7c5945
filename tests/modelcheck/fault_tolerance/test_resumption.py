"""In every engine, the latest leader counts if it can resume with its token, and only then."""

import pytest

from oneleader import api
from oneleader.modelcheck.base.run import DEFAULT_RUN
from oneleader.modelcheck.fault_tolerance.compiled import NativeEngine
from oneleader.modelcheck.fault_tolerance.reference import ReferenceEngine
from oneleader.modelcheck.fault_tolerance.replay import ReplayedTolerance
from oneleader.modelcheck.fault_tolerance.sampled import SampledTolerance
from oneleader.modelcheck.fault_tolerance.scenarios import Answer, ScenarioResult, iter_crash_scenarios
from oneleader.modelcheck.source_check.result import SourceMismatchError
from tests.compiler import needs_compiler

pytestmark = [pytest.mark.slow, needs_compiler]

SPEC = """protocol napping
process node:
    phase: fresh | active | asleep | drowsy = fresh
    epoch: nat = 0
action claim if phase == fresh:
    phase := active
    epoch := 2
action nap if phase == active: phase := asleep
action stir if phase == asleep: phase := drowsy
{wake}
leader if phase == active with token epoch
check quick: 1 node, epoch <= 2{bounds}
"""
WAKE = "action wake if phase == drowsy:\n    phase := active"
CASES = {
    "resumes": (WAKE, "", Answer.KEEPS),
    "stale token": (f"{WAKE}\n    epoch := 1", "", Answer.DOES_NOT),
    "large argument": (
        "input wake(n: nat) if phase == drowsy and n > 90: phase := active",
        ", wake.n <= 1",
        Answer.UNKNOWN,
    ),
}


def ask(case):
    wake, bounds, _ = CASES[case]
    protocol = api.parse(SPEC.format(wake=wake, bounds=bounds))
    return protocol, protocol.checks[0].rows[0], next(iter_crash_scenarios(protocol, (1,)))


def always(answer):
    return lambda _protocol, _sizes, scenario: ScenarioResult(scenario, answer, (0,), 0, 0.0, "")


@pytest.mark.parametrize("case", CASES)
def test_engines_agree_on_a_leader_that_sleeps(case):
    protocol, row, scenario = ask(case)
    reference = ReferenceEngine(protocol, row)
    with (
        NativeEngine(protocol, row) as native,
        SampledTolerance(reference, always(Answer.UNKNOWN), DEFAULT_RUN) as sampled,
    ):
        engines = reference, native, sampled, ReplayedTolerance(native, row, (), DEFAULT_RUN)
        assert [engine(protocol, (1,), scenario).answer for engine in engines] == [CASES[case][2]] * 4


def test_replay_rejects_a_resumption_with_a_stale_token():
    protocol, row, scenario = ask("stale token")
    with pytest.raises(SourceMismatchError):
        ReplayedTolerance(always(Answer.KEEPS), row, (), DEFAULT_RUN)(protocol, (1,), scenario)


def test_repeated_visits_to_a_small_graph_do_not_exhaust_its_limit():
    turn = "action turn: dial := if dial == 99 then 0 else dial + 1\naction wake if dial == 0 and"
    text = SPEC.format(wake=WAKE.replace("action wake if", turn), bounds="")
    protocol = api.parse(text.replace("    epoch: nat", "    dial: int 0..99 = 0\n    epoch: nat"))
    with NativeEngine(protocol, protocol.checks[0].rows[0], graph_states=2_000) as native:
        assert native(protocol, (1,), next(iter_crash_scenarios(protocol, (1,)))).answer is Answer.KEEPS


STANDBY = """protocol standby
process node ordered:
    active: bool = false
    epoch: nat = 0
on start:
    if forall n in node: self <= n:
        active := true
        epoch := 1
{more}
leader if active with token epoch
check quick: 2 nodes, epoch <= 2
"""


@pytest.mark.parametrize(
    ("more", "answer"),
    [("", Answer.KEEPS), ("action quit if active: active := false", Answer.DOES_NOT)],
    ids=["stays", "quits"],
)
def test_engines_accept_a_leader_from_the_start(more, answer):
    protocol = api.parse(STANDBY.format(more=more))
    row, scenarios = protocol.checks[0].rows[0], list(iter_crash_scenarios(protocol, (2,)))[:3]
    reference = ReferenceEngine(protocol, row)
    with (
        NativeEngine(protocol, row) as native,
        SampledTolerance(reference, always(Answer.UNKNOWN), DEFAULT_RUN) as sampled,
    ):
        for engine in reference, native, sampled, ReplayedTolerance(native, row, (), DEFAULT_RUN):
            assert [engine(protocol, (2,), own).answer for own in scenarios] == [answer, Answer.DOES_NOT, answer]
