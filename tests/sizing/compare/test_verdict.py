"""The verdict of a comparison."""

from dataclasses import replace

import pytest

from oneleader import api
from oneleader.modelcheck.evidence.facts import Method, Refuted, Scope
from oneleader.modelcheck.evidence.table import Mark
from oneleader.sizing.compare.check_results import SafetyScope, state_safety
from oneleader.sizing.compare.facts import tabulate_comparison
from oneleader.sizing.compare.summary import list_remarks
from tests.compiler import needs_compiler
from tests.sizing.compare.made import RAFT, comparison, of_size, tolerance

pytestmark = pytest.mark.slow


@pytest.mark.parametrize(
    ("tolerated", "limited", "limit", "status"),
    [(1, 0, 60.0, 0), (1, 3, 60.0, 1), (0, 3, 60.0, 0), (1, 3, 1.0, 3)],
    ids=["elected", "failed", "not-tolerated", "short-trial"],
)
def test_failed_trial_refutes_a_tolerated_failure(tolerated, limited, limit, status):
    size = of_size(RAFT, 3, tolerance(RAFT, 3, tolerated))
    size = replace(size, elections=replace(size.elections, limited=limited, limit=limit))
    assert tabulate_comparison(comparison(size)).exit_status == status


@pytest.mark.parametrize(("tolerated", "status"), [((-1, -1), 1), ((-1, 1), 0)])
def test_some_size_must_be_able_to_elect(tolerated, status):
    sizes = (
        of_size(RAFT, nodes, tolerance(RAFT, nodes, count)) for nodes, count in zip((2, 3), tolerated, strict=True)
    )
    assert tabulate_comparison(comparison(*sizes)).exit_status == status


@pytest.mark.parametrize(("scope", "mark"), [(SafetyScope(), Mark.CHECKED), (SafetyScope(steps=9), Mark.UNKNOWN)])
def test_another_violation_does_not_turn_a_search_of_short_runs_into_a_check(scope, mark):
    stall = Refuted("other", Scope.of_spec(RAFT, (3,)), Method.TIMELY_RUNS, "it stalls")
    size = replace(of_size(RAFT, 3, tolerance(RAFT, 3, 1)), searched=state_safety(RAFT, (3,), scope)).add(stall)
    assert tabulate_comparison(comparison(size)).grade("one_leader_per_token") is mark


STANDBY = """protocol standby
process node ordered:
    active: bool = false
    timer beat: 1 s
    timer silence: 30 s
message heartbeat()
network: reliable
faults: partition
timed: tick 1 s, delay 1 s
define is_primary(): forall n in node: self <= n
on start:
    if is_primary():
        active := true
        reset beat
    else:
        reset silence
on timeout beat:
    broadcast heartbeat()
    reset beat
on heartbeat() from sender: reset silence
on timeout silence: active := true
leader if active with token 1
check small: 2 nodes
"""


@needs_compiler
def test_full_link_that_stops_time_leaves_safety_unknown():
    protocol = api.parse(STANDBY)
    results = api.check(protocol), api.compare(protocol, nodes=[2], trials=2, samples=2, prove=False)
    assert [result.table.grade("one_leader_per_token").value for result in results] == ["unknown", "unknown"]


@pytest.mark.parametrize(("tolerated", "is_stuck"), [(-1, True), (1, False)])
def test_unknown_availability_of_a_stuck_cluster_is_explained(tolerated, is_stuck):
    remarks = list_remarks(comparison(of_size(RAFT, 3, tolerance(RAFT, 3, tolerated))))
    assert any("stuck" in remark for remark in remarks) == is_stuck


@pytest.mark.parametrize(("deadline", "is_named"), [("500 ms", True), ("700 ms", False)])
def test_deadline_below_the_p99_failover_time_is_named(deadline, is_named):
    goal = f"recovers soon with a quorum within {deadline}: exists n in node: n.role == leader\n"
    protocol = api.parse(RAFT.source.text + goal)
    remarks = list_remarks(comparison(of_size(protocol, 3, tolerance(protocol, 3, 1)), protocol=protocol))
    assert any("`soon`" in remark for remark in remarks) == is_named
