"""Poll for a condition. The time limit only ends a test that would hang; it says nothing about expected speed."""

import asyncio
import time
from collections.abc import Callable

TIMEOUT_SECONDS = 120.0


def eventually[T](probe: Callable[[], T | None], description: str = "the condition") -> T:
    """Call `probe` until it returns something other than None or False, and return that."""
    deadline = time.monotonic() + TIMEOUT_SECONDS
    while (value := probe()) is None or value is False:
        assert time.monotonic() < deadline, f"timed out waiting for {description}"
        time.sleep(0.05)
    return value


async def eventually_async(condition: Callable[[], object], description: str = "the condition") -> None:
    """Wait until `condition` returns a true value, without blocking the event loop."""
    deadline = time.monotonic() + TIMEOUT_SECONDS
    while not condition():
        assert time.monotonic() < deadline, f"timed out waiting for {description}"
        await asyncio.sleep(0.002)
