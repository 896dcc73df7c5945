"""Real nodes that disagree about the members never form two clusters."""

import asyncio
from dataclasses import replace

import pytest

from oneleader.runtime.transport.stats import Reason
from tests.runtime.cluster.admission_support import (
    list_first,
    use_host_names,
    wait_for_dials,
    wait_for_failure,
    wait_until_all_follow,
    wipe,
)
from tests.runtime.replica.lease.cluster_support import open_cluster
from tests.support.waiting import eventually_async

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("has_host_names", [False, True])
def test_new_members_stay_out_even_after_the_member_that_refused_them_is_down(has_host_names, tmp_path):
    async def main():
        async with open_cluster(tmp_path) as cluster:
            if has_host_names:
                use_host_names(cluster)
            first, *added = cluster.names
            await cluster.start(first, members=list_first(cluster, 1))
            await cluster.wait_for_leader()
            await asyncio.gather(*map(cluster.start, added))
            for name in added:
                await wait_for_failure(cluster.nodes[name], f"until {first} accepts it")
                assert "Change the number of nodes" in cluster.nodes[name].status().failure
            assert cluster.nodes[first].status().failure is None
            await cluster.stop(first)
            for name in added:
                await cluster.stop(name)
                await cluster.start(name)
                await wait_for_dials(cluster.nodes[name])
                await wait_for_failure(cluster.nodes[name], f"until {first} accepts it")
                assert cluster.nodes[name].status().sent == {}

    asyncio.run(main())


@pytest.mark.parametrize("has_host_names", [False, True])
def test_cluster_that_was_founded_in_a_members_absence_yields_to_it(has_host_names, tmp_path):
    async def main():
        async with open_cluster(tmp_path) as cluster:
            if has_host_names:
                use_host_names(cluster)
            first, *added = cluster.names
            await cluster.start(first, members=list_first(cluster, 1))
            await cluster.wait_for_leader()
            await cluster.stop(first)
            cluster.found(*added)  # Before 0.10.0, a quorum could do that.
            await asyncio.gather(*map(cluster.start, added))
            await wait_until_all_follow(cluster)
            await cluster.start(first, members=list_first(cluster, 1))
            for name in added:
                await wait_for_failure(cluster.nodes[name], f"until {first} accepts it")
            assert (await cluster.wait_for_leader())[0] == first

    asyncio.run(main())


def test_emptied_node_with_a_longer_list_stays_out_and_rejoins_with_the_right_one(tmp_path):
    async def main():
        async with open_cluster(tmp_path, 5) as cluster:
            three = list_first(cluster, 3)
            await asyncio.gather(*(cluster.start(name, members=three) for name in three))
            await wait_until_all_follow(cluster)
            await wipe(cluster, tmp_path, "node3")
            await asyncio.gather(*map(cluster.start, ("node3", "node4", "node5")))
            await wait_for_failure(cluster.nodes["node3"], "node3 lists 5 nodes, but node")
            for name in ("node4", "node5"):
                await wait_for_failure(cluster.nodes[name], "is not a peer")
            await wait_for_dials(cluster.nodes["node1"])
            assert (await cluster.wait_for_leader())[0] in ("node1", "node2")
            assert [cluster.nodes[name].status().failure for name in ("node1", "node2")] == [None, None]
            await wipe(cluster, tmp_path, "node3")
            node = (await cluster.start("node3", members=three)).node
            await eventually_async(lambda: node.rejoiner.completed)
            assert node.status().failure is None
            cluster.assert_blocks_took_turns()

    asyncio.run(main())


@pytest.mark.parametrize("has_host_names", [False, True])
def test_emptied_node_that_lists_only_itself_stays_out(has_host_names, tmp_path):
    async def main():
        async with open_cluster(tmp_path) as cluster:
            if has_host_names:
                use_host_names(cluster)
            first = cluster.names[0]
            await cluster.start_all(bootstrap="disposable")
            await wait_until_all_follow(cluster)
            await wipe(cluster, tmp_path, first)
            node = (await cluster.start(first, members=list_first(cluster, 1))).node
            await wait_for_failure(node, "remembers another state at this address")
            assert (await cluster.wait_for_leader())[0] != first

    asyncio.run(main())


def test_sole_member_gives_former_peers_time_to_dial_it(tmp_path):
    async def main():
        async with open_cluster(tmp_path, 1) as cluster:
            started_at = asyncio.get_running_loop().time()
            node = (await cluster.start("node1")).node
            await cluster.wait_for_leader()
            assert asyncio.get_running_loop().time() - started_at > node.transport._limits.longest_delay

    asyncio.run(main())


