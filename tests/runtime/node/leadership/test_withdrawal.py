"""A node whose application cannot work says so, and lets another node lead."""

import asyncio
import logging
import time

import pytest

from oneleader import Election
from oneleader.generated.production.node import PROCESS
from oneleader.runtime.node.leadership.withdrawal import Cause, Withdrawal
from oneleader.runtime.node.observability.stall_warning import StallWarning
from oneleader.runtime.protocol.process import Name
from tests.runtime.replica.lease.cluster_support import Cluster, open_cluster
from tests.runtime.replica_support import ONE, Scene
from tests.support.waiting import eventually, eventually_async

pytestmark = pytest.mark.slow


def list_logged_exceptions(caplog):
    return [type(record.exc_info[1]) for record in caplog.records if record.exc_info]


async def fail_in_block(election):
    async for term in election.leadership():
        async with term:
            raise OSError("the database is down")


async def fail_between_blocks(election):
    async for _ in election.leadership():
        raise OSError("the database is down")


@pytest.mark.parametrize("work", [fail_in_block, fail_between_blocks])
def test_node_whose_loop_has_failed_still_votes_but_does_not_lead(work, tmp_path, caplog):
    async def main():
        async with open_cluster(tmp_path) as cluster:
            cluster.found()
            patient = {"election": "60 s .. 70 s", "heartbeat": "30 ms"}
            election, _ = await asyncio.gather(
                cluster.start("node1", works=False), cluster.start("node2", works=False, timers=patient)
            )
            cluster.nodes["node2"].replica.state = type(election.node.replica.state)(content=False)
            task = asyncio.create_task(work(election))
            await eventually_async(lambda: election.node.status().failure)
            assert task.done()
            assert "the database is down" in election.node.status().failure
            await cluster.stop("node2")
            await cluster.start("node3")
            assert (await cluster.wait_for_leader())[0] == "node3"

    asyncio.run(main())
    assert list_logged_exceptions(caplog) == [OSError]


@pytest.mark.parametrize("is_stray", [True, False])
def test_cancellation_counts_as_an_exception_unless_it_was_meant_for_the_loop(is_stray, tmp_path, caplog):
    async def work(election, entered, reply):
        async for term in election.leadership():
            async with term:
                entered.set()
                await reply

    async def main():
        async with open_cluster(tmp_path, 1, timers={"election": "1 s .. 1.1 s", "heartbeat": "30 ms"}) as cluster:
            election = await cluster.start("node1", works=False)
            entered, reply = asyncio.Event(), asyncio.Future()
            task = asyncio.create_task(work(election, entered, reply))
            await entered.wait()
            (reply if is_stray else task).cancel()
            await asyncio.wait((task,))
            assert (election.node.status().failure is not None) == is_stray

    asyncio.run(main())
    assert list_logged_exceptions(caplog) == [asyncio.CancelledError] * is_stray


def test_node_leads_again_when_the_application_asks(tmp_path):
    async def main():
        async with open_cluster(tmp_path, 1) as cluster:
            election = await cluster.start("node1", works=False)
            for _ in range(2):
                with pytest.raises(OSError, match="database"):
                    await fail_in_block(election)
                assert election.token() is None
            await anext(election.leadership())
            return election.node.status()

    status = asyncio.run(main())
    assert (status.failure, status.token >= 3) == (None, True)


def test_exception_in_a_thread_withdraws_the_node(tmp_path, caplog):
    with Election(Cluster(tmp_path, 1).config, node="node1") as election:
        with pytest.raises(KeyError), election.leadership():
            raise KeyError("orders")
        assert "orders" in eventually(lambda: election.call(lambda node: node.status().failure))
        with election.leadership() as leading:
            leading.keep()
            assert election.call(lambda node: node.status().failure) is None
    assert list_logged_exceptions(caplog) == [KeyError]


def test_blocked_event_loop_is_reported(tmp_path, caplog):
    async def main():
        async with open_cluster(tmp_path, 1) as cluster:
            await cluster.start_all()
            for count in (1, 2):
                await cluster.wait_for_leader()
                time.sleep(0.5)
                await eventually_async(lambda count=count: cluster.nodes["node1"].stalls.count >= count)

    asyncio.run(main())
    warnings = [record.message for record in caplog.records if record.levelno == logging.WARNING]
    assert sum("use `Election` for work that blocks" in message for message in warnings) >= 1


def test_stall_is_reported_again_only_if_it_is_much_longer(caplog):
    stalls = StallWarning(Name("node", 0), PROCESS)
    for seconds in (0.1, 0.2, 0.3, 3.0, 3.0):
        stalls.record_delay(seconds)
    assert (stalls.count, len(caplog.records)) == (4, 2)


def test_reason_names_the_peers_that_are_known_last():
    async def main():
        withdrawal = Withdrawal(ONE, Scene().replica, None, lambda: None)
        withdrawal.begin(Cause.DISPUTE, "it needs node2")
        withdrawal.begin(Cause.DISPUTE, "it needs node2, node3")
        assert withdrawal.reason.endswith("node2, node3")

    asyncio.run(main())
