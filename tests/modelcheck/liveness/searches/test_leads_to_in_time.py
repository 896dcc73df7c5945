"""`leads_to` properties of timed specs, in which time diverges but cannot pass a deadline."""

import pytest

from oneleader.modelcheck.liveness.results import Reason
from tests.compiler import needs_compiler
from tests.modelcheck.liveness.searches.leads_to_in_time_support import BEATS
from tests.modelcheck.liveness.searches.leads_to_support import WORKS, reason
from tests.modelcheck.liveness.specs import edit_spec

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("native", [pytest.param(True, marks=needs_compiler), False])
def test_timed_timers_fire_without_fairness_assumption(native: bool) -> None:
    """A run with infinitely many steps in one instant does not count as a run without a leader."""
    for claim, expected in (("one", Reason.FAIR_RUNS_REACH_GOAL), ("turns", Reason.FAIR_COUNTEREXAMPLE))[native:]:
        assert reason(BEATS, "2 nodes, channel <= 2", claim, "eventually calm", native) == expected


@pytest.mark.parametrize(
    ("timed", "faults", "fairness", "expected"),
    [
        ("tick 1 s", "none", "eventually calm", Reason.FAIR_RUNS_REACH_GOAL),
        # A step without a deadline can be postponed forever, unless it is assumed to be fair.
        ("tick 1 s, free lost", "none", "eventually calm", Reason.FAIR_COUNTEREXAMPLE),
        ("tick 1 s, free lost", "none", "eventually calm, weak timeout", Reason.FAIR_RUNS_REACH_GOAL),
        ("tick 1 s", "pause", "eventually calm", Reason.FAIR_COUNTEREXAMPLE),
        ("tick 1 s", "pause", "eventually calm, weak recovery", Reason.FAIR_RUNS_REACH_GOAL),
        ("tick 1 s, pause 2 s", "pause up to 1", "eventually calm", Reason.FAIR_RUNS_REACH_GOAL),
        # Whoever goes down again and again before its timer is due never leads.
        ("tick 1 s", "restart", "none", Reason.FAIR_COUNTEREXAMPLE),
        ("tick 1 s", "restart", "eventually calm", Reason.FAIR_RUNS_REACH_GOAL),
    ],
)
def test_step_without_time_limit_needs_fairness_assumption(
    timed: str, faults: str, fairness: str, expected: str
) -> None:
    alone = edit_spec(BEATS, ("tick 1 s, delay 1 s", timed))
    assert reason(alone, "1 node, channel <= 1", "one", fairness, False, faults=faults) == expected


@pytest.mark.parametrize("native", [pytest.param(True, marks=needs_compiler), False])
def test_zeno_run_gives_unknown(native: bool) -> None:
    """Two answer each other, and timers wait for that: time waits for a timer that is due."""
    answers = edit_spec(
        WORKS, ("odd := not odd", "send pong() to p"), ("timer work: 1 s\n", "timer work: 1 s\ntimed: tick 1 s\n")
    )
    fairness, row = "eventually calm, timers apart", "1 pinger, 1 worker, channel <= 1"
    assert reason(answers, row, "the_work_is_done", fairness, native, network="reliable") == Reason.TIMELOCK


WAKES = """\
protocol wakes
process boss:
    timer beat: 1 s
process worker:
    awake: bool = false
message ping() from boss to worker
timed: tick 1 s, delay 1 s
network: reliable
faults: crash of worker
on start at boss: reset beat
on timeout beat:
    broadcast ping()
    reset beat
on ping() from b: awake := true
leads_to woken: true ~> exists w in worker: w.awake
"""


def test_full_channel_to_recovering_node_does_not_block_run() -> None:
    """Who is sure to come back has done so from some time on; until then a bound is one on what goes wrong."""
    row = "1 boss, 1 worker, channel <= 2"
    assert reason(WAKES, row, "woken", "eventually calm, weak recovery", False) == Reason.FAIR_RUNS_REACH_GOAL
    assert reason(WAKES, row, "woken", "eventually calm", False) == Reason.BOUND_BEFORE_GOAL


@needs_compiler
@pytest.mark.usefixtures("quickly_compiled")
def test_full_channel_to_crashed_node_does_not_block_run() -> None:
    untimed = edit_spec(WAKES, ("timed: tick 1 s, delay 1 s\n", ""))
    fairness = "eventually calm, weak delivery, weak timeout, timers apart"
    for text, workers, expected in (
        (WAKES, "1 worker", Reason.FAIR_COUNTEREXAMPLE),
        (untimed, "2 workers", Reason.FAIR_RUNS_REACH_GOAL),
    ):
        row = f"1 boss, {workers}, channel <= 1"
        assert reason(text, row, "woken", fairness, True, faults="crash of worker up to 1") == expected
