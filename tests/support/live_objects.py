"""Detect an operation that leaves something behind each time it runs."""

import asyncio
import gc
import heapq
from collections import Counter, deque
from collections.abc import Awaitable, Callable

import pytest

BOUNDED_GROWTH = 60
"""The number of objects by which timers, queues and caches may differ between two counts."""


ROUNDS = 3


def repeat(gate: int, exhaustive: int) -> pytest.MarkDecorator:
    """Give a test the argument `times`, which is large only in the exhaustive tier."""
    return pytest.mark.parametrize("times", [gate, pytest.param(exhaustive, marks=pytest.mark.exhaustive)])


def _drop_cancelled_timers() -> None:
    """asyncio does this only once 100 timers have gathered, so they and their contexts can grow for several rounds."""
    loop = asyncio.get_running_loop()
    loop._scheduled[:] = [timer for timer in loop._scheduled if not timer.cancelled()]
    heapq.heapify(loop._scheduled)
    loop._timer_cancelled_count = 0


def _count() -> Counter[str]:
    """Count the objects by type. The collector lists only containers, so also count their entries."""
    _drop_cancelled_timers()
    gc.collect()
    objects = gc.get_objects()
    counts = Counter(type(item).__qualname__ for item in objects)
    # A dictionary of plain values is not listed, but it is found through its owner.
    plain = {id(item): item for item in gc.get_referents(*objects) if type(item) is dict and not gc.is_tracked(item)}
    sized = [item for item in objects if type(item) in (list, set, dict, deque)] + list(plain.values())
    counts["entries"] = sum(map(len, sized))
    return counts


async def assert_no_leak(operation: Callable[[], Awaitable[object]], times: int) -> None:
    """Run `operation` in rounds of `times`, and fail unless a round leaves the number of live objects as it was.

    A leak shows in every round, whereas a bounded cache or queue stops growing.
    """
    assert times > 2 * BOUNDED_GROWTH
    for _ in range(times // 10):
        await operation()
    after, growth = _count(), Counter[str]()
    for _ in range(ROUNDS):
        for _ in range(times):
            await operation()
        before, after = after, _count()
        if (growth := after - before).total() < max(BOUNDED_GROWTH, times // 20):
            return
    pytest.fail(f"{times} operations left these objects behind: {growth.most_common(8)}")
