"""Keep a node out of leadership while it could not do the leader's work."""

import asyncio
import contextlib
import logging
from collections.abc import Callable, Iterator
from enum import Enum, auto
from functools import partial
from typing import Any

from oneleader.runtime.node.leadership.blocks import RunningBlocks
from oneleader.runtime.protocol.process import Name
from oneleader.runtime.replica.replica import Replica

log = logging.getLogger("oneleader")

WARNING_DELAY_SECONDS = 1.0
"""An application that catches the exception asks to lead again sooner than this."""


class Cause(Enum):
    """Why a node has withdrawn."""

    EXCEPTION = auto()
    """The application's work ended with an exception."""
    RETURN = auto()
    """The work of a service returned at once."""
    REST = auto()
    """The work keeps failing, and another node leads (see `rest`)."""
    DISPUTE = auto()
    """A member refuses the node (see `cluster.disputes`)."""
    LOST_VALUES = auto()
    """The node has lost values that only its application knows (see `cluster.rejoin.supplied_values`)."""
    OVERDUE = auto()
    """A block of an earlier term has not ended or the work has stalled, so it may never go on."""
    NO_CONTROL_FILE = auto()
    """An application in another process cannot find the node's control socket."""


class Withdrawal:
    """The reasons for which one node stays out of leadership. `changed` is called when it withdraws or returns."""

    def __init__(self, me: Name, replica: Replica, blocks: RunningBlocks, changed: Callable[[], object]) -> None:
        self._me, self._replica, self._blocks, self._changed = me, replica, blocks, changed
        self._reasons: dict[Cause, str] = {}
        self._waiting_count = 0
        self._watched_tasks: set[asyncio.Task[Any]] = set()
        self._last_exception: BaseException | None = None
        self._has_logged_return = False

    def attach(self, replica: Replica) -> None:
        """Follow the replica of a node that was reopened, and that has yet to meet its peers."""
        self._replica = replica
        self._reasons.pop(Cause.DISPUTE, None)
        self._apply()

    @property
    def reason(self) -> str | None:
        """A sentence that says why the node has withdrawn, or None if it has not."""
        return next(iter(self._reasons.values()), None)

    @property
    def needs_restart(self) -> bool:
        """Whether any cause should fail a liveness probe. An overdue block may still be finishing its work."""
        benign = {Cause.RETURN, Cause.REST, Cause.LOST_VALUES, Cause.OVERDUE, Cause.NO_CONTROL_FILE}
        return bool(self._reasons.keys() - benign)

    def begin(self, cause: Cause, reason: str) -> None:
        """Withdraw, and log the reason if that lasts. A later reason for the same cause replaces the earlier one."""
        is_new = cause not in self._reasons
        self._reasons[cause] = f"{self._me} stays out of leadership, because {reason}"
        if is_new:
            asyncio.get_running_loop().call_later(WARNING_DELAY_SECONDS, self._warn, cause)
            self._apply()

    def _warn(self, cause: Cause) -> None:
        if cause in self._reasons.keys() - {Cause.RETURN} and self._replica.failure is None:
            log.warning("%s", self._reasons[cause])

    def end(self, cause: Cause) -> None:
        """Campaign again, unless there is another cause."""
        if self._reasons.pop(cause, None) is not None:
            self._apply()

    def _apply(self) -> None:
        self._replica.withdrawn = bool(self._reasons)
        self._changed()

    @contextlib.contextmanager
    def record_waiting(self) -> Iterator[None]:
        """Record that the application waits for leadership during a `with` block, and so is ready to work."""
        self._waiting_count += 1
        try:
            self.end(Cause.EXCEPTION)
            self.end(Cause.RETURN)
            yield
        finally:
            self._waiting_count -= 1

    def watch_current_task(self, report: Callable[[BaseException], None]) -> None:
        """Report the exception, if any, that ends the current task. Nobody awaits a background task until shutdown."""
        if (task := asyncio.current_task()) is not None and task not in self._watched_tasks:
            self._watched_tasks.add(task)
            task.add_done_callback(partial(self._handle_task_end, report))

    def _handle_task_end(self, report: Callable[[BaseException], None], task: asyncio.Task[Any]) -> None:
        self._watched_tasks.discard(task)
        if self._replica.failure is not None or (task.cancelled() and task.cancelling()):
            return
        try:
            error = task.exception()
        except asyncio.CancelledError as stray:  # Nobody cancelled the task, but something that it awaited.
            error = stray
        if error is not None:
            report(error)

    def report_exception(self, error: BaseException) -> None:
        """Log an exception that ended the leader's work, and withdraw unless other work is running or waiting."""
        if self._replica.failure is not None:
            return
        if error is not self._last_exception:
            self._last_exception = error
            log.error("%s: the leader's work ended with an exception", self._me, exc_info=error)
        if not self._waiting_count and not self._blocks:
            self.begin(Cause.EXCEPTION, f"its work ended with {error!r} and has not asked to lead again")

    def report_return(self) -> None:
        """Withdraw as after an exception, because the work returned at once. Only the first time is logged."""
        if not self._has_logged_return:
            self._has_logged_return = True
            log.warning(
                "%s hands over, because its work returned at once; to stay the leader, keep it running", self._me
            )
        if not self._waiting_count and not self._blocks:
            self.begin(Cause.RETURN, "its work returned at once")
