"""The disturbances of a settled cluster tell a bug from its fix, and refute the properties that cover them."""

import json

import pytest

from oneleader import api
from oneleader.modelcheck.liveness.errors import RefutedCounterexampleError
from oneleader.modelcheck.liveness.results import Disturbance, DisturbanceCount
from oneleader.modelcheck.liveness.timely.cluster import Cluster, UndecidedRunError
from oneleader.modelcheck.liveness.timely.disturbances import count_needless_elections
from oneleader.modelcheck.liveness.timely.experiment import Experiment
from oneleader.modelcheck.liveness.timely.last_state import confirm_stall
from oneleader.modelcheck.liveness.timely.restarts import covers_restarts, find_harmful_restart
from oneleader.modelcheck.liveness.timely.stalls import find_stalls
from oneleader.modelcheck.liveness.timely.trials import Trials
from oneleader.modelcheck.liveness.timely.walks import repeat_steps
from oneleader.modelcheck.replay.run import replay
from oneleader.modelcheck.replay.trace_file import read_trace
from oneleader.modelcheck.replay.trace_writer import write_trace
from oneleader.modelcheck.search.needless_elections import NeedlessElections, list_harmless, select_deposing
from tests.modelcheck.liveness.specs import RAFT, claim_of, model
from tests.paths import ROOT
from tests.recipes.recipes_support import edit_production

pytestmark = pytest.mark.slow

BUGS = ROOT / "bench/specs/liveness_bugs"
RETURNING, RETURNING_FIX, NOMINEE, NOMINEE_FIX = (
    (BUGS / f"{name}.elect").read_text()
    for bug in ("returning_follower", "dead_nominee")
    for name in (f"later_outages/{bug}", f"fixes/{bug}_fix")
)
HASTY_VOTER = RAFT.replace("to candidate\n        reset election\n", "to candidate\n")
NODES, WORKERS = "3 nodes, term <= 2", "2 workers, 1 coordinator, round <= 3"
STEPS = 20_000
WITH_RESTARTS = {
    Disturbance.LOST_MESSAGE,
    Disturbance.RETURNING_FOLLOWER,
    Disturbance.FAILOVER,
    Disturbance.LATE_MESSAGES,
    Disturbance.SLOW_FAILOVER,
}
LEASE = "2 clients, 1 lock_service, 1 storage, last_token <= 2, life <= 1, channel <= 1"
ROW = "2 workers, 1 db, db.epoch <= 2, channel <= 1"


def count(text, sizes=NODES):
    counts = count_needless_elections(Cluster(model(text, sizes)), STEPS, lambda: None, 1)
    return {item.disturbance: item for item in counts}


def require(text, without="cut"):
    return f"{text}\nstays calm with a quorum within 20 ms without {without}: role == leader\n"


def prepare(text, sizes=NODES):
    of = model(text, sizes)
    return Trials(Cluster(of), claim_of(of, "calm"))


@pytest.mark.parametrize(
    ("bug", "fix", "sizes", "disturbance", "cause"),
    [
        (RETURNING, RETURNING_FIX, NODES, Disturbance.RETURNING_FOLLOWER, "silent {} -> {node"),
        (NOMINEE, NOMINEE_FIX, WORKERS, Disturbance.LATE_MESSAGES, "nominee worker"),
        (HASTY_VOTER, RAFT, NODES, Disturbance.SLOW_FAILOVER, "nothing has reset that timer"),
    ],
    ids=["returning follower", "late messages", "slow failover"],
)
def test_disturbance_tells_a_bug_from_its_fix(bug, fix, sizes, disturbance, cause):
    found, fixed = count(bug, sizes)[disturbance], count(fix, sizes)
    assert 0 < found.deposed <= found.runs
    assert any(cause in line for line in found.example)
    assert set(fixed) >= WITH_RESTARTS - {Disturbance.LOST_MESSAGE}
    assert all(item.runs and not (item.deposed or item.given_up or item.example) for item in fixed.values())


@pytest.mark.parametrize(
    ("name", "disturbance", "cause"),
    [
        ("lost_renewal", Disturbance.LOST_MESSAGE, "is lost"),
        ("idle_session", Disturbance.FAILOVER, "has_session"),
        ("yields_to_resting", Disturbance.INPUT, "step_down()"),
    ],
)
def test_declared_event_tells_a_bug_from_its_fix(name, disturbance, cause):
    bug, fix = ((BUGS / path).read_text() for path in (f"ordinary_events/{name}.elect", f"fixes/{name}_fix.elect"))
    found, fixed = count(bug, ROW)[disturbance], count(fix, ROW)[disturbance]
    assert any(cause in line for line in found.example)
    assert fixed.runs
    assert not fixed.deposed


@pytest.mark.parametrize(
    ("fault", "disturbance"), [("partition", Disturbance.ISOLATED_FOLLOWER), ("cut", Disturbance.BROKEN_LINK)]
)
def test_declared_fault_of_a_follower_deposes_a_leader_only_without_pre_vote(fault, disturbance):
    raft, production = (text.replace("faults: restart", f"faults: {fault}") for text in (RAFT, edit_production()))
    assert count(raft)[disturbance].deposed
    assert count(production)[disturbance].runs
    assert not count(production)[disturbance].deposed
    assert disturbance not in count(RAFT)


