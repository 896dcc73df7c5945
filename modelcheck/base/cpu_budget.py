"""Limit work by its CPU time, so that a busy or suspended machine gives the same answer as an idle one."""

import math
import os
import time
from collections.abc import Iterator
from contextlib import contextmanager

from oneleader.modelcheck.base.process_times import read_cpu_seconds

MEASURE_INTERVAL_SECONDS = 0.02
"""The shortest time between two measurements. Tight loops ask far more often."""


class CpuBudget:
    """An amount of CPU time for the threads of this process and the pool workers that they wait for.

    Compilers do not count, because the cache decides whether they run. A forked process continues with its own copy of
    what is left, so a background job takes nothing from the work beside it.
    """

    def __init__(self, seconds: float) -> None:
        self._left = seconds
        self._measured_at = -math.inf
        self._start()

    def add_worker(self, process_id: int) -> None:
        """Charge the time of a process to this budget."""
        if self._owner != os.getpid():
            self._start()
        self._workers.setdefault(process_id, 0.0)

    def remove_worker(self, process_id: int) -> None:
        """Keep what a process was charged, but stop measuring it, because another process may get its ID."""
        if self._owner == os.getpid():
            self._limit -= self._workers.pop(process_id, 0.0)

    @property
    def seconds_left(self) -> float:
        if (now := time.monotonic()) >= self._measured_at + MEASURE_INTERVAL_SECONDS:
            if self._owner != os.getpid():
                self._start()
            for process_id, used in list(self._workers.items()):
                self._workers[process_id] = max(used, read_cpu_seconds(process_id))
            self._measured_at = now
            self._left = self._limit - time.process_time() - sum(self._workers.values())
        return self._left

    def _start(self) -> None:
        self._owner = os.getpid()
        self._limit = time.process_time() + self._left
        self._workers: dict[int, float] = {}


class CpuAllowance:
    """An amount of CPU time that some pieces of work share. Unlike a budget, it is not spent between them."""

    def __init__(self, seconds: float) -> None:
        self.seconds_left = seconds

    @contextmanager
    def spend(self, share: float = 1.0) -> Iterator[CpuBudget]:
        """Provide a budget with a share of what is left, and deduct what it has lost by the end of the block."""
        granted = share * self.seconds_left
        budget = CpuBudget(granted)
        try:
            yield budget
        finally:
            self.seconds_left = max(self.seconds_left - granted + budget.seconds_left, 0.0)
