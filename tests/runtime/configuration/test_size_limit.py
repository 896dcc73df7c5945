"""A node claims a guarantee only in a cluster of a size that its proof covers."""

import asyncio
from dataclasses import replace

import pytest

from oneleader import AsyncElection
from oneleader.api.guarantees import check_runtime_support
from oneleader.codegen.python.package import generate_package
from oneleader.generated.production.node import PROCESS
from oneleader.runtime.config import ConfigError, load_settings
from oneleader.runtime.lifecycle.state_file import can_rejoin
from oneleader.tools.simulate.runs import load_processes
from tests.modelcheck.proof.trusted.runtime_models.edits_support import edit
from tests.runtime.lease.cluster_support import open_cluster
from tests.support.ports import free_ports
from tests.support.waiting import eventually_async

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


@pytest.mark.parametrize(("key", "value"), [("exclusive", True), ("tokens-above", 1)])
def test_setting_that_needs_the_proof_is_refused_above_its_size(key, value):
    load(2, **{key: value})
    with pytest.raises(ConfigError, match=f"^{key}: "):
        load(3, **{key: value})


def test_node_does_not_rejoin_above_the_size():
    assert [can_rejoin(load(size), UP_TO_TWO) for size in (2, 3)] == [True, False]


@pytest.mark.parametrize(("size", "is_covered"), [(2, True), (3, False)])
def test_guarantee_is_not_in_force_above_the_size(size, is_covered, tmp_path):
    async def main():
        async with open_cluster(tmp_path, size, election_class=LimitedElection) as cluster:
            await cluster.start_all()
            leader, _ = await cluster.wait_for_leader()
            node = cluster.nodes[leader]
            await eventually_async(lambda: len(node.replica.state.backers) == size)
            exclusive = node.status().exclusive
            assert (exclusive.enabled, exclusive.in_force, node.rejoiner is not None) == (True, is_covered, is_covered)

    asyncio.run(main())


def test_sixth_name_ends_the_guarantee_of_changing_members(tmp_path):
    protocol = edit((), "production_members")
    modules = generate_package(protocol, "oneleader.runtime", None, check_runtime_support(protocol))

    async def main(election_class):
        founders = ["node1", "node2"]
        async with open_cluster(
            tmp_path, 2, election_class=election_class, founders=founders, exclusive=True
        ) as cluster:
            await cluster.start_all()
            node = cluster.nodes["node1"]
            await eventually_async(lambda: node.status().exclusive.in_force)
            in_force = []
            for number, port in enumerate(free_ports(4), 3):
                # The name becomes known at once, although its node never starts.
                adding = asyncio.create_task(node.electorate.add(f"node{number}", f"127.0.0.1:{port}"))
                await asyncio.sleep(0)
                adding.cancel()
                await node.electorate.remove(f"node{number}")
                in_force.append(node.status().exclusive.in_force)
            assert in_force == [True, True, True, False]
            await cluster.stop("node1")
            await cluster.start("node1")
            assert cluster.nodes["node1"].electorate.count_nodes() == 6

    with load_processes(protocol, {module.name: module.text for module in modules}) as processes:
        asyncio.run(main(type("Election", (AsyncElection,), {"processes": processes})))
