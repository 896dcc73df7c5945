"""A leader that shuts down transfers leadership, whichever peers it has heard from lately."""

import msgspec
import pytest

from tests.runtime.replica.lease.cluster_support import open_cluster
from tests.support.idle_clock import run_on_idle_clock
from tests.support.waiting import eventually_async

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("counts_stopped_peer", [False, True])
def test_leader_waits_until_the_spec_allows_a_connected_successor(counts_stopped_peer, tmp_path):
    async def main():
        async with open_cluster(tmp_path, 5 if counts_stopped_peer else 3, hints=False) as cluster:
            await cluster.start_all()
            name, token = await cluster.wait_for_leader()
            node = cluster.nodes[name]
            backers = {node.replica.me}
            if counts_stopped_peer:
                stopped = node.list_successors()[0]
                await cluster.stop(str(stopped))
                await eventually_async(lambda: not node.transport.connected(stopped))
                backers.add(stopped.number)
            node.list_successors = reset_backers_once(node, frozenset(backers))
            await cluster.stop(name)
            await cluster.wait_for_leader(above=token)
            assert sum(peer.replica.counts.received["take_over"] for peer in cluster.nodes.values()) == 1

    run_on_idle_clock(main())


def reset_backers_once(node, backers):
    """Return `node.list_successors`, changed so that its first call finds the node just after an election timeout."""
    list_successors = node.list_successors

    def reset_backers():
        node.list_successors = list_successors
        node.replica.state = msgspec.structs.replace(node.replica.state, backers=backers)
        return list_successors()

    return reset_backers


def test_leader_without_connected_peers_does_not_wait(tmp_path):
    async def main():
        async with open_cluster(tmp_path, 1) as cluster:
            await cluster.start_all()
            await cluster.wait_for_leader()
            replica = cluster.nodes["node1"].replica
            heartbeats = replica.counts.timeouts["heartbeat"]
            await cluster.stop("node1")
            assert replica.counts.timeouts["heartbeat"] <= heartbeats + 1

    run_on_idle_clock(main())
