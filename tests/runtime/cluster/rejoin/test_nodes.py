"""Real nodes that lose their state files, or get old copies of them."""

import asyncio

import pytest

from oneleader.runtime.cluster.rejoin import rejoiner
from oneleader.runtime.configuration.reading import load_settings
from oneleader.runtime.hosting.metrics import metrics_of
from oneleader.runtime.persistence.storage import ForeignStateError
from tests.runtime.cluster.admission_support import ElectionWithoutRejoining
from tests.runtime.replica.lease.cluster_support import open_cluster, wait_until_confirmed
from tests.support.waiting import eventually_async

pytestmark = pytest.mark.slow

PATIENT = {"election": "2 s .. 2.5 s", "heartbeat": "30 ms"}
"""Timers with which a leader stays although the machine is busy."""


def read_files(directory, name):
    return {path: path.read_bytes() for path in directory.glob(f"{name}.state*") if path.is_file()}


def replace_files(directory, name, files):
    for path in read_files(directory, name):
        path.unlink()
    for path, content in files.items():
        path.write_bytes(content)


async def settle(cluster, above=0):
    """Return the leader, its token and the followers, once the leader has heard from all of them."""
    leader, token = await cluster.wait_for_leader(above)
    await eventually_async(lambda: len(cluster.nodes[leader].replica.state.backers) == len(cluster.nodes))
    return leader, token, [name for name in cluster.nodes if name != leader]


async def restart_with(cluster, directory, files_by_name):
    for name, files in files_by_name.items():
        await cluster.stop(name)
        replace_files(directory, name, files)
    await asyncio.gather(*map(cluster.start, files_by_name))


async def wait_until_rejoined(cluster, *names):
    await eventually_async(lambda: all(cluster.nodes[name].rejoiner.completed for name in names))


async def wait_for_delivery(sender, receiver):
    """Wait until `receiver` has handled all that `sender` has sent to it so far. A connection preserves the order."""
    marker, arrived = b"marker", asyncio.Event()
    deliver = receiver.transport._noted
    receiver.transport._noted = lambda peer, note: arrived.set() if note == marker else deliver(peer, note)
    await eventually_async(lambda: sender.transport.connected(receiver.settings.me))
    sender.transport.send_note(receiver.settings.me, marker)
    await arrived.wait()
    receiver.transport._noted = deliver


async def wait_for_replies(node, peers):
    """Wait until `node` has handled any replies of `peers` to what it has sent so far."""
    for peer in peers:
        await wait_for_delivery(node, peer)
        await wait_for_delivery(peer, node)


async def change_leader(cluster):
    leader, token = await cluster.wait_for_leader()
    cluster.nodes[leader].resign()
    return await settle(cluster, above=token)


@pytest.mark.parametrize("keeps_journal", [False, True])
def test_node_without_its_state_file_abstains_and_then_votes_again(keeps_journal, tmp_path):
    async def main():
        async with open_cluster(tmp_path, timers=PATIENT) as cluster:
            await cluster.start_all()
            leader, token, (lost, _) = await settle(cluster)
            journal = {path: data for path, data in read_files(tmp_path, lost).items() if "journal" in path.name}
            await restart_with(cluster, tmp_path, {lost: journal if keeps_journal else {}})
            await wait_until_rejoined(cluster, lost)
            status = cluster.nodes[lost].status()
            assert (status.rejoining, status.failure) == (None, None)
            assert (status.state["term"], status.state["voted_for"]) == (token, lost)
            assert cluster.nodes[leader].token() == token
            await settle(cluster)
            await cluster.stop(leader)
            await cluster.wait_for_leader(above=token)
            cluster.assert_blocks_took_turns()

    asyncio.run(main())


def test_rejoining_ends_only_when_the_status_shows_the_new_term(tmp_path, monkeypatch):
    finish, statuses = rejoiner.Rejoiner._finish, []

    async def main():
        async with open_cluster(tmp_path, timers=PATIENT) as cluster:
            await cluster.start_all()
            _, token, (lost, other) = await settle(cluster)

            def finish_and_record(self, result):
                finish(self, result)
                statuses.append(cluster.nodes[lost].status())

            monkeypatch.setattr(rejoiner.Rejoiner, "_finish", finish_and_record)
            await cluster.stop(other)
            await restart_with(cluster, tmp_path, {lost: {}})
            await cluster.start(other)
            await wait_until_rejoined(cluster, lost)
            statuses.append(cluster.nodes[lost].status())
            progress = [(status.rejoining is None, status.state["term"] >= token) for status in statuses]
            assert progress == [(False, False), (True, True)]

    asyncio.run(main())


