"""A node claims a guarantee only in a cluster of a size that its proof covers."""

import asyncio
from dataclasses import replace

import pytest

from oneleader import AsyncElection
from oneleader.generated.production.node import PROCESS
from oneleader.runtime.configuration.reading import ConfigError, load_settings
from oneleader.runtime.node.lifecycle.state_file import can_rejoin
from oneleader.runtime.protocol.scope import PackageScope
from tests.runtime.cluster.runbook_support import follow
from tests.runtime.replica.lease.cluster_support import open_cluster
from tests.support.waiting import eventually_async

pytestmark = pytest.mark.slow

UP_TO_TWO = replace(
    PROCESS,
    confirmation=replace(PROCESS.confirmation, largest_size=2),
    rejoining=replace(PROCESS.rejoining, largest_size=2),
)


class LimitedElection(AsyncElection):
    processes = {"node": UP_TO_TWO}  # noqa: RUF012


def load(size, **settings):
    members = {f"node{number}": f"127.0.0.1:{number}" for number in range(1, size + 1)}
    config = {"cluster": "test", "node": "node1", "state": "state", "members": members}
    return load_settings(config | settings, LimitedElection.processes)


def test_exclusive_is_refused_above_the_size_of_its_proof():
    load(2)
    with pytest.raises(ConfigError, match=r"^exclusive: "):
        load(3)


def test_node_does_not_rejoin_above_the_size():
    assert [can_rejoin(load(size, exclusive=False), UP_TO_TWO) for size in (2, 3)] == [True, False]


@pytest.mark.parametrize(("size", "is_covered"), [(2, True), (3, False)])
def test_guarantee_is_not_in_force_above_the_size(size, is_covered, tmp_path):
    async def main():
        async with open_cluster(tmp_path, size, election_class=LimitedElection) as cluster:
            await cluster.start_all(exclusive=is_covered, bootstrap="disposable", **{"tokens-above": 1000})
            leader, token = await cluster.wait_for_leader()
            assert token > 1000
            node = cluster.nodes[leader]
            await eventually_async(lambda: len(node.replica.state.backers) == size)
            exclusive = node.status().exclusive
            assert (exclusive.enabled, exclusive.in_force, node.rejoiner is not None) == (is_covered,) * 3

    asyncio.run(main())


@pytest.mark.parametrize("limit", ["lease", "scope"])
def test_former_members_count_toward_a_proof_for_a_limited_size(limit, tmp_path_factory):
    async def procedure(hosts):
        process = hosts.processes["node"]
        if limit == "lease":
            process = replace(process, confirmation=replace(process.confirmation, largest_size=4))
        else:
            process = replace(process, scope=PackageScope("mine.elect", "node", checked=((3,), (4,))))
        hosts.processes = {"node": process}
        leader, _, old = await hosts.found()
        assert await hosts.run("members", leader, "replace", old, "node4", await hosts.prepare("node4")) == 0
        del hosts.config["members"][old]
        assert await hosts.run("members", leader, "add", "node5", await hosts.prepare("node5")) == 2
        assert hosts.nodes[leader].electorate.count_nodes() == 4

    follow(procedure, tmp_path_factory, "production_members")
