"""`lead` and the watchdog of an election, on the test cluster."""

import asyncio
import contextlib
import math
import threading
from functools import partial

import pytest

from oneleader import AsyncElection, Election
from oneleader.runtime.hosting.supervision import work_backoff
from oneleader.testing import AsyncCluster, Cluster

pytestmark = pytest.mark.slow


def run_services(work, scenario, size=3):
    """Run `work(election, token)` on each node, and call `scenario` with the cluster and each node's exit stack."""

    async def run():
        async with AsyncCluster(size, timeout=120) as cluster, contextlib.AsyncExitStack() as stack:
            stacks = {}
            for name in cluster.names:
                election = AsyncElection(cluster.config(name))
                stacks[name] = await stack.enter_async_context(contextlib.AsyncExitStack())
                await stacks[name].enter_async_context(election.lead(partial(work, election)))
            await scenario(cluster, stacks)
        assert asyncio.all_tasks() == {asyncio.current_task()}

    asyncio.run(run())


@pytest.mark.parametrize("error", [OSError("the database is down"), asyncio.CancelledError(), None])
def test_work_runs_again_after_it_has_ended_on_every_node(error, caplog):
    tokens = []

    async def work(election, token):
        tokens.append(token)
        if len(tokens) > 2:
            await asyncio.Event().wait()
        if error is not None:
            raise error

    run_services(work, lambda cluster, _: cluster.wait_until(lambda: len(tokens) > 2), size=2)
    assert tokens == sorted(set(tokens))
    assert ("ended with an exception" in caplog.text) == (error is not None)


def test_shutdown_ends_the_work_while_the_node_still_leads():
    events = []

    async def work(election, token):
        events.append("started")
        try:
            await asyncio.Event().wait()
        finally:
            await asyncio.sleep(0.02)
            events.append(election.token() == token)

    async def scenario(cluster, stacks):
        await cluster.wait_until(lambda: events)
        await stacks[await cluster.wait_for_leader()].aclose()
        await cluster.wait_until(lambda: len(events) == 3)
        assert events == ["started", True, "started"]

    run_services(work, scenario)


def test_threads_lead_after_a_failure_and_end_before_the_hand_over():
    tokens, ends = [], []

    def work(election, leading):
        tokens.append(leading.token)
        if len(tokens) == 1:
            raise OSError("the database is down")
        while leading.wait(60):
            pass
        ends.append(election.token() == leading.token)

    with Cluster(1) as cluster:
        election = Election(cluster.config("node1"))
        with election.lead(partial(work, election)):
            cluster.wait_until(lambda: len(tokens) == 2)
    assert tokens[0] < tokens[1] and ends == [True]
    assert "oneleader work" not in [thread.name for thread in threading.enumerate()]


def test_work_of_the_wrong_kind_is_refused():
    with Cluster(1) as cluster:
        with pytest.raises(TypeError, match="AsyncElection"):
            Election(cluster.config("node1")).lead(asyncio.sleep)
        with pytest.raises(TypeError, match="use `Election`"):
            AsyncElection(cluster.config("node1")).lead(print)
        with pytest.raises(ValueError, match="positive"):
            AsyncElection(cluster.config("node1")).report_progress(within=0)


def test_leader_stays_while_it_reports_and_yields_when_it_stops():
    elections = []

    async def work(election, token):
        elections.append(election)
        await asyncio.Event().wait()

    async def scenario(cluster, _):
        await cluster.wait_until(lambda: elections)
        await cluster.advance(3)  # The watchdog is off.
        for _ in range(4):
            elections[0].report_progress(within=1)
            await cluster.advance(0.5)
        assert len(elections) == 1
        await cluster.wait_until(lambda: len(elections) == 2)
        assert elections[1] is not elections[0]
        assert elections[0].node.status().failure is None  # Its work has ended.

    run_services(work, scenario)


def test_stalled_node_without_a_block_leads_only_if_no_peer_is_healthy():
    async def run():
        async with AsyncCluster(2, timeout=120) as cluster, contextlib.AsyncExitStack() as stack:
            one, two = [await stack.enter_async_context(AsyncElection(cluster.config(name))) for name in cluster.names]
            await cluster.elect("node1")
            one.report_progress(within=1)
            await cluster.wait_until(two.token)
            await cluster.advance(7)
            assert "no progress" in one.node.status().failure
            one.report_progress(within=3600)
            await cluster.wait_until(lambda: one.node.status().failure is None)
            for election in (one, two):
                election.report_progress(within=1)
            await cluster.wait_until(lambda: one.node.progress.stall and two.node.progress.stall)
            await cluster.wait_until(lambda: one.token() or two.token())

    asyncio.run(run())


async def leak_cancellation():
    """Leave the task marked as being cancelled."""
    asyncio.current_task().cancel()
    with contextlib.suppress(asyncio.CancelledError):
        await asyncio.sleep(0)


def test_service_survives_a_loss_after_its_work_has_leaked_a_cancellation():
    elections = []

    async def work(election, token):
        await leak_cancellation()
        elections.append(election)
        await asyncio.Event().wait()

    async def scenario(cluster, _):
        await cluster.wait_until(lambda: elections)
        elections[0].node.resign()
        await cluster.wait_until(lambda: len(elections) == 2)

    run_services(work, scenario, size=1)


def test_block_ends_quietly_in_a_task_that_has_leaked_a_cancellation():
    async def work(election):
        await leak_cancellation()
        async for term in election.leadership():
            async with term:
                election.node.resign()
                await asyncio.Event().wait()
            break

    async def run():
        async with AsyncCluster(1, timeout=120) as cluster, AsyncElection(cluster.config("node1")) as election:
            task = asyncio.create_task(work(election))
            await cluster.wait_until(task.done)
            assert not task.cancelled() and task.exception() is None

    asyncio.run(run())


def test_node_stays_out_of_leadership_once_its_thread_has_exited():
    def work(leading):
        raise SystemExit(3)

    with Cluster(1) as cluster:
        election = Election(cluster.config("node1"))
        with election.lead(work) as service:
            cluster.wait_until(lambda: service._error)
            with pytest.raises(SystemExit):
                service.wait()
            cluster.advance(5)
            assert election.token() is None


def test_function_that_returns_a_coroutine_stops_the_service():
    with Cluster(1) as cluster, Election(cluster.config("node1")).lead(lambda _: asyncio.sleep(0)) as service:
        cluster.wait_until(lambda: service._error is not None)
        with pytest.raises(TypeError, match="partial"):
            service.wait()


@pytest.fixture
def pauses(monkeypatch):
    """Record the number of earlier pauses at each pause, and let every return count as immediate."""
    attempts = []
    monkeypatch.setattr("oneleader.runtime.node.term.IMMEDIATE_RETURN_SECONDS", math.inf)
    monkeypatch.setattr(work_backoff, "delay", lambda attempt, *_: attempts.append(attempt) or 0.01)
    return attempts


def test_task_that_returns_at_once_pauses_ever_longer_and_is_logged_once(pauses, caplog):
    async def work(election, token):
        pass

    run_services(work, lambda cluster, _: cluster.wait_until(lambda: len(pauses) >= 3), size=1)
    assert pauses[:3] == [0, 1, 2]
    assert caplog.text.count("returned at once") == 1


def test_thread_that_returns_at_once_pauses_ever_longer_and_is_logged_once(pauses, caplog):
    with Cluster(1) as cluster, Election(cluster.config("node1")).lead(lambda _: None):
        cluster.wait_until(lambda: len(pauses) >= 3)
    assert pauses[:3] == [0, 1, 2]
    assert caplog.text.count("returned at once") == 1
