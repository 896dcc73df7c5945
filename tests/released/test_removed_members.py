"""A member that an earlier release has removed can be added again."""

import shutil
import tomllib

import pytest

from oneleader.runtime.cluster.removals import RemovedError
from tests.released.places import RELEASES, V0_4_0, locate_nodes
from tests.runtime.cluster.runbook_support import follow, wait_for

pytestmark = pytest.mark.slow


@pytest.fixture
def load_cluster(monkeypatch):
    """Return a function that gives the hosts the state files of a cluster after `members remove node3`."""
    # The states have node3's recorded address, where another program may be listening now.
    monkeypatch.setattr("oneleader.runtime.cluster.departed_nodes._iter_founder_addresses", lambda *_: ())

    def load(hosts, release):
        for path in (locate_nodes(release) / "removed").glob("*.state*"):
            shutil.copyfile(path, hosts.directory / path.name)
        config = tomllib.loads((release / "production_members" / "cluster.toml").read_text())
        hosts.config |= {key: config[key] for key in ("cluster", "founders", "timers")}
        addresses = {name: hosts.assign_address(name) for name in config["members"]}
        hosts.configure(*addresses)
        return addresses

    return load


@pytest.mark.parametrize("release", RELEASES[RELEASES.index(V0_4_0) :], ids=lambda release: release.name)
def test_removed_member_stays_out_until_it_is_added(release, load_cluster, tmp_path_factory):
    async def procedure(hosts):
        addresses = load_cluster(hosts, release)
        await hosts.start("node3")
        removed = hosts.nodes["node3"]
        recorded_term = removed.status().state["term"]
        await hosts.start("node1", "node2")
        await wait_for(hosts.list_tokens)
        leader = next(name for name, node in hosts.nodes.items() if node.token() is not None)
        assert isinstance(removed.replica.failure, RemovedError) == (release != V0_4_0)
        assert list(map(str, hosts.nodes[leader].list_members())) == ["node1", "node2"]
        assert hosts.list_tokens()[0] > recorded_term > 0
        assert await hosts.run("members", leader, "add", "node3", addresses["node3"]) == 0
        await hosts.settle()
        assert await hosts.run("move-leader", leader, "node3") == 0

    follow(procedure, tmp_path_factory, "production_members")


def test_wiped_founder_stays_out_if_the_state_files_only_lack_its_address(load_cluster, tmp_path_factory):
    async def procedure(hosts):
        load_cluster(hosts, V0_4_0)
        for path in hosts.directory.glob("node3.state*"):
            path.unlink()
        await hosts.start("node1", "node2")
        await hosts.settle()
        await hosts.start("node3")
        await wait_for(lambda: isinstance(hosts.nodes["node3"].replica.failure, RemovedError))

    follow(procedure, tmp_path_factory, "production_members")
