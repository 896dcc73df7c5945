"""A member that an earlier release has removed can be added again."""

import sys
from importlib import import_module

import pytest

from tests.released.places import V0_4_0, V0_5_0, locate_programs
from tests.runtime.cluster.runbook_support import follow
from tests.support.idle_clock import run_at_once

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


@pytest.mark.all_cases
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
