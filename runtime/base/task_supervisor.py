"""Keep a node's background tasks running, and report those that are not."""

import asyncio
import logging
import math
import time
from collections.abc import Callable, Coroutine
from typing import Any

log = logging.getLogger("oneleader")

RESTART_SECONDS = 1.0
PROBATION_SECONDS = 15.0
"""A task that fails twice within this time counts as failed until it has run for this long."""

type Work = Callable[[], Coroutine[Any, Any, None]]


class SupervisedTask:
    """A task that runs `work` again if it raises an exception, or if the host program cancels it."""

    def __init__(self, purpose: str, task: asyncio.Task[None], work: Work | None) -> None:
        self.task, self.is_over = task, False
        self._purpose, self._work = purpose, work
        self._restart: asyncio.TimerHandle | None = None
        self._problem = ""
        self._failed_at = self._reported_until = -math.inf
        task.add_done_callback(self._handle_end)

    def cancel(self) -> None:
        """Stop permanently, without waiting for the task to end."""
        self.is_over = True
        self.task.cancel()
        if self._restart is not None:
            self._restart.cancel()

    def explain_failure(self) -> str | None:
        has_failed = self.task.done() or time.monotonic() < self._reported_until
        return self._problem if self._problem and has_failed and not self.is_over else None

    def _handle_end(self, task: asyncio.Task[None]) -> None:
        error = None if task.cancelled() else task.exception()
        if self.is_over or (error is None and not task.cancelled()):
            self.is_over = True
            return
        now, cause = time.monotonic(), "was cancelled" if error is None else f"has failed: {error!r}"
        self._problem = f"the task that {self._purpose} {cause}"
        if now - self._failed_at < PROBATION_SECONDS:
            self._reported_until = now + PROBATION_SECONDS
        elif error is not None:  # Many programs cancel all tasks when they exit.
            log.error("%s", self._problem, exc_info=error)
        self._failed_at = now
        if self._work is not None:
            self._restart = task.get_loop().call_later(RESTART_SECONDS, self._run_again, self._work)

    def _run_again(self, work: Work) -> None:
        self.task = asyncio.create_task(work())
        self.task.add_done_callback(self._handle_end)


class TaskSupervisor:
    """The background tasks of one node. A `purpose` completes the phrase "the task that"."""

    def __init__(self) -> None:
        self._tasks: tuple[SupervisedTask, ...] = ()

    def start(self, purpose: str, work: Work) -> SupervisedTask:
        """Run `work` until it returns, or until it is cancelled through the result or by `close`."""
        return self._add(SupervisedTask(purpose, asyncio.create_task(work()), work))

    def adopt(self, purpose: str, task: asyncio.Task[None]) -> None:
        """Report the failure of a task that cannot be started again."""
        self._add(SupervisedTask(purpose, task, None))

    def explain_failure(self) -> str | None:
        """Return why a task is not running, or None if all are. Safe to call from any thread."""
        return next(filter(None, (task.explain_failure() for task in self._tasks)), None)

    def close(self) -> None:
        for task in self._tasks:
            task.cancel()

    def _add(self, task: SupervisedTask) -> SupervisedTask:
        self._tasks = (*(other for other in self._tasks if not other.is_over), task)
        return task
