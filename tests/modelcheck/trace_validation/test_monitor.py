"""The monitor validates each step of a simulated cluster against the model, and shrinks a failing run."""

from collections.abc import Iterator
from pathlib import Path

import pytest

from oneleader.modelcheck.semantics.properties import FAILURE, ONE_LEADER_PER_TOKEN
from oneleader.modelcheck.trace_validation.causal_order import StepNotAllowedError
from oneleader.modelcheck.trace_validation.monitor import (
    PropertyViolatedError,
    create_monitor,
    list_unchecked_properties,
)
from oneleader.modelcheck.trace_validation.shrink import build_violation_trace
from oneleader.modelcheck.traces.trace import is_behaviour
from oneleader.spec.protocol import Protocol
from oneleader.tools.simulate.runs import Processes, Run, load_processes, run, shrink_failing_run
from oneleader.tools.simulate.world import World, schedule_of
from tests.codegen.python.emitted import BROKEN, SHIPPED, protocol_at, protocol_of, texts_of
from tests.modelcheck.trace_validation.monitor_support import world
from tests.paths import ROOT
from tests.runtime.seeded_bugs_support import (
    Patch,
    forget_on_restart,
    forget_the_vote,
    go_on_after_a_failed_store,
    stopped_timer_fires,
)

pytestmark = pytest.mark.slow

RAFT = ROOT / "spec" / "protocols" / "raft.elect"
BROKEN_SOON = ROOT / "spec" / "broken" / "leader_takes_new_term.elect"


def runs(protocol: Protocol, processes: Processes, of: World, seeds: range) -> Iterator[Run]:
    return (run(protocol, processes, of, seed, schedule_of(protocol, of, seed)) for seed in seeds)


@pytest.mark.exhaustive_cases(
    "etcd_raft",
    "members",
    "production",
    "production_members",
    "viewstamped",
    "production_register",
    "raft_log",
    "redis_sentinel",
)
@pytest.mark.parametrize("path", [path for path in SHIPPED if path.stem != "priority"], ids=lambda path: path.stem)
def test_correct_protocol_steps_conform_to_model(path: Path) -> None:
    """The simulator does not support `priority`, which has a `given` constant."""
    protocol = protocol_at(path)
    with load_processes(protocol, texts_of(protocol)) as processes:
        for one in runs(protocol, processes, world(protocol), range(8)):
            assert one.problem is None, (one.statistics, one.problem)
            assert one.statistics.steps > 3


BREAKS = {
    "ballot_not_unique",
    "bully",
    "half_is_enough",
    "leader_takes_new_term",
    "lock_token_reused",
    "prevotes_counted",
    "ring_closes",
    "takeover",
    "term_forgotten",
    "term_set_back",
    "vote_forgotten",
}
"""Those of the broken specs that break soon in simulation; the others need what hardly ever happens in time."""


@pytest.mark.exhaustive_cases("half_is_enough")
@pytest.mark.parametrize("path", [path for path in BROKEN if path.stem in BREAKS], ids=lambda path: path.stem)
def test_broken_protocol_yields_short_counterexample(path: Path) -> None:
    protocol = protocol_at(path)
    # The limits on the length are for a fast, working disk.
    of = world(protocol, faults=tuple(word for word in world(protocol).faults if word not in ("slow", "sync")))
    with load_processes(protocol, texts_of(protocol)) as processes:
        one = next(one for one in runs(protocol, processes, of, range(1, 120)) if one.problem is not None)
        assert isinstance(one.problem, PropertyViolatedError)
        trace = build_violation_trace(one.monitor.replay, one.problem)
    assert trace is not None
    assert is_behaviour(trace)
    assert trace.violation is not None and trace.violation.property == one.problem.item.name
    assert len(trace) <= (25 if protocol.faults else 70)  # with nothing to help, it takes some elections