def test_two_of_five_nodes_rejoin_together(tmp_path):
    async def main():
        async with open_cluster(tmp_path, 5, timers=PATIENT) as cluster:
            await cluster.start_all()
            leader, token, (first, second, third, _) = await settle(cluster)
            await restart_with(cluster, tmp_path, {first: {}, second: {}})
            await wait_until_rejoined(cluster, first, second)
            assert cluster.nodes[leader].token() == token
            await settle(cluster)
            await cluster.stop(third)
            await cluster.stop(leader)
            await cluster.wait_for_leader(above=token)

    asyncio.run(main())


def test_old_backup_does_not_make_a_peer_that_has_rejoined_since_rejoin_again(tmp_path):
    """Two rejoining nodes of three would stop the cluster."""

    async def main():
        async with open_cluster(tmp_path) as cluster:
            await cluster.start_all()
            await settle(cluster)
            backups = {name: read_files(tmp_path, name) for name in cluster.names}
            await change_leader(cluster)
            for name, files in (("node1", {}), ("node2", backups["node2"]), ("node1", backups["node1"])):
                await restart_with(cluster, tmp_path, {name: files})
                await wait_until_rejoined(cluster, name)
                await change_leader(cluster)
            assert [cluster.nodes[name].rejoiner.completed for name in cluster.names] == [1, 1, 0]
            cluster.assert_blocks_took_turns()

    asyncio.run(main())


def test_rejoining_node_names_the_member_that_is_down_while_the_others_elect(tmp_path):
    async def main():
        async with open_cluster(tmp_path, 5) as cluster:
            await cluster.start_all()
            down, token, (lost, *_) = await settle(cluster)
            await cluster.stop(down)
            await restart_with(cluster, tmp_path, {lost: {}})
            await cluster.wait_for_leader(above=token)
            for _ in range(2):  # A restart does not let it skip the wait.
                node = cluster.nodes[lost]
                await eventually_async(lambda node=node: node.status().rejoining.waiting_for == (down,))
                assert down in node.status().rejoining.reason
                assert node.status().sent == {}
                assert b"oneleader_rejoining 1.0" in metrics_of(node)
                await cluster.stop(lost)
                await cluster.start(lost)
            await cluster.start(down)
            await wait_until_rejoined(cluster, lost)

    asyncio.run(main())


def test_cluster_stops_after_too_many_losses_and_starts_over_with_higher_tokens(tmp_path):
    async def main():
        async with open_cluster(tmp_path) as cluster:
            await cluster.start_all()
            leader, _, lost = await settle(cluster)
            for name in lost:
                await cluster.stop(name)
                replace_files(tmp_path, name, {})
            survivor = cluster.nodes[leader]
            # On a busy machine, another election can take place before both nodes have stopped.
            last_term = max([survivor.replica.state.term, *(token for _, token in cluster.events)])
            await asyncio.gather(*map(cluster.start, lost))
            await eventually_async(lambda: all(cluster.nodes[name].status().rejoining.round == 2 for name in lost))
            await eventually_async(lambda: not any(node.token() for node in cluster.nodes.values()))
            first, second = (cluster.nodes[name] for name in lost)
            timeouts = survivor.replica.counts.timeouts
            for _ in range(3):
                before = timeouts["election"]
                await eventually_async(lambda before=before: timeouts["election"] > before)
                await wait_for_replies(first, (second, survivor))
                await wait_for_replies(second, (first, survivor))
                await wait_for_replies(survivor, (first, second))
                assert (first.rejoiner.completed, second.rejoiner.completed) == (0, 0)
            assert max(node.replica.state.term for node in cluster.nodes.values()) <= last_term
            assert all(token <= last_term for _, token in cluster.events)
            for name in cluster.names:
                await cluster.stop(name)
                replace_files(tmp_path, name, {})
            await cluster.start_all()
            assert (await cluster.wait_for_leader())[1] > last_term

    asyncio.run(main())


