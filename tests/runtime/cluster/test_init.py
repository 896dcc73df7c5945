"""Clusters with `bootstrap = "command"`, and the `init` subcommand."""

import asyncio

import pytest

from oneleader.runtime.hosting.services import founding
from tests.runtime.cluster.runbook_support import NUMBERED, wait_for

pytestmark = pytest.mark.slow


async def start_waiting(hosts, names=NUMBERED[:3]):
    hosts.config |= {"bootstrap": "command", "members": {name: hosts.create_address() for name in names}}
    if hosts.processes["node"].founders:
        hosts.config["founders"] = list(names)
    hosts.configure(*names)
    await hosts.start(*names)
    await assert_waiting(hosts)


async def assert_waiting(hosts):
    """Assert that the nodes wait for `init`, although they know that all members are empty."""
    await wait_for(lambda: not any(node.status().rejoining.waiting_for for node in hosts.nodes.values()))
    await asyncio.sleep(0.3)
    for node in hosts.nodes.values():
        assert node.replica.is_suspended and "`init`" in node.assess_readiness().reason


@pytest.mark.parametrize(("spec", "size"), [(None, 3), (None, 1), ("production_members", 3)])
def test_cluster_is_founded_once_and_never_by_itself(follow, spec, size):
    async def procedure(hosts):
        await start_waiting(hosts, names := NUMBERED[:size])
        for name in (*names, names[0]):
            assert await hosts.run("init", name) == 0
            await hosts.settle()
        assert len(hosts.list_tokens()) == 1
        await hosts.wipe(*names)
        await hosts.start(*names)
        await assert_waiting(hosts)

    follow(procedure, spec)


def test_failed_init_leaves_no_permission_behind(follow, monkeypatch):
    monkeypatch.setattr(founding, "WAIT_SECONDS", 0.5)

    async def procedure(hosts):
        await start_waiting(hosts)
        await hosts.stop("node3")
        assert [await hosts.run("init", name) for name in ("node1", "node3")] == [1, 2]
        await hosts.start("node3")
        await assert_waiting(hosts)
        assert await asyncio.gather(hosts.run("init", "node1"), hosts.run("init", "node2")) == [0, 0]
        await hosts.settle()

    follow(procedure)


def test_existing_cluster_needs_no_init_even_after_a_lost_disk(follow):
    async def procedure(hosts):
        leader, _, lost = await hosts.found()
        assert await hosts.run("init", leader) == 2
        hosts.config["bootstrap"] = "command"
        await hosts.restart_in_turn()
        await hosts.wipe(lost)
        await hosts.start(lost)
        await hosts.settle()
        assert await hosts.run("init", lost) == 0
        assert (hosts.nodes[lost].rejoiner.completed, hosts.nodes[lost].admission.has_founded) == (1, False)

    follow(procedure)