@pytest.mark.parametrize(
    ("old", "new", "disturbance"),
    [
        ("    durable owner", "    owner", Disturbance.RESTARTED_SERVICE),
        ("timer age: 40 s", "timer age: 11 s", Disturbance.DRIFT),
    ],
)
def test_declared_fault_of_a_lease_deposes_only_a_fragile_leader(old, new, disturbance):
    text = (BUGS / "fixes/lost_renewal_fix.elect").read_text().replace("restart of worker", "restart, drift, pause")
    text = text.replace("tick 5 s, delay 5 s", "tick 1 s, delay 1 s, drift 1 in 5")
    text = text.replace("    timer poll: 10 s", "    timer poll: 9 s .. 10 s")
    sound = count(text, ROW)
    assert all(sound[kind].runs and not sound[kind].deposed for kind in (disturbance, Disturbance.PAUSED_FOLLOWER))
    assert count(text.replace(old, new), ROW)[disturbance].deposed


def test_follower_that_has_lost_its_disk_or_paused_is_tried():
    text = RAFT.replace("faults: restart", "faults: disk loss, pause") + "timed: tick 20 ms\n"
    counts = count(text.replace("loss, duplication, reordering", "loss"))
    assert counts[Disturbance.PAUSED_FOLLOWER].deposed  # Its election timer is overdue when it resumes.
    assert counts[Disturbance.LOST_DISK].runs


def test_one_lost_renewal_keeps_a_deadline_that_counts_from_its_request():
    lost = count((ROOT / "spec/protocols/lease.elect").read_text(), LEASE)[Disturbance.LOST_MESSAGE]
    assert lost.runs
    assert not lost.deposed


@pytest.mark.parametrize(("deposed", "blamed"), [(10, ["failover"]), (1, ["failover", "slow_failover"])])
def test_mildest_disturbance_that_suffices_is_blamed(deposed, blamed):
    counts = (
        DisturbanceCount(Disturbance.LOST_MESSAGE, 20),
        DisturbanceCount(Disturbance.FAILOVER, 20, deposed),
        DisturbanceCount(Disturbance.SLOW_FAILOVER, 20, 20),
    )
    sums = [NeedlessElections(model(RAFT, NODES), own) for own in counts]
    assert [item.count.disturbance.value for item in select_deposing(sums)] == blamed
    assert list_harmless(sums) == [counts[0]]


def test_leader_without_a_quorum_is_not_counted():
    assert Disturbance.RETURNING_FOLLOWER not in count(RAFT, "2 nodes, term <= 2")


def test_follower_returns_only_if_the_spec_has_that_fault():
    assert Disturbance.RETURNING_FOLLOWER not in count(RETURNING.replace("faults: restart\n", ""))


def test_leader_that_resigns_by_itself_gets_no_count():
    assert not count(RAFT.replace("if quorum(answered):", "if false:"))


def test_run_without_a_result_is_counted(monkeypatch):
    def give_up(*_):
        raise UndecidedRunError

    monkeypatch.setattr(Experiment, "delay_old_leader", give_up)
    late = count(RAFT)[Disturbance.LATE_MESSAGES]
    assert late.given_up
    assert not late.runs


@pytest.mark.parametrize("nodes", [3, 5])
def test_restart_refutes_a_stays_without_cut(nodes):
    sizes = f"{nodes} nodes, term <= 2"
    for text, is_refuted in ((RETURNING, True), (RETURNING_FIX, False)):
        of = model(require(text), sizes)
        (result,) = find_stalls(of, [claim_of(of, "calm")], 2_000, lambda: None)
        assert (result.fails_strictly, result.needs_restart) == (is_refuted, is_refuted)


def slow_down(heartbeat):
    """Return the bug with timeouts that are ten times as long, and with another heartbeat."""
    text = RETURNING.replace("300 ms .. 500 ms", "3 s .. 5 s").replace("backoff: 5 s", "backoff: 50 s")
    return require(text.replace("heartbeat: 60 ms", f"heartbeat: {heartbeat}"))


def test_restart_refutes_a_stays_with_many_heartbeats_per_timeout():
    trace, _ = find_harmful_restart(prepare(slow_down("20 ms")), STEPS, lambda: None)
    assert trace is not None


def test_cluster_that_takes_too_many_steps_to_settle_is_given_up():
    text = slow_down("1 ms")
    assert find_harmful_restart(prepare(text), STEPS, lambda: None) == (None, 1)
    assert [(item.runs, item.given_up) for item in count(text).values()] == [(0, 1)] * len(WITH_RESTARTS)


def test_stays_covers_only_the_faults_that_it_allows():
    assert covers_restarts(prepare(require(RETURNING)))
    assert not covers_restarts(prepare(require(RETURNING, "cut, crash")))
    assert not covers_restarts(prepare(require(RETURNING.replace("faults: restart\n", ""))))


def test_member_of_every_quorum_does_not_restart():
    assert find_harmful_restart(prepare(require(RETURNING), "2 nodes, term <= 2"), STEPS, lambda: None) == (None, 0)


def test_saved_run_fails_again_until_the_bug_is_fixed():
    trace, _ = find_harmful_restart(prepare(require(RETURNING)), STEPS, lambda: None)
    saved = write_trace(trace)
    assert json.loads(saved)["stall"] == {"down": [], "cut": [], "restart": True}
    again = replay(read_trace(saved, api.parse(require(RETURNING))))
    assert (again.violation, again.violation.aftermath) == (trace.violation, trace.violation.aftermath)
    fixed = model(require(RETURNING_FIX), NODES)
    steps = repeat_steps(fixed, [item.step for item in trace.steps])
    with pytest.raises(RefutedCounterexampleError):
        confirm_stall(steps, claim_of(fixed, "calm"), trace.violation.lasting)
