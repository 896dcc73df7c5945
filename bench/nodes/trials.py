"""Run single trials of `bench.nodes.failover` on a running cluster.

The leader is killed, paused, terminated or cut off from all followers, or its connections are broken repeatedly.
"""

import asyncio
import contextlib
import signal
import time
from collections.abc import AsyncIterator, Sequence
from dataclasses import dataclass
from random import Random

from bench.nodes.members import NoLeaderError, RunningCluster
from tests.chaos.proxy import Link

KILL, STOP, END, CUT_OFF = "SIGKILL", "SIGSTOP", "SIGTERM", "cut off"
FLAP, ALONE = "connections break", "left alone"
SIGNALS = {KILL: signal.SIGKILL, STOP: signal.SIGSTOP, END: signal.SIGTERM}
POLL_SECONDS = 0.005
"""The interval at which each survivor is polled. It bounds the error of a measurement."""
EXTRA_PAUSE_SECONDS = 0.5
"""How long a paused leader stays paused after another node has taken over."""
LIMIT_SECONDS = 20.0
FLAP_SECONDS = 0.2
"""The interval at which the connections are broken."""


@dataclass(frozen=True)
class Trial:
    """The result of one trial. Times are in milliseconds."""

    system: str
    nodes: int
    how: str
    after: float | None
    """The time until a survivor reported a survivor as leader, or until a cut-off leader stopped reporting itself.

    None if that did not happen within the limit.
    """
    terms: int
    """The total increase of the term."""
    lag: float
    """The worst overshoot of a 2 ms sleep, which shows how busy the machine or the polling process was."""
    stale: int = 0
    """How often the old leader reported itself as leader after SIGCONT."""
    stale_for: float = 0.0
    """The time from SIGCONT to the last such report."""
    led: float = 1.0
    """With flapping links, the fraction of polls in which some node reported itself as leader."""


@dataclass
class Lag:
    worst: float = 0.0


@contextlib.asynccontextmanager
async def track_lag() -> AsyncIterator[Lag]:
    """Track the worst scheduling lag of this process while the block runs."""
    lag = Lag()

    async def watch() -> None:
        while True:
            before = time.monotonic()
            await asyncio.sleep(0.002)
            lag.worst = max(lag.worst, (time.monotonic() - before - 0.002) * 1000)

    task = asyncio.create_task(watch())
    try:
        yield lag
    finally:
        task.cancel()


def _milliseconds_since(start_time: float) -> float:
    return (time.monotonic() - start_time) * 1000


async def run_trial(cluster: RunningCluster, how: str, random: Random) -> Trial:
    """Run one trial. The cluster is healthy before and after it, or NoLeaderError is raised."""
    old, term = await wait_for_leader(cluster, random)
    others = [member for member in cluster.everyone if member != old]
    stale, stale_for = 0, 0.0
    async with track_lag() as lag:
        start_time = time.monotonic()
        if how == CUT_OFF:
            after = await _time_step_down(cluster, old, others, start_time)
        else:
            cluster.signal(old, SIGNALS[how])
            after = await _time_new_leader(cluster, others, start_time)
    if how == STOP:
        await asyncio.sleep(EXTRA_PAUSE_SECONDS)
        stale, stale_for = await _resume_old_leader(cluster, old)
    elif how != CUT_OFF:
        cluster.restart(old)
    _, newer = await cluster.wait_for_agreement()
    return Trial(cluster.system.label, cluster.system.size, how, after, newer - term, lag.worst, stale, stale_for)


async def wait_for_leader(cluster: RunningCluster, random: Random) -> tuple[int, int]:
    """Return the leader and its term at a random time between two heartbeats. Raises NoLeaderError if unstable."""
    for _ in range(10):
        leader, term = await cluster.wait_for_agreement()
        await asyncio.sleep(random.uniform(0.1, 0.6))
        view = await cluster.view(leader)
        if view is not None and (view.leader, view.term) == (view.me, term):
            return leader, term
    raise NoLeaderError(f"{cluster.system.label}: no stable leader, even without faults")