def test_new_cluster_starts_once_a_misconfigured_member_is_corrected(tmp_path):
    async def main():
        async with open_cluster(tmp_path) as cluster:
            await cluster.start("node3", cluster="tset")
            await asyncio.gather(cluster.start("node1"), cluster.start("node2"))
            for name in ("node1", "node2"):
                await wait_for_failure(cluster.nodes[name], "'tset'")
            await wipe(cluster, tmp_path, "node3")
            await cluster.start("node3")
            await wait_until_all_follow(cluster)
            assert [node.status().failure for node in cluster.nodes.values()] == [None] * 3

    asyncio.run(main())


def test_running_cluster_ignores_a_misconfigured_member_that_it_has_never_met(tmp_path):
    async def main():
        async with open_cluster(tmp_path, 5) as cluster:
            three = list_first(cluster, 3)
            cluster.found("node1", "node2", members=three)
            await asyncio.gather(*(cluster.start(name, members=three) for name in ("node1", "node2")))
            await wait_until_all_follow(cluster)
            await wait_for_failure((await cluster.start("node3")).node, "lists 5 nodes")
            for name in ("node1", "node2"):
                node = cluster.nodes[name]
                await eventually_async(lambda node=node: node.transport.stats.refused_by_peer[Reason.MEMBERS])
                assert node.status().failure is None

    asyncio.run(main())


def test_empty_nodes_stay_out_only_while_a_member_with_another_spec_is_running(tmp_path):
    async def main():
        async with open_cluster(tmp_path) as cluster:
            other = (await cluster.start("node3")).node.transport
            other._terms = replace(other._terms, spec=("another",))
            await asyncio.gather(cluster.start("node1"), cluster.start("node2"))
            for name in ("node1", "node2"):
                await wait_for_failure(cluster.nodes[name], "node3 may hold the cluster's state")
            await cluster.stop("node3")
            await cluster.start("node3")
            await cluster.wait_for_leader()

    asyncio.run(main())


def test_node_that_reaches_itself_at_a_members_address_takes_part(tmp_path):
    async def main():
        async with open_cluster(tmp_path) as cluster:
            cluster.found()
            members = cluster.config["members"]
            stale = {**members, "node3": members["node1"].replace("127.0.0.1", "localhost")}
            node = (await cluster.start("node1", members=stale)).node
            await eventually_async(lambda: node.transport.stats.refused_by_peer[Reason.STRANGER])
            assert node.status().failure is None
            await cluster.start("node2")
            await cluster.wait_for_leader()

    asyncio.run(main())


def test_running_cluster_does_not_yield_to_a_newer_node_that_lists_only_itself(tmp_path):
    async def main():
        async with open_cluster(tmp_path) as cluster:
            use_host_names(cluster)
            late, *founders = cluster.names
            cluster.found(*founders)
            await asyncio.gather(*map(cluster.start, founders))
            await wait_until_all_follow(cluster)
            node = (await cluster.start(late, members=list_first(cluster, 1))).node
            await wait_for_failure(node, "a node of a larger cluster")
            for name in founders:
                await wait_for_dials(cluster.nodes[name])
                assert cluster.nodes[name].status().failure is None

    asyncio.run(main())


def test_foreign_node_at_the_address_of_a_known_member_stops_nobody(tmp_path):
    async def main():
        (tmp_path / "other").mkdir()
        async with (
            open_cluster(tmp_path / "other", 1) as other,
            open_cluster(tmp_path, bootstrap="disposable") as cluster,
        ):
            use_host_names(cluster)
            await other.start("other-0", members={"other-0": other.config["members"]["node1"]})
            await other.wait_for_leader()
            await other.stop("other-0")
            await cluster.start_all()
            await wait_until_all_follow(cluster)
            await cluster.stop("web-2")
            await other.start("other-0", members={"other-0": cluster.config["members"]["web-2"]})
            for node in cluster.nodes.values():
                await eventually_async(lambda node=node: node.transport.stats.refused_by_peer[Reason.CLUSTER] > 1)
                assert node.status().failure is None
            await cluster.wait_for_leader()

    asyncio.run(main())


def test_dispute_ends_even_if_the_member_connects_while_the_disk_hangs(tmp_path):
    async def main():
        async with open_cluster(tmp_path) as cluster:
            await cluster.start("node3", cluster="tset")
            node = (await cluster.start("node1")).node
            await wait_for_failure(node, "'tset'")
            await wipe(cluster, tmp_path, "node3")
            node.disk_hangs(True)
            peer = (await cluster.start("node3")).node
            await eventually_async(lambda: node.status().connected["node3"] and peer.status().connected["node1"])
            await eventually_async(lambda: not node.replica.is_writing)
            node.disk_hangs(False)
            await eventually_async(lambda: node.status().failure is None)

    asyncio.run(main())
