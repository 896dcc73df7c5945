"""Nodes of a register that have lost their disks, on the test cluster."""

import asyncio
import importlib

import msgspec
import pytest

from oneleader.runtime.hosting.services.members import handle_request
from oneleader.runtime.protocol.register.layout import restores_itself
from tests.runtime.node.application.register_support import ENTRY, read, run_with_leader

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("register_packages")]

CURSOR, ROUNDED = 1798765432123456789, 1798765432123456800


async def confirm(cluster, election, *entry, **request):
    """Return the exit status of `confirm-restored`."""
    statuses, values = [], dict(zip((*ENTRY, "stored_owner"), entry, strict=False))
    line = msgspec.json.encode({"restored": values, **request})
    command = asyncio.create_task(handle_request(election.node, line, lambda _, status: statuses.append(status)))
    await cluster.wait_until(command.done)
    return statuses[-1]


def read_stored(election):
    return tuple(election.node.status().state[name] for name in ENTRY)


async def commit(cluster, leader, *values):
    version = read(leader)[0]
    assert await leader.inputs.write(version, *values)
    await cluster.wait_until(lambda: read(leader)[0] > version)
    await cluster.advance(0.1)
    return read_stored(leader)


async def replace_disks(cluster, *names):
    for name in names:
        await cluster.lose_disk(name)
    for name in names:
        await cluster.restart(name)


async def wait_until_rejoined(cluster, *elections):
    await cluster.wait_until(lambda: all(each.node.rejoiner.completed for each in elections))


def act_as_older_release(election):
    election.node.rejoiner.restoration.codec = None


def test_only_the_built_in_register_restores_itself():
    processes = [importlib.import_module(name).node.PROCESS for name in ("register_elector", "pair_elector")]
    assert list(map(restores_itself, processes)) == [True, False]


def test_node_takes_a_commit_that_only_the_leader_still_has():
    async def scenario(cluster, one, two, three):
        await cluster.isolate("node3")
        await commit(cluster, one, CURSOR)
        await replace_disks(cluster, "node2")
        await cluster.advance(2)
        assert two.node.status().rejoining.waiting_for == ("node3",) and two.snapshot().unrestored == ENTRY
        await cluster.heal()
        await wait_until_rejoined(cluster, two)
        assert read_stored(two)[1:] == (1, CURSOR)
        await cluster.crash("node1")
        await cluster.wait_until(lambda: read(two) == read(three) == (1, CURSOR))

    run_with_leader(scenario)


@pytest.mark.parametrize("bootstrap", ["disposable", "command"])
@pytest.mark.parametrize("is_confirmed", [False, True], ids=["unaided", "confirmed"])
def test_script_that_polls_every_second_sees_the_lost_entry(is_confirmed, bootstrap):
    async def scenario(cluster, one, two, three):
        entry = await commit(cluster, one, CURSOR)
        await replace_disks(cluster, "node2")
        await cluster.wait_until(lambda: two.snapshot().unrestored)
        await cluster.advance(1.5)
        assert two.snapshot().unrestored == two.node.status().unrestored == ENTRY
        assert two.snapshot().unavailable is not None
        if is_confirmed:
            assert await confirm(cluster, two, *entry) == 0
        await cluster.wait_until(lambda: two.snapshot().unavailable is None)
        assert read_stored(two) == entry and two.snapshot().unrestored == ()
        assert await confirm(cluster, two, *entry) == 0

    run_with_leader(scenario, settings={"bootstrap": bootstrap})


def test_two_of_five_nodes_restore_themselves_at_once():
    async def scenario(cluster, one, two, *others):
        await commit(cluster, one, CURSOR)
        await replace_disks(cluster, "node1", "node2")
        await wait_until_rejoined(cluster, one, two)
        assert read_stored(one)[1:] == read_stored(two)[1:] == (1, CURSOR)

    run_with_leader(scenario, size=5)


def test_late_confirmation_succeeds_only_with_the_right_values(monkeypatch):
    monkeypatch.setattr("oneleader.runtime.hosting.services.restoring.CATCH_UP_SECONDS", 0.0)

    async def scenario(cluster, one, two, three):
        term, version, _ = entry = await commit(cluster, one, CURSOR)
        assert await confirm(cluster, two, *entry) == 2
        await replace_disks(cluster, "node2")
        await wait_until_rejoined(cluster, two)
        assert (
            await confirm(cluster, two, term, version, ROUNDED)
            == await confirm(cluster, two, term, CURSOR, version)
            == 2
        )
        assert await confirm(cluster, two, *entry) == 0 and read_stored(two) == entry

    run_with_leader(scenario)


def test_answer_of_an_older_release_counts_only_with_a_typed_entry():
    async def scenario(cluster, one, two, three):
        term, version, _ = entry = await commit(cluster, one, CURSOR)
        act_as_older_release(one)
        await replace_disks(cluster, "node2")
        await cluster.wait_until(lambda: two.snapshot().unrestored == ENTRY)
        await cluster.advance(2)
        assert two.node.status().rejoining.waiting_for == ("node1",)
        assert (
            await confirm(cluster, two, term, version, ROUNDED)
            == await confirm(cluster, two, term + 20, version, CURSOR)
            == 2
        )
        assert await confirm(cluster, two, *entry) == 0 and read_stored(two) == entry

    run_with_leader(scenario)


def test_edit_waits_and_refuses_values_that_contradict_its_peers():
    async def scenario(cluster, one, two, three):
        term, version, _ = entry = await commit(cluster, one, CURSOR, 4)
        await replace_disks(cluster, "node2")
        for wrong in (
            (term, version, ROUNDED, 4),
            (term, version, CURSOR, 5),
            (term, CURSOR, version, 4),
            (0, CURSOR, 1, 4),
        ):
            await cluster.advance(1)
            assert two.snapshot().unrestored == (*ENTRY, "stored_owner")
            assert await confirm(cluster, two, *wrong) == 2 and read_stored(two) == (0, 0, 0)
        assert await confirm(cluster, two, *entry, 4, from_peers=True) == 2
        assert await confirm(cluster, two, *entry, 4) == 0 and read_stored(two) == entry

    run_with_leader(scenario, "pair_elector")


@pytest.mark.parametrize("is_typed", [False, True], ids=["from the peers", "overwritten since"])
def test_edit_takes_the_newest_entry(is_typed):
    async def scenario(cluster, one, two, three):
        older = await commit(cluster, one, 5, 3)
        newest = await commit(cluster, one, CURSOR, 4)
        await replace_disks(cluster, "node2")
        await cluster.wait_until(lambda: two.snapshot().unrestored)
        await cluster.crash("node1")  # No leader can supply the entry afterwards.
        await cluster.restart("node1")
        assert await (confirm(cluster, two, *older, 3) if is_typed else confirm(cluster, two, from_peers=True)) == 0
        assert read_stored(two)[1:] == newest[1:] and two.node.status().state["stored_owner"] == 4

    run_with_leader(scenario, "pair_elector")
