"""Run a command under a `Lock` or a `Once`, as `oneleader run URL` does."""

from __future__ import annotations

import contextlib
import logging
import math
import select
import signal
import time
from collections.abc import Callable, Iterator, Mapping

from oneleader.locks.jobs import Once
from oneleader.locks.lock import Lock, LockLostError
from oneleader.runtime.guardian import has_terminal
from oneleader.runtime.process_tree import FORWARDED_SIGNALS, STOP_SIGNALS, Command, ProcessTree

log = logging.getLogger("oneleader")

CHECK_INTERVAL_SECONDS = 0.02


class _ExitError(Exception):
    """Leaves a block without completing its claim."""

    def __init__(self, status: int) -> None:
        self.status = status


def run_with_lock(lock: Lock, command: Command) -> int:
    """Run a command whenever the lock is held, until it exits by itself, and return its exit status."""
    supervisor = _Supervisor(command)
    status = None
    try:
        with supervisor.handle_signals():
            while status is None:
                with contextlib.suppress(LockLostError), lock as lease:
                    status = supervisor.run({"ONELEADER_TOKEN": str(lease.token)}, lease.read_deadline)
    except _ExitError as stopped:
        return stopped.status
    return status


def run_once(job: Once, command: Command) -> int:
    """Run a command if the current slot can be claimed, and return its exit status, or 0 if it is skipped."""
    supervisor = _Supervisor(command)
    try:
        with supervisor.handle_signals(), job as claim:
            if claim is not None:
                variables = {"ONELEADER_TOKEN": str(claim.token), "ONELEADER_SLOT": claim.slot.isoformat()}
                if status := supervisor.run(variables, lambda: math.inf):
                    raise _ExitError(status)
    except _ExitError as stopped:
        return stopped.status
    return 0


class _Supervisor:
    """Runs a command, and forwards signals to it."""

    def __init__(self, command: Command) -> None:
        self._command = command
        self._signals: list[int] = []
        """The signals that have arrived since the command was due to start, and have not been passed on yet."""
        self._is_waiting = True
        self._stop_signal: int | None = None
        self._was_interrupted = False

    @contextlib.contextmanager
    def handle_signals(self) -> Iterator[None]:
        """Forward signals to the command. A stopping signal raises `_ExitError` while waiting to start it."""
        previous = {number: signal.signal(number, self._handle_signal) for number in FORWARDED_SIGNALS}
        try:
            yield
        finally:
            for number, handler in previous.items():
                signal.signal(number, handler)
            if self._was_interrupted and has_terminal():  # a shell script goes on after Ctrl-C unless its child dies
                signal.signal(signal.SIGINT, signal.SIG_DFL)
                signal.raise_signal(signal.SIGINT)

    def run(self, variables: Mapping[str, str], read_deadline: Callable[[], float]) -> int | None:
        """Return the command's exit status as a shell would, or None if it was stopped and should run again."""
        self._is_waiting = False
        previous = signal.getsignal(signal.SIGTSTP)
        if previous is not signal.SIG_IGN:
            signal.signal(signal.SIGTSTP, self._handle_signal)
        deadline = read_deadline()
        with contextlib.closing(ProcessTree(self._command, variables, deadline)) as tree:
            while (ending := tree.poll()) is None:
                while self._signals:
                    self._pass_on(tree, self._signals.pop(0), read_deadline)
                if (current := read_deadline()) != deadline:
                    deadline = current
                    if deadline > -math.inf:
                        tree.extend(deadline)
                    else:
                        tree.stop()
                select.select([tree], [], [], CHECK_INTERVAL_SECONDS)
        signal.signal(signal.SIGTSTP, previous)
        self._signals.clear()
        self._was_interrupted = self._stop_signal == signal.SIGINT == -ending.returncode
        if not ending.was_stopped:
            return ending.status
        # This comes last, because logging blocks while nobody reads the standard error stream.
        log.warning("stopped %s, because the lock was lost", self._command.line[0])
        self._is_waiting = True
        return None if self._stop_signal is None else 128 + self._stop_signal

    def _pass_on(self, tree: ProcessTree, number: int, read_deadline: Callable[[], float]) -> None:
        if number != signal.SIGTSTP:
            tree.forward(number)
            return
        tree.set_suspended(True)
        signal.signal(signal.SIGTSTP, signal.SIG_DFL)
        signal.raise_signal(signal.SIGTSTP)
        signal.signal(signal.SIGTSTP, self._handle_signal)
        if read_deadline() > time.monotonic():
            tree.set_suspended(False)

    def _handle_signal(self, number: int, _: object) -> None:
        if not self._is_waiting:
            self._signals.append(number)
        if number in STOP_SIGNALS and number not in self._command.ignored_signals:
            self._stop_signal = number
            if self._is_waiting:
                self._is_waiting = False
                raise _ExitError(128 + number)
