"""Real nodes that start with empty states."""

import asyncio
import time
from pathlib import Path

import msgspec
import pytest

from oneleader import AsyncElection
from oneleader.generated.production.node import PROCESS
from oneleader.runtime.cluster import admission
from oneleader.runtime.cluster.rejoin import peer_registry
from oneleader.runtime.configuration.reading import ConfigError, load_settings
from oneleader.runtime.hosting.services.founding import found_cluster
from oneleader.runtime.node.lifecycle.state_file import open_state
from oneleader.runtime.persistence.storage import ForeignStateError
from tests.runtime.cluster.admission_support import (
    ElectionWithoutRejoining,
    wait_for_dials,
    wait_until_all_follow,
    wipe,
)
from tests.runtime.replica.lease.cluster_support import open_cluster
from tests.support.waiting import eventually_async

pytestmark = pytest.mark.slow

CLOCK = {"tokens-above": "clock"}


async def wait_until_only_missing(node, name):
    await eventually_async(lambda: (status := node.status().rejoining) and status.waiting_for == (name,))


def test_cluster_is_founded_only_with_all_members(tmp_path):
    async def main():
        async with open_cluster(tmp_path) as cluster:
            await asyncio.gather(cluster.start("node1"), cluster.start("node2"))
            for node in cluster.nodes.values():
                await wait_until_only_missing(node, "node3")
                await wait_for_dials(node)
                status = node.status()
                assert (status.rejoining.round, status.failure, status.sent) == (0, None, {})
                assert "node3: cannot connect" in status.rejoining.reason
            await cluster.start("node3")
            await wait_until_all_follow(cluster)
            assert [(node.status().rejoining, node.rejoiner.completed) for node in cluster.nodes.values()] == [
                (None, 0)
            ] * 3
            for name in cluster.names:
                await cluster.stop(name)
            await asyncio.gather(cluster.start("node1"), cluster.start("node2"))
            await cluster.wait_for_leader()

    asyncio.run(main())


def test_two_emptied_nodes_elect_nobody_while_the_survivor_is_away(tmp_path):
    async def main():
        async with open_cluster(tmp_path) as cluster:
            await cluster.start_all()
            await wait_until_all_follow(cluster)
            await cluster.stop("node1")
            await wipe(cluster, tmp_path, "node2", "node3")
            await asyncio.gather(cluster.start("node2"), cluster.start("node3"))
            lost = list(cluster.nodes.values())
            for node in lost:
                await wait_until_only_missing(node, "node1")
                await wait_for_dials(node)
            await cluster.start("node1")
            await eventually_async(lambda: all(node.status().rejoining.round == 2 for node in lost))
            assert [node.status().sent for node in lost] == [{}, {}]

    asyncio.run(main())


def test_emptied_node_waits_for_its_peers_and_then_rejoins(tmp_path):
    async def main():
        async with open_cluster(tmp_path) as cluster:
            await cluster.start_all()
            _, token = await wait_until_all_follow(cluster)
            for name in cluster.names:
                await cluster.stop(name)
            await wipe(cluster, tmp_path, "node1")
            node = (await cluster.start("node1")).node
            assert node.status().rejoining.round == 0
            await asyncio.gather(cluster.start("node2"), cluster.start("node3"))
            await eventually_async(lambda: node.rejoiner.completed)
            await wait_until_all_follow(cluster, above=token)
            cluster.assert_blocks_took_turns()

    asyncio.run(main())


def test_node_that_no_peer_remembers_rejoins_a_running_cluster(tmp_path):
    async def main():
        async with open_cluster(tmp_path) as cluster:
            cluster.found("node1", "node2")
            await asyncio.gather(cluster.start("node1"), cluster.start("node2"))
            await wait_until_all_follow(cluster)
            node = (await cluster.start("node3")).node
            await eventually_async(lambda: node.rejoiner.completed)
            assert (await wait_until_all_follow(cluster))[1] < 1000

    asyncio.run(main())


@pytest.mark.parametrize("election_class", [AsyncElection, ElectionWithoutRejoining])
def test_nodes_that_missed_the_founding_learn_that_they_are_founders(election_class, tmp_path, monkeypatch):
    """Two nodes of three could not rejoin."""
    deaf = {1, 2}

    async def main():
        async with open_cluster(tmp_path, election_class=election_class, bootstrap="disposable") as cluster:
            monkeypatch.setattr(admission.Admission, "_handle_report", deafen(admission.Admission._handle_report))
            await cluster.start_all()
            await eventually_async(lambda: not cluster.nodes["node1"].replica.is_suspended)
            for name in cluster.names:
                await cluster.stop(name)
            deaf.clear()
            await cluster.start_all()
            await wait_until_all_follow(cluster)
            assert not any(node.rejoiner and node.rejoiner.completed for node in cluster.nodes.values())

    def deafen(handle):
        return lambda self, *given: None if self._settings.me.number in deaf else handle(self, *given)

    asyncio.run(main())


@pytest.mark.parametrize("mode", ["all", "command"])
def test_setting_has_no_effect_on_a_running_cluster_with_a_member_down(mode, tmp_path):
    async def main():
        async with open_cluster(tmp_path) as cluster:
            cluster.found()
            await cluster.start_all()
            _, token = await wait_until_all_follow(cluster)
            for name in cluster.names:
                await cluster.stop(name)
            cluster.config |= {"bootstrap": mode, **CLOCK}
            await asyncio.gather(cluster.start("node1"), cluster.start("node2"))
            assert (await cluster.wait_for_leader(above=token))[1] < 1000

    asyncio.run(main())