def test_fault_schedule_is_shrunk_to_minimum() -> None:
    protocol = protocol_at(BROKEN_SOON)
    of = world(protocol, faults=("kill", "pause"))
    with load_processes(protocol, texts_of(protocol)) as processes:
        one = next(one for one in runs(protocol, processes, of, range(1, 120)) if one.problem is not None)
        drawn, schedule, found = shrink_failing_run(protocol, processes, of, one.statistics.seed)
        assert isinstance(found.problem, PropertyViolatedError)
        assert found.problem.item.name == ONE_LEADER_PER_TOKEN
        assert len(schedule) < drawn / 3
        for left_out in range(len(schedule)):
            less = schedule[:left_out] + schedule[left_out + 1 :]
            again = run(protocol, processes, of, one.statistics.seed, less).problem
            assert not isinstance(again, PropertyViolatedError) or again.item.name != ONE_LEADER_PER_TOKEN


@pytest.mark.parametrize(
    "bug",
    [forget_on_restart, forget_the_vote, go_on_after_a_failed_store, stopped_timer_fires],
    ids=lambda bug: bug.__name__,
)
def test_monitor_detects_runtime_bug(bug: Patch, monkeypatch: pytest.MonkeyPatch) -> None:
    """It is found at the first wrong step, long before two nodes lead."""
    bug(monkeypatch)
    protocol = protocol_at(RAFT)
    with load_processes(protocol, texts_of(protocol)) as processes:
        found = next(one for one in runs(protocol, processes, world(protocol), range(1, 20)) if one.problem)
    assert isinstance(found.problem, StepNotAllowedError), found.problem


def test_monitor_detects_disk_that_loses_writes() -> None:
    protocol = protocol_at(RAFT)
    with load_processes(protocol, texts_of(protocol)) as processes:
        found = next(
            one for one in runs(protocol, processes, world(protocol, faults=("lie",)), range(20)) if one.problem
        )
    assert isinstance(found.problem, StepNotAllowedError)


COUNTER = """\
protocol counter
process node:
    seen: int 0..3 = 0
    timer tick: 100 ms
message call(n: int 0..3)
network: loss, duplication, reordering
faults: restart
on start:
    reset tick
on timeout tick:
    reset tick
    broadcast call(seen)
on call(n) from other:
    seen := n + 1
safety small: seen <= 3
check quick: 2 nodes
"""


def test_runtime_error_yields_model_counterexample() -> None:
    protocol = protocol_of(COUNTER)
    with load_processes(protocol, texts_of(protocol)) as processes:
        found = run(protocol, processes, world(protocol, faults=()), 1, ())
    assert isinstance(found.problem, PropertyViolatedError)
    assert found.problem.item.name == FAILURE
    trace = build_violation_trace(found.monitor.replay, found.problem)
    assert trace is not None and trace.steps[-1].failure is not None
    assert len(trace) == 8  # 0 -> 1 -> 2 -> 3, one after the other, and once more


def test_error_unknown_to_model_is_rejected() -> None:
    watch = create_monitor(protocol_at(RAFT), (3,))
    with pytest.raises(StepNotAllowedError, match="nonsense"):
        watch.report_failure(("node", 0), "nonsense")


def test_failed_assertion_at_start_is_a_violation() -> None:
    protocol = protocol_of(
        "protocol odd\nprocess node:\n    x: bool = false\non start:\n    assert x\ncheck one: 1 node\n"
    )
    with load_processes(protocol, texts_of(protocol)) as processes:
        found = run(protocol, processes, world(protocol, faults=()), 1, ())
    assert isinstance(found.problem, PropertyViolatedError)
    assert found.problem.item.name == FAILURE


BEGINS = """protocol begins
process node:
    durable rounds: nat = 0
    begun: bool = false
    timer go: 100 ms .. 200 ms
network: loss, reordering
faults: crash
on start:
    begun := true
    reset go
on timeout go:
    rounds := rounds + 1
    reset go
action start if rounds > 3:
    rounds := 0
leader if rounds > 2 with token rounds
"""
ENDS = "check quick: 1 node, rounds <= 9\n"


def test_monitor_waits_for_startup_and_splits_crash_from_start() -> None:
    stays = "step stays: forall n in node: n.begun implies next(n.begun) or not next(up(n))\n"
    begins = "step begins: forall n in node: not n.begun implies not n.up or not next(n.begun)\n".replace(
        "n.up", "up(n)"
    )
    protocol = protocol_of(BEGINS.replace("leader if rounds > 2 with token rounds\n", "") + stays + begins + ENDS)
    with load_processes(protocol, texts_of(protocol)) as processes:
        for one in runs(protocol, processes, world(protocol), range(6)):
            assert one.problem is None, one.problem


