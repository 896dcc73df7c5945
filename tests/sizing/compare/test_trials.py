"""What trials come to."""

import math
import pickle
from collections.abc import Iterator

import pytest

from oneleader.generated.raft.node import PROCESS
from oneleader.runtime.protocol.process import Name
from oneleader.runtime.protocol.steps import Impossible
from oneleader.runtime.simulation.cluster import ImpossibleStepError, TwoLeadersError
from oneleader.sizing.compare.trials import CrashTask, IdleTask, Plan, aggregate_results, plan_tasks
from oneleader.sizing.trials.trials import Election, NoStableLeaderError, disable_logging
from oneleader.sizing.trials.trials import Idle as Stretch
from oneleader.sizing.trials.world import World

pytestmark = pytest.mark.slow

PLAN = Plan(trials=120, seed=5, stretches=2, seconds=5.0)


def test_plan_tasks_uses_each_seed_once() -> None:
    parts = plan_tasks({"node": 3}, World(), {}, PLAN)
    seeds = [seed for part in parts if isinstance(part, CrashTask) for seed in part.seeds]
    assert seeds == list(range(5, 125))
    assert [part.seed for part in parts if isinstance(part, IdleTask)] == [5, 6]


def test_raft_message_counts_match_theory() -> None:
    """Every 100 ms, to and from each of the followers; and an election takes a request, a vote, a heartbeat and its
    answer for each node that is left beside the winner, or a few less, if it knows that it leads before the last."""
    with disable_logging():
        for nodes in (3, 5):
            parts = plan_tasks({"node": nodes}, World(), {}, PLAN)
            found = aggregate_results(iter([part({"node": PROCESS}) for part in parts]), PLAN)
            assert found.idle is not None and found.elections is not None
            assert found.idle.messages_per_second.value == pytest.approx(20 * (nodes - 1), rel=0.03)
            assert found.idle.seconds == 10.0
            elections = found.elections
            assert elections.trials == 120 and elections.limited == 0
            assert elections.messages is not None
            assert 2 * (nodes - 2) <= elections.messages.value <= 6 * (nodes - 2)
            assert elections.median.low <= elections.median.value <= elections.percentile_99.value <= elections.worst


def election(seconds: float, messages: int = 10, *, split: bool = False, limited: bool = False) -> Election:
    return Election(seconds, 0 if limited else 1, seconds, split, messages, limited)


def test_leaderless_trial_is_infinite_and_excluded_from_other_stats() -> None:
    never = election(60.0, 0, limited=True)
    found = aggregate_results(
        iter([Stretch(10.0, 50, 1, 10.0), [election(0.2), election(0.4, 20, split=True)], [never]]), PLAN
    )
    assert found.elections is not None and found.idle is not None
    assert (found.elections.trials, found.elections.limited) == (3, 1)
    assert found.elections.median.value == 0.4
    assert math.isinf(found.elections.worst)
    assert found.elections.messages is not None and found.elections.messages.value == 15
    assert found.elections.split is not None and found.elections.split.value == 0.5
    assert found.idle.messages_per_second.value == 5.0
    assert found.idle.false_elections == 1
    none = aggregate_results(iter([Stretch(1.0, 0, 0, 1.0), [never]]), PLAN).elections
    assert none is not None
    assert none.messages is None and none.split is None


@pytest.mark.parametrize(
    ("problem", "said"),
    [
        (NoStableLeaderError("no process has led for long"), "no process has led for long"),
        (TwoLeadersError("node2 and node1 have both led with 1"), "node2 and node1 have both led with 1"),
        (ImpossibleStepError(Name("node", 0), Impossible("unreachable")), "node1: unreachable"),
    ],
)
def test_failed_measurement_reports_reason(problem: Exception, said: str) -> None:
    def results() -> Iterator[Stretch]:
        yield Stretch(1.0, 0, 0, 1.0)
        # As it comes from another process.
        raise pickle.loads(pickle.dumps(problem))

    found = aggregate_results(results(), PLAN)
    assert (found.elections, found.idle, found.problem) == (None, None, said)
