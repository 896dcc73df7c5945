"""Clusters with `bootstrap = "command"`, and the `init` subcommand."""

import asyncio
import time

import pytest

from oneleader.runtime.coordination.drivers.hosted_table import MAX_TERM
from oneleader.runtime.hosting.services import founding
from oneleader.runtime.persistence.recovery_advice import KEEP_FILE, UNUSED_FILE
from oneleader.runtime.persistence.storage import ForeignStateError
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


@pytest.mark.parametrize("spec", ["production_register", "production_members"])
def test_cluster_with_data_waits_whatever_its_setting_and_its_tokens_rise_after_a_second_init(follow, spec):
    async def procedure(hosts):
        await start_waiting(hosts, names := NUMBERED[:3])
        hosts.config["bootstrap"] = "all"
        hosts.configure(*names)
        for _ in range(2):
            await hosts.wipe(*names)
            await hosts.start(*names)
            await assert_waiting(hosts)
            started_at = time.time_ns() // 1000
            assert await hosts.run("init", "node2") == 0
            await hosts.settle()
            assert hosts.list_tokens()[-1] > started_at

    follow(procedure, spec)


def test_terms_of_a_cluster_that_grants_locks_count_seconds(follow, monkeypatch):
    read_time, days = time.time_ns, 0
    monkeypatch.setattr(time, "time_ns", lambda: read_time() + days * 86_400 * 10**9)

    async def procedure(hosts):
        nonlocal days
        await start_waiting(hosts, names := NUMBERED[:3])
        hosts.configure("node3", locks=hosts.create_address())
        for _ in range(2):
            await hosts.wipe(*names)
            days += 1
            await hosts.start(*names)
            assert await hosts.run("init", "node1") == 0
            await hosts.settle()
        first, *_, last = hosts.list_tokens()  # Stopping the leader hands over to another node.
        assert first + 80_000 < last < MAX_TERM

    follow(procedure)


def test_init_asks_for_the_floor_of_a_spec_that_cannot_use_the_clock(follow):
    async def procedure(hosts):
        await start_waiting(hosts)
        assert await hosts.run("init", "node1") == 2
        assert await hosts.run("init", "node1", "--tokens-above", "500") == 0
        await hosts.settle()
        assert 500 < hosts.list_tokens()[0] < 600
        assert await hosts.run("init", "node2") == 0

    follow(procedure, (("on newer(t) from peer if", "on newer(t) from peer if t != 3 and"),))


def test_only_a_state_that_was_never_used_may_be_moved_away_for_a_corrected_list(follow):
    async def shorten_list(hosts):
        await hosts.stop("node1")
        hosts.configure("node1", members={name: hosts.config["members"][name] for name in NUMBERED[:2]})
        with pytest.raises(ForeignStateError) as refusal:
            await hosts.start("node1")
        hosts.configure("node1")
        await hosts.start("node1")
        return [advice in str(refusal.value) for advice in (UNUSED_FILE, KEEP_FILE)]

    async def procedure(hosts):
        await start_waiting(hosts)
        assert await shorten_list(hosts) == [True, False]
        assert await hosts.run("init", "node1") == 0
        await hosts.settle()
        assert await shorten_list(hosts) == [False, True]

    follow(procedure)
