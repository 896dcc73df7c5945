"""A member that an earlier release has removed can be added again."""

import shutil
import sys
import tomllib
from importlib import import_module

import pytest

from oneleader.runtime.cluster.removals import RemovedError
from tests.released.places import V0_4_0, V0_5_0, locate_programs
from tests.runtime.cluster.runbook_support import follow
from tests.support.idle_clock import run_at_once

pytestmark = pytest.mark.slow

PACKAGE = "production_members_election"


@pytest.fixture
def install_released(release, monkeypatch):
    """Yield a function that makes the hosts use the wheel of `release`."""
    monkeypatch.syspath_prepend(next(locate_programs(release).glob(f"{PACKAGE}-*.whl")))
    election_class = import_module(PACKAGE).AsyncElection
    monkeypatch.setattr(f"{PACKAGE}.runtime.lifecycle.wiring.get_suspended_seconds", lambda: 0.0)
    monkeypatch.setattr(f"{PACKAGE}.runtime.lifecycle.node_disk._start_disk_thread", run_at_once)

    def install(hosts):
        hosts.election_class, hosts.processes = election_class, election_class.processes

    yield install
    for name in [name for name in sys.modules if name.partition(".")[0] == PACKAGE]:
        del sys.modules[name]


@pytest.mark.parametrize("release", [V0_4_0, V0_5_0], ids=["0.4.0", "0.5.0"])
def test_member_returns_after_an_upgrade_and_stays_after_a_rollback(release, install_released, tmp_path_factory):
    async def procedure(hosts):
        install_released(hosts)
        leader, other, name = await hosts.found()
        addition = "members", leader, "add", name, hosts.config["members"][name]
        assert await hosts.run("members", leader, "remove", name) == 0
        await hosts.stop(name, leader)
        hosts.install("production_members")
        await hosts.start(leader)
        await hosts.settle()
        if release == V0_5_0:
            assert await hosts.run(*addition) == 2
        await hosts.stop(other)
        await hosts.start(other, name)
        assert await hosts.run(*addition) == 0
        await hosts.settle()
        assert await hosts.run("move-leader", leader, name) == 0
        install_released(hosts)
        await hosts.restart_in_turn()
        assert [node.status().failure for node in hosts.nodes.values()] == [None] * 3

    follow(procedure, tmp_path_factory, "production_members")


def test_member_that_was_removed_in_a_recorded_cluster_stays_out_until_it_is_added(tmp_path_factory, monkeypatch):
    # The states have node3's recorded address, where another program may be listening now.
    monkeypatch.setattr("oneleader.runtime.cluster.departed_nodes._iter_founder_addresses", lambda *_: ())

    async def procedure(hosts):
        for path in (locate_programs(V0_5_0) / "removed").glob("*.state*"):
            shutil.copyfile(path, hosts.directory / path.name)
        config = tomllib.loads((V0_5_0 / "production_members" / "cluster.toml").read_text())
        hosts.config |= {key: config[key] for key in ("cluster", "founders", "timers")}
        addresses = {name: hosts.assign_address(name) for name in config["members"]}
        hosts.configure(*addresses)
        await hosts.start("node3")
        removed = hosts.nodes["node3"]
        assert isinstance(removed.replica.failure, RemovedError)
        recorded_term = removed.status().state["term"]
        await hosts.start("node1", "node2")
        leader = await hosts.settle()
        assert isinstance(removed.replica.failure, RemovedError)
        assert list(map(str, hosts.nodes[leader].list_members())) == ["node1", "node2"]
        assert hosts.list_tokens()[0] > recorded_term > 0
        assert await hosts.run("members", leader, "add", "node3", addresses["node3"]) == 0
        await hosts.settle()
        assert await hosts.run("move-leader", leader, "node3") == 0

    follow(procedure, tmp_path_factory, "production_members")
