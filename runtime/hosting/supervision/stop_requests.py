"""Decide whether `run` exits or starts its command again, after it has stopped that because leadership was lost."""

import signal
import time

from oneleader.runtime.hosting.supervision.process_tree import STOP_SIGNALS, Command, Ending, ProcessTree

STOP_REQUEST_SECONDS = 30.0
"""A command that outlives a stopping signal by this long has taken it for something else, such as a thread dump."""


class StopRequests:
    """The stopping signals that were forwarded to one run of a command."""

    def __init__(self, command: Command, tree: ProcessTree) -> None:
        self._command, self._tree = command, tree
        self._forwarded_at: dict[int, float] = {}
        self._late: int | None = None

    def forward(self, number: int, *, is_late: bool) -> None:
        """Forward a signal. It `is_late` if the command is being stopped anyway, and so cannot show its answer."""
        self._tree.forward(number)
        if number in STOP_SIGNALS and not is_late:
            self._forwarded_at[number] = time.monotonic()
        elif number in STOP_SIGNALS and number not in self._command.ignored_signals:
            self._late = number

    def find_status(self, ending: Ending) -> int | None:
        """Return the exit status of `run` after the command was stopped, or None if nobody has asked it to exit."""
        if self._late is not None:
            return 128 + self._late
        received = self._forwarded_at.keys() - set(self._tree.ignored_signals)
        horizon = time.monotonic() - self._command.grace - STOP_REQUEST_SECONDS
        has_obeyed = signal.SIGTERM in received and ending.returncode != -signal.SIGKILL
        was_finishing = has_obeyed or any(self._forwarded_at[number] > horizon for number in received)
        return ending.status if was_finishing else None
