"""A node that was removed founds no cluster, and returns only with the state file that it had."""

from http import HTTPStatus

import pytest

from oneleader.runtime.cluster.removals import RemovedError
from oneleader.runtime.hosting.http import _check_health
from oneleader.runtime.node.lifecycle.state_file import check_state
from oneleader.runtime.persistence.storage import ForeignStateError
from oneleader.runtime.protocol.notes import Departures
from oneleader.runtime.transport.stats import Reason
from tests.runtime.cluster.runbook_support import HOST_NAMES, NUMBERED, wait_for

pytestmark = pytest.mark.slow


def is_removed(node):
    return isinstance(node.replica.failure, RemovedError)


@pytest.mark.parametrize(
    ("returns", "names"), [("before", NUMBERED), ("after", HOST_NAMES), ("last", NUMBERED), ("last", HOST_NAMES)]
)
def test_replaced_founders_found_no_second_cluster(follow, returns, names):
    async def procedure(hosts):
        founders = await hosts.found(names[:3])
        for old, new in zip(founders, names[3:6], strict=True):
            await hosts.wipe(old)
            del hosts.config["members"][old]
            leader = await hosts.settle()
            await hosts.start(*[old] * (returns == "before"))
            assert await hosts.run("members", leader, "replace", old, new, await hosts.prepare(new)) == 0
            await hosts.start(*[old] * (returns == "after"))
            await hosts.settle()
        if returns == "last":  # No founder lists a current member, and the last member lists no founder.
            await hosts.stop(*names[3:6])
            await hosts.start(names[5], *founders)
        await wait_for(lambda: all(is_removed(hosts.nodes[name]) for name in founders))
        await hosts.stop(*hosts.nodes)
        await hosts.start(*founders)
        for node in hosts.nodes.values():
            assert is_removed(node)
            assert _check_health(node)[0] == HTTPStatus.SERVICE_UNAVAILABLE
            with pytest.raises(ForeignStateError, match="was removed"):
                check_state(node.settings, hosts.processes["node"])

    follow(procedure, "production_members")


def test_founder_remembers_that_it_has_lost_its_state(follow):
    async def procedure(hosts):
        *others, lost = await hosts.found()
        await hosts.wipe(lost)
        await hosts.start(lost)
        await wait_for(lambda: hosts.nodes[lost].replica.failure)
        await hosts.stop(lost, *others)
        await hosts.start(lost)
        assert hosts.nodes[lost].replica.failure is not None

    follow(procedure, "production_members")


def test_founder_that_reaches_itself_is_not_removed(follow):
    async def procedure(hosts):
        hosts.config["founders"] = names = HOST_NAMES[:2]
        own, _ = map(hosts.assign_address, names)
        hosts.configure(names[0], listen=own, members={names[0]: hosts.create_address(), names[1]: own})
        await hosts.start(names[0])
        await wait_for(lambda: hosts.nodes[names[0]].transport.stats.refused_by_peer[Reason.STRANGER])
        await hosts.stop(names[0])
        hosts.configure(*names)
        await hosts.start(*names)
        await hosts.settle()

    follow(procedure, "production_members")


def test_node_that_was_down_during_its_removal_learns_of_it_and_can_be_added(follow):
    async def procedure(hosts):
        leader, other, _ = await hosts.found()
        address = await hosts.prepare("node4")
        assert await hosts.run("members", leader, "add", "node4", address) == 0
        await hosts.stop("node4")
        assert await hosts.run("members", leader, "remove", "node4") == 0
        await hosts.start("node4")
        await wait_for(lambda: is_removed(hosts.nodes["node4"]))
        assert await hosts.run("members", other, "add", "node4", address) == 0
        await hosts.settle()
        assert await hosts.run("move-leader", other, "node4") == 0

    follow(procedure, "production_members")


def test_removed_member_returns_repeatedly(follow):
    async def procedure(hosts):
        name, other, _ = await hosts.found(HOST_NAMES[:3])
        for restarts in (False, True):
            assert await hosts.run("members", other, "remove", name) == 0
            await wait_for(lambda: is_removed(hosts.nodes[name]))
            if restarts:
                await hosts.stop(name)
                await hosts.start(name)
            assert await hosts.run("members", other, "add", name, hosts.config["members"][name]) == 0
            await hosts.settle()
            assert await hosts.run("move-leader", other, name) == 0
        await hosts.restart_in_turn()
        assert [node.replica.failure for node in hosts.nodes.values()] == [None] * 3

    follow(procedure, "production_members")


@pytest.mark.parametrize("file", ["empty", "older"])
def test_removed_member_returns_only_with_its_own_file(follow, file):
    async def procedure(hosts):
        first, leader, name = await hosts.found()
        path, address = hosts.directory / f"{name}.state", hosts.config["members"][name]
        older = path.read_bytes()
        assert await hosts.run("move-leader", first, leader) == 0
        await hosts.settle()
        assert await hosts.run("members", leader, "remove", name) == 0
        await hosts.stop(name)
        own = path.read_bytes()
        await hosts.wipe(name)
        if file == "older":
            path.write_bytes(older)
        await hosts.start(name)
        assert await hosts.run("members", leader, "add", name, address) == 2
        await wait_for(lambda: hosts.nodes[name].replica.failure)
        assert len(hosts.nodes[leader].list_members()) == 2
        await hosts.wipe(name)
        path.write_bytes(own)
        await hosts.start(name)
        assert await hosts.run("members", leader, "add", name, address) == 0

    follow(procedure, "production_members")


def test_member_that_missed_a_return_does_not_undo_it(follow):
    async def procedure(hosts):
        leader, _, absent, name = await hosts.found(NUMBERED[:4])
        assert await hosts.run("members", leader, "remove", name) == 0
        await hosts.stop(absent)
        assert await hosts.run("members", leader, "add", name, hosts.config["members"][name]) == 0
        others = hosts.nodes.keys() - {name}
        await hosts.stop(*others)
        refusals = hosts.nodes[name].transport.stats.refused_by_peer
        before = refusals[Reason.STRANGER]
        await hosts.start(absent)
        await wait_for(lambda: refusals[Reason.STRANGER] > before)
        await hosts.start(*others)
        await hosts.settle()
        assert not is_removed(hosts.nodes[name])

    follow(procedure, "production_members")


def test_replace_finishes_after_a_separate_add(follow):
    async def procedure(hosts):
        leader, _, old = await hosts.found()
        address = await hosts.prepare("node4")
        assert await hosts.run("members", leader, "add", "node4", address) == 0
        assert await hosts.run("members", leader, "replace", old, "node4", address) == 0
        assert old not in map(str, hosts.nodes[leader].list_members())

    follow(procedure, "production_members")


def test_latest_generation_wins_in_any_order():
    removal = Departures(removed=frozenset({2}))
    back, gone = (Departures(generations=frozenset({(2, generation)})) for generation in (1, 2))
    assert removal.merge(back).removed == back.merge(removal).removed == set()
    assert back.merge(gone).removed == gone.merge(back).removed == {2}
