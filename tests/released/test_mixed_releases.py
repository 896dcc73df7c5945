"""Nodes of 0.4.0 and of today follow the runbook together. No blocks overlap, and the tokens rise."""

import sys
from importlib import import_module

import pytest

from oneleader.runtime.cluster.removals import RemovedError
from tests.released.places import V0_4_0, locate_programs
from tests.runtime.cluster.runbook_support import follow, wait_for
from tests.support.idle_clock import run_at_once

pytestmark = pytest.mark.slow


@pytest.fixture
def install_released(monkeypatch):
    """Yield a function that makes the hosts use the wheel of 0.4.0 for their spec."""
    packages = set()

    def install(hosts):
        packages.add(package := f"{hosts.processes['node'].protocol}_election")
        monkeypatch.syspath_prepend(next(locate_programs(V0_4_0).glob(f"{package}-*.whl")))
        hosts.election_class = import_module(package).AsyncElection
        hosts.processes = hosts.election_class.processes
        monkeypatch.setattr(f"{package}.runtime.lifecycle.wiring.get_suspended_seconds", lambda: 0.0)
        monkeypatch.setattr(f"{package}.runtime.lifecycle.node_disk._start_disk_thread", run_at_once)

    yield install
    for name in [name for name in sys.modules if name.partition(".")[0] in packages]:
        del sys.modules[name]


@pytest.mark.parametrize("spec", ["production", "production_members"])
def test_upgrade_the_runtime_and_roll_back_after_a_crash(spec, install_released, tmp_path_factory):
    async def procedure(hosts):
        install_released(hosts)
        names = await hosts.found()
        hosts.install(spec)
        await hosts.restart_in_turn()
        assert "0.4.0" not in {node.status().runtime_version for node in hosts.nodes.values()}
        crashed = {path: path.read_bytes() for path in hosts.directory.glob("*.state*") if path.is_file()}
        await hosts.stop(*sorted(names, key=(await hosts.settle()).__eq__))
        for path, contents in crashed.items():
            path.write_bytes(contents)
        install_released(hosts)
        await hosts.start(*names)
        await hosts.settle()
        assert {(node.status().runtime_version, node.status().failure) for node in hosts.nodes.values()} == {
            ("0.4.0", None)
        }

    follow(procedure, tmp_path_factory, spec)


def test_founder_that_released_nodes_removed_stays_out_even_after_a_rollback(install_released, tmp_path_factory):
    async def procedure(hosts):
        install_released(hosts)
        leader, _, old = await hosts.found()
        await hosts.wipe(old)
        hosts.install("production_members")
        assert await hosts.run("members", leader, "replace", old, "node4", await hosts.prepare("node4")) == 0
        await hosts.stop("node4")
        await hosts.start(old)
        await wait_for(lambda: isinstance(hosts.nodes[old].replica.failure, RemovedError))
        await hosts.stop(*hosts.nodes)
        install_released(hosts)
        await hosts.start(old)
        assert hosts.nodes[old].replica.failure is not None

    follow(procedure, tmp_path_factory, "production_members")
