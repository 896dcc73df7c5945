"""Generated nodes get stuck where the timely runs say so, and those of the fixed specs recover."""

import asyncio
import contextlib
import importlib
import statistics

import pytest

from oneleader import api
from oneleader.generated.production import testing as production_testing
from oneleader.modelcheck.search.outage_figures import summarize_outages
from tests.modelcheck.liveness.timely.timely_support import run_timely
from tests.paths import ROOT
from tests.runtime.node.application.package_support import NAMES, write_package

pytestmark = pytest.mark.slow

BUGS = ROOT / "bench/specs/liveness_bugs"
ELECTION_TIMEOUTS = 40


def play(name, is_fixed, scenario, folder, monkeypatch):
    """Run a scenario on three nodes, and return the snapshots of the leaders long after it."""
    package_name = f"{name}_{'fixed' if is_fixed else 'stuck'}"
    write_package(BUGS / (f"fixes/{name}_fix.elect" if is_fixed else f"{name}.elect"), folder / package_name)
    monkeypatch.syspath_prepend(folder)
    package, testing = map(importlib.import_module, (package_name, f"{package_name}.testing"))

    async def run():
        async with testing.AsyncCluster(3) as cluster, contextlib.AsyncExitStack() as stack:
            elections = {n: await stack.enter_async_context(package.AsyncElection(cluster.config(n))) for n in NAMES}
            survivors = await scenario(cluster, elections)
            await cluster.advance(ELECTION_TIMEOUTS * 0.5)
            return [elections[n].snapshot() for n in survivors if elections[n].token() is not None]

    return asyncio.run(run())


async def transfer_to_a_crashed_node(cluster, elections):
    leader = await cluster.wait_for_leader()
    target, other = (name for name in NAMES if name != leader)
    await cluster.advance(0.2)
    await cluster.isolate(target)
    assert await elections[leader].inputs.transfer(target)
    await cluster.crash(target)
    return leader, other


async def depose_two_leaders(cluster, _):
    for name in NAMES:
        await cluster.elect(name)
    await cluster.crash(NAMES[2])
    return NAMES[:2]


@pytest.mark.parametrize("is_fixed", [False, True])
def test_leader_waits_for_a_crashed_successor(is_fixed, tmp_path, monkeypatch):
    (leader,) = play("stuck_transfer", is_fixed, transfer_to_a_crashed_node, tmp_path, monkeypatch)
    assert leader.outputs.handing_over != is_fixed


@pytest.mark.parametrize("is_fixed", [False, True])
def test_former_leaders_never_stand_again(is_fixed, tmp_path, monkeypatch):
    assert len(play("stands_once", is_fixed, depose_two_leaders, tmp_path, monkeypatch)) == is_fixed


def measure_outage(spec, scenario, folder, monkeypatch):
    """Run a scenario on three nodes, and return the seconds until a survivor leads, or None after a minute."""
    write_package(BUGS / f"{spec}.elect", folder / (package_name := spec.replace("/", "_")))
    monkeypatch.syspath_prepend(folder)
    package, testing = map(importlib.import_module, (package_name, f"{package_name}.testing"))
    return asyncio.run(wait_for_successor(package, testing, scenario, 0.5))


async def wait_for_successor(package, testing, scenario, step):
    async with testing.AsyncCluster(list(NAMES)) as cluster, contextlib.AsyncExitStack() as stack:
        elections = {n: await stack.enter_async_context(package.AsyncElection(cluster.config(n))) for n in NAMES}
        survivors = await scenario(cluster, elections)
        for number in range(int(60 / step)):
            if any(elections[name].token() is not None for name in survivors):
                return number * step
            await cluster.advance(step)
    return None


async def crash_the_leader_of_unaligned_followers(cluster, _):
    leader = await cluster.wait_for_leader()
    survivors = [name for name in NAMES if name != leader]
    await cluster.advance(0.7)
    await cluster.crash(survivors[0])
    await cluster.restart(survivors[0])
    await cluster.advance(3)
    await cluster.crash(leader)
    return survivors


@pytest.mark.parametrize(("spec", "recovers"), [("outages/mutual_refusal", False), ("fixes/mutual_refusal_fix", True)])
def test_survivors_refuse_each_other(spec, recovers, tmp_path, monkeypatch):
    seconds = measure_outage(spec, crash_the_leader_of_unaligned_followers, tmp_path, monkeypatch)
    assert (seconds is not None) == recovers


async def lose_the_only_voter(cluster, _):
    """Let the highest server win the vote, and cut off its only voter until that starts a new round."""
    lowest, voter, winner = NAMES
    await cluster.crash(lowest)
    await cluster.advance(0.1)
    await cluster.isolate(voter)
    await cluster.advance(1.5)
    await cluster.heal()
    return voter, winner


@pytest.mark.parametrize(("spec", "is_slow"), [("outages/voter_leaves", True), ("fixes/voter_leaves_fix", False)])
def test_elected_server_waits_for_its_voter(spec, is_slow, tmp_path, monkeypatch):
    seconds = measure_outage(spec, lose_the_only_voter, tmp_path, monkeypatch)
    assert 7 < seconds < 12 if is_slow else seconds < 4


def test_check_compare_and_generated_nodes_agree_on_the_failover():
    def crash_after(seconds):
        async def crash(cluster, _):
            leader = await cluster.wait_for_leader()
            await cluster.advance(seconds)
            await cluster.crash(leader)
            return [name for name in NAMES if name != leader]

        return crash

    package, protocol = importlib.import_module("oneleader.generated.production"), api.load("production")
    runs = (wait_for_successor(package, production_testing, crash_after(1 + n / 150), 0.02) for n in range(9))
    real = statistics.median(map(asyncio.run, runs))
    checked = summarize_outages(run_timely(protocol.source.text.replace("4, 5 nodes", "3 nodes")))[0].typical / 1000
    comparison = api.compare(protocol, nodes=[3], bounds="term <= 0", trials=100, samples=2, prove=False, jobs=1)
    compared = comparison.to_json()["sizes"][0]["election"]["median"]["value"]
    assert checked == pytest.approx(compared, rel=0.25)
    assert checked == pytest.approx(real, rel=0.25)
