"""A cluster whose work fails on every node does not hold one election after another."""

import asyncio
import contextlib
import time

import pytest

from oneleader import AsyncElection, Election
from oneleader.runtime.hosting.supervision.work_backoff import SHORTEST_PAUSE_SECONDS
from tests.runtime.replica.lease.cluster_support import Cluster
from tests.support.idle_clock import run_on_idle_clock
from tests.support.waiting import eventually_async

pytestmark = pytest.mark.slow

FAST = {"election": "40 ms .. 60 ms", "heartbeat": "10 ms"}


def assert_pauses_grow(times):
    """Check that the second and the third failure were each followed by at least half of their pause."""
    assert times[2] - times[1] >= SHORTEST_PAUSE_SECONDS / 2
    assert times[3] - times[2] >= SHORTEST_PAUSE_SECONDS


async def fail_inside_the_loop(election, times):
    async for term in election.leadership():
        with contextlib.suppress(OSError):
            async with term:
                times.append(time.monotonic())
                raise OSError("the database is down")


async def fail_out_of_the_loop(election, times):
    while True:
        with contextlib.suppress(OSError):
            async for term in election.leadership():
                async with term:
                    times.append(time.monotonic())
                    raise OSError("the database is down")


@pytest.mark.parametrize("work", [fail_inside_the_loop, fail_out_of_the_loop])
def test_every_node_pauses_longer_after_each_failure(work, tmp_path):
    cluster = Cluster(tmp_path, timers=FAST)
    times = {name: [] for name in cluster.names}

    async def main():
        async with contextlib.AsyncExitStack() as stack:
            for name in cluster.names:
                election = await stack.enter_async_context(AsyncElection(cluster.config, node=name))
                stack.callback(asyncio.create_task(work(election, times[name])).cancel)
            await eventually_async(lambda: all(len(failures) >= 4 for failures in times.values()))

    run_on_idle_clock(main())
    for failures in times.values():
        assert_pauses_grow(failures)


def test_thread_pauses_and_leads_again_although_it_polls_with_a_timeout(tmp_path):
    times = []
    with Election(Cluster(tmp_path, 1, timers=FAST).config) as election:
        while len(times) < 4:
            with contextlib.suppress(OSError), election.leadership(timeout=0.2):  # `TimeoutError` is one too.
                times.append(time.monotonic())
                raise OSError("the database is down")
    assert_pauses_grow(times)
