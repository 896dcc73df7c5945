"""Back off when the leader's work fails repeatedly, or the work of a service keeps returning at once.

A node whose work fails hands over, and stays out of leadership until its application waits for the next term. If the
work fails on every node and each asks again at once, the cluster holds dozens of elections per second.

The application therefore pauses briefly, which fails a liveness probe. Its node then rests for much longer, which does
not, and which ends as soon as no other node leads (see `leadership.rest`).
"""

import asyncio
import math
from collections.abc import AsyncIterator
from random import SystemRandom

from oneleader.runtime.base.loop_calls import require_loop
from oneleader.runtime.hosting.supervision.standby import NodeRunner
from oneleader.runtime.node.term import Term
from oneleader.runtime.transport.backoff import delay

SHORTEST_PAUSE_SECONDS = 0.5
LONGEST_PAUSE_SECONDS = 5.0
REST_STEP_SECONDS = 20.0
LONGEST_REST_SECONDS = 60.0
RESET_SECONDS = 60.0
"""A failure that comes this long after the previous one and its rest counts as the first, which causes no pause."""


class WorkBackoff:
    """The recent failures of one election's work. Use it only from the node's event loop."""

    def __init__(self) -> None:
        self._has_led = False
        """Whether a term has begun since the last check for a failure."""
        self._failures = 0
        self._resume_at = self._rest_until = -math.inf
        self._is_rest_due = False

    async def leadership(
        self, runner: NodeRunner, ends_process_after: float | None = None, *, raise_on_disk_error: bool = False
    ) -> AsyncIterator[Term]:
        """Yield the terms of `runner`, but wait for none of them during a pause."""
        require_loop(runner.loop, "wait for leadership")
        await self._pause(runner)
        async for term in runner.leadership(ends_process_after, raise_on_disk_error=raise_on_disk_error):
            self._has_led = True
            yield term
            await self._pause(runner)

    async def _pause(self, runner: NodeRunner) -> None:
        now = asyncio.get_running_loop().time()
        if self._has_led and runner.node is not None and runner.node.withdrawal.reason is not None:
            if now - self._rest_until > RESET_SECONDS:
                self._failures, self._rest_until = 0, now
            else:
                pause = delay(self._failures - 1, SHORTEST_PAUSE_SECONDS, LONGEST_PAUSE_SECONDS, SystemRandom())
                self._resume_at, self._is_rest_due = now + pause, True
                self._rest_until = now + min(REST_STEP_SECONDS * self._failures, LONGEST_REST_SECONDS)
            self._failures += 1
        self._has_led = False
        if now < self._resume_at:
            await asyncio.sleep(self._resume_at - now)
        if self._is_rest_due and runner.node is not None:
            self._is_rest_due = False
            runner.node.give_way(self._rest_until - max(now, self._resume_at))
