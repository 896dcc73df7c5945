"""Generated nodes of `production_register`, and the hand-over of the log store, on the test cluster."""

import asyncio
import contextlib
import importlib

import pytest

from oneleader.codegen.python.template_values import RuntimeSupport
from tests.paths import ROOT
from tests.runtime.application.package_support import write_package

pytestmark = pytest.mark.slow

ENTRY = ("stored_term", "stored_version", "stored_value")


@pytest.fixture(scope="module", autouse=True)
def packages(tmp_path_factory):
    directory = tmp_path_factory.mktemp("packages")
    support = RuntimeSupport("", ("term", "voted_for"), restored=("stored",))
    write_package(ROOT / "spec/protocols/production_register.elect", directory / "register_elector", support)
    write_package(ROOT / "docs/examples/log_store/freshest.elect", directory / "log_elector")
    with pytest.MonkeyPatch.context() as patch:
        patch.syspath_prepend(directory)
        yield


def run_with_leader(scenario, package="register_elector"):
    """Call `scenario` with a cluster that node1 leads, and with its three elections."""
    election_type = importlib.import_module(package).AsyncElection
    cluster_type = importlib.import_module(f"{package}.testing").AsyncCluster

    async def run():
        async with cluster_type(3, timeout=120) as cluster, contextlib.AsyncExitStack() as stack:
            nodes = [await stack.enter_async_context(election_type(cluster.config(name))) for name in cluster.names]
            await cluster.elect("node1")
            await cluster.advance(0.1)
            await scenario(cluster, *nodes)

    asyncio.run(run())


def read(election):
    outputs = election.snapshot().outputs
    return outputs.committed_version, outputs.committed_value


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


def test_restored_node_preserves_a_commit():
    async def scenario(cluster, one, two, three):
        await cluster.wait_until(lambda: three.snapshot().outputs.committed_term == one.token())
        await cluster.isolate("node3")
        assert await one.inputs.write(0, 7)
        await cluster.wait_until(lambda: read(one) == (1, 7))
        await cluster.lose_disk("node2")
        await cluster.restart("node2")
        await cluster.wait_until(lambda: two.snapshot().unrestored == ENTRY)
        newest = max([node.node.status().state[name] for name in ENTRY] for node in (one, three))
        assert two.confirm_restored(**dict(zip(ENTRY, newest, strict=True)))
        await cluster.heal()
        await cluster.wait_until(lambda: two.snapshot().unavailable is None)
        await cluster.crash("node1")
        await cluster.wait_for_leader()
        await cluster.wait_until(lambda: read(two) == read(three) == (1, 7))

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
