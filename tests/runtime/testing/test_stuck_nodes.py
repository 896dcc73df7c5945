"""Generated nodes get stuck where the timely runs say so, and those of the fixed specs recover."""

import asyncio
import contextlib
import importlib

import pytest

from tests.paths import ROOT
from tests.runtime.application.package_support import NAMES, write_package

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
