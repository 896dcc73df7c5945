"""An election while a disk fails, and a restart after it.

A node stores little but its term and its vote, so faults at random seldom hit a store, and a restart follows still more
seldom. A run therefore ends with this."""

import asyncio
import time
from collections.abc import Callable

from tests.chaos.judgement import states_in
from tests.chaos.world import SETTLING_SECONDS, World

QUIET = 1.0
"""Seconds after which a leader who hears of nobody has given up."""


async def fail_a_vote(world: World) -> None:
    """Of a world that has settled; it is left so."""
    node = world.random.randrange(world.count)
    others = [other for other in range(world.count) if other != node]

    def terms() -> list[int]:
        return [state.term for state in states_in(world.trace(node))]

    async def until(happened: Callable[[list[int]], bool], what: str) -> None:
        limit = time.monotonic() + SETTLING_SECONDS
        while node in world.running and not happened(terms()):
            if time.monotonic() > limit:
                world.problems.append(f"{world.name(node)} has not {what} within {SETTLING_SECONDS:g} s")
                return
            await asyncio.sleep(0.2)
            await world.look()

    async def a_step() -> None:
        steps = len(terms())
        await until(lambda now: len(now) > steps, "taken a step")

    await a_step()
    if not others or not await world.disks.fail(node):
        return
    world.faults["disk failed before an election"] += 1
    term = max(terms(), default=0)
    for other in others:
        await world.kill(other)
    await asyncio.sleep(QUIET)
    for other in others:
        await world.start(other)
    await until(lambda now: max(now) > term, "learnt of an election")
    await world.kill(node)
    await world.settle()
    await a_step()
