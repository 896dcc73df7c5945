"""Generated nodes of `production_register`, and the hand-over of the log store, on the test cluster."""

import pytest

from tests.runtime.node.application.register_support import read, run_with_leader

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("register_packages")]


def test_write_compares_the_version_and_reaches_every_node():
    async def scenario(cluster, one, two, three):
        await cluster.crash("node3")
        assert not await two.inputs.write(0, 5)
        assert not await one.inputs.write(1, 5)
        assert await one.inputs.write(0, 7)
        assert read(one) == (0, 0) and not await one.inputs.write(1, 5)
        await cluster.wait_until(lambda: read(one) == read(two) == (1, 7))
        assert not await one.inputs.write(0, 5)
        await cluster.restart("node3")
        await cluster.wait_until(lambda: read(three) == (1, 7) and three.node.status().state["stored_value"] == 7)

    run_with_leader(scenario)


def test_idle_cluster_stores_and_replicates_nothing():
    async def scenario(cluster, *nodes):
        def count_work():
            return [(node.node.replica.store_count, node.node.replica.counts.sent["accept"]) for node in nodes]

        assert await nodes[0].inputs.write(0, 7)
        await cluster.advance(0.1)
        before = count_work()
        await cluster.advance(3)
        assert count_work() == before

    run_with_leader(scenario)


def test_successor_wins_although_it_has_missed_a_write(monkeypatch):
    async def scenario(cluster, one, two, three):
        token = one.token()
        with monkeypatch.context() as patch:
            patch.setattr(two.node.replica, "away", True)
            assert await one.inputs.write(0, 7)
            await cluster.advance(0.005)
        assert read(one) == (1, 7) and two.node.status().state["stored_version"] == 0
        assert await one.inputs.transfer("node2")
        await cluster.advance(0.05)
        assert (two.token(), read(two)) == (token + 1, (1, 7))

    run_with_leader(scenario)


def test_log_store_hands_over_only_to_a_current_replica():
    async def scenario(cluster, one, two, three):
        token = one.token()
        assert await one.inputs.flushed(5) and await three.inputs.flushed(5)
        await cluster.advance(0.1)
        assert "node2" in one.node.status().state["backers"]
        assert not await one.inputs.transfer("node2")
        assert await one.inputs.transfer("node3")
        await cluster.advance(0.05)
        assert three.token() == token + 1

    run_with_leader(scenario, "log_elector")