def test_member_that_waits_for_init_keeps_the_others_from_founding(tmp_path):
    async def main():
        async with open_cluster(tmp_path) as cluster:
            await asyncio.gather(cluster.start("node1", bootstrap="command"), *map(cluster.start, ("node2", "node3")))
            for node in cluster.nodes.values():
                await eventually_async(lambda node=node: node.status().rejoining.waiting_for == ())
                assert "`init`" in node.status().rejoining.reason
            await found_cluster(cluster.nodes["node1"], print)
            await wait_until_all_follow(cluster)

    asyncio.run(main())


def test_node_refuses_to_host_locks_with_terms_from_the_clock(tmp_path):
    async def main():
        async with open_cluster(tmp_path, 1) as cluster:
            await cluster.start_all()
            await cluster.wait_for_leader()
            await cluster.stop("node1")
            with pytest.raises(ForeignStateError, match=r"^locks: "):
                await cluster.start("node1", locks="127.0.0.1:0")

    asyncio.run(main())


def write_empty_state_of_an_earlier_release(cluster, monkeypatch, *, has_met_a_peer):
    settings = load_settings(cluster.config, ElectionWithoutRejoining.processes, "node3")
    states = peer_registry.States(1, (("node", 0, 1),) * has_met_a_peer)
    with monkeypatch.context() as patch:
        patch.setattr(admission, "create_initial_fields", dict)
        with open_state(settings, PROCESS, Path(settings.config.state)) as storage:
            storage.store({peer_registry.ROW: msgspec.msgpack.encode(states)})


@pytest.mark.parametrize("setting", ["all", "command"])
def test_node_that_an_earlier_release_kept_out_stays_out(setting, tmp_path, monkeypatch):
    async def main():
        async with open_cluster(tmp_path, election_class=ElectionWithoutRejoining, bootstrap=setting) as cluster:
            write_empty_state_of_an_earlier_release(cluster, monkeypatch, has_met_a_peer=True)
            assert (await cluster.start("node3")).node.replica.is_suspended

    asyncio.run(main())


@pytest.mark.parametrize("has_met_a_peer", [True, False])
def test_follower_of_an_earlier_release_that_never_wrote_is_a_founder(has_met_a_peer, tmp_path, monkeypatch):
    async def main():
        async with open_cluster(tmp_path, election_class=ElectionWithoutRejoining) as cluster:
            write_empty_state_of_an_earlier_release(cluster, monkeypatch, has_met_a_peer=has_met_a_peer)
            node = (await cluster.start("node3")).node
            assert node.replica.is_suspended != has_met_a_peer
            if not has_met_a_peer:  # The peers that it meets while it waits do not count.
                cluster.found("node1", "node2")
                await asyncio.gather(cluster.start("node1"), cluster.start("node2"))
                await eventually_async(lambda: node.admission._registry.known)
                await cluster.stop("node3")
                assert (await cluster.start("node3")).node.replica.is_suspended

    asyncio.run(main())


@pytest.mark.parametrize("count", [3, 1])
def test_tokens_from_the_clock_keep_rising_after_all_disks_are_lost(count, tmp_path):
    async def main():
        async with open_cluster(tmp_path, count) as cluster:
            for _ in range(2):
                started_at = time.time_ns() // 1000
                await cluster.start_all()
                assert started_at < (await wait_until_all_follow(cluster))[1] < 2**53
                await wipe(cluster, tmp_path, *cluster.names)
            cluster.assert_blocks_took_turns()

    asyncio.run(main())


def test_cluster_is_founded_again_when_the_last_state_is_lost_while_the_others_rejoin(tmp_path):
    """This is how pods with `emptyDir` are replaced if they are all deleted at once."""

    async def main():
        async with open_cluster(tmp_path) as cluster:
            await cluster.start_all()
            _, token = await wait_until_all_follow(cluster)
            await wipe(cluster, tmp_path, "node1", "node2")
            for name in ("node1", "node2"):
                node = (await cluster.start(name)).node
                await eventually_async(lambda node=node: node.rejoiner.is_rejoining)
            await wipe(cluster, tmp_path, "node3")
            await cluster.start("node3")
            _, token = await wait_until_all_follow(cluster, above=token)
            for name in cluster.names:
                await cluster.stop(name)
                _, token = await cluster.wait_for_leader(above=token - 1)
                await cluster.start(name)
            cluster.assert_blocks_took_turns()

    asyncio.run(main())


def test_rejoining_does_not_move_the_term_to_the_clock(tmp_path):
    async def main():
        async with open_cluster(tmp_path) as cluster:
            await cluster.start_all()
            _, token = await wait_until_all_follow(cluster)
            await wipe(cluster, tmp_path, "node1")
            node = (await cluster.start("node1")).node
            await eventually_async(lambda: node.rejoiner.completed)
            assert token <= (await wait_until_all_follow(cluster))[1] < token + 1000

    asyncio.run(main())


@pytest.mark.parametrize(
    ("settings", "message"),
    [
        ({"bootstrap": 3}, 'expected "all", "command" or'),
        ({"bootstrap": "quorum"}, 'expected "all", "command" or'),
        ({"tokens-above": "now"}, 'or "clock"'),
        ({"tokens-above": 2**31, "locks": "127.0.0.1:9"}, "a node that grants `locks`"),
        ({"bootstrap": "all", "coordination": "etcd://127.0.0.1:2379/a"}, "^bootstrap: "),
    ],
)
def test_invalid_setting_is_rejected(settings, message):
    config = {"cluster": "a", "state": "/a", "members": {"node1": "127.0.0.1:1"}}
    with pytest.raises(ConfigError, match=message):
        load_settings(config | settings, AsyncElection.processes)
