"""Membership and address changes in the simulator, with negative controls that really overlap."""

import json

import pytest

from oneleader.api.guarantees import check_runtime_support
from oneleader.codegen.python.package import generate_package
from oneleader.generated.production.node import PROCESS
from oneleader.runtime.cluster.removals import Removals, RemovedError
from oneleader.runtime.protocol.process import Name
from oneleader.runtime.simulation.application import OverlapError, TwoLeadersError
from oneleader.runtime.simulation.cluster import LeaseSettings, cluster_of
from oneleader.runtime.simulation.schedule import Fault, FaultEvent, play
from oneleader.tools.simulate.runs import load_processes
from tests.modelcheck.proof.trusted.runtime_models.edits_support import edit
from tests.support.commands import run_cli

pytestmark = pytest.mark.slow

NAMES = [Name("node", number) for number in range(7)]
LEASE = LeaseSettings(runs_blocks=True, has_sidecars=True)
ADD = "lead_with(members + {n})"


def load_spec(protocol):
    return load_processes(protocol, {module.name: module.text for module in generate_package(protocol)})


@pytest.mark.exhaustive_cases("several at once from five members")
@pytest.mark.parametrize(
    ("addition", "proved"),
    [
        (ADD, "any size"),
        ("lead_with(members + backers)", "no size"),
        ("lead_with(if size(members) >= 5 then members + backers else members + {n})", 5),
    ],
    ids=["one at a time", "several at once", "several at once from five members"],
)
def test_leaders_of_seven_nodes_overlap_unless_the_proof_covers_them(addition, proved):
    protocol = edit(((ADD, addition),), "production_members")
    support = check_runtime_support(protocol)
    assert ("no size" if support.unmet else support.largest_leased or "any size") == proved
    with load_spec(protocol) as processes:
        cluster = cluster_of(processes, {"node": 7}, 1, founders=5, lease=LEASE)
        cluster.run(2.0)
        (leader,) = cluster.confirmed_leaders()
        replica = cluster.members[leader].replica
        assert cluster.run(1.0, lambda: len(replica.state.backers) == 7)
        old_majority = tuple(name for name in NAMES if name != leader)[:3]
        now = cluster.loop.time()
        events = FaultEvent(now, Fault.SEPARATE, old_majority), FaultEvent(now, Fault.ASK, (leader,), "add", (5,))
        problem = play(cluster, events, now + 5.0)
    assert (replica.state.version, len(cluster.led)) == (1, 2)
    assert problem is None if proved == "any size" else isinstance(problem, OverlapError)


@pytest.mark.parametrize("is_heeded", [True, False])
def test_founders_that_return_empty_lead_only_if_they_ignore_their_removal(is_heeded, monkeypatch):
    if not is_heeded:
        monkeypatch.setattr(Removals, "exclude", lambda *_: None)
    events = tuple(FaultEvent(5.0 + 3 * name.number, Fault.RETURN, (name,)) for name in NAMES[:3])
    with load_spec(edit((), "production_members")) as processes:
        cluster = cluster_of(processes, {"node": 6}, 1, founders=3, lease=LEASE, bootstrap="all")
        problem = play(cluster, events, 20.0)
    assert problem is None if is_heeded else isinstance(problem, TwoLeadersError)
    assert {isinstance(cluster.members[name].replica.failure, RemovedError) for name in NAMES[:3]} == {is_heeded}


def test_moved_node_hears_nothing_until_its_leader_reloads():
    cluster = cluster_of({"node": PROCESS}, {"node": 3}, 1, lease=LEASE, bootstrap="all")
    cluster.run(2.0)
    (leader,) = leaders = cluster.confirmed_leaders()
    moved = next(name for name in NAMES if name != leader)
    cluster.move(moved)
    cluster.start(moved)
    received = cluster.members[moved].replica.counts.received
    assert not cluster.run(2.0, received.total)
    cluster.reload_addresses(leader)
    assert cluster.run(2.0, received.total)
    assert cluster.confirmed_leaders() == leaders


def test_simulate_injects_returns_and_moves():
    done = run_cli("simulate", "production_members", "--faults", "return,move,kill,cut", "--runs", "1", "--json")
    assert done.returncode == 0, done.stdout + done.stderr
    assert json.loads(done.stdout)["changes_of_members"]


@pytest.mark.parametrize("is_tested", [True, False])
def test_deleted_state_is_lost_only_if_its_node_dies_before_the_disk_test(is_tested):
    cluster = cluster_of({"node": PROCESS}, {"node": 3}, 1, lease=LEASE, bootstrap="all")
    names = tuple(cluster.members)
    events = [FaultEvent(2.0, Fault.DELETE, names), *[FaultEvent(2.1, Fault.TEST_DISK, names)] * is_tested]
    events += [FaultEvent(2.2, fault, names[:1]) for fault in (Fault.KILL, Fault.START)]
    assert play(cluster, tuple(events), 6.0) is None
    assert cluster.members[names[0]].guard.parts.admission.rejoiner.completed == (not is_tested)
    assert cluster.confirmed_leaders()