def test_step_property_violated_by_crash_yields_trace() -> None:
    falls = "step falls: forall n in node: n.begun implies next(n.begun)\n"
    protocol = protocol_of(BEGINS.replace("leader if rounds > 2 with token rounds\n", "") + falls + ENDS)
    with load_processes(protocol, texts_of(protocol)) as processes:
        found = next(one for one in runs(protocol, processes, world(protocol), range(6)) if one.problem is not None)
    assert isinstance(found.problem, PropertyViolatedError) and found.problem.item.name == "falls"
    trace = build_violation_trace(found.monitor.replay, found.problem)
    assert trace is not None and len(trace) == 1
    assert is_behaviour(trace)


def test_properties_can_read_leader_history() -> None:
    few = "safety few: forall n led with t: t < 5\n"
    text = BEGINS.replace("action start if rounds > 3:\n    rounds := 0\n", "")
    protocol = protocol_of(text + few + ENDS)
    with load_processes(protocol, texts_of(protocol)) as processes:
        found = run(protocol, processes, world(protocol, faults=()), 1, ())
    assert isinstance(found.problem, PropertyViolatedError) and found.problem.item.name == "few"
    trace = build_violation_trace(found.monitor.replay, found.problem)
    assert trace is not None and len(trace) == 5


@pytest.mark.parametrize("names", [("type_", "type"), ("type", "type_"), ("me", "me_"), ("term_", "term")])
def test_variables_may_have_names_that_python_uses(names: tuple[str, str]) -> None:
    text = BEGINS.replace("rounds", names[0]).replace("begun", names[1])
    protocol = protocol_of(text + ENDS.replace("rounds", names[0]))
    with load_processes(protocol, texts_of(protocol)) as processes:
        found = run(protocol, processes, world(protocol, faults=()), 1, ())
    assert found.problem is None, found.problem
    assert found.statistics.steps > 10


def test_unchecked_properties_are_listed() -> None:
    said = "message call()\non call() from other:\n    pass\n"
    under_way = "safety none_is_sent: forall call() from a to b: false\nsafety fine: forall n in node: n.rounds >= 0\n"
    text = BEGINS.replace("    reset go\non timeout", "    reset go\n    broadcast call()\non timeout")
    protocol = protocol_of(text + said + under_way + ENDS)
    assert list_unchecked_properties(protocol) == ("none_is_sent",)


@pytest.mark.parametrize("kind", ["crash", "crash up to 2", "restart up to 1", "disk loss up to 1"])
def test_simulated_faults_follow_the_spec(kind: str) -> None:
    text = RAFT.read_text(encoding="utf-8")
    protocol = protocol_of(text.replace("faults: restart", f"faults: {kind}"))
    of = world(protocol)
    with load_processes(protocol, texts_of(protocol)) as processes:
        for one in runs(protocol, processes, of, range(6)):
            if kind != "disk loss up to 1":
                assert one.problem is None, one.problem
    assert ("wipe" in of.faults) is (kind == "disk loss up to 1")
    assert ("kill" in of.faults) is (kind != "disk loss up to 1")


WORDS = """\
protocol words
process node:
    rank: int 0..9 = 0
    timer tick: 100 ms
message call(n: int 0..9)
network: loss, duplication, reordering
faults: none
on start:
    rank := 5
    reset tick
on timeout tick:
    reset tick
    broadcast call(rank)
action start if rank < 9:
    rank := rank + 1
on call(n) from other:
    pass
step by_one: next(rank) <= rank + 1
safety calls: forall call(n) from m to o: n <= 9
safety small: rank <= 8
check quick: 2 nodes
"""


def test_action_named_start_is_distinct_from_startup() -> None:
    protocol = protocol_of(WORDS)
    of = world(protocol, faults=())
    with load_processes(protocol, texts_of(protocol)) as processes:
        found = run(protocol, processes, of, 1, schedule_of(protocol, of, 1))
    assert isinstance(found.problem, PropertyViolatedError)
    assert found.problem.item.name == "small"
    trace = build_violation_trace(found.monitor.replay, found.problem)
    assert trace is not None
    assert [step.step.name for step in trace.steps] == ["start"] * 4
    assert list_unchecked_properties(protocol) == ("calls",)
