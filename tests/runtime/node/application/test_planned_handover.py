"""What a register's work can rely on when the leadership moves, on the test cluster."""

import asyncio
import contextlib
import threading

import pytest

from oneleader.runtime.node.leadership.leader_move import MoveFailedError
from oneleader.runtime.protocol.register.errors import NotLeaderError
from tests.runtime.node.application.register_support import run_with_leader
from tests.runtime.node.application.test_register_calls import open_threaded_cluster

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("register_packages")]


def move_leader(election, name):
    return election.node.drive(lambda: election.node.mover.move(name))


@contextlib.asynccontextmanager
async def run_work(cluster, election, finish):
    """Run blocks that end with `finish`, and yield their tokens."""
    tokens = []

    async def work():
        async for term in election.leadership():
            async with term as token:
                tokens.append(token)
                try:
                    await asyncio.Event().wait()
                finally:
                    await finish(token)

    task = asyncio.create_task(work())
    await cluster.wait_until(lambda: tokens)
    yield tokens
    assert not task.cancelling()
    task.cancel()
    await asyncio.gather(task, return_exceptions=True)


@pytest.mark.parametrize("is_closed", [False, True])
def test_block_writes_a_last_checkpoint(is_closed):
    async def scenario(cluster, one, two, three):
        async with run_work(cluster, one, lambda token: one.write(token, 7)) as tokens:
            await (one.__aexit__() if is_closed else move_leader(two, "node2"))
            assert (await two.read(await cluster.elect("node2"))).value == 7
            assert len(tokens) == 1

    run_with_leader(scenario)


def test_thread_writes_a_last_checkpoint():
    with open_threaded_cluster() as (cluster, one, two, _):
        closing = threading.Thread(target=one.close)
        with one.leadership() as leading:
            closing.start()
            while leading.wait(1):
                pass
            one.write(leading.token, 7)
        closing.join()
        assert two.read(cluster.elect("node2")).value == 7


def test_block_that_outlasts_the_limit_is_cancelled_again():
    async def scenario(cluster, one, two, three):
        async with run_work(cluster, one, lambda _: asyncio.Event().wait()):
            await move_leader(two, "node2")
            await cluster.wait_until(lambda: not len(one.node.blocks))
        assert two.node.mover.pause_seconds == 0.2

    run_with_leader(scenario, settings={"handover": "200 ms"})


@pytest.mark.parametrize(("is_ready", "starts"), [(False, 1), (True, 2)])
def test_failed_move_stops_the_work_at_most_once(is_ready, starts, monkeypatch):
    async def scenario(cluster, one, two, three):
        monkeypatch.setattr(one.node.handover, "may_transfer", lambda _: is_ready)
        monkeypatch.setattr(one.node.handover, "transfer", lambda _: asyncio.sleep(0.5, result=False))
        async with run_work(cluster, one, lambda _: asyncio.sleep(0)) as tokens:
            with pytest.raises(MoveFailedError):
                await move_leader(two, "node2")
            await cluster.wait_until(lambda: len(one.node.blocks))
            assert tokens == [one.token()] * starts

    run_with_leader(scenario)


def test_transfer_is_allowed_only_to_a_peer_that_answers():
    async def scenario(cluster, one, two, three):
        await cluster.isolate("node3")
        await cluster.advance(1.5)
        await cluster.wait_until(lambda: one.node.handover.may_transfer(two.settings.me))
        assert not one.node.handover.may_transfer(three.settings.me)

    run_with_leader(scenario)


def test_read_without_exclusivity_needs_a_quorum():
    async def scenario(cluster, one, two, three):
        await one.write(token := one.token(), 7)
        assert (await one.read(token)).value == 7
        await cluster.isolate("node1")
        assert one.token() == token
        with pytest.raises(NotLeaderError):
            await one.read(token)

    run_with_leader(scenario, settings={"exclusive": False})


def test_advice_after_two_lost_disks_shows_the_last_entry():
    async def scenario(cluster, one, two, three):
        await one.write(one.token(), 4711)
        for name in ("node2", "node3"):
            await cluster.lose_disk(name)
        for name in ("node2", "node3"):
            await cluster.restart(name)
        await cluster.advance(5)
        reason = two.node.status().rejoining.reason
        assert "stored_version=1 stored_value=4711" in reason and "--version 0" in reason

    run_with_leader(scenario)