async def _time_new_leader(cluster: RunningCluster, others: Sequence[int], start_time: float) -> float | None:
    """Return the milliseconds until one of `others` reports one of them as leader, or None on timeout."""
    names = {cluster.names[member] for member in others}

    async def ask(member: int) -> float:
        while True:
            asked = time.monotonic()
            view = await cluster.view(member)
            if view is not None and view.leader in names:
                return _milliseconds_since(start_time)
            await asyncio.sleep(max(0.0, asked + POLL_SECONDS - time.monotonic()))

    asking = [asyncio.create_task(ask(member)) for member in others]
    done, _ = await asyncio.wait(asking, timeout=LIMIT_SECONDS, return_when=asyncio.FIRST_COMPLETED)
    for task in asking:
        task.cancel()
    await asyncio.gather(*asking, return_exceptions=True)
    return min((task.result() for task in done), default=None)


async def _time_step_down(
    cluster: RunningCluster, leader: int, others: Sequence[int], start_time: float
) -> float | None:
    """Pause all followers, leaving their connections open, and return the milliseconds until the leader steps down."""
    for member in others:
        cluster.signal(member, signal.SIGSTOP)
    after = None
    while after is None and time.monotonic() < start_time + LIMIT_SECONDS:
        view = await cluster.view(leader)
        if view is not None and view.leader != view.me:
            after = _milliseconds_since(start_time)
        else:
            await asyncio.sleep(POLL_SECONDS)
    for member in others:
        cluster.signal(member, signal.SIGCONT)
    return after


async def _resume_old_leader(cluster: RunningCluster, old: int) -> tuple[int, float]:
    """Resume the old leader with a status request already waiting, and poll until it follows another node.

    Return how often it reported itself as leader, and the milliseconds until it last did.
    """
    cluster.disconnect(old)
    waiting = asyncio.create_task(cluster.view(old, LIMIT_SECONDS))
    await asyncio.sleep(0.05)
    start_time = time.monotonic()
    cluster.signal(old, signal.SIGCONT)
    stale, stale_for = 0, 0.0
    while time.monotonic() < start_time + LIMIT_SECONDS:
        view = await waiting
        if view is not None and view.leader == view.me:
            stale, stale_for = stale + 1, _milliseconds_since(start_time)
        elif view is not None and view.settled:
            break
        await asyncio.sleep(0.001)
        waiting = asyncio.create_task(cluster.view(old))
    return stale, stale_for


# A link that flaps ---------------------------------------------------------------------------------------------------


@contextlib.asynccontextmanager
async def start_proxies(size: int, ports: Sequence[int]) -> AsyncIterator[dict[tuple[int, int], Link]]:
    """Run a proxy for each ordered pair of members. The key (a, b) is the link through which a reaches b."""
    proxies = {
        (sender, receiver): Link(ports[2 * receiver])
        for sender in range(size)
        for receiver in range(size)
        if sender != receiver
    }
    try:
        for link in proxies.values():
            await link.up()
        yield proxies
    finally:
        for link in proxies.values():
            link.close()


async def flap_links(cluster: RunningCluster, between: dict[tuple[int, int], Link], how: str, seconds: float) -> Trial:
    """Repeatedly break all of the leader's connections in both directions, or only observe if `how` is ALONE.

    Raises NoLeaderError if the cluster does not agree on a leader.
    """
    leader, term = await cluster.wait_for_agreement(settle=1.0)
    polls = led = 0
    async with track_lag() as lag:
        end, following = time.monotonic() + seconds, time.monotonic() + FLAP_SECONDS
        while time.monotonic() < end:
            if how == FLAP and time.monotonic() >= following:
                following += FLAP_SECONDS
                for pair, link in between.items():
                    if leader in pair:
                        link.drop()
            views = await asyncio.gather(*map(cluster.view, cluster.everyone))
            leaders = [member for member, view in enumerate(views) if view is not None and view.leader == view.me]
            polls, led = polls + 1, led + bool(leaders)
            if leaders and leader not in leaders:
                leader = leaders[0]
            await asyncio.sleep(4 * POLL_SECONDS)
    _, newer = await cluster.wait_for_agreement()
    return Trial(cluster.system.label, cluster.system.size, how, None, newer - term, lag.worst, led=led / polls)