def test_backup_from_before_a_start_over_rejoins_without_stopping_the_cluster(tmp_path):
    async def main():
        async with open_cluster(tmp_path, bootstrap="all", **{"tokens-above": 0}) as cluster:
            await cluster.start_all()
            await settle(cluster)
            await change_leader(cluster)
            backup = read_files(tmp_path, "node1")
            cluster.config["tokens-above"] = 1000
            await restart_with(cluster, tmp_path, {name: {} for name in cluster.names})
            await settle(cluster, above=1000)
            await restart_with(cluster, tmp_path, {"node1": backup})
            await asyncio.wait_for(wait_until_rejoined(cluster, "node1"), 30)
            await settle(cluster, above=1000)
            assert [cluster.nodes[name].rejoiner.completed for name in cluster.names] == [1, 0, 0]
            cluster.assert_blocks_took_turns()

    asyncio.run(main())


def test_backup_that_is_about_to_be_recognized_does_not_help_a_peer_to_rejoin(tmp_path, monkeypatch):
    """The two nodes may have won a term without the third, so rejoining could repeat tokens."""

    async def main():
        async with open_cluster(tmp_path) as cluster:
            await cluster.start_all()
            await settle(cluster)
            backups = {name: read_files(tmp_path, name) for name in ("node1", "node2")}
            await change_leader(cluster)
            for name, files in backups.items():
                await cluster.stop(name)
                replace_files(tmp_path, name, files)
            await cluster.stop("node3")
            monkeypatch.setattr(rejoiner, "PEER_WAIT_SECONDS", 0.0)
            await cluster.start("node3")
            first = (await cluster.start("node1")).node
            await eventually_async(lambda: (status := first.status().rejoining) and status.waiting_for == ("node2",))
            transport, delayed = cluster.nodes["node3"].transport, []
            deliver = transport._noted
            transport._noted = lambda peer, note: delayed.append((peer, note)) if peer.number else deliver(peer, note)
            monkeypatch.setattr(rejoiner, "PEER_WAIT_SECONDS", 120.0)
            second = (await cluster.start("node2")).node
            await eventually_async(lambda: first.rejoiner.completed or first.status().rejoining.round == 2)
            await wait_for_replies(first, (second, cluster.nodes["node3"]))
            transport._noted = deliver
            for peer, note in delayed:
                deliver(peer, note)
            await eventually_async(lambda: second.status().rejoining or second.rejoiner.completed)
            assert (first.rejoiner.completed, second.rejoiner.completed) == (0, 0)

    asyncio.run(main())


def test_rejoined_node_keeps_the_promises_that_it_has_forgotten(tmp_path):
    async def main():
        async with open_cluster(tmp_path, cleanup="60 s", timers=PATIENT) as cluster:
            await cluster.start_all()
            leader, token, (lost, _) = await settle(cluster)
            await cluster.stop(lost)
            replace_files(tmp_path, lost, {})
            await cluster.start(lost, cleanup="0 ms")
            await wait_until_rejoined(cluster, lost)
            await settle(cluster)
            # The node's own, shorter promise has to pass, or it would hide the loss of the leader's longer one.
            await asyncio.sleep(cluster.nodes[lost].settings.lease_terms.promise)
            await cluster.stop(leader)
            await wait_until_confirmed(cluster.nodes.values(), token)
            assert [node.token() for node in cluster.nodes.values()] == [None, None]

    asyncio.run(main())


def test_node_of_a_spec_without_rejoining_stays_out(tmp_path):
    async def main():
        async with open_cluster(tmp_path, election_class=ElectionWithoutRejoining, bootstrap="disposable") as cluster:
            await cluster.start_all()
            _, _, (lost, _) = await settle(cluster)
            await restart_with(cluster, tmp_path, {lost: {}})
            failure = cluster.nodes[lost].status().failure
            assert f"knows {lost} by a different state file" in failure
            assert "start over" in failure
            assert cluster.nodes[lost].status().sent == {}
            settings = load_settings(cluster.config | {"tokens-above": 1}, ElectionWithoutRejoining.processes, lost)
            assert settings.adds_offset

    asyncio.run(main())


def test_sole_node_refuses_to_start_with_only_its_journal(tmp_path):
    async def main():
        async with open_cluster(tmp_path, 1) as cluster:
            await cluster.start_all()
            await cluster.wait_for_leader()
            await cluster.stop("node1")
            (tmp_path / "node1.state").unlink()
            with pytest.raises(ForeignStateError):
                await cluster.start("node1")

    asyncio.run(main())
