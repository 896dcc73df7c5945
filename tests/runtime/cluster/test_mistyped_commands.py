"""An administrative command with a wrong argument changes nothing."""

import asyncio
import stat

import pytest

from oneleader import ConfigError
from oneleader.runtime.cluster import membership
from oneleader.runtime.node.leadership import leader_move
from tests.runtime.cluster.runbook_support import HOST_NAMES, NUMBERED, wait_for

pytestmark = pytest.mark.slow


def take_snapshot(hosts):
    return [(node.disk.writes.load(), dict(node.settings.addresses)) for node in hosts.nodes.values()]


@pytest.mark.parametrize("names", [NUMBERED, HOST_NAMES], ids=["numbers", "hosts"])
def test_wrong_member_or_address_stores_nothing(follow, monkeypatch, names):
    monkeypatch.setattr(membership, "STATUS_REPORT_SECONDS", 0.1)

    async def procedure(hosts):
        leader, running, dead = await hosts.found(names[:3])
        new, unknown, addresses = names[3], names[4], hosts.config["members"]
        await hosts.stop(dead)
        await hosts.prepare(new)
        joining = hosts.nodes.pop(new)
        before = take_snapshot(hosts)
        for command in (
            ("members", "remove", running),
            ("members", "replace", unknown, new, addresses[new]),
            ("members", "replace", unknown, running, addresses[running]),
            ("members", "replace", dead, running, addresses[running]),
            ("members", "replace", running, new, addresses[new]),
            ("members", "add", new, addresses[dead]),
            ("members", "add", "Node4", addresses[new]),
            ("move-leader", unknown),
            ("move-leader", new),
            ("move-leader", dead),
        ):
            assert await hosts.run(command[0], leader, *command[1:]) == 2, command
        assert await hosts.run("members", leader, "remove", unknown) == 2
        nowhere = hosts.create_address()
        for name, address, old in (
            (unknown, addresses[new], None),
            (new, nowhere, None),
            (dead, nowhere, None),
            (new, addresses[dead], dead),
        ):
            reports = []
            adding = asyncio.create_task(hosts.nodes[leader].electorate.add(name, address, reports.append, old))
            await wait_for(lambda reports=reports: "must be running" in "".join(reports))
            adding.cancel()
        after, hosts.nodes[new] = take_snapshot(hosts), joining
        assert after == before
        assert await hosts.run("members", leader, "replace", dead, new, addresses[new]) == 0
        assert len(hosts.list_tokens()) == 1

    follow(procedure, "production_members")


def test_host_name_with_the_number_of_a_member_is_refused(follow):
    async def procedure(hosts):
        leader, *_ = await hosts.found(HOST_NAMES[:3])
        assert await hosts.run("members", leader, "add", "web-3", await hosts.prepare("web-3")) == 0
        assert await hosts.run("members", leader, "remove", "web-03") == 2
        assert await hosts.run("members", leader, "add", "web-03", hosts.create_address()) == 2
        with pytest.raises(ConfigError, match="same member number"):
            await hosts.prepare("web-03")

    follow(procedure, "production_members")


def test_invalid_table_changes_no_address(follow):
    async def procedure(hosts):
        await hosts.found()
        node, members = hosts.nodes["node1"], hosts.config["members"] | {"node2": hosts.create_address()}
        before = dict(node.settings.addresses)
        spare = hosts.create_address()
        for change in ({"node4": spare}, {"node1": spare}, {"node3": "nowhere"}, {"node3": members["node2"]}):
            with pytest.raises(ConfigError):
                node.reload_addresses(members | change)
        hosts.configure("node1", cluster="other", members=members)
        with pytest.raises(ConfigError):
            node.reload_addresses()
        assert node.settings.addresses == before

    follow(procedure)


def test_move_to_a_node_that_declines_fails(follow, monkeypatch):
    monkeypatch.setattr(leader_move, "MARGIN_SECONDS", 0.0)

    async def procedure(hosts):
        leader, target, _ = await hosts.found()
        assert stat.S_IMODE((hosts.directory / f"{leader}.state.control").stat().st_mode) == 0o600
        hosts.nodes[target].replica.withdrawn = True
        assert await hosts.run("move-leader", leader, target) == 1
        assert await hosts.settle() != target

    follow(procedure)


def test_running_member_is_not_removed_while_another_hangs(follow, monkeypatch):
    monkeypatch.setattr(membership, "STATUS_REPORT_SECONDS", 0.1)

    async def procedure(hosts):
        leader, running, hung = await hosts.found()
        electorate = hosts.nodes[leader].electorate
        assert not await electorate.find_unreachable()
        monkeypatch.setattr(hosts.nodes[hung].electorate, "handle_note", lambda _: None)
        assert await hosts.run("members", leader, "remove", running) == 2
        assert len(electorate.members()) == 3

    follow(procedure, "production_members")


def test_removal_of_an_unknown_node_is_refused_but_a_repeated_removal_succeeds(follow, capsys):
    async def procedure(hosts):
        leader, _, member = await hosts.found()
        assert await hosts.run("members", leader, "remove", "node7") == 2
        output = capsys.readouterr()
        assert "node7" in output.err
        assert "will be" not in output.out
        for _ in range(2):
            assert await hosts.run("members", leader, "remove", member) == 0

    follow(procedure, "production_members")
